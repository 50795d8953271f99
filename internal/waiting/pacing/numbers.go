package pacing

import (
	"math"
	"time"
)

const (
	divisorMin = 0.01 // Lower costs and times count as this, so that nothing is divided by 0.
	rateMin    = 1e-3 // A lower rate per second, about one in a quarter of an hour, counts as none.
)

// validRate reports whether waits can be calculated from a rate.
func validRate(perSecond float64) bool { return perSecond >= rateMin && !math.IsInf(perSecond, 0) }

// clamp limits x to a range. Unlike min and max, it turns NaN into least.
func clamp(x, least, most float64) float64 {
	if math.IsNaN(x) {
		return least
	}
	return min(max(x, least), most)
}

func durationOf(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// smoothingGain returns the weight of a sample of dt seconds in an exponential moving average over window seconds.
func smoothingGain(dt, window float64) float64 { return 1 - math.Exp(-dt/window) }

// workRate is the moving average of the rate at which a total of work grows.
type workRate struct {
	total     float64
	perSecond float64
}

// observe takes the total after dt seconds. If dt is 0, the rate stays.
func (r *workRate) observe(total, dt, window float64) {
	if dt > 0 {
		r.perSecond += smoothingGain(dt, window) * (max(total-r.total, 0)/dt - r.perSecond)
	}
	r.total = total
}

// eventRate is the moving average of events per second.
type eventRate struct {
	perSecond float64
	pending   float64 // Events since the last advance.
}

func (e *eventRate) advance(dt, window float64) {
	e.perSecond += smoothingGain(dt, window) * (e.pending/dt - e.perSecond)
	e.pending = 0
}
