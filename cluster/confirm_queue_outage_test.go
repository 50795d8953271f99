package cluster

import (
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// turnConnections breaks or restores the connections of some nodes to the core, one a second.
func (r *queueRig) turnConnections(up bool, nodes ...int) {
	for _, node := range nodes {
		time.Sleep(time.Second)
		r.connections[node].setUp(up)
	}
}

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

func TestQueue_WaitsOnlyBrieflyForANodeThatAloneIsCutOff(t *testing.T) {
	withQueue(t, func(t *testing.T, r *queueRig) {
		r.turnConnections(false, 3)
		lost := time.Now()
		cutOff := r.fill(1, 3)[0]
		givesUp := r.enqueue(3, r.order(), 5*time.Second)
		r.settles(r.fill(3, 1)...)
		<-cutOff.done
		later := r.fill(1, 3)[0]
		for c, want := range map[*queuedCall]gate.Reason{cutOff: gate.Breaker, later: gate.Breaker, givesUp: gate.TooLate} {
			<-c.done
			if got := c.got.Refusal; got == nil || got.Reason != want || c.ended.Sub(lost) > outageSkew+2*ReconnectWait {
				t.Errorf("%+v, %v after %v; want %v", got, c.err, c.ended.Sub(lost), want)
			}
		}
		r.turnConnections(true, 3)
		time.Sleep(5 * time.Second)
		for _, c := range []*queuedCall{cutOff, later, givesUp} {
			r.is(c.Confirmation, journal.StateReceived, 0)
		}
	})
}
