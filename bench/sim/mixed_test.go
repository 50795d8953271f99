//go:build simulator

package sim

import (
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
