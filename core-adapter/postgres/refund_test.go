//go:build external

package postgres

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	coreadapter "netbank/core-adapter"
)

func refundOf(n int, minor int64, original coreadapter.Debit) coreadapter.Debit {
	d := debitOf(n, minor)
	d.Original = original.Reference
	return d
}

func (c *core) refund(d coreadapter.Debit) coreadapter.Answer {
	return c.client.Refund(c.t.Context(), d, time.Now().Add(time.Minute))
}

func TestAtMostOneDebit_RefundsAreBookedOnceAndWithinTheirDebit(t *testing.T) {
	c := newCore(t, nil)
	paid := debitOf(1, 100)
	first, tooMuch, rest, early := refundOf(2, 60, paid), refundOf(3, 50, paid), refundOf(4, 40, paid), refundOf(5, 1, paid)
	elsewhere := refundOf(6, 1, paid)
	elsewhere.Account = "1"
	c.want(c.debit(paid), "approved 00")
	c.want(c.reverse(early), "approved 00")
	c.want(c.refund(early), "reversed 21")
	c.want(c.refund(elsewhere), "declined 57")
	c.want(c.refund(refundOf(7, 1, debitOf(99, 1))), "declined 57")
	c.want(c.refund(refundOf(1, 100, paid)), "declined 05") // the debit's own reference
	c.want(c.refund(first), "approved 00")
	c.want(c.refund(first), "approved 00")
	c.want(c.inquire(first), "approved 00")
	c.want(c.refund(refundOf(8, 1, first)), "declined 57")
	c.want(c.refund(tooMuch), "declined 13")
	c.want(c.refund(rest), "approved 00")
	c.want(c.reverse(paid), "in-doubt 96")
	c.wantBalance(opening)

	// The customer has spent everything when a refund is reversed.
	c.want(c.debit(debitOf(9, opening)), "approved 00")
	c.want(c.reverse(rest), "approved 00")
	c.want(c.reverse(rest), "approved 00")
	c.want(c.refund(rest), "reversed 21")
	c.want(c.debit(debitOf(10, 1)), "declined 51")
	c.want(c.refund(refundOf(11, 30, paid)), "approved 00")
	c.wantBalance(-10)
	c.wantAdmin("GET", "/ledger", "", 200, `"debited":2,"declined":5,"reversed":0,"voided":1,"refunded":3,"refundsReversed":1`)
	c.wantAdmin("GET", "/ledger/references?paymentId="+first.PaymentID, "", 200,
		`"debitedMinor":0,"currency":"CNY","status":"refunded","reversed":false,"debits":0,"code":"00","refundOf":"A00000000001","refundedMinor":60,"refunds":1}`)
	c.wantAdmin("GET", "/end-of-day", "", 200, "A00000000002,0.60,CNY,refunded\n")
}

func TestAtMostOneDebit_ConcurrentRefundsStayWithinTheirDebit(t *testing.T) {
	c := newCore(t, nil)
	paid := debitOf(1, 100)
	c.want(c.debit(paid), "approved 00")
	var all sync.WaitGroup
	var approved atomic.Int64
	for n := range 24 {
		all.Go(func() {
			if c.refund(refundOf(2+n/2, 30, paid)).Word == coreadapter.Approved {
				approved.Add(1)
			}
		})
	}
	if all.Wait(); approved.Load() != 2*3 {
		t.Errorf("%d approvals, want three refunds and their repeats", approved.Load())
	}
	c.wantBalance(opening - 10)
}

func TestALedgerFromBeforeRefundsIsReadAndUpgraded(t *testing.T) {
	c := newCore(t, nil)
	paid := debitOf(1, 100)
	if _, err := c.ledger.pool.Exec(t.Context(), "DROP SCHEMA netbank_core CASCADE;"+schema); err != nil {
		t.Fatal(err)
	}
	c.ledger.pool.Reset()
	c.openAccount()
	c.want(c.debit(paid), "approved 00")
	var file strings.Builder
	if err := WriteEndOfDay(t.Context(), Database{URL: c.url}, &file); err != nil || !strings.Contains(file.String(), "1.00,CNY,debited") {
		t.Errorf("%q, %v", file.String(), err)
	}
	for range 2 {
		if err := c.ledger.createSchema(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	c.want(c.refund(refundOf(2, 100, paid)), "approved 00")
	c.wantBalance(opening)
}
