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

// Wait is a customer's time in the line, and what came of it.
type Wait struct {
	Came   time.Duration `json:"cameNs"`   // when the customer arrived, since Outcome.Start
	Took   time.Duration `json:"tookNs"`   // from the first waiting page to the first form, or until the customer left; 0: there was no such page
	Stayed time.Duration `json:"stayedNs"` // the whole visit, with the line, reading and typing
	LetIn  bool          `json:"letIn,omitempty"`
	Paid   bool          `json:"paid,omitempty"`
	// Unfinished means that the customer was still in line when the run ended.
	Unfinished bool `json:"unfinished,omitempty"`
}

// traceWait records the Wait of a visit that has ended.
func (c *customer) traceWait(v load.Verdict) {
	w := Wait{Came: c.v.Intended, Took: c.waited, Stayed: c.v.Now() - c.v.Intended, LetIn: c.entered > 0, Paid: c.word == "ACSC"}
	if c.lined > 0 { // the last poll had no answer
		w.Took += c.v.Now() - c.lined
	}
	w.Unfinished = !w.LetIn && v.Reason == load.EndedReason
	c.waits.add(c.v.N, w)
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
