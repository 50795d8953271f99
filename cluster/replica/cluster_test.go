package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// quick has the timeouts for clusters in one process: elections take 0.2 to 0.4 s.
var quick = timing{heartbeat: 200 * time.Millisecond, election: 200 * time.Millisecond, lease: 150 * time.Millisecond}

// inVirtualTime runs a test on a clock that stands still while the process is paused or waits for its disk.
// On the real clock, either can end the leader's lease.
func inVirtualTime(t *testing.T, test func(t *testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for messages that nobody waits for
		test(t)
	})
}

// entryLatency lets virtual time pass under load, and lets faults meet entries that are under way.
const entryLatency = 3 * time.Millisecond

// wire is a node's transport in memory, with faults that can be injected.
type wire struct {
	*raft.InmemTransport
	// snapshot is inserted between a snapshot's stream and its receiver. nil means that nothing is.
	snapshot atomic.Pointer[func(io.Reader) io.Reader]
	// entries is called before entries are sent to a node, and may delay them, but not heartbeats. nil means no delay.
	entries atomic.Pointer[func(to raft.ServerID)]
	// answers is called before a node's answer is passed on, and may delay it. nil means no delay.
	answers atomic.Pointer[func(from raft.ServerID)]
	// slow receives the messages that are not heartbeats. nil means that heartbeats wait behind the others.
	slow chan raft.RPC
	beat func(raft.RPC)
	// otherDisk is set when a vote is refused because the voter's directory was replaced. The log may leave that warning out.
	otherDisk atomic.Bool
	// heartbeatsOnly is a node that gets no other messages from this one.
	heartbeatsOnly atomic.Pointer[raft.ServerID]
}

// SetHeartbeatHandler implements raft.Transport.
func (w *wire) SetHeartbeatHandler(handle func(raft.RPC)) { w.beat = handle }

// Consumer implements raft.Transport.
func (w *wire) Consumer() <-chan raft.RPC {
	if w.slow != nil {
		return w.slow
	}
	return w.InmemTransport.Consumer()
}

// sort passes heartbeats on at once, even while the node writes to its disk, as the real transport does.
func (w *wire) sort(stop <-chan struct{}) {
	for {
		select {
		case rpc := <-w.InmemTransport.Consumer():
			if m, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && m.PrevLogEntry == 0 && m.LeaderCommitIndex == 0 && len(m.Entries) == 0 {
				go w.beat(rpc)
				continue
			}
			select {
			case w.slow <- rpc:
			case <-stop:
			}
		case <-stop:
			return
		}
	}
}

func (w *wire) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if args.PrevLogEntry > 0 && w.loses(id) {
		return os.ErrDeadlineExceeded
	}
	if ask := w.entries.Load(); ask != nil && len(args.Entries) > 0 {
		(*ask)(id)
	}
	if len(args.Entries) > 0 {
		time.Sleep(entryLatency)
	}
	err := w.InmemTransport.AppendEntries(id, target, args, resp)
	if hold := w.answers.Load(); hold != nil && err == nil {
		(*hold)(id)
	}
	return err
}

func (w *wire) loses(to raft.ServerID) bool {
	id := w.heartbeatsOnly.Load()
	return id != nil && *id == to
}

func (w *wire) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if w.loses(id) {
		return os.ErrDeadlineExceeded
	}
	return w.InmemTransport.RequestVote(id, target, args, resp)
}

func (w *wire) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	err := w.InmemTransport.RequestPreVote(id, target, args, resp)
	if errors.Is(err, ErrOtherDisk) {
		w.otherDisk.Store(true)
	}
	return err
}

// AppendEntriesPipeline implements raft.Transport. Without it, all entries pass through AppendEntries.
func (w *wire) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (w *wire) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if through := w.snapshot.Load(); through != nil {
		data = (*through)(data)
	}
	return w.InmemTransport.InstallSnapshot(id, target, args, resp, data)
}

