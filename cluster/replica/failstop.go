package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// How long one operation on the log may take, and how often the watchdog checks. hashicorp/raft continues to send
// heartbeats while its log hangs, so no other leader is elected: the leader's process must end. A follower that hangs
// does not affect the others, so it gets more time. A leader that no other node could replace is not ended: that would
// turn a pause of the disk into a closed bank.
const (
	SilenceLeaderMax   = 3 * time.Second
	SilenceFollowerMax = 15 * time.Second
	watchdogInterval   = 100 * time.Millisecond
)

// fatalOnce ends the process after a failure. It acts once. Goroutines that meet a failure afterwards are blocked until
// Close, so that Raft never continues as if the failed operation had succeeded.
type fatalOnce struct {
	onFatal func(error)

	once     sync.Once
	failed   chan struct{}
	released chan struct{}
}

func newFatalOnce(blow func(error)) *fatalOnce {
	return &fatalOnce{onFatal: blow, failed: make(chan struct{}), released: make(chan struct{})}
}

// report reports the first failure. It returns if the process has not ended.
func (f *fatalOnce) report(err error) {
	f.once.Do(func() {
		close(f.failed)
		f.onFatal(err)
	})
}

// stop reports a failure and ends the calling goroutine, but not before Close.
func (f *fatalOnce) stop(err error) {
	f.report(err)
	<-f.released
	runtime.Goexit()
}

// hold blocks the calling goroutine if a failure was reported.
func (f *fatalOnce) hold() {
	select {
	case <-f.failed:
		<-f.released
		runtime.Goexit()
	default:
	}
}

// diskLog is the log that failStopLog wraps: raft-wal, or a faulty one in tests.
type diskLog interface {
	raft.LogStore
	raft.StableStore
}

// failStopLog wraps Raft's log. If an operation fails or hangs, it ends the process through fatalOnce. It never lets Raft
// continue without the operation.
type failStopLog struct {
	disk    diskLog
	path    string
	logger  *slog.Logger
	fatal   *fatalOnce
	leads   func() (leading, replaceable bool)
	floor   func() (newest, older uint64, local bool)
	stored  moment // when a command was last appended; at first, when the log was opened
	appends stopwatch

	mu      sync.Mutex
	phase   phase
	elapsed time.Duration // running time that the watchdog has observed: see tick
	running []operation
}

type phase uint8

// While the replica opens, errors are returned to Open. Raft's constructor only reads, so writes are guarded from the
// moment it is called, and reads after it has returned. After Raft has stopped, late readers may find the log closed.
const (
	opening phase = iota
	writing
	running
	closing
)

// operation is a call to the log in progress. A slot with an empty name is free.
type operation struct {
	name  string
	since time.Duration // measured in failStopLog.elapsed
}

var (
	_ raft.LogStore          = (*failStopLog)(nil)
	_ raft.StableStore       = (*failStopLog)(nil)
	_ raft.MonotonicLogStore = (*failStopLog)(nil)
)

func (g *failStopLog) enter(p phase) {
	g.mu.Lock()
	g.phase = p
	g.mu.Unlock()
}

func (g *failStopLog) begin(name string) (slot int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	op := operation{name, g.elapsed + watchdogInterval} // the current tick may be almost over
	for i := range g.running {
		if g.running[i].name == "" {
			g.running[i] = op
			return i
		}
	}
	g.running = append(g.running, op)
	return len(g.running) - 1
}

// end ends an operation. Errors of guarded operations are not returned to Raft.
func (g *failStopLog) end(slot int, write bool, err error) error {
	g.mu.Lock()
	name := g.running[slot].name
	g.running[slot].name = ""
	p := g.phase
	g.mu.Unlock()
	if p == opening || p == closing {
		return err
	}
	// If the watchdog has already reported this operation as hanging, its return comes too late.
	g.fatal.hold()
	// A missing entry is a normal answer: Raft then sends a snapshot.
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || (p == writing && !write) {
		return err
	}
	g.fatal.stop(fmt.Errorf("replica: %s under %s failed: %w; free or replace the disk, then start this node again: everything acknowledged is on the disks of a majority of the nodes", name, g.path, err))
	return err
}

// watch checks for hanging operations until stop is closed.
func (g *failStopLog) watch(stop <-chan struct{}) {
	ticker := time.NewTicker(watchdogInterval)
	defer ticker.Stop()
	before := time.Now()
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
			now := time.Now()
			g.tick(now.Sub(before))
			before = now
		}
	}
}

