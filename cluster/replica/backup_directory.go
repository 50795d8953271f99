package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"netbank/cluster/journal"
)

// ReplayDirectory writes a backup of a stopped node's data directory, and changes nothing in it. The backup has the entries
// that are certainly committed (see stoppedLog.committed), and of the later ones only what Tail describes. Its header names no
// key-encryption key. Other nodes may have committed any number of entries that this one never got.
//
// The errors are ErrLocked if the node runs, ErrNoJournal, ErrDamaged, ErrNewer, and those of Replay.
func ReplayDirectory(ctx context.Context, cfg ReplayConfig, dir string, out io.Writer) (Replayed, error) {
	id, found, err := readVersion(dir)
	if err != nil {
		return Replayed{}, err
	}
	if !found {
		return Replayed{}, fmt.Errorf("%w: there is none in %s; name the --data-dir of a coordinator", ErrNoJournal, dir)
	}
	// A copy of the directory may lack the file. A shared lock needs no right to write.
	if lock, err := os.Open(filepath.Join(dir, lockName)); err == nil {
		defer lock.Close()
		if errors.Is(syscall.Flock(int(lock.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
			return Replayed{}, fmt.Errorf("%w: a node runs in %s; stop it first", ErrLocked, dir)
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return Replayed{}, fmt.Errorf("replica: %w", err)
	}
	return runReplay(ctx, cfg, out, func(r *replay) error {
		base, known, err := r.chooseSnapshot(filepath.Join(dir, snapshotsName))
		if err != nil {
			return err
		}
		r.Header = BackupHeader{Cluster: id.cluster, Node: id.node, Index: base.Index, Term: base.Term}
		var from string
		if base.ID != "" {
			from = filepath.Join(dir, snapshotsName, base.ID)
		}
		if err := r.load(from); err != nil {
			return err
		}
		log := &stoppedLog{node: id.node, after: base.Index, members: base.Configuration, proved: max(known, readCommitted(dir))}
		if log.WAL, log.broken = r.copyLog(filepath.Join(dir, logName)); errors.Is(log.broken, ErrScratch) {
			return log.broken
		} else if log.broken == nil {
			defer log.Close()
		}
		again := *log
		err = r.follow(log.committed)
		if err == nil && (r.Cut || len(log.uncertain) > 0) {
			err = r.keepProtections(func(later *replay) error {
				if err := later.load(from); err != nil {
					return err
				}
				return later.follow(again.all)
			})
		}
		if err != nil || r.Cut {
			return err
		}
		return r.readTail(log.uncertain)
	})
}

// chooseSnapshot returns the newest snapshot that is whole, if there is one, and the last entry of the newest of all.
func (r *replay) chooseSnapshot(path string) (_ raft.SnapshotMeta, newest uint64, _ error) {
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return raft.SnapshotMeta{}, 0, fmt.Errorf("replica: %w", err)
	}
	s := &snapshots{path: path}
	for _, entry := range slices.Backward(entries) {
		named, ok := parseSnapshotName(entry.Name())
		if !ok {
			continue
		}
		newest = max(newest, named.Index)
		m, err := s.readManifest(named.ID)
		if err == nil {
			err = s.verify(m)
		}
		if err == nil {
			return m.Meta, newest, nil
		}
		r.cfg.Logger.Warn("a snapshot is damaged; trying what is before it, and the log", "snapshot", named.ID, "error", err)
	}
	return raft.SnapshotMeta{}, newest, nil
}

// copyLog opens a copy of the log, because opening it repairs what a crash has left.
func (r *replay) copyLog(from string) (*wal.WAL, error) {
	to := filepath.Join(r.dir, logName)
	if err := os.Mkdir(to, 0o700); err != nil {
		return nil, r.unwritable(err)
	}
	files, err := os.ReadDir(from)
	for i := 0; err == nil && i < len(files); i++ {
		if err = r.ctx.Err(); err == nil {
			err = copyFile(filepath.Join(from, files[i].Name()), filepath.Join(to, files[i].Name()))
		}
	}
	var log *wal.WAL
	if err == nil {
		log, err = openLog(to, SegmentBytes, r.cfg.Logger)
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return nil, r.unwritable(err)
	} else if err != nil {
		return nil, fmt.Errorf("%w: %s cannot be opened: %w", ErrDamaged, from, err)
	}
	return log, nil
}

// stoppedLog is the log of a node that does not run.
type stoppedLog struct {
	*wal.WAL
	broken  error // why it could not be opened
	node    journal.NodeID
	after   uint64             // the last entry of the snapshot
	members raft.Configuration // as of the last entry read
	proved  uint64             // the last entry that is known to be committed

	packed    []LogEntry // the newest entries of one term that a leader has packed
	uncertain []LogEntry // those that were read, and are after proved
}

// committed yields the entries after the snapshot that are certainly committed, and leaves the others in uncertain. Raft
// does not store its commit index, but an entry is committed, with all before it, if
//
//   - a snapshot covers it, or the node has noted that it has applied it (commit_note.go);
//   - its leader has packed EntriesInFlight more in the same term. It packs no further one before it knows the outcome of
//     the oldest, and every outcome other than a commit ends its term. This holds for the logs of all versions;
//   - this node is the only voter, so that its own disk is the quorum.
func (l *stoppedLog) committed(yield func(LogEntry, error) bool) {
	release := func() bool {
		for ; len(l.uncertain) > 0 && l.uncertain[0].Index <= l.proved; l.uncertain = l.uncertain[1:] {
			if !yield(l.uncertain[0], nil) {
				return false
			}
		}
		return true
	}
	last, err := l.last()
	for index := l.after + 1; err == nil && index <= last; index++ {
		if err = l.read(index); !release() {
			return
		}
	}
	if err != nil {
		yield(LogEntry{}, err)
		return
	}
	if !slices.ContainsFunc(l.members.Servers, func(s raft.Server) bool { return (s.Suffrage == raft.Voter) != (s.ID == serverID(l.node)) }) {
		l.proved = last
	}
	release()
}

// all yields the entries after the snapshot, whether they are committed or not.
func (l *stoppedLog) all(yield func(LogEntry, error) bool) {
	l.proved, _ = l.last() // committed reports its error
	l.committed(yield)
}

// last returns the last entry that the log has or should have.
func (l *stoppedLog) last() (uint64, error) {
	if l.broken != nil {
		return 0, l.broken
	}
	last, err := l.LastIndex()
	return max(last, l.proved), err
}

// read adds an entry to uncertain, and notes what it proves.
func (l *stoppedLog) read(index uint64) error {
	var stored raft.Log
	err := l.GetLog(index, &stored)
	if err == nil {
		err = checkEntry(&stored)
	}
	entry, batch := LogEntry{Index: index, Term: stored.Term}, new(journal.Batch)
	switch {
	case err != nil:
	case stored.Type == raft.LogCommand:
		entry.Data, err = stored.Data, batch.UnmarshalVT(stored.Data)
	case stored.Type == raft.LogConfiguration:
		l.members, err = decodeMembers(stored.Data)
	}
	if err != nil {
		return fmt.Errorf("%w: entry %d of its log cannot be read: %w", ErrDamaged, index, err)
	}
	l.uncertain = append(l.uncertain, entry)
	if batch.StampMs == 0 { // barriers and the entries of a restore do not count as in flight
		return nil
	}
	if len(l.packed) > 0 && l.packed[0].Term != entry.Term {
		l.packed = nil
	}
	if l.packed = append(l.packed, entry); len(l.packed) > EntriesInFlight {
		l.proved, l.packed = max(l.proved, l.packed[0].Index), l.packed[1:]
	}
	return nil
}

// decodeMembers turns the panic with which Raft reacts to a damaged list of members into an error.
func decodeMembers(data []byte) (members raft.Configuration, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	return raft.DecodeConfiguration(data), nil
}
