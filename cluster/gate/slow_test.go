//go:build slow

package gate

import (
	"math"
	"testing"
)

func TestPosterior_FindsTheTopOfCoresThatHaveNoneOfItsShapes(t *testing.T) {
	t.Parallel()
	f := func(what string, core func(float64) float64, least float64) {
		t.Helper()
		for seed := range uint64(4) {
			s := newSimulatedSearch(seed)
			s.study(30, core)
			if done := s.study(300, core); done < least {
				t.Errorf("%s, seed %d: %.1f %% of the best, with %d seats in the end", what, seed, 100*done, seatsAt(s.best))
			}
		}
	}
	f("it thrashes beyond 100 calls", func(n float64) float64 { return min(n, 100) * min(1, math.Pow(100/n, 2)) }, 0.90)
	f("it breaks down there", func(n float64) float64 { return min(n, 100) * min(1, math.Pow(100/n, 6)) }, 0.90)
	f("it loses nine tenths at once", func(n float64) float64 { return min(n, 100) * max(0.1, min(1, 101-n)) }, 0.80)
	f("it is full at 30, and thrashes beyond 100", func(n float64) float64 { return n / (n + 10) * min(1, math.Pow(100/n, 4)) }, 0.90)
	f("30 servers, and a slow decline", func(n float64) float64 { return min(n, 30) * min(1, math.Pow(30/n, 0.4)) }, 0.92)
	f("each call gains less, up to 200", func(n float64) float64 { return math.Sqrt(n) / (1 + n/200) }, 0.98)
	f("no knee", func(n float64) float64 { return n }, 0.98)
}

func TestOverload_BetterClassesFirst_GuaranteedSharesAreKept(t *testing.T) {
	for _, times := range []float64{0.9, 1.5, 5} {
		r := load{kinds: fourKinds, times: times, length: 20, from: 4, seed: 1}.play(New(Config{Limit: 64}))
		t.Logf("%.1f x the peak: %.0f %% of it answered in time", times, 100*r.goodput())
		if r.goodput() < 0.85*min(times, 1) {
			t.Errorf("%.0f %% of the peak at %.1f x", 100*r.goodput(), times)
		}
		for _, k := range fourKinds {
			c := k.class
			t.Logf("    %-8v offered %3.0f %%, started %3.0f %%, in time %3.0f %% of the peak", c,
				100*r.offered[c]/r.peak, 100*r.started[c]/r.peak, 100*r.good[c]/r.peak)
			if r.good[c] < 0.9*r.started[c] {
				t.Errorf("%v: %.0f of %.0f were started but not completed in time", c, r.started[c]-r.good[c], r.started[c])
			}
			if share := Default().Shares[c]; r.good[c] < 0.85*min(share*r.peak, r.offered[c]) {
				t.Errorf("%v got %.3f of the peak, its share is %.3f", c, r.good[c]/r.peak, share)
			}
		}
		if times < 2 && r.good[Confirm] < 0.95*r.offered[Confirm] {
			t.Errorf("confirmations were refused although the core could handle them")
		}
	}
}
