package agent

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/edge"
	"netbank/internal/ticks"
)

// Intervals with which a node follows orders to drain it.
const (
	// DrainPollEvery is the time between two checks whether the node is to be drained.
	DrainPollEvery = 100 * time.Millisecond
	// StepDownEvery is the least time between two attempts of a drained leader to transfer the leadership.
	StepDownEvery = 5 * time.Second
)

// drainState records whether and why a node sends its clients away: because it stops, because an operator has drained
// it, because it is a standby worker that is not needed, or because it cannot serve.
type drainState struct {
	node      journal.NodeID // this one; set before the ports open, and 0 if it runs alone
	idle      atomic.Bool
	faulty    atomic.Bool
	lock      sync.Mutex
	listeners []edge.Door // that are open
	stopped   bool
	since     journal.Millis // an operator has it drained; 0: nobody has
	applied   time.Time      // when this node took that up, or became idle
	reason    string
}

// metric tells a rollout in Kubernetes why this node's pod is not ready.
func (v *drainState) metric() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "netbank_node_drained", Help: "1 while an operator has drained this node, otherwise 0."}, func() float64 {
		v.lock.Lock()
		defer v.lock.Unlock()
		if v.since > 0 {
			return 1
		}
		return 0
	})
}

// stop makes the node send its clients away for good. It is idempotent.
func (v *drainState) stop() {
	v.lock.Lock()
	defer v.lock.Unlock()
	v.stopped = true
	v.drain()
}

// order applies the order in the journal, and reports whether it is new.
func (v *drainState) order(since journal.Millis, reason string) bool {
	v.lock.Lock()
	defer v.lock.Unlock()
	if v.since == since && v.reason == reason {
		return false
	}
	v.since, v.reason, v.applied = since, reason, time.Now()
	v.drain()
	return true
}

func (v *drainState) setIdle(idle bool) {
	v.lock.Lock()
	defer v.lock.Unlock()
	v.idle.Store(idle)
	v.applied = time.Now()
	v.drain()
}

// setFaulty sends the clients of a node away that cannot serve them. A balancer diverts only new connections, and partners
// keep theirs open.
func (v *drainState) setFaulty(faulty bool) {
	if v.faulty.Swap(faulty) == faulty {
		return
	}
	v.lock.Lock()
	defer v.lock.Unlock()
	v.drain()
}

// open adds the listeners for customers and partners.
func (v *drainState) open(listeners ...edge.Door) {
	v.lock.Lock()
	defer v.lock.Unlock()
	v.listeners = listeners
	v.drain()
}

// drain applies the present state to the listeners. The lock is held.
func (v *drainState) drain() {
	for _, d := range v.listeners {
		if on := v.stopped || v.since > 0 || v.idle.Load() || v.faulty.Load(); on != d.Draining() {
			d.Drain(on)
		}
	}
}

// left returns the number of open connections of customers and partners. The lock is held.
func (v *drainState) left() (n int64) {
	for _, d := range v.listeners {
		n += d.Open()
	}
	return n
}

// remaining returns how many connections a drained node has left. known is false until balancers have had time to
// notice, because more connections may still come.
func (v *drainState) remaining(notice time.Duration) (n int64, known bool) {
	v.lock.Lock()
	defer v.lock.Unlock()
	if v.since == 0 && !v.idle.Load() || time.Since(v.applied) < notice {
		return 0, false
	}
	return v.left(), true
}

// check returns why customers should not be sent here; nil: they may be. notice is how long balancers need to notice a
// drain.
func (v *drainState) check(notice time.Duration) error {
	v.lock.Lock()
	defer v.lock.Unlock()
	switch {
	case v.stopped:
		return onlyHere(phrase.New("check.stopping", "left", v.connectionsText()), phrase.New("check.do.start"))
	case v.since > 0:
		left := v.connectionsText()
		if v.left() == 0 && time.Since(v.applied) < notice {
			left = phrase.New("check.balancers-may-send")
		}
		what := phrase.New("check.drained", "time", phrase.Time(v.since.Time(), time.RFC3339), "left", left)
		return onlyHere(what, phrase.New("check.do.undrain", "n", v.node))
	}
	return nil
}

func (v *drainState) connectionsText() *phrase.Phrase {
	if n := v.left(); n != 0 {
		return phrase.New("check.connections", "n", n)
	}
	return phrase.New("check.no-connections")
}

// watchDrain follows the operators' orders until ctx is done. While the node is drained and leads, it tries to
// transfer the leadership to a coordinator that is not drained.
func (a *Agent) watchDrain(ctx context.Context) {
	var steppedDown time.Time
	for range ticks.NowAndEvery(ctx.Done(), DrainPollEvery) {
		if a.config.Standby {
			a.followAssignment()
		}
		since, reason := a.node.Draining()
		if a.drainState.order(since, reason) {
			a.logger.Info("an operator has drained or undrained this node", "drained", since > 0, "reason", reason)
		}
		if since > 0 && a.member != nil && a.node.Leading() && time.Since(steppedDown) > StepDownEvery {
			if a.member.StepDown() {
				steppedDown = time.Now()
			}
		}
	}
}
