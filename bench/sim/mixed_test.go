//go:build simulator

package sim

import (
	"testing"
	"time"

	"netbank/core-adapter/simulated/congestion"
)

// mixedCapacity is that of the core of `make hard-day`, in payments a second.
const mixedCapacity = 50

func twoServers() congestion.Model { return congestion.Model{Kind: congestion.Servers, Servers: 2} }

// mixed has one partner's debits and customers on the pages share a truly stated core. Rates are per second, and nobody tries again.
func mixed(name string, core congestion.Model, capacity, debits, pages float64, changes ...Weather) Scenario {
	s := sale(core, 1, capacity, pages/capacity)
	s.Name = name
	s.Stated = capacity
	s.Length = 5 * time.Minute
	s.Weather = changes
	s.Habits = Habits{Tries: 1}
	s.bankDebits = true
	s.equalDebits = true
	_, usual, _ := s.rates()
	s.Flood = []Surge{{Until: lengthMax, Factor: debits / usual}}
	return s
}

// besideSale has customers want the whole core, and debits come at a part of their share.
func besideSale(name string, core congestion.Model, capacity, part float64, changes ...Weather) Scenario {
	return mixed(name, core, capacity, part*(1-installedRedirectShare)*capacity, capacity, changes...)
}

// hardDay has the core, the debits and the policy of `make hard-day`.
func hardDay(name string, pages float64, changes ...Weather) Scenario {
	s := mixed(name, twoServers(), mixedCapacity, 27, pages, changes...)
	s.Think = 300 * time.Millisecond
	s.Pages = 1
	s.redirectShare = 0.4
	s.evenDebits = true
	return s
}

// mixedLoads returns the scorecard's rows of debits beside customers.
func mixedLoads() []Scenario {
	const (
		calmPages = 10
		salePages = 31
		delay     = 2 * time.Second
	)
	leaders := hardDay("day-leaders", salePages)
	leaders.Changes = []Change{{changeAt, 7 * time.Second}, {3 * changeAt, 7 * time.Second}}
	overstated := func(name string, core congestion.Model, factor float64) Scenario {
		s := besideSale(name, core, mixedCapacity, 0.8, delayed(delay))
		s.Stated *= factor
		return s
	}
	jittering := delayed(delay)
	jittering.jitter = 0.2
	return []Scenario{
		hardDay("day-sale", salePages),
		hardDay("day-slower", salePages, Weather{Capacity: 0.92}),
		hardDay("day-restless", salePages, ripples(5*time.Minute)...),
		leaders,
		hardDay("day-late", calmPages, delayed(delay)),
		besideSale("debits-two", twoServers(), mixedCapacity, 0.8),
		besideSale("debits-two-whole-share", twoServers(), mixedCapacity, 1),
		besideSale("debits-narrow", narrow(), mixedCapacity, 0.8),
		besideSale("debits-convoying", convoying(), mixedCapacity, 0.8),
		besideSale("debits-two-late-jitter", twoServers(), mixedCapacity, 0.8, jittering),
		besideSale("debits-two-late-5s", twoServers(), mixedCapacity, 0.8, delayed(5*time.Second)),
		besideSale("debits-narrow-late", narrow(), mixedCapacity, 0.8, delayed(delay)),
		overstated("debits-narrow-stated-1_5", narrow(), 1.5),
		overstated("debits-narrow-stated-3", narrow(), 3),
		overstated("debits-convoying-stated-1_5", convoying(), 1.5),
	}
}

// refusedPercent plays a scenario with some seeds, and returns how many of the debits from a time on were refused.
func refusedPercent(t *testing.T, s Scenario, from time.Duration) float64 {
	t.Helper()
	var refused, sent float64
	for _, seed := range tuningSeeds(4) {
		r, err := prepare(s, Installed(), seed)
		if err != nil {
			t.Fatal(err)
		}
		r.goOn(from)
		r.refusedDebits = 0
		r.result.Tries[Express] = 0
		r.goOn(s.Length - from)
		refused += float64(r.refusedDebits)
		sent += float64(r.result.Tries[Express])
	}
	t.Logf("%s: %.0f of %.0f debits were refused", s.Name, refused, sent)
	return 100 * refused / sent
}

