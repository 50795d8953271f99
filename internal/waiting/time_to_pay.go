package waiting

import (
	"time"

	"netbank/internal/waiting/pacing"
)

const (
	// TimeToPay is what a customer needs to sign in and confirm.
	TimeToPay = time.Minute
	// Notice is how long a page at the front of the line takes to find that it was called.
	Notice = 2 * time.Second
	// guessHorizon is how far ahead a guessed pace is believed. By then the line may be many times as fast.
	guessHorizon = 30 * time.Second
)

// Slack returns how much longer a customer can wait whose payment expires in left, of a whole lifetime. It sets aside
// TimeToPay, or half of a short lifetime. A customer with negative slack gets no turn.
func Slack(lifetime, left time.Duration) time.Duration { return left - min(TimeToPay, lifetime/2) }

// MayJoin reports whether a customer gets a place behind ahead others. It is stricter than MayStay, so that nearly everybody
// who gets a place also gets the turn, and a slow typist some time to spare: a short wait may double, and a long one grow by a quarter.
func MayJoin(p *pacing.Pace, ahead int, slack time.Duration) bool {
	wait := untilTurn(p, ahead)
	return wait+max(min(wait, TimeToPay), wait/4) <= slack
}

// TooLong reports whether a newcomer behind ahead others would wait for longer than operators allow. 0 allows any wait.
func TooLong(p *pacing.Pace, ahead int, waitMax time.Duration) bool {
	return waitMax > 0 && untilTurn(p, ahead) > waitMax
}

// MayStay reports whether a customer who has not been called yet should go on waiting. If all waited until their slack was
// gone, a line that is too long would call only those who are just about to leave.
func MayStay(p *pacing.Pace, ahead int, slack time.Duration) bool {
	return untilTurn(p, ahead) <= slack
}

// untilTurn returns the wait with which a customer has to reckon.
func untilTurn(p *pacing.Pace, ahead int) time.Duration {
	switch {
	case p.PerSecond <= 0: // the line stands still, and may go on at any moment
		return Notice
	case p.Guessed:
		return min(p.Expected(ahead), guessHorizon) + Notice
	}
	return p.Expected(ahead) + Notice
}
