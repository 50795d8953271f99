package gate

import "math"

// Constants of seatCut, tuned in simulation (bench/sim).
const (
	cutKeeps = 0.67 // part of the seats that a cut leaves
	// In an overloaded core, calls become shorter by as much as they become fewer. A cut has helped if it brought this part of that.
	cutHelps      = 0.4
	cutLeast      = 0.2 // a smaller cut, as from the lowest limit, counts as this part, or chance would decide
	cutAgain      = 1.3 // after a cut that did not help, calls must become so much slower before the next one
	unansweredMax = 0.2 // part of a probe window's calls above which it counts as timed out
)

// seatCut takes seats away from a core whose calls are very slow, for as long as that makes them faster. Such a core gives
// few samples, and the posterior would take minutes to undo a limit that is far too high. But it may as well be a healthy
// core whose answers are delayed, and then it needs more seats.
type seatCut struct {
	seats  int    // the limit after the cut; 0: no cut waits to be judged
	before sample // what was measured before it
	at     Time
	window uint32 // the probe window that judges it, whose calls meet none from before; 0: some of those are still inside
}

// cutIfSlow caps the limit if the calls of the closed probe window were very slow.
func (s *limitSearch) cutIfSlow(m measurement) limitChange {
	t := &s.closed
	if m.sampled && s.cut.isJudgedBy(t) {
		s.cut = seatCut{}
	}
	if cutAgain*s.slowness < s.futile {
		s.futile = 0
	}
	unanswered := t.answers == 0 && t.timedOut()
	mostlySlow := 2*t.slow > t.answers || unanswered
	slow := mostlySlow && t.used() >= fullWanted
	verySlow := s.slowness*t.heaviest > float64(letInCallBudget)
	seats := max(int(cutKeeps*float64(min(m.best, s.best))), searchMin)
	switch {
	case s.cut.seats > 0 && !t.timedOut():
		return limitChange{kind: capAt, seats: s.cut.seats, reason: limitSlowCalls}
	case !slow:
	case t.timedOut() || !m.sampled:
		// No comparison can undo this cut, since time-outs all take equally long. It leaves what the core answers in half that time.
		answered := t.answers * float64(s.timeout/2) / float64(t.until-t.from)
		s.cut = seatCut{}
		return limitChange{kind: capAt, seats: max(min(seats, int(answered)), searchMin), reason: limitTimeouts}
	case verySlow && s.slowness > cutAgain*s.futile:
		seats = min(seats, max(int(cutKeeps*math.Exp(m.sample.calls)), searchMin)) // some seats may have been empty
		s.cut = seatCut{seats: seats, before: m.sample, at: s.last}
		return limitChange{kind: capAt, seats: seats, reason: limitSlowCalls}
	}
	return limitChange{}
}

// judgeCutFrom opens the probe window that judges a cut, once the oldest call inside has begun after the cut.
func (s *limitSearch) judgeCutFrom(oldest Time) limitChange {
	c := &s.cut
	if c.seats == 0 || c.window != 0 || oldest < c.at {
		return limitChange{}
	}
	c.window = s.nextWindow()
	return limitChange{window: discardWindows}
}

func (c *seatCut) isJudgedBy(t *probeWindow) bool { return c.window != 0 && t.number >= c.window }

// failed reports whether a probe window with the sample r shows that calls are no shorter than before the cut.
func (c *seatCut) failed(t *probeWindow, r sample) bool {
	if !c.isJudgedBy(t) || t.timedOut() {
		return false
	}
	fewer := max(c.before.calls-r.calls, cutLeast)
	return c.before.slowness()-r.slowness() < cutHelps*fewer
}

// undoCut goes on from the calls that were inside before the cut.
func (s *limitSearch) undoCut(r sample) limitChange {
	before := s.cut.before
	s.cut = seatCut{}
	s.futile = math.Exp(min(before.slowness(), r.slowness()))
	s.most[0] = max(s.most[0], int(math.Exp(before.calls)))
	seats := max(int(math.Round(math.Exp(before.calls))), s.best)
	return limitChange{kind: moveTo, seats: seats, try: seats, reason: limitCutUndone, window: discardWindows}
}

// timedOut reports whether many calls of a probe window that has ended got no answer.
func (t *probeWindow) timedOut() bool { return t.out > unansweredMax*t.begun }

// slowness returns the logarithm of the time that the sample's calls took per unit of weight.
func (r sample) slowness() float64 { return r.calls - r.work }
