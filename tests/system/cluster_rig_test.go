package system

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
)

// testNode is one node of a cluster under test.
type testNode struct {
	*harness.Node
	*process
	args []string // how it came to the cluster
}

// testCluster is a cluster behind the addresses of the rig's one bank.
type testCluster struct {
	*rig
	cluster harness.Cluster // without nodes: each request names the one that it is for
	nodes   []*testNode
	only    atomic.Pointer[[]*testNode] // who alone gets customers and partners; nil: all
	lock    sync.Mutex                  // guards changes of nodes, and reads by other goroutines than the test's
	front   atomic.Pointer[[]*testNode] // who gets connections, the leader first
}

// newCluster founds a cluster of three and seeds it.
func newCluster(t testing.TB, customers int) *testCluster {
	t.Helper()
	c := prepareCluster(t, customers)
	c.open(c.addFounders()...)
	return c
}

// addFounders prepares three coordinators that found a cluster, with further flags.
func (c *testCluster) addFounders(more ...string) []*testNode {
	c.T.Helper()
	addr := c.T.Addrs(12)
	for i := range 3 {
		c.add(fmt.Sprintf("founder%d", i+1), addr[4*i:4*i+4], append(harness.BootstrapFlags(addr[3], addr[7], addr[11]), more...)...)
	}
	return c.nodes
}

// prepareCluster opens the listeners in front of a cluster, and starts nothing.
func prepareCluster(t testing.TB, customers int) *testCluster {
	t.Helper()
	c := prepareNodes(t, customers)
	c.forward(c.Dev.CustomerAddr, func(n *testNode) string { return n.Customer })
	c.forward(c.Dev.PartnerAddr, func(n *testNode) string { return n.Partner })
	return c
}

// prepareNodes opens the operator's listener in front of a cluster, and starts nothing.
func prepareNodes(t testing.TB, customers int) *testCluster {
	t.Helper()
	c := &testCluster{rig: prepare(t, customers, "fixed:15ms")}
	c.told.newest = make(map[string]uint32)
	c.cluster = harness.Cluster{Token: c.Token, Timeout: callWait, Transport: c.HTTP.Transport}
	c.front.Store(&[]*testNode{})
	c.forward(c.Dev.OperatorAddr, func(n *testNode) string { return n.Operator })
	return c
}

// open starts the core and the nodes, and seeds them.
func (c *testCluster) open(nodes ...*testNode) {
	c.T.Helper()
	c.StartCore()
	for _, n := range nodes {
		c.launch(n)
	}
	c.awaitReady(nodes...)
	c.Node = nodes[0].process
	c.use()
}

// add prepares a coordinator with four addresses, or three if it runs alone, and does not start it.
func (c *testCluster) add(name string, addr []string, args ...string) *testNode {
	return c.keep(&testNode{Node: harness.NewNode(c.Dev.DataDir, name, ops.RoleCoordinator, addr...), args: args})
}

// invite prepares a node that joins with a token for so many starts, and does not start it.
func (c *testCluster) invite(name, role string, uses int, addr []string, more ...string) *testNode {
	c.T.Helper()
	n := harness.NewNode(c.Dev.DataDir, name, role, addr...)
	terms := ops.TokenRequest{Role: role, Uses: uses, LifetimeSeconds: 600, Reason: "test"}
	must(c.T, c.cluster.At(c.leader().Node).Invite(c.T.Context(), n, terms))
	return c.keep(&testNode{Node: n, args: append(n.JoinFlags(), more...)})
}

func (c *testCluster) keep(n *testNode) *testNode {
	c.lock.Lock()
	c.nodes = append(c.nodes, n)
	c.lock.Unlock()
	return n
}

func (c *testCluster) launch(n *testNode) {
	c.T.Helper()
	n.process = c.T.Start(n.Log, c.nodeArgs(n)...)
}

func (c *testCluster) nodeArgs(n *testNode) []string {
	return append(c.Dev.NodeArgs(n.Node), n.args...)
}

func (c *testCluster) awaitReady(nodes ...*testNode) {
	c.T.Helper()
	for _, n := range nodes {
		c.Await(n.Name, func() bool { return c.Answers(n.ReadyURL()) }, n.process)
	}
	c.look()
}

