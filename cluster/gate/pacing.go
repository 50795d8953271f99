package gate

import "time"

// Constants of pacing, tuned in simulation (bench/sim).
const (
	pacingGain     = 1.05                  // so that the seats set the rate, and not the pacing
	pacingBurst    = 3                     // further debits that may start with one
	pacingBurstMin = 20 * time.Millisecond // the same as a time, since the leader's ticks are 10 ms apart
)

// paced reports whether free seats must stay empty for now.
func (g *Gate) paced() bool {
	if g.search.burst.phase != noBurst {
		return g.search.burst.unsent == 0
	}
	return g.now < g.nextStart
}

// pace counts a start. While answers are delayed, it spreads the starts over the delay: most seats are for calls on their
// way, and the core could not take them all at once.
func (g *Gate) pace(cost work) {
	if g.search.burst.unsent > 0 {
		g.search.burst.unsent--
		return
	}
	delay := g.delay()
	if delay == 0 {
		return
	}
	perSecond := pacingGain * max(float64(g.limit.seats())/delay.Seconds(), beyondUse*g.ceiling.perSecond)
	saved := max(durationOf(pacingBurst/perSecond), pacingBurstMin)
	g.nextStart = max(g.nextStart, g.now-saved) + durationOf(min(cost.weight(), 1)/perSecond)
}