// testNode is a node of a test cluster. Its replica is nil while the node is down.
type testNode struct {
	*Replica
	cfg  Config
	log  *lines
	wire *wire
	at   raft.ServerAddress
	seam testHooks
}

// cluster is a network of nodes in one process.
type cluster struct {
	t        testing.TB
	founders []Founder
	cut      map[[2]journal.NodeID]bool // from, to: messages in this direction are lost
	lifelike bool                       // the network has the real one's patience, and no queue for heartbeats

	mu      sync.Mutex
	nodes   map[journal.NodeID]*testNode
	up      map[journal.NodeID]*Replica
	applied map[journal.NodeID][]Applied // index, term and stamp of each entry, since the node's last start
}

func addressOf(node journal.NodeID) string { return fmt.Sprintf("host-%d:7000", node) }

// newCluster prepares founders without starting them.
func newCluster(t testing.TB, founders int) *cluster {
	c := &cluster{t: t, nodes: make(map[journal.NodeID]*testNode), up: make(map[journal.NodeID]*Replica), cut: make(map[[2]journal.NodeID]bool), applied: make(map[journal.NodeID][]Applied)}
	for n := range journal.NodeID(founders) {
		c.founders = append(c.founders, Founder{n + 1, addressOf(n + 1)})
	}
	for _, f := range c.founders {
		c.prepare(f.Node, Founding)
	}
	t.Cleanup(func() {
		for node := range c.nodes {
			c.stop(node)
		}
	})
	return c
}

// newThreeNodes returns a founded cluster of three nodes with a partner in its journal.
func newThreeNodes(t testing.TB) *cluster {
	c := newCluster(t, 3)
	for node := range c.nodes {
		c.open(node)
	}
	propose(t, c.leader().Replica, partner())
	return c
}

func (c *cluster) prepare(node journal.NodeID, beginning Beginning) *testNode {
	cfg, log := testConfig(c.t, c.t.TempDir())
	cfg.Node, cfg.Cluster, cfg.Beginning = node, "test", beginning
	if beginning == Founding {
		cfg.Founders = c.founders
	}
	cfg.OnApplied = func(a Applied) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.applied[node] = append(c.applied[node], Applied{Index: a.Index, Term: a.Term, Stamp: a.Stamp})
	}
	s := &testNode{cfg: cfg, log: log, at: raft.ServerAddress(addressOf(node)), seam: testHooks{timing: quick}}
	c.nodes[node] = s
	return s
}

// open starts a node, and fails the test if it does not open.
func (c *cluster) open(node journal.NodeID) *Replica {
	c.t.Helper()
	r, err := c.tryOpen(node)
	if err != nil {
		c.t.Fatalf("node %d: %v", node, err)
	}
	return r
}

func (c *cluster) tryOpen(node journal.NodeID) (*Replica, error) {
	s := c.nodes[node]
	_, transport := raft.NewInmemTransport(s.at)
	s.wire = &wire{InmemTransport: transport}
	if c.lifelike {
		_, s.wire.InmemTransport = raft.NewInmemTransportWithTimeout(s.at, 5*time.Second)
		s.wire.slow = make(chan raft.RPC)
	}
	s.cfg.Transport = s.wire
	c.mu.Lock()
	c.applied[node] = nil
	c.mu.Unlock()
	r, err := open(s.cfg, s.seam)
	if err != nil {
		return nil, err
	}
	s.Replica = r
	if c.lifelike {
		go s.wire.sort(c.t.Context().Done())
	}
	c.mu.Lock()
	c.up[node] = r
	c.mu.Unlock()
	c.connect()
	return r, nil
}

// running returns the running replicas, for goroutines beside the test.
func (c *cluster) running() []*Replica {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.up))
}

