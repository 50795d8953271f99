package waiting

import (
	"time"

	"netbank/internal/waiting/pacing"
)

const (
	// AcceptMargin is how much time beyond the forecast must be left until bookBy for a confirmation to be accepted.
	AcceptMargin = time.Minute
	// DeferMargin is the same for a customer who comes in as deferrable, and has yet to sign in and confirm.
	DeferMargin = 5 * time.Minute
)

// MayAccept reports whether the backlog is expected to book a payment whose bookBy is left away.
func MayAccept(f *pacing.Forecast, left time.Duration) bool {
	return f.Wait+AcceptMargin <= left
}

// MayDefer reports whether a customer is deferrable: the payment will be accepted, even if the forecast grows by half.
func MayDefer(f *pacing.Forecast, left time.Duration) bool {
	return (f.Wait+f.Incoming)*3/2+DeferMargin <= left
}

// PartnerBacklog is a partner's part of the backlog.
type PartnerBacklog struct {
	Length         int
	Share          float64       // Its part of the weights of all partners that have a backlog.
	Oldest, Newest time.Duration // The time until the bookBy of these two payments.
}

// MayMiss reports whether the oldest or the newest payment would not be accepted now, with the wait that it has left. Those between
// are not looked at, so that the work does not grow with the backlog.
func (p *PartnerBacklog) MayMiss(room *pacing.Room, f *pacing.Forecast) bool {
	wait := min(room.TimeToBook(float64(p.Length)/p.Share)+f.Stopped, f.Wait)
	return p.Oldest < f.Stopped+AcceptMargin || p.Newest < wait+AcceptMargin
}
