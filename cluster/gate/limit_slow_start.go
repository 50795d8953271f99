package gate

import "time"

// Constants of slowStart, tuned in simulation (bench/sim).
const (
	promptSlack  = 1.15 // an answer is prompt if its time is within this factor of the shortest
	promptNeeded = 3    // fewer prompt answers show no delay
	promptMost   = 2    // multiple of the calls inside up to which they earn seats
	// attainableDelays is the budget that a delayed call needs to pass load shedding after the longest wait, in delays.
	attainableDelays = 2.5
)

// slowStart doubles the seats in each round trip while all answers are equally late, as TCP does (V. Jacobson, SIGCOMM 1988).
// Probe windows need three round trips for that. In an overloaded core, more calls take longer, which ends the doubling.
type slowStart struct {
	undelayed Time          // when the newest call began that was not late
	shortest  time.Duration // of the calls since then; 0 if none is answered
	inside    int           // calls inside at their first answer
	prompt    int           // their prompt answers, less the others
	seats     int           // that these have earned
	failed    bool          // more calls took longer, or timed out, so they earn none
}

// see counts an approved debit. usual is the unloaded latency.
func (w *slowStart) see(granted Time, elapsed, usual time.Duration, inside int) {
	switch {
	case granted < w.undelayed: // a later call has overtaken it
	case elapsed < usual+delayMin:
		*w = slowStart{undelayed: granted}
	case w.shortest == 0:
		w.shortest = elapsed
		w.inside = inside
	default:
		spread := min(usual, delayMin) // of the work itself; the rest of a long latency is the way
		if float64(max(elapsed, w.shortest)-spread) > promptSlack*float64(min(elapsed, w.shortest)) {
			w.prompt = max(w.prompt-1, 0)
		} else if w.prompt < promptMost*inside {
			w.prompt++
		}
		w.shortest = min(w.shortest, elapsed)
	}
}

// delay returns by how much all answers are late, or 0.
func (w *slowStart) delay() time.Duration {
	if w.prompt < promptNeeded {
		return 0
	}
	return w.shortest
}

// rebase begins anew if a cut has proved a longer delay.
func (w *slowStart) rebase(delay time.Duration) {
	if float64(delay) > delaySlack*float64(w.shortest) {
		*w = slowStart{undelayed: w.undelayed}
	}
}

// floorIfDelayed adds a seat for each prompt answer, up to beyondUse of the stated capacity. The seats from before the delay
// count only as far as prompt answers bear them out.
func (g *Gate) floorIfDelayed() limitChange {
	w, c := &g.search.slowStart, &g.ceiling
	delay := float64(w.delay())
	latency := Time(clamp(g.estimate.stretch, delay, promptSlack*delay))
	most := min(int(beyondUse*c.perSecond*latency.Seconds()), max(c.seats, c.most))
	if most > 0 {
		w.prompt = min(w.prompt, max(most, promptNeeded)) // or an overload would take long to undo them
	}
	if w.failed || g.search.cut.seats > 0 { // more seats would spoil the comparison of a cut
		most = 0
	}
	was := w.seats
	w.seats = min(w.prompt+min(w.prompt, w.inside), most)
	if raise := &g.search.raise; w.seats > c.seats {
		raise.seats = max(raise.seats, w.seats)
	}
	if was > 0 && w.seats == 0 {
		w.failed = w.failed || g.shared() > w.inside
		return limitChange{window: discardWindows} // a queue that was still growing looks like more work done
	}
	return limitChange{kind: floorAt, seats: w.seats, reason: limitDelay}
}

// delay returns the time within which no answer can be expected, or 0 if that is short.
func (g *Gate) delay() time.Duration {
	delay := max(g.search.slowStart.delay(), g.search.delay.length)
	if g.expected.distant() {
		return max(delay, g.expected.latency)
	}
	return delay
}

// Attainable returns the budget for a call that should be answered within objective. It is longer while the core's answers
// are delayed, because refusals would then make no call faster.
func (g *Gate) Attainable(objective time.Duration) time.Duration {
	delay := float64(g.delay())
	if g.search.slowStart.shortest > 0 { // the delay may have grown since
		delay = max(delay, g.estimate.stretch)
	}
	return max(objective, Time(attainableDelays*delay))
}
