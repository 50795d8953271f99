package pacing

import (
	"testing"
	"time"
)

func TestWait_NarrowsAsTheTurnComesNear(t *testing.T) {
	f := func(p Pace, ahead int, wantFrom, wantTo time.Duration) {
		t.Helper()
		from, to, known := p.Wait(ahead)
		if !known || from.Round(time.Second) != wantFrom || to.Round(time.Second) != wantTo {
			t.Errorf("%v a second, %d ahead: %v to %v (known: %v), want %v to %v", p.PerSecond, ahead, from, to, known, wantFrom, wantTo)
		}
	}
	steady := Pace{PerSecond: 10}
	f(steady, 600, 42*time.Second, 102*time.Second)
	f(steady, 100, time.Second, 31*time.Second)
	f(steady, 10, 0, 9*time.Second)
	f(Pace{PerSecond: 10, Guessed: true}, 0, 0, 10*time.Second)

	// The turn is near only if the line recovers.
	f(Pace{PerSecond: 1, SlowFor: time.Minute, Then: 100}, 30, 0, 57*time.Second)
}

func TestRoom_ExpectsNoRecoveryOfALineThatIsNotSlow(t *testing.T) {
	v := newVisitors(20)
	v.pass(60, 100, 1)
	v.carries *= 0.9
	for range 60 {
		v.pass(0.5, 100, 1)
		if p := v.room.Pace(); p.Then > 0 {
			t.Fatalf("at %v, %.1f a second are expected to become %.1f after %v", v.now, p.PerSecond, p.Then, p.SlowFor)
		}
	}
}
