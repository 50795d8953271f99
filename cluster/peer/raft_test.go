package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

func closeTransport(t testing.TB, transport raft.Transport) {
	t.Helper()
	if err := transport.(raft.WithClose).Close(); err != nil {
		t.Error(err)
	}
}

// listFSM is a state machine that records the applied entries.
type listFSM struct {
	mu      sync.Mutex
	applied []string
}

func (b *listFSM) Apply(l *raft.Log) any {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.applied = append(b.applied, string(l.Data))
	return nil
}

func (b *listFSM) has(text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, a := range b.applied {
		if a == text {
			return true
		}
	}
	return false
}

func (b *listFSM) Snapshot() (raft.FSMSnapshot, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return listSnapshot(fmt.Sprint(b.applied)), nil
}

func (b *listFSM) Restore(from io.ReadCloser) error {
	text, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.applied = nil
	for _, word := range bytes.Fields(bytes.Trim(text, "[]")) {
		b.applied = append(b.applied, string(word))
	}
	return nil
}

type listSnapshot string

func (p listSnapshot) Persist(to raft.SnapshotSink) error {
	if _, err := io.WriteString(to, string(p)); err != nil {
		return errors.Join(err, to.Cancel())
	}
	return to.Close()
}

func (listSnapshot) Release() {}

// voter is a Raft node with its state in memory and a real port.
type voter struct {
	node      journal.NodeID
	port      *Port
	cfg       Config
	raft      *raft.Raft
	fsm       *listFSM
	store     *raft.InmemStore
	snapshots raft.SnapshotStore
	running   bool
}

