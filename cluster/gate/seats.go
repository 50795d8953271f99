package gate

import "time"

// Constants of the stall rule, tuned in simulation.
const (
	stallTimeoutMin = 250 * time.Millisecond
	stallAnswers    = 20 // answers that should have come by now
	// More calls inside than this do not shorten the stall timeout. Calls that begin together, as when the limit rises,
	// are answered together by a core that takes equally long for each, and in between it is silent.
	stallCalls   = 10
	soundAnswers = 20 // fewer answers between two stalls show a slow core
)

// Constants of countLost.
const (
	lostAfter    = 20 // multiple of a debit's time
	lostSeatsMax = 32 // the limit and the lost calls together
)

// free reports whether a seat is free that all classes may use. During a stall the probes are counted separately.
// Otherwise calls that the core has lost would fill the seats until the core timeout, and the gate could not notice that
// the core is back.
func (g *Gate) free() bool {
	return g.shared() < g.limit.seats() && !g.paced() && (!g.stalled || g.probes < g.limit.probing() && g.now >= g.probeAt())
}

// probeAt returns when the next probe may start, if not all are inside. When the last one started, the core had been
// silent for some time; the next one waits for as long again, but at most for a part of the core timeout. So a short
// silence is noticed to be over soon, and a long one costs few calls. If all started at once, the core could lose all of
// them, and nobody would notice that it is back until their seats end. Inquiries do not count, because a core may answer
// debits only.
func (g *Gate) probeAt() Time {
	for slot := g.youngest; slot != none; slot = g.entries[slot].prev {
		e := &g.entries[slot]
		switch {
		case e.apart:
		case e.stall != g.stall: // it was inside before the stall
			return 0
		case e.class != Inquiry:
			return e.granted + min(max(e.granted-g.quietSince, stallTimeoutMin), g.coreLimit/probeParts)
		}
	}
	return 0
}

// mayShare reports whether the class may take one of these seats now. Resolve may hold at most half of them, and none
// during a stall: it keeps asking about payments that the core may never answer for, and must not take the place of
// debits that the core would answer. For the same reason an inquiry is a probe only if nothing else is inside.
func (g *Gate) mayShare(class Class) bool {
	switch class {
	case Resolve:
		return !g.stalled && 2*(g.takenOf[Resolve]+1-ResolveSeats) <= g.limit.seats()
	case Inquiry:
		return !g.stalled || g.own.calls == 0
	}
	return true
}

// shared returns how many of the seats for all classes are taken. Resolve fills its own seats first.
func (g *Gate) shared() int { return g.taken - min(g.takenOf[Resolve], ResolveSeats) }

// crowded reports whether more than half of the seats are taken or, if the core is silent, whether the class may not try it
// now. Otherwise estimates refuse nobody: a gate that has seen a slow spell or a silence would believe for too long that
// nothing can be done in time, because it would never try.
func (g *Gate) crowded(class Class) bool {
	if g.stalled {
		return !g.free() || !g.mayShare(class)
	}
	return 2*g.shared() > g.limit.seats() || g.paced()
}

func (g *Gate) hasOwnSeat(class Class) bool {
	return class == Resolve && g.takenOf[Resolve] < ResolveSeats
}

// seatFor reports whether a call of this class could start now.
func (g *Gate) seatFor(class Class) bool {
	return !g.breaker && (g.hasOwnSeat(class) || g.free() && g.mayShare(class))
}

// choose returns the class that takes the next seat: the best one that is owed a seat, otherwise the best one that
// waits. Resolve's own seats come first, since no other class can use them.
func (g *Gate) choose() (class Class, owed, any bool) {
	if g.queue.length == 0 || g.breaker {
		return 0, false, false
	}
	if g.queue.lengthOf[Resolve] > 0 && g.takenOf[Resolve] < ResolveSeats {
		return Resolve, false, true
	}
	if !g.free() {
		return 0, false, false
	}
	best := Class(Classes)
	for c := Class(0); c < Classes; c++ {
		if g.queue.lengthOf[c] == 0 || !g.mayShare(c) {
			continue
		}
		if g.owed(c) {
			return c, true, true
		}
		best = min(best, c)
	}
	return best, false, best < Classes
}

// fill starts waiting calls while there are seats, and refuses those that it finds to be too late.
func (g *Gate) fill(out []Decision) []Decision {
	for {
		class, owed, any := g.choose()
		if !any {
			return out
		}
		slot, flow := g.queue.next(class)
		e := &g.entries[slot]
		if g.tooLate(e) {
			out = g.drop(slot, TooLate, out)
			continue
		}
		g.queue.flows[flow].deficit -= e.cost
		g.queue.tookTurn(class, e.tier)
		g.queue.remove(slot)
		out = g.start(slot, owed, out)
	}
}

// start gives a seat to an entry that is in no queue.
func (g *Gate) start(slot int32, owed bool, out []Decision) []Decision {
	e := &g.entries[slot]
	g.charge(e.class, e.cost, owed)
	if g.stalled && e.class != Resolve {
		e.stall = g.stall
		g.probes++
	}
	g.seat(slot, g.now)
	if g.search.enabled {
		g.search.starts(e)
		g.pace(e.cost)
	}
	g.counts[e.class][Admitted]++
	g.overloads[e.class].decided(g.now, false)
	return append(out, Decision{Ticket: e.ticket, Action: Start})
}

