//go:build system

package system

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/frontend/ops"
)

// Invariant RefusedMeansNotCharged: when the core ends under load, customers keep their payments and can confirm them
// later. A payment that was granted and cannot be sent is lost, because its customer must order anew. That may happen
// only to those that were being granted in the moment of the loss, and not again and again while the core is away.
func TestRefusedMeansNotCharged_CoreEndsAndPaymentsAreKept(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3000)
	c.works("worker1")
	c.works("worker2")
	c.hasty = true
	l := c.startLoad(3 * shoppers)
	l.progress(100)
	c.core.Kill()
	time.Sleep(10 * time.Second) // losses that repeat add up in this time
	c.startCore()
	l.progress(40)
	l.finish()
	lost := 0
	for _, n := range c.nodes {
		lost += c.notSent(n)
	}
	t.Logf("%d of %d payments were granted and not sent", lost, l.orders.Load())
	if most := 4 * len(c.nodes); lost > most {
		t.Errorf("%d payments were granted and not sent, want at most %d", lost, most)
	}
	c.audit()
}

// notSent counts the payments that a node was granted and has not sent.
func (c *testCluster) notSent(node *testNode) (n int) {
	c.t.Helper()
	for line := range strings.Lines(string(c.fetch("http://" + node.Operator + "/metrics"))) {
		if _, err := fmt.Sscanf(line, `netbank_core_call_seconds_count{op="debit",word="not-sent"} %d`, &n); err == nil {
			return n
		}
	}
	c.t.Fatalf("the metrics of %s do not count what was not sent", node.Name)
	return 0
}

// A core that hangs keeps its connections, and each node finds out by itself that nobody answers. Customers must see the
// bank's pages, which lead them back to the shop, and not the balancer's: so some node is ready at any time, and
// at last all are. The leader says so, too.
func TestNodesStayReadyWhileTheCoreHangs(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 40)
	leader := c.leader()
	c.faults(`{"freeze":true}`)
	none := 0
	c.await("nodes that are ready without a core", func() bool {
		ready := 0
		for _, n := range c.nodes {
			if c.answers(n.ReadyURL()) {
				ready++
			}
		}
		if ready > 0 {
			none = 0
		} else if none++; none == 3 {
			t.Error("no node is ready, although none can reach the core")
		}
		m, err := c.members(leader)
		return err == nil && ready == len(c.nodes) && !slices.ContainsFunc(m.Nodes, func(n ops.Node) bool { return n.Core == nil || n.Core.Reachable || !n.Ready })
	}, leader.process)
}

// A core that answers echoes and no payments can be reached. Every node once said that payments were getting through.
func TestEveryNodeSaysThatTheCoreHasStoppedAnswering(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3000)
	l := c.startLoad(shoppers)
	l.progress(20)
	c.faults(`{"extraLatencyMillis":60000}`)
	says := func(stopped bool) func() bool {
		return func() bool {
			for _, n := range c.nodes {
				var s ops.Status
				if err := c.call(n, http.MethodGet, "/api/v1/status", nil, &s); err != nil || (s.Verdict == "Payments are not getting through") != stopped || !s.Ready {
					return false
				}
			}
			return true
		}
	}
	c.await("nodes that say it", says(true), c.bank)
	c.faults("{}")
	c.await("nodes that say that it is over", says(false), c.bank) // the verdict names the slow answers for a while longer
	l.progress(20)
	l.finish()
	c.audit()
}
