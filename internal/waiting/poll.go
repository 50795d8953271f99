package waiting

import (
	"time"

	"netbank/cluster/gate"
)

// Bounds of the pause between two polls of a waiting page, before its jitter.
const (
	PollMin = time.Second
	PollMax = 5 * time.Minute
)

const (
	// A page sleeps for a third of its expected wait. So it polls some twenty times however long the line is, and is awake
	// for its turn unless the line becomes three times as fast.
	pollPart  = 3
	guessSlow = 4 // factor by which a line may be faster than was guessed
	// A page looks for news so often: for the first announced wait, and then for a better one.
	refreshGuessed, refreshKnown = 5 * time.Second, time.Minute
	// refreshPerPlace makes that rarer far back, so that these polls grow only with the logarithm of the line's length.
	refreshPerPlace = 2 * time.Millisecond
)

// NextPoll returns for how many whole seconds a page sleeps that has ahead places in front of it. jitter is a random number
// from 0 to 1. Without it, customers who were called in the same moment would all come in the same moment.
func NextPoll(p *gate.Pace, ahead int, jitter float64) time.Duration {
	pause := time.Duration(ahead) * refreshPerPlace
	switch {
	case p.PerSecond <= 0: // the line stands still, and may go on at any moment
	case p.Guessed:
		pause = min(max(pause, refreshGuessed), p.Expected(ahead)/guessSlow/pollPart)
	default:
		ifRecovered := p.PerSecond / max(p.PerSecond, p.Then)
		pause = min(max(pause, refreshKnown), time.Duration(ifRecovered*float64(p.Expected(ahead)))/pollPart)
	}
	seconds := min(max(pause, PollMin), PollMax).Seconds()*(0.85+0.3*jitter) + jitter
	return max(time.Duration(seconds)*time.Second, PollMin)
}
