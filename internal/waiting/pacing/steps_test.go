package pacing

import (
	"math"
	"testing"
	"time"
)

// A step serves 20 a second, and ten times too many customers come. They reach it long after their call.
func TestRoom_ABacklogSlowsTheLineWithoutOscillating(t *testing.T) {
	const tick, serves = 10 * time.Millisecond, 20.0
	f := func(messages bool, typing time.Duration, believed, skipped, leave float64) {
		t.Helper()
		v := newVisitors(1000)
		v.room.SetStatedCapacity(1000)
		var inside []Time
		var waiting int
		var backlog, longest, idle float64
		for ; v.now < 3*time.Minute; v.now += tick {
			for ; len(inside) > 0 && inside[0]+typing <= v.now; inside = inside[1:] {
				if v.of("leavers", leave/tick.Seconds()) > 0 {
					continue
				}
				backlog += 1 - skipped
				v.room.Confirmed(typing)
			}
			if backlog = max(backlog-serves*tick.Seconds(), 0); backlog == 0 && v.now > 2*typing && (leave == 0 || v.now > 2*time.Minute) { // leavers have to be learned
				idle += tick.Seconds()
			}
			longest = max(longest, backlog/serves)
			steps := Steps{Passwords: Step{believed, durationOf(backlog / serves), skipped}, Messages: Step{PerSecond: 500}}
			if messages {
				steps.Passwords, steps.Messages = steps.Messages, steps.Passwords
			}
			v.room.SetSteps(steps)
			v.room.Pass(v.now, v.load, waiting, 0)
			n := v.of("customers", 10*serves/(1-skipped))
			if v.room.Closed() {
				due := min(v.room.Due(), waiting)
				waiting, n = waiting+n-due, due
				v.room.Called(n)
				for range n {
					v.room.Knocked(0)
					v.room.Came()
				}
			} else {
				v.room.Entered(n)
			}
			for range n {
				inside = append(inside, v.now)
			}
		}
		s := v.room.Snapshot()
		if idle > 0 || longest > 18 || s.Messages != messages || s.SignIns == messages || math.Abs(s.Carries*(1-skipped)*(1-leave)/believed-1) > 0.05 {
			t.Errorf("the step idled for %.1f s, the longest wait was %.1f s; %+v", idle, longest, s)
		}
	}
	f(false, 6*time.Second, serves, 0, 0)
	f(false, 15*time.Second, 1.4*serves, 0, 0) // the rate is overestimated
	f(false, 6*time.Second, serves, 0.75, 0)
	f(true, 30*time.Second, serves, 0.5, 0)
	f(false, 6*time.Second, serves, 0, 0.3)
	f(true, 15*time.Second, serves, 0, 0.3)
}

// The leader calls whole customers, ten times a second, and tells the room once that is committed.
func TestRoom_LosesNoTurnsBetweenTwoMovesOfTheLine(t *testing.T) {
	for _, rate := range []float64{5, 26, 300} {
		v, due, called := newVisitors(1000), 0, 0
		v.room.SetStatedCapacity(1000)
		v.room.SetSteps(Steps{Passwords: Step{PerSecond: rate, Wait: 3 * time.Second}})
		v.room.Close(Pace{})
		for tick := range 2000 {
			v.room.Pass(time.Duration(tick)*10*time.Millisecond, v.load, 10_000, 0)
			switch tick % 11 {
			case 0:
				due = v.room.Due()
			case 5:
				v.room.Called(due)
				for range due {
					v.room.Knocked(0)
					v.room.Came()
					called++
				}
			}
		}
		if got := float64(called) / 20; math.Abs(got/rate-1) > 0.05 {
			t.Errorf("%.1f of %v customers a second were called", got, rate)
		}
	}
}
