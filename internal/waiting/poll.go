package waiting

import (
	"time"

	"netbank/internal/waiting/pacing"
)

// Bounds of the pause between two polls of a waiting page, before its jitter.
const (
	PollMin = time.Second
	PollMax = 200 * time.Second
)

const (
	// A page sleeps for about a third of its expected wait. So it polls some twenty times however long the line is, and is awake
	// for its turn unless the line becomes twice as fast.
	pollDivisor = 3
	// A page polls at least every refreshGuessed until a wait is announced, and then every refreshKnown for a better one.
	refreshGuessed = 5 * time.Second
	refreshKnown   = time.Minute
	// refreshPerPlace makes a page refresh more rarely far back, so that these polls grow only with the logarithm of the line's length.
	refreshPerPlace = 2 * time.Millisecond
)

// NextPoll returns for how many whole seconds a page sleeps that has ahead places in front of it. jitter is a random number
// from 0 to 1. It moves the pause by up to half, or customers who joined together would wake up in waves.
func NextPoll(p *pacing.Pace, ahead int, jitter float64) time.Duration {
	pause := time.Duration(ahead) * refreshPerPlace
	refresh := refreshKnown
	if p.Guessed {
		refresh = refreshGuessed
	}
	if p.PerSecond > 0 { // otherwise the line stands still, and may go on at any moment
		ifRecovered := p.PerSecond / max(p.PerSecond, p.Then)
		pause = min(max(pause, refresh), time.Duration(ifRecovered*float64(p.Expected(ahead)))/pollDivisor)
	}
	seconds := min(max(pause, PollMin), PollMax).Seconds()*(0.5+jitter) + 0.7
	return max(time.Duration(seconds)*time.Second, PollMin)
}
