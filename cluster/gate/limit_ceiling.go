package gate

import (
	"math"
	"time"
)

// What takes the limit beyond a derived ceiling, tuned in simulation (bench/sim).
const (
	beyondPrice = 0.5 // the least slope of work against seats: 2 % more seats must bring 1 % more work
	// The part of the stated capacity that is used there. A core that does less when it is overloaded needs the rest: if it
	// falls behind, it gets the calls of all seats before a delayed answer shows that.
	beyondUse = 2.0 / 3
	safeFor   = 5 * time.Minute // for which seats that have overloaded the core are not tried again
)

// ceilings are the upper bounds of the limit.
type ceilings struct {
	seats     int
	most      int     // the operator's bound, if that is higher because seats is derived
	perSecond float64 // the stated capacity from which seats is derived
}

// statedCapacityMin is the lowest capacity, in debits a second, that counts as stated.
const statedCapacityMin = 1e-3

// SetDerivedCeiling sets a ceiling that follows from a capacity of perSecond debits and the core's usual latency. If
// answers come later, that capacity takes more seats. An adaptive limit then passes the ceiling while the core does more
// for it, but never passes most.
func (g *Gate) SetDerivedCeiling(now Time, seats, most int, perSecond float64, out []Decision) []Decision {
	out = g.pass(now, out)
	g.ceiling = ceilings{seats: min(max(seats, 1), CeilingMax)}
	if perSecond >= statedCapacityMin && !math.IsInf(perSecond, 0) {
		g.ceiling.most = min(most, CeilingMax)
		g.ceiling.perSecond = perSecond
	}
	g.search.raise.seats = min(g.search.raise.seats, g.ceiling.needed(g.search.slowness))
	g.limit.cap(g.search.ceilingInForce(&g.ceiling))
	return g.fill(out)
}

// needed returns the seats that beyondUse of the stated capacity takes at a slowness (Little's law), up to the operator's bound.
func (c *ceilings) needed(slowness float64) int {
	return int(min(beyondUse*c.perSecond*Time(cutMean*slowness).Seconds(), float64(c.most)))
}

// ceilingRaise is how far the search may go beyond a derived ceiling. The zero value is not at all.
type ceilingRaise struct {
	seats     int
	safe      int  // half of the seats that have overloaded the core
	safeUntil Time // until when that is the bound; the core may only have paused
}

// overloaded takes the raise back.
func (c *ceilingRaise) overloaded(now Time) {
	if c.seats > 0 {
		*c = ceilingRaise{safe: c.seats / 2, safeUntil: now + safeFor}
	}
}

// ceilingInForce returns the ceiling, or what the search has raised it to.
func (s *limitSearch) ceilingInForce(c *ceilings) int { return max(c.seats, s.raise.seats) }

// raiseCeiling decides after the sample r how many seats are worth having, if the stated capacity needs more than the ceiling.
func (s *limitSearch) raiseCeiling(c *ceilings, r sample) {
	needed := c.needed(s.slowness)
	if needed <= c.seats {
		s.raise = ceilingRaise{}
		return
	}
	most := min(s.upperBound(needed), needed)
	if s.last < s.raise.safeUntil {
		most = min(most, s.raise.safe)
	}
	best, _ := s.posterior.choose(placeOf(searchMin), placeAbove(max(most, searchMin)), beyondPrice, r.noise)
	s.raise.seats = min(seatsAt(best), most)
	if s.raise.seats <= c.seats {
		s.raise.seats = 0
	}
}
