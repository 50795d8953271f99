package replica

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// keyCurrentTerm is the key of Raft's term in the stable store.
var keyCurrentTerm = []byte("CurrentTerm")

// begin writes the first configuration of a single node. For a node with a cluster id, it also creates the
// fencedTransport around the transport.
func (r *Replica) begin(conf *raft.Config) (hasJournal bool, err error) {
	last, err := r.failStop.LastIndex()
	if err != nil {
		return false, fmt.Errorf("replica: read the log: %w", err)
	}
	hasJournal = last > 0 || r.snapshots.newest() > 0
	if r.directory.identity.cluster != "" {
		if r.directory.identity.member && !hasJournal {
			return false, fmt.Errorf("%w: %s is the directory of a member, but there is neither log nor snapshot; remove this node from its cluster, and let it join again with an empty directory and a new number", ErrDamaged, r.directory.path)
		}
		r.fenced = newFencedTransport(r.cfg, r.directory.identity, hasJournal || r.cfg.Beginning == Alone, r.isMember, r)
	}
	switch {
	case hasJournal:
		return true, nil
	case r.cfg.Beginning == Alone:
		return false, bootstrap(conf, r.failStop, r.transport())
	}
	return false, r.undoBootstrap()
}

// isMember reports whether a disk belongs to a member. Hellos can call it before Raft has started.
func (r *Replica) isMember(disk string) bool {
	started := r.started.Load()
	if started == nil {
		return false
	}
	for _, s := range started.GetConfiguration().Configuration().Servers {
		if _, has := cutDisk(s.Address); has == disk {
			return true
		}
	}
	return false
}

// transport returns the transport that Raft uses.
func (r *Replica) transport() raft.Transport {
	if r.fenced != nil {
		return r.fenced
	}
	return r.cfg.Transport
}

// bootstrap creates a cluster of one node in an empty directory. Raft's own bootstrap writes the term and then the
// first entry, and refuses to run again if it finds only the term. So after a crash between the two writes, the
// directory could never elect a leader.
func bootstrap(conf *raft.Config, g *failStopLog, transport raft.Transport) error {
	term, err := g.GetUint64(keyCurrentTerm)
	if err != nil {
		return fmt.Errorf("replica: read the term: %w", err)
	}
	// The first election starts term 2. Before that, nothing can have been acknowledged.
	if term > 1 {
		return fmt.Errorf("%w: term %d was reached, but there is neither log nor snapshot under %s; %s", ErrDamaged, term, filepath.Dir(g.path), remedy)
	}
	members := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: conf.LocalID, Address: transport.LocalAddr()}}}
	if err := g.SetUint64(keyCurrentTerm, 1); err != nil {
		return unwritable(g.path, err)
	}
	first := &raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members), AppendedAt: time.Now()}
	if err := g.StoreLog(first); err != nil {
		return unwritable(g.path, err)
	}
	return nil
}

// undoBootstrap lets the first founder start again after a crash that left only the term of the first entry. Nobody
// votes in term 1, so resetting the term breaks no promise.
func (r *Replica) undoBootstrap() error {
	if r.cfg.Beginning != Founding || !r.isFirstFounder() {
		return nil // it may have voted for the first founder without having received an entry yet
	}
	term, err := r.failStop.GetUint64(keyCurrentTerm)
	if err != nil {
		return fmt.Errorf("replica: read the term: %w", err)
	}
	if term > 1 {
		return fmt.Errorf("%w: term %d was reached, but there is neither log nor snapshot under %s; remove this node from its cluster, and let it join again with an empty directory and a new number", ErrDamaged, term, filepath.Dir(r.failStop.path))
	}
	if term == 1 {
		if err := r.failStop.SetUint64(keyCurrentTerm, 0); err != nil {
			return unwritable(r.failStop.path, err)
		}
	}
	return nil
}

// becomeMember founds the cluster if that is this node's task. When the node has a journal, it records this in the data
// directory.
func (r *Replica) becomeMember(hasJournal bool) {
	ticker := time.NewTicker(r.timing.heartbeat)
	defer ticker.Stop()
	var before string
	for !hasJournal {
		if r.cfg.Beginning == Founding {
			reason := r.tryBootstrap()
			r.waits.Store(&reason)
			if text := fmt.Sprint(reason); reason != nil && text != before {
				r.cfg.Logger.Warn("the cluster is not founded yet", "reason", reason)
				before = text
			}
		}
		if r.raft.LastIndex() > 0 {
			break
		}
		select {
		case <-r.stop:
			return
		case <-ticker.C:
		}
	}
	if err := r.directory.markMember(); err != nil {
		r.cfg.Logger.Error("the data directory could not be marked as that of a member", "error", err)
	}
}

