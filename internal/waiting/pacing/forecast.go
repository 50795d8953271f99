package pacing

import "time"

// Pace is the expected throughput of the waiting room: how fast its line moves. Rates are in customers called per second,
// without those who have left.
type Pace struct {
	PerSecond float64
	Guessed   bool          // the line has just closed, so this is a guess
	SlowFor   time.Duration // how long PerSecond lasts; 0: for good
	Then      float64       // the rate after that
	// Turns says when places in line will be called, the first ones first. The list ends with the first zero. It is empty
	// if nobody knows who is still there, and then everybody is expected to stay.
	Turns [GroupsMax]Turn
}

// Constants of the range of waiting times that customers are shown.
const (
	rangeNarrow = 10 * time.Second // width of the range at the turn
	rangeGrowth = 2                // seconds of width that each second of waiting adds, up to rangeWide
	rangeWide   = 60 * time.Second // least width for a longer wait
	rangePart   = 0.4              // its width as a part of its middle, if that is more
	rangeBefore = 0.3              // part of the range before the expected turn
	rangeSoon   = 0.05             // part of it before the turn if a slow line recovers now
	guessOff    = 8.0              // factor by which a guessed pace may be too high
	paceMin     = 1e-3             // below one customer in a quarter of an hour no time is shown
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
	if !sound(p.PerSecond) {
		return 0, 0, false
	}
	if p.Guessed {
		worst := guessOff * float64(ahead) / p.PerSecond
		if worst > rangeWide.Seconds() {
			return 0, rangeWide, false
		}
		return 0, leastWidth(durationOf(worst)), true
	}
	wait := p.Expected(ahead)
	if wait > WaitKnownMax {
		return 0, 0, false
	}
	least := leastWidth(wait)
	from, to = rangeOf(wait, least, rangeBefore)
	if soon, late := rangeOf(p.recovered(wait), least, rangeSoon); soon < from {
		from, to = soon, late
	}
	return max(from, 0), to, true
}

// leastWidth narrows the range as the turn comes near, because the core has less time to change.
func leastWidth(wait time.Duration) time.Duration {
	return min(rangeNarrow+rangeGrowth*wait, rangeWide)
}

// rangeOf returns a range of which a given part lies before an expected turn.
func rangeOf(turn, least time.Duration, before float64) (from, to time.Duration) {
	wide := max(least, time.Duration(rangePart/(1-rangePart*(0.5-before))*float64(turn)))
	from = turn - time.Duration(before*float64(wide))
	return from, from + wide
}

// after returns when a number of people will have been called, if calling them begins at a given time from now.
func (p *Pace) after(people float64, from time.Duration) time.Duration {
	begins := from.Seconds()
	ends := begins + people/p.PerSecond
	if slow := p.SlowFor.Seconds(); sound(p.Then) && ends > slow {
		people -= max(slow-begins, 0) * p.PerSecond
		ends = max(begins, slow) + people/p.Then
	}
	return time.Duration(min(ends, 2*WaitKnownMax.Seconds()) * float64(time.Second))
}

// recovered returns how long a wait would be if a slow line became as fast as before now.
func (p *Pace) recovered(wait time.Duration) time.Duration {
	if !sound(p.Then) {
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
	return p.after(float64(ahead-last.Ahead), last.After)
}
