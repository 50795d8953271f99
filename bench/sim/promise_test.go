//go:build simulator

package sim

import (
	"testing"
	"time"
)

// one runs a scenario with one seed.
func one(t *testing.T, s Scenario, p Policy) Result { return with(t, s, p, TuningSeed) }

// sample returns the first n cases with -short, as `make test-all` runs these tests, and all of them for `make test-long`.
func sample[T any](n int, all ...T) []T {
	if testing.Short() {
		return all[:n]
	}
	return all
}

func tuningSeeds(n int) []uint64 {
	var seeds []uint64
	for i := range n {
		seeds = append(seeds, TuningSeed+uint64(i))
	}
	return seeds
}

func with(t *testing.T, s Scenario, p Policy, seed uint64) Result {
	t.Helper()
	return finished(t, s, p, seed).result
}

func finished(t *testing.T, s Scenario, p Policy, seed uint64) *run {
	t.Helper()
	r, err := prepare(s, p, seed)
	if err != nil {
		t.Fatal(err)
	}
	r.loop()
	r.close()
	if r.result.Violations > 0 {
		t.Errorf("%s, %s: %d violations", s.Name, p.Name, r.result.Violations)
	}
	return r
}

func TestNothingStarves_AtHalfTheCoresCapacity(t *testing.T) {
	s := Scenario{Name: "half", Core: convoying(), Times: 0.5, Length: 40 * time.Second}
	for _, p := range []Policy{Fixed(64), Seek(0), Lined(Seek(0))} {
		r := one(t, s, p)
		for o, tries := range r.Tries {
			if part := float64(r.InTime[o]) / float64(tries); part < 0.99 {
				t.Errorf("%s: only %.1f %% of all %v are answered in time", p.Name, 100*part, Operation(o))
			}
		}
	}
}

func TestGoodputIsBack_ThirtySecondsAfterTheTriggerEnds(t *testing.T) {
	t.Parallel()
	const ends, length = 15 * time.Second, 60 * time.Second
	f := func(trigger string, s Scenario) {
		t.Helper()
		s.Name, s.Core, s.Times, s.Length, s.Habits = trigger, convoying(), 0.8, length, Impatient()
		for _, p := range sample(1, Lined(Seek(0)), Seek(0)) {
			r := one(t, s, p)
			_, peak := s.Core.Knee()
			done := 0.0
			last := r.PerSecond()[int((ends+30*time.Second)/time.Second):int(length/time.Second)]
			for _, w := range last {
				done += w / (s.Times * peak * float64(len(last)))
			}
			if done < 0.95 {
				t.Errorf("%s, %s: only %.1f %% of the load is completed in time 30 s after the trigger ended", trigger, p.Name, 100*done)
			}
		}
	}
	f("ten times as many", Scenario{Surges: []Surge{{From: 5 * time.Second, Until: ends, Factor: 12.5}}})
	f("a core that stands still", Scenario{Weather: []Weather{{At: 5 * time.Second, Capacity: 0}, {At: ends, Capacity: 1}}})
	f("a slow core", Scenario{Weather: []Weather{{At: 5 * time.Second, Capacity: 0.2}, {At: ends, Capacity: 1}}})
}

func TestRepeatedRequestJoinsTheRunningOne(t *testing.T) {
	s := Scenario{Name: "impatient", Core: small(), Times: 3, Bulk: 1, Length: 30 * time.Second, Habits: Impatient()}
	s.Habits.Patience = 1200 * time.Millisecond // less than a debit waits, and more than an inquiry
	s.Habits.Tries = 20
	r := one(t, s, Fixed(16))
	if r.Attached == 0 || r.Wasted()+r.Late() > 5 {
		t.Errorf("%d repeated requests joined running ones; %.1f %% of the work was wasted or late", r.Attached, r.Wasted()+r.Late())
	}
}

func TestRecoveries_DistinguishALimitThatAdaptsFromOneThatDoesNot(t *testing.T) {
	narrow := small()
	s := Scenario{
		Name: "knee", Core: convoying(), Times: 2, Length: 40 * time.Second,
		Weather: []Weather{{At: 15 * time.Second, Capacity: 1, Model: &narrow}},
	}
	if r := one(t, s, Fixed(64)); len(r.Recoveries) != 1 || r.Recoveries[0].Known {
		t.Errorf("with a limit of 64 before a knee of 16: %+v", r.Recoveries)
	}
	if r := one(t, s, Seek(0)); len(r.Recoveries) != 1 || !r.Recoveries[0].Known || r.Recoveries[0].At != 15*time.Second {
		t.Errorf("with a limit that is sought: %+v", r.Recoveries)
	}
}

func TestAdmittedStaysAdmitted_CustomersWhoThinkForTwoSeconds(t *testing.T) {
	for _, name := range []string{"hasty-2", "hasty-10"} {
		s, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		r := one(t, s.withDefaults(), Lined(Fixed(8)))
		if r.Finished() < 97 {
			t.Errorf("%s: only %.1f %% of the admitted flows finished", name, r.Finished())
		}
		_, peak := s.Core.Knee()
		work := r.PerSecond()
		for at := 6; at < int(s.Length/time.Second)-3; at++ {
			if done := (work[at] + work[at+1] + work[at+2]) / (3 * peak); done < 0.6 {
				t.Errorf("%s: from %d s on, for three seconds, the core did %.0f %% of its best, and people waited", name, at, 100*done)
			}
		}
	}
}

