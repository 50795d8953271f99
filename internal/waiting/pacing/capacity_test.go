package pacing

import (
	"math"
	"testing"
	"time"
)

// plans checks how many confirmations a second the room expects of the core, to within 15 %.
func (v *visitors) plans(t *testing.T, want float64, when string) {
	t.Helper()
	if s := v.room.Snapshot(); math.Abs(s.Carries*s.GoOn-want) > 0.15*want {
		t.Errorf("%s, the room plans with %.1f confirmations a second, want about %v", when, s.Carries*s.GoOn, want)
	}
}

func TestCapacity_RisesWithTheWorkAndFallsWithAQueue(t *testing.T) {
	v := newVisitors(200)
	v.pass(1, 0, 1)
	v.plans(t, coldRate, "before any answer")
	v.pass(60, 10, 1)
	v.plans(t, growthMax*9, "after nine confirmations a second")
	v.pass(120, 1000, 1)
	v.plans(t, 200, "in a rush")
	v.carries = 50
	v.pass(20, 1000, 1)
	v.plans(t, 50, "when the core has become slow")
	v.carries, v.waiting = 200, 0
	v.pass(60, 300, 1)
	v.waiting = 0
	v.pass(600, 0, 1)
	v.plans(t, 200, "after a quiet time")
}

func TestCapacity_StatedIsUsedAtOnceAndNeverExceeded(t *testing.T) {
	v := newVisitors(200)
	v.room.SetStatedCapacity(100)
	for range 60 {
		if v.pass(1, 90, 1); v.room.Closed() {
			t.Fatalf("the line has closed after %v, below the stated capacity", v.now)
		}
	}
	v.pass(60, 1000, 1)
	v.plans(t, 100, "in a rush")
	v.carries = 30
	v.pass(20, 0, 1)
	v.plans(t, 30, "when the core is slower than stated")
	v.carries, v.waiting = 200, 0
	v.pass(120, 5, 1)
	v.plans(t, 100, "when that is over")
}

func TestCoreProfile_GivesTheNextRoomCapacityAndTypingTime(t *testing.T) {
	v := newVisitors(200)
	if v.pass(5, 5, 1); v.room.CoreProfile() != (CoreProfile{}) {
		t.Errorf("before any answer, the room has learned %+v", v.room.CoreProfile())
	}
	v.pass(150, 1000, 1)
	v.waiting = 0
	v.pass(1200, 0, 1)
	learned := v.room.CoreProfile()
	if (learned.Typing-v.thinks).Abs() > time.Second || learned.Calls != 10 || math.Abs(learned.Alone-20) > 3 {
		t.Errorf("after a quiet time, the room has learned %+v", learned)
	}
	next := newVisitors(200)
	next.room.SetCoreProfile(learned)
	next.pass(0.1, 0, 1)
	next.plans(t, 200, "with that profile")
	if got := next.room.Snapshot().Think; (got - v.thinks).Abs() > time.Second {
		t.Errorf("the next room expects customers to take %v, want %v", got, v.thinks)
	}
}
