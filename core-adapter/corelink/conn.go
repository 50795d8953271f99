package corelink

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
	"netbank/core-adapter/iso8583"
)

// readBuffer has room for dozens of answers, so that one read can take many of them from a busy core.
const readBuffer = 16 << 10

// conn is one signed-on connection.
type conn struct {
	link *Link
	nc   net.Conn
	r    *bufio.Reader

	wake     chan struct{} // capacity 1: the queue is no longer empty
	check    chan struct{} // capacity 1: an echo is to check the session
	draining chan struct{} // capacity 1: the session has ended, or a call after that
	gone     chan struct{} // closed by shut

	// Link.mu guards the fields below.
	queue    []*call // not yet claimed by the writer
	replies  []byte  // answers to the core's own requests, not yet claimed by the writer
	inFlight int     // calls queued or written that have not ended
	down     bool
	why      error
	lastRead time.Time
	mute     bool      // a call was given up here, and nothing has been read since it was written
	echo     *call     // the newest echo, until it is answered
	echoed   time.Time // when silence last caused an echo

	ended        error     // why the session has ended; nil while it lasts
	echoCounts   bool      // the core approves echoes, so a refusal ends the session
	checked      time.Time // when the session began, or the time of its newest check, which may lie ahead
	failingSince time.Time // since when the core has approved no call in this session; zero: it has approved the last
}

func (k *conn) wakeUp() { signal(k.wake) }

// signal gives a channel of capacity 1 a token, unless it has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// sleep waits for d. It returns false early if stop is closed.
func sleep(d time.Duration, stop <-chan struct{}) bool {
	select {
	case <-time.After(d):
		return true
	case <-stop:
		return false
	}
}

// keepConnected keeps one of the link's connections up and signed on until the link is closed. place is its number, for the log.
func (l *Link) keepConnected(place int) {
	t := l.cfg.Timeouts
	backoff := t.BackoffMin
	var lines quota
	said := "nothing" // the log's last word on this place: why it has no connection; empty: it has one
	var k *conn       // nil: there is no connection
	for {
		began := time.Now()
		var err error
		var usable bool
		if k == nil {
			k, err = l.connect()
			usable = err == nil
		} else {
			usable = k.signOnAgain(min(backoff, probationMax))
		}
		if usable && said != "" {
			l.cfg.Logger.Info("connected to the core", "core", l.cfg.Addr, "place", place)
			said = ""
		}
		event := "the connection to the core was lost; connecting again"
		if k != nil {
			var lost bool
			if lost, err = k.awaitEnd(); lost {
				k = nil
			} else {
				event = "the core has ended the session; signing on again"
			}
		}
		if l.ctx.Err() != nil {
			return
		}
		// Log each new reason once, not every second while a core stays away, nor each time if it accepts connections and ends
		// them.
		if why := err.Error(); why != said && lines.left() {
			l.cfg.Logger.Warn(event, "core", l.cfg.Addr, "place", place, "reason", why)
			said = why
		}
		if time.Since(began) > t.BackoffMax { // the connection was of use
			backoff = t.BackoffMin
		}
		if !sleep(backoff/2+rand.N(backoff/2+1), l.ctx.Done()) {
			return
		}
		backoff = min(2*backoff, t.BackoffMax)
	}
}

// connect dials and signs on, within Timeouts.Connect, and starts the connection.
func (l *Link) connect() (*conn, error) {
	ctx, cancel := context.WithTimeout(l.ctx, l.cfg.Timeouts.Connect)
	defer cancel()
	k, err := l.dialAndSignOn(ctx)
	if err == nil {
		k.sendFirstEcho()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil && strings.Contains(err.Error(), "remote error: tls:") {
		err = fmt.Errorf("%w; the core refuses this node's certificate, or the lack of one: name one that it accepts with --core-cert and --core-key", err)
	}
	if err != nil {
		l.setTrouble(err)
		l.stats.ConnectFailed++
		if errors.Is(err, iso8583.ErrFormat) {
			l.stats.BadInput++
		}
		return nil, err
	}
	k.putInUse()
	l.wg.Go(k.serve)
	return k, nil
}

func (l *Link) dialAndSignOn(ctx context.Context) (*conn, error) {
	nc, err := l.cfg.Dial(ctx)
	if err != nil {
		return nil, err
	}
	k := &conn{
		link: l, nc: nc, r: bufio.NewReaderSize(nc, readBuffer),
		wake: make(chan struct{}, 1), check: make(chan struct{}, 1), draining: make(chan struct{}, 1), gone: make(chan struct{}),
	}
	stop := context.AfterFunc(ctx, func() { nc.Close() })
	err = k.signOn()
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		nc.Close()
		if ctx.Err() != nil {
			err = fmt.Errorf("corelink: no sign-on within %v: %w", l.cfg.Timeouts.Connect, err)
		}
		return nil, err
	}
	return k, nil
}

