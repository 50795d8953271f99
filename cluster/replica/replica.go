package replica

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"

	"netbank/cluster/journal"
)

// Replica is one node's copy of the journal. Its methods are safe for concurrent use.
type Replica struct {
	cfg       Config
	directory *directory
	disk      diskLog
	closeDisk func() error
	failStop  *failStopLog
	cache     *raft.LogCache // of failStop
	fatal     *fatalOnce
	elections *elections
	snapshots *snapshots
	machine   *stateMachine
	raft      *raft.Raft
	proposer  *proposer
	fenced    *fencedTransport // nil without a cluster id
	timing    timing
	changing  chan struct{}             // holds a token while the members are being changed
	waits     atomic.Pointer[error]     // what this founder waits for
	started   atomic.Pointer[raft.Raft] // the same as raft, for callers that may run before raft is set

	transferEnded moment // empty while Raft is handing the leadership over, and before it first does
	resigned      moment
	unfit         atomic.Pointer[[]journal.NodeID]

	due      chan struct{} // a snapshot is due
	stop     chan struct{} // closed when Close begins
	unwatch  chan struct{} // closed when Raft has stopped
	stopped  sync.WaitGroup
	closing  sync.Once
	closeErr error

	snapshotsTaken atomic.Uint64
	snapshotFailed atomic.Pointer[error] // nil: the last one succeeded

	free, low, warn        atomic.Int64  // as in Stats
	inodesFree, inodesWarn atomic.Uint64 // the same
	logFull                atomic.Bool   // the log must not grow any more for members that are behind
}

// Open opens the data directory and starts Raft. An empty directory becomes what Config.Beginning says. Open does not
// wait for other nodes; Waiting tells what is missing. The errors are ErrLocked, ErrNewer, ErrUnwritable, ErrDamaged,
// ErrOtherNode and ErrOtherCluster, or those of Raft, its log or Pebble.
func Open(cfg Config) (*Replica, error) {
	return open(cfg, testHooks{})
}

// testHooks holds what tests replace.
type testHooks struct {
	wrap   func(diskLog) diskLog // inserts a faulty log between failStopLog and the real one
	timing timing                // zero: usualTiming
}

func open(cfg Config, hooks testHooks) (*Replica, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	if hooks.timing == (timing{}) {
		hooks.timing = usualTiming
	}
	r := &Replica{
		cfg: cfg, fatal: newFatalOnce(cfg.OnFatal), timing: hooks.timing, changing: make(chan struct{}, 1),
		due: make(chan struct{}, 1), stop: make(chan struct{}), unwatch: make(chan struct{}),
	}
	if r.directory, err = openDirectory(cfg); err != nil {
		return nil, err
	}
	if err := r.openParts(hooks); err != nil {
		r.release(nil)
		if cannotWrite(err) && !errors.Is(err, ErrUnwritable) {
			err = unwritable(r.directory.path, err)
		}
		return nil, err
	}
	return r, nil
}

func (r *Replica) openParts(hooks testHooks) error {
	path := filepath.Join(r.directory.path, logName)
	log, err := openLog(path, cmp.Or(r.cfg.SegmentBytes, SegmentBytes), r.cfg.Logger)
	if cannotWrite(err) {
		return unwritable(path, err)
	}
	if err != nil {
		return fmt.Errorf("%w: %s cannot be opened: %w; %s", ErrDamaged, path, err, remedy)
	}
	r.disk, r.closeDisk = log, log.Close
	if hooks.wrap != nil {
		r.disk = hooks.wrap(log)
	}
	if r.cfg.SyncDelay != nil {
		r.disk = delayedLog{r.disk, r.cfg.SyncDelay}
	}
	if err := r.openSnapshots(); err != nil {
		return err
	}
	if err := r.openEvents(); err != nil {
		return unwritable(r.directory.path, err)
	}
	r.failStop = &failStopLog{disk: r.disk, path: path, logger: r.cfg.Logger, fatal: r.fatal, floor: r.floor, leads: r.leads}
	r.elections = &elections{StableStore: r.failStop, raft: &r.started}
	r.machine = &stateMachine{
		dir: filepath.Join(r.directory.path, stateName), limits: r.cfg.Limits, size: r.cfg.storeSize(), logger: r.cfg.Logger,
		snapshots: r.snapshots, failStop: r.failStop, fatal: r.fatal, onApplied: r.cfg.OnApplied, onInstalled: r.cfg.OnInstalled,
		decoded: func(entry []byte) (*journal.Batch, bool) { return r.proposer.decoded(entry) },
		grown:   r.grown, events: r.cfg.Events, appliedBefore: r.appliedBefore(),
	}
	if r.snapshots.newest() == 0 {
		if err := r.machine.start(); err != nil {
			return err
		}
	}
	return r.startRaft()
}

