package cluster

import (
	"cmp"
	"math"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

const (
	// seatsHeadroom is a derived ceiling, as a multiple of the seats that the stated capacity needs at the median latency. The
	// mean of a lognormal latency whose coefficient of variation is 1 is 1.41 times its median.
	seatsHeadroom = 1.5
	// derivedSeatsMax leaves room for the level emergency, which has half as many more.
	derivedSeatsMax = gate.CeilingMax * 2 / 3
)

// SeatsStatus is what bounds the calls inside the core.
type SeatsStatus struct {
	Ceilings [3]int        // by level
	Max      int           // the most seats that a policy may set
	Derived  bool          // the ceilings follow from Stated and Latency, and a higher Stated would raise them
	Stated   int           // the core's payments a second according to an operator; 0 if none says
	Latency  time.Duration // for which a debit holds its seat while the core has no load; 0 if unknown
}

// Seats returns the bounds according to this node's copy of the journal.
func (n *Node) Seats() SeatsStatus {
	c, set := &n.cfg, n.storedPolicy()
	s := SeatsStatus{Max: max(c.Gate.Ceiling, c.Reserve, c.Emergency), Stated: int(set.CoreCapacity), Latency: n.storedLatency()}
	s.Ceilings = c.ceilings(set, s.Latency)
	s.Derived = c.seats(set) == 0 && s.Ceilings[0] < c.normalSeatsMax()
	if c.AutoCeiling {
		s.Max = cmp.Or(max(c.Reserve, c.Emergency), gate.CeilingMax)
	}
	return s
}

// Ceiling returns the most seats that a level can have.
func (n *Node) Ceiling(level uint32) int {
	return n.Seats().Ceilings[min(level, journal.LevelEmergency)]
}

// seats returns the ceiling that is set for the normal level, or 0 if it is derived.
func (c *Config) seats(set *journal.Policy) int {
	if set.Seats > 0 || c.AutoCeiling {
		return int(set.Seats)
	}
	return c.Gate.Ceiling
}

// normalSeatsMax returns the most seats that the normal level can come to have unless a policy sets them.
func (c *Config) normalSeatsMax() int {
	if !c.AutoCeiling {
		return c.Gate.Ceiling
	}
	return min(cmp.Or(c.Reserve, c.Emergency, derivedSeatsMax), derivedSeatsMax)
}

// seatsBeyond returns up to how many seats late answers may take the limit beyond a derived ceiling, or 0 if the ceiling is set.
func (c *Config) seatsBeyond(set *journal.Policy) int {
	if c.seats(set) > 0 {
		return 0
	}
	return c.normalSeatsMax()
}

// neededSeats returns the seats that the stated capacity takes by Little's law, or 0 if a factor is unknown.
func neededSeats(set *journal.Policy, latency time.Duration) int {
	return int(math.Ceil(float64(set.CoreCapacity) * latency.Seconds()))
}

// ceilings returns the most seats of each level. A derived ceiling is at least the configured one, because a fast core may
// reach its peak only at several times its unloaded latency.
func (c *Config) ceilings(set *journal.Policy, latency time.Duration) [3]int {
	normal, reserve, emergency := c.seats(set), c.Reserve, c.Emergency
	if normal == 0 {
		normal = min(max(int(seatsHeadroom*float64(neededSeats(set, latency))), c.Gate.Ceiling), c.normalSeatsMax())
		emergency = cmp.Or(emergency, reserve, normal*3/2)
		reserve = cmp.Or(reserve, min(normal*5/4, emergency))
	}
	return [3]int{normal, max(normal, reserve), max(normal, reserve, emergency)}
}