// signOn signs on, if the dialect does, before the connection carries anything else.
func (k *conn) signOn() error {
	codec := k.link.codec
	if !codec.Has(dialect.SignOn) {
		return nil
	}
	c, err := k.link.networkCall(dialect.SignOn)
	if err != nil {
		return err
	}
	if _, err := k.nc.Write(c.frame); err != nil {
		return err
	}
	var m iso8583.Message
	for buf := make([]byte, dialect.FrameBytesMax); ; {
		b, err := codec.ReadFrame(k.r, buf)
		if err == nil {
			err = codec.Parse(b, &m)
		}
		if err != nil {
			if found, ok := codec.Rejected(buf, b, func(dialect.Key) []byte { return c.frame }); ok && found.Key == c.key {
				return linkError{rejection(found.Code), &CodeError{found.Code}}
			}
		}
		answerable := err == nil && codec.IsCoreRequest(m.MTI())
		if !answerable && k.passOver(b) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%w: %w; if the network is well, the core may speak another dialect than %s: `netbank core check` guesses which", ErrSignOn, err, codec.Name())
		}
		if !answerable {
			break
		}
		if err := k.reply(&m); err != nil {
			return err
		}
		if _, err := k.nc.Write(k.replies); err != nil {
			return err
		}
		k.replies = nil
	}
	a, _, err := k.link.interpret(&c.Request, &m)
	if answered, ok := codec.KeyOf(&m); !ok || answered != c.key || err != nil {
		return fmt.Errorf("corelink: %w: the first message, a %v, does not answer the sign-on; it must repeat the fields of the dialect's match and check", dialect.ErrContradiction, m.MTI())
	}
	if a.Word != coreadapter.Approved {
		return refusedSignOn(a.Err)
	}
	return nil
}

// serve runs a connection until it is lost.
func (k *conn) serve() {
	stop := context.AfterFunc(k.link.ctx, func() { k.shut(ErrClosed) })
	defer stop()
	read := make(chan struct{})
	go func() {
		defer close(read)
		k.shut(k.readAll())
	}()
	k.shut(k.writeAll())
	<-read
}

// shut takes the connection out of use. Only the first call has an effect. No more calls are queued on it. Those that
// were only queued move to another connection or wait for one, and those that were written are in doubt.
func (k *conn) shut(why error) {
	l := k.link
	l.mu.Lock()
	first := !k.down
	if first {
		k.takeDown(why)
	}
	l.mu.Unlock()
	if first {
		k.nc.Close() // not under the lock: closing TLS sends a message, and may block
	}
}

// takeDown does the part of shut that needs Link.mu, which the caller holds.
func (k *conn) takeDown(why error) {
	l := k.link
	k.down, k.why = true, why
	close(k.gone)
	l.stats.Lost++
	if errors.Is(why, iso8583.ErrFormat) {
		l.stats.BadInput++
		why = unreadable(why)
	}
	lost := fmt.Errorf("%w: %w", ErrConnectionLost, why)
	if l.closed {
		lost = ErrClosed
	}
	k.withdraw(lost)
	for _, c := range l.calls {
		if c.conn == k {
			l.giveUp(c, lost)
		}
	}
}

