//go:build !race && slow

package system

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/banktest"
)

// A core that hangs keeps its connections, and each node finds out by itself that nobody answers. Customers must see the
// bank's pages, which lead them back to the shop, and not the balancer's: so some node is ready at any time, and
// at last all are. The leader says so, too.
func TestNodesStayReadyWhileTheCoreHangs(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := newCluster(t, 40)
		leader := c.leader()
		c.Faults(`{"freeze":true}`)
		none := 0
		allReady := func() bool {
			ready := 0
			for _, n := range c.nodes {
				if c.Answers(n.ReadyURL()) {
					ready++
				}
			}
			if ready > 0 {
				none = 0
			} else if none++; none == 3 {
				t.Error("no node is ready, although none can reach the core")
			}
			m, err := c.members(leader)
			return err == nil && ready == len(c.nodes) &&
				!slices.ContainsFunc(m.Nodes, func(n ops.Node) bool { return n.Core == nil || n.Core.Reachable || !n.Ready })
		}
		// Await asks less and less often, and would miss a short gap.
		for began := time.Now(); !allReady(); time.Sleep(pollPause) {
			if time.Since(began) > upWait {
				t.Fatalf("the nodes are not ready without a core\n%s", leader.Tail())
			}
		}
	})
}

// A core that answers echoes and no payments can be reached. Every node once said that payments were getting through.
func TestEveryNodeSaysThatTheCoreHasStoppedAnswering(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := newCluster(t, 3000)
		l := c.startLoad(shoppers)
		l.progress(20)
		c.Faults(`{"extraLatencyMillis":60000}`)
		says := func(stopped bool) func() bool {
			return func() bool {
				for _, n := range c.nodes {
					var s ops.Status
					err := c.call(n, http.MethodGet, "/api/v1/status", nil, &s)
					if err != nil || (s.Verdict == "Payments are not getting through") != stopped || !s.Ready {
						return false
					}
				}
				return true
			}
		}
		c.Await("nodes that say it", says(true), c.Node)
		c.Faults("{}")
		c.Await("nodes that say that it is over", says(false), c.Node) // the verdict names the slow answers for a while longer
		l.progress(20)
		l.finish()
		c.audit()
	})
}
