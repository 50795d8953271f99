package cluster

import (
	"testing"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

func TestBusy_CountsAsWhatHasStoppedItsChannel(t *testing.T) {
	f := func(debitsMeet gate.Reason, want journal.Refusal) {
		t.Helper()
		n := new(Node)
		n.shedding[gate.Express].Store(packRefusal(debitsMeet, 0))
		if got := n.whyBusy(journal.KindDebit); got != want {
			t.Errorf("%v: a debit counts as %v, want %v", debitsMeet, got, want)
		}
		if got := n.whyBusy(journal.KindRedirect); got != journal.RefusedBusy {
			t.Errorf("%v: a customer of the pages counts as %v", debitsMeet, got)
		}
	}
	f(gate.Admitted, journal.RefusedBusy)
	f(gate.QueueFull, journal.RefusedBusy)
	f(gate.Breaker, journal.RefusedUnavailable)
	f(gate.Stalled, journal.RefusedUnavailable)
	f(gate.Plan, journal.RefusedClosed)
}
