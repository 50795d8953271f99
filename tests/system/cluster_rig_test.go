//go:build system

package system

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
	"netbank/tests/programs"
)

// testNode is one node of a cluster under test.
type testNode struct {
	*harness.Node
	*process
	args []string // how it came to the cluster
}

// testCluster is a cluster of real processes behind the addresses of the rig's one bank.
type testCluster struct {
	*rig
	cluster harness.Cluster // without nodes: each request names the one that it is for
	nodes   []*testNode
	only    atomic.Pointer[[]*testNode] // who alone gets customers and partners; nil: all
	lock    sync.Mutex                  // guards changes of nodes, and reads by other goroutines than the test's
	front   atomic.Pointer[[]*testNode] // who gets connections, the leader first
}

// newCluster founds a cluster of three and seeds it.
func newCluster(t *testing.T, customers int) *testCluster {
	t.Helper()
	c := prepareCluster(t, customers)
	c.open(c.addFounders()...)
	return c
}

// addFounders prepares three coordinators that found a cluster, with further flags.
func (c *testCluster) addFounders(more ...string) []*testNode {
	c.t.Helper()
	addr := ports.ForTest(c.t, 12).Addrs
	for i := range 3 {
		c.add(fmt.Sprintf("founder%d", i+1), addr[4*i:4*i+4], append(harness.BootstrapFlags(addr[3], addr[7], addr[11]), more...)...)
	}
	return c.nodes
}

// prepareCluster opens the listeners in front of a cluster, and starts nothing.
func prepareCluster(t *testing.T, customers int) *testCluster {
	t.Helper()
	c := prepareNodes(t, customers)
	c.forward(c.dev.CustomerAddr, func(n *testNode) string { return n.Customer })
	c.forward(c.dev.PartnerAddr, func(n *testNode) string { return n.Partner })
	return c
}

// prepareNodes opens the operator's listener in front of a cluster, and starts nothing.
func prepareNodes(t *testing.T, customers int) *testCluster {
	t.Helper()
	c := &testCluster{rig: prepare(t, customers, "fixed:15ms")}
	c.told.newest = make(map[string]uint32)
	c.cluster = harness.Cluster{Token: c.token, Timeout: callWait}
	c.front.Store(&[]*testNode{})
	c.forward(c.dev.OperatorAddr, func(n *testNode) string { return n.Operator })
	return c
}

// open starts the core and the nodes, and seeds them.
func (c *testCluster) open(nodes ...*testNode) {
	c.t.Helper()
	c.startCore()
	for _, n := range nodes {
		c.launch(n)
	}
	c.awaitReady(nodes...)
	c.bank = nodes[0].process
	c.use()
}

// add prepares a coordinator with four addresses, or three if it runs alone, and does not start it.
func (c *testCluster) add(name string, addr []string, args ...string) *testNode {
	return c.keep(&testNode{Node: harness.NewNode(c.dev.DataDir, name, ops.RoleCoordinator, addr...), args: args})
}

// invite prepares a node that joins with a token for so many starts, and does not start it.
func (c *testCluster) invite(name, role string, uses int, addr []string, more ...string) *testNode {
	c.t.Helper()
	n := harness.NewNode(c.dev.DataDir, name, role, addr...)
	terms := ops.TokenRequest{Role: role, Uses: uses, LifetimeSeconds: 600, Reason: "test"}
	if err := c.cluster.At(c.leader().Node).Invite(c.t.Context(), n, terms); err != nil {
		c.t.Fatal(err)
	}
	return c.keep(&testNode{Node: n, args: append(n.JoinFlags(), more...)})
}

func (c *testCluster) keep(n *testNode) *testNode {
	c.lock.Lock()
	c.nodes = append(c.nodes, n)
	c.lock.Unlock()
	return n
}

func (c *testCluster) launch(n *testNode) {
	c.t.Helper()
	n.process = start(c.t, programs.Lab, n.Log, c.nodeArgs(n)...)
}

