package cluster

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// testCluster is a bank of three nodes with one log and one core.
type testCluster struct {
	*testNode
	group         *fakeRaft
	members       [3]*member
	nodes         []*Node // first the nodes with a journal, then the workers
	workers       atomic.Int64
	noReads       atomic.Bool        // no lookups are possible
	dials         atomic.Int64       // connections between nodes
	noCore        [5]atomic.Bool     // cannot reach the core
	connections   [5]*fakeConnection // connections to the core
	leaderUnknown [5]atomic.Bool     // does not know who leads
	partitioned   [5]atomic.Bool     // cannot connect or be connected to
	dead          [5]*atomic.Bool    // of the present processes
	reports       [5]atomic.Pointer[[]byte]
	walls         [5]fakeWallClock // each node's clock
	clockWasWrong atomic.Bool      // a clock was wrong, so the journal's time may differ from the test's

	fresh func(i int) *member // a member that has applied nothing

	mu     sync.Mutex
	links  map[*testLink][2]int // open connections: from, to
	sentBy map[journal.PaymentID]int
	// arrivesBy is until when each debit may be on its way, and reversedAt when its first reversal was sent.
	arrivesBy, reversedAt map[journal.PaymentID]time.Time
	// tooLate counts debits that might have been written after send-by.
	tooLate  int
	delay    time.Duration // of new and open lines, in each direction
	served   sync.WaitGroup
	died     sync.WaitGroup
	carriers sync.WaitGroup
}

// nodeCore is the core as one node sees it.
type nodeCore struct {
	*fakeCore
	t    *testCluster
	node int
}

func (s nodeCore) Debit(ctx context.Context, d Debit, sendBefore time.Time) Answer {
	s.t.mu.Lock()
	s.t.sentBy[d.Payment], s.t.arrivesBy[d.Payment] = s.node, sendBefore.Add(CoreLimitDefault)
	s.t.mu.Unlock()
	if s.t.noCore[s.node].Load() {
		return Answer{Word: NotSent, Err: errBroken, Unreachable: true}
	}
	until, cancel := context.WithDeadline(ctx, sendBefore)
	defer cancel()
	if err := s.t.connections[s.node].WaitUp(until); err != nil {
		return Answer{Word: NotSent, Err: err, Unreachable: true}
	}
	s.t.inTime(d.Payment, sendBefore)
	return s.fakeCore.Debit(ctx, d, sendBefore)
}

func (s nodeCore) Refunds() bool { return true }

func (s nodeCore) Refund(ctx context.Context, d Debit, sendBefore time.Time) Answer {
	s.set(func() { s.refunded[d.Payment] = d.Original })
	return s.Debit(ctx, d, sendBefore)
}

// cutOff reports whether the node cannot reach the core.
func (s nodeCore) cutOff() bool {
	return s.t.noCore[s.node].Load() || s.t.connections[s.node].Up() == 0
}

func (s nodeCore) Inquire(ctx context.Context, d Debit) Answer {
	if s.cutOff() {
		return Answer{Word: NotSent, Err: errBroken, Unreachable: true}
	}
	return s.fakeCore.Inquire(ctx, d)
}

func (s nodeCore) Reverse(ctx context.Context, d Debit, repeat bool) Answer {
	s.t.mu.Lock()
	if s.t.reversedAt[d.Payment].IsZero() && !d.Differed { // a debit that differs has arrived
		s.t.reversedAt[d.Payment] = time.Now()
	}
	s.t.mu.Unlock()
	if s.cutOff() {
		return Answer{Word: NotSent, Err: errBroken, Unreachable: true}
	}
	return s.fakeCore.Reverse(ctx, d, repeat)
}

// pingableCore is a core that can be pinged.
type pingableCore struct{ nodeCore }

func (e pingableCore) Ping(context.Context) error { return e.echo() }

