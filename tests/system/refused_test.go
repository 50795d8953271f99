//go:build system

package system

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"netbank/bench/audit"
)

// Invariant RefusedMeansNotCharged: with two seats, a slow core and no line most are turned away, and each of them was not
// charged.
func TestRefusedMeansNotCharged_FullGate(t *testing.T) {
	t.Parallel()
	r := prepare(t, 2000, "fixed:400ms")
	r.SetSeats(2) // so that confirmations are refused
	r.Dev.NoLine = true
	r.Open()
	// More payments are confirmed at once than can be answered in time.
	l := r.startLoad(4 * shoppers)
	r.Await("refusals", func() bool { return l.refused.Load() >= 40 && l.settled.Load() >= 10 }, r.Node, r.Core)
	l.finish()
	report := r.audit()
	refused := 0
	for _, one := range r.told.all() {
		if one.Status == audit.Refused {
			refused++
		}
	}
	if refused == 0 {
		t.Error("nobody was refused for good: the gate was not full")
	}
	t.Logf("%d customers were refused for good, %d payments were settled", refused, report.Settled)
}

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
	c.Core.Kill()
	time.Sleep(10 * time.Second) // losses that repeat add up in this time
	c.StartCore()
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
	c.T.Helper()
	for line := range strings.Lines(string(c.fetch("http://" + node.Operator + "/metrics"))) {
		if _, err := fmt.Sscanf(line, `netbank_core_call_seconds_count{op="debit",word="not-sent"} %d`, &n); err == nil {
			return n
		}
	}
	c.T.Fatalf("the metrics of %s do not count what was not sent", node.Name)
	return 0
}