func TestShares_DebitsGetTheirShareBesideASale_AndNoMore(t *testing.T) {
	t.Parallel()
	f := func(name string, core congestion.Model, capacity, part, least, most float64) {
		t.Helper()
		if refused := refusedPercent(t, besideSale(name, core, capacity, part), changeAt); refused < least || refused > most {
			t.Errorf("%s: %.2f %% were refused, want %v to %v", name, refused, least, most)
		}
	}
	f("two servers", twoServers(), mixedCapacity, 0.8, 0, 0.1)
	f("narrow", narrow(), mixedCapacity, 0.8, 0, 0.1)
	f("calls of over a second", convoying(), mixedCapacity, 0.8, 0, 0.1)
	f("six a second", twoServers(), 6, 0.8, 0, 0.1)
	f("twice their share", twoServers(), mixedCapacity, 2, 45, 55)
}

// Without a sale, debits are most of the work, and so more than their share of it.
func TestShares_DebitsSaveWhileTheCoreHasRoom(t *testing.T) {
	t.Parallel()
	const pages, longCalls = 10, 1500 * time.Millisecond
	var hiccups []Weather
	for at := changeAt; at < 5*time.Minute; at += 30 * time.Second {
		hiccups = append(hiccups, Weather{At: at, Capacity: 0.2}, Weather{At: at + longCalls, Capacity: 1})
	}
	if refused := refusedPercent(t, hardDay("hiccups", pages, hiccups...), changeAt); refused > 0.1 {
		t.Errorf("%.2f %% were refused, want at most 0.1", refused)
	}
}

func TestShares_ASmallPartnerGetsThroughASaleByDebits(t *testing.T) {
	t.Parallel()
	const small, debits, seeds = firstPartner + 1, 30, 4
	for _, core := range []congestion.Model{twoServers(), pool(), narrow()} {
		s := mixed("flood", core, 6, 30, 0.001)
		s.Length = 45 * time.Second
		settled := uint64(0)
		for _, seed := range tuningSeeds(seeds) {
			r, err := prepare(s, Installed(), seed)
			if err != nil {
				t.Fatal(err)
			}
			for i := range time.Duration(debits) {
				r.arrivals[small] = append(r.arrivals[small], (2+i)*time.Second)
			}
			r.expect(small)
			r.loop()
			settled += r.result.Outcomes[small][Completed]
		}
		t.Logf("%+v: %d of %d settled", core, settled, seeds*debits)
		if settled < seeds*(debits-1) {
			t.Errorf("%+v: want all but one in a run", core)
		}
	}
}

func TestDelay_ThreeQuartersOfTheCapacityGetThrough(t *testing.T) {
	t.Parallel()
	f := func(name string, core congestion.Model, most float64) {
		t.Helper()
		s := mixed(name, core, mixedCapacity, 0.75*mixedCapacity, 0.001, delayed(2*time.Second))
		if refused := refusedPercent(t, s, changeAt+10*time.Second); refused > most {
			t.Errorf("%s: %.1f %% were refused, want at most %v", name, refused, most)
		}
	}
	f("two servers", twoServers(), 1)
	f("convoying", convoying(), 1)
	f("narrow", narrow(), 5) // it collapses now and then
}

func TestNewLeader_DoesNotCallTooManyBesideDebits(t *testing.T) {
	t.Parallel()
	for _, s := range []Scenario{hardDay("no typing", 31), besideSale("people", pool(), mixedCapacity, 0.8)} {
		s.Changes = []Change{{2 * changeAt, time.Second}, {3 * changeAt, time.Second}, {4 * changeAt, time.Second}}
		for _, seed := range sample(1, tuningSeeds(4)...) {
			r := finished(t, s, Installed(), seed)
			if p99 := percentile(r.confirmTimes, 99); p99 > 5*time.Second {
				t.Errorf("%s, seed %d: one confirmation in a hundred took over %v", s.Name, seed, p99)
			}
		}
	}
}
