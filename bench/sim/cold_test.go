//go:build simulator

package sim

import (
	"testing"
	"time"

	"netbank/core-adapter/simulated/congestion"
	"netbank/internal/waiting/pacing"
)

// evenCore does ten payments a second: five at a time, in half a second each.
func evenCore(times float64) Scenario {
	return sale(congestion.Model{Kind: congestion.Servers, Servers: 5}, 0.01, 10, times)
}

// upTo is an installed bank whose operator has set core-seats.
func upTo(seats int) Policy {
	p := Installed()
	p.sizing.Gate.Ceiling = seats
	p.sizing.AutoCeiling = false
	return p
}

// fate is how a sale went, as the mean over some seeds.
type fate struct {
	refused float64 // % of the admitted customers who met a refusal
	used    float64 // % of the core that was used in the 15 seconds before a time
	told    float64 // % of the waits with a range that ended within it
}

func fared(t *testing.T, s Scenario, p Policy, seeds int, by time.Duration) (f fate) {
	t.Helper()
	const span = 15 * time.Second
	_, peak := s.Core.Knee()
	for seed := range uint64(seeds) {
		r := with(t, s, p, TuningSeed+seed)
		f.refused += 100 * float64(r.SignedRefused) / float64(r.Signed) / float64(seeds)
		f.told += 100 * float64(r.WaitsInside) / float64(max(r.WaitsKnown, 1)) / float64(seeds)
		for _, w := range r.work[(by-span)/workBin : by/workBin] {
			f.used += 100 * w.drawn / span.Seconds() / peak / float64(seeds)
		}
	}
	t.Logf("%v times: %.1f %% met a refusal, %.1f %% of the core used by %v, %.0f %% of the waits as announced", s.Times, f.refused, f.used, by, f.told)
	return f
}

func TestColdStart_TheCoreFillsAndNobodyIsRefused(t *testing.T) {
	t.Parallel()
	for _, times := range sample(1, 10.0, 2, 5) {
		for _, s := range []Scenario{evenCore(times), sale(narrow(), 1, 10, times)} {
			if f := fared(t, s, upTo(8), 8, 45*time.Second); f.refused > 0 || f.used < 90 || f.told < 85 {
				t.Error("want no refusal, 90 % of the core, and 85 % of the waits as announced")
			}
		}
	}
}

// The search begins above this core's knee, where a call takes seconds.
func TestColdStart_ASlowCoreWithAKneeIsNotOverrun(t *testing.T) {
	t.Parallel()
	s := sale(congestion.Model{Kind: congestion.PS, Sigma: 0.24, Kappa: 0.03456}, 1, 5, 10)
	s.Length = 3 * time.Minute
	_, peak := s.Core.Knee()
	for _, seed := range tuningSeeds(4) {
		r, used := with(t, s, upTo(64), seed), 0.0
		for _, w := range r.work[:s.Length/workBin] {
			used += 100 * w.drawn / s.Length.Seconds() / peak
		}
		if r.SignedRefused > 0 || used < 84 {
			t.Errorf("seed %d: %d met a refusal, and %.0f %% of the core was used; want none, and 84 %%", seed, r.SignedRefused, used)
		}
	}
}

func TestAdmittedStaysAdmitted_WhenTheCoreSlowsToAThird(t *testing.T) {
	t.Parallel()
	s := sale(narrow(), 1, 15, 10)
	s.Length, s.Weather = 200*time.Second, []Weather{{At: 90 * time.Second, Capacity: 1.0 / 3}, {At: 130 * time.Second, Capacity: 1}}
	if f := fared(t, s, upTo(64), 4, s.Length); f.refused > 0.5 || f.used < 85 {
		t.Error("want at most 0.5 % refused, and 85 % of the core afterwards")
	}
}

func TestColdStart_ACalmBankShowsNoLine(t *testing.T) {
	t.Parallel()
	stated := sale(convoying(), 1, 500, 0.7)
	stated.Stated, stated.Length = 500, 40*time.Second
	for _, s := range []Scenario{evenCore(0.3), sale(narrow(), 1, 10, 0.3), sale(convoying(), 1, 500, 0.02), stated} {
		for _, seed := range sample(1, tuningSeeds(4)...) {
			if r := with(t, s, upTo(256), seed); r.Waits > 0 {
				t.Errorf("%+v, seed %d: %d of %d customers waited", s.Core, seed, r.Waits, r.Offered)
			}
		}
	}
}

func TestColdStart_AFastCoreIsUsedAfterTwoMinutes(t *testing.T) {
	t.Parallel()
	s := sale(convoying(), 1, 500, 1.2)
	if f := fared(t, s, upTo(256), 1, s.Length); f.refused > 0 || f.used < 90 || f.told < 85 {
		t.Error("want no refusal, 90 % of the core, and 85 % of the waits as announced")
	}
}

// Many equal servers with long calls are the hardest core to find out: nothing shows their number until it is reached.
func TestColdStart_AKnownCoreIsUsedAtOnce(t *testing.T) {
	t.Parallel()
	unknown := sale(congestion.Model{Kind: congestion.Servers, Servers: 20}, 0.3, 100, 2)
	earlier, err := prepare(unknown, upTo(256), TuningSeed)
	if err != nil {
		t.Fatal(err)
	}
	earlier.loop()
	unknown.Length = 40 * time.Second
	stated, learned := unknown, unknown
	stated.Stated, learned.Known = 100, earlier.line.room.CoreProfile()
	without := fared(t, unknown, upTo(256), 1, unknown.Length)
	for _, s := range []Scenario{stated, learned} {
		if f := fared(t, s, upTo(256), 1, s.Length); f.refused > 0 || f.used < 85 || f.used < 2*without.used {
			t.Errorf("stated %v, learned %+v: want no refusal, and 85 %% of the core and twice as much as without", s.Stated, s.Known)
		}
	}
}

func TestColdStart_WrongKnowledgeIsCorrected(t *testing.T) {
	t.Parallel()
	f := func(known pacing.CoreProfile, stated, usedLeast, usedMost float64) {
		t.Helper()
		s := evenCore(5)
		s.Known, s.Stated, s.Length = known, stated, 3*time.Minute
		if f := fared(t, s, upTo(5), 1, s.Length); f.refused > 0 || f.used < usedLeast || f.used > usedMost {
			t.Errorf("learned %+v, stated %v: want no refusal, and %v to %v %%", known, stated, usedLeast, usedMost)
		}
	}
	f(pacing.CoreProfile{PerSecond: 3}, 0, 90, 105)
	f(pacing.CoreProfile{PerSecond: 20, Typing: 30 * time.Second}, 0, 90, 105)
	f(pacing.CoreProfile{}, 20, 90, 105)
	f(pacing.CoreProfile{}, 5, 40, 65) // the room plans with no more than is stated
}
