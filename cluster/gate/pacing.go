package gate

import (
	"math"
	"time"
)

// Constants of pacing, tuned in simulation (bench/sim).
const (
	// Calls start at the stated capacity less a margin. A core that falls behind gets all calls of one delay before an answer
	// shows that, and collapses if it does less when overloaded. So the margin grows, with the square root of the delay.
	marginAtOneSecond = 0.125
	marginMax         = 0.5
	// An operator who sets the ceiling says that the core bears so many calls. This margin only keeps its queue short.
	marginUnderSetCeiling = 0.05

	pacingGain     = 1.05                  // so that the seats set the rate, and not the pacing
	pacingBurst    = 3                     // further debits that may start with one
	pacingBurstMin = 20 * time.Millisecond // the same as a time, since the leader's ticks are 10 ms apart
)

// paced reports whether free seats must stay empty for now.
func (g *Gate) paced() bool { return g.now < g.nextStart }

// pace counts a start. While answers are late, it spreads the starts: most seats are for calls on their way, and the core
// could not take them all at once.
func (g *Gate) pace(cost work) {
	if !g.window.active {
		return
	}
	nextSeats := min(2*g.limit.seats(), g.ceiling.highest()) // at the most, after one more round trip
	perSecond := min(g.startRate(), pacingGain*float64(nextSeats)/Time(g.window.base).Seconds())
	saved := max(durationOf(pacingBurst/perSecond), pacingBurstMin)
	g.nextStart = max(g.nextStart, g.now-saved) + durationOf(min(cost.weight(), 1)/perSecond)
}

// startRate returns how many debits may start in a second while answers are late. It is infinite if nothing bounds that.
func (g *Gate) startRate() float64 {
	w := &g.window
	rate := w.collapse.rateAfter(g.now, w.shortest)
	if g.ceiling.perSecond > 0 {
		rate = min(rate, g.usablePart()*g.ceiling.perSecond)
	}
	return rate
}

// usablePart returns the part of the stated capacity that is used while answers are late.
func (g *Gate) usablePart() float64 {
	if !g.ceiling.derived() {
		return 1 - marginUnderSetCeiling
	}
	return 1 - min(marginAtOneSecond*math.Sqrt(Time(g.window.base).Seconds()), marginMax)
}
