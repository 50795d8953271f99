package gate

import (
	"math"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"
)

// scalable returns the work that a number of calls do by the universal scalability law.
func scalable(sigma, kappa float64) func(float64) float64 {
	return func(n float64) float64 { return n / (1 + sigma*(n-1) + kappa*n*(n-1)) }
}

// simulatedSearch lets a posterior choose its probe windows, and reads a core for it three times a second, to within 6 %.
type simulatedSearch struct {
	posterior posterior
	random    *rand.Rand
	best, try int
}

func newSimulatedSearch(seed uint64) *simulatedSearch {
	s := &simulatedSearch{random: rand.New(rand.NewPCG(seed, 0)), best: placeOf(searchStart), try: placeOf(searchStart)}
	s.posterior.begin(0)
	return s
}

// study makes some probe windows, and returns their mean work as a part of the core's best.
func (s *simulatedSearch) study(windows int, core func(float64) float64) (done float64) {
	const noise = 0.06
	most := 0.0
	for n := 1.0; n <= CeilingMax; n++ {
		most = max(most, core(n))
	}
	for range windows {
		calls := float64(seatsAt(s.try))
		done += core(calls) / most / float64(windows)
		s.posterior.learn(sample{math.Log(calls), math.Log(core(calls)) + noise*s.random.NormFloat64(), noise * noise}, 0.3)
		s.best, s.try = s.posterior.choose(max(s.try-reachMax, kneeFirst), min(s.try+reachMax, placeOf(CeilingMax)), seatPrice, noise*noise)
	}
	return done
}

func TestPosterior_ACoreThatLosesCapacityKeepsItsKnee(t *testing.T) {
	core := scalable(0.02, 0.00024)
	slow := func(n float64) float64 { return 0.3 * core(n) }
	f := func(windows int) {
		t.Helper()
		for seed := range uint64(4) {
			s := newSimulatedSearch(seed)
			s.study(100, core)
			s.study(windows, slow)
			if done := s.study(15, core); done < 0.95 {
				t.Errorf("seed %d: %.0f %% of the best after %d slow samples", seed, 100*done, windows)
			}
		}
	}
	f(1) // a hiccup
	f(50)
}

// The way to the core becomes shorter. With the limit that suited the long way, the core does as much as before: only
// another limit shows that it could do more.
func TestPosterior_NoticesAChangeThatLeavesTheWorkAsItWas(t *testing.T) {
	t.Parallel()
	near := scalable(0.02, 0.00024)
	far := func(n float64) float64 { return near(n/2) * near(128) / near(64) }
	for seed := range uint64(4) {
		s := newSimulatedSearch(seed)
		s.study(200, near)
		if s.study(200, far); seatsAt(s.best) < 90 {
			t.Fatalf("seed %d: %d seats, with the knee at 128", seed, seatsAt(s.best))
		}
		if s.study(60, near); seatsAt(s.best) > 85 {
			t.Errorf("seed %d: %d seats, twenty seconds after the knee came back to 64", seed, seatsAt(s.best))
		}
	}
}

func TestPosterior_TriesFarApartOnlyWhileLittleIsKnown(t *testing.T) {
	s, core := newSimulatedSearch(1), scalable(0.02, 0.00024)
	s.study(3, core)
	if early, late := s.study(10, core), s.study(600, core); late < 0.99 || early > late {
		t.Errorf("%.1f %% of the best at first, and %.1f %% later", 100*early, 100*late)
	}
}

func TestPosterior_StaysSoundWhateverItIsTold(t *testing.T) {
	t.Parallel()
	b := new(posterior)
	rapid.Check(t, func(t *rapid.T) {
		b.begin(rapid.IntRange(0, CeilingMax).Draw(t, "told"))
		for range rapid.IntRange(0, 12).Draw(t, "samples") {
			r := sample{
				calls: rapid.Float64Range(0, math.Log(SeatsMax)).Draw(t, "calls"),
				work:  rapid.Float64Range(-40, 10).Draw(t, "work"),
				noise: rapid.Float64Range(1e-9, 100).Draw(t, "noise"),
			}
			b.learn(r, rapid.SampledFrom([]float64{0, 1e-9, 0.3, 10, 1e7}).Draw(t, "seconds"))
		}
		all := 0.0
		for s := range shapes {
			for _, g := range b.now[s] {
				if all += g.probability; !(g.probability > 0 && g.variance > 0 && math.Abs(g.peak) < 1000) {
					t.Fatalf("a hypothesis of %+v", g)
				}
			}
		}
		high := rapid.IntRange(0, placeOf(CeilingMax)+1).Draw(t, "high")
		low := rapid.IntRange(0, high).Draw(t, "low")
		best, try := b.choose(low, high, rapid.Float64Range(0, 1).Draw(t, "price"), 0.01)
		if math.Abs(all-1) > 1e-9 || min(best, try) < low || max(best, try) > high {
			t.Fatalf("the chances add up to %v; of places %d to %d, %d is best and %d is tried", all, low, high, best, try)
		}
	})
}

// BenchmarkPosteriorUpdate is what the search does at the end of a probe window, at most twenty times a second.
func BenchmarkPosteriorUpdate(b *testing.B) {
	s := newSimulatedSearch(1)
	s.study(100, scalable(0.02, 0.00024))
	b.ReportAllocs()
	for b.Loop() {
		s.posterior.learn(sample{math.Log(64), math.Log(19.8), 0.004}, 0.3)
		s.posterior.choose(s.best-reachMax, s.best+reachMax, seatPrice, 0.004)
	}
}
