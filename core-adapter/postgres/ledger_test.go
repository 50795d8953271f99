//go:build external

package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	coreadapter "netbank/core-adapter"
)

func TestConstraintsRefuseDirectSQL(t *testing.T) {
	c := newCore(t, nil)
	c.want(c.debit(debitOf(1, 1234)), "approved 00")
	c.want(c.reverse(debitOf(2, 1)), "approved 00")
	f := func(constraint, sql string) {
		t.Helper()
		_, err := c.ledger.pool.Exec(t.Context(), strings.ReplaceAll(sql, "CUSTOMER", "'"+customer+"'"))
		if violation := new(pgconn.PgError); !errors.As(err, &violation) || violation.ConstraintName != constraint || strings.Contains(err.Error(), customer) {
			t.Errorf("%s: %v, want a violation of %s", sql, err, constraint)
		}
	}
	const entry = `INSERT INTO entries (kind) VALUES ('opening'); INSERT INTO postings VALUES `
	f("no_overdraft", entry+`(lastval(), 'customers', CUSTOMER, 'CNY', -8767), (lastval(), 'clearing', NULL, 'CNY', 8767)`)
	f("postings_balance", entry+`(lastval(), 'customers', CUSTOMER, 'CNY', 1)`)
	f("postings_balance", entry+`(lastval(), 'customers', CUSTOMER, 'CNY', -2), (lastval(), 'clearing', NULL, 'CNY', 1)`)
	f("postings_balance", entry+`(lastval(), 'customers', CUSTOMER, 'CNY', -1), (lastval(), 'clearing', NULL, 'USD', 1)`)
	f("reference_once", `INSERT INTO payments (reference, payment_id, state, account, amount_minor, currency) VALUES ('A00000000001', 'x', 'debited', CUSTOMER, 1, 'CNY')`)
	f("booked_once", `INSERT INTO entries (kind, reference) VALUES ('debit', 'A00000000001')`)
	f("reversal_needs_debit", `INSERT INTO entries (kind, reference) VALUES ('reversal', 'A00000000002')`)
	f("balance_by_postings", `UPDATE accounts SET balance_minor = 1000000`)
	f("opened_empty", `INSERT INTO accounts VALUES ('1', 'CNY', 5, 5)`)
	f("append_only", `UPDATE postings SET amount_minor = 0 WHERE book = 'clearing'`)
	f("append_only", `DELETE FROM postings WHERE book = 'clearing'`)
	f("append_only", `TRUNCATE postings`)
	f("append_only", `DELETE FROM payments WHERE state = 'voided'`)
	c.wantBalance(opening - 1234)
}

func TestAtMostOneDebit_RepeatsMoveNothing(t *testing.T) {
	c := newCore(t, nil)
	d := debitOf(1, 1234)
	c.want(c.inquire(d), "unknown 25")
	first := c.debit(d)
	c.want(first, "approved 00")
	if again := c.debit(d); again.Word != first.Word || again.ApprovalCode != first.ApprovalCode || first.ApprovalCode == "" {
		t.Errorf("first %+v, then %+v", first, again)
	}
	if a := c.debit(debitOf(1, 1)); !errors.Is(a.Err, coreadapter.ErrOtherDebit) {
		t.Errorf("a repeat with another amount: %+v", a)
	}
	stranger := debitOf(2, 1234)
	stranger.RRN = d.RRN
	c.want(c.debit(stranger), "declined 05")
	c.want(c.reverse(stranger), "approved 00")
	c.want(c.inquire(d), "approved 00")
	c.wantBalance(opening - 1234)
	var texts string
	if err := c.ledger.pool.QueryRow(t.Context(), `SELECT concat_ws('|', creditor_account, creditor_name, end_to_end_id, remittance) FROM payments`).Scan(&texts); texts != "6228480000000000017|示例商店|ORDER-1|Bob's tea; --" {
		t.Errorf("recorded %q (%v)", texts, err)
	}

	c.want(c.reverse(d), "approved 00")
	c.want(c.reverse(d), "approved 00")
	c.want(c.debit(d), "reversed 21")
	c.want(c.inquire(d), "reversed 21")
	c.wantBalance(opening)
}