// openLog repairs and opens the log. The file with its metadata is mapped into memory and has no checksums. If it is
// damaged or shorter than it was, the library that reads it panics or faults, which openLog turns into an error.
func openLog(path string, segmentBytes int, logger *slog.Logger) (log *wal.WAL, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%s is damaged (%v)", metadb.FileName, p)
		}
	}()
	repaired, err := repairLog(path)
	if err != nil {
		return nil, err
	}
	if repaired != "" {
		logger.Warn("a crash left an incomplete write in the log; it was repaired, and nothing acknowledged was lost", "path", path, "repair", repaired)
	}
	return wal.Open(path, wal.WithLogger(newRaftLogger(logger, "log")), wal.WithSegmentSize(segmentBytes))
}

func (r *Replica) startRaft() error {
	r.failStop.stored.note()
	cache, err := raft.NewLogCache(LogCacheEntries, r.failStop)
	if err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	r.cache = cache
	conf := raftConfig(r.cfg, r.timing)
	hasJournal, err := r.begin(conf)
	if err != nil {
		return err
	}
	r.failStop.enter(writing)
	// From here on, Raft's goroutines call the state machine, which uses the proposer.
	r.proposer = newProposer(func(entry []byte, timeout time.Duration) raft.ApplyFuture {
		return r.raft.ApplyLog(withChecksum(entry), timeout)
	}, r.endIfStuck)
	started, err := newRaft(conf, r.machine, cache, r.elections, r.snapshots, r.transport())
	switch why := r.machine.unrestored; {
	case err != nil && cannotWrite(why):
		return unwritable(r.directory.path, why)
	case err != nil && errors.Is(why, journal.ErrVersion):
		return fmt.Errorf("%w: the newest snapshot: %w", ErrNewer, why)
	case err != nil && why != nil: // it is more precise than Raft's error
		return fmt.Errorf("replica: the newest snapshot could not be loaded: %w; %s", why, remedyDisk)
	case err != nil:
		return err
	}
	r.raft = started
	r.started.Store(started)
	r.failStop.enter(running)
	r.stopped.Go(func() { r.failStop.watch(r.unwatch) })
	r.stopped.Go(r.runSnapshotter)
	r.stopped.Go(r.runSnapshotRepair)
	r.stopped.Go(r.watchDisk)
	r.stopped.Go(r.noteCommitted)
	if r.fenced != nil {
		r.stopped.Go(func() { r.becomeMember(hasJournal) })
	}
	if err := r.hastenElection(); err != nil {
		return err
	}
	r.stopped.Go(func() { r.elections.watch(r.raft.ReloadableConfig().ElectionTimeout, r.unwatch) })
	return nil
}

// newRaft starts Raft. It turns the panic with which Raft reacts to an unreadable log into an error.
func newRaft(conf *raft.Config, machine raft.FSM, log raft.LogStore, stable raft.StableStore, snapshots raft.SnapshotStore, transport raft.Transport) (r *raft.Raft, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: Raft cannot start: %v; %s", ErrDamaged, p, remedy)
		}
	}()
	r, err = raft.NewRaft(conf, machine, log, stable, snapshots, transport)
	if err != nil {
		return nil, fmt.Errorf("replica: start Raft: %w", err)
	}
	return r, nil
}

