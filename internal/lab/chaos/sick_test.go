package chaos

import (
	"fmt"
	"testing"
	"time"

	"netbank/cluster/phrase"
	"netbank/frontend/ops"
	"netbank/internal/health"
)

func TestSickCasesAreParsedOrRefused(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		c := Command{Sick: []string{text}, Seconds: 25, Nodes: 3, Network: byLinks}
		if cases, err := c.sickCases(); fmt.Sprint(cases) != want || (err != nil) != (want == "[]") {
			t.Errorf("%s: %v, %v; want %s", text, cases, err, want)
		}
	}
	f("slow-disk@leader", "[slow-disk=700ms@leader]")
	f("wrong-clock=-1h@worker", "[wrong-clock=-1h0m0s@worker]")
	f("clocks-back@all", "[clocks-back=20s@all]")
	f("rush", "[rush]")
	f("rush@leader", "[]")
	f("slow-disk@worker", "[]")
	f("slow-disk=soon@leader", "[]")
	f("closed-in=1s@leader", "[]")
}

func TestRecoveryAllowsOneFailureInAHundred(t *testing.T) {
	f := func(want time.Duration, failed ...int) {
		t.Helper()
		for _, bad := range []attempt{{}, {settled: true, took: paymentTimeMax + 1}} {
			all := make([]attempt, 1000)
			for i := range all {
				all[i] = attempt{at: time.Duration(i), settled: true}
			}
			for _, i := range failed {
				bad.at = all[i].at
				all[i] = bad
			}
			if got := recovery(all); got != want {
				t.Errorf("%v: %d, want %d", failed, got, want)
			}
		}
	}
	f(0)
	f(3, 1, 2, 3)
	f(3, 1, 2, 3, 103, 500)
	f(999, 998, 999) // a fault that shows late
}

func TestOnlyTheNewestLeaderNamesTheSickNode(t *testing.T) {
	o := observed{sick: 2, codes: cutCodes}
	f := func(leader uint32, term uint64, c health.Condition, named bool) {
		t.Helper()
		o.add(&ops.Status{Node: leader, Role: atLeader, Term: term, Conditions: []health.Condition{c}}, 0)
		if o.named != named {
			t.Errorf("%s at node %d: named is %t", c.Text, leader, o.named)
		}
	}
	own := phrase.New("check.leaderless")
	f(2, 1, health.Of(own), true)
	f(1, 3, health.Of(own), false)
	f(2, 1, health.Of(own), false)
	f(1, 3, health.New(health.KeyNodeWarns, "n", 2, "text", own), true)
	f(1, 3, health.New("advice.lag", "n", 3, "entries", 9), false)
	f(1, 3, health.New("advice.lag", "n", 2, "entries", 9), true)
	f(1, 3, health.New("check.core-silent"), false)
	if o.handovers != 1 || o.blame == "" {
		t.Errorf("%d handovers, blame %q", o.handovers, o.blame)
	}
}
