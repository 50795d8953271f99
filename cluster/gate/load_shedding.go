package gate

import "time"

// Constants of load shedding (the feasibility test), tuned in simulation.
const (
	budgetKept = 0.3 // part of its budget that an offer must have to spare: estimates err, and networks take time
	// The part of its budget that an offer may wait. Customers press the button again after three seconds; if debits
	// waited longer, they would do so before they are served.
	waitPart    = 0.35
	leftoverMin = 0.05 // part of the core's rate that a class is believed to get, however much better classes take

	retryMin  = 250 * time.Millisecond
	retryMax  = 60 * time.Second // the longest RetryAfter
	retryPlan = retryMax         // a plan ends when an operator ends it
)

// RetryMin is the shortest RetryAfter where no rate can tell: in a stall, or if the core or a leader cannot be reached.
const RetryMin = time.Second

// Levels holds, for each class, what a node needs to refuse locally what the gate would refuse anyway. The zero value
// lets everything through to the gate.
type Levels [Classes]Level

// Level is the load shedding state of one class: how full the gate is for it. It contains no pointers and is meant to be
// copied to every node.
type Level struct {
	Shut       Reason        // if not Admitted: offers are refused, with this reason and RetryAfter
	RetryAfter time.Duration // used with Shut
	Spared     uint8         // one bit for each tier to which Shut does not apply: another tier has to give it a place in the full queue
	Tested     bool          // more than half of the seats are taken, so an offer has to be feasible
	Stalled    bool          // the core has stopped answering
	Down       bool          // it has been silent for longer than the core timeout
	Wait       time.Duration // the shortest wait of an offer made now, counting better classes only
	CallTime   time.Duration // time of a slow call of weight 1: the 85th percentile
	Later      time.Duration // the shortest RetryAfter for a refusal caused by overload or, if Stalled, by the stall
	Outage     time.Duration // how long the circuit breaker has been open, or else how long a stalled core has been silent
}

// Refuses reports whether the gate would now refuse an offer of this Level's class. It returns the reason and when
// to try again, or Admitted. It does not allocate. The gate makes the same test with more knowledge, about partners and
// tiers: it may refuse what a Level lets through, but never the reverse.
//
// An offer is feasible if its wait is at most 0.35 of its budget, and if the wait plus a slow call is at most 0.7 of
// it. One call in seven is slower than that. A stricter test would do harm if the core has become slow: it would refuse
// every confirmation, which has a budget of two seconds, and give all seats to debits, which have five. While at most
// half of the seats are taken there is no test, so that a gate with wrong estimates can still learn better ones.
// Nor is there one while a seat is free and the core is as fast as ExpectLimit was told, or its answers are merely delayed,
// or the search is at its lowest limit. A class with a guaranteed share is left to the gate, unless the core is stalled.
//
// A customer who was let in is not tested, and also waits for a core that is down or cannot be reached, unless that has
// already lasted for longer than the budget. The room bounds how many such customers wait, since it calls fewer while they do.
func (l *Level) Refuses(o Offer) (Reason, time.Duration) {
	level := *l
	level.ignoreShortOutage(&o)
	if level.shuts(min(o.Tier, Tiers-1)) {
		return l.Shut, l.RetryAfter
	}
	return level.infeasible(workOf(o.Weight), min(o.Budget, BudgetMax), o.LetIn)
}

// ignoreShortOutage takes the outage out of l if the offer will probably outlast it: half of all faults last less than as
// long again (see RetryAfterFault).
func (l *Level) ignoreShortOutage(o *Offer) {
	if !o.LetIn || o.Budget <= max(l.Outage, letInCallBudget) {
		return
	}
	l.Down = false
	if l.Shut == Breaker {
		l.Shut = Admitted
	}
}

func (l *Level) shuts(tier uint8) bool { return l.Shut != Admitted && l.Spared&(1<<tier) == 0 }

func (l *Level) infeasible(cost work, budget time.Duration, letIn bool) (Reason, time.Duration) {
	if budget <= 0 {
		return TooLate, max(retryMin, l.Later)
	}
	if !l.Tested || letIn && !l.Down {
		return Admitted, 0
	}
	if letIn {
		return Stalled, max(RetryMin, l.Later)
	}
	call := time.Duration(float64(l.CallTime) * cost.weight())
	over := max(l.Wait-time.Duration(waitPart*float64(budget)), l.Wait+call-time.Duration((1-budgetKept)*float64(budget)))
	if over <= 0 {
		return Admitted, 0
	}
	if l.Stalled {
		return Stalled, max(RetryMin, l.Later)
	}
	return TooLate, max(retryIn(over), l.Later)
}

func retryIn(d time.Duration) time.Duration { return min(max(d, retryMin), retryMax) }

// Level returns, for each class, what an offer made now would meet.
func (g *Gate) Level() Levels {
	var ls Levels
	for class := range ls {
		g.fillLevel(&ls[class], Class(class), 0)
		if g.guaranteed(Class(class)) { // only the gate knows whose turn it is
			ls[class].Tested = false
		}
	}
	return ls
}

