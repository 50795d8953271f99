//go:build system

package system

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"netbank/bench/ports"
	"netbank/frontend/ops"
)

// A worker is away when a rotation begins, and the leader that began it dies. Nobody is locked out: the next leader
// waits for both.
func TestARotationWaitsForWhoIsAwayAndOutlivesItsLeader(t *testing.T) {
	c := newCluster(t, 500)
	w := c.works("worker1")
	away := c.number(w)
	w.Kill()
	leader := c.leader()
	before := c.status(leader).Cluster.Authority.Fingerprint
	var begun ops.Change
	must(t, c.call(leader, http.MethodPost, "/api/v1/cluster/authority/rotate", ops.RotateRequest{Reason: "test"}, &begun))
	waits := func(n *testNode, numbers ...uint32) {
		t.Helper()
		c.Await("the leader to wait for those who are away", func() bool {
			m, err := c.members(n)
			return err == nil && m.Authority != nil && m.Authority.Rotation == ops.RotationTrust && m.Authority.Fingerprint == before && slices.Equal(m.Authority.Waiting, numbers)
		}, n.process)
	}
	waits(leader, away)
	number := c.number(leader)
	leader.Kill()
	waits(c.leader(), number, away)
	for _, n := range []*testNode{leader, w} {
		c.launch(n)
		c.awaitReady(n)
	}
	c.Await("the end of the rotation", func() bool {
		for _, n := range c.nodes {
			m, err := c.members(n)
			if err != nil || m.Authority == nil || m.Authority.Rotation != "" || m.Authority.Fingerprint == before {
				return false
			}
		}
		return true
	}, w.process)
	w.Kill()
	c.launch(w)
	c.awaitReady(w)
	l := c.startLoad(shoppers)
	c.progress(l, 10)
	l.finish()
	c.Node = c.leader().process
	c.audit()
}

// A worker without a data directory joins at each start, and leaves nothing behind.
func TestAWorkerNeedsNoDisk(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1000)
	w := c.invite("memory", ops.RoleWorker, 2, ports.ForTest(t, 3).Addrs)
	w.Dir = ""
	c.launch(w)
	c.awaitReady(w)
	c.only.Store(&[]*testNode{w})
	first := c.number(w)
	l := c.startLoad(shoppers)
	c.progress(l, 10)
	w.Kill()
	c.launch(w)
	c.awaitReady(w)
	second := c.number(w)
	c.progress(l, 10)
	l.finish()
	if first == second {
		t.Errorf("both lives have number %d", first)
	}
	c.Await("the leader to tell its two lives apart", func() bool {
		m, err := c.members(c.leader())
		if err != nil {
			return false
		}
		ended, goesOn := m.Nodes[first-1], m.Nodes[second-1]
		return ended.State == ops.NodeDown && goesOn.State == ops.NodeUp && goesOn.Ready && goesOn.Core != nil && goesOn.Core.Reachable &&
			goesOn.Operator == "http://"+w.Operator && goesOn.Version != ""
	}, w.process)
	// One that the cluster has given up says so. The partner, who asks for the keys of notifications when the first one
	// comes, needs other nodes.
	c.only.Store(nil)
	var done ops.Change
	must(t, c.call(c.leader(), http.MethodPost, fmt.Sprintf("/api/v1/cluster/nodes/%d/remove", second), ops.NodeRequest{Reason: "test"}, &done))
	c.Await("the worker to say that it was removed", func() bool {
		s := c.status(w)
		return !s.Ready && strings.Contains(strings.Join(s.Advice, " "), "no longer a member")
	}, w.process)
	if _, err := os.Stat(filepath.Join(c.Dev.DataDir, "memory")); err == nil {
		t.Error("it has a directory after all")
	}
	c.Node = c.leader().process
	c.audit()
}

// A machine is replaced, and its disk goes on under another address; then that of the leader. Each time the others can
// do without one of them only if they reach it where it is now.
func TestACoordinatorComesBackAtAnotherAddress(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1000)
	l := c.startLoad(shoppers)
	c.progress(l, 10)
	for _, n := range c.nodes[:2] {
		number := c.number(n)
		if code := n.Stop(t); code != 0 {
			t.Fatalf("%s ended with %d\n%s", n.Name, code, n.Tail())
		}
		n.Peer, n.args = ports.ForTest(t, 1).Addrs[0], nil
		c.launch(n)
		c.awaitReady(n)
		c.Await("the others to know where it is", func() bool {
			for _, other := range c.nodes {
				m, err := c.members(other)
				if err != nil || m.Nodes[number-1].Address != n.Peer {
					return false
				}
			}
			return true
		}, n.process)
		other := c.nodes[2]
		other.Kill()
		c.progress(l, 10)
		c.launch(other)
		c.awaitReady(other)
	}
	l.finish()
	c.Node = c.leader().process
	c.audit()
}
