package gate

import "time"

// limitChange is what a rule asks of the limit. The zero value is nothing.
type limitChange struct {
	kind   changeKind
	seats  int
	reason LimitReason
	window windowChange

	try      int  // for moveTo: the limit of the next probe window
	climbing bool // for moveTo: see limitSearch

	knee    bool          // for restartAt: somebody expects the knee at seats
	proved  bool          // for restartAt: the seats stay even if no load uses them
	latency time.Duration // for restartAt: of a debit, until one is measured
}

type changeKind uint8

const (
	keep      changeKind = iota
	moveTo               // seats is the best limit
	capAt                // no more than seats, and the next probe window tries no other limit
	floorAt              // no fewer than seats
	restartAt            // the search forgets what it has learnt, and begins at seats
)

// windowChange says what becomes of the measurements under way.
type windowChange uint8

const (
	keepWindows    windowChange = iota
	newWindow                   // a new probe window takes the calls from now on
	discardWindows              // and nothing counts that was measured before
)

// adjustLimit asks the rules, in this order. Each sees the limit that the earlier ones have left, and can overrule them.
func (g *Gate) adjustLimit() {
	s := &g.search
	s.notePoll()
	s.setLimit(g.followDelay())
	switch pause := g.unmeasurable(); {
	case pause != s.paused:
		s.setLimit(s.pauseOrResume(pause))
	case !pause:
		s.setLimit(s.followDrop(&g.ceiling))
		if m, ended := s.measure(); ended {
			if m.cutFailed {
				s.setLimit(s.undoCut(m.sample))
			} else {
				s.setLimit(s.followSample(m, &g.ceiling))
				s.setLimit(s.cutIfSlow(m))
			}
			s.closed = probeWindow{}
		}
		s.setLimit(s.closeWindow())
	}
	s.setLimit(s.judgeCutFrom(g.oldestGrant()))
	g.limit.cap(g.ceilingInForce())
	if g.expected.seats > 0 && !g.window.active {
		g.adjustToExpectation()
	}
	s.recordMove()
}

// adjustToExpectation asks the last rules. ExpectLimit does so too, since its news must not wait.
func (g *Gate) adjustToExpectation() {
	s := &g.search
	s.setLimit(g.raiseToExpected())
	g.expected.countWork(g.now, g.done)
	s.setLimit(g.takeExpectedBack())
	s.setLimit(g.floorIfUnloaded())
}

// setLimit is the only function that writes the search's limits.
func (s *limitSearch) setLimit(c limitChange) {
	was := s.best
	switch c.kind {
	case keep:
	case moveTo:
		s.best = c.seats
		s.nextSeats = c.try
		s.climbing = c.climbing
	case capAt:
		s.best = min(s.best, c.seats)
		s.seats = min(s.seats, c.seats)
		s.nextSeats = s.best
		s.climbing = false
	case floorAt:
		s.best = max(s.best, c.seats)
		s.seats = max(s.seats, c.seats)
		s.nextSeats = max(s.nextSeats, c.seats)
	case restartAt:
		s.forget(c)
		s.best = c.seats
		s.nextSeats = c.seats
	}
	if c.window == discardWindows {
		s.closed = probeWindow{}
		s.drops.restart(s.last, s.inFlightNs)
	}
	if c.window != keepWindows {
		s.open = probeWindow{number: s.nextWindow(), from: s.last}
		s.seats = s.nextSeats
	}
	if s.best != was {
		s.reason = c.reason
	}
}

// restart returns the change that begins the search anew.
func restart(seats, ceiling int, latency time.Duration, reason LimitReason) limitChange {
	return limitChange{kind: restartAt, seats: max(min(seats, ceiling), searchMin), reason: reason, window: discardWindows, latency: latency}
}
