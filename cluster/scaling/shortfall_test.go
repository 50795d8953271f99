package scaling

import (
	"testing"

	"netbank/cluster/scaling/expansion"
)

func TestAWorkerIsMissingUnlessItRunsAndIsReady(t *testing.T) {
	var s expansion.Sample
	f := func(running, ready, want int) {
		t.Helper()
		s.Runner.Running = running
		if got := shortfall(&s, ready); got != want {
			t.Errorf("%d are missing, want %d", got, want)
		}
	}
	s.Runner = expansion.Runner{Name: "exec", Known: true, Wanted: 1}
	f(0, 0, 1) // without a target
	s.Wish.Now.Number, s.Wish.Now.Value = 1, 4
	f(4, 4, 0)
	f(6, 6, 0)
	f(4, 1, 3)  // they run, and cannot join
	f(2, 4, 2)  // two were started by hand
	f(-1, 3, 1) // the provider cannot count
	s.Runner.Known = false
	f(0, 4, 0)
	s.Runner.Name = ""
	f(0, 0, 0)
}
