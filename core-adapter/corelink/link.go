package corelink

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
)

// Errors that Answer.Err and the errors of Balance and Ping may wrap.
var (
	ErrNotConnected   = fmt.Errorf("corelink: %w", coreadapter.ErrNotConnected)
	ErrBusy           = errors.New("corelink: every connection is full of messages in flight; nothing was written")
	ErrTooLate        = errors.New("corelink: the time to send by had passed before the write; nothing was written")
	ErrBadRequest     = errors.New("corelink: the request cannot be put on the wire; nothing was written")
	ErrNoAnswer       = errors.New("corelink: the core did not answer in time")
	ErrConnectionLost = errors.New("corelink: the connection to the core was lost before the answer")
	ErrOtherDebit     = fmt.Errorf("corelink: %w", coreadapter.ErrOtherDebit)
	ErrNoBalance      = fmt.Errorf("corelink: %w", coreadapter.ErrNoBalance)
	ErrInFlight       = errors.New("corelink: a message with this reference is in flight already; its own call brings the answer")
	ErrSignOn         = errors.New("corelink: no answer to the sign-on")
	ErrClosed         = errors.New("corelink: the link was closed")
)

// CodeError means that the core answered with a response code other than an approval.
type CodeError struct{ Code string }

func (e *CodeError) Error() string { return "corelink: the core answered with response code " + e.Code }

// Stats counts events since the link was opened. The last four fields are present values.
type Stats struct {
	Sent     uint64 // messages given to the socket
	Answered uint64 // answers that were matched with their call
	GivenUp  uint64 // calls that were written and returned in doubt, without an answer
	NotSent  uint64 // calls of which nothing was written
	Late     uint64 // late answers reported through OnLate
	// Answers that matched nothing: duplicates, and late answers that are no longer remembered or say nothing new.
	Unmatched     uint64
	Odd           uint64 // answers that cannot be read or differ from their request, which leaves it in doubt
	BadInput      uint64 // connections closed because of what was read from them
	Connected     uint64 // sign-ons that succeeded
	ConnectFailed uint64 // attempts to connect and sign on that failed
	Lost          uint64 // connections lost after their sign-on, for any reason

	Up         int // usable connections
	InFlight   int // calls under way
	Waiting    int // calls that wait for a connection with room
	Remembered int // debits whose late answers would be recognised
}

// Link is a connector to one core. It is safe for concurrent use.
type Link struct {
	cfg    Config
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup
	codec  *dialect.Codec

	mu      sync.Mutex // guards the fields below, and each call and connection's queue
	closed  bool
	up      []*conn // usable connections, in no particular order
	calls   map[key]*call
	waiters []*call // wait for a connection with room; first come, first served
	late    lateBook
	stats   Stats
	stan    uint32        // for the link's own messages
	serial  uint64        // for the link's own retrieval references
	upping  chan struct{} // closed and replaced when a connection comes up
	turned  chan struct{} // capacity 1; see Turned
	trouble string        // see Trouble

	firstEchoSent  bool
	lastEcho       echoVerdict
	approvesEchoes bool // the core has approved one at some time

	passedLines quota  // of the core's requests that are passed over
	oddLines    quota  // of answers that are counted as odd
	oddSaid     string // the last reason among them
}

var (
	_ coreadapter.Connector = (*Link)(nil)
	_ coreadapter.Refunder  = (*Link)(nil)
)

// Open checks the configuration and begins to connect. It does not wait for the core: see WaitUp. The caller must Close
// the link.
func Open(cfg Config) (*Link, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	codec, err := cfg.codec()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &Link{cfg: cfg, codec: codec, ctx: ctx, cancel: cancel, calls: make(map[key]*call), late: newLateBook(cfg.LateMax), upping: make(chan struct{}), turned: make(chan struct{}, 1)}
	// Several nodes share one acquirer. Random initial values keep the fields 7, 11 and 37 of their inquiries and
	// balances apart.
	var seed [8]byte
	rand.Read(seed[:])
	l.serial = binary.BigEndian.Uint64(seed[:])
	l.stan = uint32(l.serial % maxSTAN)
	for i := range cfg.Conns {
		l.wg.Go(func() { l.keepConnected(i) })
	}
	return l, nil
}

