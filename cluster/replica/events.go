package replica

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"netbank/cluster/journal"
)

const eventsName = "events"

// EventLog keeps the events of applied entries in the data directory.
type EventLog interface {
	// Open is called first, once the data directory is locked. dir may not exist.
	Open(dir string) error
	// Append is called for each entry in the order of the log, also when it is replayed. events are those of
	// journal.Machine.Events, and valid only during the call. previous is the index of the entry that was applied before;
	// if it equals index, the state has come from a snapshot that ends there. An error ends the process.
	Append(previous, index uint64, generation, stamp journal.Millis, events []byte) error
	// Sync returns when all that was appended is on disk.
	Sync() error
	Close() error
}

type noEvents struct{}

func (noEvents) Open(string) error                                            { return nil }
func (noEvents) Append(_, _ uint64, _, _ journal.Millis, events []byte) error { return nil }
func (noEvents) Sync() error                                                  { return nil }
func (noEvents) Close() error                                                 { return nil }

func (r *Replica) openEvents() error {
	dir := filepath.Join(r.directory.path, eventsName)
	last, err := r.disk.LastIndex()
	if err == nil && last == 0 && r.snapshots.newest() == 0 {
		err = os.RemoveAll(dir) // those of an earlier journal would be taken for this one's
	}
	if err != nil {
		return err
	}
	return r.cfg.Events.Open(dir)
}

// appendEvents ends the process if events cannot be stored, as for the log on the same disk. The next start replays them.
func (s *stateMachine) appendEvents(previous, index uint64, events []byte) {
	if err := s.events.Append(previous, index, s.journal.Generation(), s.journal.Now(), events); err != nil {
		s.fatal.stop(fmt.Errorf("replica: the feed of events cannot be written: %w; no event was skipped; %s", err, remedyDisk))
	}
}

// copyEvents gives the restored node the events of the entries before the restore.
func (r *restore) copyEvents() error {
	if r.cfg.Events == "" {
		return nil
	}
	dir := filepath.Join(r.cfg.Dir, eventsName)
	if err := makeDirectory(dir); err != nil {
		return err
	}
	return filepath.WalkDir(r.cfg.Events, func(path string, file fs.DirEntry, err error) error {
		if err != nil || file.IsDir() {
			return err
		}
		text, err := os.ReadFile(path) // a few MiB
		if err != nil {
			return err
		}
		return writeWhole(dir, file.Name(), text)
	})
}
