package corelink

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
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

	wake chan struct{} // capacity 1: the queue is no longer empty
	gone chan struct{} // closed by shut

	// Link.mu guards the fields below.
	queue    []*call // not yet claimed by the writer
	replies  []byte  // answers to the core's own requests, not yet claimed by the writer
	inFlight int     // calls queued or written that have not ended
	down     bool
	why      error
	lastRead time.Time
	mute     bool  // a call was given up here, and nothing has been read since it was written
	echo     *call // the newest echo, until it is answered
	echoed   time.Time
}

func (k *conn) wakeUp() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// keepConnected keeps one of the link's connections up until the link is closed. place is its number, for the log.
func (l *Link) keepConnected(place int) {
	t := l.cfg.Timeouts
	backoff := t.BackoffMin
	var lines quota
	said := "nothing" // the log's last word on this place: why it has no connection; empty: it has one
	for {
		began := time.Now()
		k, err := l.connect()
		if err == nil {
			if said != "" {
				l.cfg.Logger.Info("connected to the core", "core", l.cfg.Addr, "place", place)
				said = ""
			}
			err = l.serve(k)
		}
		if l.ctx.Err() != nil {
			return
		}
		// Log each new reason once, not every second while a core stays away, nor each time if it accepts connections and ends
		// them.
		if why := err.Error(); why != said && lines.left() {
			l.cfg.Logger.Warn("the connection to the core was lost; connecting again", "core", l.cfg.Addr, "place", place, "reason", why)
			said = why
		}
		if time.Since(began) > t.BackoffMax { // the connection was of use
			backoff = t.BackoffMin
		}
		pause := time.NewTimer(backoff/2 + rand.N(backoff/2+1))
		select {
		case <-pause.C:
		case <-l.ctx.Done():
			pause.Stop()
			return
		}
		backoff = min(2*backoff, t.BackoffMax)
	}
}

// connect dials and signs on, within Timeouts.Connect.
func (l *Link) connect() (*conn, error) {
	ctx, cancel := context.WithTimeout(l.ctx, l.cfg.Timeouts.Connect)
	defer cancel()
	k, err := l.dialAndSignOn(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil && strings.Contains(err.Error(), "remote error: tls:") {
		err = fmt.Errorf("%w; the core refuses this node's certificate, or the lack of one: name one that it accepts with --core-cert and --core-key", err)
	}
	if err != nil {
		l.trouble = strings.TrimPrefix(err.Error(), "corelink: ")
		l.stats.ConnectFailed++
		if errors.Is(err, iso8583.ErrFormat) {
			l.stats.BadInput++
		}
		return nil, err
	}
	l.trouble = ""
	l.stats.Connected++
	k.lastRead = time.Now()
	if l.up = append(l.up, k); len(l.up) == 1 {
		l.turn()
	}
	close(l.upping)
	l.upping = make(chan struct{})
	l.admit()
	return k, nil
}

func (l *Link) dialAndSignOn(ctx context.Context) (*conn, error) {
	nc, err := l.cfg.Dial(ctx)
	if err != nil {
		return nil, err
	}
	k := &conn{link: l, nc: nc, r: bufio.NewReaderSize(nc, readBuffer), wake: make(chan struct{}, 1), gone: make(chan struct{})}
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
		if err != nil {
			return fmt.Errorf("%w: %w; if the network is well, the core may speak another dialect than %s: `netbank core check` guesses which", ErrSignOn, err, codec.Name())
		}
		if !codec.IsCoreRequest(m.MTI()) {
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
		return fmt.Errorf("corelink: the core refused the sign-on: %w", a.Err)
	}
	return nil
}

// serve runs a connection until it is lost, and returns the reason.
func (l *Link) serve(k *conn) error {
	stop := context.AfterFunc(l.ctx, func() { k.shut(ErrClosed) })
	defer stop()
	read := make(chan struct{})
	go func() {
		defer close(read)
		k.shut(k.readAll())
	}()
	k.shut(k.writeAll())
	<-read
	return k.why // set once, before gone was closed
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
	if at := slices.Index(l.up, k); at >= 0 {
		if l.up = slices.Delete(l.up, at, at+1); len(l.up) == 0 {
			l.turn()
		}
	}
	l.stats.Lost++
	if errors.Is(why, iso8583.ErrFormat) {
		l.stats.BadInput++
		why = unreadable(why)
	}
	lost := fmt.Errorf("%w: %w", ErrConnectionLost, why)
	if l.closed {
		lost = ErrClosed
	}
	queued := k.queue
	k.queue = nil
	held := 0
	for _, c := range queued {
		c.conn = nil
		k.inFlight--
		switch {
		case l.closed || c.Operation == dialect.Echo:
			l.end(c, notSent(lost))
		case !l.enqueue(c):
			l.hold(c, held) // before those that came later
			held++
		}
	}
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
	l.mu.Unlock()
	switch {
	case waiting && since >= t.EchoAnswer:
		return 0, fmt.Errorf("corelink: the core was silent for %v and did not answer an echo within %v", silent.Round(time.Millisecond), t.EchoAnswer)
	case waiting:
		return t.EchoAnswer - since, nil
	case silent < t.EchoAfter:
		return t.EchoAfter - silent, nil
	}
	c, err := l.networkCall(dialect.Echo)
	if err != nil {
		return 0, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if k.down || l.calls[c.key] != nil {
		return t.EchoAnswer, nil
	}
	if k.echo != nil && !k.echo.ended {
		l.giveUp(k.echo, ErrNoAnswer) // other traffic followed, but no answer to it
	}
	k.echo, k.echoed = c, time.Now()
	l.calls[c.key] = c
	c.conn = k
	k.inFlight++
	k.queue = append(k.queue, c)
	k.wakeUp()
	return t.EchoAnswer, nil
}