// Close ends every connection and waits for them. Calls under way return at once: NotSent if nothing of them was
// written, otherwise InDoubt. Close may be called again.
func (l *Link) Close() error {
	l.mu.Lock()
	l.closed = true
	for _, c := range slices.Clone(l.waiters) {
		l.end(c, notSent(ErrClosed))
	}
	l.mu.Unlock()
	l.cancel()
	l.wg.Wait()
	return nil
}

// Up returns the number of usable connections: signed on, with no known fault.
func (l *Link) Up() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.up)
}

// Turned receives a token when the first connection has become usable, or the last one was lost. It is for one reader.
func (l *Link) Turned() <-chan struct{} { return l.turned }

// Trouble says why the last attempt to connect failed, or the last session ended; empty: a sign-on has succeeded since.
func (l *Link) Trouble() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.trouble
}

// setTrouble sets what Trouble returns. The caller holds l.mu.
func (l *Link) setTrouble(why error) { l.trouble = strings.TrimPrefix(why.Error(), "corelink: ") }

// turn gives Turned a token. The caller holds l.mu.
func (l *Link) turn() { signal(l.turned) }

// WaitUp waits until a connection is usable.
func (l *Link) WaitUp(ctx context.Context) error {
	for {
		l.mu.Lock()
		n, upping := len(l.up), l.upping
		l.mu.Unlock()
		if n > 0 {
			return nil
		}
		select {
		case <-upping:
		case <-l.ctx.Done():
			return ErrClosed
		case <-ctx.Done():
			return errors.Join(ErrNotConnected, ctx.Err())
		}
	}
}

// Stats returns the link's counters.
func (l *Link) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	s.Up, s.InFlight, s.Waiting, s.Remembered = len(l.up), len(l.calls), len(l.waiters), len(l.late.byKey)
	return s
}

// exchange performs a call: it finds a connection, writes, and waits for the answer or the deadline. It returns when c
// has ended.
func (l *Link) exchange(ctx context.Context, c *call) {
	l.begin(ctx, c)
	l.await(ctx, c)
}

// await waits for a call's answer, and gives it up when ctx ends.
func (l *Link) await(ctx context.Context, c *call) {
	select {
	case <-c.done:
	case <-ctx.Done():
		l.mu.Lock()
		if !c.ended {
			l.giveUp(c, ErrNoAnswer)
		}
		l.mu.Unlock()
		<-c.done
	}
}

// begin enters the call in the table and queues it on the connection with the fewest messages in flight. If none has
// room, the call waits for one.
func (l *Link) begin(ctx context.Context, c *call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.closed:
		l.end(c, notSent(ErrClosed))
	case ctx.Err() != nil || !time.Now().Before(c.sendBefore):
		l.end(c, notSent(ErrTooLate))
	case l.calls[c.key] != nil:
		// Not NotSent, which would mean that nothing with this reference is on its way.
		l.end(c, coreadapter.Answer{Word: coreadapter.InDoubt, Err: ErrInFlight})
	case len(l.waiters) > 0 || !l.enqueue(c):
		l.hold(c, len(l.waiters))
	}
}

// hold makes a call wait for a connection with room, at the given place among those that wait: at most until it must be
// sent, and only briefly if no connection is up. A debit waits to the end in any case: a granted payment that is not
// sent is rejected for good. The caller holds l.mu.
func (l *Link) hold(c *call, place int) {
	if len(l.waiters) >= l.cfg.WaitersMax {
		l.end(c, notSent(ErrBusy))
		return
	}
	l.calls[c.key] = c
	l.waiters = slices.Insert(l.waiters, place, c)
	patience := l.cfg.Timeouts.Up
	if c.Operation == dialect.Debit {
		patience = time.Until(c.sendBefore)
	}
	c.patience = time.AfterFunc(patience, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if slices.Contains(l.waiters, c) && (c.Operation == dialect.Debit || len(l.up) == 0) {
			l.giveUp(c, ErrNoAnswer)
		}
	})
}

