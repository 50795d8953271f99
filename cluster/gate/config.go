package gate

import (
	"fmt"
	"time"
)

// Bounds of the gate, whatever the configuration says.
const (
	CeilingMax        = 4096                      // the highest limit that can be configured
	ResolveSeats      = 2                         // Resolve's own seats, beyond the limit
	SeatsMax          = CeilingMax + ResolveSeats // the most seats that can be taken at once
	QueueCap          = 65536                     // the highest QueueMax
	Tiers             = 4                         // tiers 0 to 3; higher ones count as 3
	WeightMin         = 0.01                      // lower weights count as this
	WeightMax         = 16.0                      // higher weights count as this
	BudgetMax         = 10 * time.Minute          // longer budgets count as this
	PartnerWeightMin  = 0.01
	PartnerWeightMax  = 100.0
	PartnerWeightsMax = 4096 // partners that have a weight other than 1
	CoreLimitMax      = 10 * time.Minute
)

// Defaults for the fields of a Config that are zero.
const (
	// The knee of the reference core: with fewer calls inside it idles, with more they slow each other down.
	DefaultLimit       = 64
	DefaultQueueMax    = 4096
	DefaultCoreLimit   = 10 * time.Second
	DefaultServiceTime = 50 * time.Millisecond
)

// Config configures a gate. A field that is zero has its default.
type Config struct {
	// Limit is the concurrency limit, in seats: how many calls may be inside the core at once. 1 to CeilingMax, default
	// 64.
	Limit int
	// Seek turns on the adaptive concurrency limit: the gate finds the limit by itself. Limit is then only the starting
	// point, by default 8.
	Seek bool
	// Ceiling is the operator's upper bound for the limit, whether configured or found. 1 to CeilingMax, default
	// CeilingMax.
	Ceiling int
	// QueueMax is the number of calls that may wait for a seat, over all classes. 1 to QueueCap, default 4096.
	QueueMax int
	// CoreLimit is the core timeout: how long after its grant a call may still be inside the core if no answer comes;
	// then its seat is free again. Up to 10 minutes, default 10 s. If a grant may be used some time after it was given,
	// add that time.
	CoreLimit time.Duration
	// Shares are the parts of the started work that each class is guaranteed: 0 to 1 each, together at most 0.9. Idle shares
	// are lent, and can be saved up for some seconds. Default: Express 0.10, SignIn 0.05. All zero means the default.
	Shares [Classes]float64
	// PartnerWeights divide a class among its partners, in proportion: 0.01 to 100 each. A partner that is not listed
	// has weight 1. At most 4096 entries.
	PartnerWeights map[uint32]float64
	// ServiceTime is how long a call of weight 1 is expected to take, until answers have been measured. Default 50 ms.
	ServiceTime time.Duration
	// IgnoreStalls keeps the gate admitting when the core has stopped answering. It is meant for experiments that show
	// what the stall rule is for.
	IgnoreStalls bool
}

// Default returns the configuration that the zero Config stands for.
func Default() Config { return Config{}.withDefaults() }

func (c Config) withDefaults() Config {
	if c.Ceiling == 0 {
		c.Ceiling = CeilingMax
	}
	if c.Limit == 0 && c.Seek {
		c.Limit = min(searchStart, c.Ceiling)
	}
	if c.Limit == 0 {
		c.Limit = min(DefaultLimit, c.Ceiling)
	}
	if c.QueueMax == 0 {
		c.QueueMax = DefaultQueueMax
	}
	if c.CoreLimit == 0 {
		c.CoreLimit = DefaultCoreLimit
	}
	if c.Shares == [Classes]float64{} {
		c.Shares[Express], c.Shares[SignIn] = 0.10, 0.05
	}
	if c.ServiceTime == 0 {
		c.ServiceTime = DefaultServiceTime
	}
	return c
}

// Validate reports the first value that is out of range, with the range and the remedy.
func (c Config) Validate() error {
	c = c.withDefaults()
	if c.Ceiling < 1 || c.Ceiling > CeilingMax {
		return fmt.Errorf("gate: ceiling %d is not between 1 and %d; leave it 0 for %d", c.Ceiling, CeilingMax, CeilingMax)
	}
	if c.Limit < 1 || c.Limit > c.Ceiling {
		return fmt.Errorf("gate: limit %d is not between 1 and the ceiling %d; lower the limit or raise the ceiling (at most %d)", c.Limit, c.Ceiling, CeilingMax)
	}
	if c.QueueMax < 1 || c.QueueMax > QueueCap {
		return fmt.Errorf("gate: queue of %d is not between 1 and %d; leave it 0 for %d", c.QueueMax, QueueCap, DefaultQueueMax)
	}
	if c.CoreLimit < 0 || c.CoreLimit > CoreLimitMax {
		return fmt.Errorf("gate: core limit %v is not between 0 and %v; leave it 0 for %v", c.CoreLimit, CoreLimitMax, DefaultCoreLimit)
	}
	if c.ServiceTime < 0 || c.ServiceTime > c.CoreLimit {
		return fmt.Errorf("gate: service time %v is not between 0 and the core limit %v; leave it 0 for %v", c.ServiceTime, c.CoreLimit, DefaultServiceTime)
	}
	return c.validateShares()
}

func (c Config) validateShares() error {
	sum := 0.0
	for class, share := range c.Shares {
		if !(share >= 0 && share <= 1) {
			return fmt.Errorf("gate: share %v of class %v is not between 0 and 1", share, Class(class))
		}
		sum += share
	}
	if sum > 0.9 {
		return fmt.Errorf("gate: guaranteed shares add up to %.3f; at most 0.9, or priority would mean nothing", sum)
	}
	if len(c.PartnerWeights) > PartnerWeightsMax {
		return fmt.Errorf("gate: %d partners have a weight; at most %d, leave out those with weight 1", len(c.PartnerWeights), PartnerWeightsMax)
	}
	for partner, weight := range c.PartnerWeights {
		if !(weight >= PartnerWeightMin && weight <= PartnerWeightMax) {
			return fmt.Errorf("gate: weight %v of partner %d is not between %v and %v", weight, partner, PartnerWeightMin, PartnerWeightMax)
		}
	}
	return nil
}

// work is an amount of work in millionths of a debit. It is an integer, so that adding and later subtracting the same
// amounts leaves no rounding error.
type work int64

const workUnit work = 1_000_000

// weight returns the work in debits.
func (w work) weight() float64 { return float64(w) * (1 / float64(workUnit)) }

// workOf converts a weight into work, clamped to WeightMin and WeightMax. NaN counts as one debit.
func workOf(weight float64) work {
	if weight != weight {
		return workUnit
	}
	return work(clamp(weight, WeightMin, WeightMax)*float64(workUnit) + 0.5)
}