func TestAReversalBeforeItsDebitVoidsIt(t *testing.T) {
	c := newCore(t, nil)
	c.want(c.reverse(debitOf(1, 1234)), "approved 00")
	c.want(c.debit(debitOf(1, 1234)), "reversed 21")
	c.wantBalance(opening)
}

func TestADeclineIsFinalAndSaysWhy(t *testing.T) {
	c := newCore(t, nil)
	c.want(c.debit(debitOf(1, opening)), "approved 00")
	nobody, dollars := debitOf(4, 1), debitOf(5, 1)
	nobody.Account, dollars.Currency = "1", "USD"
	declines := map[coreadapter.Debit]string{debitOf(2, 1): "declined 51", debitOf(3, 50001): "declined 61", nobody: "declined 14", dollars: "declined 57"}
	for d, want := range declines {
		c.want(c.debit(d), want)
	}
	c.want(c.reverse(debitOf(1, opening)), "approved 00") // now there is money again
	for d, want := range declines {
		c.want(c.debit(d), want)
		c.want(c.reverse(d), "approved 00")
		c.want(c.inquire(d), want)
	}
	c.wantBalance(opening)
}

func TestAtMostOneDebit_ConcurrentDebitsAndReversals(t *testing.T) {
	c := newCore(t, nil)
	var all sync.WaitGroup
	for n := 1; n <= 40; n++ {
		for range 2 {
			all.Go(func() {
				if a := c.debit(debitOf(n, 100)); a.Word != coreadapter.Approved && a.Word != coreadapter.Reversed {
					t.Errorf("debit %d: %+v", n, a)
				}
			})
			all.Go(func() { c.want(c.reverse(debitOf(n, 100)), "approved 00") })
		}
	}
	all.Wait()
	c.wantBalance(opening)
	var approved atomic.Int64
	for n := 41; n <= 80; n++ {
		all.Go(func() {
			if a := c.debit(debitOf(n, 300)); a.Word == coreadapter.Approved {
				approved.Add(1)
			} else {
				c.want(a, "declined 51")
			}
		})
	}
	all.Wait()
	if approved.Load() != 33 {
		t.Errorf("%d debits of 3.00 were approved from 100.00", approved.Load())
	}
	c.wantBalance(100)
}

// An open transaction stands for a debit that takes long.
func TestARunningDebitIsNotUnknownAndHoldsUpNoOtherAccount(t *testing.T) {
	c := newCore(t, nil)
	c.wantAdmin("POST", "/accounts", `{"number":"2","currency":"CNY","balanceMinor":5}`, 200, `"opened":1`)
	d, other := debitOf(1, 1234), debitOf(2, 5)
	other.Account = "2"
	tx, err := c.ledger.pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(t.Context())
	if _, err := tx.Exec(t.Context(), `SELECT debit($1, $2, $3, 1234, 'CNY', '', '', '', '')`, d.RRN, d.PaymentID, customer); err != nil {
		t.Fatal(err)
	}
	c.want(c.inquire(d), "running 09")
	c.want(c.debit(other), "approved 00")
	reversed := make(chan coreadapter.Answer, 1)
	go func() { reversed <- c.reverse(d) }()
	eventually(t, "the reversal waits for the debit", func() (waits bool) {
		_ = c.ledger.pool.QueryRow(t.Context(), `SELECT count(*) > 0 FROM pg_locks WHERE NOT granted`).Scan(&waits)
		return waits
	})
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.want(<-reversed, "approved 00")
	if got, err := c.client.Balance(t.Context(), customer, "CNY"); got != opening {
		t.Errorf("the balance is %d (%v)", got, err)
	}
}

