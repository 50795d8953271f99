//go:build slow

package system

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netbank/internal/banktest"
)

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
