//go:build simulator

package sim

import (
	"testing"
	"time"

	"netbank/core-adapter/simulated/congestion"
)

// saturated is a core with more work than it can do.
func saturated(core congestion.Model, scale float64, length time.Duration) Scenario {
	return Scenario{Name: "saturated", Core: core, Scale: scale, Times: 1.5, Length: length}
}

// since returns the work done in time from a whole second to the end of a run, as a part of the core's best.
func since(s Scenario, r Result, from time.Duration) float64 {
	_, peak := s.Core.Knee()
	last := r.PerSecond()[from/time.Second : s.Length/time.Second]
	sum := 0.0
	for _, w := range last {
		sum += w
	}
	return sum / (peak * float64(len(last)))
}

// atEnd returns the same for the last third of a run.
func atEnd(s Scenario, r Result) float64 { return since(s, r, 2*s.Length/3) }

func TestSeek_FindsTheKneeFromAnywhere(t *testing.T) {
	t.Parallel()
	f := func(shape string, s Scenario, least float64) {
		t.Helper()
		s = s.withDefaults()
		for _, start := range sample(2, 4, 1024, 64) {
			r, err := prepare(s, Seek(start), TuningSeed)
			if err != nil {
				t.Fatal(err)
			}
			r.loop()
			r.close()
			done := atEnd(s, r.result)
			limit, _, _ := r.result.Limits()
			t.Logf("%s from %d: %.0f %% of the best, limit %.0f, knee %d", shape, start, 100*done, limit, s.Knee())
			if done < least || r.result.Violations > 0 {
				t.Errorf("%s from %d: %.0f %% of the best in the last third, want %.0f; %d violations", shape, start, 100*done, 100*least, r.result.Violations)
			}
		}
	}
	f("convoying", saturated(convoying(), 2, 90*time.Second), 0.92)
	f("small", saturated(small(), 1, 90*time.Second), 0.90)
	if !testing.Short() {
		f("flat", saturated(flat(), 8, 90*time.Second), 0.90)
		f("wide", saturated(wide(), 1, 60*time.Second), 0.85)
	}
}

func TestSeek_DoesNotDriftInTenSaturatedMinutes(t *testing.T) {
	t.Parallel()
	s := saturated(convoying(), 2, 10*time.Minute)
	r, err := prepare(s, Seek(0), TuningSeed)
	if err != nil {
		t.Fatal(err)
	}
	r.loop()
	limit, least, most := r.result.Limits()
	t.Logf("second half: limit %.0f, %d to %d; %.0f %% of the best", limit, least, most, 100*atEnd(s, r.result))
	if limit < 40 || limit > 90 || most > 150 {
		t.Errorf("limit %.0f, %d to %d, around a knee of 64", limit, least, most)
	}
}

func TestSeek_IsNotMisledByLongTails(t *testing.T) {
	s := saturated(convoying(), 1, 2*time.Minute)
	s.Variation = 4
	r, err := prepare(s, Seek(0), TuningSeed)
	if err != nil {
		t.Fatal(err)
	}
	r.loop()
	limit, least, most := r.result.Limits()
	t.Logf("second half: limit %.0f, %d to %d", limit, least, most)
	if limit < 40 || limit > 130 { // a search that counted the answers of the first moments would reach hundreds
		t.Errorf("limit %.0f, knee 64: short calls that arrive and end together look like a higher throughput", limit)
	}
}

func TestSeek_DoesNotFloodANarrowCoreAtTheStart(t *testing.T) {
	s, err := Find("hasty-10")
	if err != nil {
		t.Fatal(err)
	}
	r := one(t, s.withDefaults(), Lined(Seek(0)))
	limit, _, _ := r.Limits()
	if r.Finished() < 92 || limit > 16 {
		t.Errorf("knee 8: limit %.0f in the second half, and %.1f %% of the admitted flows finished", limit, r.Finished())
	}
}

