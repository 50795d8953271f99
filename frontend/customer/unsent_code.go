package customer

import (
	"errors"
	"time"

	"netbank/frontend/message"
)

const (
	// gatewayWait is how long a request for a code waits to learn whether the gateway rejects it. The answer may come later,
	// so the page that asks for the code never claims that it was sent.
	gatewayWait = time.Second
	// whyUnsent carries a rejection to the next page, which another node may serve.
	whyUnsent = "message-unsent"
)

// trackingMessenger is a Messenger that knows what has become of messages, as *message.Gateway does.
type trackingMessenger interface {
	Rejected(id string, limit time.Duration) bool
	Skipped(to string)
}

// rejection returns whyUnsent if the gateway has rejected a message from this node, or does so within limit; otherwise "".
func (c *Pages) rejection(id string, limit time.Duration) (why string) {
	if m, ok := c.Messages.(trackingMessenger); ok && m.Rejected(id, limit) {
		return whyUnsent
	}
	return ""
}

// noteRejection has the page that asks for a code show a rejection, also one that came too late for the page's address.
func (c *Pages) noteRejection(q *request, id string) {
	if why := c.rejection(id, 0); why != "" {
		q.QueryArgs().Set("why", why)
	}
}

// countSkipped counts a customer who gets no code because the gateway is down.
func (c *Pages) countSkipped(q *request, notReady error) {
	if m, ok := c.Messages.(trackingMessenger); ok && errors.Is(notReady, message.ErrDown) {
		if to, _, _ := c.Sessions.Contact(q.session.Customer, q.session.Epoch); to != "" {
			m.Skipped(to)
		}
	}
}
