package sizing

import (
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

func TestCeilings_FollowTheCapacityWithinWhatOperatorsSet(t *testing.T) {
	f := func(c Config, set Policy, want ...int) {
		t.Helper()
		c.Gate.Ceiling = 64
		if got := c.Ceilings(set, 800*time.Millisecond); got != [3]int(want) {
			t.Errorf("%v, want %v", got, want)
		}
	}
	auto, stated := Config{AutoCeiling: true}, Policy{Capacity: 500}
	f(auto, stated, 600, 750, 900)
	f(auto, Policy{}, 64, 80, 96)
	f(auto, Policy{Capacity: journal.CapacityMax}, 2730, 3412, 4095)
	f(auto, Policy{Capacity: 500, Seats: 48}, 48, 48, 48)
	f(Config{AutoCeiling: true, Reserve: 30}, stated, 30, 30, 30)
	f(Config{AutoCeiling: true, Emergency: 700}, stated, 600, 700, 700)
	f(Config{Reserve: 96}, stated, 64, 96, 96)
}

func TestUnloadedLatency_ForgetsAFreakAndIgnoresLoad(t *testing.T) {
	const ms, loaded, alone = time.Millisecond, true, false
	var u unloadedLatency
	now := time.Hour
	f := func(debits int, held time.Duration, load bool, want time.Duration) {
		t.Helper()
		for range debits {
			if now += 10 * ms; load {
				u.loadedAt = now
			} else {
				now += held
			}
			u.observe(now-held, now)
		}
		if u.value != want {
			t.Errorf("%v, want %v", u.value, want)
		}
	}
	f(1, 9000*ms, alone, 9000*ms)
	f(1, 800*ms, alone, 800*ms)
	f(1000, 3000*ms, loaded, 800*ms)
	f(50, 100*ms, loaded, 800*ms) // the first answers to a burst
	f(1, 800*ms, loaded, 800*ms)
	f(100, 200*ms, loaded, 200*ms)
	f(3, 9000*ms, alone, 200*ms)
	f(latencySamples, 400*ms, alone, 400*ms)
}

func TestController_StartsAtTheStatedCapacityUnlessTheCoreHasProvedSmaller(t *testing.T) {
	config := Config{Gate: gate.Config{Seek: true, Ceiling: 64}, AutoCeiling: true}
	stated := Policy{Capacity: 400}
	f := func(was Inherited, then Policy, wantLimit int) {
		t.Helper()
		c := New(config, stated, was)
		c.Apply(0, stated, nil)
		c.Apply(time.Second, then, nil)
		if got := c.Gate().Snapshot().Found; got != wantLimit {
			t.Errorf("after %+v, under %+v: a limit of %d, want %d", was, then, got, wantLimit)
		}
	}
	f(Inherited{}, stated, 8)
	f(Inherited{Latency: time.Second / 2}, stated, 200)
	f(Inherited{Latency: time.Second}, stated, 354) // a distant core
	f(Inherited{Latency: time.Second / 2, Limit: 50}, stated, 45)
	f(Inherited{Latency: time.Second / 2, Limit: 50}, Policy{Capacity: 200}, 100)
}
