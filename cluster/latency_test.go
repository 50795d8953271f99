package cluster

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// sites is a bank whose nodes are in different places, with real replicas, in virtual time. The network and the core
// take time; processors and disks take none.
type sites struct {
	t        *testing.T
	core     *fakeCore
	seats    int
	oneWay   time.Duration
	raft     [3]*raftSite
	carriers sync.WaitGroup
	served   sync.WaitGroup

	mu    sync.Mutex
	nodes []*Node // first the coordinators, then the workers; complete before the test begins
	lines []*testLink
}

// coreTakes is how long the core needs for a debit.
const coreTakes = 30 * time.Millisecond

// raftSite is where Raft's connections to a coordinator arrive. It implements raft.StreamLayer and net.Addr.
type raftSite struct {
	s     *sites
	node  int
	conns chan net.Conn
	over  chan struct{}
	once  sync.Once
}

func (l *raftSite) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.over:
		return nil, net.ErrClosed
	}
}

func (l *raftSite) Close() error    { l.once.Do(func() { close(l.over) }); return nil }
func (l *raftSite) Addr() net.Addr  { return l }
func (l *raftSite) Network() string { return "sites" }
func (l *raftSite) String() string  { return strconv.Itoa(l.node) }

func (l *raftSite) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	to, err := strconv.Atoi(string(address))
	if err != nil {
		return nil, err
	}
	near, far := l.s.connect()
	select {
	case l.s.raft[to].conns <- far:
		return near, nil
	case <-l.s.raft[to].over:
		near.Close()
		far.Close()
		return nil, errUnreachable
	}
}

// connect takes two round trips, for the handshakes of TCP and TLS.
func (s *sites) connect() (near, far *delayedConn) {
	time.Sleep(4 * s.oneWay)
	a, b := net.Pipe()
	l := &testLink{near: newDelayedConn(a, &s.carriers), far: newDelayedConn(b, &s.carriers)}
	l.slow(s.oneWay)
	s.mu.Lock()
	s.lines = append(s.lines, l)
	s.mu.Unlock()
	return l.near, l.far
}

// withSites runs a test with three coordinators, two workers and some customers. All nodes are equally far apart, given
// by the round trip.
func withSites(t *testing.T, trip time.Duration, seats int, f func(t *testing.T, s *sites)) {
	var dirs [3]string
	for i := range dirs {
		dirs[i] = t.TempDir()
	}
	synctest.Test(t, func(t *testing.T) {
		s := &sites{t: t, core: newFakeCore(), seats: seats, oneWay: trip / 2}
		s.core.script = func(Debit) script { return script{work: coreTakes} }
		var founders []replica.Founder
		for i := range s.raft {
			s.raft[i] = &raftSite{s: s, node: i, conns: make(chan net.Conn), over: make(chan struct{})}
			founders = append(founders, replica.Founder{Node: journal.NodeID(i + 1), Address: strconv.Itoa(i)})
		}
		defer s.close()
		for i := range dirs {
			s.open(i, replica.Config{Dir: dirs[i], Cluster: "sites", Beginning: replica.Founding, Founders: founders})
		}
		for i := range 2 {
			s.open(len(dirs)+i, replica.Config{})
		}
		populate(t, s.nodes[s.leader()], riggedCustomers)
		time.Sleep(time.Second)
		f(t, s)
	})
}

func (s *sites) open(i int, cfg replica.Config) {
	s.t.Helper()
	cfg.Node, cfg.Logger = journal.NodeID(i+1), quietLogger()
	c := Config{Replica: cfg, Core: s.core, Gate: gate.Config{Limit: s.seats}}
	c.Dial = func(_ context.Context, node journal.NodeID) (net.Conn, error) {
		s.mu.Lock()
		all := s.nodes
		s.mu.Unlock()
		if int(node) > len(all) {
			return nil, errUnreachable // it is still to be started
		}
		near, far := s.connect()
		s.served.Go(func() { _ = all[node-1].Serve(far, journal.NodeID(i+1)) })
		return near, nil
	}
	var n *Node
	var err error
	if i < len(s.raft) {
		// As in cluster/peer.
		c.Replica.Transport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{Stream: s.raft[i], MaxPool: 3, MaxRPCsInFlight: 2, Timeout: 5 * time.Second})
		var self atomic.Pointer[Node]
		c.Leader = func() (journal.NodeID, uint64) {
			if n := self.Load(); n != nil {
				return n.Replica().Leader()
			}
			return 0, 0
		}
		n, err = Open(c)
		self.Store(n)
	} else {
		c.Coordinators = func() []journal.NodeID { return []journal.NodeID{1, 2, 3} }
		n, err = NewWorker(c)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes = append(s.nodes, n)
}

func (s *sites) close() {
	for _, n := range s.nodes {
		n.Close()
	}
	time.Sleep(time.Second) // connections may still be on their way
	s.mu.Lock()
	for _, l := range s.lines {
		l.cut()
	}
	s.mu.Unlock()
	s.served.Wait()
	s.carriers.Wait()
	s.core.ends.Wait()
}

// leader waits until a node leads.
func (s *sites) leader() int {
	for {
		if i := slices.IndexFunc(s.nodes, (*Node).Leading); i >= 0 {
			return i
		}
		time.Sleep(time.Millisecond)
	}
}

// pay lets customers pay at all nodes in turn. It calls each with every confirmation's node, duration and answer.
func (s *sites) pay(perSecond int, during, budget time.Duration, each func(node int, took time.Duration, got Confirmed, err error)) {
	s.t.Helper()
	var mu sync.Mutex
	var all sync.WaitGroup
	for k := range perSecond * int(during/time.Second) {
		time.Sleep(time.Second / time.Duration(perSecond))
		i := k % len(s.nodes)
		all.Go(func() {
			x := order(s.t, s.nodes[i], uint64(k%riggedCustomers+1))
			x.Budget = budget
			time.Sleep(time.Second)
			began := time.Now()
			got, err := s.nodes[i].Confirm(x)
			took := time.Since(began)
			mu.Lock()
			defer mu.Unlock()
			each(i, took, got, err)
		})
	}
	all.Wait()
}
