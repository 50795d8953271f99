package system

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/internal/banktest"
)

// queueBehindAnother has customer 1 confirm at a node while the only seat is taken for the next seconds.
func (c *testCluster) queueBehindAnother(at *testNode) *queuer {
	first := c.toCode(0, at)
	waits := c.toCode(1, at)
	c.Faults(`{"extraLatencyMillis":9000}`)
	first.sendsCode()
	waits.sendsCode()
	waits.reads("Your payment is in the queue")
	return waits
}

// searchBox returns the page Support of a node, after an operator has searched there for a text.
func (c *testCluster) searchBox(n *testNode, text string) string {
	c.T.Helper()
	token, err := os.ReadFile(c.Demo.Path(c.Demo.Operator.TokenFile))
	must(c.T, err)
	page, err := c.Client(strings.TrimSpace(string(token))).Send(c.T.Context(), http.MethodGet, "http://"+n.Operator+"/support?q="+text, "", nil)
	must(c.T, err)
	return string(page)
}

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

func TestRefusedMeansNotCharged_TheHotlinePromisesNothingWithoutALeader(t *testing.T) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		c := prepareNodes(m, 3)
		c.forward(c.Dev.PartnerAddr, func(n *testNode) string { return n.Partner })
		c.SetSeats(1)
		c.open(c.addFounders()...)
		leader := c.leader()
		followers := slices.DeleteFunc(slices.Clone(c.nodes), func(n *testNode) bool { return n == leader })
		left := followers[0]
		waits := c.queueBehindAnother(left)
		c.only.Store(&[]*testNode{})
		leader.Kill()
		followers[1].Kill()
		time.Sleep(5 * time.Second)
		c.operatesAt(left, 75, []string{"why", "--customer", waits.name}, "no quorum")
		if said := c.operatesAt(left, 0, []string{"why", waits.payment}, "it is not known whether"); strings.Contains(said, "othing was charged") {
			t.Errorf("without a leader:\n%s", said)
		}
		if page := c.searchBox(left, waits.payment); !strings.Contains(page, "not yet known") || strings.Contains(page, "not charged") {
			t.Errorf("without a leader:\n%s", page)
		}
	})
}