// Customers who have waited for long leave the line silently. If thousands of them are at its head, the line calls them
// in vain, and more and more at a time. When it reaches people who are still there, more of them come at once than the
// core can carry.
func TestAdmittedStaysAdmitted_AfterManyHaveLeftTheLine(t *testing.T) {
	s, err := Find("hasty-10")
	if err != nil {
		t.Fatal(err)
	}
	s.Length, s.Habits.Queues = 80*time.Second, 30*time.Second
	s.Surges = []Surge{{From: 15 * time.Second, Until: 45 * time.Second, Factor: 0.001}} // almost nobody comes
	finished, seeds := 0.0, tuningSeeds(6)
	for _, seed := range seeds {
		r := with(t, s.withDefaults(), Lined(Fixed(8)), seed)
		if left := r.Outcomes[flowStream][Abandoned]; left < 5000 {
			t.Fatalf("seed %d: %d left the line", seed, left)
		}
		finished += r.Finished() / float64(len(seeds))
	}
	if finished < 98 {
		t.Errorf("only %.1f %% of the admitted flows finished", finished)
	}
}

// On a very busy day most of those who wait leave before it is their turn. The core is kept busy by the others, and they
// are told how long they will really wait, once some have waited for that long.
func TestLine_WhenMostPeopleLeave(t *testing.T) {
	t.Parallel()
	s, err := Find("leaving")
	if err != nil {
		t.Fatal(err)
	}
	r := one(t, s.withDefaults(), Lined(Fixed(s.Knee())))
	work := r.PerSecond()
	_, peak := s.Core.Knee()
	for at := 10; at+10 < len(work); at += 10 {
		sum := 0.0
		for _, done := range work[at : at+10] {
			sum += done
		}
		if sum < 0.95*10*peak {
			t.Errorf("from %d s on, for ten seconds, the core did %.0f %% of its best", at, 10*sum/peak)
		}
	}
	if left := r.Outcomes[flowStream][Abandoned]; left < 2*r.Waits || float64(r.WaitsInside) < 0.6*float64(r.Waits) {
		t.Errorf("%d left; of the %d others, %d were called in the time that they had been told", left, r.Waits, r.WaitsInside)
	}
}

// The few long calls are inside most of the time, and make the calls inside look old. That does not mean that the core
// is slower.
func TestUnevenCallsAreNotMistakenForASlowCore(t *testing.T) {
	t.Parallel()
	s, err := Find("tails-2")
	if err != nil {
		t.Fatal(err)
	}
	r := one(t, s.withDefaults(), Lined(Fixed(64)))
	if done := atEnd(s, r); done < 0.9 || r.Finished() < 99 {
		t.Errorf("the core did %.0f %% of its best in time, and %.1f %% of the admitted flows finished", 100*done, r.Finished())
	}
}

// The few calls inside a small core all take as long as it stands still, which says nothing about the next ones.
func TestACoreThatStoodStillIsNotMistakenForASlowOne(t *testing.T) {
	t.Parallel()
	s, err := Find("hasty-pauses")
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range one(t, s.withDefaults(), Lined(Fixed(8))).Recoveries {
		if !x.Known || x.After > 2*time.Second {
			t.Errorf("back after %v (known: %v)", x.After, x.Known)
		}
	}
}

// Customers press again at once and leave after three refusals, and the core is silent for up to five seconds.
func TestAdmittedStaysAdmitted_ImpatientCustomersOutlastASilentCore(t *testing.T) {
	t.Parallel()
	s, err := Find("hasty-pauses")
	if err != nil {
		t.Fatal(err)
	}
	if r := one(t, s.withDefaults(), Lined(Seek(0))); r.Served() < 99.9 || r.Finished() < 99 || r.Wasted() > 1 {
		t.Errorf("%.1f %% of those let in paid, %.1f %% in time; %.1f %% of the work was wasted", r.Served(), r.Finished(), r.Wasted())
	}
}

// One partner sends more debits than the core can do. That partner's debits are refused, and the other partners lose
// almost nothing.
func TestFlood_OtherPartnersLoseLessThanOnePercent(t *testing.T) {
	t.Parallel()
	s, err := Find("flood")
	if err != nil {
		t.Fatal(err)
	}
	f := func(factor float64, most float64) {
		t.Helper()
		s := s.withDefaults()
		s.Flood = []Surge{{From: s.Length / 3, Until: s.Length, Factor: factor}}
		r := one(t, s, Lined(Seek(32)))
		served := r.DebitsInTime()
		t.Logf("%v times: %.2f", factor, served)
		if served[0] > most {
			t.Errorf("the partner with %v times as many debits as usual gets only %.1f %% of them", factor, served[0])
		}
		for partner, percent := range served[1:] {
			if percent < 99 {
				t.Errorf("partner %d, with as many debits as usual, gets only %.2f %% of them", partner+2, percent)
			}
		}
	}
	f(20, 100)
	if !testing.Short() {
		f(100, 60)
	}
}

func TestShownWaitsAreTrue_AtSteadyStateAndThroughAStepOfCapacity(t *testing.T) {
	for _, name := range sample(4,
		"hasty-10", "step", "knee-moves", "slowdown", "load-2", "load-5", "load-10-impatient", "flat-2", "bursts", "flood", "surge",
	) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, err := Find(name)
			if err != nil {
				t.Fatal(err)
			}
			limit := Fixed(s.Knee())
			// A fixed limit would suit another core, or leave nothing to find after the first ranges.
			if name == "knee-moves" || name == "flat-2" {
				limit = Seek(0)
			}
			r := one(t, s.withDefaults(), Lined(limit))
			t.Logf("%d of %d waits ended within their range", r.WaitsInside, r.WaitsKnown)
			// A cold bank tells no range until it knows its core.
			if r.Waits == 0 || float64(r.WaitsKnown) < 0.85*float64(r.Waits) || float64(r.WaitsInside) < 0.9*float64(r.WaitsKnown) {
				t.Errorf("of %d waits, %d had a range at the start, and %d were within it", r.Waits, r.WaitsKnown, r.WaitsInside)
			}
		})
	}
}
