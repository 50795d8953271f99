package replica

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// entryOverhead is what the log stores besides an entry's bytes, rounded up.
const entryOverhead = 64

// stateMachine implements raft.FSM with journal.Machine and its store.
type stateMachine struct {
	installed moment // when a snapshot last came from another node

	dir       string // state/, with a numbered directory for each store that was opened
	limits    journal.Limits
	size      storeSize
	logger    *slog.Logger
	snapshots *snapshots
	failStop  *failStopLog
	fatal     *fatalOnce
	onApplied func(Applied)
	events    EventLog
	// onInstalled is called after a state from another node has been installed while this node was running.
	onInstalled func()
	// decoded returns the batch of an entry that was proposed on this node. Its results are then needed.
	decoded func(entry []byte) (*journal.Batch, bool)
	// grown is called with the size of the log after the newest snapshot. It must not block.
	grown func(bytes int64)
	// appliedBefore is the last entry that is known to have been applied before this start.
	appliedBefore uint64

	applied atomic.Uint64 // index of the last entry applied or restored
	bytes   atomic.Int64  // size of the log since the last snapshot was started
	paused  atomic.Int64  // nanoseconds for which the last snapshot delayed entries
	pausing atomic.Bool   // a snapshot holds up entries now
	members atomic.Pointer[configured]
	taken   atomic.Uint64 // numbers the checkpoints

	// mu is held for writing during each entry, and when a restore replaces the state.
	mu      sync.RWMutex
	journal *journal.Machine
	store   *store
	opened  int // stores opened so far

	// unrestored is why the snapshot with which this node was to start could not be restored. Owned by Open.
	unrestored error
}

var (
	_ raft.FSM                = (*stateMachine)(nil)
	_ raft.ConfigurationStore = (*stateMachine)(nil)
)

// start opens an empty state, for a data directory without snapshots.
func (s *stateMachine) start() error {
	store, err := openStore(s.nextDir(), s.size, s.logger, s.fatal)
	if err != nil {
		return err
	}
	s.store, s.journal = store, journal.New(store, s.limits)
	return nil
}

func (s *stateMachine) nextDir() string {
	s.opened++
	return filepath.Join(s.dir, strconv.Itoa(s.opened))
}

// response is the result of Apply, which is passed to the entry's Future.
type response struct {
	term    uint64
	results []journal.Result
	changes []journal.Change
}

// responses are reused, because a Result takes half a kilobyte.
var responses = sync.Pool{New: func() any { return new(response) }}

func (r *response) release() {
	clear(r.results) // lets go of their strings
	responses.Put(r)
}

// Apply implements raft.FSM.
func (s *stateMachine) Apply(entry *raft.Log) any {
	batch, wanted := s.decoded(entry.Data)
	if !wanted {
		batch = new(journal.Batch)
		if err := batch.UnmarshalVT(entry.Data); err != nil {
			s.failEntry(entry, err)
		}
	}
	r := responses.Get().(*response)
	slot := s.failStop.begin("applying an entry to the store of finished payments")
	s.mu.Lock()
	s.store.begin()
	results, changes, err := s.journal.Apply(entry.Term, batch, slices.Grow(r.results[:0], len(batch.Commands)), r.changes[:0])
	err = errors.Join(err, s.store.commit())
	stamp := s.journal.Now()
	s.mu.Unlock()
	if err != nil {
		s.failEntry(entry, err)
	}
	_ = s.failStop.end(slot, true, nil)
	s.appendEvents(s.applied.Load(), entry.Index, s.journal.Events())
	s.applied.Store(entry.Index)
	s.onApplied(Applied{Index: entry.Index, Term: entry.Term, Stamp: stamp, Results: results, Changes: changes, Batch: batch, Replayed: entry.Index <= s.appliedBefore})
	s.grown(s.bytes.Add(int64(len(entry.Data)) + entryOverhead))
	*r = response{entry.Term, results, changes}
	if wanted {
		return r
	}
	r.release()
	return nil
}

const (
	remedyVersion = "start the version of netbank that wrote it, or a later one; if this is that version, keep the data directory and report the error"
	remedyDisk    = "check the disk under the data directory and start again; if it fails again, keep the data directory and report the error"
)

// failEntry ends the process because an entry cannot be applied. If the entry were skipped, this node's state would
// differ from that of the others.
func (s *stateMachine) failEntry(entry *raft.Log, err error) {
	remedy := remedyVersion
	if errors.Is(err, journal.ErrStore) {
		remedy = remedyDisk
	}
	s.fatal.stop(fmt.Errorf("replica: entry %d of term %d (%d bytes) cannot be applied: %w; nothing of it was skipped; %s",
		entry.Index, entry.Term, len(entry.Data), err, remedy))
}

// configured is a committed list of members with the index of its entry, which Raft tells only to StoreConfiguration.
type configured struct {
	index   uint64
	servers []raft.Server
}

// StoreConfiguration implements raft.ConfigurationStore. Raft itself keeps the list of members. But this method makes
// their entry's index known, and allows a snapshot immediately after a change of the members.
func (s *stateMachine) StoreConfiguration(index uint64, configuration raft.Configuration) {
	s.members.Store(&configured{index, configuration.Servers})
	s.appendEvents(s.applied.Load(), index, nil)
	s.applied.Store(index)
}

