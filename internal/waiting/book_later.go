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
