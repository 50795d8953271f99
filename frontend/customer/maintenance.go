package customer

import (
	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// refuseDuringMaintenance refuses a request during a planned outage, before the customer waits or types anything.
func (c *Pages) refuseDuringMaintenance(q *request) bool {
	back := c.backAt()
	if back == 0 {
		return false
	}
	q.polls = back < q.payment.Expires
	c.refuse(q, cluster.Refusal{Reason: gate.Plan, RetryAfter: back.Time().Sub(c.Bank.Now().Time())}, "")
	return true
}

// backAt returns the end of the planned outage that is in progress, or 0 if there is none.
func (c *Pages) backAt() journal.Millis {
	if c.Maintenance == nil {
		return 0
	}
	return c.Maintenance()
}

// maintenanceSentences say when the bank is back, and whether the payment lasts until then.
func (c *Pages) maintenanceSentences(q *request, back journal.Millis) []string {
	const minute = 60_000
	all := []string{c.text(q, "maintenance-until", "Time", c.at(q, back+minute-1, "2006-01-02 15:04 MST"))} // never a time that is too early
	if q.payment.Expires <= back {
		all = append(all, c.text(q, "locked-expires"))
	}
	return all
}
