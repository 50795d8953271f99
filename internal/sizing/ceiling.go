package sizing

import (
	"cmp"
	"math"
	"time"

	"netbank/cluster/gate"
)

const (
	// seatsHeadroom is a derived ceiling, as a multiple of the seats that the stated capacity needs at the median latency. The
	// mean of a lognormal latency whose coefficient of variation is 1 is 1.41 times its median.
	seatsHeadroom = 1.5
	// derivedSeatsMax leaves room for the level emergency, which has half as many more.
	derivedSeatsMax = gate.CeilingMax * 2 / 3
)

// Levels is the number of levels: normal, reserve and emergency.
const Levels = 3

// Config is what a node's settings say about seats. The fields are those of cluster.Config.
type Config struct {
	Gate               gate.Config
	Reserve, Emergency int
	AutoCeiling        bool
	Line               bool
}

// Policy is what operators have set at run time.
type Policy struct {
	Capacity float64 // the core's debits a second; 0 if none is stated
	Seats    int     // the ceiling of the normal level; 0 if none is set
	Level    int     // the level in force, below Levels
}

// neededSeats returns the seats that the stated capacity takes by Little's law, or 0 if a factor is unknown.
func (p Policy) neededSeats(latency time.Duration) int {
	return int(math.Ceil(p.Capacity * latency.Seconds()))
}

// Seats returns the ceiling that is set for the normal level, or 0 if it is derived.
func (c Config) Seats(p Policy) int {
	if p.Seats > 0 || c.AutoCeiling {
		return p.Seats
	}
	return c.Gate.Ceiling
}

// NormalSeatsMax returns the most seats that the normal level can come to have unless a policy sets them.
func (c Config) NormalSeatsMax() int {
	if !c.AutoCeiling {
		return c.Gate.Ceiling
	}
	return min(cmp.Or(c.Reserve, c.Emergency, derivedSeatsMax), derivedSeatsMax)
}

// seatsBeyond returns up to how many seats late answers may take the limit beyond a derived ceiling, or 0 if the ceiling is set.
func (c Config) seatsBeyond(p Policy) int {
	if c.Seats(p) > 0 {
		return 0
	}
	return c.NormalSeatsMax()
}

// Ceilings returns the most seats of each level. A derived ceiling is at least the configured one, because a fast core may
// reach its peak only at several times its unloaded latency.
func (c Config) Ceilings(p Policy, latency time.Duration) [Levels]int {
	normal := c.Seats(p)
	reserve := c.Reserve
	emergency := c.Emergency
	if normal == 0 {
		derived := int(seatsHeadroom * float64(p.neededSeats(latency)))
		normal = min(max(derived, c.Gate.Ceiling), c.NormalSeatsMax())
		emergency = cmp.Or(emergency, reserve, normal*3/2)
		reserve = cmp.Or(reserve, min(normal*5/4, emergency))
	}
	return [Levels]int{normal, max(normal, reserve), max(normal, reserve, emergency)}
}
