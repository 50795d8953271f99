package scenario

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

func TestOverloadCountsEveryAdmittedCustomerWhoMetARefusal(t *testing.T) {
	b, _ := recording(1, 0)
	b.Multiples, b.Cold = []float64{2, 5}, true
	p := report.Phase{Name: overloadName(report.ArmOn, 5), PeakPerSecond: 10, Steps: []report.Step{{Name: people.StepAdmitted, Completed: 190, Refused: 6, Abandoned: 4}}}
	for second := range 40 {
		p.Timeline = append(p.Timeline, report.Second{Completed: int64(min(second/2, 10))})
	}
	b.result.Phases = []report.Phase{p}
	b.admittedHeadlines()
	if h := b.result.Headlines; len(h) != 2 || h[0].Value != 3 || h[1].Value != 25 {
		t.Errorf("%+v, want 3 %% and 25 s", h)
	}
	p.PeakPerSecond = 12
	if after, reached := fullAfter(&p); reached {
		t.Errorf("a core at five sixths of its peak is full after %d s", after)
	}
}

func TestARushCountsFromItsOwnFirstConfirmationUntilTheLoadEnds(t *testing.T) {
	const s = time.Second
	times, start := rush{lead: 60 * s, length: 130 * s, slowFrom: 50 * s, slowFor: 30 * s}, time.Unix(1e9, 0)
	at := func(second int) time.Time { return start.Add(times.lead + time.Duration(second)*s) }
	customers := &people.Outcome{Start: start, Confirmations: []people.Confirmation{
		{Came: 59 * s, Sent: at(2), Took: 50 * s, Again: true},   // of the calm traffic
		{Came: 99 * s, Sent: at(130), Took: 50 * s, Again: true}, // after the end
	}}
	for second := 10; second < 130; second++ { // the wait falls from 12 s to 0.1 s
		c := people.Confirmation{Came: 60 * s, Sent: at(second), Took: time.Duration(130-second) * s / 10, Again: second%40 == 0}
		customers.Confirmations = append(customers.Confirmations, c)
	}
	var settled []settlement
	for second := -5; second < 140; second++ {
		settled = append(settled, settlement{at(second), false}, settlement{at(second), second%2 == 0})
	}
	f := func(debitsPerSecond int64, want string) *report.Rush {
		t.Helper()
		debits := &people.Outcome{Load: new(load.Result)}
		for range 130 {
			debits.Load.Timeline = append(debits.Load.Timeline, load.Second{Offered: debitsPerSecond})
		}
		r := times.figures(peak{Knee: 2, DebitsPerSecond: 4}, []*people.Outcome{customers, debits}, settled, []observed{{at: at(10), queued: 7}})
		if got := r.String(); !strings.HasSuffix(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
		return r
	}
	// The core could do 4 × (120 − 20) payments.
	f(1, "settled 60.0 % of the peak; acted again 2.50 % of 120; "+
		"wait: median 6.00 s, p95 11.40 s, steady median 4.00 s, first minute's p95 11.70 s, core 0.50 s; debits 50.0 % of their share")
	r := f(9, "debits 30.0 % of their share")
	before, first := r.Timeline[69], r.Timeline[70]
	if before != (report.RushSecond{Second: 9, Settled: 2}) || first != (report.RushSecond{Second: 10, Settled: 2, Debits: 1, Clicks: 1, Queued: 7}) {
		t.Errorf("%+v, %+v", before, first)
	}
}

func TestRushesAreAtHumanPaceUnlessAFlagSaysOtherwise(t *testing.T) {
	f := func(s *Scenario, given Options, short bool, want string) {
		t.Helper()
		o := s.With(given, short)
		top, err := o.modelPeak()
		got := fmt.Sprintf("%v %v %v a second at %d of %d", o.Human, o.Pace, math.Round(top.DebitsPerSecond), top.Knee, o.CoreSeats)
		if got != want || err != nil || s.Check(&o) != nil {
			t.Errorf("%s with %+v: %s, %v, %v; want %s", s.Name, given, got, err, s.Check(&o), want)
		}
	}
	f(overload(), Options{}, false, "true 1 15 a second at 5 of 64")
	f(peersOverload(), Options{}, false, "true 1 15 a second at 5 of 64")
	f(overload(), Options{Core: "flat"}, false, "true 1 15 a second at 1 of 64")
	f(overload(), Options{Core: "five-calls", Fast: true}, false, "false 0.1 10 a second at 5 of 5")
	f(overload(), Options{Core: "twenty-servers", Human: true}, false, "true 1 20 a second at 20 of 64")
	f(overload(), Options{Human: true}, false, "true 1 10 a second at 5 of 5")
	f(overload(), Options{Pace: .01}, false, "false 0.01 67 a second at 7 of 8")
	f(overload(), Options{}, true, "false 0.1 67 a second at 7 of 8")
	f(peersOverload(), Options{Fast: true}, false, "false 0.1 35 a second at 5 of 64")
}

func TestOverloadHasAHeadlineForEachTier(t *testing.T) {
	b, _ := recording(1, 0)
	if b.tierHeadlines(10); len(b.result.Headlines) > 0 {
		t.Errorf("without a phase: %+v", b.result.Headlines)
	}
	b.result.Phases = []report.Phase{{Name: overloadName(report.ArmOn, 10), Steps: []report.Step{
		{Name: people.StepWord, Completed: 45, InSLO: 39, Refused: 50, Abandoned: 5},
		{Name: people.StepWordProfessional, Completed: 20, InSLO: 19},
		{Name: people.StepWordMass, Completed: 25, InSLO: 20, Refused: 50, Abandoned: 5},
	}}}
	b.tierHeadlines(10)
	f := func(i int, edition string, want float64) {
		t.Helper()
		if h := b.result.Headlines[i]; !strings.HasPrefix(h.Name, edition) || h.Value != want || h.Baseline != 39 {
			t.Errorf("%+v, want %v %% for the %s edition, against 39 %%", h, want, edition)
		}
	}
	f(0, "professional", 95)
	f(1, "mass", 25)
}
