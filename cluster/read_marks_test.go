package cluster

import (
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func TestMarks_ReachNodesThatHaveCachedThePayment(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		x := r.order()
		r.confirmAt(firstWorker, x)
		f := func(cmd *journal.Command, disputed, contradicted, held bool) {
			t.Helper()
			r.submit(1, cmd)
			time.Sleep(2 * marksEvery)
			for i, n := range r.nodes {
				p, _, _ := n.CachedPayment(x.Payment)
				if n.Disputed(p.ID) != disputed || p.Contradicted != contradicted ||
					(n.Status().Counts.Restored != 0) != held || held && !n.LostIDs().Has(p.ID) {
					t.Errorf("node %d after %T: disputed %v, contradicted %v, lost %v", i+1, cmd.Body, n.Disputed(p.ID), p.Contradicted, n.LostIDs())
				}
			}
		}
		said := &command.Contradiction{PaymentId: x.Payment[:], Outcome: command.Outcome_OUTCOME_REVERSED}
		f(&journal.Command{Body: &command.Command_Contradiction{Contradiction: said}}, true, false, false)
		closing := &command.CloseContradictions{PaymentId: x.Payment[:], Reason: "booked again", Operator: "ann"}
		f(&journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: closing}}, false, true, false)
		closing = &command.CloseContradictions{PaymentId: x.Payment[:], StateStands: true, Reason: "booked again", Operator: "ann"}
		f(&journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: closing}}, false, false, false)
		f(&journal.Command{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{Restored: true}}}, false, false, true)
		f(&journal.Command{Body: &command.Command_ReleaseHold{ReleaseHold: &command.ReleaseHold{Reason: "checked", Operator: "ann"}}}, false, false, false)
	})
}

func TestAWorkerLearnsTheOutcomeOfAPaymentThatWasOpenAtARestore(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		id := r.order().Payment
		f := func(cmd *journal.Command, want journal.State) {
			t.Helper()
			r.submit(1, cmd)
			time.Sleep(2 * marksEvery)
			for i, n := range r.nodes {
				if p, _, err := n.CachedPayment(id); p.State != want {
					t.Errorf("node %d has %v (%v), want %v", i+1, p.State, err, want)
				}
			}
		}
		f(&journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: id[:], Restored: true}}}, journal.StateCancelled)
		paid := &command.ResolveLost{PaymentIds: [][]byte{id[:]}, Paid: true, Reason: "booked", Operator: "ann"}
		f(&journal.Command{Body: &command.Command_ResolveLost{ResolveLost: paid}}, journal.StateSettled)
	})
}