func (r *testCluster) coreOf(i int) Core {
	s := nodeCore{r.core, r, i}
	if r.core.echo == nil {
		return s
	}
	return pingableCore{s}
}

// fakeConnection is a node's connection to the core, which a test can break.
type fakeConnection struct {
	mu     sync.Mutex
	up     chan struct{} // closed while the connection is up
	turned chan struct{}
}

func newFakeConnection() *fakeConnection {
	p := &fakeConnection{up: make(chan struct{}), turned: make(chan struct{}, 1)}
	close(p.up)
	return p
}

func (p *fakeConnection) now() chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.up
}

func (p *fakeConnection) Up() int {
	select {
	case <-p.now():
		return 1
	default:
		return 0
	}
}

func (p *fakeConnection) WaitUp(ctx context.Context) error {
	select {
	case <-p.now():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *fakeConnection) Turned() <-chan struct{} { return p.turned }

func (p *fakeConnection) Trouble() string {
	if p.Up() == 0 {
		return "the connection is down"
	}
	return ""
}

// setUp restores the connection or breaks it. It must be the other way round before.
func (p *fakeConnection) setUp(in bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if in {
		close(p.up)
	} else {
		p.up = make(chan struct{})
	}
	select {
	case p.turned <- struct{}{}:
	default:
	}
}

// inTime checks that a debit is written in time (rule 2). All nodes in the tests share one clock, so the grant's stamp
// can be compared with the time until which the executor may send.
func (r *testCluster) inTime(id journal.PaymentID, sendBefore time.Time) {
	if r.clockWasWrong.Load() {
		return
	}
	var p journal.Payment
	r.mu.Lock()
	members := r.members
	r.mu.Unlock()
	for _, m := range members {
		m.View(func(j *journal.Machine) {
			if found, ok := j.Payment(id); ok && found.Granted != 0 {
				p = found
			}
		})
	}
	// Stamps are rounded down to milliseconds twice. A member that has just been started may not have the payment yet.
	if over := sendBefore.UnixMilli() - int64(p.Granted) - SendByDefault.Milliseconds(); p.Granted != 0 && over > 2 {
		r.mu.Lock()
		r.tooLate++
		r.mu.Unlock()
	}
}

// withCluster runs a test in virtual time with a bank of three nodes. The first one leads.
func withCluster(t *testing.T, f func(t *testing.T, r *testCluster)) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t)
		defer r.close()
		r.lead(0)
		f(t, r)
	})
}

// withWorkers is withCluster with two more nodes, which have no journal. All nodes have a cache.
func withWorkers(t *testing.T, f func(t *testing.T, r *testCluster)) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t, func(n *testNode) { n.cfg.CacheEntries = testCacheEntries })
		defer r.close()
		r.addWorkers()
		r.lead(0)
		f(t, r)
	})
}

// addWorkers starts the nodes 4 and 5, without a journal.
func (r *testCluster) addWorkers() {
	for i := len(r.members); i < len(r.dead); i++ {
		r.mu.Lock()
		r.nodes = append(r.nodes, nil)
		r.mu.Unlock()
		r.workers.Add(1)
		r.bootWorker(i)
	}
}

