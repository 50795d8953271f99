package gate

import "time"

const (
	// expectedSlowdown is the multiple of its unloaded latency at which a core has shown that it cannot take the expected limit.
	expectedSlowdown = 2
	// A core that takes less than unloadedSlowdown times that latency is not beyond its knee, and keeps unloadedRoom times the seats it uses.
	unloadedSlowdown    = 1.1
	unloadedRoom        = 1.2
	expectedIntervalMin = 500 * time.Millisecond // in which answers are counted
	watchedFrom         = 32                     // calls inside up to which a slowdown is left to the probe windows
	kneeHintFrom        = 32                     // an expected limit up to this is no hint at the knee: fast cores reach their peak far above it
	// expectAgainAfter is for how long seats must be left over before a limit that load has lowered returns to the expected one.
	expectAgainAfter = 5 * time.Minute
)

// expectation is a limit that the core is said to take. The search starts there instead of climbing to it. Probe windows lower
// only a limit that is full, and a small core is ruined long before that, so until then the latency is watched.
type expectation struct {
	seats    int           // 0: nothing is expected
	latency  time.Duration // of a debit in the unloaded core
	due      Time          // when a lower limit is raised to seats
	trusted  bool          // the limit was raised, and no load has tested it yet
	unloaded bool          // the core answers about as fast as without load

	used  float64 // the seats that the last interval's answers would have needed at the unloaded latency
	shown float64 // the most of these since the limit was raised
	from  Time    // start of the interval in which answers are being counted
	done  float64 // Gate.done at that time
}

// ExpectLimit tells a gate with an adaptive limit that the core should take so many calls at once, and answer each after
// latency; 0 seats takes that back. A lower limit is raised at once if the news outdates what the search has found, and otherwise
// after five minutes in which seats were left over. The ceiling still applies, and load can lower the limit again.
// From a latency of a second on, more than 32 seats are paced, as if the answers were late.
func (g *Gate) ExpectLimit(now Time, seats int, latency time.Duration, atOnce bool, out []Decision) []Decision {
	out = g.pass(now, out)
	if !g.search.enabled || latency <= 0 {
		return out
	}
	x := &g.expected
	if atOnce || x.trusted {
		x.due = g.now
	} else if x.seats == 0 {
		x.due = g.now + expectAgainAfter
	}
	x.seats = max(seats, 0)
	x.latency = latency
	if x.distant() && x.seats > 0 && atOnce {
		g.expectDelay()
	}
	if float64(g.estimate.answers) < 1/stretchGain { // or the first calls to a slow core would look like a stall
		g.estimate.stretch = float64(latency)
	}
	if x.trusted && x.seats < g.search.best {
		g.search.setLimit(g.restartExpecting(max(x.seats, int(x.shown), searchStart), limitExpected))
	}
	if g.window.active {
		g.adjustLimit()
	} else {
		g.adjustToExpectation()
	}
	g.search.recordMove()
	g.limit.request(g.search.seats + g.lost)
	return g.fill(out)
}

// distant reports whether the core's answers are always late. One that needs few seats shows an overload in time.
func (x *expectation) distant() bool {
	small := x.seats > 0 && x.seats <= distantSeatsMin
	return x.latency >= distantFrom && !small
}

// expectedSeats returns the expected limit under the ceiling.
func (g *Gate) expectedSeats() int { return min(g.expected.seats, g.limit.ceiling) }

// raiseToExpected restarts a lower search at the expected limit when that is due.
func (g *Gate) raiseToExpected() limitChange {
	x, s := &g.expected, &g.search
	if g.now < x.due {
		return limitChange{}
	}
	seats := g.expectedSeats()
	if s.best >= seats || s.proved >= seats && 10*s.best >= 9*seats { // the search rounds its limits
		s.proved = max(s.proved, seats)
		return limitChange{}
	}
	x.trusted = true
	x.shown = 0
	x.from = g.now
	x.done = g.done
	return g.restartExpecting(seats, limitExpected)
}

// countWork ends an interval when that is due. done is Gate.done.
func (x *expectation) countWork(now Time, done float64) {
	interval := now - x.from
	if interval < max(x.latency, expectedIntervalMin) {
		return
	}
	x.used = (done - x.done) * float64(x.latency) / float64(interval) // Little's law
	x.shown = max(x.shown, x.used)
	x.from = now
	x.done = done
}

// takeExpectedBack restarts the search at what the core has shown, if it slows down under a limit that no load has tested.
func (g *Gate) takeExpectedBack() limitChange {
	x := &g.expected
	slow := g.shared() > watchedFrom && g.seatTime() > expectedSlowdown*float64(x.latency)
	if slow || g.wanted() {
		x.due = g.now + expectAgainAfter
	}
	x.trusted = x.trusted && !g.search.filled
	if !x.trusted || !slow {
		return limitChange{}
	}
	x.trusted = false
	return g.restartExpecting(max(int(x.shown), searchStart), limitExpectationFailed)
}

// floorIfUnloaded leaves a core that load has not slowed down the seats that it uses. Calls that begin together are answered
// together, and the search would take the gaps for a drop.
func (g *Gate) floorIfUnloaded() limitChange {
	x := &g.expected
	x.unloaded = x.seats > 0 && g.seatTime() < unloadedSlowdown*float64(x.latency)
	if !x.unloaded {
		return limitChange{}
	}
	seats := min(int(unloadedRoom*x.used), g.expectedSeats())
	return limitChange{kind: floorAt, seats: seats, reason: limitUnloaded}
}

// hasRoom reports whether a seat is free in a core that load has not slowed down. A refusal would then make no call faster.
func (g *Gate) hasRoom() bool {
	onlyLate := g.window.applied && g.estimate.stretch < g.window.overdueAt()
	fewest := g.search.seats == searchMin // half of these seats would never give a sample
	return (g.expected.unloaded || onlyLate || fewest) && !g.stalled && !g.wanted()
}

func (g *Gate) restartExpecting(seats int, reason LimitReason) limitChange {
	c := restart(seats, g.limit.ceiling, g.expected.latency, reason)
	c.knee = seats > kneeHintFrom
	c.proved = true
	return c
}