// view implements Replica.View.
func (s *stateMachine) view(f func(*journal.Machine)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	f(s.journal)
	if err := s.journal.Err(); err != nil {
		s.fatal.report(fmt.Errorf("replica: the store of finished payments cannot be read: %w; %s", err, remedyDisk))
	}
}

// pending is a copy of the state between two entries that is about to become a snapshot.
type pending struct {
	machine    *stateMachine
	live       *journal.Live
	checkpoint string
	bytes      int64
}

// Snapshot implements raft.FSM. Raft applies no entries while it runs.
func (s *stateMachine) Snapshot() (raft.FSMSnapshot, error) {
	began := time.Now()
	s.pausing.Store(true)
	defer s.pausing.Store(false)
	defer func() { s.paused.Store(int64(time.Since(began))) }()
	p := &pending{machine: s, bytes: s.bytes.Load()}
	p.checkpoint = filepath.Join(s.snapshots.path, fmt.Sprintf("checkpoint-%d%s", s.taken.Add(1), unfinished))
	s.mu.Lock() // Live changes the tables: it marks their chunks as shared
	p.live = s.journal.Live()
	s.mu.Unlock()
	if err := s.store.checkpoint(p.checkpoint); err != nil {
		os.RemoveAll(p.checkpoint)
		return nil, err
	}
	return p, nil
}

// Persist implements raft.FSMSnapshot.
func (p *pending) Persist(to raft.SnapshotSink) error {
	s, ok := to.(*sink)
	if !ok {
		return fmt.Errorf("replica: a snapshot cannot be written to a %T", to)
	}
	// A start from this snapshot does not replay the entries before it, so their events must be on disk first.
	if err := p.machine.events.Sync(); err != nil {
		return err
	}
	if err := s.adopt(p.live, p.checkpoint); err != nil {
		return err
	}
	if err := s.Close(); err != nil {
		return err
	}
	p.machine.bytes.Add(-p.bytes)
	return nil
}

// Release implements raft.FSMSnapshot. After a successful Persist, the checkpoint has been moved, and nothing remains
// to be removed.
func (p *pending) Release() { os.RemoveAll(p.checkpoint) }

// Restore implements raft.FSM. It is called at start, and when another node sends its state. The new state is built
// beside the old one and replaces it as a whole. If this fails while the node is running, the process ends. Otherwise
// Raft would continue with the old state and have the same snapshot sent again and again, whereas a restart uses the
// newest complete one.
//
// At start, only the newest snapshot may be restored, because openSnapshots has checked that the log continues it. If
// it failed, Raft would next try the previous one, although the log may not reach back to that. Entries between the two
// would be lost silently.
func (s *stateMachine) Restore(from io.ReadCloser) error {
	if s.unrestored != nil {
		return s.unrestored
	}
	running := s.store != nil
	if running {
		s.installed.note()
	}
	err := s.restore(from)
	switch {
	case err != nil && running:
		s.fatal.report(fmt.Errorf("replica: the snapshot from another node could not be loaded: %w; %s", err, remedyDisk))
	case err != nil:
		s.unrestored = err
	}
	return err
}

func (s *stateMachine) restore(from io.ReadCloser) error {
	if wrapped, ok := from.(raft.ReadCloserWrapper); ok {
		from = wrapped.WrappedReadCloser()
	}
	opened, ok := from.(*openedSnapshot)
	if !ok {
		return fmt.Errorf("replica: a snapshot cannot be read from a %T", from)
	}
	if err := opened.check(); err != nil {
		return err
	}
	dir := s.nextDir()
	store, err := linkStore(filepath.Join(opened.dir, pebbleName), dir, s.size, s.logger, s.fatal)
	if err != nil {
		return err
	}
	fresh := journal.New(store, s.limits)
	if err := readLive(filepath.Join(opened.dir, liveName), fresh); err != nil {
		return errors.Join(err, store.close())
	}
	s.mu.Lock()
	old := s.store
	s.journal, s.store = fresh, store
	s.mu.Unlock()
	s.appendEvents(opened.manifest.Meta.Index, opened.manifest.Meta.Index, nil)
	s.applied.Store(opened.manifest.Meta.Index)
	s.members.Store(&configured{opened.manifest.Meta.ConfigurationIndex, opened.manifest.Meta.Configuration.Servers})
	s.bytes.Store(0)
	if old == nil {
		return nil
	}
	s.onInstalled()
	return errors.Join(old.close(), os.RemoveAll(old.path))
}

func readLive(path string, into *journal.Machine) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("replica: read the live set: %w", err)
	}
	defer f.Close()
	r := bufio.NewReaderSize(f, 1<<20)
	if _, err := into.ReadFrom(r); err != nil {
		return fmt.Errorf("replica: read the live set: %w", err)
	}
	if _, err := r.ReadByte(); err != io.EOF {
		return errors.New("replica: read the live set: more data follows its end")
	}
	return nil
}

// check verifies the checksums, unless Open has just done so.
func (o *openedSnapshot) check() error {
	if o.from.takeVerified(o.manifest.Meta.ID) {
		return nil
	}
	if err := o.from.verify(o.manifest); err != nil {
		return fmt.Errorf("%w: snapshot %s: %w", ErrDamaged, o.manifest.Meta.ID, err)
	}
	return nil
}

func (s *stateMachine) close() error {
	if s.store == nil {
		return nil
	}
	return s.store.close()
}
