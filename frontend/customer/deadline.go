package customer

import (
	"time"

	"netbank/frontend/web"
)

// hasDeadline reports whether the page belongs to a link whose payment can still expire.
func (q *request) hasDeadline() bool { return q.link != "" && q.payment.AwaitsConfirmation() }

// deadline says when the payment expires, or is nil. The time left needs neither the bank's time zone nor the customer's
// clock, and is rounded down. The time of day stays true on a page whose script does not count down.
func (c *Pages) deadline(q *request) *web.Deadline {
	if !q.hasDeadline() {
		return nil
	}
	left := time.Duration(q.payment.Expires-c.Bank.Now()) * time.Millisecond
	at := c.at(q, q.payment.Expires, "15:04:05 MST")
	return &web.Deadline{
		SecondsLeft: int(left / time.Second),
		InMinutes:   c.text(q, "deadline", "Time", at, "Left", c.text(q, "lasting-minutes", "Minutes", "#")),
		InSeconds:   c.text(q, "deadline", "Time", at, "Left", c.text(q, "lasting-seconds", "Seconds", "#")),
		Passed:      c.text(q, "deadline-passed", "Time", at),
	}
}
