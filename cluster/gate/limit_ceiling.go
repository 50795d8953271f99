package gate

import "math"

// ceilings are the upper bounds of the limit.
type ceilings struct {
	seats     int
	most      int     // the operator's bound, if that is higher because seats is derived
	perSecond float64 // the stated capacity from which seats is derived
}

// highest returns the most seats while answers are late.
func (c *ceilings) highest() int { return max(c.seats, c.most) }

// derived reports whether the ceiling follows from the stated capacity, and was not set by an operator.
func (c *ceilings) derived() bool { return c.most > 0 }

// statedCapacityMin is the lowest capacity, in debits a second, that counts as stated.
const statedCapacityMin = 1e-3

// SetDerivedCeiling sets a ceiling that follows from a capacity of perSecond debits and the core's usual latency. If
// answers come later, that capacity takes more seats. An adaptive limit then passes the ceiling while they are
// late, but never passes most. If most is 0, the ceiling is an operator's, and is never passed.
func (g *Gate) SetDerivedCeiling(now Time, seats, most int, perSecond float64, out []Decision) []Decision {
	out = g.pass(now, out)
	g.ceiling = ceilings{seats: min(max(seats, 1), CeilingMax)}
	if perSecond >= statedCapacityMin && !math.IsInf(perSecond, 0) {
		g.ceiling.most = min(most, CeilingMax)
		g.ceiling.perSecond = perSecond
	}
	g.limit.cap(g.ceilingInForce())
	return g.fill(out)
}

// ceilingInForce returns the ceiling, or what late answers have raised it to.
func (g *Gate) ceilingInForce() int {
	if g.window.active && g.search.enabled {
		return max(g.ceiling.seats, min(g.search.best, g.ceiling.most))
	}
	return g.ceiling.seats
}
