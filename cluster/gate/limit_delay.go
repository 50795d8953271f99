package gate

import (
	"iter"
	"math"
	"time"
)

// What counts as a delay, tuned in simulation (bench/sim).
const (
	delayMin   = 500 * time.Millisecond // by which answers must be late; below it, probe windows follow each other quickly enough
	delayProof = 4                      // late answers in a row that can show a delay
	delayEven  = 0.75                   // the least ratio of the shortest to their mean, and of their mean to the oldest call inside
	lostRatio  = 16                     // one in so many calls may be older all the same, since it may be lost

	// A core is distant, and so always late, from this unloaded latency on, unless it needs no more than distantSeatsMin.
	distantFrom     = time.Second
	distantSeatsMin = 32
)

// Constants of delayWindow, tuned in simulation (bench/sim).
const (
	baseAnswers = 8                      // the first answers, which measure the base and are not judged by it
	meanGain    = 1.0 / 32               // of the mean latency
	spreadMax   = 0.3                    // part of the base by which a prompt answer may be longer by chance
	promptSlack = 250 * time.Millisecond // for which a prompt call may also have queued in the core
	overdueCost = 1.5                    // seats; with only one, the window could settle on a queue in the core, and take that for the delay

	collapseCalls = 16               // fewer calls are overdue together by chance
	collapseKeeps = 0.8              // part of the rate that a collapse leaves
	rateDoublesIn = 20 * time.Minute // after that, since the core may only have paused

	// attainableDelays is the budget that a delayed call needs to pass load shedding after the longest wait, in delays.
	attainableDelays = 2.5
)

// delayWindow takes the place of the search while all answers are evenly late. Most calls are then on their way, so the core's
// load is the rate of starts, and not their number. Starts are paced a little below the stated capacity (see pacing.go). A prompt
// answer earns a seat, so the seats double in a round trip, as in TCP's slow start (V. Jacobson, SIGCOMM 1988). A call costs
// seats when it becomes overdue, without waiting for its answer, since a collapsed core sends none.
type delayWindow struct {
	active  bool // answers are late
	applied bool // the limit was last set by the window
	from    Time // since when it is; earlier calls were not paced, and show no collapse

	since    Time    // calls that began earlier earn and lose nothing
	answers  int     // that have measured the following times for which calls hold their seats, in ns
	mean     float64 // moving average
	base     float64 // the lowest mean: the delay without a queue in the core
	shortest float64

	earned float64 // seats
	peak   float64 // the most of them since the last restart

	collapse collapse
}

// collapse is the last time that a delayed core hardly answered any more. The zero value is never.
type collapse struct {
	at        Time
	perSecond float64 // the debits that may start from then on
	overdueAt float64 // the age at which calls were overdue, in ns
}

// seeAnswer shows the window an approved debit. Other calls may have cost the core nothing.
func (g *Gate) seeAnswer(e *entry, elapsed time.Duration) {
	w, x := &g.window, &g.expected
	if e.granted < w.since {
		return
	}
	early := !x.distant() && elapsed < x.latency+max(x.latency, delayMin)
	uneven := !w.active && w.answers == baseAnswers
	if early || uneven {
		*w = delayWindow{since: e.granted, applied: w.applied}
		return
	}
	held := max(g.now-e.granted, min(elapsed, g.coreLimit))
	w.measure(float64(held), x.latency)
	w.active = w.active || g.evenlyLate()
	if !e.overdue {
		w.earned = min(w.earned+1, g.earnable())
		w.peak = max(w.peak, w.earned)
	}
}

// earnable returns the most seats of the window: what its rate needs (Little's law), and some to spare. Without a stated
// capacity, nothing would pace a sudden rush, so seats that no load has used are not believed.
func (g *Gate) earnable() float64 {
	most := g.ceiling.highest()
	if g.ceiling.perSecond == 0 {
		most = g.search.upperBound(most)
	}
	needed := g.startRate()*Time(g.window.overdueAt()).Seconds() + baseAnswers
	return min(needed, float64(most))
}

// expectDelay starts the window of a distant core with the seats that its stated capacity needs. An operator's news outdates
// the last collapse.
func (g *Gate) expectDelay() {
	w := &g.window
	w.active = true
	w.base = max(w.base, float64(g.expected.latency))
	w.earned = g.usablePart() * float64(g.expected.seats)
	w.collapse = collapse{}
}

// measure counts a late answer whose call has held its seat for so many ns. unloaded is the core's unloaded latency.
func (w *delayWindow) measure(held float64, unloaded time.Duration) {
	w.answers++
	if w.answers == 1 || held < w.shortest {
		w.shortest = held
	}
	w.mean += max(meanGain, 1/float64(w.answers)) * (held - w.mean)
	if w.answers <= baseAnswers || w.mean < w.base {
		w.base = max(w.mean, float64(unloaded))
	}
}