// connect updates the network according to cut.
func (c *cluster) connect() {
	for from, a := range c.nodes {
		for to, b := range c.nodes {
			switch {
			case from == to || a.Replica == nil:
			case b.Replica == nil || c.cut[[2]journal.NodeID{from, to}]:
				a.wire.Disconnect(b.at)
			default:
				a.wire.Connect(b.at, b.wire.InmemTransport)
			}
		}
	}
}

// part cuts a node off in both directions.
func (c *cluster) part(node journal.NodeID) {
	for other := range c.nodes {
		c.cut[[2]journal.NodeID{node, other}], c.cut[[2]journal.NodeID{other, node}] = true, true
	}
	c.connect()
}

func (c *cluster) heal() {
	clear(c.cut)
	c.connect()
}

// stop ends a node like a kill: nothing more is heard of it.
func (c *cluster) stop(node journal.NodeID) {
	c.t.Helper()
	s := c.nodes[node]
	r := s.Replica
	if r == nil {
		return
	}
	s.Replica = nil
	c.mu.Lock()
	delete(c.up, node)
	c.mu.Unlock()
	c.connect()
	s.wire.DisconnectAll()
	if err := r.Close(); err != nil {
		c.t.Errorf("close node %d: %v", node, err)
	}
}

// lose replaces the data directory of a stopped node by an empty one.
func (c *cluster) lose(node journal.NodeID) {
	c.nodes[node].cfg.Dir = c.t.TempDir()
}

// await waits for a condition.
func (c *cluster) await(what string, condition func() bool) {
	c.t.Helper()
	await(c.t, what, condition)
}

func await(t testing.TB, what string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(30 * time.Second)
	for !condition() {
		if time.Now().After(deadline) {
			t.Fatal("after 30 s, still waiting until", what)
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// leader waits until one node leads and has applied its log.
func (c *cluster) leader() (leads *testNode) {
	c.t.Helper()
	c.await("a node leads", func() bool {
		for _, s := range c.nodes {
			if s.Replica == nil {
				continue
			}
			if _, leading := s.Leadership(); !leading {
				continue
			}
			if _, err := s.Barrier(time.Second); err == nil {
				leads = s
				return true
			}
		}
		return false
	})
	return leads
}

// others returns the running nodes except one.
func (c *cluster) others(than *testNode) (others []*testNode) {
	for n := range journal.NodeID(MembersMax) {
		if s := c.nodes[n+1]; s != nil && s != than && s.Replica != nil {
			others = append(others, s)
		}
	}
	return others
}

// same waits until all running nodes have the same state.
func (c *cluster) same() {
	c.t.Helper()
	leader := c.leader()
	for _, s := range c.others(leader) {
		c.await(fmt.Sprintf("node %d has the state of node %d", s.cfg.Node, leader.cfg.Node), func() bool {
			return s.Stats().CommitIndex == leader.Stats().CommitIndex && digest(c.t, s.Replica) == digest(c.t, leader.Replica)
		})
	}
}

// has reports whether a node's state contains a customer.
func has(r *Replica, n uint64) (found bool) {
	r.View(func(m *journal.Machine) { _, found = m.CustomerByID(journal.CustomerID(n)) })
	return found
}

// acknowledge proposes a customer to the leader until it is acknowledged.
func (c *cluster) acknowledge(n uint64) {
	c.t.Helper()
	c.await(fmt.Sprintf("customer %d is acknowledged", n), func() bool {
		outcome, err := c.leader().Propose(encode(c.t, customer(n))).Wait()
		return err == nil && (outcome.Results[0].Verdict == journal.Done || outcome.Results[0].Verdict == journal.Repeated)
	})
}

func short(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

func wantError(t *testing.T, err, want error, says ...string) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%v, want %v", err, want)
		return
	}
	for _, text := range says {
		if !containsText(err.Error(), text) {
			t.Errorf("%q does not say %q", err, text)
		}
	}
}

// emptyLog removes the log of a closed replica.
func emptyLog(t *testing.T, dir string) {
	t.Helper()
	for _, name := range []string{logName, snapshotsName} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
}
