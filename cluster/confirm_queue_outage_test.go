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