func TestFaultsLoseRequestsAndAnswers(t *testing.T) {
	c := newCore(t, nil)
	for n, fault := range []string{"dropRequests", "dropAnswers"} {
		c.wantAdmin("PUT", "/faults", `{"`+fault+`":1}`, 200, fault+`":1`)
		ctx, giveUp := context.WithCancel(t.Context())
		answer := make(chan coreadapter.Answer, 1)
		go func() { answer <- c.client.Debit(ctx, debitOf(n+1, 100), time.Now().Add(time.Minute)) }()
		eventually(t, "the loss", func() bool { return c.dropped.Load() == uint64(n+1) })
		giveUp()
		c.want(<-answer, "in-doubt ")
	}
	c.wantAdmin("PUT", "/faults", `{}`, 200, `{"dropRequests":0,"dropAnswers":0}`)
	c.want(c.inquire(debitOf(1, 100)), "unknown 25")
	c.want(c.inquire(debitOf(2, 100)), "approved 00")
	c.wantAdmin("GET", "/status", "", 200, `"debits":2,"balances":0,"inquiries":2,"reversals":0,"dropped":2`)
	c.wantAdmin("PUT", "/faults", `{"freeze":true}`, 400, "has only the faults")
	c.wantAdmin("PUT", "/faults", `{"dropAnswers":2}`, 400, "0 to 1")
}

func TestAdmin_ReportsEveryReference(t *testing.T) {
	c := newCore(t, nil)
	c.debit(debitOf(1, 1234))
	c.debit(debitOf(2, 5))
	c.reverse(debitOf(2, 5))
	c.reverse(debitOf(3, 700))
	c.debit(debitOf(4, opening))
	const want = `reference,amount,currency,state
A00000000001,12.34,CNY,debited
A00000000002,0.05,CNY,reversed
A00000000003,7.00,CNY,reversed
A00000000004,100.00,CNY,declined
`
	c.wantAdmin("GET", "/end-of-day", "", 200, want)
	var file strings.Builder
	if err := WriteEndOfDay(t.Context(), Database{URL: c.url}, &file); err != nil || file.String() != want {
		t.Errorf("%v\n%s", err, file.String())
	}
	if err := WriteEndOfDay(t.Context(), Database{URL: shared.url}, &file); !errors.Is(err, ErrConfig) {
		t.Errorf("a database without a ledger: %v", err)
	}
	for n, line := range []string{
		`1234,"currency":"CNY","status":"debited","reversed":false,"debits":1,"code":"00"}`,
		`5,"currency":"CNY","status":"reversed","reversed":true,"debits":1,"code":"00"}`,
		`0,"currency":"CNY","status":"voided","reversed":true,"debits":0,"code":"21"}`,
		`0,"currency":"CNY","status":"declined","reversed":false,"debits":0,"code":"51"}`,
	} {
		d := debitOf(n+1, 1)
		c.wantAdmin("GET", "/ledger/references", "", 200, fmt.Sprintf(`{"reference":%q,"paymentId":%q,"debitedMinor":%s`, d.RRN, d.PaymentID, line))
	}
	c.wantAdmin("GET", "/ledger", "", 200, `"accounts":1,"references":4,"debited":2,"declined":1,"reversed":1,"voided":1`)
}

func TestAdmin_OpensAccountsOnce(t *testing.T) {
	c := newCore(t, nil)
	var lines strings.Builder
	for n := range openBatchMax {
		fmt.Fprintf(&lines, `{"number":"%d","currency":"JPY","balanceMinor":%d}`+"\n", n, n)
	}
	c.wantAdmin("POST", "/accounts", lines.String(), 200, `{"existing":0,"opened":1024,"refused":0}`)
	c.wantAdmin("POST", "/accounts", lines.String()+`{"number":"1","currency":"CNY"}`, 200, `{"existing":1024,"opened":0,"refused":1}`)
	c.wantAdmin("POST", "/accounts", `{"number":"9999","currency":"CNY"}{"number":"x"}`, 400, "invalid account 2")
	c.wantAdmin("POST", "/accounts", `{"number":"1","currency":"CNY","balanceMinor":-1}`, 400, "a balance of -1")
	c.wantAdmin("GET", "/ledger", "", 200, `"accounts":1026`)
	c.wantAdmin("GET", "/ledger", "", 200, `"JPY":{"customersMinor":523776,"clearingMinor":0,"equityMinor":-523776,"totalMinor":0}`)
}