// hastenElection sets the final timeouts. Raft checks for a leader immediately when its heartbeat timeout is lowered.
// So a single node need not wait the 0.5 to 1 s in which another node could have been heard.
func (r *Replica) hastenElection() error {
	next := r.raft.ReloadableConfig()
	next.HeartbeatTimeout, next.ElectionTimeout = r.timing.heartbeat, r.timing.election
	members := r.raft.GetConfiguration().Configuration().Servers
	if len(members) != 1 || members[0].ID != serverID(r.cfg.Node) {
		next.HeartbeatTimeout += time.Millisecond
		next.ElectionTimeout += time.Millisecond
	}
	if err := r.raft.ReloadConfig(next); err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	return nil
}

// Propose proposes an encoded journal.Batch to Raft and returns at once. Entries are proposed in the order of the
// calls. The replica keeps the entry in memory, so the caller must not change it afterwards.
func (r *Replica) Propose(entry []byte) Future { return r.proposer.propose(entry) }

// View calls f with the state machine while no entry is being applied. f must be short, must only read, and must not
// keep references.
func (r *Replica) View(f func(*journal.Machine)) { r.machine.view(f) }

// Leadership reports whether this node leads, and in which term. Terms only increase: if two calls both report leading
// with the same term, this node has led all the time in between.
func (r *Replica) Leadership() (term uint64, leading bool) {
	for {
		term = r.raft.CurrentTerm()
		leading = r.raft.State() == raft.Leader
		if r.raft.CurrentTerm() == term {
			return term, leading
		}
	}
}

// LeadershipChanged receives a signal after Leadership may have changed. Signals coalesce: a single one may stand for a
// leadership that was lost and won again. So compare terms, and ignore the value. There is one channel, for one reader.
func (r *Replica) LeadershipChanged() <-chan bool { return r.raft.LeaderCh() }

// Barrier waits until every entry committed before the call is applied here. It returns the term in which this node led
// from before the barrier was appended until it was applied. timeout bounds the wait for Raft to accept the barrier.
// The error is ErrNotLeader or ErrClosed; a failed barrier has no effect.
func (r *Replica) Barrier(timeout time.Duration) (term uint64, err error) {
	term, leading := r.Leadership()
	if !leading {
		return 0, ErrNotLeader
	}
	err = r.await(r.raft.ApplyLog(withChecksum(barrier()), timeout))
	r.endIfStuck(err)
	if errors.Is(err, ErrClosed) {
		return 0, err
	}
	if err != nil {
		return 0, fmt.Errorf("%w (%v)", ErrNotLeader, err)
	}
	if now, leading := r.Leadership(); !leading || now != term {
		return 0, fmt.Errorf("%w (it led in term %d, the term is %d now)", ErrNotLeader, term, now)
	}
	return term, nil
}

// barrier returns an entry without commands. Raft has barriers of its own, but keeps them from the state machine. A
// snapshot would then end at an index that nodes without the snapshot do not count as applied.
func barrier() []byte {
	entry, _ := (&journal.Batch{Version: journal.VersionPreviousRelease}).MarshalVT() // a number can always be encoded
	return entry
}

// await waits for Raft's answer or for Close, because Raft never answers for entries that were committed but not
// applied when it was shut down.
func (r *Replica) await(f raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		return err
	case <-r.stop:
		return ErrClosed
	}
}

