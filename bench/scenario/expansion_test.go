package scenario

import (
	"testing"

	"netbank/bench/report"
)

func TestExpansion_AGainCountsOnceItHasHeldForFiveSeconds(t *testing.T) {
	f := func(settled []int64, want int, wantReached bool) {
		t.Helper()
		e := expanded{Expansion: &report.Expansion{CommandSecond: 2}}
		for _, n := range settled {
			e.Timeline = append(e.Timeline, report.RushSecond{Settled: n})
		}
		if got, reached := e.secondsUntil(27); got != want || reached != wantReached {
			t.Errorf("%v: after %d s, %v", settled, got, reached)
		}
	}
	f([]int64{10, 10, 30, 30, 30, 30, 30}, 5, true)
	f([]int64{10, 10, 10, 10, 27, 27, 27, 27, 27, 27}, 7, true)
	f([]int64{10, 10, 10, 60, 10, 10, 10, 10}, 6, false) // one good second
	f([]int64{99, 99, 10, 10, 10, 10, 10}, 5, false)     // those before the command do not count
}

func TestExpansion_IsTheOnlyScenarioBehindNginx(t *testing.T) {
	for _, s := range append(Scenarios(), PeerScenarios()...) {
		if err := s.Check(new(s.With(Options{Nginx: "customers.conf"}, false))); (err == nil) != (s.Name == expansionScenario) {
			t.Errorf("%s: %v", s.Name, err)
		}
	}
}
