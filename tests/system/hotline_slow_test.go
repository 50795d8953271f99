//go:build slow

package system

import (
	"strings"
	"testing"

	"netbank/internal/banktest"
)

func TestHotline_FindsAQueuedConfirmationAtEveryNode(t *testing.T) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		c := prepareNodes(m, 3)
		c.forward(c.Dev.PartnerAddr, func(n *testNode) string { return n.Partner })
		c.SetSeats(1)
		c.open(c.addFounders()...)
		worker := c.works("worker1")
		waits := c.queueBehindAnother(worker)
		for _, n := range c.nodes {
			c.operatesAt(n, 0, []string{"why", "--customer", waits.name}, waits.payment, "waits in the queue", "queued (RCVD)", "Do not pay again")
			c.operatesAt(n, 0, []string{"payments", "find", "--order=order-1"}, waits.payment, " queued ")
			page := c.searchBox(n, waits.name)
			for _, want := range []string{waits.payment, "not yet known", "confirmed, in the queue"} {
				if !strings.Contains(page, want) {
					t.Errorf("%s: the page lacks %q:\n%s", n.Name, want, page)
				}
			}
		}
		c.operatesAt(worker, 1, []string{"why", "--customer", c.Demo.Customers[2].Username}, "no payment was found", "may yet be confirmed and charged")
		c.operatesAt(worker, 1, []string{"why", "7KQ2M-X9RZZ"}, "ask the leader")
		c.Faults(`{}`)
		waits.follows(">Paid<")
		if said := c.operatesAt(worker, 0, []string{"payments", "find", "--customer", waits.name}, " settled "); strings.Count(said, waits.payment) != 1 {
			t.Errorf("the payment is not listed once:\n%s", said)
		}
	})
}
