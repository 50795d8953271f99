//go:build simulator

package sim

import (
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"
)

func short(s Scenario) Scenario {
	s.Length = min(s.Length, 8*time.Second)
	for i := range s.Weather {
		s.Weather[i].At /= 10
	}
	for i := range s.Changes {
		s.Changes[i].At /= 16
	}
	return s
}

// TestEveryScenario runs all scenarios, shortened, under several policies, and checks what must hold for every run.
func TestEveryScenario(t *testing.T) {
	t.Parallel()
	for _, s := range Scenarios() {
		if s.Times > 10 {
			continue // like 10, but longer
		}
		if full := s.withDefaults(); full.check() != nil {
			t.Error(full.check())
		}
		s = short(s)
		rs, err := Play(s, 7, Fixed(64), Off(), Lined(Seek(0)), Installed())
		if err != nil {
			t.Fatalf("%s: %v", s.Name, err)
		}
		for _, r := range rs {
			everyCustomerHasOneOutcome(t, s, r)
			seatsAreExact(t, s, r)
			nothingOvertakes(t, s, r)
			theClairvoyantIsNotBeaten(t, s, r)
		}
	}
}

// everyCustomerHasOneOutcome also checks that every offer gets one decision.
func everyCustomerHasOneOutcome(t *testing.T, s Scenario, r Result) {
	t.Helper()

	ended := uint64(0)
	for _, of := range r.Outcomes {
		for _, n := range of {
			ended += n
		}
	}
	if ended != r.Offered {
		t.Errorf("%s, %s: %d customers, %d outcomes", s.Name, r.Policy, r.Offered, ended)
	}
	if r.offers != r.decided+r.withdrawn+r.queued {
		t.Errorf("%s, %s: %d offers, but %d decided, %d withdrawn, %d waiting at the end", s.Name, r.Policy, r.offers, r.decided, r.withdrawn, r.queued)
	}
	signed := uint64(0)
	for _, n := range r.SignedOutcomes {
		signed += n
	}
	if signed != r.Signed {
		t.Errorf("%s, %s: %d signed in, %d outcomes", s.Name, r.Policy, r.Signed, signed)
	}
}

// seatsAreExact checks that the calls inside never exceed the limit at the last start.
func seatsAreExact(t *testing.T, s Scenario, r Result) {
	t.Helper()

	if r.Violations > 0 {
		t.Errorf("%s, %s: %d violations", s.Name, r.Policy, r.Violations)
	}
}

// nothingOvertakes checks that no work overtakes better work, except for its guaranteed share.
func nothingOvertakes(t *testing.T, s Scenario, r Result) {
	t.Helper()

	if r.Inversions > 0 {
		t.Errorf("%s, %s: %d calls were started before waiting ones of a better class, and no share explains it", s.Name, r.Policy, r.Inversions)
	}
}

func theClairvoyantIsNotBeaten(t *testing.T, s Scenario, r Result) {
	t.Helper()

	if r.Value > r.Clairvoyant*1.03 { // the bound is for mean demands and customers, and a short run may be lucky
		t.Errorf("%s, %s: value %.0f, the clairvoyant's is %.0f", s.Name, r.Policy, r.Value, r.Clairvoyant)
	}
}

// TestClairvoyant_HasAPlanThatNearlyReachesTheBound checks that the bound can nearly be reached. Otherwise the gate
// would be compared with something impossible. The purchases at the last prices are such a plan, except for the little
// that they take beyond the core's capacity.
func TestClairvoyant_HasAPlanThatNearlyReachesTheBound(t *testing.T) {
	t.Parallel()
	for _, name := range sample(2, "hasty-5", "knee-moves", "load-2", "core-weather", "surge", "leader") {
		s, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		s.Length = min(s.Length, 130*time.Second)
		r, err := prepare(s, Lined(Off()), 5)
		if err != nil {
			t.Fatal(err)
		}
		m := newMarket(&r.s, &r.arrivals, true)
		bound, worth, excess, all := m.haggle(), 0.0, 0.0, 0.0
		for b, can := range m.capacity {
			worth += m.plan[b]
			excess += max(0, m.used[b]-can)
			all += can
		}
		if worth < 0.99*bound || excess > 0.01*all {
			t.Errorf("%s: a bound of %.0f, but plans for %.0f that need %.2f %% more than the core can do", name, bound, worth, 100*excess/all)
		}
	}
}

