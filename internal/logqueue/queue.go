// Package logqueue stands between a node and its standard error, which may be slow, blocked or closed. It never makes
// a caller wait for the output: it drops lines, and says so.
package logqueue

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/internal/health"
)

const (
	// DrainTimeout is how long a process that ends waits for its log.
	DrainTimeout = time.Second

	ordinaryBytesMax = 1 << 20
	auditBytesMax    = 16 << 20 // an import may write a line for each record
	stuckAfter       = 3 * time.Second
	warnFor          = time.Minute // after the last dropped line, so that monitoring sees it
)

// auditMessages begin the lines that have room of their own. Lines that anybody can cause, such as failed sign-ins,
// must not be among them.
var auditMessages = []string{
	"ops: audit", "ops: a change was made", "ops: signed in", "ops: signed out",
	"a mandate was revoked", "a new node joins the cluster", "this node cannot go on",
}

// Queue writes lines in the order in which they came. It is safe for concurrent use.
type Queue struct {
	out    io.Writer
	logger *slog.Logger

	mu              sync.Mutex // guards the fields below; never held during a write to out
	ordinary, audit quota
	lines           []line        // the first is being written
	emptied         chan struct{} // closed when no line is left
	failing         bool          // the last write has failed
	dropped         int
	reported        int // how many of the dropped lines the log has mentioned
	lastDrop        time.Time
}

type line struct {
	text   []byte
	queued time.Time
	quota  *quota
}

// quota is the room for one class of lines.
type quota struct {
	queue     *Queue
	freeBytes int
}

// New returns a queue in front of out. It has a goroutine only while lines wait.
func New(out io.Writer, level slog.Level) *Queue {
	q := &Queue{out: out, emptied: make(chan struct{})}
	close(q.emptied)
	q.ordinary = quota{q, ordinaryBytesMax}
	q.audit = quota{q, auditBytesMax}
	options := &slog.HandlerOptions{Level: level}
	q.logger = slog.New(handler{slog.NewJSONHandler(&q.ordinary, options), slog.NewJSONHandler(&q.audit, options), q})
	return q
}

// Logger returns the logger that queues JSON lines.
func (q *Queue) Logger() *slog.Logger { return q.logger }

// Write queues plain text, such as a child process writes. It never fails.
func (q *Queue) Write(text []byte) (int, error) { return q.ordinary.Write(text) }

func (room *quota) Write(text []byte) (int, error) {
	q := room.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(text) > room.freeBytes {
		q.countDrop()
		return len(text), nil
	}
	room.freeBytes -= len(text)
	q.lines = append(q.lines, line{bytes.Clone(text), time.Now(), room})
	if len(q.lines) == 1 {
		q.emptied = make(chan struct{})
		go q.writeAll()
	}
	return len(text), nil
}

func (q *Queue) countDrop() {
	q.dropped++
	q.lastDrop = time.Now()
}

func (q *Queue) writeAll() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 {
		next := q.lines[0]
		text := next.text
		if q.failing { // a full disk may have taken half a line
			text = append([]byte{'\n'}, text...)
		}
		unreported := 0
		if len(q.lines) == 1 { // the output has caught up
			unreported = q.dropped - q.reported
		}
		q.mu.Unlock()
		_, err := q.out.Write(text)
		if err == nil && unreported > 0 {
			q.logger.Warn("lines of this log were dropped", "lines", unreported)
		}
		q.mu.Lock()
		q.failing = err != nil
		if q.failing {
			q.countDrop()
		} else {
			q.reported += unreported
		}
		next.quota.freeBytes += len(next.text)
		q.lines[0] = line{}
		q.lines = q.lines[1:]
	}
	close(q.emptied)
}

// Drain waits until no line is left, but no longer than DrainTimeout.
func (q *Queue) Drain() {
	q.mu.Lock()
	emptied := q.emptied
	q.mu.Unlock()
	select {
	case <-emptied:
	case <-time.After(DrainTimeout):
	}
}

// Probe logs a line if the last write has failed. Otherwise a node with nothing to log would never learn that its
// output works again.
func (q *Queue) Probe() {
	q.mu.Lock()
	failing := q.failing
	q.mu.Unlock()
	if failing {
		q.logger.Warn("this log could not be written")
	}
}

// Dropped returns how many lines have found no room, or could not be written. A nil Queue has none.
func (q *Queue) Dropped() int {
	if q == nil {
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// Conditions warns of lines that are stuck or were lately dropped. A nil Queue has none.
func (q *Queue) Conditions() []health.Condition {
	if q == nil {
		return nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	stuck := len(q.lines) > 0 && time.Since(q.lines[0].queued) >= stuckAfter
	if stuck || q.failing || time.Since(q.lastDrop) < warnFor {
		return []health.Condition{health.New("node.log-dropped")}
	}
	return nil
}

// handler gives each line to the quota of its class.
type handler struct {
	slog.Handler
	audit slog.Handler
	queue *Queue
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	if slices.ContainsFunc(auditMessages, func(start string) bool { return strings.HasPrefix(r.Message, start) }) {
		return h.audit.Handle(ctx, r)
	}
	return h.Handler.Handle(ctx, r)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs), h.audit.WithAttrs(attrs), h.queue}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.audit.WithGroup(name), h.queue}
}

// Drain is called by a replica before it ends the process.
func (h handler) Drain() { h.queue.Drain() }
