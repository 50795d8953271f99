package rehearsal

import (
	"slices"
	"testing"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/frontend/ops"
)

func TestNext_FindsAnyLimitWithinTheBudget(t *testing.T) {
	const wanted = 2000
	for _, bound := range []float64{1, 0.3} { // the share of the payments to which the limit applies
		for limit := 20; limit < 2200; limit += 7 {
			var steps []Step
			var sent int64
			for rate := Next(wanted, nil); rate > 0; rate = Next(wanted, steps) {
				steps = append(steps, Step{Rate: rate, Paid: float64(rate) - bound*float64(max(0, rate-limit)), Sustained: rate <= limit})
				sent += int64(rate)
			}
			reached, truth := Diagnose(wanted, steps, &ops.Policy{}).Reached, min(limit, wanted)
			if reached > truth || float64(reached) < 0.9*float64(truth) || sent > PaymentsMax(wanted, 1) {
				t.Fatalf("a limit of %d: reached %d with %d payments", limit, reached, sent)
			}
		}
	}
}

func TestNext_LooksAboveWhatACollapsedBankPaid(t *testing.T) {
	steps := []Step{{Rate: 50, Paid: 50, Sustained: true}, {Rate: 100, Paid: 20}, {Rate: 100, Paid: 20}}
	if next := Next(400, steps); next <= 50 || next >= 100 {
		t.Errorf("the next rate is %d", next)
	}
}

func TestNext_OneShortfallIsNoLimit(t *testing.T) {
	var steps []Step
	var rates []int
	for rate := Next(80, nil); rate > 0; rate = Next(80, steps) {
		steps, rates = append(steps, Step{Rate: rate, Sustained: rate < 40 || slices.Contains(rates, rate)}), append(rates, rate)
	}
	if want := []int{10, 20, 40, 40, 80, 80}; !slices.Equal(rates, want) {
		t.Errorf("rates %v, want %v", rates, want)
	}
}

func TestNewStep_EveryWayMustKeepUp(t *testing.T) {
	way := func(offered, paid int64) *people.Outcome {
		return &people.Outcome{Load: &load.Result{
			Offered: 30 * offered, Completed: 30 * paid, Latency: load.NewHistogram(), Lag: load.NewHistogram(),
			Timeline: slices.Repeat([]load.Second{{Offered: offered, Completed: paid}}, 30),
		}}
	}
	f := func(want bool, ways ...*people.Outcome) {
		t.Helper()
		if s := NewStep(1000, 30, ways); s.Sustained != want {
			t.Errorf("%v of %v: sustained is %v", s.Paid, s.Offered, s.Sustained)
		}
	}
	f(true, way(990, 980), way(10, 10))
	f(false, way(990, 950), way(10, 10))
	f(false, way(990, 990), way(10, 5))
}