// fillLevel fills l, which must be zero, with what an offer meets that has the work own of its own class ahead of it. It
// takes a pointer because a Level returned by value is copied before its fields have left the store buffer, which costs
// a sixth of the time of an offer.
func (g *Gate) fillLevel(l *Level, class Class, own work) {
	seatTime := g.seatTime()
	l.Stalled = g.stalled
	l.Wait = g.wait(class, own, seatTime)
	l.Tested = g.crowded(class) && !g.hasOwnSeat(class) && !g.hasRoom() && !g.covered(class)
	l.CallTime = time.Duration(g.estimate.tail*(seatTime-g.estimate.transit) + g.estimate.transit)
	if l.Later = g.overloads[class].later(g.now); g.stalled {
		l.Later = g.again(g.quietSince)
		l.Outage = g.now - g.quietSince
		l.Down = l.Outage > g.coreLimit
	}
	switch {
	case g.closed[class]: // before the breaker, which lets some offers wait
		l.Shut, l.RetryAfter = Plan, retryPlan
	case g.breaker:
		l.Shut, l.RetryAfter = Breaker, g.again(g.breakerSince)
		l.Outage = g.now - g.breakerSince
	case g.queue.length >= g.queueMax && !g.seatFor(class):
		// Nodes shed a class as a whole. So it stays open while one of its waiting tiers is short of places.
		short := g.queue.shortTiers(class)
		if _, found := g.queue.yields(class); !found && short&g.queue.tiers[class] == 0 {
			l.Shut, l.RetryAfter = g.fullFor(class, g.wait(class, g.queue.workOf[class], seatTime))
			l.Spared = short
		}
	}
}

// fullFor returns the refusal for a full queue. In an outage the reason is the outage, since that is why the queue is
// full.
func (g *Gate) fullFor(class Class, wait time.Duration) (Reason, time.Duration) {
	if g.breaker {
		return Breaker, g.again(g.breakerSince)
	}
	if g.stalled {
		return Stalled, g.again(g.quietSince)
	}
	return QueueFull, max(retryIn(wait), g.overloads[class].later(g.now))
}

func (g *Gate) again(since Time) time.Duration { return RetryAfterFault(g.now - since) }

// RetryAfterFault returns when to come back after a fault that has lasted for some time and may end at any time: within
// RetryMin and a minute. In half of all cases it lasts as long again, and in a third twice as long (Gott, Nature 1993).
// Customers do not come back often, so they are told the longer time.
func RetryAfterFault(lasted time.Duration) time.Duration {
	return min(max(2*lasted, RetryMin), retryMax)
}

// wait estimates how long an offer of this class made now would wait for its seat, with the work own of its own class
// ahead of it. It takes the shorter of two times: that work and the work of better classes, at the rate that better
// classes leave over; or that work alone, at the class's guaranteed rate. The caller passes the gate's seatTime, which
// costs a division or two to compute.
func (g *Gate) wait(class Class, own work, seatTime float64) time.Duration {
	ahead, better := own, work(0)
	for c := range class {
		ahead += g.queue.workOf[c]
		better += g.workInside[c]
	}
	if ahead == 0 {
		return 0
	}
	seats := g.estimate.seats // under which seatTime was measured; the search may be trying others now
	if g.stalled {
		seats = float64(g.limit.probing())
	}
	// The time that a unit of work takes to pass through the seats when all are taken.
	perWork := seatTime / (seats * float64(workUnit))
	wait := float64(ahead) * perWork
	if better > 0 {
		wait /= higher(leftoverMin, 1-float64(better)/float64(g.workInsideAll))
	}
	if share := g.shares[class]; share > 0 {
		wait = lower(wait, float64(own)*perWork/share)
	}
	return time.Duration(lower(wait, float64(BudgetMax)))
}

// QueueWait returns how long a confirmation waits for its seat with so many others ahead of it. It returns false while
// the core is silent or cannot be reached.
func (g *Gate) QueueWait(ahead int) (time.Duration, bool) {
	seats := max(g.estimate.seats, 1)
	seats -= min(float64(g.takenOf[Express]), g.shares[Express]*seats) // debits keep their share however many confirmations wait
	wait := float64(max(ahead, 0)) * g.seatTime() / seats
	return time.Duration(lower(wait, float64(BudgetMax))), !g.halted()
}

// seatTime returns how long a unit of work holds its seat, in ns: the time on the way, and the time in the core. The
// latter is the mean of the answers or, if longer, half of the mean age of the calls inside, corrected by their usual
// age. The ages reveal that a core slows down before any answer does.
func (g *Gate) seatTime() float64 {
	if g.own.work == 0 {
		return g.estimate.transit + g.estimate.stretch
	}
	return g.estimate.transit + higher(g.estimate.stretch, agedPart*g.agesInside()/(float64(g.own.work)*higher(g.estimate.age, 1)))
}

// age returns the mean age of the calls inside, in ns per unit of weight.
func (g *Gate) age() float64 { return g.agesInside() / float64(g.own.work) }

// agesInside returns the sum of their ages, in ns for a unit of weight.
func (g *Gate) agesInside() float64 { return float64(g.own.ages(g.now)) * float64(workUnit) }
