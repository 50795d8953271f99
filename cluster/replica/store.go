package replica

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"netbank/cluster/journal"
)

const preflushWait = 30 * time.Second

// store implements journal.Store with Pebble. It needs no write-ahead log: see doc.go.
type store struct {
	db   *pebble.DB
	path string

	// Reads and writes go to target: db, or batch while an entry is applied. Nobody else uses the store at that time.
	target readWriter
	batch  *pebble.Batch
	lookup *pebble.Iterator // over batch and db; kept from one Get of an entry to the next

	// highest has, for each first byte, a key that no stored key with that byte exceeds. Payments' ids begin with their
	// time, so this answers the lookup of nearly every new one.
	highest  [256][]byte
	requests keyFilter

	// scans is held for reading by Replica.Scan, which runs beside entries, and for writing by close.
	scans  sync.RWMutex
	closed bool
}

// readWriter is what Pebble's database and its indexed batches have in common.
type readWriter interface {
	pebble.Reader
	pebble.Writer
}

var _ journal.Store = (*store)(nil)

// openStore opens the Pebble directory at path, or creates it.
func openStore(path string, size storeSize, logger *slog.Logger, f *fatalOnce) (*store, error) {
	options := size.options()
	options.Logger = storeLogger{out: logger.With("from", "store"), fatal: f.stop}
	options.EventListener = &pebble.EventListener{
		// Pebble retries a failed flush or compaction for ever, and writes hang once the memtables are full. The state
		// can be rebuilt from snapshot and log, so it is better to end the process at once.
		BackgroundError: func(err error) {
			if !errors.Is(err, pebble.ErrCancelledCompaction) && !errors.Is(err, pebble.ErrClosed) {
				f.report(fmt.Errorf("replica: the store of finished payments under %s failed: %w; free or replace the disk, then start this node again: nothing acknowledged is lost", path, err))
			}
		},
	}
	db, err := pebble.Open(path, options)
	if err != nil {
		return nil, fmt.Errorf("replica: open the store of finished payments: %w", err)
	}
	s := &store{db: db, path: path, target: db, batch: db.NewIndexedBatch()}
	s.requests = keyFilter{seed: maphash.MakeSeed(), bytesMax: int(size.filter)}
	if err := errors.Join(s.findHighest(), s.requests.maintain(db)); err != nil {
		return nil, fmt.Errorf("replica: open the store of finished payments: %w", errors.Join(err, s.close()))
	}
	return s, nil
}

func (s *store) findHighest() error {
	it, err := s.db.NewIter(nil)
	if err != nil {
		return err
	}
	for ok := it.Last(); ok; {
		key := bytes.Clone(it.Key())
		s.highest[key[0]] = key
		ok = it.SeekLT(key[:1])
	}
	return errors.Join(it.Error(), it.Close())
}

// linkStore creates a working directory at path from a snapshot's checkpoint, and opens it. Tables never change, so
// they are linked. The few small files that Pebble may write to are copied.
func linkStore(checkpoint, path string, size storeSize, logger *slog.Logger, f *fatalOnce) (*store, error) {
	entries, err := os.ReadDir(checkpoint)
	if err != nil {
		return nil, fmt.Errorf("replica: link the store of finished payments: %w", err)
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("replica: link the store of finished payments: %w", err)
	}
	for _, entry := range entries {
		from, to := filepath.Join(checkpoint, entry.Name()), filepath.Join(path, entry.Name())
		link := copyFile
		if immutable(entry.Name()) {
			link = linkOrCopy
		}
		if err := link(from, to); err != nil {
			return nil, fmt.Errorf("replica: link the store of finished payments: %w", err)
		}
	}
	return openStore(path, size, logger, f)
}

// immutable reports whether a Pebble file is never written again once it is complete.
func immutable(name string) bool {
	return strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob")
}

// begin collects all writes in one batch until commit. Reads see them. A commit in Pebble and a new iterator each cost
// more than the write or the lookup that they serve, so an entry's commands share them.
func (s *store) begin() { s.target = s.batch }

