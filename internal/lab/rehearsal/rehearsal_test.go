package rehearsal

import (
	"slices"
	"strings"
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

func TestDiagnose(t *testing.T) {
	held := Step{Rate: 75, Paid: 75, Sustained: true, Arrivals: 1000, CoreMillis: 400, Seats: 30, Ceiling: 64, Busy: 0.2, Nodes: 3}
	f := func(policy ops.Policy, change func(*Step), want Cause, texts ...string) {
		t.Helper()
		top := held
		top.Rate, top.Paid, top.Sustained = 200, 80, false
		change(&top)
		r := Report{Diagnosis: Diagnose(200, []Step{held, top}, &policy)}
		if text := r.Text(); r.Cause != want || slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(text, s) }) {
			t.Errorf("want %s and %q:%s", want, texts, text)
		}
	}
	derived, seated := ops.Policy{SeatsMax: 4096}, func(s *Step) { s.Seats = 63 }
	f(derived, func(s *Step) { s.Sustained, s.Paid, s.Workers = true, 200, 2 }, None, "seats needed    80 (measured", "workers needed  2 (measured")
	f(derived, func(s *Step) { s.Sustained, s.Rate = true, 100 }, Unfinished)
	f(derived, seated, Seats, "reached 75 of", "120 (calculated", "workers needed  0 (calculated", "set --core-capacity 250 --reason")
	f(ops.Policy{Seats: 64, SeatsMax: 4096}, seated, Seats, "--core-capacity 250 --seats 120")
	f(ops.Policy{Seats: 64, SeatsMax: 64}, seated, Seats, "core-seats: 120")
	f(ops.Policy{CoreCapacity: 80, SeatsMax: 4096}, func(s *Step) { s.Line = 100 }, Capacity, "--core-capacity 250")
	f(derived, func(s *Step) { s.Seats, s.CoreMillis = 63, 800 }, Core, "do not help", "--core-capacity 75")
	f(derived, func(s *Step) { s.CoreFull = 1 }, Core)
	f(derived, func(s *Step) { s.Busy, s.CoreMillis = 0.95, 800 }, Processors, "scale out --to 7 ") // ten nodes, three of them coordinators
	f(derived, func(s *Step) { s.LagMillis, s.Seats = 500, 63 }, Generator, "--generator")
	f(derived, func(s *Step) { s.Unsent, s.Failed = 100, 100 }, Generator)
	f(derived, func(s *Step) { s.Reasons = map[string]int64{"status 429": 100} }, Quota)
	f(derived, func(s *Step) { s.Failed, s.Reasons = 100, map[string]int64{"closed": 1, "rejected": 99} }, Failures, `"rejected"`)
	f(derived, func(s *Step) { s.LeaderBusy, s.CoreMillis = 0.95, 800 }, Processors)
	f(derived, func(s *Step) { s.LeaderBusy, s.Workers = 0.95, 4 }, Leader)
	f(derived, func(s *Step) { s.MachineBusy, s.CoreMillis = 0.95, 800 }, Processors)
	f(derived, func(s *Step) { s.Busy, s.NodesFull = 0.7, 1 }, Processors)
	f(derived, func(*Step) {}, Unknown)
}