// If a line lets in only what the core can do, some seats are free now and then. That is no reason to add more seats.
// The knee is at 8.
func TestSeek_LowersALimitThatIsTooHigh_EvenIfDemandIsLow(t *testing.T) {
	s, err := Find("hasty-0_9")
	if err != nil {
		t.Fatal(err)
	}
	mean, seeds := 0.0, tuningSeeds(4)
	for _, seed := range seeds {
		played := with(t, s.withDefaults(), Lined(Seek(16)), seed)
		limit, _, _ := played.Limits()
		mean += limit / float64(len(seeds))
	}
	if mean > 14 {
		t.Errorf("limit %.1f in the second half, from 16 on", mean)
	}
}

// If a core suddenly does much less, it has either lost capacity, and its knee is where it was, or it has a new knee.
// The search finds out soon.
func TestSeek_FindsAKneeThatHasMoved_AndLeavesOneThatHasNot(t *testing.T) {
	t.Parallel()
	awkward := []uint64{31, 97, 117} // seeds with which an earlier search went astray
	f := func(name string, change int, most time.Duration) {
		t.Helper()
		s, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, seed := range sample(1, append(awkward, tuningSeeds(4)...)...) {
			played := with(t, s.withDefaults(), Lined(Seek(0)), seed)
			if r := played.Recoveries[change]; !r.Known || r.After > most {
				t.Errorf("%s, seed %d: nine tenths of the best rate were reached %v after the change at %v; at most %v is allowed", name, seed, r.After, r.At, most)
			}
		}
	}
	f("knee-moves", 0, 5*time.Second)
	f("slowdown", 0, 2*time.Second)
}

// A bank that has just started knows neither its core nor how many customers will come.
func TestCoreIsUsedFromTheStart(t *testing.T) {
	f := func(name string, policy Policy, least float64) {
		t.Helper()
		s, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		s.Length = 5 * time.Second
		done, seeds := 0.0, tuningSeeds(8)
		for _, seed := range seeds {
			done += since(s, with(t, s.withDefaults(), policy, seed), time.Second) / float64(len(seeds))
		}
		if done < least {
			t.Errorf("%s, %s: %.0f %% of the core's best in the second to the fifth second, want %.0f", name, policy.Name, 100*done, 100*least)
		}
	}
	f("load-2", Lined(Fixed(64)), 0.90)
	f("load-2", Lined(Seek(0)), 0.7)
	f("load-1_2", Lined(Seek(0)), 0.55)
}

// The sale begins at midnight, after a long evening in which seats were left over. What was measured then must not have
// misled the search.
func TestSeek_IsReadyAfterALongCalm(t *testing.T) {
	t.Parallel()
	const calm, rush = 600 * time.Second, 30 * time.Second
	s := Scenario{Name: "midnight", Core: narrow(), Times: 0.7, Length: calm + rush, Surges: []Surge{{From: calm, Until: calm + rush, Factor: 4}}}
	done, seeds := 0.0, sample(1, tuningSeeds(4)...)
	for _, seed := range seeds {
		done += since(s, with(t, s, Lined(Seek(0)), seed), calm) / float64(len(seeds))
	}
	if done < 0.95 {
		t.Errorf("%.1f %% of the core's best in the rush", 100*done)
	}
}

func TestSeek_DoesNotChaseEveryRipple(t *testing.T) {
	t.Parallel()
	s, err := Find("restless")
	if err != nil {
		t.Fatal(err)
	}
	r := one(t, s.withDefaults(), Lined(Seek(0)))
	_, peak := s.Core.Knee()
	worth := 0.0
	for _, sample := range r.Samples {
		worth += s.Core.Throughput(sample.Limit) / peak / float64(len(r.Samples))
	}
	if worth < 0.95 {
		t.Errorf("its limits allowed %.1f %% of the core's best, whose knee never moved", 100*worth)
	}
}
