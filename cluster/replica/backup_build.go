package replica

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

const (
	// restoringName is the first file that a restore writes. While it exists and "version" does not, the directory is
	// not a valid data directory, and another restore may clear it.
	restoringName = "restoring"
	restoringText = "A backup is being restored into this directory. If no 'netbank restore' is running, it was broken off: run it again, or delete the directory.\n"
	// restoredCommandsMax is the number of commands in each of the entries that a restore writes. 512 of them with
	// their ids take less than half of EntryBytesMax.
	restoredCommandsMax = 512
)

// make creates the data directory. The version file is written last, because Open rejects a directory without it.
func (r *restore) make() (err error) {
	dir := r.cfg.Dir
	owner := ownerOf(dir)
	if err := makeDirectory(dir); err != nil {
		return unwritable(dir, err)
	}
	lock, err := lockDirectory(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	// A node may have been started here since the first check.
	if err := CheckEmpty(dir); err != nil {
		return err
	}
	// Without a version file, nothing here is of value: remove what an interrupted restore left, and after an error
	// also what this one leaves.
	if err := r.clear(); err != nil {
		return unwritable(dir, err)
	}
	if err := errors.Join(r.build(), giveTo(owner, dir)); err != nil {
		if errors.Is(err, ErrBackup) {
			return errors.Join(fmt.Errorf("%s: %w", r.cfg.Name, err), r.clear())
		}
		return errors.Join(unwritable(dir, err), r.clear())
	}
	return nil
}

// ownerOf returns the owner of a directory that exists or, if it does not, of the one in which it will be created.
func ownerOf(dir string) *syscall.Stat_t {
	for {
		info, err := os.Stat(dir)
		if err == nil {
			return info.Sys().(*syscall.Stat_t)
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return nil
		}
		dir = parent
	}
}

// giveTo gives everything in the directory to the owner. Operators restore as root, but nodes do not run as root and
// could not open the directory.
func giveTo(owner *syscall.Stat_t, dir string) error {
	if owner == nil || os.Geteuid() != 0 {
		return nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return root.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}

func (r *restore) clear() error {
	var errs []error
	for _, name := range []string{logName, snapshotsName, stateName, eventsName, restoringName, versionName + unfinished, restoringName + unfinished} {
		errs = append(errs, os.RemoveAll(filepath.Join(r.cfg.Dir, name)))
	}
	return errors.Join(errs...)
}

func (r *restore) build() error {
	dir := r.cfg.Dir
	if err := writeWhole(dir, restoringName, []byte(restoringText)); err != nil {
		return err
	}
	id := identity{node: r.Node, cluster: r.Header.Cluster}
	if id.cluster != "" {
		// The disk number is new, so no other node takes this one for the member that was lost.
		id.disk, id.member = newDisk(), true
	}
	if err := r.writeSnapshot(id); err != nil {
		return err
	}
	if err := errors.Join(r.writeLog(), r.copyEvents()); err != nil {
		return err
	}
	if err := syncDirectory(dir); err != nil {
		return err
	}
	if err := writeWhole(dir, versionName, id.encode()); err != nil {
		return err
	}
	// If a crash leaves this file behind, it has no meaning any more.
	if err := os.Remove(filepath.Join(dir, restoringName)); err != nil {
		return err
	}
	return syncDirectory(dir)
}

// writeSnapshot writes the backup's snapshot as that of a cluster that consists of this node only.
func (r *restore) writeSnapshot(id identity) error {
	h := r.Header
	name := snapshotName(h.Index, h.Term, h.Taken.Time())
	top := filepath.Join(r.cfg.Dir, snapshotsName)
	dir := filepath.Join(top, name)
	if err := makeDirectory(dir); err != nil {
		return err
	}
	if err := makeDirectory(filepath.Join(dir, pebbleName)); err != nil {
		return err
	}
	header, files, err := r.read(func(f file) (target, error) { return newTargetFile(dir, f, (*os.File).Sync) })
	if err != nil {
		return err
	}
	if header != h || !slices.Equal(files, r.files) {
		return fmt.Errorf("%w: it has changed while it was being read", ErrBackup)
	}
	address := raft.ServerAddress(serverID(id.node)) // used until another node must reach this one: see setOwnAddress
	if id.disk != "" {
		address = withDisk(string(address), id.disk)
	}
	m := manifest{Format: Format, Streamed: true, Files: files, Meta: raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, ID: name, Index: h.Index, Term: h.Term, Size: h.StreamBytes,
		Configuration:      raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: serverID(id.node), Address: address}}},
		ConfigurationIndex: h.Index,
	}}
	text, err := m.encode()
	if err != nil {
		return err
	}
	if err := syncDirectory(filepath.Join(dir, pebbleName)); err != nil {
		return err
	}
	if err := writeWhole(dir, manifestName, text); err != nil {
		return err
	}
	return syncDirectory(top)
}