func newTestCluster(t testing.TB, options ...func(*testNode)) *testCluster {
	r := &testCluster{testNode: newTestNode(t), nodes: make([]*Node, 3), group: &fakeRaft{leader: -1, grown: make(chan struct{})}, links: make(map[*testLink][2]int), sentBy: make(map[journal.PaymentID]int)}
	r.arrivesBy, r.reversedAt = make(map[journal.PaymentID]time.Time), make(map[journal.PaymentID]time.Time)
	for _, o := range options {
		o(r.testNode)
	}
	for i := range r.connections {
		r.connections[i] = newFakeConnection()
	}
	r.core.onLate = func(a LateAnswer) {
		r.mu.Lock()
		n := r.nodes[r.sentBy[a.Payment]]
		r.mu.Unlock()
		n.Late(a)
	}
	// Every member starts with what the test node has applied to its disk. Later commands are entries.
	base := slices.Clone(r.puts)
	r.fresh = func(i int) *member {
		m := &member{group: r.group, index: i, latency: time.Millisecond, store: journal.NewMemoryStore()}
		m.machine = journal.New(m.store, journal.DefaultLimits())
		for _, b := range base {
			if _, _, err := m.machine.Apply(0, b, nil, nil); err != nil {
				t.Fatal(err)
			}
		}
		return m
	}
	r.putAlso = func(b *journal.Batch) {
		raw, err := b.MarshalVT()
		if err != nil {
			t.Fatal(err)
		}
		r.group.mu.Lock()
		r.group.add(0, raw)
		at := len(r.group.entries)
		leader := r.group.leader
		r.group.mu.Unlock()
		if leader >= 0 {
			r.members[leader].apply(at)
		}
	}
	for i := range r.nodes {
		r.bootNode(i)
	}
	return r
}

