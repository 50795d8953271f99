package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"netbank/cluster/journal"
)

// Errors of Replay and ReplayDirectory.
var (
	// ErrScratch means that the temporary directory cannot be written, mostly because its disk is full.
	ErrScratch = errors.New("replica: the temporary directory cannot be written")
	// ErrTooEarly means that the snapshot is already later than ReplayConfig.Until.
	ErrTooEarly = errors.New("replica: the snapshot is later than the time that was asked for")
)

// BrokenLogError means that the log after a snapshot cannot be read to its end. A replay until Reached succeeds.
type BrokenLogError struct {
	Index   uint64         // the last entry that could be applied
	Reached journal.Millis // the journal's time after it
	Err     error
}

func (e *BrokenLogError) Error() string { return e.Err.Error() }
func (e *BrokenLogError) Unwrap() error { return e.Err }

// LogEntry is a committed entry of the log.
type LogEntry struct {
	Index, Term uint64
	Data        []byte // an encoded journal.Batch; empty for Raft's own entries
}

// History is a backup, and the committed entries after it.
type History interface {
	Snapshot(context.Context) io.ReadCloser
	Entries(context.Context) iter.Seq2[LogEntry, error]
}

// ReplayConfig says how a log is replayed.
type ReplayConfig struct {
	// Scratch is the directory in which a temporary one is made and removed again. That needs about as much room as the
	// backup and, for ReplayDirectory, the node's log.
	Scratch string
	Until   journal.Millis // entries with a later stamp are left out; 0: none
	Writer  string         // the name of the program, for the backup's header
	// Later lead to later states of the same bank, whose protections Replay keeps. ReplayDirectory reads on in its own log.
	Later []History
	Undo  []journal.ProtectionKind // protections that are only listed
	// Inspect is called with the final state. It must only read, and keep no references. It may be nil.
	Inspect func(*journal.Machine)
	// Events is called for each entry, like EventLog.Append. It may be nil.
	Events func(previous, index uint64, generation, stamp journal.Millis, events []byte) error
	Logger *slog.Logger // nil: slog.Default()
}

// Replayed describes the backup that a replay has written.
type Replayed struct {
	Header   BackupHeader `json:"-"`
	Snapshot uint64       `json:"snapshotIndex"` // the entry after which the replay began; 0: at the first one
	// Cut says that the replay has ended at ReplayConfig.Until, before the end of the log.
	Cut  bool  `json:"cut"`
	Tail *Tail `json:"tail,omitempty"` // only from ReplayDirectory
	// Protections is nil if nothing was left out.
	Protections *Protections `json:"protections,omitempty"`
}

// Replay applies committed entries to a backup, and writes the result to out as another backup. The entries must follow
// the backup's last one, or overlap with it, and have no gaps; whoever reads them checks that.
//
// The errors are ErrBackup and ErrBackupNewer, ErrScratch, ErrTooEarly, a *BrokenLogError with the error that entries has
// yielded, and those of the reader, the writer and the context.
func Replay(ctx context.Context, cfg ReplayConfig, backup io.Reader, entries iter.Seq2[LogEntry, error], out io.Writer) (Replayed, error) {
	return runReplay(ctx, cfg, out, func(r *replay) error {
		err := r.read(backup, entries)
		for _, h := range cfg.Later {
			if err == nil {
				err = r.keepProtections(func(later *replay) error {
					snapshot := h.Snapshot(ctx)
					defer snapshot.Close()
					return later.read(snapshot, h.Entries(ctx))
				})
			}
		}
		return err
	})
}

// read makes the state from a backup and the entries after it.
func (r *replay) read(backup io.Reader, entries iter.Seq2[LogEntry, error]) error {
	dir := filepath.Join(r.dir, "snapshot")
	if err := os.MkdirAll(filepath.Join(dir, pebbleName), 0o700); err != nil {
		return r.unwritable(err)
	}
	var err error
	r.Header, _, err = readBackup(untilStopped{backup, r.ctx.Done()}, func(f file) (target, error) {
		return newTargetFile(dir, f, func(*os.File) error { return nil })
	})
	if errors.Is(err, errReceive) {
		return r.unwritable(err)
	} else if err != nil {
		return err
	}
	if err := r.load(dir); err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil { // or it would keep the tables that compactions replace
		return r.unwritable(err)
	}
	return r.follow(entries)
}

// replay is a journal in a temporary directory.
type replay struct {
	Replayed
	ctx     context.Context
	cfg     ReplayConfig
	dir     string
	fatal   *fatalOnce
	store   *store
	machine *journal.Machine
	loaded  bool // the machine has a whole state
	results []journal.Result
	changes []journal.Change
}

