package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// fakeRaft is a Raft group for tests: one log, of which each member has applied a part. The test decides who leads.
type fakeRaft struct {
	mu      sync.Mutex
	entries []fakeRaftEntry
	grown   chan struct{} // closed and replaced at each new entry
	term    uint64
	leader  int // index of the member that the others follow; -1: none
	// barrier is the term of the last barrier. A barrier is an entry itself, so no entry of an earlier term can follow
	// it.
	barrier uint64
}

type fakeRaftEntry struct {
	term  uint64
	bytes []byte
	at    time.Time // when it was appended
}

// add appends an entry, and wakes the followers. The caller holds mu.
func (g *fakeRaft) add(term uint64, entry []byte) {
	g.entries = append(g.entries, fakeRaftEntry{term, entry, time.Now()})
	close(g.grown)
	g.grown = make(chan struct{})
}

// end returns the number of entries, and a channel that is closed when there are more.
func (g *fakeRaft) end() (entries int, grown <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.entries), g.grown
}

// member is one node's Log, backed by a group.
type member struct {
	group   *fakeRaft
	index   int
	latency time.Duration
	started time.Time
	changed chan bool
	work    chan *fakeFuture
	quit    chan struct{}
	ended   sync.WaitGroup

	mu       sync.RWMutex // guards machine, applied and told
	machine  *journal.Machine
	store    *journal.MemoryStore
	applied  int
	told     func(replica.Applied)
	whole    func() // called after a state was installed
	handOver func(to journal.NodeID)
	lag      atomic.Int64 // of a follower, in ns
	stall    atomic.Int64 // delays the next check of who leads, in ns
	thaws    atomic.Int64 // until when the state can neither be read nor changed, in ns since 1970
	verifyIn atomic.Int64 // how long Verify takes, in ns
	verifies atomic.Int64 // calls of Verify
	noQuorum atomic.Bool  // Verify fails, although no other member leads
	state    sync.Mutex   // guards the rest
	leading  bool
	term     uint64
	held     bool
	doubtful *fate // fate of the next entry, whose proposer is not told the outcome
	inFlight []*fakeFuture
	closed   bool
}

func (m *member) start(told func(replica.Applied), whole func()) {
	m.started = time.Now()
	m.changed, m.work, m.quit = make(chan bool, 1), make(chan *fakeFuture, 1024), make(chan struct{})
	m.mu.Lock()
	m.told, m.whole = told, whole
	m.mu.Unlock()
	m.state.Lock()
	m.leading, m.held, m.closed, m.inFlight = false, false, false, nil
	m.state.Unlock()
	m.ended.Go(m.propose)
	m.ended.Go(m.follow)
}

// propose commits the proposed entries, one after the other.
func (m *member) propose() {
	for {
		select {
		case f := <-m.work:
			time.Sleep(m.latency)
			m.commit(f)
		case <-m.quit:
			return
		}
	}
}

func (m *member) commit(f *fakeFuture) {
	m.thawed()
	m.state.Lock()
	mine := m.leading && f.term == m.term
	if mine && m.held {
		m.inFlight = append(m.inFlight, f)
		m.state.Unlock()
		return
	}
	doubtful := m.doubtful
	m.doubtful = nil
	m.state.Unlock()
	if doubtful != nil && *doubtful == vanishes {
		f.resolve(replica.Outcome{}, replica.ErrUnknown)
		return
	}
	if !mine {
		f.resolve(replica.Outcome{}, replica.ErrUnknown)
		return
	}
	out, appended := m.append(f)
	if !appended || doubtful != nil {
		f.resolve(replica.Outcome{}, replica.ErrUnknown)
		return
	}
	f.resolve(out, nil)
}

// append adds an entry to the log of a leading member, and applies it in the same step. Otherwise follow could apply
// the entry first, and its results would be lost.
func (m *member) append(f *fakeFuture) (out replica.Outcome, appended bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	g := m.group
	g.mu.Lock()
	if g.leader != m.index || g.term != f.term {
		g.mu.Unlock()
		return out, false
	}
	g.add(f.term, f.entry)
	at := len(g.entries)
	g.mu.Unlock()
	return m.catchUp(at), true
}

// apply applies the log up to the given number of entries.
func (m *member) apply(upTo int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.catchUp(upTo)
}

// catchUp is apply for callers that hold mu. It returns the outcome of the last entry.
func (m *member) catchUp(upTo int) (out replica.Outcome) {
	for m.applied < upTo {
		m.group.mu.Lock()
		e := m.group.entries[m.applied]
		m.group.mu.Unlock()
		var b journal.Batch
		if err := b.UnmarshalVT(e.bytes); err != nil {
			panic(err)
		}
		m.applied++
		results, changes, err := m.machine.Apply(e.term, &b, nil, nil)
		if err != nil {
			panic(err)
		}
		out = replica.Outcome{Index: uint64(m.applied), Term: e.term, Results: results, Changes: changes}
		if m.told != nil {
			m.told(replica.Applied{Index: out.Index, Term: e.term, Stamp: m.machine.Now(), Results: results, Changes: changes, Batch: &b})
		}
	}
	return out
}

// install applies everything at once, like a snapshot from the leader.
func (m *member) install() {
	m.mu.Lock()
	told := m.told
	m.told = nil
	m.mu.Unlock()
	at, _ := m.group.end()
	m.apply(at)
	m.mu.Lock()
	m.told = told
	m.mu.Unlock()
	m.whole()
}

// follow applies the entries that others have committed, after a delay. It does not poll, because that would take most of
// the processor time of a test with long quiet times.
func (m *member) follow() {
	for {
		select {
		case <-time.After(time.Millisecond + time.Duration(m.lag.Load())):
		case <-m.quit:
			return
		}
		m.thawed()
		at, grown := m.group.end()
		m.apply(at)
		select {
		case <-grown:
		case <-m.quit:
			return
		}
	}
}

