package gate

import "time"

// Constants of answerDelay, tuned in simulation (bench/sim).
const (
	delayMin     = 500 * time.Millisecond // below it, probe windows follow each other quickly enough
	delayUnusual = 2                      // multiple of the unloaded latency from which a call counts as delayed
	// So many answers in less than two thirds of the delay show that it has ended. Each other answer lets earlyKept of them count
	// on, so that occasional ones do not add up.
	earlyAnswers = 5
	earlyKept    = 0.9
	delaySlack   = 1.3 // calls that take up to this multiple of the delay have not been slowed down by load
)

// answerDelay is a long time within which no call is answered. For so long, the search cannot see what a limit does.
//
// When a delay ends, the seats of the calls on their way pass to calls inside the core. A probe window would not show that:
// by its end, calls take as long as before, now because the core is overloaded. Only the first answers are early.
type answerDelay struct {
	usual     time.Duration // the core's unloaded latency, or 0 if that is unknown
	length    time.Duration // of the shortest call in the last sample; 0 if that shows no delay
	early     float64       // answers since then
	earlyTime float64       // that they took together, in ns
}

// shownBy reports whether the shortest call of a probe window was delayed.
func (d *answerDelay) shownBy(t *probeWindow) bool {
	if d.usual >= distantFrom {
		return t.shortest >= d.usual*2/3
	}
	return t.shortest >= max(delayMin, delayUnusual*d.usual)
}

// calibrate takes the delay from a probe window that was measured.
func (d *answerDelay) calibrate(t *probeWindow) {
	*d = answerDelay{usual: d.usual}
	if d.shownBy(t) {
		d.length = t.shortest
	}
}

// see counts an answer.
func (d *answerDelay) see(elapsed time.Duration) {
	if elapsed < d.length*2/3 {
		d.early++
		d.earlyTime += float64(elapsed)
		return
	}
	d.early *= earlyKept
	d.earlyTime *= earlyKept
}

// explains reports whether a call's time, in ns, is hardly more than the delay.
func (d *answerDelay) explains(callTime float64) bool { return callTime < delaySlack*float64(d.length) }

func (d *answerDelay) ended() bool { return d.early >= earlyAnswers }

// restartAfterDelay begins the search anew after a delay, with the seats that the same throughput takes now (Little's law).
func (s *limitSearch) restartAfterDelay(ceiling *ceilings) limitChange {
	if !s.delay.ended() {
		return limitChange{}
	}
	latency := time.Duration(s.delay.earlyTime / s.delay.early)
	seats := int(time.Duration(s.best) * latency / s.delay.length)
	return restart(max(seats, min(s.best, searchStart)), ceiling.seats, latency, limitDelayEnded)
}
