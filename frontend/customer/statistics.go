package customer

import (
	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/internal/refusals"
)

// RefusalCounter is a Bank that keeps statistics of refusals.
type RefusalCounter = refusals.Counter

var _ RefusalCounter = (*cluster.Node)(nil)

// SignInsRefused returns how many passwords were not checked, for lack of time or because of their address, whether they
// belonged to a payment or not.
func (c *Pages) SignInsRefused() uint64 { return c.signInsRefused.Load() }

// countInStatistics counts a refusal in the bank's statistics, if it has kept a customer from paying. code is one of
// RefusalCodes.
func (c *Pages) countInStatistics(q *request, code string) {
	refusal := refusals.OfGate(code)
	switch code {
	case CodeRate: // the client's own haste
		return
	case CodeAddress: // the client's own wrong passwords
		c.signInsRefused.Add(1)
		return
	case CodeBusy:
		c.signInsRefused.Add(1)
		refusal = journal.RefusedSignIn
	case CodeUnseen, CodeUnchecked:
		refusal = journal.RefusedUnavailable
	}
	counter, ok := c.Bank.(RefusalCounter)
	switch p := &q.payment; {
	case !ok:
	case q.link == "" && q.linked != journal.PaymentID{}: // the link is genuine, but its payment cannot be looked up
		counter.CountRefusal(0, journal.KindRedirect, refusal, q.linked)
	case q.link != "" && p.Kind == journal.KindRedirect && p.State == journal.StateReceived:
		counter.CountRefusal(p.Partner, p.Kind, refusal, p.ID)
	}
}
