package pacing

import "time"

// Pace is the expected throughput of the waiting room: how fast its line moves. Rates are in customers called per second,
// without those who have left.
type Pace struct {
	PerSecond float64
	Guessed   bool          // The line has just closed, so PerSecond is a guess.
	SlowFor   time.Duration // How long PerSecond will last; 0 means for good.
	Then      float64       // The rate after SlowFor.
	// Turns says when places in line will be called, the first ones first. The list ends with the first zero. It is empty
	// if nobody knows who is still there, and then everybody is expected to stay.
	Turns [GroupsMax]Turn
}

// Constants of the range of waiting times that customers are shown.
const (
	widthAtTurn = 10 * time.Second // The least width of the range when the turn has come.
	widthGrowth = 2                // Each second of waiting adds so many seconds to the least width, up to widthFar.
	widthFar    = 60 * time.Second // The least width of the range for a long wait.
	widthRatio  = 0.4              // The range is as wide as this part of its middle, if that is more than the least width.

	earlyPart         = 0.3  // The part of the range that lies before the expected turn.
	earlyPartRecovery = 0.05 // The part of the range that lies before the turn if a slow line recovers now.
	guessErrorMax     = 8.0  // A guessed pace may be too high by this factor.

	// WaitKnownMax is the longest wait that is shown. Beyond it, customers are told only that it is longer.
	WaitKnownMax = 24 * time.Hour
)

// Wait returns the range in which a customer's wait will lie, with ahead other customers in front. known is false if
// nobody can say: the line stands still, or it has just closed and the customer is not among the first.
//
// On a steady core, a wait of minutes can be predicted to within some seconds. The range is much wider because the core
// may change while people wait, which nobody can know beforehand. Most of the range lies after the expected turn,
// because a core at its best can only become slower.
//
// The range of a slow line begins with its recovery now. Slowness that lasts longer the longer it has lasted is most
// likely to end soon, so a range of given width contains the turn most often if it begins there.
func (p Pace) Wait(ahead int) (from, to time.Duration, known bool) {
	if !validRate(p.PerSecond) {
		return 0, 0, false
	}
	if p.Guessed {
		worst := guessErrorMax * float64(ahead) / p.PerSecond
		if worst > widthFar.Seconds() {
			return 0, widthFar, false
		}
		return 0, leastWidth(durationOf(worst)), true
	}
	wait := p.Expected(ahead)
	if wait > WaitKnownMax {
		return 0, 0, false
	}
	least := leastWidth(wait)
	from, to = rangeOf(wait, least, earlyPart)
	if soon, late := rangeOf(p.recovered(wait), least, earlyPartRecovery); soon < from {
		from = soon
		to = late
	}
	return max(from, 0), to, true
}

// leastWidth narrows the range as the turn comes near, because the core has less time to change.
func leastWidth(wait time.Duration) time.Duration {
	return min(widthAtTurn+widthGrowth*wait, widthFar)
}

// rangeOf returns a range of which a given part lies before an expected turn.
func rangeOf(turn, least time.Duration, before float64) (from, to time.Duration) {
	width := max(least, time.Duration(widthRatio/(1-widthRatio*(0.5-before))*float64(turn)))
	from = turn - time.Duration(before*float64(width))
	return from, from + width
}

// calledBy returns when a number of people will have been called, if calling them begins at a given time from now.
func (p *Pace) calledBy(people float64, from time.Duration) time.Duration {
	begins := from.Seconds()
	ends := begins + people/p.PerSecond
	if slow := p.SlowFor.Seconds(); validRate(p.Then) && ends > slow {
		people -= max(slow-begins, 0) * p.PerSecond
		ends = max(begins, slow) + people/p.Then
	}
	return time.Duration(min(ends, 2*WaitKnownMax.Seconds()) * float64(time.Second))
}

// recovered returns how long a wait would be if a slow line became as fast as before now.
func (p *Pace) recovered(wait time.Duration) time.Duration {
	if !validRate(p.Then) {
		return wait
	}
	slow := min(wait, p.SlowFor)
	return min(wait, wait-slow+time.Duration(float64(slow)*p.PerSecond/p.Then))
}

// Expected returns how long a customer with ahead others in front will probably wait. It is meaningless unless Wait
// knows a range.
func (p *Pace) Expected(ahead int) time.Duration {
	last := Turn{}
	for _, next := range p.Turns {
		if next.Ahead <= last.Ahead {
			break
		}
		if ahead <= next.Ahead {
			part := float64(ahead-last.Ahead) / float64(next.Ahead-last.Ahead)
			return last.After + time.Duration(part*float64(next.After-last.After))
		}
		last = next
	}
	return p.calledBy(float64(ahead-last.Ahead), last.After)
}
