package replica

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// snapshotRetry is the pause after a failed snapshot. The log keeps all entries in the meantime.
const snapshotRetry = 30 * time.Second

// Bounds of the snapshot at a clean stop.
const (
	closeSnapshotBytes = 4 << 20          // less log is replayed in half a second
	closeSnapshotWait  = 15 * time.Second // what a drain leaves of the shortest stop timeout in deploy/
)

// openSnapshots chooses the snapshot to start from, and checks that no entries are missing between it and the log.
func (r *Replica) openSnapshots() error {
	path := r.directory.path
	s, unreadable, err := openSnapshots(r.directory.snapshots(), r.cfg.Logger)
	if err != nil {
		return err
	}
	r.snapshots, s.stop = s, r.stop
	s.failed = func(err error) {
		r.fatal.report(fmt.Errorf("replica: a snapshot from another node could not be stored under %s: %w; free or replace the disk, then start this node again: it continues from its newest complete state", s.path, err))
	}
	first, err := r.disk.FirstIndex()
	if err != nil {
		return fmt.Errorf("replica: read the log: %w", err)
	}
	last, err := r.disk.LastIndex()
	if err != nil {
		return fmt.Errorf("replica: read the log: %w", err)
	}
	damaged := unreadable
	for len(s.kept) > 0 {
		newest := s.kept[0]
		r.cfg.Logger.Info("checking and loading the newest snapshot", "snapshot", newest.Meta.ID, "bytes", newest.Meta.Size)
		err := s.verify(newest)
		if err == nil {
			s.verified = newest.Meta.ID
			break
		}
		r.cfg.Logger.Error("the newest snapshot is damaged; trying the one before it and the log", "snapshot", newest.Meta.ID, "error", err)
		damaged = append(damaged, newest)
		s.kept = s.kept[1:]
	}
	from := s.newest()
	for _, d := range damaged {
		// The log must contain everything that a damaged snapshot covered beyond the remaining one.
		if d.Meta.Index > from && (last < d.Meta.Index || first > from+1) {
			return fmt.Errorf("%w: snapshot %s under %s is damaged, and without it entries %d to %d are missing; %s",
				ErrDamaged, d.Meta.ID, path, from+1, missingEnd(first, last, d.Meta.Index), remedy)
		}
	}
	for _, d := range damaged {
		if err := s.setAside(d.Meta.ID); err != nil {
			return unwritable(path, err)
		}
	}
	return r.joinLog(first, last, from)
}

func missingEnd(first, last, covered uint64) uint64 {
	if last < covered {
		return covered
	}
	return first - 1
}

// joinLog empties a log that ends before the snapshot. This happens only if a snapshot came from another node and a
// crash prevented Raft from emptying the log itself. raft-wal accepts no gaps, and would reject every further entry.
// After a snapshot of this node's own state, the log reaches at least as far, or it has lost entries.
func (r *Replica) joinLog(first, last, from uint64) error {
	if last > 0 && first > from+1 {
		return fmt.Errorf("%w: the newest snapshot under %s ends at entry %d, but the log begins at entry %d; %s", ErrDamaged, r.directory.path, from, first, remedy)
	}
	if from > last && !r.snapshots.kept[0].Streamed {
		return fmt.Errorf("%w: the newest snapshot under %s ends at entry %d, but the log already ends at %d, so what followed is lost; %s", ErrDamaged, r.directory.path, from, last, remedy)
	}
	if last == 0 || last >= from {
		return nil
	}
	r.cfg.Logger.Warn("the newest snapshot ends past the log's end; the log is emptied", "snapshot", from, "first", first, "last", last)
	if err := r.disk.DeleteRange(first, last); err != nil {
		return unwritable(r.directory.path, err)
	}
	return nil
}

// snapshotAfter returns how much log is written between two snapshots. Each one copies the whole live set. With millions
// of customers that is more than SnapshotBytes, and a node would write more copies than log.
func (r *Replica) snapshotAfter() int64 { return max(r.cfg.SnapshotBytes, r.snapshots.liveBytes()) }

