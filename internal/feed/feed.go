package feed

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/cluster/journal"
)

// Bounds of the files.
const (
	// SegmentBytes is the size at which the feed of events begins a new file.
	SegmentBytes = 4 << 20
	// SegmentFor is the age at which it does so, so that a quiet bank's events expire too.
	SegmentFor = time.Hour
	// WriteEvery is the time between two writes of the events that wait in memory.
	WriteEvery = 100 * time.Millisecond
	// PendingBytesMax is how many bytes of events may wait in memory. Beyond it, the next entry waits for the disk.
	PendingBytesMax = 16 << 20

	markBytes = 32 << 10 // between two marks
	suffix    = ".events"
)

// Cursor is a place in the feed.
type Cursor = journal.Cursor

// Config configures a Feed.
type Config struct {
	Keep      time.Duration // how long events are kept, in uptime
	KeepBytes int64         // the oldest files go while all are larger
	Peers     Peers         // nil: the node runs alone
	Logger    *slog.Logger
}

// Feed is a coordinator's copy of the feed. It implements replica.EventLog, and is safe for concurrent use.
type Feed struct {
	config       Config
	segmentBytes int64
	stop         chan struct{}
	writer       sync.WaitGroup

	mu      sync.Mutex // guards the fields below; never held during input or output
	pending []byte     // records
	end     Cursor     // of pending
	err     error      // the first failure of a write

	disk     sync.Mutex // guards the fields below; taken before mu
	dir      string
	segments []segment // oldest first
	marks    []mark    // in the newest segment, so that a reader who follows need not scan it
	file     *os.File  // of the newest segment; nil: the next write begins one
	began    time.Time // of file
	written  Cursor    // the end of the newest segment
	spare    []byte
}

type segment struct {
	start    Cursor
	bytes    int64
	modified time.Time // by the monotonic clock, once the feed is open
}

// mark says that the records after a cursor begin at an offset.
type mark struct {
	cursor Cursor
	offset int64
}

// New returns a Feed that is empty until it is opened.
func New(c Config) *Feed {
	return &Feed{config: c, segmentBytes: SegmentBytes, stop: make(chan struct{})}
}

func (f *Feed) path(start Cursor) string { return filepath.Join(f.dir, start.String()+suffix) }

// Open reads the directory, cuts off what a crash has torn, and starts the writer.
func (f *Feed) Open(dir string) error {
	f.disk.Lock()
	defer f.disk.Unlock()
	f.dir = dir
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	files, err := os.ReadDir(dir)
	if err := errors.Join(err, syncDirectory(filepath.Dir(dir))); err != nil {
		return err
	}
	for _, file := range files {
		start, err := journal.ParseCursor(strings.TrimSuffix(file.Name(), suffix))
		if err != nil || file.Name() != start.String()+suffix {
			continue
		}
		info, err := file.Info()
		if err != nil {
			return err
		}
		f.segments = append(f.segments, segment{start, info.Size(), info.ModTime()})
	}
	slices.SortFunc(f.segments, func(a, b segment) int { return a.start.Compare(b.start) })
	if len(f.segments) > 0 {
		ageByUptime(f.segments)
		if err := f.repair(&f.segments[len(f.segments)-1]); err != nil {
			return err
		}
	}
	f.mu.Lock()
	f.end = f.written
	f.mu.Unlock()
	f.writer.Go(f.run)
	return nil
}

// ageByUptime replaces the times of the files, so that neither a shutdown nor a wrong clock expires events that nobody has read.
// The newest counts as just written. A segment is written for SegmentFor at most, so the one before it is no more than that older.
func ageByUptime(segments []segment) {
	at := time.Now()
	for i := len(segments) - 1; i > 0; i-- {
		writtenFor := segments[i].modified.Sub(segments[i-1].modified)
		segments[i].modified = at
		at = at.Add(-min(max(writtenFor, 0), SegmentFor))
	}
	segments[0].modified = at
}