// writeLog writes the log after the snapshot: the entries that the restored node commits first.
func (r *restore) writeLog() (err error) {
	path := filepath.Join(r.cfg.Dir, logName)
	if err := makeDirectory(path); err != nil {
		return err
	}
	log, err := openLog(path, SegmentBytes, r.cfg.Logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if err := log.SetUint64(keyCurrentTerm, r.Header.Term); err != nil {
		return err
	}
	entries, err := r.entries()
	if err != nil {
		return err
	}
	for some := range slices.Chunk(entries, appendEntriesMax) {
		if err := log.StoreLogs(some); err != nil {
			return err
		}
	}
	return nil
}

// entries returns BumpEpoch in an entry of its own, followed by the other changes. They have no stamp, so the journal's
// time continues with the first leader.
func (r *restore) entries() ([]*raft.Log, error) {
	// Workers would open the bank to everybody while operators still look for the payments made after the backup.
	rest := append(r.removals(), &journal.Command{Body: &command.Command_PutWish{PutWish: &command.PutWish{
		Lever: command.Lever_LEVER_WORKERS, Fence: r.machine.Wishes().Workers.Fence, Reason: "restored from a backup", Operator: journal.NameRestore,
	}}})
	if r.cfg.Drill {
		raise := &command.RaiseReferenceRange{Range: uint32(r.Range), Drill: true}
		rest = append(rest, &journal.Command{Body: &command.Command_RaiseReferenceRange{RaiseReferenceRange: raise}})
	}
	for i := range r.open {
		rest = append(rest, &journal.Command{Body: &command.Command_CancelPayment{
			CancelPayment: &command.CancelPayment{PaymentId: r.open[i].ID[:], Restored: true},
		}})
	}
	all := slices.AppendSeq([][]*journal.Command{
		{{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{
			ReferencesAbove: r.ReferencesAbove, Restored: true, RestoredAtMs: r.cfg.Now().UnixMilli(),
		}}}},
	}, slices.Chunk(rest, restoredCommandsMax))
	entries := make([]*raft.Log, 0, len(all))
	for i, commands := range all {
		batch := &journal.Batch{Version: journal.VersionNewest, Term: r.Header.Term, Commands: commands}
		for _, c := range commands {
			c.Id = make([]byte, len(journal.CommandID{}))
			rand.Read(c.Id) // never fails
		}
		text, err := batch.MarshalVT()
		if err != nil {
			return nil, fmt.Errorf("replica: write an entry: %w", err)
		}
		entry := withChecksum(text)
		entry.Index, entry.Term, entry.AppendedAt = r.Header.Index+1+uint64(i), r.Header.Term, r.cfg.Now()
		entries = append(entries, &entry)
	}
	return entries, nil
}

// removals returns the commands after which this node is the only member. All nodes of the old cluster still have valid
// certificates. If one of them was forgotten, or is started again, it must not serve customers of the restored bank,
// nor have the same number as a new node.
func (r *restore) removals() (all []*journal.Command) {
	remove := func(node journal.NodeID) {
		all = append(all, &journal.Command{Body: &command.Command_RemoveNode{RemoveNode: &command.RemoveNode{Node: uint32(node)}}})
	}
	for _, n := range r.machine.Membership().Nodes {
		if n.Member() && n.ID != r.Node {
			remove(n.ID)
		}
	}
	if r.NodesAbove > 0 {
		// The journal assigns only numbers above all that it has seen. This one never belongs to anybody.
		all = append(all, &journal.Command{Body: &command.Command_PutNode{PutNode: &command.PutNode{Node: uint32(r.NodesAbove), Role: command.Role_ROLE_WORKER}}})
		remove(r.NodesAbove)
	}
	return all
}
