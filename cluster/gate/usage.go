package gate

import "time"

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
