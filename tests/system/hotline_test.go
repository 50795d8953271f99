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
