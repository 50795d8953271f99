package cluster

import (
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// blocks blocks a customer's online access at a node, and returns the verdict.
func (r *testCluster) blocks(node int, customer journal.CustomerID) journal.Verdict {
	r.t.Helper()
	c := &journal.Command{Body: &command.Command_BlockCustomer{BlockCustomer: &command.BlockCustomer{Customer: uint64(customer), On: true, Reason: "password stolen", Operator: "ann"}}}
	result, err := r.nodes[node].Submit(c, time.Now().Add(time.Second))
	if err != nil {
		r.t.Fatal(err)
	}
	return result.Verdict
}

func TestOutMeansOut_BlockedCustomerPaysAtNoNode(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		time.Sleep(13 * time.Second)
		x, other := r.order(), r.order()
		if got := r.blocks(firstWorker, x.Customer); got != journal.Done {
			t.Fatal(got)
		}
		for i, n := range r.nodes {
			if got := r.confirmAt(i, x); got.Verdict != journal.NoSession || got.Payment.State != journal.StateReceived {
				t.Errorf("node %d: %+v", i+1, got)
			}
			if a, _, err := n.Access(x.Customer); err != nil || !a.Blocked || !a.Ended {
				t.Errorf("node %d: %+v, %v", i+1, a, err)
			}
			if b, err := n.Block(x.Customer); err != nil || b.At == 0 || b.Reason != "password stolen" || b.Operator != "ann" {
				t.Errorf("node %d: %+v, %v", i+1, b, err)
			}
			if b, err := n.Block(other.Customer); err != nil || b != (journal.Block{}) {
				t.Errorf("node %d, another customer: %+v, %v", i+1, b, err)
			}
		}
		if got := r.confirmAt(firstWorker, other); got.Payment.State != journal.StateSettled {
			t.Errorf("another customer: %+v", got)
		}
	})
}
