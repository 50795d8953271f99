//go:build slow

package cluster

import (
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

func TestQueue_OutlastsAnOutageThatNodesNoticeOneAfterTheOther(t *testing.T) {
	f := func(leader int, back ...int) {
		withQueue(t, func(t *testing.T, r *queueRig) {
			before := r.fill(15, 0, 1, 2, 3, 4)
			time.Sleep(500 * time.Millisecond)
			r.turnConnections(false, 3, 0, 1, 4, 2)
			time.Sleep(12 * time.Second)
			during := r.fill(5, 0, 1, 2, 3, 4)
			time.Sleep(3 * time.Second)
			if leader != 0 {
				r.lead(leader)
			}
			time.Sleep(5 * time.Second)
			for node, c := range during {
				if place, err := r.nodes[node].AwaitQueued(c.Payment, 0); place != (QueuePlace{Waits: true}) {
					t.Errorf("node %d: %+v, %v", node+1, place, err)
				}
				if refusal, _ := r.nodes[node].Refused(gate.Confirm); refusal.Reason != gate.Breaker {
					t.Errorf("node %d does not report the outage: %+v", node+1, refusal)
				}
			}
			r.turnConnections(true, back...)
			r.settles(append(before, during...)...)
		})
	}
	f(0, 0, 1, 2, 3, 4)
	f(0, 4, 3, 2, 0, 1)
	f(1, 3, 1, 0, 4, 2)
}

func TestRefusedMeansNotCharged_QueuedConfirmationIsRefusedWhenItsWaitIsOver(t *testing.T) {
	for _, node := range []int{0, 1, 3} {
		withQueue(t, func(t *testing.T, r *queueRig) {
			r.core.script = func(Debit) script { return script{work: 9 * time.Second} }
			r.fill(1, 0)
			began, c := time.Now(), r.enqueue(node, r.order(), 5*time.Second)
			if <-c.done; c.got.Refusal == nil || c.ended.Sub(began) < 3*time.Second || c.ended.Sub(began) > 6*time.Second {
				t.Fatalf("node %d: %+v, %v after %v", node+1, c.got, c.err, c.ended.Sub(began))
			}
			if place, err := r.nodes[2].AwaitQueued(c.Payment, 0); place.Waits || err != nil || !r.nodes[2].Unconfirmed(c.Payment, c.Customer) {
				t.Errorf("node %d: %+v, %v", node+1, place, err)
			}
			time.Sleep(time.Minute)
			r.is(c.Confirmation, journal.StateReceived, 0)
		})
	}
}

func TestQueue_ConfirmationOfADeadNodeIsReportedAsLostWithinFiveSeconds(t *testing.T) {
	for _, holder := range []int{0, 1, 3} {
		withQueue(t, func(t *testing.T, r *queueRig) {
			r.fill(20, 2)
			c, killed := r.fill(1, holder)[0], time.Now()
			if r.kill(holder); holder == 0 {
				r.callers.Go(func() {
					time.Sleep(2 * time.Second)
					r.elect(1)
				})
			}
			if place, err := r.nodes[4].AwaitQueued(c.Payment, 2*time.Second); place.Waits || err != nil || time.Since(killed) > 5*time.Second {
				t.Errorf("node %d: %+v, %v after %v", holder+1, place, err, time.Since(killed))
			}
			time.Sleep(time.Minute)
			r.is(c.Confirmation, journal.StateReceived, 0)
		})
	}
}
