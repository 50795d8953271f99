package people

import (
	"time"

	"netbank/bench/load"
)

// ReasonNoTime is the reason of a customer who was told that there is no time to pay, and went back to the shop.
const ReasonNoTime = "no time to pay"

// ReasonExpired is the reason of a customer whose payment expired.
const ReasonExpired = "expired"

// Admission is the visit of a customer who was let in.
type Admission struct {
	At    time.Time `json:"at"`              // when the first form was shown, by the machine's clock
	Again string    `json:"again,omitempty"` // why the customer had to act again; empty: no need
}

// actedAgain returns Admission.Again for a visit that has ended. Being sent home while reading, at the end of a run, is
// not the bank's fault.
func (c *customer) actedAgain(v load.Verdict) string {
	switch {
	case c.tried[toSignIn] > 1:
		return "retyped the password"
	case v.Reason == ReasonExpired || v.Reason == ReasonNoTime:
		return "expired after typing"
	case c.refused:
		return "refused"
	case c.bounced || c.tried[toSend] > 1:
		return "confirmed again"
	case c.reloaded:
		return "reloaded a page"
	case v.Reason == load.EndedReason && c.sending < 0:
		return ""
	}
	return v.Reason
}