func (r *testCluster) bootWorker(i int) {
	dead := new(atomic.Bool)
	cfg := Config{Replica: replica.Config{Node: journal.NodeID(i + 1)}, Core: r.coreOf(i), Gate: r.testNode.cfg.Gate, Line: r.testNode.cfg.Line, SignIns: r.testNode.cfg.SignIns}
	cfg.Steps = r.testNode.cfg.Steps
	cfg.About, cfg.Connection = r.reportOf(i), r.connections[i]
	cfg.Wall, cfg.CacheEntries = r.walls[i].now, r.testNode.cfg.CacheEntries
	cfg.Drift = r.walls[i].drift
	cfg.Coordinators = func() []journal.NodeID {
		if r.noReads.Load() {
			return nil
		}
		return []journal.NodeID{1, 2, 3}
	}
	cfg.Dial = func(_ context.Context, node journal.NodeID) (net.Conn, error) {
		if dead.Load() {
			return nil, errUnreachable
		}
		return r.dial(i, int(node)-1)
	}
	n, err := NewWorker(cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	r.mu.Lock()
	r.nodes[i], r.dead[i] = n, dead
	r.mu.Unlock()
}

func (r *testCluster) bootNode(i int) {
	if i >= len(r.members) {
		r.bootWorker(i)
		return
	}
	dead := new(atomic.Bool)
	member := r.fresh(i)
	r.mu.Lock()
	r.dead[i], r.members[i] = dead, member
	r.mu.Unlock()
	cfg := Config{Replica: replica.Config{Node: journal.NodeID(i + 1)}, Core: r.coreOf(i), Gate: r.testNode.cfg.Gate, Line: r.testNode.cfg.Line, SignIns: r.testNode.cfg.SignIns}
	cfg.Steps = r.testNode.cfg.Steps
	cfg.About, cfg.Connection = r.reportOf(i), r.connections[i]
	cfg.Wall, cfg.CacheEntries = r.walls[i].now, r.testNode.cfg.CacheEntries
	cfg.Drift = r.walls[i].drift
	cfg.BookLater = r.testNode.cfg.BookLater
	cfg.previousVersion = r.testNode.cfg.previousVersion
	member.handOver = func(to journal.NodeID) { r.elect(int(to) - 1) }
	cfg.Leader = func() (journal.NodeID, uint64) {
		if r.leaderUnknown[i].Load() || dead.Load() {
			return 0, 0
		}
		r.group.mu.Lock()
		defer r.group.mu.Unlock()
		return journal.NodeID(r.group.leader + 1), r.group.term
	}
	cfg.Dial = func(_ context.Context, node journal.NodeID) (net.Conn, error) {
		if dead.Load() {
			return nil, errUnreachable
		}
		return r.dial(i, int(node)-1)
	}
	cfg.Members = func() (all []journal.NodeID) {
		for i := range 3 + r.workers.Load() {
			all = append(all, journal.NodeID(i+1))
		}
		return all
	}
	n, err := open(cfg, func(c replica.Config) (Log, error) {
		member.start(c.OnApplied, c.OnInstalled)
		return member, nil
	})
	if err != nil {
		r.t.Fatal(err)
	}
	r.mu.Lock()
	r.nodes[i] = n
	r.mu.Unlock()
}

func (r *testCluster) reportOf(i int) func() []byte {
	return func() []byte {
		if text := r.reports[i].Load(); text != nil {
			return *text
		}
		return nil
	}
}

func (r *testCluster) setReport(i int, text string) {
	about := []byte(text)
	r.reports[i].Store(&about)
}

var errUnreachable = errors.New("test cluster: no route to that node")

func (r *testCluster) dial(from, to int) (net.Conn, error) {
	r.mu.Lock()
	n, dead := r.nodes[to], r.dead[to]
	r.mu.Unlock()
	if n == nil || dead.Load() || r.partitioned[to].Load() || r.partitioned[from].Load() {
		return nil, errUnreachable
	}
	r.dials.Add(1)
	near, far := net.Pipe()
	l := &testLink{near: newDelayedConn(near, &r.carriers), far: newDelayedConn(far, &r.carriers)}
	r.mu.Lock()
	l.slow(r.delay)
	r.links[l] = [2]int{from, to}
	r.mu.Unlock()
	r.served.Go(func() {
		_ = n.Serve(l.far, journal.NodeID(from+1))
		r.mu.Lock()
		delete(r.links, l)
		r.mu.Unlock()
	})
	return l.near, nil
}

// each calls f with the open connections of a node.
func (r *testCluster) each(node int, f func(l *testLink)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for l, ends := range r.links {
		if ends[0] == node || ends[1] == node {
			f(l)
		}
	}
}

// cut breaks the connections of a node.
func (r *testCluster) cut(node int) { r.each(node, (*testLink).cut) }

// lead makes a node the leader, and waits until it may grant and the others have streams to it.
func (r *testCluster) lead(i int) {
	r.t.Helper()
	r.elect(i)
	for range 5000 {
		r.group.mu.Lock() // a leader may hand over later
		term := r.group.term
		r.group.mu.Unlock()
		ready := r.nodes[i].Leading()
		for j, n := range r.nodes {
			ready = ready && (j == i || r.dead[j].Load() || r.partitioned[j].Load() || r.leaderUnknown[j].Load() || n.linkTerm.Load() == term && n.Joined())
		}
		if ready {
			return
		}
		time.Sleep(time.Millisecond)
	}
	r.t.Fatalf("node %d does not lead after 5 s", i+1)
}

// elect makes a node the leader, and the previous leader notices this.
func (r *testCluster) elect(i int) {
	for j, m := range r.members {
		if j != i {
			m.depose(vanishes)
		}
	}
	r.members[i].depose(vanishes)
	r.group.elect(r.members[i])
}

// kill ends a node's process without warning. Its calls inside the core continue, but what it sends is lost.
func (r *testCluster) kill(i int) {
	n := r.nodes[i]
	r.dead[i].Store(true)
	r.cut(i)
	if i < len(r.members) {
		r.members[i].depose(vanishes)
		r.members[i].mu.Lock()
		r.members[i].told = nil
		r.members[i].mu.Unlock()
	}
	r.died.Go(func() { n.Close() })
}

// quit shuts a node down in an orderly way.
func (r *testCluster) quit(i int) {
	n := r.nodes[i]
	n.Close()
	r.dead[i].Store(true)
	r.cut(i)
}

// leading returns the index of the member that the others follow, or -1.
func (r *testCluster) leading() int {
	r.group.mu.Lock()
	defer r.group.mu.Unlock()
	return r.group.leader
}

func (r *testCluster) close() {
	for i, n := range r.nodes {
		if !r.dead[i].Load() {
			n.Close()
		}
	}
	r.died.Wait()
	r.served.Wait()
	r.carriers.Wait()
	r.core.ends.Wait()
	for id, at := range r.reversedAt {
		if by := r.arrivesBy[id]; at.Before(by) {
			r.t.Errorf("rule 2: payment %v was reversed when its debit could be on its way for another %v", id, by.Sub(at))
		}
	}
	if r.tooLate > 0 {
		r.t.Errorf("rule 2: %d debits might have been written later than %v after their grants", r.tooLate, SendByDefault)
	}
}

// state returns a payment's state according to the member that has applied the most entries.
func (r *testCluster) state(x Confirmation) journal.State {
	best := r.members[0]
	for _, m := range r.members {
		if m.Stats().AppliedIndex > best.Stats().AppliedIndex {
			best = m
		}
	}
	var p journal.Payment
	best.View(func(m *journal.Machine) { p, _ = m.Payment(x.Payment) })
	return p.State
}

func (r *testCluster) is(x Confirmation, state journal.State, moved int) {
	r.t.Helper()
	if got := r.state(x); got != state {
		r.t.Errorf("the payment is %v, want %v", got, state)
	}
	if got := r.core.moved(x.Payment); got != moved {
		r.t.Errorf("the core has moved the money %d times, want %d", got, moved)
	}
}

// order creates a payment and waits until every living node knows it.
func (r *testCluster) order() Confirmation {
	r.t.Helper()
	x := r.create()
	time.Sleep(10 * time.Millisecond)
	return x
}

func (r *testCluster) confirmAt(i int, x Confirmation) Confirmed {
	r.t.Helper()
	got, err := r.nodes[i].Confirm(x)
	if err != nil {
		r.t.Errorf("confirm at node %d: %v (%v)", i+1, err, got.Payment.State)
	}
	return got
}

// testLink is a connection whose two directions a test delays, or cuts.
type testLink struct{ near, far *delayedConn }

func (l *testLink) slow(d time.Duration) { l.near.delay.Store(int64(d)); l.far.delay.Store(int64(d)) }
func (l *testLink) cut()                 { l.near.Close(); l.far.Close() }

// delayedConn is a net.Conn whose writes arrive some time later, in order.
type delayedConn struct {
	net.Conn
	delay atomic.Int64
	mu    sync.Mutex
	queue []delayedWrite
	wake  chan struct{}
	gone  chan struct{}
	once  sync.Once
}

type delayedWrite struct {
	bytes []byte
	due   time.Time
}

func newDelayedConn(c net.Conn, carriers *sync.WaitGroup) *delayedConn {
	s := &delayedConn{Conn: c, wake: make(chan struct{}, 1), gone: make(chan struct{})}
	carriers.Go(s.carry)
	return s
}

func (s *delayedConn) Write(b []byte) (int, error) {
	select {
	case <-s.gone:
		return 0, net.ErrClosed
	default:
	}
	s.mu.Lock()
	s.queue = append(s.queue, delayedWrite{append([]byte(nil), b...), time.Now().Add(time.Duration(s.delay.Load()))})
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
	return len(b), nil
}

func (s *delayedConn) SetWriteDeadline(time.Time) error { return nil }

func (s *delayedConn) Close() error {
	s.once.Do(func() { close(s.gone) })
	return s.Conn.Close()
}

func (s *delayedConn) carry() {
	for {
		select {
		case <-s.wake:
		case <-s.gone:
			return
		}
		for {
			s.mu.Lock()
			if len(s.queue) == 0 {
				s.mu.Unlock()
				break
			}
			next := s.queue[0]
			s.queue = s.queue[1:]
			s.mu.Unlock()
			time.Sleep(time.Until(next.due))
			if _, err := s.Conn.Write(next.bytes); err != nil {
				s.Close()
				return
			}
		}
	}
}
