package scenario

import (
	"slices"
	"testing"
	"time"

	"netbank/bench/people"
	"netbank/bench/report"
)

func runOf(name string, peak float64) *bottleneckRun {
	b, _ := recording(1, 0)
	b.Options, b.target = overload().With(Options{Bottleneck: name}, false), new(Target)
	return &bottleneckRun{bench: b, bottleneck: bottlenecks[name], peak: peak}
}

func TestArrivalsGoOnUntilTheGeneratorIsFull(t *testing.T) {
	f := func(name string, peak, arrivals float64, lifetime, from time.Duration) {
		t.Helper()
		r := runOf(name, peak)
		j := r.job()
		if got := j.Curve.Expected(j.WarmUp + j.Measure); got != arrivals || j.Lifetime != lifetime || r.from != from {
			t.Errorf("%s: %v arrivals that live %v, counted from %v", name, got, j.Lifetime, r.from)
		}
	}
	f("expiry", 50, 200*120, 30*time.Second, 90*time.Second)
	f("unstated-150", 200, 20*30+50_000, 0, 35*time.Second)
	f("passwords", 20, 40*105, 0, 35*time.Second)
	if o := overload().With(Options{Bottleneck: "passwords", PagesOnly: true}, false); o.Browsers() || o.Multiples[0] != 10 {
		t.Errorf("with only the pages: %+v", o)
	}
	f("slow-gateway", 60, 60*90, 0, 45*time.Second)
}

func TestBottleneckHeadlinesCountTheirOwnSeconds(t *testing.T) {
	const s = time.Second
	r, p := runOf("unstated-75", 100), &report.Phase{Multiple: 10, Rush: new(report.Rush), Offered: 10, Reasons: map[string]int64{people.ReasonNoTime: 3}}
	for second := range 100 {
		p.Timeline = append(p.Timeline, report.Second{Offered: int64(2 * second)})
		p.Rush.Timeline = append(p.Rush.Timeline, report.RushSecond{Second: second, Settled: int64(second)})
	}
	r.settledHeadline(p, 66*s, 10*s)
	p.Multiple = 1
	r.settledHeadline(p, 66*s, 10*s)
	r.gainHeadline(p, 66*s)
	began := time.Time{}.Add(r.lead)
	r.customerHeadlines(p, &people.Outcome{Admissions: []people.Admission{{At: began.Add(-s)}, {At: began}, {At: began, Again: "refused"}}})
	var got []float64
	for _, h := range r.result.Headlines[:5] {
		got = append(got, h.Value)
	}
	if want := []float64{50, 62.5, 90.5 / 50, 50, 30}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestBottlenecksRefuseOptionsThatTheyWouldIgnore(t *testing.T) {
	f := func(s *Scenario, o Options, valid bool) {
		t.Helper()
		if err := s.Check(new(s.With(o, false))); (err == nil) != valid {
			t.Errorf("%s with %+v: %v", s.Name, o, err)
		}
	}
	for name := range bottlenecks {
		f(overload(), Options{Bottleneck: name}, true)
	}
	f(overload(), Options{Bottleneck: "disk"}, false)
	f(overload(), Options{Bottleneck: "expiry", Slowdown: true}, false)
	f(singleScenario(), Options{Bottleneck: "expiry"}, false)
}