// enqueue queues the call on the usable connection with the fewest messages in flight, and reports whether one had
// room. A connection on which the core has left a call without an answer, and has said nothing since, is the last choice: the
// core may have lost it. The caller holds l.mu.
func (l *Link) enqueue(c *call) bool {
	var best *conn
	for _, k := range l.up {
		if k.inFlight < l.cfg.InFlightMax && (best == nil || best.mute && !k.mute || best.mute == k.mute && k.inFlight < best.inFlight) {
			best = k
		}
	}
	if best == nil {
		return false
	}
	best.push(c)
	return true
}

// admit queues waiting calls while there is room. The caller holds l.mu.
func (l *Link) admit() {
	for len(l.waiters) > 0 && l.enqueue(l.waiters[0]) {
		l.waiters[0].patience.Stop()
		l.waiters = slices.Delete(l.waiters, 0, 1)
	}
}

// end ends a call with its answer and frees its place. The call must not have ended yet. The caller holds l.mu.
func (l *Link) end(c *call, a coreadapter.Answer) {
	c.ended = true
	c.answer = a
	if l.calls[c.key] == c {
		delete(l.calls, c.key)
	}
	if a.Word == coreadapter.NotSent {
		l.stats.NotSent++
	}
	if k := c.conn; k != nil {
		k.inFlight--
		if !c.claimed {
			if at := slices.Index(k.queue, c); at >= 0 {
				k.queue = slices.Delete(k.queue, at, at+1)
			}
		}
		if k.ended != nil {
			signal(k.draining)
		}
		l.admit()
	} else if at := slices.Index(l.waiters, c); at >= 0 {
		c.patience.Stop()
		l.waiters = slices.Delete(l.waiters, at, at+1)
	}
	c.done <- struct{}{}
}

// giveUp ends a call without an answer: NotSent if the writer has not claimed it, otherwise InDoubt. In the second case
// a debit is remembered for its late answer. The caller holds l.mu.
func (l *Link) giveUp(c *call, why error) {
	if !c.claimed {
		switch {
		case why != ErrNoAnswer:
		case len(l.up) == 0:
			why = ErrNotConnected
		default:
			why = ErrTooLate
		}
		l.end(c, notSent(why))
		return
	}
	l.stats.GivenUp++
	if why == ErrNoAnswer && !c.conn.lastRead.After(c.written) {
		c.conn.mute = true
	}
	if c.Operation < dialect.SignOn {
		c.conn.doubtSession()
	}
	if c.stray != nil && why == ErrNoAnswer {
		why = fmt.Errorf("%w: %w", why, unreadable(c.stray))
	}
	if c.Operation == dialect.Debit {
		l.late.remember(c.key, late{request: c.Request, written: c.written})
	}
	l.end(c, coreadapter.Answer{Word: coreadapter.InDoubt, ResponseCode: c.answer.ResponseCode, CoreCode: c.answer.CoreCode, Elapsed: time.Since(c.written), Err: why})
}

func notSent(why error) coreadapter.Answer {
	return coreadapter.Answer{Word: coreadapter.NotSent, Err: why}
}

// maxSTAN is the largest number that fits into field 11.
const maxSTAN = 999_999

// number returns the fields 11 and 37 for one of the link's own messages.
func (l *Link) number() (stan uint32, rrn string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stan = l.stan%maxSTAN + 1
	l.serial++
	return l.stan, ownRRN(l.serial)
}

// ownRRN returns a retrieval reference that no payment will have. A payment's begins with the journal's epoch in base
// 36, which would reach "Q0" only after 936 restores from a backup.
func ownRRN(serial uint64) string {
	const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	var b [12]byte
	b[0] = 'Q'
	for i := len(b) - 1; i > 0; i-- {
		b[i] = digits[serial%36]
		serial /= 36
	}
	return string(b[:])
}

// quota bounds how often something is logged that a core can cause again and again.
type quota struct {
	since time.Time
	lines int
}

const (
	linesMax = 5                // lines about each place's losses, about odd answers and about unknown requests, within linesFor
	linesFor = 10 * time.Minute // see linesMax
)

// left reports whether another line may be logged, and counts it.
func (q *quota) left() bool {
	if now := time.Now(); now.Sub(q.since) >= linesFor {
		*q = quota{since: now}
	}
	q.lines++
	return q.lines <= linesMax
}