// grown requests a snapshot when enough log was written.
func (r *Replica) grown(bytes int64) {
	if bytes < r.snapshotAfter() {
		return
	}
	select {
	case r.due <- struct{}{}:
	default:
	}
}

// floor is snapshots.floor, but keeps what a member still lacks that answers this leader. Sending a large snapshot takes
// longer than TrailingLogs last. If the entries after it were gone by then, the member would need another snapshot, and
// so on for ever.
//
// But a member that lacks much more log than a snapshot is long has a snapshot sooner. So the log grows for it to twice the
// size of a snapshot and logBehindMax. This lasts while a snapshot is sent, unless the log grows faster than that, and then
// the member cannot keep up in any case. When the disk fills up, this node goes first.
func (r *Replica) floor() (newest, older uint64, local bool) {
	newest, older, local = r.snapshots.floor()
	if r.started.Load() == nil || r.logFull.Load() {
		return newest, older, local
	}
	for _, m := range r.Members() {
		if time.Since(m.Contact) < r.timing.heartbeat {
			older = min(older, m.Matched)
		}
	}
	return newest, older, local
}

func (r *Replica) runSnapshotter() {
	for {
		select {
		case <-r.stop:
			return
		case <-r.due:
		}
		if r.machine.bytes.Load() < r.snapshotAfter() {
			continue // another one was taken in the meantime
		}
		if err := r.Snapshot(); err != nil {
			r.cfg.Logger.Error("no snapshot could be taken; the log grows until one succeeds", "error", err, "log_bytes", r.machine.bytes.Load(), "retry_after", snapshotRetry)
			select {
			case <-r.stop:
				return
			case <-time.After(snapshotRetry):
			}
		}
	}
}

// snapshotAtClose spares the next start a long replay. The log has everything, so the node stops all the same if it fails.
func (r *Replica) snapshotAtClose() {
	if r.machine.bytes.Load() < max(closeSnapshotBytes, r.snapshots.liveBytes()/16) {
		return
	}
	if _, leads := r.Leadership(); leads && slices.ContainsFunc(r.Members(), func(m Member) bool { return m.Voter && !m.Self }) {
		return // its heartbeats would keep the others from electing a leader that works
	}
	done := make(chan error, 1)
	r.stopped.Go(func() {
		err := r.roomForSnapshot()
		if err == nil {
			err = r.Snapshot()
		}
		done <- err
	})
	err := os.ErrDeadlineExceeded
	select {
	case err = <-done:
	case <-r.fatal.failed:
	case <-time.After(closeSnapshotWait):
	}
	if err != nil {
		r.cfg.Logger.Warn("no snapshot was taken at the stop, so the next start replays the log", "error", err)
	}
}

// Snapshot takes a snapshot, unless nothing was applied since the last one. It returns when the snapshot is durable.
func (r *Replica) Snapshot() error {
	if r.machine.applied.Load() == r.snapshots.newest() {
		return nil
	}
	return r.takeSnapshot()
}

func (r *Replica) takeSnapshot() error {
	r.preflush()
	err := r.raft.Snapshot().Error()
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	if err != nil {
		err = fmt.Errorf("replica: take a snapshot: %w", err)
		r.snapshotFailed.Store(&err)
		return err
	}
	r.snapshotFailed.Store(nil)
	r.snapshotsTaken.Add(1)
	return nil
}

// preflush makes Pebble write most of its memory before the snapshot, during which entries must wait. It is an
// optimisation, so its failure does not matter.
func (r *Replica) preflush() {
	r.machine.mu.RLock()
	done, err := r.machine.store.preflush()
	r.machine.mu.RUnlock()
	if err != nil {
		return
	}
	timer := time.NewTimer(preflushWait)
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
	case <-r.stop:
	}
}
