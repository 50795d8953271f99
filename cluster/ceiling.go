package cluster

import (
	"cmp"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/internal/sizing"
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
	c := n.cfg.sizing()
	p := seatsPolicy(n.storedPolicy())
	s := SeatsStatus{Max: max(c.Gate.Ceiling, c.Reserve, c.Emergency), Stated: int(p.Capacity), Latency: n.storedLatency()}
	s.Ceilings = c.Ceilings(p, s.Latency)
	s.Derived = c.Seats(p) == 0 && s.Ceilings[0] < c.NormalSeatsMax()
	if c.AutoCeiling {
		s.Max = cmp.Or(max(c.Reserve, c.Emergency), gate.CeilingMax)
	}
	return s
}

func (c *Config) sizing() sizing.Config {
	return sizing.Config{Gate: c.Gate, Reserve: c.Reserve, Emergency: c.Emergency, AutoCeiling: c.AutoCeiling, Line: c.Line}
}

// seatsPolicy returns what a stored policy says about seats, at the normal level.
func seatsPolicy(set *journal.Policy) sizing.Policy {
	return sizing.Policy{Capacity: float64(set.CoreCapacity), Seats: int(set.Seats)}
}

// seatsPolicyInForce returns it for the level in force.
func (n *Node) seatsPolicyInForce(set *journal.Policy) sizing.Policy {
	p := seatsPolicy(set)
	p.Level = int(min(n.Wishes().Level.Effective().Now.Value, journal.LevelEmergency))
	return p
}
