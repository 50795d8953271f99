package replica

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"netbank/cluster/journal"
)

// ReferencesPerMilli is how many reference numbers a restore reserves for each millisecond since 1970. No bank can
// assign that many. So all numbers that were assigned after one restore of a backup are lower than those with which a
// later restore, or a new journal, begins. The 36^10 numbers that a reference can hold last until the year 2201.
const ReferencesPerMilli = 500

// NodesSkipped is how many node numbers a restore leaves out, in addition to one for each second since the backup. No
// cluster lets nodes join so fast for long. So no node that joined after the backup, or after an earlier restore of it,
// has a number that the restored cluster assigns.
const NodesSkipped = 1000

// ErrNotEmpty means that the directory for a restore is not empty.
var ErrNotEmpty = errors.New("replica: the directory is not empty")

// RestoreConfig says which backup to restore, and where.
type RestoreConfig struct {
	From   io.ReadSeeker  // the backup; it is read twice, from its beginning
	Name   string         // what errors call it
	Dir    string         // the data directory to create; must be missing or empty
	Limits journal.Limits // zero: journal.DefaultLimits
	DryRun bool           // check everything, write nothing
	// Events is a directory with the files of an EventLog up to the backup's last entry, at any depth. Empty: there is none.
	Events string
	// Drill moves the references to the range of the cluster's drills, because the cluster itself goes on.
	Drill bool
	// AcceptClock says that an operator has checked the machine's clock, and accepts it although it is behind the journal.
	AcceptClock bool
	// Check is called with the backup's live set before anything is written, and its error ends the restore. It may be nil.
	Check  func(*journal.Machine) error
	Now    func() time.Time // nil: time.Now
	Logger *slog.Logger     // nil: slog.Default()
}

// Restored describes a backup and the node that a restore creates from it.
type Restored struct {
	Header    BackupHeader   `json:"backup"`  // the restored node has its cluster id
	Node      journal.NodeID `json:"node"`    // the restored node: the one that wrote the backup, unless that was removed
	Stamp     journal.Millis `json:"stampMs"` // the journal's time; later events are not in the backup
	Partners  int            `json:"partners"`
	Customers int            `json:"customers"`
	Finished  uint64         `json:"finished"` // payments in a final state that are still stored
	// Cancelled is the number of payments that had not been confirmed at the time of the backup. They may have been
	// confirmed since, so they must not be debited again.
	Cancelled int `json:"cancelled"`
	// Unresolved is the number of payments that may be inside the core. The node will ask the core what became of them.
	Unresolved int `json:"unresolved"`
	// Epoch is the epoch of the references that are assigned after the restore. Their numbers are above
	// ReferencesAbove.
	Epoch           uint16 `json:"referenceEpoch"`
	ReferencesAbove uint64 `json:"referencesAbove"`
	// Range is the range of those references, and RangeBefore that of the backup.
	Range       int `json:"referenceRange"`
	RangeBefore int `json:"referenceRangeBefore"`
	// NodesAbove is the number above which new nodes get theirs. 0 means that the node was alone.
	NodesAbove journal.NodeID `json:"nodesAbove,omitempty"`
}

