package customer

import (
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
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
	case q.link != "" && p.Kind == journal.KindRedirect && p.AwaitsConfirmation():
		counter.CountRefusal(p.Partner, p.Kind, refusal, p.ID)
	}
}

// Admitted returns how many customers were let in with a session, and how many without. Those who went past a closed line
// because of their way of signing in do not count.
func (c *Pages) Admitted() (withSession, withoutSession uint64) {
	return c.withSession.Load(), c.withoutSession.Load()
}

// Departures returns how many customers were sent to the identity provider.
func (c *Pages) Departures() uint64 { return c.departures.Load() }

func (c *Pages) countAdmitted(q *request) {
	// The waiting page does not open the session. The leader counts passkeys itself.
	if _, err := c.openSession(q); err == nil && !q.byPasskey {
		c.withSession.Add(1)
	} else {
		c.withoutSession.Add(1)
	}
	c.countWaitAtOpenLine(q)
}

// countWaitBudget is how long a customer may be kept for the sake of the statistics.
const countWaitBudget = time.Second

// countWaitAtOpenLine tells the journal of a wait that has ended because the line has opened. It learns of the others from their turns.
func (c *Pages) countWaitAtOpenLine(q *request) {
	ticket, has := c.pass(q)
	if !has || ticket.In || c.Bank.Line().Closed {
		return
	}
	id := q.payment.ID
	enter := &command.Command_Enter{Enter: &command.Enter{PaymentId: id[:]}}
	_, _ = c.Bank.Submit(&journal.Command{Body: enter}, time.Now().Add(countWaitBudget)) // the customer is let in all the same
}