// repair makes a segment end with its last whole record, durably.
func (f *Feed) repair(s *segment) error {
	file, err := os.OpenFile(f.path(s.start), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	f.written = s.start
	whole := int64(0)
	err = scan(file, s.bytes, func(r *record) bool {
		f.written, whole = r.end(), whole+int64(len(r.raw))
		return true
	})
	if err == nil && whole < s.bytes {
		f.config.Logger.Warn("feed: the newest file of events has a torn end, which is cut off and written again from the log",
			"file", file.Name(), "bytes", s.bytes-whole)
		s.bytes, err = whole, file.Truncate(whole)
	}
	return errors.Join(err, file.Sync())
}

// Append implements replica.EventLog. It copies the events into memory, unless the feed has them already.
func (f *Feed) Append(previous, index uint64, generation, stamp journal.Millis, events []byte) error {
	f.mu.Lock()
	next := max(f.end.Index, 1)
	if index >= next && previous < next {
		f.pending = appendRecord(f.pending, generation, index, stamp, events)
		f.end = Cursor{Generation: generation, Index: index + 1}
	}
	full, err := len(f.pending) > PendingBytesMax, f.err
	f.mu.Unlock()
	switch {
	case err == nil && previous >= next:
		if err := f.skipTo(Cursor{Generation: generation, Index: previous + 1}); err != nil {
			return err
		}
		return f.Append(previous, index, generation, stamp, events)
	case full:
		return f.locked(f.flush)
	}
	return err
}

// skipTo begins a segment after entries that this node has not applied.
func (f *Feed) skipTo(start Cursor) error {
	return f.locked(func() error {
		if err := f.flush(); err != nil {
			return err
		}
		f.config.Logger.Info("feed: this node's events continue after a snapshot; readers get earlier ones from other coordinators",
			"from", f.written, "to", start)
		f.mu.Lock()
		f.end = start
		f.mu.Unlock()
		return f.begin(start)
	})
}

// End returns the cursor after all that this node has applied.
func (f *Feed) End() Cursor {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.end
}

// Sync implements replica.EventLog.
func (f *Feed) Sync() error {
	return f.locked(func() error {
		if err := f.flush(); err != nil || f.file == nil {
			return err
		}
		return f.file.Sync()
	})
}

// Close writes what waits, and closes the file.
func (f *Feed) Close() error {
	close(f.stop)
	f.writer.Wait()
	err := f.Sync()
	f.disk.Lock()
	defer f.disk.Unlock()
	if f.file != nil {
		err = errors.Join(err, f.file.Close())
	}
	return err
}

// locked calls write with the lock of the disk. After a failure it writes no more: the file's state is then unknown.
func (f *Feed) locked(write func() error) error {
	f.disk.Lock()
	defer f.disk.Unlock()
	f.mu.Lock()
	err := f.err
	f.mu.Unlock()
	if err != nil {
		return err
	}
	if err = write(); err != nil {
		f.mu.Lock()
		f.err = err
		f.mu.Unlock()
	}
	return err
}

func (f *Feed) run() {
	ticker := time.NewTicker(WriteEvery)
	defer ticker.Stop()
	for {
		select {
		case <-f.stop:
			return
		case <-ticker.C:
			_ = f.locked(func() error { return errors.Join(f.flush(), f.prune()) }) // the next Append returns it
		}
	}
}

func (f *Feed) flush() error {
	f.mu.Lock()
	records, end := f.pending, f.end
	f.pending, f.spare = f.spare[:0], records
	f.mu.Unlock()
	if len(records) == 0 {
		return nil
	}
	if f.file == nil || f.segments[len(f.segments)-1].bytes >= f.segmentBytes || time.Since(f.began) >= SegmentFor {
		if err := f.begin(f.written); err != nil {
			return err
		}
	}
	if _, err := f.file.Write(records); err != nil {
		return err
	}
	s := &f.segments[len(f.segments)-1]
	if len(f.marks) == 0 || s.bytes >= f.marks[len(f.marks)-1].offset+markBytes {
		f.marks = append(f.marks, mark{f.written, s.bytes})
	}
	s.bytes, s.modified, f.written = s.bytes+int64(len(records)), time.Now(), end
	return nil
}

// begin begins a segment. The one before is synced first, because Open repairs only the newest.
func (f *Feed) begin(start Cursor) (err error) {
	if f.file != nil {
		if err := errors.Join(f.file.Sync(), f.file.Close()); err != nil {
			return err
		}
	}
	if f.file, err = os.OpenFile(f.path(start), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600); err != nil {
		return err
	}
	f.segments = slices.DeleteFunc(f.segments, func(s segment) bool { return s.start == start }) // it had no record
	f.began, f.written, f.marks = time.Now(), start, nil
	f.segments = append(f.segments, segment{start: start, modified: f.began})
	return syncDirectory(f.dir)
}

// prune removes the segments that retention no longer covers, but never the newest.
func (f *Feed) prune() error {
	var total int64
	for _, s := range f.segments {
		total += s.bytes
	}
	for len(f.segments) > 1 && (total > f.config.KeepBytes || time.Since(f.segments[0].modified) > f.config.Keep) {
		if err := os.Remove(f.path(f.segments[0].start)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("remove old events: %w", err)
		}
		total, f.segments = total-f.segments[0].bytes, f.segments[1:]
	}
	return nil
}

func syncDirectory(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
