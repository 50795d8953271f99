package people

import (
	"time"

	"netbank/bench/load"
)

const (
	// codePatience is how long a customer of a job looks at the phone before giving up.
	codePatience = 90 * time.Second
	reasonNoCode = "got no code"
)

// Gateway is a message provider that a job runs for the bank. Its customers get their codes from there.
type Gateway struct {
	URL       string        `json:"url"`
	Delay     time.Duration `json:"delay"`     // until a message is delivered and its request answered
	PerSecond int           `json:"perSecond"` // further messages in a second get status 429; 0: no limit
}

// requestCode presses a button that sends a code. Other pages may come before the one with its field.
func (c *customer) requestCode(s step, action string, fields ...string) (sheet, *load.Verdict) {
	if c.phones == nil {
		return sheet{}, verdict(failed("a code by message, in a job without a gateway"))
	}
	if c.inbox == nil {
		c.inbox, _ = c.phones.watch(c.who.phone) // ends with the message, or with the customer's next watch
	}
	next, bad := c.navigate(s, action, fields...)
	sent := next.kind == oneTime && next.why != "message-down" && next.why != "message-unsent"
	if bad != nil || next.step != "code" || sent {
		return next, bad
	}
	return sheet{}, c.leaveWithoutCode()
}

// readCode waits for the message, and reports whether it came.
func (c *customer) readCode() bool {
	select {
	case c.texted = <-c.inbox:
		c.inbox = nil
		c.step(toPhone, load.Completed)
		return true
	case <-time.After(codePatience):
	case <-c.v.Context().Done():
	}
	return false
}

func (c *customer) leaveWithoutCode() *load.Verdict {
	c.step(toPhone, load.Abandoned)
	return &load.Verdict{Outcome: load.Abandoned, Reason: reasonNoCode}
}
