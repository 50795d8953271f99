package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// fakeWallClock is a wall clock that a test can set, and slew together with the monotonic clock.
type fakeWallClock struct {
	off    atomic.Int64
	slewed atomic.Pointer[slewing]
}

type slewing struct {
	since  time.Time
	gained time.Duration // until then
	rate   float64       // seconds gained per second; at -1 the clocks stand still
}

func (j *fakeWallClock) now() time.Time {
	now := time.Now()
	return now.Add(time.Duration(j.off.Load()) + j.drift(now))
}

func (j *fakeWallClock) set(off time.Duration) { j.off.Store(int64(off)) }

func (j *fakeWallClock) drift(at time.Time) time.Duration {
	s := j.slewed.Load()
	if s == nil {
		return 0
	}
	return s.gained + time.Duration(s.rate*float64(at.Sub(s.since)))
}

func (j *fakeWallClock) slew(rate float64) {
	now := time.Now()
	j.slewed.Store(&slewing{now, j.drift(now), rate})
}

func (j *fakeWallClock) slewFor(rate float64, d time.Duration) {
	j.slew(rate)
	time.Sleep(d)
	j.slew(0)
}

// granted attempts a confirmation, and reports whether the clock allowed it.
func (r *testNode) granted() bool {
	r.t.Helper()
	got := r.confirm(r.create())
	if got.Refusal == nil {
		return got.Payment.State == journal.StateSettled
	}
	if got.Refusal.Reason != gate.NoLeader {
		r.t.Errorf("refused with %v", got.Refusal.Reason)
	}
	return false
}

func TestRule7_ClockJumpStopsGrantsAndDoesNotMoveTheJournalsTime(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		r.cfg.Wall = wall.now
		r.boot()
		if !r.granted() {
			t.Fatal("refused although the clock is right")
		}
		for _, off := range []time.Duration{time.Hour, -time.Hour} {
			before := r.node.Now()
			wall.set(off)
			time.Sleep(time.Second)
			if moved := r.node.Now() - before; moved != 1000 {
				t.Errorf("the journal's time moved by %d ms in a second", moved)
			}
			if r.granted() {
				t.Errorf("granted with a clock that is %v off", off)
			}
			if s := r.node.Status().Clock; !s.Stopped || s.Remedy == "" {
				t.Errorf("status %+v", s)
			}
		}
		wall.set(4 * time.Second)
		time.Sleep(time.Second)
		if !r.granted() {
			t.Error("refused with a clock that is 4 s off")
		}
	})
}

// Setting a clock right takes a person some minutes. Meanwhile everybody was told to try again after a second.
func TestRule7_RefusalsSayHowLongTheClockHasBeenWrong(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		r.cfg.Wall = wall.now
		r.boot()
		wall.set(time.Hour)
		time.Sleep(20 * time.Second)
		if at, refused := r.node.Refused(gate.Confirm); !refused || at.RetryAfter < 30*time.Second {
			t.Errorf("load shedding: %+v, %v", at, refused)
		}
		if got := r.confirm(r.create()); got.Refusal == nil || got.Refusal.RetryAfter < 30*time.Second {
			t.Errorf("by the leader: %+v", got.Refusal)
		}
		wall.set(0)
		time.Sleep(time.Second)
		if !r.granted() {
			t.Error("refused although the clock is right again")
		}
	})
}

// A laptop that was closed for a while.
func TestRule7_TimeGoesOnWhileTheMachineIsSuspended(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		var slept atomic.Int64
		r.cfg.Wall = wall.now
		r.cfg.Suspended = func() time.Duration { return time.Duration(slept.Load()) }
		slept.Store(int64(time.Hour)) // before the node was started
		r.boot()
		before := r.node.Now()
		wall.set(2 * time.Minute)
		slept.Add(int64(2 * time.Minute))
		time.Sleep(time.Second)
		if moved := r.node.Now() - before; moved != 121_000 {
			t.Errorf("in 2 min 1 s the journal's time moved by %d ms", moved)
		}
		if !r.granted() {
			t.Errorf("refused after the machine has slept: %+v", r.node.Status().Clock)
		}
	})
}

