package system

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/banktest"
	"netbank/internal/health"
	"netbank/internal/lab/harness"
)

func openPort(int) bool { return false }

// allReadyFor checks that no node is passed over for a time.
func (c *testCluster) allReadyFor(d time.Duration) {
	c.T.Helper()
	for began := time.Now(); time.Since(began) < d; time.Sleep(500 * time.Millisecond) {
		for _, n := range c.nodes {
			if !c.Answers(n.ReadyURL()) {
				c.T.Fatalf("%s is not ready\n%s", n.Name, n.Tail())
			}
		}
	}
}

// awaitPassedOver checks that a node alone stops being ready in time, and that the leader's status has the cause.
func (c *testCluster) awaitPassedOver(leader, n *testNode, code health.Code) {
	c.T.Helper()
	began := time.Now()
	c.Await(n.Name+" to be passed over", func() bool { return !c.Answers(n.ReadyURL()) }, n.process)
	time.Sleep(time.Second) // for its report, and for balancers
	if took := time.Since(began); took > passedOverWithin {
		c.T.Errorf("%s is passed over after %v", n.Name, took)
	}
	var s ops.Status
	must(c.T, c.call(leader, http.MethodGet, "/api/v1/status", nil, &s))
	number := c.number(n)
	if n == leader {
		number = 0
	}
	if !slices.ContainsFunc(s.Conditions, func(c ops.Condition) bool { return c.Code == code && c.Node == number }) {
		c.T.Errorf("the status lacks %s at %s: %+v", code, n.Name, s.Conditions)
	}
}

func TestOneSickNodeClosesNothing_AStandbyWithoutTheGatewayIsReplaced(t *testing.T) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		b := standbyBank{testCluster: prepareCluster(m, 2)}
		b.OpenGateway()
		addr := m.Addrs(4)
		b.open(b.add("founder", addr, append(harness.BootstrapFlags(addr[3]), "--scale=standby")...))
		b.four = b.addStandby("four")
		b.five = b.addStandby("five")
		b.change("scale out 1 --for 1h --wait 0s")
		b.ready(2*time.Second, b.four)

		b.four.SetFilter(strings.TrimPrefix(b.Dev.Gateway, "http://"), closedPort)
		b.awaitPassedOver(b.leader(), b.four, "node-without-gateway")
		b.ready(time.Second, b.five)

		b.four.SetFilter(strings.TrimPrefix(b.Dev.Gateway, "http://"), openPort)
		b.change("scale out 1 --for 1h --wait 0s")
		b.ready(passedOverWithin, b.four, b.five)

		b.five.SetFilter(strings.TrimPrefix(b.Dev.Gateway, "http://"), closedPort)
		b.ready(passedOverWithin, b.four)
		b.nodes[0].Kill()
		b.Await("the decision to end with its leader", func() bool {
			answer, err := b.HTTP.Get(b.five.ReadyURL() + "?verbose")
			must(m, err)
			defer answer.Body.Close()
			checks, _ := io.ReadAll(answer.Body)
			return strings.Contains(string(checks), "[+]outlier ok")
		})
	})
}
