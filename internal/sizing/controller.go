package sizing

import (
	"cmp"
	"time"

	"netbank/cluster/gate"
)

const (
	// limitCarryOver is the fraction of the last leader's limit with which a new leader starts. The core may have changed
	// unobserved in the meantime, and from a lower start the gate soon finds its way up.
	limitCarryOver = 0.9
	// lineQueueMax is how many calls may wait at a gate that has a waiting line: half a minute's confirmations of a large core.
	lineQueueMax = 16_384
)

// Inherited is what earlier leaders have learned about the core. A field is 0 if they have not.
type Inherited struct {
	Limit   int           // the number of calls with which the core worked best
	Latency time.Duration // see Controller.Latency
}

// Controller sets the ceiling and the expected limit of one leadership's gate. It is not safe for concurrent use.
type Controller struct {
	config   Config
	gate     *gate.Gate
	latency  unloadedLatency
	ceiling  gateCeiling
	expected expectedLimit
}

// gateCeiling is what the gate was last told about its ceiling.
type gateCeiling struct {
	seats    int
	most     int // see seatsBeyond
	capacity float64
}

// expectedLimit is what the limit that the gate expects was last computed from.
type expectedLimit struct {
	capacity float64
	seats    int // Policy.Seats
	latency  time.Duration
}

// New returns a controller with a new gate. Call Apply before the first offer.
func New(config Config, p Policy, was Inherited) *Controller {
	start := config.Gate
	if start.Seek && was.Limit > 0 {
		start.Ceiling = config.Ceilings(p, was.Latency)[p.Level] // operators may allow more now than the flags
		start.Limit = min(max(1, int(limitCarryOver*float64(was.Limit))), start.Ceiling)
	}
	if config.Line && start.QueueMax == 0 {
		start.QueueMax = lineQueueMax
	}
	c := &Controller{config: config, gate: gate.New(start), ceiling: gateCeiling{seats: start.Ceiling}}
	c.latency.reset(was.Latency)
	needed := min(p.neededSeats(was.Latency), start.Ceiling)
	if was.Limit > 0 && float64(was.Limit) < limitCarryOver*float64(needed) {
		c.expected = expectedLimit{capacity: p.Capacity, seats: p.Seats} // no news: the core has proved smaller
	}
	return c
}

// Gate returns the gate.
func (c *Controller) Gate() *gate.Gate { return c.gate }

// Ceiling returns the ceiling of the level in force, as of the last Apply.
func (c *Controller) Ceiling() int { return c.ceiling.seats }

// Apply tells the gate what has changed with the policy or the latency, and appends the gate's decisions to out.
func (c *Controller) Apply(now gate.Time, p Policy, out []gate.Decision) []gate.Decision {
	out = c.applyCeiling(now, p, out)
	return c.applyExpectedLimit(now, p, out)
}

func (c *Controller) applyCeiling(now gate.Time, p Policy, out []gate.Decision) []gate.Decision {
	was := c.ceiling
	is := gateCeiling{seats: c.config.Ceilings(p, c.latency.value)[p.Level], most: c.config.seatsBeyond(p), capacity: p.Capacity}
	if is == was {
		return out
	}
	c.ceiling = is
	out = c.gate.SetDerivedCeiling(now, is.seats, is.most, is.capacity, out)
	normal := &c.config.Gate
	if normal.Seek || is.seats == was.seats {
		return out
	}
	fixed := cmp.Or(normal.Limit, min(gate.DefaultLimit, normal.Ceiling))
	return c.gate.SetLimit(now, fixed+is.seats-normal.Ceiling, out)
}

// applyExpectedLimit tells the gate how many seats the stated capacity needs. Only an operator's word outdates a lower limit
// that the search has found.
func (c *Controller) applyExpectedLimit(now gate.Time, p Policy, out []gate.Decision) []gate.Decision {
	was := c.expected
	is := expectedLimit{capacity: p.Capacity, seats: p.Seats, latency: c.latency.value}
	if is.latency == 0 || is == was {
		return out
	}
	c.expected = is
	news := is.capacity != was.capacity || is.seats != was.seats
	return c.gate.ExpectLimit(now, p.neededSeats(is.latency), is.latency, news, out)
}