func (v *voter) start(t *testing.T) {
	t.Helper()
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(Name(v.node))
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = 150*time.Millisecond, 150*time.Millisecond, 100*time.Millisecond
	conf.CommitTimeout = 5 * time.Millisecond
	conf.Logger = hclog.NewNullLogger()
	conf.TrailingLogs = 4
	transport, err := v.port.RaftTransport(RaftConfig{Timeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := transport.(raft.WithPreVote); !ok {
		t.Fatal("the transport does not support pre-votes")
	}
	v.fsm = &listFSM{}
	if v.raft, err = raft.NewRaft(conf, v.fsm, v.store, v.store, v.snapshots, transport); err != nil {
		t.Fatal(err)
	}
	v.running = true
}

func (v *voter) stop(t *testing.T) {
	t.Helper()
	if !v.running {
		return
	}
	v.running = false
	if err := v.raft.Shutdown().Error(); err != nil { // closes the transport
		t.Error(err)
	}
}

func newVoters(t *testing.T, r *fixture) []*voter {
	t.Helper()
	var voters []*voter
	var servers []raft.Server
	for node := journal.NodeID(1); node <= 3; node++ {
		v := &voter{node: node, cfg: r.config(node, Coordinator), store: raft.NewInmemStore(), snapshots: raft.NewInmemSnapshotStore()}
		v.port = r.listen(node, v.cfg)
		voters = append(voters, v)
		servers = append(servers, raft.Server{ID: raft.ServerID(Name(node)), Address: raft.ServerAddress(Name(node))})
		t.Cleanup(func() { v.stop(t) })
	}
	for _, v := range voters {
		v.start(t)
	}
	if err := voters[0].raft.BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil {
		t.Fatal(err)
	}
	return voters
}

// leader waits until one of the voters leads and has applied an entry. A pause of the process ends the lease,
// so that voter may not lead by the time that the caller looks.
func leader(t *testing.T, voters []*voter, entry string) *voter {
	t.Helper()
	var found *voter
	eventually(t, "a leader applies "+entry, func() bool {
		for _, v := range voters {
			if v.running && v.raft.State() == raft.Leader && v.raft.Apply([]byte(entry), time.Second).Error() == nil {
				found = v
				return true
			}
		}
		return false
	})
	return found
}

func everywhere(t *testing.T, voters []*voter, entry string) {
	t.Helper()
	for _, v := range voters {
		if v.running {
			eventually(t, Name(v.node)+" applies "+entry, func() bool { return v.fsm.has(entry) })
		}
	}
}

func TestRaftElectsANewLeaderThroughThePort(t *testing.T) {
	r := newFixture(t)
	voters := newVoters(t, r)
	var first *voter
	eventually(t, "the leader's ID and address are its name", func() bool {
		first = leader(t, voters, "one")
		everywhere(t, voters, "one")
		addr, id := first.raft.LeaderWithID()
		return string(addr) == Name(first.node) && string(id) == Name(first.node)
	})
	// As with a killed process, its connections end, and nobody answers at its address.
	first.port.Close()
	second := leader(t, voters, "two")
	if second == first {
		// Without its port, the node cannot have committed anything, even if it believed that it led.
		t.Fatal("the leader committed an entry although it was cut off")
	}
	first.stop(t)
	everywhere(t, voters, "two")

	// The node returns at another address, with its old state. Raft's configuration contains only its name.
	first.cfg.Registerer = nil
	first.port = r.listen(first.node, first.cfg)
	first.start(t)
	leader(t, voters, "three")
	everywhere(t, voters, "three")
}

func TestRaftInstallsASnapshotThroughThePort(t *testing.T) {
	r := newFixture(t)
	voters := newVoters(t, r)
	for i := range 40 {
		leader(t, voters, fmt.Sprintf("entry-%d", i))
	}
	everywhere(t, voters, "entry-39")
	for _, v := range voters {
		if err := v.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
	}
	lagging := voters[0]
	lagging.stop(t)
	// The disk is empty, so only a snapshot can restore what the log no longer contains.
	lagging.store, lagging.snapshots = raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	lagging.start(t)
	everywhere(t, voters, "entry-0")
	everywhere(t, voters, "entry-39")
	if len(must(lagging.snapshots.List())) == 0 {
		t.Fatal("the node caught up without a snapshot")
	}
}

func TestRaftContinuesDuringARotationOfTheAuthority(t *testing.T) {
	r := newFixture(t)
	voters := newVoters(t, r)
	before := leader(t, voters, "before")
	term := before.raft.CurrentTerm()
	first, second := r.authority, must(NewAuthority("main", r.clock()))
	for _, v := range voters {
		if _, err := v.port.Trust(first.Certificate(), second.Certificate()); err != nil {
			t.Fatal(err)
		}
	}
	r.mu.Lock()
	r.authority, r.authorities = second, [][]byte{first.Certificate(), second.Certificate()}
	r.mu.Unlock()
	for _, v := range voters {
		if err := v.port.Renew(t.Context(), v.node%3+1, nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, v := range voters {
		if _, err := v.port.Trust(second.Certificate()); err != nil {
			t.Fatal(err)
		}
	}
	leader(t, voters, "after")
	everywhere(t, voters, "after")
	if now := before.raft.CurrentTerm(); now != term {
		t.Logf("the term went from %d to %d", term, now) // a busy machine may miss a heartbeat, so this is no failure
	}
	// New connections use only the new authority.
	first2 := leader(t, voters, "more")
	first2.stop(t)
	leader(t, voters, "last")
	everywhere(t, voters, "last")
}

func TestPortServesOneRaftTransport(t *testing.T) {
	r := newFixture(t)
	p := r.port(1, Coordinator)
	transport := must(p.RaftTransport(RaftConfig{}))
	if _, err := p.RaftTransport(RaftConfig{}); err == nil {
		t.Fatal("two transports share a port")
	}
	if got := transport.LocalAddr(); got != "node-1" {
		t.Fatalf("LocalAddr = %s", got)
	}
	two := r.port(2, Coordinator)
	c := r.dial(two, 1, ALPNRaft)
	closeTransport(t, transport)
	ended(t, c)
	r.refuses(two, 1, ALPNRaft, ErrUnavailable)
	says(t, r.dial(two, 1, ALPNStream), "the port is open")
	closeTransport(t, must(p.RaftTransport(RaftConfig{})))
	layer := p.raft.Load()
	if _, err := layer.Dial("node-2", time.Second); !errors.Is(err, ErrClosed) {
		t.Fatalf("a closed transport's Dial = %v", err)
	}
	if _, err := layer.Dial("10.0.0.1:80", time.Second); err == nil {
		t.Fatal("Dial accepted an address that is not a node's name")
	}
}

func TestRaftGetsNoConnectionToANodeThatIsNotAdmitted(t *testing.T) {
	r := newFixture(t)
	errTooOld := errors.New("too old")
	admit := func(_ context.Context, node journal.NodeID) error {
		if node == 2 {
			return errTooOld
		}
		return nil
	}
	one := r.port(1, Coordinator)
	for _, p := range []*Port{one, r.port(2, Coordinator), r.port(3, Coordinator)} {
		defer closeTransport(t, must(p.RaftTransport(RaftConfig{Admit: admit})))
	}
	if _, err := one.raft.Load().Dial("node-2", time.Minute); !errors.Is(err, errTooOld) {
		t.Errorf("Dial = %v", err)
	}
	must(one.raft.Load().Dial("node-3", time.Minute)).Close()
}

// Raft pauses for up to ten seconds after several failed attempts, so a node that comes back must be found by one that is
// under way.
func TestRaftFindsANodeThatComesBack(t *testing.T) {
	r := newFixture(t)
	one := r.port(1, Coordinator)
	transport := must(one.RaftTransport(RaftConfig{}))
	layer := one.raft.Load()
	r.setAddr(2, "127.0.0.1:1")
	result := make(chan error, 1)
	dial := func() {
		c, err := layer.Dial("node-2", time.Minute)
		if err == nil {
			c.Close()
		}
		result <- err
	}
	go dial()
	time.Sleep(2 * raftRetry) // the node is down, and the first attempts fail
	two := r.port(2, Coordinator)
	time.Sleep(2 * raftRetry) // it listens, but its Raft has not started
	defer closeTransport(t, must(two.RaftTransport(RaftConfig{})))
	if err := <-result; err != nil {
		t.Fatalf("Dial = %v", err)
	}
	r.setAddr(2, "127.0.0.1:1")
	go dial()
	closeTransport(t, transport)
	if err := <-result; !errors.Is(err, ErrClosed) {
		t.Fatalf("Dial = %v, want ErrClosed at once", err)
	}
}
