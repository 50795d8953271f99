package customer

import (
	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/session"
)

// A customer is deferrable if the payment can be booked in time from the backlog. Such a customer needs a sign-in, but not the
// core, and so neither waits for it nor is refused because of it.

// deferrer is a Bank that lets deferrable customers in without a turn.
type deferrer interface {
	Accepts(*journal.Payment) bool
	Deferrable(*journal.Payment) bool
	DeferrableFlowBegan()
}

var _ deferrer = (*cluster.Node)(nil)

func (c *Pages) deferrable(q *request) bool {
	bank, ok := c.Bank.(deferrer)
	return ok && q.link != "" && bank.Deferrable(&q.payment)
}

// goesEarlyAsDeferrable reports whether a deferrable customer comes in without a turn. One who has been called takes that turn,
// or the line would count a no-show.
func (c *Pages) goesEarlyAsDeferrable(q *request, line *cluster.Line, hasTicket bool) bool {
	mayPass := !line.Closed || line.Bypass
	if !mayPass || !c.deferrable(q) {
		return false
	}
	if !line.Closed || !hasTicket {
		return true
	}
	place, _, _ := c.Bank.Place(q.payment.ID, false) // a place that cannot be looked up counts as not called
	return !place.Called
}

// admitDeferrable is admit for a deferrable customer, whom it counts like countVisit.
func (c *Pages) admitDeferrable(q *request) session.Pass {
	pass := c.admit(q)
	if began, ok := c.continuesVisit(q); ok { // the waiting room has planned a seat for it
		pass.Began = began
		return pass
	}
	pass.Deferrable = true
	if c.flows.Take(q.payment.ID[:]) == 0 {
		c.Bank.(deferrer).DeferrableFlowBegan()
		c.countAdmitted(q)
	}
	return pass
}

// refusedFor is Bank.Refused, but ignores a core that is full or away if the request's payment can be accepted.
func (c *Pages) refusedFor(q *request, class gate.Class) (cluster.Refusal, bool) {
	refusal, refused := c.Bank.Refused(class)
	byCore := refused && refusal.Reason != gate.Plan && refusal.Reason != gate.NoLeader
	if bank, ok := c.Bank.(deferrer); ok && byCore && q.link != "" && bank.Accepts(&q.payment) {
		return cluster.Refusal{}, false
	}
	return refusal, refused
}
