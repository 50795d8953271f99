package gate

import "time"

const (
	// expectedSlowdown is the multiple of its unloaded latency at which a core has shown that it cannot take the expected limit.
	expectedSlowdown = 2
	// A core that takes less than unloadedSlowdown times that latency is not beyond its knee, and keeps unloadedRoom times the seats it uses.
	unloadedSlowdown = 1.1
	unloadedRoom     = 1.2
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
	x.seats, x.latency = max(seats, 0), latency
	g.search.delay.usual = latency
	if float64(g.estimate.answers) < 1/stretchGain { // or the first calls to a slow core would look like a stall
		g.estimate.stretch = float64(latency)
	}
	if x.trusted && x.seats < g.search.best {
		g.restartSearch(max(x.seats, int(x.shown), searchStart))
	}
	g.checkExpectation()
	g.limit.request(g.search.allowed() + g.lost)
	return g.fill(out)
}

// checkExpectation raises the limit to the expected one when that is due, and takes it back if the core slows down.
func (g *Gate) checkExpectation() {
	x, s := &g.expected, &g.search
	seats := min(x.seats, g.limit.ceiling)
	if g.now >= x.due {
		if s.best < seats && (s.proved < seats || 10*s.best < 9*seats) { // the search rounds its limits
			g.restartSearch(seats)
			x.trusted, x.shown, x.from, x.done = true, 0, g.now, g.done
		}
		s.proved = max(s.proved, seats)
	}
	if interval := g.now - x.from; interval >= max(x.latency, dropInterval) {
		x.used = (g.done - x.done) * float64(x.latency) / float64(interval) // Little's law
		x.shown, x.from, x.done = max(x.shown, x.used), g.now, g.done
	}
	slow := g.shared() > unprovenLimit && g.seatTime() > expectedSlowdown*float64(x.latency)
	if x.trusted = x.trusted && !s.filled; x.trusted && slow {
		x.trusted = false
		g.restartSearch(max(int(x.shown), searchStart))
	}
	x.unloaded = seats > 0 && g.seatTime() < unloadedSlowdown*float64(x.latency)
	// Calls that begin together are answered together, and the search would take the gaps for a drop.
	if least := min(int(unloadedRoom*x.used), seats); x.unloaded {
		s.best, s.seats, s.nextSeats = max(s.best, least), max(s.seats, least), max(s.nextSeats, least)
	}
	if slow || g.wanted() {
		x.due = g.now + expectAgainAfter
	}
}

// hasRoom reports whether a seat is free in a core that load has not slowed down. A refusal would then make no call faster.
func (g *Gate) hasRoom() bool {
	unloaded := g.expected.unloaded || g.search.delay.explains(g.estimate.stretch)
	return unloaded && !g.stalled && !g.wanted()
}

// restartSearch begins the search anew. A small limit is no hint at the knee: fast cores reach their peak far above it.
func (g *Gate) restartSearch(seats int) {
	s := &g.search
	s.start(g.now, seats, seats > unprovenLimit, g.expected.latency, g.limit.ceiling)
	s.proved = s.best
}