// commit writes what was collected since begin.
func (s *store) commit() (err error) {
	if s.lookup != nil {
		err = s.lookup.Close()
	}
	if err == nil && !s.batch.Empty() {
		err = s.batch.Commit(pebble.NoSync)
	}
	if err == nil {
		err = s.requests.maintain(s.db)
	}
	s.batch.Reset()
	s.target, s.lookup = s.db, nil
	if err != nil {
		return fmt.Errorf("%w: replica: write to the store of finished payments: %w", journal.ErrStore, err)
	}
	return nil
}

// Get implements journal.Store. Unlike Pebble's own Get, it also uses the Bloom filters of the lowest level, which
// holds nearly all keys. Without them, each lookup of a missing key reads a block. For a key that is there, a filter is of no use, and those of millions of customers would drive the others
// out of the cache (docs/internals/admission.md#tuning-notes).
func (s *store) Get(key []byte, f func(value []byte)) (found bool, err error) {
	if bytes.Compare(key, s.highest[key[0]]) > 0 || s.requests.excludes(key) {
		return false, nil
	}
	options := &unfiltered
	if journal.MayBeMissing(key) {
		options = &filtered
	}
	shared := s.target == s.batch && options == &filtered
	var it *pebble.Iterator
	if shared && s.lookup != nil {
		it, s.lookup = s.lookup, nil // f may call Get
		it.SetOptions(options)       // shows it the writes since its last use
	} else if it, err = s.target.NewIter(options); err != nil {
		return false, fmt.Errorf("replica: read from the store of finished payments: %w", err)
	}
	if found = it.SeekPrefixGE(key) && bytes.Equal(it.Key(), key); found {
		f(it.Value())
	}
	if err = it.Error(); err == nil && shared && s.lookup == nil {
		s.lookup = it
	} else if err = errors.Join(err, it.Close()); err != nil {
		return false, fmt.Errorf("replica: read from the store of finished payments: %w", err)
	}
	return found, nil
}

// The options of Get's iterators. Pebble only reads them.
var (
	filtered   = pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly, UseL6Filters: true}
	unfiltered = pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly}
)

// Set implements journal.Store.
func (s *store) Set(key, value []byte) error {
	if highest := &s.highest[key[0]]; bytes.Compare(key, *highest) > 0 {
		*highest = append((*highest)[:0], key...)
	}
	s.requests.add(key)
	return s.target.Set(key, value, pebble.NoSync)
}

// Delete implements journal.Store.
func (s *store) Delete(key []byte) error { return s.target.Delete(key, pebble.NoSync) }

// DeleteRange implements journal.Store.
func (s *store) DeleteRange(from, to []byte) error {
	return s.target.DeleteRange(from, to, pebble.NoSync)
}

// Scan implements journal.Store.
func (s *store) Scan(from, to []byte, f func(key, value []byte) bool) error {
	return scanRange(s.target, from, to, f)
}

// Scan implements journal.Scanner for the entries that have been applied. Unlike View, it does not hold up further ones.
func (r *Replica) Scan(from, to []byte, f func(key, value []byte) bool) error {
	r.machine.mu.RLock()
	s := r.machine.store
	s.scans.RLock()
	r.machine.mu.RUnlock()
	defer s.scans.RUnlock()
	if s.closed {
		return ErrClosed
	}
	return scanRange(s.db, from, to, f)
}

func scanRange(in pebble.Reader, from, to []byte, f func(key, value []byte) bool) error {
	it, err := in.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return fmt.Errorf("replica: scan the store of finished payments: %w", err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		if !f(it.Key(), it.Value()) {
			break
		}
	}
	return errors.Join(it.Error(), it.Close())
}

// preflush starts to write the memtables. This shortens the flush in checkpoint, during which no entry is applied.
func (s *store) preflush() (done <-chan struct{}, err error) { return s.db.AsyncFlush() }

// checkpoint writes the memtables and links all tables into dir, which must not exist.
func (s *store) checkpoint(dir string) error {
	if err := s.db.Flush(); err != nil {
		return fmt.Errorf("replica: flush the store of finished payments: %w", err)
	}
	if err := s.db.Checkpoint(dir); err != nil {
		return fmt.Errorf("replica: checkpoint of the store of finished payments: %w", err)
	}
	return nil
}

func (s *store) close() error {
	s.scans.Lock()
	defer s.scans.Unlock()
	s.closed = true
	s.requests.close()
	return errors.Join(s.batch.Close(), s.db.Close())
}