// seat adds an entry to the list of seats, which is in the order of their grants.
func (g *Gate) seat(slot int32, granted Time) {
	e := &g.entries[slot]
	e.place, e.granted = inside, granted
	before := g.youngest
	for before != none && g.entries[before].granted > granted {
		before = g.entries[before].prev // walks only for seats that a new leader found
	}
	e.prev, e.next = before, g.oldest
	if before == none {
		g.oldest = slot
	} else {
		e.next = g.entries[before].next
		g.entries[before].next = slot
	}
	if e.next == none {
		g.youngest = slot
	} else {
		g.entries[e.next].prev = slot
	}
	g.taken++
	g.takenOf[e.class]++
	g.workInside[e.class] += e.cost
	g.workInsideAll += e.cost
	if e.apart {
		return
	}
	if g.own.calls == 0 {
		g.quietSince = g.now
	}
	g.own.calls++
	g.own.work += e.cost
	g.own.granted += int64(granted)
}

// unseat frees a seat and removes its entry.
func (g *Gate) unseat(slot int32) {
	e := &g.entries[slot]
	if e.prev == none {
		g.oldest = e.next
	} else {
		g.entries[e.prev].next = e.next
	}
	if e.next == none {
		g.youngest = e.prev
	} else {
		g.entries[e.next].prev = e.prev
	}
	g.taken--
	g.takenOf[e.class]--
	g.workInside[e.class] -= e.cost
	g.workInsideAll -= e.cost
	if e.stall == g.stall && g.stall > 0 {
		g.probes--
	}
	if !e.apart {
		g.own.calls--
		g.own.work -= e.cost
		g.own.granted -= int64(e.granted)
	}
	g.leave(slot)
}

// oldestGrant returns when the oldest call inside has begun, or the present time if there is none.
func (g *Gate) oldestGrant() Time {
	if g.oldest == none {
		return g.now
	}
	return g.entries[g.oldest].granted
}

// calls sums up the calls inside that this gate has started itself and can expect answers to.
type calls struct {
	calls   int
	work    work
	granted int64 // sum of the grant times, modulo 2^64
}

// ages returns the sum of the calls' ages, in ns. Both terms wrap around; their difference, at most SeatsMax times the
// core timeout, does not.
func (c *calls) ages(now Time) int64 { return int64(c.calls)*int64(now) - c.granted }

// stallTimeout returns how long the core may be silent, with calls inside, before it counts as stalled: as long as twenty
// answers take, at least two calls' time and 250 ms, and at most the core timeout. The rule is our own, from simulation.
func (g *Gate) stallTimeout() time.Duration {
	expected := time.Duration(stallAnswers * max(g.estimate.stretch, g.estimate.light) / float64(min(max(g.own.calls, 1), stallCalls)))
	expected += time.Duration(2 * g.estimate.transit) // the core cannot answer a call whose grant is still being committed
	return min(max(stallTimeoutMin, expected), g.coreLimit)
}

// countLost counts the calls that the core, or the network before it, has probably lost: those that have been inside for
// twenty times as long as a debit takes. If there are few seats, such calls would soon hold all of them until the core
// timeout. So they do not count against the limit that the search has found, up to lostSeatsMax.
// countLost returns their number, and when the next call will count as lost, or never.
func (g *Gate) countLost() (lost int, next Time) {
	after := max(stallTimeoutMin, min(time.Duration(lostAfter*g.search.slowness), g.coreLimit))
	for slot := g.oldest; slot != none && lost < lostSeatsMax-g.search.seats; slot = g.entries[slot].next {
		if at := g.entries[slot].granted + after; at > g.now {
			return lost, at
		}
		lost++
	}
	return lost, never
}

// noteAnswer notes a sign of life. Only an answer ends a stall. Calls that reach the core timeout do not; otherwise a
// dead core would be filled to its limit every time.
func (g *Gate) noteAnswer() {
	if g.stalled {
		g.silence.ends(g.now)
	}
	g.quietSince = g.now
	g.stalled = false
}

// silence is the last stall that has ended. How long the calls took that were inside says nothing about the next ones. If
// it counted, a small core would look ten times as slow after two seconds, and nobody would be let in until other calls
// had shown that it is not.
type silence struct {
	until Time // calls that began before then do not count; 0: all do
	sound int  // answers since then that do
}

// ends records a stall. A core that has stalled again after only a few answers is slow, and all calls count.
func (s *silence) ends(now Time) {
	if s.sound >= soundAnswers {
		s.until = now
	}
	s.sound = 0
}

// lateAt returns when a waiting call can no longer be answered in time, because a typical call would end after its
// deadline. While the core is not crowded, or if the call is untimed, only the deadline itself counts.
func (g *Gate) lateAt(e *entry) Time {
	untimed := e.untimed && !g.stalled
	if untimed || !g.crowded(e.class) || g.hasOwnSeat(e.class) {
		return e.deadline
	}
	return e.deadline - time.Duration(g.estimate.typical(e.cost)+g.estimate.transit)
}

func (g *Gate) tooLate(e *entry) bool { return g.now >= g.lateAt(e) }