// runReplay lets build make the state, and writes it as a backup.
func runReplay(ctx context.Context, cfg ReplayConfig, out io.Writer, build func(*replay) error) (Replayed, error) {
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	failed := make(chan error, 1)
	r := &replay{ctx: ctx, cfg: cfg, fatal: newFatalOnce(func(err error) { failed <- err })}
	var err error
	if r.dir, err = os.MkdirTemp(cfg.Scratch, "netbank-replay-"); err != nil {
		return Replayed{}, r.unwritable(err)
	}
	defer os.RemoveAll(r.dir)
	// Pebble's writes never return once its disk is full, so they need a goroutine that can be left behind.
	var snapshot *sink
	done := make(chan error, 1)
	go func() {
		err := build(r)
		if err == nil {
			snapshot, err = r.snapshot()
		}
		if r.store != nil {
			_ = r.store.close() // nothing is read from it again
		}
		done <- err
	}()
	select {
	case err = <-done:
	case err = <-failed:
		return Replayed{}, r.unwritable(cmp.Or(errors.Unwrap(err), err)) // without the remedy for a running node
	}
	if err == nil {
		err = r.write(snapshot, out)
	}
	if err != nil {
		return Replayed{}, cmp.Or(ctx.Err(), err)
	}
	return r.Replayed, nil
}

func (r *replay) unwritable(err error) error {
	return fmt.Errorf("%w: under %s: %w", ErrScratch, r.cfg.Scratch, err)
}

// load opens the state of the snapshot in dir, which stays as it is. Without a dir, the state is empty.
func (r *replay) load(dir string) (err error) {
	state, size := filepath.Join(r.dir, stateName), Config{}.storeSize()
	if dir == "" {
		r.store, err = openStore(state, size, r.cfg.Logger, r.fatal)
	} else {
		r.store, err = linkStore(filepath.Join(dir, pebbleName), state, size, r.cfg.Logger, r.fatal)
	}
	if cannotWrite(err) {
		return r.unwritable(err)
	} else if err != nil {
		return err
	}
	r.machine, r.Snapshot = journal.New(r.store, journal.DefaultLimits()), r.Header.Index
	if dir == "" {
		return nil
	}
	if err := readLive(filepath.Join(dir, liveName), r.machine); err != nil {
		return newerOr(err)
	}
	if now := r.machine.Now(); r.cfg.Until != 0 && now > r.cfg.Until {
		return fmt.Errorf("%w: it reaches up to %s", ErrTooEarly, now.Time().UTC().Format(time.RFC3339Nano))
	}
	return nil
}

// newerOr adds ErrBackupNewer to an error that is due to a newer version.
func newerOr(err error) error {
	if errors.Is(err, journal.ErrVersion) {
		return fmt.Errorf("%w: %w", ErrBackupNewer, err)
	}
	return err
}

// follow applies the entries that the state lacks.
func (r *replay) follow(entries iter.Seq2[LogEntry, error]) error {
	r.loaded = true
	for entry, err := range entries {
		if err := r.ctx.Err(); err != nil {
			return err
		}
		if err == nil && entry.Index <= r.Header.Index {
			continue
		}
		batch := new(journal.Batch)
		if err == nil {
			if err = batch.UnmarshalVT(entry.Data); err != nil {
				err = fmt.Errorf("replica: entry %d cannot be decoded: %w", entry.Index, err)
			}
		}
		now, until := r.machine.Now(), r.cfg.Until
		if r.Cut = until != 0 && (journal.Millis(batch.StampMs) > until || err != nil && now >= until); r.Cut {
			return nil
		}
		if err != nil {
			return &BrokenLogError{Index: r.Header.Index, Reached: now, Err: err}
		}
		var events []byte
		if len(entry.Data) > 0 {
			if err := r.apply(entry.Term, batch); err != nil {
				return fmt.Errorf("replica: entry %d cannot be applied: %w", entry.Index, newerOr(err))
			}
			events = r.machine.Events()
		}
		if r.cfg.Events != nil {
			if err := r.cfg.Events(r.Header.Index, entry.Index, r.machine.Generation(), r.machine.Now(), events); err != nil {
				return r.unwritable(err)
			}
		}
		r.Header.Index, r.Header.Term = entry.Index, entry.Term
	}
	return nil
}

func (r *replay) apply(term uint64, batch *journal.Batch) (err error) {
	r.store.begin()
	r.results, r.changes, err = r.machine.Apply(term, batch, r.results[:0], r.changes[:0])
	return errors.Join(err, r.store.commit())
}

// snapshot writes the state as the files of a snapshot.
func (r *replay) snapshot() (*sink, error) {
	if r.Header.Stamp = r.machine.Now(); r.Header.Stamp == 0 {
		return nil, fmt.Errorf("%w: nothing in it is known to be committed", ErrNoJournal)
	}
	if r.cfg.Inspect != nil {
		r.cfg.Inspect(r.machine)
	}
	s, checkpoint := &sink{to: new(snapshots), dir: r.dir}, filepath.Join(r.dir, "checkpoint")
	err := r.store.checkpoint(checkpoint)
	if err == nil {
		err = s.adopt(r.machine.Live(), checkpoint)
	}
	if err != nil {
		return nil, r.unwritable(err)
	}
	return s, nil
}

func (r *replay) write(s *sink, out io.Writer) error {
	h := &r.Header
	// A restore skips node numbers for the time since Taken, so that is the time of the state and not of the replay.
	h.Taken = max(h.Taken, min(h.Stamp, journal.MillisOf(time.Now())))
	h.Writer, h.StreamBytes = r.cfg.Writer, streamSize(s.manifest.Files)
	head, err := h.encode()
	if err == nil {
		_, err = writeBackup(out, head, s.dir, s.manifest.Files, r.ctx.Done())
	}
	return err
}