// Stats holds a replica's figures for metrics.
type Stats struct {
	Term          uint64
	Leading       bool
	LastIndex     uint64 // of the log
	CommitIndex   uint64
	AppliedIndex  uint64 // the same on all nodes that have the same entries
	SnapshotIndex uint64 // of the newest snapshot; 0 if there is none
	// LogBytes is how much log was applied since the newest snapshot was started.
	LogBytes      int64
	Snapshots     uint64        // taken since the start
	SnapshotPause time.Duration // how long the last one held up entries
	SnapshotError error         // why the last one failed; nil if it succeeded
	Snapshotting  bool          // one holds up entries now
	// WriteDelay is how long the last append to the log took, or the one in progress if that is longer.
	WriteDelay time.Duration
	// DiskFree is how many bytes were free under the data directory when that was last measured. With less than
	// DiskLow, the node may soon end for want of space. DiskLow is 0 before the first measurement.
	DiskFree int64
	DiskLow  int64
	DiskWarn int64 // a tenth of the disk
	// InodesFree is how many more files the disk can hold, and InodesWarn a tenth of all. Both are 0 if it has no such limit.
	InodesFree uint64
	InodesWarn uint64
	// SnapshotDamage is why this node cannot send its snapshot to others; nil: no damage is known.
	SnapshotDamage error
}

// Stats returns the replica's figures. Unlike Raft's own Stats, it takes no lock that is held during input or output.
func (r *Replica) Stats() Stats {
	term, leading := r.Leadership()
	var failed error
	if err := r.snapshotFailed.Load(); err != nil {
		failed = *err
	}
	return Stats{
		Term: term, Leading: leading,
		LastIndex: r.raft.LastIndex(), CommitIndex: r.raft.CommitIndex(), AppliedIndex: r.machine.applied.Load(),
		SnapshotIndex: r.snapshots.newest(), LogBytes: r.machine.bytes.Load(),
		Snapshots: r.snapshotsTaken.Load(), SnapshotPause: time.Duration(r.machine.paused.Load()), SnapshotError: failed,
		Snapshotting: r.machine.pausing.Load(), WriteDelay: r.failStop.appends.delay(),
		DiskFree: r.free.Load(), DiskLow: r.low.Load(), DiskWarn: r.warn.Load(),
		InodesFree: r.inodesFree.Load(), InodesWarn: r.inodesWarn.Load(), SnapshotDamage: r.snapshots.knownDamage(),
	}
}

// Close refuses new proposals, waits up to 5 s for those in progress, and stops the replica. If the next start would
// replay much of the log, it first spends up to 15 s on a snapshot.
func (r *Replica) Close() error { return r.CloseAfter(nil) }

// CloseAfter is Close for a caller whose goroutines both wait for proposals and call View. It calls waitForReaders when
// every proposal has been answered and the store is still open.
func (r *Replica) CloseAfter(waitForReaders func()) error {
	r.closing.Do(func() { r.closeErr = r.release(waitForReaders) })
	return r.closeErr
}

// release closes all open parts, each before the parts that it uses.
func (r *Replica) release(waitForReaders func()) error {
	var errs []error
	if r.proposer != nil {
		select {
		case <-r.fatal.failed: // proposals in progress will never be answered
			r.proposer.drain(0)
		default:
			r.proposer.drain(closeTimeout)
			r.snapshotAtClose()
		}
	}
	close(r.stop)
	close(r.fatal.released)
	var ended raft.Future
	if r.raft != nil {
		ended = r.raft.Shutdown()
	}
	if closer, ok := r.transport().(raft.WithClose); ok {
		errs = append(errs, closer.Close()) // or Raft would wait for its attempts to reach coordinators that are down
	}
	if ended != nil {
		errs = append(errs, ended.Error())
	}
	close(r.unwatch)
	r.stopped.Wait()
	if r.proposer != nil {
		r.proposer.abandon()
	}
	if waitForReaders != nil {
		waitForReaders()
	}
	if r.failStop != nil {
		r.failStop.enter(closing)
	}
	if r.machine != nil {
		errs = append(errs, r.machine.close(), r.cfg.Events.Close())
	}
	if r.closeDisk != nil {
		errs = append(errs, r.closeDisk())
	}
	return errors.Join(append(errs, r.directory.close())...)
}
