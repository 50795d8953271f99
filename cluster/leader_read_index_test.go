package cluster

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"netbank/cluster/journal"
)

// lastToHear are the nodes that still rely on the first leader after replaceUnnoticed: itself, a follower and a worker.
var lastToHear = []int{0, 2, firstWorker}

// replaceUnnoticed makes the second node the leader. No other node hears of it, or of what it commits.
func (r *testCluster) replaceUnnoticed() {
	for _, i := range []int{0, 2} {
		r.members[i].lag.Store(int64(time.Hour))
	}
	r.partitioned[1].Store(true)
	r.cut(1)
	time.Sleep(100 * time.Millisecond) // workers that have read at the second node go to another
	r.leaderUnknown[0].Store(true)
	r.leaderUnknown[2].Store(true)
	r.group.elect(r.members[1])
	for !r.nodes[1].Leading() {
		time.Sleep(time.Millisecond)
	}
}

// atReplacedLeader runs a test once for each node of lastToHear. x is a payment that all nodes know as received.
func atReplacedLeader(t *testing.T, f func(t *testing.T, r *testCluster, n *Node, x Confirmation)) {
	for _, i := range lastToHear {
		t.Run(fmt.Sprint("node ", i+1), func(t *testing.T) {
			withWorkers(t, func(t *testing.T, r *testCluster) {
				x := r.order()
				r.replaceUnnoticed()
				f(t, r, r.nodes[i], x)
				if !r.nodes[0].Leading() {
					t.Error("the old leader knows that it was replaced, so this test checks nothing")
				}
			})
		})
	}
}

func TestRule8_NoNodeSaysNotFoundOnTheWordOfAReplacedLeader(t *testing.T) {
	atReplacedLeader(t, func(t *testing.T, r *testCluster, n *Node, _ Confirmation) {
		created := r.create()
		created.Budget = time.Second
		if _, ok, err := n.Place(created.Payment, true); ok || !errors.Is(err, ErrUnavailable) {
			t.Errorf("its place in line: found %v, error %v; want ErrUnavailable", ok, err)
		}
		if got, _ := n.Confirm(created); got.Verdict == journal.NotFound {
			t.Error("its confirmation has the verdict NotFound")
		}
		if _, ok, err := n.Payment(created.Payment); ok || !errors.Is(err, ErrUnavailable) {
			t.Errorf("a payment that the new leader has created: found %v, error %v; want ErrUnavailable", ok, err)
		}
	})
}

func TestRefusedMeansNotCharged_NoNodeSaysSoOnTheWordOfAReplacedLeader(t *testing.T) {
	atReplacedLeader(t, func(t *testing.T, r *testCluster, n *Node, x Confirmation) {
		r.confirmAt(1, x)
		r.is(x, journal.StateSettled, 1)
		if n.Unconfirmed(x.Payment, x.Customer) {
			t.Error("Unconfirmed is true for a settled payment")
		}
	})
}

func TestRule8_NoListIsCompleteOnTheWordOfAReplacedLeader(t *testing.T) {
	atReplacedLeader(t, func(t *testing.T, r *testCluster, n *Node, x Confirmation) {
		r.confirmAt(1, x)
		if page, err := n.PaymentsOf(x.Customer, journal.PaymentID{}); !errors.Is(err, ErrStale) {
			t.Errorf("%d payments, error %v; want ErrStale", len(page), err)
		}
		if queued, err := n.QueuedOf(x.Customer); !errors.Is(err, ErrUnavailable) {
			t.Errorf("%d queued payments, error %v; want ErrUnavailable", len(queued), err)
		}
	})
}

// The old leader learns of its successor while it waits for the quorum.
func TestCatchUp_GoesToTheNextLeaderIfTheQuorumDoesNotConfirmThisOne(t *testing.T) {
	for _, verifyIn := range []time.Duration{0, 300 * time.Millisecond} {
		for _, i := range lastToHear {
			withWorkers(t, func(t *testing.T, r *testCluster) {
				r.members[0].verifyIn.Store(int64(verifyIn))
				r.group.elect(r.members[1])
				time.AfterFunc(100*time.Millisecond, func() { r.members[0].depose(vanishes) })
				if !r.nodes[i].CatchUp(CatchUpMax) {
					t.Errorf("node %d has not caught up; verifying took %v", i+1, verifyIn)
				}
			})
		}
	}
}

func TestCatchUp_IsAnsweredIfTheQuorumConfirmsTheSameLeaderLater(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		for _, i := range lastToHear {
			r.members[0].noQuorum.Store(true)
			time.AfterFunc(100*time.Millisecond, func() { r.members[0].noQuorum.Store(false) })
			if !r.nodes[i].CatchUp(CatchUpMax) {
				t.Errorf("node %d has not caught up", i+1)
			}
		}
	})
}

// The node may have become the leader after its first read, so only a read after the verification counts.
func TestRule8_LeaderReadsAgainAfterItsVerification(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		r.members[0].verifyIn.Store(int64(100 * time.Millisecond))
		id := r.create().Payment
		id[15]++
		r.allowMandates(1)
		time.AfterFunc(50*time.Millisecond, func() { r.put(mandateRequest(id, 1)) })
		if _, ok, err := r.nodes[0].Payment(id); !ok || err != nil {
			t.Errorf("found %v, error %v", ok, err)
		}
	})
}

// A verification that was under way when the call arrived says nothing about the time after it began.
func TestRule8_CatchUpDoesNotRelyOnAnEarlierVerification(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		r.members[0].verifyIn.Store(int64(300 * time.Millisecond))
		var earlier sync.WaitGroup
		earlier.Go(func() {
			if !r.nodes[firstWorker].CatchUp(CatchUpMax) {
				t.Error("the call from before the election has failed")
			}
		})
		r.replaceUnnoticed()
		if r.nodes[2].CatchUp(CatchUpMax) {
			t.Error("the call from after the election has succeeded")
		}
		earlier.Wait()
	})
}

func TestCatchUp_CallsOfAllNodesShareVerifications(t *testing.T) {
	const (
		callsPerNode = 200
		verifyIn     = 50 * time.Millisecond
	)
	withWorkers(t, func(t *testing.T, r *testCluster) {
		r.members[0].verifyIn.Store(int64(verifyIn))
		before := r.members[0].verifies.Load()
		var calls sync.WaitGroup
		for i, n := range r.nodes {
			for range callsPerNode {
				calls.Go(func() {
					if !n.CatchUp(3 * verifyIn) {
						t.Errorf("node %d has not caught up with a healthy leader", i+1)
					}
				})
			}
		}
		calls.Wait()
		if got := r.members[0].verifies.Load() - before; got < 1 || got > 2 {
			t.Errorf("%d verifications, want one or two", got)
		}
	})
}
