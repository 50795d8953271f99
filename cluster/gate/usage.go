package gate

import "time"

// Usage is the seat time that calls have taken and the work that they got done, since the gate began. Balances and calls
// of Resolve are left out, because they say little about debits.
type Usage struct {
	At      Time          // of the gate's last event
	Busy    time.Duration // modulo 2^64
	Work    float64       // by the calls' weights
	Held    float64       // converts Work to the unit of Load.Done: 1
	Ceiling int           // the most seats that the gate may come to have
}

// usageMeter counts Usage.
type usageMeter struct {
	calls int64 // inside
	busy  int64 // the sum of the times at which calls ended, less those at which they began
	work  float64
}

func (e *entry) metered() bool { return !e.apart && e.class != Inquiry }

func (g *Gate) usage() Usage {
	u := Usage{At: g.now, Busy: time.Duration(g.meter.busy + g.meter.calls*int64(g.now)), Work: g.meter.work, Held: 1, Ceiling: g.limit.seats()}
	if g.search.enabled {
		u.Ceiling = g.limit.ceiling
	}
	return u
}