// use makes customers, a partner and an audit, as open does with one bank.
func (c *testCluster) use() {
	t := c.T
	t.Helper()
	c.Seed()
	c.Connect()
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
	before := *c.front.Load()
	// A follower passes the question on with a TLS handshake, so it is asked only when the leader has changed.
	same := len(before) > 0 && c.cluster.Leads(context.Background(), before[0].Node)
	for _, n := range nodes {
		if !c.Answers(n.ReadyURL()) {
			continue
		}
		if same && n == before[0] || !same && c.cluster.Leads(context.Background(), n.Node) {
			ready = slices.Insert(ready, 0, n)
			continue
		}
		ready = append(ready, n)
	}
	c.front.Store(&ready)
}

// forward passes connections on to the first node that takes them.
func (c *testCluster) forward(addr string, addrOf func(*testNode) string) {
	c.T.Helper()
	l, err := c.T.Listen(addr)
	must(c.T, err)
	c.T.Cleanup(func() { l.Close() })
	var turn atomic.Uint64
	leaderOnly := addr == c.Dev.OperatorAddr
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
					out, err := c.T.DialContext(context.Background(), "tcp", addrOf(nodes[at]))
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
	c.T.Helper()
	var leader *testNode
	c.Await("a leader", func() bool {
		for _, n := range c.nodes {
			if n.process == nil || n.Ended() {
				continue
			}
			if c.cluster.Leads(c.T.Context(), n.Node) && c.Answers(n.ReadyURL()) {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

// status is what a node says of itself.
func (c *testCluster) status(n *testNode) (s ops.Status) {
	c.T.Helper()
	must(c.T, c.call(n, http.MethodGet, "/api/v1/status", nil, &s))
	return s
}

// awaitApplied waits until these coordinators have applied what the leader has.
func (c *testCluster) awaitApplied(nodes ...*testNode) {
	c.T.Helper()
	applied := c.status(c.leader()).Applied
	for _, n := range nodes {
		c.Await(n.Name+" to apply the leader's entries", func() bool { return c.status(n).Applied >= applied })
	}
}

// number gives a node's number in the cluster.
func (c *testCluster) number(n *testNode) uint32 {
	c.T.Helper()
	m, err := c.members(n)
	must(c.T, err)
	return m.Self
}

// joins starts a new coordinator with a token, and waits until it has a vote.
func (c *testCluster) joins(name string) *testNode {
	c.T.Helper()
	n := c.invite(name, ops.RoleCoordinator, 1, c.T.Addrs(4))
	c.launch(n)
	c.awaitReady(n)
	c.Await(name+"'s vote", func() bool {
		m, err := c.members(n)
		return err == nil && slices.ContainsFunc(m.Nodes, func(one ops.Node) bool { return one.Self && one.Voter })
	}, n.process)
	return n
}

// works starts a new worker with a token.
func (c *testCluster) works(name string, more ...string) *testNode {
	c.T.Helper()
	n := c.invite(name, ops.RoleWorker, 1, c.T.Addrs(3), more...)
	c.launch(n)
	c.awaitReady(n)
	return n
}

func (c *testCluster) partnerAt(n *testNode) *flow.Partner { return c.NewPartner(c.Demo, n.Partner) }
func (c *testCluster) siteAt(n *testNode) *flow.Site       { return c.NewSite(n.Customer) }

// operatesAt is Operate at one node.
func (c *testCluster) operatesAt(n *testNode, code int, args []string, words ...string) string {
	c.T.Helper()
	return c.OperateAt(n.Operator, c.Dev.OperatorTokenFile(), code, args, words...)
}

// addOperators returns the files with the personal tokens of new operators, by name.
func (c *testCluster) addOperators(at *testNode, names ...string) map[string]string {
	c.T.Helper()
	files := map[string]string{}
	for _, name := range names {
		var added ops.Change
		must(c.T, c.call(at, http.MethodPost, "/api/v1/operators", ops.OperatorRequest{Name: name, Role: "operator", Reason: "test"}, &added))
		files[name] = c.File("token", added.Token)
	}
	return files
}

// awaitForwarding waits until a command that reads gets the leader's answer. A worker is ready before it knows of a new leader.
func (c *testCluster) awaitForwarding(args ...string) {
	c.T.Helper()
	c.Await("an answer of the leader", func() bool {
		said, code := c.T.Netbank(args...)
		return code == 0 && !strings.Contains(said, "may be out of date")
	})
}
