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

// requestCode presses the button that sends a code, and waits for the message.
func (c *customer) requestCode(p *sheet) (sheet, *load.Verdict) {
	if c.phones == nil {
		return sheet{}, verdict(failed("a code by message, in a job without a gateway"))
	}
	sent, stop := c.phones.watch(c.who.phone)
	defer stop()
	next, bad := c.navigate(toMessage, p.action, "csrf", p.csrf)
	if bad != nil || next.step != "code" {
		return next, bad
	}
	if next.kind == oneTime && next.why != "message-down" && next.why != "message-unsent" {
		select {
		case c.texted = <-sent:
			c.step(toPhone, load.Completed)
			return next, nil
		case <-time.After(codePatience):
		case <-c.v.Context().Done():
		}
	}
	c.step(toPhone, load.Abandoned)
	return sheet{}, &load.Verdict{Outcome: load.Abandoned, Reason: reasonNoCode}
}
