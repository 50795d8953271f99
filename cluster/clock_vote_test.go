package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

const (
	powerCut = 10 * time.Minute
	fiveDays = 5 * 24 * time.Hour
)

// coldStart elects node 1 after a power cut. offs has the error of each clock; the nodes beyond it cannot be reached.
func coldStart(t *testing.T, offs []time.Duration, f func(t *testing.T, r *testCluster)) {
	t.Run(fmt.Sprint(offs), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newTestCluster(t, func(*testNode) { time.Sleep(powerCut) })
			defer r.close()
			r.clockWasWrong.Store(true)
			for i := range r.nodes {
				r.partitioned[i].Store(i >= len(offs))
			}
			for i, off := range offs {
				r.walls[i].set(off)
			}
			r.elect(0)
			f(t, r)
		})
	})
}

// keepsTime checks, a while later, the error of the journal's time, the warning, and that just the other clocks are blamed.
func (r *testCluster) keepsTime(off time.Duration, unconfirmed bool) {
	r.t.Helper()
	time.Sleep(12 * time.Second)
	leader := r.nodes[r.leads()]
	if got := time.Until(leader.Now().Time()); (got - off).Abs() > 20*time.Millisecond {
		r.t.Errorf("the journal's time is %v off, want %v", got, off)
	}
	if got := leader.TimeUnconfirmed(); got != unconfirmed {
		r.t.Errorf("the time is unconfirmed: %v", got)
	}
	for i, n := range r.nodes {
		wrong := r.walls[i].off.Load() != int64(off)
		if s := n.Status().Clock; !r.partitioned[i].Load() && wrong != (s.Remedy != "") {
			r.t.Errorf("node %d says of its clock: %+v", i+1, s)
		}
	}
	if off == 0 && !r.pays(0) {
		r.t.Error("a payment has failed")
	}
}

func TestRule7_ColdStartDoesNotWaitIfAMajorityAgrees(t *testing.T) {
	for _, offs := range [][]time.Duration{{0, 0, 0}, {0, 0}, {0, -100 * time.Millisecond}} {
		coldStart(t, offs, func(t *testing.T, r *testCluster) {
			time.Sleep(10 * time.Millisecond)
			if n := r.nodes[0]; !n.Leading() || n.TimeUnconfirmed() || n.clock.off().Abs() > time.Millisecond {
				t.Errorf("leading: %v, with the clock %+v", n.Leading(), n.Status().Clock)
			}
		})
	}
}

func TestRule7_NothingIsStampedBeforeTheVote(t *testing.T) {
	for _, closes := range []bool{false, true} {
		coldStart(t, []time.Duration{fiveDays}, func(t *testing.T, r *testCluster) {
			r.nodes[0].inbox.do(func(l *leader) { l.dispatch(expireCall(nil)) })
			time.Sleep(clockVoteTimeout - time.Second)
			if closes {
				r.quit(0)
			}
			r.partitioned[1].Store(false)
			r.partitioned[2].Store(false)
			if closes {
				r.bootNode(0)
				r.elect(1)
			}
			r.keepsTime(0, false)
		})
	}
}

// Nothing tells which of two clocks is wrong if both are past the journal.
func TestRule7_UnconfirmedTimeCatchesUpWithAMajorityOnce(t *testing.T) {
	f := func(repair func(r *testCluster)) {
		coldStart(t, []time.Duration{0, -powerCut / 2}, func(t *testing.T, r *testCluster) {
			r.keepsTime(-powerCut/2, true)
			repair(r)
			r.keepsTime(0, false)
			r.walls[1].set(time.Hour)
			r.walls[2].set(time.Hour)
			r.keepsTime(0, false)
		})
	}
	f(func(r *testCluster) { r.walls[1].set(0) })
	f(func(r *testCluster) { r.partitioned[2].Store(false) })
}

func TestRule7_UnconfirmedTimeNeverGoesBack(t *testing.T) {
	coldStart(t, []time.Duration{fiveDays}, func(_ *testing.T, r *testCluster) {
		r.keepsTime(fiveDays, true)
		r.partitioned[1].Store(false)
		r.partitioned[2].Store(false)
		r.keepsTime(fiveDays, true)
	})
}

// idleFor has the effect of running for d, without the cost of its ticks.
func (r *testNode) idleFor(d time.Duration) {
	from := r.node.Now()
	r.restartAfter(d)
	report := &command.Prune{UpFromMs: int64(from), UpToMs: int64(r.node.Now())}
	r.node.inbox.do(func(l *leader) {
		l.dispatch(internalCall(&journal.Command{Body: &command.Command_Prune{Prune: report}}))
	})
}

func (r *testNode) cancelled() Confirmation {
	x := r.create()
	r.put(&journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: x.Payment[:]}}})
	return x
}

func TestPrune_GoesOnInAnIdleBankThatIsRestartedOften(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		x := r.cancelled()
		r.idleFor(PaymentsKept - 25*time.Minute)
		for _, want := range []journal.State{journal.StateCancelled, journal.StateCancelled, journal.StateNone} {
			time.Sleep(11 * time.Minute)
			r.restartAfter(time.Hour)
			r.is(x, want, 0)
		}
	})
}