// The losses over time must add up to the total loss.
func TestLost_ShowsWhenValueIsLost(t *testing.T) {
	t.Parallel()
	s, err := Find("slowdown")
	if err != nil {
		t.Fatal(err)
	}
	results, err := Play(s, TuningSeed, Lined(Fixed(4))) // a sixth of what the core can do
	if err != nil {
		t.Fatal(err)
	}
	r, lost := &results[0], 0.0
	for _, part := range r.Lost() {
		lost += part
	}
	if len(r.Lost()) != 12 || math.Abs(100-r.Percent()-lost) > 1 {
		t.Errorf("%.1f %% reached, %.1f %% lost: %.1f", r.Percent(), lost, r.Lost())
	}
	if slow, full := r.Lost()[6], r.Lost()[2]; slow > full/2 {
		t.Errorf("%.1f %% are lost in ten seconds while the core can do as much as four seats do, %.1f while it can do three times as much", slow, full)
	}
}

// TestBest_IsTheBestOfTheNextBins compares the sliding maxima with directly computed ones, with and without blur.
func TestBest_IsTheBestOfTheNextBins(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 7))
		of := make([]float64, 1+rng.IntN(40))
		for i := range of {
			of[i] = rng.NormFloat64()
			if rng.IntN(5) == 0 {
				of[i] = math.Inf(-1)
			}
		}
		m := &market{bins: len(of), scratch: [3][]float64{2: make([]float64, len(of))}}
		got, window := make([]float64, len(of)), rng.IntN(50)
		for _, blur := range []float64{0, 0.3} {
			m.best(of, got, window, blur)
			for b := range of {
				want := math.Inf(-1)
				for _, x := range of[b:min(b+window+1, len(of))] {
					want = either(want, x, blur)
				}
				if got[b] != want && math.Abs(got[b]-want) > 1e-9 {
					t.Fatalf("seed %d, a window of %d, blur %v: the best from %d on is %v, got %v", seed, window, blur, b, want, got[b])
				}
			}
		}
	}
}

func TestSameSeedGivesTheSameRun(t *testing.T) {
	t.Parallel()
	for _, name := range sample(2, "leader", "bursts", "load-2", "surge") {
		s, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		s = short(s)
		rs, err := Play(s, 3, Fixed(64), Fixed(64))
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(rs[0], rs[1]) {
			t.Errorf("%s: two runs with the same seed differ", name)
		}
		if other, err := Play(s, 4, Fixed(64)); err != nil || other[0].Offered == rs[0].Offered && other[0].Value == rs[0].Value {
			t.Errorf("%s: another seed gives the same run", name)
		}
	}
}

func TestSurge_MultipliesItsPartOfACurve(t *testing.T) {
	got := curve(2, []Surge{{From: 5, Until: 9, Factor: 3}}, []Surge{{From: 7, Until: 12, Factor: 10}})
	at := func(now time.Duration) (rate float64) {
		for _, step := range got {
			if step.From <= now {
				rate = step.PerSecond
			}
		}
		return rate
	}
	for now, want := range map[time.Duration]float64{0: 2, 4: 2, 5: 6, 6: 6, 7: 60, 8: 60, 9: 20, 11: 20, 12: 2, 99: 2} {
		if at(now) != want {
			t.Errorf("rate %v at %d, want %v in %v", at(now), now, want, got)
		}
	}
	if err := got.Check(); err != nil {
		t.Error(err)
	}
}

func BenchmarkPlay(b *testing.B) {
	s, err := Find("load-5")
	if err != nil {
		b.Fatal(err)
	}
	events := uint64(0)
	for b.Loop() {
		rs, err := Play(s, 1, Fixed(64))
		if err != nil {
			b.Fatal(err)
		}
		events += rs[0].Events
	}
	b.ReportMetric(float64(events)/b.Elapsed().Seconds(), "events/s")
}
