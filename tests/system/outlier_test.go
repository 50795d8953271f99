package system

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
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

func TestOneSickNodeClosesNothing_ANodeWithoutTheRiskEngineIsPassedOver(t *testing.T) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		c := prepareCluster(m, 2)
		var questions atomic.Int64
		engine := c.Serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			questions.Add(1)
			fmt.Fprint(w, `{"result":{"decision":"allow"}}`)
		}))
		c.OpenGateway()
		c.open(c.addFounders("--risk-url", engine, "--risk-silent-max", "CNY=1.00")...)
		mandate, _ := c.link("risk")
		leader, asked := c.leader(), questions.Load()
		impair := func(f banktest.Filter, nodes ...*testNode) {
			for _, n := range nodes {
				n.SetFilter(strings.TrimPrefix(engine, "http://"), f)
			}
		}

		impair(closedPort, c.nodes...)
		c.allReadyFor(passedOverWithin)
		impair(openPort, c.nodes...)
		c.allReadyFor(5 * time.Second)

		impair(closedPort, leader)
		c.awaitPassedOver(leader, leader, "node-without-risk-engine")
		if n := questions.Load() - asked; n > 0 {
			m.Errorf("probes have asked the engine %d questions", n)
		}
		c.ends("ACSC", debitOf(c.NewPartner(c.Demo, ""), mandate, "30.00", "elsewhere"))

		// The decision ends with its leader, and the next one makes it anew.
		next := c.nodes[(slices.Index(c.nodes, leader)+1)%len(c.nodes)]
		c.operatesAt(leader, 0, []string{"cluster", "lead", fmt.Sprint(c.number(next)), "--reason", "test", "--yes"})
		c.awaitReady(c.nodes...)
		c.awaitPassedOver(next, leader, "node-without-risk-engine")

		impair(openPort, leader)
		c.awaitReady(leader)
		c.ends("ACSC", debitOf(c.partnerAt(leader), mandate, "30.00", "back"))
	})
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
