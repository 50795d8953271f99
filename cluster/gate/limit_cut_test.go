package gate

import (
	"math"
	"testing"
	"time"
)

var letIn = Offer{Class: Confirm, Weight: 1, Budget: time.Minute, LetIn: true}

// delayedCore gets 50 confirmations a second for 100 s, and answers them late from the tenth on. Its derived ceiling is 64.
func delayedCore(most int, stated float64, loses func(int) bool) *Gate {
	g := New(Config{Seek: true})
	g.SetDerivedCeiling(0, 64, most, stated, nil)
	core := &steadyCore{gate: g, callTime: 50 * time.Millisecond, loses: loses}
	core.run(0, 10*time.Second, 20*time.Millisecond, letIn)
	core.callTime = 3 * time.Second
	core.run(10*time.Second, 100*time.Second, 20*time.Millisecond, letIn)
	return g
}

func TestDerivedCeiling_IsPassedWithinTheStatedCapacityAndTheOperatorsBound(t *testing.T) {
	f := func(g *Gate, least, most int) {
		t.Helper()
		if s := g.Snapshot(); s.Limit < least || s.Limit > most || s.Limit > s.Ceiling {
			t.Errorf("a limit of %d under a ceiling of %d, want %d to %d", s.Limit, s.Ceiling, least, most)
		}
	}
	f(delayedCore(CeilingMax, 0, nil), 60, 64)
	f(delayedCore(0, 60, nil), 60, 64)
	f(delayedCore(80, 60, nil), 75, 80)
	f(delayedCore(CeilingMax, 60, func(started int) bool { return started%33 == 0 }), 140, 165)
	g := delayedCore(CeilingMax, 60, nil)
	f(g, 140, 165) // 47 a second for 3 s, and some to spare
	g.setCeiling(g.now, 70, nil)
	f(g, 70, 70)
}

func TestDerivedCeiling_HoldsIfMoreSeatsBringNoMoreAnswers(t *testing.T) {
	g := New(Config{Seek: true})
	g.SetDerivedCeiling(0, 64, CeilingMax, 100_000, nil)
	now := saturate(g, 0, 5*time.Second, time.Minute, 40)
	for range 10 {
		now = saturate(g, now, now+time.Second, time.Minute, 40)
		if ceiling := g.Snapshot().Ceiling; ceiling != 64 {
			t.Fatalf("a ceiling of %d before 40 servers", ceiling)
		}
	}
}

func TestSeatCut_FailsOnlyIfLaterCallsWereAnsweredAndNoShorter(t *testing.T) {
	measured := func(calls, seconds float64) sample {
		return sample{calls: math.Log(calls), work: math.Log(calls / seconds)}
	}
	f := func(oldest Time, seconds, unanswered float64, want bool) {
		t.Helper()
		s := &New(Config{Seek: true}).search
		s.cut = seatCut{seats: 20, before: measured(30, 3), at: time.Minute}
		s.setLimit(s.judgeCutFrom(oldest))
		window := probeWindow{number: s.open.number, begun: 20, out: unanswered}
		if got := s.cut.failed(&window, measured(20, seconds)); got != want {
			t.Errorf("failed: %v", got)
		}
	}
	f(time.Minute, 3, 0, true)
	f(time.Minute, 3, 1, true) // a lost answer
	f(time.Minute, 2, 0, false)
	f(time.Minute, 3, 6, false)
	f(time.Minute-1, 3, 0, false)
}

func TestSeatCut_ConfirmationsThatWaitThroughAnOutageCostNoSeats(t *testing.T) {
	for _, unreachable := range []bool{true, false} {
		g := New(Config{Seek: true})
		g.ExpectLimit(0, 165, 50*time.Millisecond, true, nil)
		g.SetBreaker(0, unreachable, nil)
		core := &steadyCore{gate: g, loses: func(int) bool { return true }}
		core.run(0, 40*time.Second, 100*time.Millisecond, letIn)
		if s := g.Snapshot(); s.Found != 165 || s.Queued == 0 {
			t.Errorf("unreachable %v: %d seats, and %d wait", unreachable, s.Found, s.Queued)
		}
	}
}