func (m *member) Propose(entry []byte) replica.Future {
	f := &fakeFuture{entry: entry, done: make(chan struct{})}
	m.state.Lock()
	defer m.state.Unlock()
	f.term = m.term
	switch {
	case m.closed:
		f.resolve(replica.Outcome{}, replica.ErrClosed)
	case !m.leading:
		f.resolve(replica.Outcome{}, replica.ErrNotLeader)
	default:
		m.work <- f
	}
	return f
}

// freeze makes everybody who reads or changes the state wait.
func (m *member) freeze(d time.Duration) { m.thaws.Store(time.Now().Add(d).UnixNano()) }

func (m *member) thawed() { time.Sleep(time.Until(time.Unix(0, m.thaws.Load()))) }

func (m *member) View(f func(*journal.Machine)) {
	m.thawed()
	m.mu.RLock()
	defer m.mu.RUnlock()
	f(m.machine)
}

func (m *member) Scan(from, to []byte, f func(key, value []byte) bool) error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.store.Scan(from, to, f)
}

func (m *member) Leadership() (uint64, bool) {
	if d := m.stall.Swap(0); d != 0 {
		time.Sleep(time.Duration(d))
	}
	return m.leads()
}

func (m *member) leads() (uint64, bool) {
	m.state.Lock()
	defer m.state.Unlock()
	return m.term, m.leading
}

// TransferLeadership makes the test's group elect another member.
func (m *member) TransferLeadership(_ context.Context, to journal.NodeID) error {
	if _, leading := m.Leadership(); !leading {
		return replica.ErrNotLeader
	}
	m.handOver(to)
	return nil
}

func (m *member) Members() []replica.Member {
	return []replica.Member{{Node: 1, Voter: true}, {Node: 2, Voter: true}, {Node: 3, Voter: true}}
}

func (m *member) LeadershipChanged() <-chan bool { return m.changed }

func (m *member) Barrier(time.Duration) (uint64, error) {
	time.Sleep(min(m.latency, time.Millisecond))
	term, leading := m.Leadership()
	m.group.mu.Lock()
	at, real := len(m.group.entries), m.group.leader == m.index && m.group.term == term
	if leading && real {
		m.group.barrier = term
	}
	m.group.mu.Unlock()
	if !leading || !real {
		return 0, replica.ErrNotLeader
	}
	m.apply(at)
	return term, nil
}

// Verify judges by the moment of the call, like a quorum whose answers take a while to return.
func (m *member) Verify() (uint64, error) {
	m.verifies.Add(1)
	defer time.Sleep(time.Duration(m.verifyIn.Load()))
	term, leading := m.leads()
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	if !leading || m.group.leader != m.index || m.group.term != term || m.noQuorum.Load() {
		return 0, replica.ErrNotLeader
	}
	return term, nil
}

func (m *member) Stats() replica.Stats {
	term, leading := m.leads()
	m.mu.RLock()
	defer m.mu.RUnlock()
	return replica.Stats{Term: term, Leading: leading, AppliedIndex: uint64(m.applied)}
}

// LastArrival takes every entry for stored at once, however late it is applied.
func (m *member) LastArrival() time.Time {
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	if n := len(m.group.entries); n > 0 && m.group.entries[n-1].at.After(m.started) {
		return m.group.entries[n-1].at
	}
	return m.started
}

func (m *member) Close() error {
	m.depose(vanishes)
	m.state.Lock()
	m.closed = true
	m.state.Unlock()
	close(m.quit)
	m.ended.Wait()
	for {
		select {
		case f := <-m.work:
			f.resolve(replica.Outcome{}, replica.ErrUnknown)
		default:
			return nil
		}
	}
}

// depose makes a member notice that it no longer leads. A majority has its held entries, or not, depending on f; the
// member is not told.
func (m *member) depose(f fate) {
	m.state.Lock()
	was := m.leading
	m.leading, m.held = false, false
	held := m.inFlight
	m.inFlight = nil
	m.state.Unlock()
	g := m.group
	g.mu.Lock()
	if was && g.leader == m.index && g.term == m.term {
		if f == survives {
			for _, h := range held {
				// If a later leader has committed an entry, this one is no longer in the log: terms never decrease in a
				// Raft log.
				if n := len(g.entries); g.barrier > h.term || n > 0 && g.entries[n-1].term > h.term {
					break
				}
				g.add(h.term, h.entry)
			}
		}
		g.leader = -1
	}
	g.mu.Unlock()
	for _, h := range held {
		h.resolve(replica.Outcome{}, replica.ErrUnknown)
	}
	m.signal()
}

func (m *member) signal() {
	select {
	case m.changed <- true:
	default:
	}
}

// doubt gives the next entry a fate of which its proposer is not told.
func (m *member) doubt(f fate) {
	m.state.Lock()
	defer m.state.Unlock()
	m.doubtful = &f
}

func (m *member) hold(held bool) {
	m.state.Lock()
	m.held = held
	var let []*fakeFuture
	if !held {
		let, m.inFlight = m.inFlight, nil
	}
	m.state.Unlock()
	for _, f := range let {
		m.commit(f)
	}
}

// elect makes a member the leader of a new term. The earlier leader does not notice this by itself.
func (g *fakeRaft) elect(m *member) {
	m.state.Lock()
	g.mu.Lock()
	g.term++
	g.leader = m.index
	m.leading, m.term = true, g.term
	g.mu.Unlock()
	m.state.Unlock()
	m.signal()
}