func TestRule7_WrongClockIsForgottenWhenTheLeadershipEnds(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		r.cfg.Wall = wall.now
		r.boot()
		wall.set(-time.Hour)
		time.Sleep(time.Second)
		if !r.node.Status().Clock.Stopped {
			t.Error("grants have not stopped although the clock is an hour off")
		}
		wall.set(0)
		r.log.depose(vanishes)
		time.Sleep(time.Second)
		if s := r.node.Status().Clock; s.Stopped {
			t.Errorf("the clock is right, but its status was not reset when the leadership ended: %+v", s)
		}
	})
}

func TestRule7_ClockBehindTheJournalAtTheStartNeedsAnOperator(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		r.cfg.Wall = wall.now
		wall.set(-time.Minute)
		r.boot()
		if r.granted() {
			t.Error("granted with a clock a minute behind the journal")
		}
		last := r.node.Now()
		r.node.Close()
		r.cfg.AcceptClock = true
		r.boot()
		if !r.granted() {
			t.Error("refused although the clock was accepted")
		}
		if r.node.Now() < last {
			t.Error("the journal's time went back")
		}
	})
}

// The handbook says to leave the flag out again. Then the next power cut stopped payments once more.
func TestRule7_AcceptedClocksStayAcceptedWhenAllNodesAreRestarted(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		var kept atomic.Int64
		r.cfg.Wall, r.cfg.KeepExcused = wall.now, func(d time.Duration) { kept.Store(int64(d)) }
		var registry *prometheus.Registry
		again := func(accept bool) bool {
			r.node.Close()
			time.Sleep(10 * time.Second)
			registry = prometheus.NewRegistry()
			r.cfg.AcceptClock, r.cfg.Excused, r.cfg.Registerer = accept, time.Duration(kept.Load()), registry
			r.boot()
			time.Sleep(time.Second)
			return r.granted()
		}
		wall.set(4 * time.Minute)
		r.boot()
		if !r.granted() {
			t.Error("refused although nothing tells that the clock is wrong")
		}
		wall.set(0)
		if again(false) {
			t.Error("granted with a journal that is four minutes ahead")
		}
		if !again(true) {
			t.Error("refused although the clock was accepted")
		}
		for range 2 {
			if !again(false) {
				t.Errorf("refused after a restart: %+v", r.node.Status().Clock)
			}
		}
		if off := gauge(t, registry, "netbank_journal_clock_deviation_seconds"); off < -0.5 || off > 0.5 {
			t.Errorf("the alert fires although the clock was accepted: %v s off", off)
		}
		wall.set(-time.Hour)
		if again(false) {
			t.Error("granted with a clock that is an hour further off than accepted")
		}
	})
}

// After a power cut, a machine may start with a wrong clock, which is set right over the network a moment later.
func TestRule7_ClockThatWasBehindAtTheStartCountsOnceItIsRight(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		var wall fakeWallClock
		r.cfg.Wall = wall.now
		time.Sleep(10 * time.Minute) // the node was down
		wall.set(-8 * time.Hour)
		r.boot()
		if r.granted() {
			t.Error("granted with a clock that is behind the journal")
		}
		wall.set(0)
		time.Sleep(time.Second)
		if !r.granted() {
			t.Errorf("refused although the clock is right: %+v", r.node.Status().Clock)
		}
		wall.set(time.Hour)
		time.Sleep(time.Second)
		if r.granted() {
			t.Error("granted although the clock has jumped since")
		}
	})
}

func TestRule7_TimeNeverGoesBackWhenTheLeaderChanges(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		last := r.node.Now()
		for range 5 {
			r.log.depose(vanishes)
			time.Sleep(100 * time.Millisecond)
			r.log.elect()
			time.Sleep(100 * time.Millisecond)
			if now := r.node.Now(); now < last {
				t.Fatalf("the journal's time went back to %d from %d", now, last)
			} else {
				last = now
			}
		}
	})
}
