package monitor

import (
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/verdict"
)

func TestAtCeiling_OnlyIfTheCoreKeepsUp(t *testing.T) {
	f := func(taken, found int, latency time.Duration, want bool) {
		t.Helper()
		if atCeiling(&gate.Snapshot{Ceiling: 64, Taken: taken, Found: found, Stretch: latency}, &cluster.SeatsStatus{Latency: time.Second}) != want {
			t.Errorf("want %v", want)
		}
	}
	f(64, 64, time.Second, true)
	f(64, 0, time.Second, true)
	f(20, 64, time.Second, false)
	f(52, 52, time.Second, false)
	f(64, 64, 3*time.Second, false)
}

func TestRaiseBy_NamesAChangeThatHasAnEffect(t *testing.T) {
	f := func(ceiling int, s cluster.SeatsStatus, want string) {
		t.Helper()
		if got := raiseBy(ceiling, &s); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	derived := cluster.SeatsStatus{Ceilings: [3]int{600, 750, 900}, Max: 4096, Derived: true, Stated: 500}
	f(600, derived, verdict.ByReserve)
	f(750, derived, verdict.ByEmergency)
	f(900, derived, verdict.ByCapacity)
	f(48, cluster.SeatsStatus{Ceilings: [3]int{48, 48, 48}, Max: 64}, verdict.ByPolicy)
	f(64, cluster.SeatsStatus{Ceilings: [3]int{64, 64, 64}, Max: 64}, verdict.ByRestart)
	f(4096, cluster.SeatsStatus{Ceilings: [3]int{4096, 4096, 4096}, Max: 4096}, "")
}
