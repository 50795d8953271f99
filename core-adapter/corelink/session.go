package corelink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
)

// A session lasts from a sign-on until the core signs off or refuses an echo. Its connection stays open, so that calls under
// way and late answers lose nothing.

const (
	// checkEvery is the least time between two echoes that the answers on a connection cause.
	checkEvery = 2 * time.Second
	// failingMax is how long calls may fail before a refused echo counts again, although a new session did not help last time.
	failingMax = 5 * time.Second
	// probationMax is how long a new session must have lasted, at most, before its connection is used again.
	probationMax = time.Second
)

var errSignedOff = errors.New("corelink: the core has signed off")

func refusedSignOn(why error) error {
	return fmt.Errorf("corelink: the core refused the sign-on: %w", why)
}

// echoVerdict is what the core has answered to the link's last echo.
type echoVerdict uint8

const (
	echoUntried echoVerdict = iota
	echoApproved
	echoRefused
)

// sendFirstEcho asks whether the core approves echoes while the session is certain to be new, so that a later refusal shows its
// end. The link does so only once, because a core that hangs up on echoes would otherwise keep no connection.
func (k *conn) sendFirstEcho() {
	l := k.link
	if !l.codec.Has(dialect.SignOn) || !l.codec.Has(dialect.Echo) || l.cfg.recorded {
		return
	}
	l.mu.Lock()
	sent := l.firstEchoSent
	l.firstEchoSent = true
	l.mu.Unlock()
	if !sent {
		_, _ = k.sendEcho() // if it cannot be built, neither can the next, whose error ends the connection
	}
}

// watchSession concludes from an answer whether the core still knows the session. The caller holds Link.mu.
func (k *conn) watchSession(op dialect.Operation, a *coreadapter.Answer) {
	l := k.link
	approved := a.Word == coreadapter.Approved
	switch {
	case op == dialect.SignOn:
	case op != dialect.Echo:
		if approved {
			k.failingSince = time.Time{}
		} else {
			k.failingSince = cmp.Or(k.failingSince, time.Now())
			k.doubtSession()
		}
		// A busy connection is never silent, so nothing else would show that the core approves echoes.
		if !k.echoCounts && time.Since(k.checked) >= checkEvery {
			k.checkSession(0)
		}
	case approved:
		l.lastEcho = echoApproved
		l.approvesEchoes = true
		for _, each := range l.up {
			each.echoCounts = true
		}
	default:
		l.lastEcho = echoRefused
		keepsFailing := !k.failingSince.IsZero() && time.Since(k.failingSince) >= failingMax
		countsAgain := l.approvesEchoes && keepsFailing
		if k.echoCounts || countsAgain {
			k.endSession(fmt.Errorf("corelink: the core refused an echo after it had approved others: %w", a.Err))
		}
	}
}

// doubtSession checks the session as soon as checkEvery allows, because a call that fails for want of a session looks like any
// other failure. The caller holds Link.mu.
func (k *conn) doubtSession() {
	if planned := k.checked.After(time.Now()); k.echoCounts && !planned {
		k.checkSession(max(checkEvery-time.Since(k.checked), 0))
	}
}

// checkSession has the writer send an echo after a delay. The caller holds Link.mu.
func (k *conn) checkSession(delay time.Duration) {
	if k.link.codec.Has(dialect.Echo) && !k.link.cfg.recorded {
		k.checked = time.Now().Add(delay)
		time.AfterFunc(delay, func() { signal(k.check) })
	}
}

// endSession takes the connection out of use until it is signed on again. The caller holds Link.mu.
func (k *conn) endSession(why error) {
	l := k.link
	if k.down || k.ended != nil {
		return
	}
	k.ended = why
	l.setTrouble(why)
	k.withdraw(fmt.Errorf("%w: %w", ErrNotConnected, why))
	k.dropEcho()
	signal(k.draining)
	for _, other := range l.up { // the core may have ended theirs too, without a word
		other.checkSession(0)
	}
}

// awaitEnd waits until the connection is lost, or its session and all its calls have ended, and returns the reason.
func (k *conn) awaitEnd() (lost bool, why error) {
	for {
		select {
		case <-k.gone:
			return true, k.why // set once, before gone was closed
		case <-k.draining:
		}
		k.link.mu.Lock()
		why = k.ended
		idle := k.inFlight == 0 && !k.down
		k.link.mu.Unlock()
		if why != nil && idle {
			return false, why
		}
	}
}

// signOnAgain begins a new session, and reports whether that has lasted for the time of probation. Otherwise a core that
// signs off after each sign-on would get payments to refuse. After any failure the connection is closed, because a core
// may take a sign-on only as a connection's first message.
func (k *conn) signOnAgain(probation time.Duration) bool {
	l := k.link
	if err := k.exchangeSignOn(); err != nil {
		l.mu.Lock()
		l.setTrouble(err)
		l.mu.Unlock()
		k.shut(err)
		return false
	}
	if !sleep(probation, k.gone) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if k.down || k.ended != nil {
		return false
	}
	k.putInUse()
	return true
}

func (k *conn) exchangeSignOn() error {
	l := k.link
	if !l.codec.Has(dialect.SignOn) {
		return errors.New("corelink: the dialect has no sign-on, so a new session needs a new connection")
	}
	c, err := l.networkCall(dialect.SignOn)
	if err != nil {
		return err
	}
	l.mu.Lock()
	queued := k.queueOwn(c)
	l.mu.Unlock()
	if !queued {
		return ErrSignOn
	}
	ctx, cancel := context.WithTimeout(l.ctx, l.cfg.Timeouts.Connect)
	defer cancel()
	l.await(ctx, c)
	switch a := c.answer; {
	case a.Word == coreadapter.Approved:
		return nil
	case a.ResponseCode == "":
		return fmt.Errorf("%w: %w", ErrSignOn, a.Err)
	default:
		return refusedSignOn(a.Err)
	}
}

// putInUse makes a signed-on connection usable. The caller holds Link.mu.
func (k *conn) putInUse() {
	l := k.link
	l.trouble = ""
	l.stats.Connected++
	k.lastRead = time.Now()
	k.checked = k.lastRead
	k.failingSince = time.Time{}
	k.echoCounts = l.lastEcho == echoApproved
	if l.lastEcho == echoRefused { // if it refuses this one too, its refusals say nothing about the session
		k.checkSession(0)
	}
	if l.up = append(l.up, k); len(l.up) == 1 {
		l.turn()
	}
	close(l.upping)
	l.upping = make(chan struct{})
	l.admit()
}

// withdraw takes the connection out of use. Calls that were only queued move to another connection or wait for one; network
// messages end with the error. The caller holds Link.mu.
func (k *conn) withdraw(why error) {
	l := k.link
	if at := slices.Index(l.up, k); at >= 0 {
		if l.up = slices.Delete(l.up, at, at+1); len(l.up) == 0 {
			l.turn()
		}
	}
	queued := k.queue
	k.queue = nil
	held := 0
	for _, c := range queued {
		c.conn = nil
		k.inFlight--
		switch {
		case l.closed || c.Operation >= dialect.SignOn:
			l.end(c, notSent(why))
		case !l.enqueue(c):
			l.hold(c, held) // before those that came later
			held++
		}
	}
}
