package journal

import (
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

func idsOf(m *Machine, s ShortID) (ids []PaymentID) {
	for from, first := uint32(0), true; first || from != 0; first = false {
		ids, from = m.SearchOpen(ids, ByShortID(s), from, 2)
	}
	ids, _ = m.SearchMandates(ids, s, 0, 100)
	return slices.Compact(m.SearchEnded(ids, s))
}

func TestShortID_LeadsToPaymentsAndMandatesForAsLongAsTheyAreKept(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	f := func(id PaymentID, want ...PaymentID) {
		t.Helper()
		if got := idsOf(b.m, id.Short()); !slices.Equal(got, want) {
			t.Errorf("%v leads to %v, want %v", id, got, want)
		}
	}
	open, twin, ended := b.create(1001), b.create(1001+1<<shortEndBits), b.create(1002)
	b.must(Done, &command.CancelPayment{PaymentId: ended[:]})
	f(open, open, twin)
	f(ended, ended)
	f(paymentID(1003, b.now))
	mandate := b.link(b.mandateRequest())
	debit := b.settled(b.debit(mandate, 100, ReasonNone))
	f(mandate, mandate)
	b.now += 10 * day
	b.must(Done, &command.Prune{ByRetention: true})
	if _, ok := b.m.Payment(mandate); ok || !b.state(debit, StateSettled).Receipt {
		t.Fatal("the request for consent is still there, or the debit is no receipt")
	}
	f(ended)
	f(debit, debit)
	f(mandate, mandate)
	b.must(Done, &command.RevokeMandate{MandateId: mandate[:], Partner: 1})
	b.now += ReceiptsKeptMax + 3*366*day
	b.must(Done, partner(2))
	f(mandate, mandate)
}