// tick checks once. If the process was suspended, for example by a debugger or the migration of a virtual machine, the
// disk may have answered in the meantime. So a long gap between two checks counts as a short one.
func (g *failStopLog) tick(elapsed time.Duration) {
	name, took := g.slowest(min(elapsed, 2*watchdogInterval))
	limit, role := SilenceFollowerMax, "this node"
	if leading, replaceable := g.leads(); leading {
		if !replaceable {
			return
		}
		limit, role = SilenceLeaderMax, "the leader"
	}
	if took >= limit {
		g.fatal.report(fmt.Errorf("replica: %s under %s has not returned for %v, and %s may wait %v; check the disk, then start this node again: everything acknowledged is on the disks of a majority of the nodes",
			name, g.path, took.Round(watchdogInterval), role, limit))
	}
}

// leads reports whether this node leads, and whether the other voters that answer it are a quorum without it.
func (r *Replica) leads() (leading, replaceable bool) {
	if _, leading := r.Leadership(); !leading {
		return false, false
	}
	members, answering := r.Members(), 0
	for _, m := range members {
		if m.Voter && !m.Self && time.Since(m.Contact) < r.timing.heartbeat {
			answering++
		}
	}
	return true, answering > voters(members)/2
}

func (g *failStopLog) slowest(elapsed time.Duration) (name string, took time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.elapsed += elapsed
	for _, op := range g.running {
		if op.name != "" && g.elapsed-op.since > took {
			name, took = op.name, g.elapsed-op.since
		}
	}
	return name, took
}

// IsMonotonic implements raft.MonotonicLogStore. raft-wal accepts no gaps.
func (g *failStopLog) IsMonotonic() bool { return true }

// FirstIndex implements raft.LogStore.
func (g *failStopLog) FirstIndex() (uint64, error) {
	slot := g.begin("reading the log's first index")
	index, err := g.disk.FirstIndex()
	return index, g.end(slot, false, err)
}

// LastIndex implements raft.LogStore.
func (g *failStopLog) LastIndex() (uint64, error) {
	slot := g.begin("reading the log's last index")
	index, err := g.disk.LastIndex()
	return index, g.end(slot, false, err)
}

// GetLog implements raft.LogStore. An entry that cannot be read counts as compacted if the newest snapshot covers it.
// Then Raft sends the snapshot to the follower that lacks the entry. Otherwise the leader would end each time that such a
// follower asks, and if there is no third node, the two could never go on.
func (g *failStopLog) GetLog(index uint64, entry *raft.Log) error {
	slot := g.begin("reading the log")
	err := g.disk.GetLog(index, entry)
	if err == nil {
		err = checkEntry(entry)
	}
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		if newest, _, _ := g.floor(); index <= newest {
			g.logger.Error("an old entry of the log cannot be read; the newest snapshot is used in its place; check the disk", "path", g.path, "entry", index, "error", err)
			err = raft.ErrLogNotFound
		}
	}
	return g.end(slot, false, err)
}

// StoreLog implements raft.LogStore.
func (g *failStopLog) StoreLog(entry *raft.Log) error { return g.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (g *failStopLog) StoreLogs(entries []*raft.Log) error {
	if slices.ContainsFunc(entries, hasCommands) {
		g.stored.note()
	}
	g.appends.start()
	defer g.appends.stop()
	slot := g.begin("appending to the log")
	return g.end(slot, true, g.disk.StoreLogs(entries))
}

// DeleteRange implements raft.LogStore. When Raft compacts the log after a snapshot, entries after the older kept
// snapshot remain. So that snapshot and the log still give the complete state if the newest one turns out to be
// damaged.
func (g *failStopLog) DeleteRange(from, to uint64) error {
	first, err := g.FirstIndex()
	if err != nil {
		return err
	}
	newest, older, local := g.floor()
	// A range that ends at or before the newest snapshot is a compaction, unless that snapshot came from another node:
	// then Raft deletes the whole log, which may not fit the snapshot. A range beyond it is a conflicting tail, which
	// must be deleted.
	if local && from <= first && to <= newest {
		to = min(to, older)
	}
	if to < from {
		return nil
	}
	slot := g.begin("deleting from the log")
	return g.end(slot, true, g.disk.DeleteRange(from, to))
}

// Set implements raft.StableStore.
func (g *failStopLog) Set(key, value []byte) error {
	slot := g.begin("writing term or vote")
	return g.end(slot, true, g.disk.Set(key, value))
}

// Get implements raft.StableStore.
func (g *failStopLog) Get(key []byte) ([]byte, error) {
	slot := g.begin("reading term or vote")
	value, err := g.disk.Get(key)
	return value, g.end(slot, false, err)
}

// SetUint64 implements raft.StableStore.
func (g *failStopLog) SetUint64(key []byte, value uint64) error {
	slot := g.begin("writing term or vote")
	return g.end(slot, true, g.disk.SetUint64(key, value))
}

// GetUint64 implements raft.StableStore.
func (g *failStopLog) GetUint64(key []byte) (uint64, error) {
	slot := g.begin("reading term or vote")
	value, err := g.disk.GetUint64(key)
	return value, g.end(slot, false, err)
}