// evenlyLate reports whether the late answers show a delay. The calls of a core that is merely slow differ much in length. Its
// first answers can be alike by chance, but longer calls are then still inside.
func (g *Gate) evenlyLate() bool {
	w := &g.window
	if w.answers < delayProof || w.shortest <= delayEven*w.mean {
		return false
	}
	longer := 0
	for range g.olderThan(w.mean / delayEven) {
		longer++
	}
	return longer <= g.shared()/lostRatio
}

// olderThan yields the gate's own calls that have been inside for more than age ns.
func (g *Gate) olderThan(age float64) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		for slot := g.oldest; slot != none && float64(g.now-g.entries[slot].granted) > age; slot = g.entries[slot].next {
			if e := &g.entries[slot]; !e.apart && !yield(e) {
				return
			}
		}
	}
}

// overdueAt returns the age, in ns, from which a call is overdue. Chance may take it as far above the base as the shortest
// answer was below.
func (w *delayWindow) overdueAt() float64 {
	return w.base + min(w.base-w.shortest, spreadMax*w.base) + float64(promptSlack)
}

// followDelay sets the limit while answers are late, and hands it back to the search afterwards.
func (g *Gate) followDelay() limitChange {
	w, s := &g.window, &g.search
	if !w.active {
		return g.endDelay()
	}
	if !w.applied {
		w.applied = true
		w.from = g.now
	}
	if w.answers >= baseAnswers {
		g.judgeOverdue()
	}
	g.expected.due = g.now + expectAgainAfter
	s.slowness = w.base // or countLost would add seats for calls that are only late
	seats := min(int(w.earned)+searchMin, g.ceiling.highest())
	c := limitChange{kind: moveTo, seats: seats, try: seats, reason: limitDelay, window: newWindow}
	if g.expected.distant() {
		c.reason = limitDistant
	}
	return c
}

// endDelay leaves the seats that the same throughput takes at the unloaded latency (Little's law). The others would flood the core.
func (g *Gate) endDelay() limitChange {
	if !g.window.applied {
		return limitChange{}
	}
	g.window.applied = false
	needed := unloadedRoom * float64(g.shared()) * float64(g.expected.latency) / g.search.slowness
	seats := min(max(int(needed), searchStart), g.ceiling.seats)
	return limitChange{kind: moveTo, seats: seats, try: seats, reason: limitDelayEnded, window: discardWindows}
}

// judgeOverdue takes seats for each call that has become overdue. When nine tenths are gone, the window restarts at half of
// its peak or, if hardly any answers come, with no seats and a lower rate.
func (g *Gate) judgeOverdue() {
	w := &g.window
	overdue := 0.0
	for e := range g.olderThan(w.overdueAt()) {
		if !e.overdue && e.granted >= w.since {
			e.overdue = true
			w.earned -= overdueCost
		}
		if e.granted >= w.from {
			overdue++
		}
	}
	if 10*w.earned > w.peak {
		return
	}
	w.earned = w.peak / 2
	if overdue > max(w.peak/2, collapseCalls) {
		g.lowerRate()
		w.earned = 0
	}
	if w.earned < baseAnswers { // Only so few calls may measure a longer base. More would measure their own queue.
		w.earned = 0
		w.answers = 0
	}
	w.peak = w.earned
	w.since = g.now
}

// lowerRate records a collapse. Only the first one shows what the seats have carried. A later one may come while they are still
// few, if the core pauses twice, and would leave next to nothing.
func (g *Gate) lowerRate() {
	w := &g.window
	reached := g.startRate()
	if math.IsInf(w.collapse.rateAfter(g.now, w.shortest), 1) {
		reached = min(reached, (w.peak+searchMin)/Time(w.base).Seconds())
	}
	w.collapse = collapse{at: g.now, perSecond: collapseKeeps * reached, overdueAt: w.overdueAt()}
}

// rateAfter returns how many debits a second may start after a collapse. If even the shortest answer since then would have
// been overdue, it was no collapse, but the delay has grown.
func (c *collapse) rateAfter(now Time, shortest float64) float64 {
	if shortest >= c.overdueAt {
		return math.Inf(1)
	}
	return c.perSecond * math.Exp2(float64(now-c.at)/float64(rateDoublesIn))
}

// Attainable returns the budget for a call that should be answered within objective. It is longer while the core's answers
// are delayed, because refusals would then make no call faster.
func (g *Gate) Attainable(objective time.Duration) time.Duration {
	if !g.window.active {
		return objective
	}
	return max(objective, Time(attainableDelays*max(g.window.base, g.estimate.stretch)))
}