// Restore creates a data directory from a backup. It contains the backup's snapshot, as that of a single node, and a
// log that begins with BumpEpoch, then removes all other nodes, and cancels every payment that had not been confirmed.
// These entries follow the snapshot in the log, so the node applies them at its first start, whenever that is and
// however often it is interrupted.
//
// Restore verifies the whole backup before it writes anything. Only the last file that it writes makes the directory
// valid for Open. After an error, the directory contains nothing but its lock file. Other nodes join the restored one
// with empty directories.
//
// The errors are ErrBackup, ErrBackupNewer, ErrNotEmpty, ErrLocked and ErrUnwritable, or describe a fault in cfg.
func Restore(cfg RestoreConfig) (Restored, error) {
	if cfg.Limits == (journal.Limits{}) {
		cfg.Limits = journal.DefaultLimits()
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	r := &restore{cfg: cfg, machine: journal.New(journal.NewMemoryStore(), cfg.Limits)}
	if err := r.inspect(); err != nil {
		return r.Restored, fmt.Errorf("%s: %w", cfg.Name, err)
	}
	if cfg.Check != nil {
		if err := cfg.Check(r.machine); err != nil {
			return r.Restored, err
		}
	}
	if err := r.decide(); err != nil {
		return r.Restored, err
	}
	if err := CheckEmpty(cfg.Dir); err != nil || cfg.DryRun {
		return r.Restored, err
	}
	return r.Restored, r.make()
}

// restore is a restore in progress.
type restore struct {
	Restored
	cfg     RestoreConfig
	machine *journal.Machine // the live set
	files   []file
	open    []journal.Payment // payments in state received, ordered by id
}

// read reads the whole backup from its beginning.
func (r *restore) read(create func(file) (target, error)) (BackupHeader, []file, error) {
	if _, err := r.cfg.From.Seek(0, io.SeekStart); err != nil {
		return BackupHeader{}, nil, fmt.Errorf("replica: read the backup: %w", err)
	}
	return readBackup(r.cfg.From, create)
}

// inspect reads the backup and decodes the live set in it, without writing anything.
func (r *restore) inspect() (err error) {
	seen := make(names)
	r.Header, r.files, err = r.read(func(f file) (target, error) {
		if f.Name == liveName {
			return newLiveTarget(r.machine), seen.once(f)
		}
		return ignored{}, seen.once(f)
	})
	if errors.Is(err, journal.ErrVersion) {
		return fmt.Errorf("%w (%s); run that version or a later one", ErrBackupNewer, r.Header.Writer)
	}
	return err
}

// liveTarget decodes the live set while the backup is read.
type liveTarget struct {
	*io.PipeWriter
	read chan error
}

func newLiveTarget(into *journal.Machine) *liveTarget {
	from, to := io.Pipe()
	t := &liveTarget{to, make(chan error, 1)}
	go func() {
		in := bufio.NewReaderSize(from, 1<<20)
		_, err := into.ReadFrom(in)
		if err == nil {
			if _, more := in.ReadByte(); more != io.EOF {
				err = errors.New("more data follows its end")
			}
		}
		// Read the rest without decoding it. If the live set cannot be decoded, the file's checksum gives the more
		// useful error.
		_, _ = io.Copy(io.Discard, from)
		t.read <- err
	}()
	return t
}

func (t *liveTarget) keep() error {
	t.PipeWriter.Close()
	if err := <-t.read; err != nil {
		return fmt.Errorf("%w: the live set: %w", errStream, err)
	}
	return nil
}

// Close also ends the decoding if the checksum was wrong.
func (t *liveTarget) Close() error {
	return t.CloseWithError(errStream)
}

// decide determines the restored node's first entries.
func (r *restore) decide() error {
	counts := r.machine.Counts()
	now := r.cfg.Now()
	r.Node = r.Header.Node
	r.Stamp, r.Partners, r.Customers, r.Unresolved = r.machine.Now(), counts.Partners, counts.Customers, counts.Unresolved
	for state, n := range counts.ByState {
		if journal.State(state).Final() {
			r.Finished += n
		}
	}
	// References depend on the clock. With a clock that is behind, the node could assign numbers that were assigned
	// after an earlier restore.
	if at := r.Header.Taken; journal.MillisOf(now) < at {
		return fmt.Errorf("replica: this machine's clock says %s, but the backup was taken at %s; set the clock right, because the references of payments after the restore depend on it",
			now.UTC().Format(time.RFC3339), at.Time().UTC().Format(time.RFC3339))
	}
	if journal.MillisOf(now) < r.Stamp && !r.cfg.AcceptClock {
		return fmt.Errorf("replica: this machine's clock says %s, but in the backup's journal it is %s; set the clock right, or if it is right, accept it (--accept-clock)",
			now.UTC().Format(time.RFC3339), r.Stamp.Time().UTC().Format(time.RFC3339))
	}
	for _, id := range r.machine.OpenIDs() {
		if p, ok := r.machine.Payment(id); ok && p.State == journal.StateReceived {
			r.open = append(r.open, p)
		}
	}
	slices.SortFunc(r.open, func(a, b journal.Payment) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	r.Cancelled = len(r.open)
	r.ReferencesAbove = max(counts.References, uint64(now.UnixMilli())*ReferencesPerMilli)
	if m := r.machine.Membership(); len(m.Nodes) > 0 {
		r.NodesAbove = m.NextNode + NodesSkipped + journal.NodeID((journal.MillisOf(now)-r.Header.Taken)/1000)
		if n := m.Node(r.Node); n != nil && !n.Member() {
			r.Node = r.NodesAbove + 1 // the journal never lets a removed number in again
		}
	}
	r.Epoch = counts.ReferenceEpoch + 1
	if r.RangeBefore = counts.ReferenceRange(); r.cfg.Drill && r.RangeBefore < journal.ReferenceRanges {
		r.Epoch = uint16(r.RangeBefore+journal.ReferenceRanges) * journal.EpochsPerRange
	}
	if r.Range = int(r.Epoch) / journal.EpochsPerRange; r.Epoch > journal.ReferenceEpochMax {
		return fmt.Errorf("replica: the journal was restored %d times, and payment references allow no more; ask the maintainers of netbank", counts.ReferenceEpoch)
	}
	return nil
}

// lostAndFound is a directory that new file systems contain.
const lostAndFound = "lost+found"

// CheckEmpty checks that a directory contains nothing except what an interrupted restore has left. The errors are
// ErrNotEmpty and ErrUnwritable.
func CheckEmpty(path string) error {
	entries, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return unwritable(path, err)
	}
	_, err = os.Lstat(filepath.Join(path, versionName))
	whole := err == nil
	_, err = os.Lstat(filepath.Join(path, restoringName))
	if interrupted := err == nil && !whole; interrupted {
		return nil
	}
	for _, entry := range entries {
		if name := entry.Name(); name != lostAndFound && name != lockName {
			return fmt.Errorf("%w: %s contains %s; name a directory that does not exist or is empty, and keep the old one until the bank works again", ErrNotEmpty, path, entry.Name())
		}
	}
	return nil
}