// tryBootstrap asks the other founders once, and founds the cluster if all is ready. Only the founder with the lowest number
// ever writes a first configuration, and only while all others report that they wait with empty directories for the
// same founders. So nobody can found a second cluster: the others receive the configuration as an entry of the log. A
// founder whose directory was lost finds others that have a journal, and stays out. The error says what is missing; it
// is nil if nothing is missing or nothing is left to do.
func (r *Replica) tryBootstrap() error {
	configuration := raft.Configuration{}
	for _, f := range sortedFounders(r.cfg.Founders) {
		disk := r.fenced.disk
		if f.Node != r.cfg.Node {
			answer, err := r.ask(context.Background(), f.Node, f.Address)
			if err != nil {
				return err
			}
			if err := r.fits(f, answer); err != nil {
				return err
			}
			disk = answer.disk
		}
		configuration.Servers = append(configuration.Servers, raft.Server{
			Suffrage: raft.Voter, ID: serverID(f.Node), Address: withDisk(f.Address, disk),
		})
	}
	if !r.isFirstFounder() {
		return fmt.Errorf("%w: %w", ErrWaiting, phrase.Error("node.waits-for-founder", "n", first(r.cfg.Founders).Node))
	}
	r.fenced.journal.Store(true)
	if err := r.await(r.raft.BootstrapCluster(configuration)); err != nil {
		return fmt.Errorf("%w: %w", ErrWaiting, phrase.Error("node.first-configuration", "error", err))
	}
	r.cfg.Logger.Info("the cluster was founded", "cluster", r.fenced.cluster, "founders", len(configuration.Servers))
	return nil
}

// fits checks that another founder waits for the same cluster as this node, or has received its journal together with
// this node.
func (r *Replica) fits(f Founder, answer hello) error {
	switch {
	case answer.state == stateMember && answer.known && !r.isFirstFounder():
		return nil // entries will arrive soon
	case answer.state == stateMember:
		return fmt.Errorf("%w: %w", ErrFounded, phrase.Error("node.founder-has-journal", "n", f.Node, "address", f.Address, "self", r.cfg.Node))
	case answer.state == stateJoining:
		return fmt.Errorf("%w: %w", ErrWaiting, phrase.Error("node.founder-joins", "n", f.Node, "address", f.Address))
	case answer.founders != r.fenced.founders:
		return fmt.Errorf("%w: %w", ErrWaiting, phrase.Error("node.other-founders", "n", f.Node, "address", f.Address))
	}
	return nil
}

func (r *Replica) isFirstFounder() bool { return first(r.cfg.Founders).Node == r.cfg.Node }

// ask calls fencedTransport.ask, but returns early if the context ends or the replica closes.
func (r *Replica) ask(ctx context.Context, node journal.NodeID, address string) (hello, error) {
	type reply struct {
		hello hello
		err   error
	}
	got := make(chan reply, 1)
	go func() {
		h, err := r.fenced.ask(node, address)
		got <- reply{h, err}
	}()
	select {
	case a := <-got:
		return a.hello, a.err
	case <-ctx.Done():
		return hello{}, fmt.Errorf("%w: node %d at %s: %w", ErrUnreachable, node, address, ctx.Err())
	case <-r.stop:
		return hello{}, ErrClosed
	}
}

// Waiting returns what a node that is in no cluster yet waits for: an error that wraps ErrWaiting, ErrFounded,
// ErrUnreachable, ErrOtherCluster or ErrOtherNode. It returns ErrNotMember if the node was removed, and nil for a
// member.
func (r *Replica) Waiting() error {
	servers := r.raft.GetConfiguration().Configuration().Servers
	for _, s := range servers {
		if s.ID != serverID(r.cfg.Node) {
			continue
		}
		if _, disk := cutDisk(s.Address); r.fenced != nil && disk != "" && disk != r.fenced.disk {
			break
		}
		return nil
	}
	if len(servers) > 0 {
		return fmt.Errorf("%w: %w", ErrNotMember, phrase.Error("node.not-among-members", "n", r.cfg.Node, "members", len(servers)))
	}
	if reason := r.waits.Load(); reason != nil && *reason != nil {
		return *reason
	}
	if r.cfg.Beginning == Founding {
		return fmt.Errorf("%w: %w", ErrWaiting, phrase.Error("node.looks-for-founders"))
	}
	return fmt.Errorf("%w: %w", ErrWaiting,
		phrase.Error("node.waits-to-be-added", "n", r.cfg.Node, "address", r.fenced.inner.LocalAddr(), "cluster", strconv.Quote(r.fenced.cluster)))
}