func (c *testCluster) nodeArgs(n *testNode) []string {
	return append(c.dev.NodeArgs(n.Node), n.args...)
}

func (c *testCluster) awaitReady(nodes ...*testNode) {
	c.t.Helper()
	for _, n := range nodes {
		c.await(n.Name, func() bool { return c.answers(n.ReadyURL()) }, n.process)
	}
	c.look()
}

// use makes customers, a partner and an audit, as open does with one bank.
func (c *testCluster) use() {
	t := c.t
	t.Helper()
	if err := c.dev.Seed(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.meet()
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Millisecond):
				c.look()
			}
		}
	}()
	t.Cleanup(func() { close(stop); <-stopped })
}

// look finds out who is ready, and who of them leads.
func (c *testCluster) look() {
	var ready []*testNode
	c.lock.Lock()
	nodes := slices.Clone(c.nodes)
	c.lock.Unlock()
	for _, n := range nodes {
		if !c.answers(n.ReadyURL()) {
			continue
		}
		if c.cluster.Leads(context.Background(), n.Node) {
			ready = slices.Insert(ready, 0, n)
			continue
		}
		ready = append(ready, n)
	}
	c.front.Store(&ready)
}

// forward passes connections on to the first node that takes them.
func (c *testCluster) forward(addr string, addrOf func(*testNode) string) {
	c.t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { l.Close() })
	var turn atomic.Uint64
	leaderOnly := addr == c.dev.OperatorAddr
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			nodes := *c.front.Load()
			if only := c.only.Load(); only != nil && !leaderOnly {
				nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *testNode) bool { return !slices.Contains(*only, n) })
			}
			go func() {
				defer in.Close()
				for i := range nodes {
					at := i
					if !leaderOnly { // every node has its share
						at = int((turn.Add(1) + uint64(i)) % uint64(len(nodes)))
					}
					out, err := net.DialTimeout("tcp", addrOf(nodes[at]), time.Second)
					if err != nil {
						continue
					}
					defer out.Close()
					done := make(chan struct{}, 2)
					pass := func(to, from net.Conn) { _, _ = io.Copy(to, from); done <- struct{}{} }
					go pass(out, in)
					go pass(in, out)
					<-done
					return
				}
			}()
		}
	}()
}

// call asks a node's operator's port.
func (c *testCluster) call(n *testNode, method, path string, in, out any) error {
	return c.cluster.At(n.Node).Call(context.Background(), method, path, in, out)
}

func (c *testCluster) members(n *testNode) (ops.Members, error) {
	return c.cluster.Members(context.Background(), n.Node)
}

// leader waits until a node that is ready leads.
func (c *testCluster) leader() *testNode {
	c.t.Helper()
	var leader *testNode
	c.await("a leader", func() bool {
		for _, n := range c.nodes {
			if n.process == nil || n.ended() {
				continue
			}
			if c.cluster.Leads(c.t.Context(), n.Node) && c.answers(n.ReadyURL()) {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

// number gives a node's number in the cluster.
func (c *testCluster) number(n *testNode) uint32 {
	c.t.Helper()
	m, err := c.members(n)
	if err != nil {
		c.t.Fatal(err)
	}
	return m.Self
}

// joins starts a new coordinator with a token, and waits until it has a vote.
func (c *testCluster) joins(name string) *testNode {
	c.t.Helper()
	n := c.invite(name, ops.RoleCoordinator, 1, ports.ForTest(c.t, 4).Addrs)
	c.launch(n)
	c.awaitReady(n)
	c.await(name+"'s vote", func() bool {
		m, err := c.members(n)
		return err == nil && slices.ContainsFunc(m.Nodes, func(one ops.Node) bool { return one.Self && one.Voter })
	}, n.process)
	return n
}

// works starts a new worker with a token.
func (c *testCluster) works(name string, more ...string) *testNode {
	c.t.Helper()
	n := c.invite(name, ops.RoleWorker, 1, ports.ForTest(c.t, 3).Addrs, more...)
	c.launch(n)
	c.awaitReady(n)
	return n
}