// writeAll writes the queued messages, as many as possible in one write, and sends echoes.
func (k *conn) writeAll() error {
	silence := time.NewTimer(k.link.cfg.Timeouts.EchoAfter)
	defer silence.Stop()
	if !k.link.codec.Has(dialect.Echo) {
		silence.Stop()
	}
	var batch []byte
	for {
		select {
		case <-k.wake:
			// Give other goroutines that are about to queue a message the chance to join this write.
			runtime.Gosched()
			if batch = k.claim(batch[:0]); len(batch) == 0 {
				continue
			}
			if err := k.nc.SetWriteDeadline(time.Now().Add(k.link.cfg.Timeouts.Write)); err != nil {
				return err
			}
			if _, err := k.nc.Write(batch); err != nil {
				return err
			}
		case <-silence.C:
			next, err := k.keepEcho()
			if err != nil {
				return err
			}
			silence.Reset(next)
		case <-k.check:
			if _, err := k.sendEcho(); err != nil {
				return err
			}
		case <-k.gone:
			return nil
		}
	}
}

// claim takes the whole queue, ends the calls that are too late, and appends the other messages to batch. From now on
// these may be on the wire, so every failure leaves them in doubt.
func (k *conn) claim(batch []byte) []byte {
	l := k.link
	l.mu.Lock()
	defer l.mu.Unlock()
	if k.down {
		return batch
	}
	batch, k.replies = append(batch, k.replies...), k.replies[:0]
	queue := k.queue
	k.queue = nil // ending a call may admit a waiting one, which then queues
	now := time.Now()
	for _, c := range queue {
		if !now.Before(c.sendBefore) {
			l.end(c, notSent(ErrTooLate))
			continue
		}
		c.claimed, c.written = true, now
		batch = append(batch, c.frame...)
		l.stats.Sent++
	}
	if k.queue == nil {
		clear(queue)
		k.queue = queue[:0]
	}
	return batch
}

// keepEcho sends an echo if the core has been silent for long enough. It returns an error if nothing has followed the
// last echo in time, and otherwise when to check again.
func (k *conn) keepEcho() (time.Duration, error) {
	l, t := k.link, k.link.cfg.Timeouts
	l.mu.Lock()
	silent := time.Since(k.lastRead)
	waiting := k.echoed.After(k.lastRead)
	since := time.Since(k.echoed)
	ended := k.ended != nil
	l.mu.Unlock()
	switch {
	case ended: // its calls have their deadlines, and so has the next sign-on
		return t.EchoAnswer, nil
	case waiting && since >= t.EchoAnswer:
		return 0, fmt.Errorf("corelink: the core was silent for %v and did not answer an echo within %v", silent.Round(time.Millisecond), t.EchoAnswer)
	case waiting:
		return t.EchoAnswer - since, nil
	case silent < t.EchoAfter:
		return t.EchoAfter - silent, nil
	}
	now := time.Now()
	sent, err := k.sendEcho()
	if sent {
		l.mu.Lock()
		k.echoed = now
		l.mu.Unlock()
	}
	return t.EchoAnswer, err
}

// sendEcho queues an echo for whose answer nobody waits, and reports whether it could.
func (k *conn) sendEcho() (bool, error) {
	c, err := k.link.networkCall(dialect.Echo)
	if err != nil {
		return false, err
	}
	k.link.mu.Lock()
	defer k.link.mu.Unlock()
	if k.ended != nil || !k.queueOwn(c) {
		return false, nil
	}
	k.dropEcho()
	k.echo = c
	return true, nil
}

// dropEcho gives up the newest echo if it has no answer. The caller holds Link.mu.
func (k *conn) dropEcho() {
	if k.echo != nil && !k.echo.ended {
		k.link.giveUp(k.echo, ErrNoAnswer)
	}
}

// queueOwn queues a network message on this very connection, and reports whether it could. The caller holds Link.mu.
func (k *conn) queueOwn(c *call) bool {
	if k.down || k.link.calls[c.key] != nil {
		return false
	}
	k.push(c)
	return true
}

// push enters a call in the table and queues it. The caller holds Link.mu.
func (k *conn) push(c *call) {
	k.link.calls[c.key] = c
	c.conn = k
	k.inFlight++
	k.queue = append(k.queue, c)
	k.wakeUp()
}
