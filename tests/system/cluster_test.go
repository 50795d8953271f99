//go:build system

package system

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/frontend/ops"
	"netbank/internal/exit"
)

// Three coordinators found a cluster on three empty directories, with one key-encryption key between them. Their
// leaders are killed under load; set NETBANK_LEADER_KILLS for more than the normal run's three.
func TestNothingAcknowledgedIsLost_KillTheLeader(t *testing.T) {
	t.Parallel()
	kills := times(t, "NETBANK_LEADER_KILLS", 3)
	c := newCluster(t, 4000)
	l := c.startLoad(shoppers)
	for range kills {
		c.Node = c.leader().process // whose end must not fail the waiting for progress
		leader := c.leader()
		c.progress(l, 20)
		<-time.After(time.Duration(c.random.IntN(400)) * time.Millisecond) // the random point
		leader.Kill()
		c.progress(l, 20) // by those that are left
		c.launch(leader)
		c.awaitReady(leader)
	}
	c.progress(l, 20)
	l.finish()
	c.Node = c.leader().process
	report := c.audit()
	if report.Settled < 40*kills {
		t.Errorf("only %d payments were settled", report.Settled)
	}
}

// A fourth joins by a token and gets its vote; a dead one is removed and replaced; then all are restarted one after the
// other. Nobody who pays notices more than one repetition.
func TestNodesAreReplacedAndRestartedUnderLoad(t *testing.T) {
	c := newCluster(t, 4000)
	l := c.startLoad(shoppers)
	c.progress(l, 10)
	c.joins("joiner4")
	dead := c.nodes[0]
	if c.leader() == dead {
		dead = c.nodes[1]
	}
	number := c.number(dead)
	dead.Kill()
	c.progress(l, 10)
	var done ops.Change
	must(t, c.call(c.leader(), http.MethodPost, fmt.Sprintf("/api/v1/cluster/nodes/%d/remove", number), ops.NodeRequest{Reason: "its disk is gone"}, &done))
	c.joins("joiner5")
	c.lock.Lock()
	c.nodes = slices.DeleteFunc(c.nodes, func(n *testNode) bool { return n == dead })
	c.lock.Unlock()
	for _, n := range slices.Clone(c.nodes) {
		if code := n.Stop(t); code != 0 {
			t.Errorf("%s ended with %d\n%s", n.Name, code, n.Tail())
		}
		c.progress(l, 5)
		c.launch(n)
		c.awaitReady(n)
	}
	c.progress(l, 20)
	l.finish()
	m, err := c.members(c.leader())
	must(t, err)
	if m.Voters != 4 || slices.ContainsFunc(m.Nodes, func(n ops.Node) bool { return n.Node == number }) {
		t.Errorf("%d voters of %+v", m.Voters, m.Nodes)
	}
	c.Node = c.leader().process
	c.audit()
	// A node that was removed stays out, whatever it remembers.
	c.launch(dead)
	c.Await("the removed node to see that it is alone", func() bool { return !dead.Ended() && c.Answers("http://"+dead.Operator+"/livez") })
	if c.Answers(dead.ReadyURL()) {
		t.Error("a removed node is ready")
	}
}

// A bank that has run as one node for a while goes on as the first of a cluster, with all that it knows.
func TestANodeAloneBecomesACluster(t *testing.T) {
	t.Parallel()
	c := prepareCluster(t, 2000)
	addr := ports.ForTest(t, 4).Addrs
	first := c.add("first", addr[:3])
	c.open(first)
	l := c.startLoad(shoppers)
	c.progress(l, 10)
	if code := first.Stop(t); code != 0 {
		t.Fatalf("it ended with %d\n%s", code, first.Tail())
	}
	first.Peer = addr[3]
	c.launch(first)
	c.awaitReady(first)
	c.joins("second")
	c.joins("third")
	c.progress(l, 10)
	first.Kill()
	c.progress(l, 10)
	c.launch(first)
	c.awaitReady(first)
	l.finish()
	c.Node = c.leader().process
	c.audit()
	first.Stop(t)
	first.Peer = ""
	c.launch(first)
	if code := first.Exit(t, upWait); code != exit.CodeUsage {
		t.Errorf("without --peer-addr a member of a cluster ended with %d\n%s", code, first.Tail())
	}
}

// progress waits until so many more customers were told that they have paid, by whichever nodes there are.
func (c *testCluster) progress(l *load, n int64) {
	c.T.Helper()
	goal := l.settled.Load() + n
	c.Await("progress of the load", func() bool { return l.settled.Load() >= goal }, c.Core)
}
