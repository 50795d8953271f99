package replica

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"netbank/cluster/journal"
)

// backupTriesMax is how often another snapshot is chosen because later snapshots replaced the chosen one while its
// files were being linked.
const backupTriesMax = 5

// Backup is a consistent copy of the journal, ready to be written. The caller must close it.
type Backup struct {
	replica *Replica
	header  BackupHeader
	head    []byte
	dir     string // hard links to the snapshot's files, which remain when later snapshots replace it
	files   []file
}

// Backup takes a snapshot and returns it as a backup. It contains everything that was committed and applied on this
// node before the call. A follower may be behind the leader. writer is the name of the program, and kekID the id of the
// key-encryption key (kek.Key.ID). A node can make only one backup at a time. Payments are delayed as by any other
// snapshot (Stats.SnapshotPause). The errors are ErrBackupRuns, ErrBackupRoom, ErrNoJournal, ErrNotApplied, or those of
// taking a snapshot.
func (r *Replica) Backup(writer, kekID string) (*Backup, error) {
	select {
	case <-r.stop:
		return nil, ErrClosed
	default:
	}
	if !r.snapshots.backingUp.CompareAndSwap(false, true) {
		return nil, ErrBackupRuns
	}
	b, err := r.backup(writer, kekID)
	if err != nil {
		r.snapshots.backingUp.Store(false)
	}
	return b, err
}

func (r *Replica) backup(writer, kekID string) (*Backup, error) {
	header := BackupHeader{
		Cluster: r.directory.identity.cluster, Node: r.cfg.Node, Taken: journal.MillisOf(time.Now()), KEK: kekID, Writer: writer,
	}
	// Raft does not store its commit index. Until a leader tells it, the state is that of the last snapshot.
	if applied, last := r.machine.applied.Load(), r.raft.LastIndex(); r.raft.CommitIndex() == 0 && last > applied {
		return nil, fmt.Errorf("%w: entries %d to %d would be missing", ErrNotApplied, applied+1, last)
	}
	r.View(func(m *journal.Machine) { header.Stamp = m.Now() })
	if header.Stamp == 0 {
		return nil, fmt.Errorf("%w: there is nothing to back up", ErrNoJournal)
	}
	if err := r.roomForSnapshot(); err != nil {
		return nil, err
	}
	if err := r.Snapshot(); err != nil {
		return nil, err
	}
	dir := filepath.Join(r.snapshots.path, "backup"+unfinished)
	m, err := r.snapshots.pin(dir)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	header.Index, header.Term, header.StreamBytes = m.Meta.Index, m.Meta.Term, streamSize(m.Files)
	b := &Backup{replica: r, header: header, dir: dir, files: m.Files}
	if b.head, err = header.encode(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return b, nil
}

// roomForSnapshot refuses a backup whose snapshot could fill the disk, because the store of finished payments would
// then fail and end a working node.
func (r *Replica) roomForSnapshot() error {
	if r.machine.applied.Load() == r.snapshots.newest() {
		return nil
	}
	need := r.snapshotNeeds()
	disk, err := r.diskSpace()
	if err != nil {
		return fmt.Errorf("replica: find out how much space is free for a backup: %w", err)
	}
	if disk.free < need {
		return fmt.Errorf("%w: %d MB are free under %s, but it may need %d; make room there, or ask another coordinator", ErrBackupRoom, disk.free>>20, r.directory.path, need>>20)
	}
	return nil
}

// pin links the files of the newest snapshot into dir. It holds no lock, because it must copy the files if the file
// system has no hard links. The snapshot may therefore be replaced meanwhile; pin then tries again with the next one.
func (s *snapshots) pin(dir string) (m manifest, err error) {
	for range backupTriesMax {
		s.mu.Lock()
		if len(s.kept) > 0 {
			m = s.kept[0]
		}
		s.mu.Unlock()
		if len(m.Files) == 0 {
			return m, ErrNoJournal
		}
		if err = s.link(m, dir); !errors.Is(err, fs.ErrNotExist) {
			return m, err
		}
	}
	return m, err
}

func (s *snapshots) link(m manifest, dir string) error {
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("replica: keep a snapshot for a backup: %w", err)
	}
	if err := os.MkdirAll(filepath.Join(dir, pebbleName), 0o700); err != nil {
		return fmt.Errorf("replica: keep a snapshot for a backup: %w", err)
	}
	for _, f := range m.Files {
		name := filepath.FromSlash(f.Name)
		if err := linkOrCopy(filepath.Join(s.path, m.Meta.ID, name), filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("replica: keep a snapshot for a backup: %w", err)
		}
	}
	return nil
}

// Header returns the description of the backup's contents.
func (b *Backup) Header() BackupHeader { return b.header }

// Size returns the number of bytes that WriteTo writes.
func (b *Backup) Size() int64 { return b.header.Bytes() }

// WriteTo implements io.WriterTo. The checksums in the backup are those from when the snapshot was taken. So whoever
// verifies the backup also detects files that the disk has damaged since.
func (b *Backup) WriteTo(to io.Writer) (int64, error) {
	return writeBackup(to, b.head, b.dir, b.files, b.replica.stop)
}

// writeBackup writes the head, the files of the snapshot in dir, and the trailer.
func writeBackup(to io.Writer, head []byte, dir string, files []file, stop <-chan struct{}) (int64, error) {
	sum := sha256.New()
	both := io.MultiWriter(to, sum)
	n, err := both.Write(head)
	written := int64(n)
	if err != nil {
		return written, err
	}
	stream := newStreamReader(dir, files)
	defer stream.Close()
	streamed, err := io.CopyBuffer(both, untilStopped{stream, stop}, make([]byte, 256<<10))
	written += streamed
	if err != nil {
		return written, err
	}
	n, err = to.Write(sum.Sum(nil))
	return written + int64(n), err
}

// untilStopped ends a copy when the replica closes.
type untilStopped struct {
	from io.Reader
	stop <-chan struct{}
}

func (r untilStopped) Read(p []byte) (int, error) {
	if err := stopError(r.stop); err != nil {
		return 0, err
	}
	return r.from.Read(p)
}

// Close releases the snapshot. It must be called exactly once.
func (b *Backup) Close() error {
	err := os.RemoveAll(b.dir)
	b.replica.snapshots.backingUp.Store(false)
	return err
}
