package guard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	coreadapter "netbank/core-adapter"
)

// Bounds of the circuit breaker.
const (
	// UnreadableMax is how many answers to debits in a row may be unreadable until no more debits are sent. A single damaged
	// answer must not close the bank.
	UnreadableMax = 3
	// TrialAfter is how long after that one debit is sent on trial. Nothing else can show that the core has been corrected.
	TrialAfter = time.Minute
	// TrialAfterMax is the longest such pause; it doubles with each trial that fails.
	TrialAfterMax = 16 * time.Minute
	// UndecidedMax is the same as UnreadableMax for answers of any kind that leave their debit in doubt, such as a gateway's 401.
	UndecidedMax = 5
	// UndecidedTrialAfter is the first pause after those. It doubles only up to TrialAfter, because a healthy core may have a
	// bad few seconds.
	UndecidedTrialAfter = 10 * time.Second
)

// ErrSuspended comes with NotSent while the breaker is open.
var ErrSuspended = errors.New("guard: no debit or refund is sent while the core's answers cannot be read")

// ErrUndecided is wrapped by the error of Unreadable if the answers can be read, but do not say what became of their debits.
var ErrUndecided = errors.New("guard: the core's answers leave debits in doubt")

// undecided reads like the error of the answer.
type undecided struct{ error }

func (undecided) Is(target error) bool { return target == ErrUndecided }
func (u undecided) Unwrap() error      { return u.error }

type breaker struct {
	what     string        // it stops: debits or refunds
	failures int           // unreadable answers in a row
	doubts   int           // answers in a row that left their debit in doubt, readable or not
	cause    error         // the last of them; nil while the breaker is closed
	open     bool          // false with a cause: half-open
	pause    time.Duration // of the last opening
	timer    *time.Timer   // ends the pause
	trial    chan struct{} // closed when the trial debit has ended; nil: there is none
}

// Debit implements coreadapter.Core.
func (g *Connector) Debit(ctx context.Context, d coreadapter.Debit, sendBefore time.Time) coreadapter.Answer {
	if d.IsRefund() { // a connector that knows no refunds would send it
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: coreadapter.ErrWrongCall}
	}
	trial, err := g.admit(&g.breaker, sendBefore)
	if err != nil {
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: err}
	}
	a := g.Connector.Debit(ctx, d, sendBefore)
	g.note(&g.breaker, &a, trial)
	return a
}

// Refunds implements coreadapter.Refunder. It is false if the guarded connector is none.
func (g *Connector) Refunds() bool {
	inner, ok := g.Connector.(coreadapter.Refunder)
	return ok && inner.Refunds()
}

// Refund implements coreadapter.Refunder. Refunds are suspended with debits, and also when their own answers cannot be read.
func (g *Connector) Refund(ctx context.Context, d coreadapter.Debit, sendBefore time.Time) coreadapter.Answer {
	switch {
	case !d.IsRefund():
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: coreadapter.ErrWrongCall}
	case !g.Refunds():
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: coreadapter.ErrNoRefunds}
	case g.Suspended():
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: ErrSuspended}
	}
	trial, err := g.admit(&g.refunds, sendBefore)
	if err != nil {
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: err}
	}
	a := g.Connector.(coreadapter.Refunder).Refund(ctx, d, sendBefore)
	g.note(&g.refunds, &a, trial)
	return a
}

// admit lets a debit pass. Debits that come during a trial wait for its result, because one that is not sent is rejected for
// good.
func (g *Connector) admit(b *breaker, sendBefore time.Time) (trial bool, err error) {
	for {
		g.mu.Lock()
		cause, open, running := b.cause, b.open, b.trial
		if trial = cause != nil && !open && running == nil; trial {
			b.trial = make(chan struct{})
		}
		g.mu.Unlock()
		if cause == nil || trial {
			return trial, nil
		}
		if open {
			return false, ErrSuspended
		}
		select {
		case <-running:
		case <-time.After(time.Until(sendBefore)):
			return false, ErrSuspended
		}
	}
}

// note counts the answer to a debit. Silence shows nothing either way.
func (g *Connector) note(b *breaker, a *coreadapter.Answer, trial bool) {
	// An answer that names other money in every debit is most likely misread. An approval in part is understood.
	unreadable := errors.Is(a.Err, coreadapter.ErrUnreadable) || errors.Is(a.Err, coreadapter.ErrOtherDebit) && a.ResponseCode != coreadapter.CodePartial
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case unreadable:
		b.doubts++
		if b.failures++; b.cause == nil && (b.failures >= UnreadableMax || b.doubts >= UndecidedMax) || trial {
			g.suspend(b, a.Err, TrialAfter, TrialAfterMax)
		}
	case a.ResponseCode == "":
	case a.Word != coreadapter.Approved && a.Word != coreadapter.Declined && a.ResponseCode != coreadapter.CodePartial:
		if b.doubts++; b.cause == nil && b.doubts >= UndecidedMax || trial {
			g.suspend(b, undecided{cmp.Or(a.Err, fmt.Errorf("the core answered with response code %s", a.Code()))}, UndecidedTrialAfter, TrialAfter)
		}
	case b.cause == nil:
		b.failures, b.doubts = 0, 0
	case !b.open: // while it is open, a straggler that happens to be readable proves nothing
		b.failures, b.doubts, b.cause, b.pause = 0, 0, nil, 0
		g.cfg.Logger.Info("the core's answers are of use again; " + b.what + " are sent")
	}
	if trial {
		close(b.trial)
		b.trial = nil
	}
}

// suspend opens the breaker. The caller holds the lock.
func (g *Connector) suspend(b *breaker, cause error, pauseMin, pauseMax time.Duration) {
	if g.ctx.Err() != nil {
		return
	}
	b.cause, b.open, b.pause = cause, true, min(max(2*b.pause, pauseMin), pauseMax)
	g.cfg.Logger.Error("the core's answers to "+b.what+" "+flaw(cause)+"; no more are sent", "reason", cause.Error(), "trialAfter", b.pause.String())
	b.timer = time.AfterFunc(b.pause, func() {
		g.mu.Lock()
		b.open = false
		g.mu.Unlock()
		g.turn()
	})
	g.turn()
}

func flaw(cause error) string {
	if errors.Is(cause, ErrUndecided) {
		return "decide nothing"
	}
	return "cannot be read"
}

// Unreadable returns the last of the answers that have opened the breaker, until a trial succeeds; nil: it is closed.
func (g *Connector) Unreadable() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.breaker.cause
}

// Suspended reports whether debits are not sent, although the core may be reachable. Inquiries and reversals still are.
func (g *Connector) Suspended() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.breaker.open
}

// Up implements coreadapter.Connector. While debits are suspended it is 0, so that customers are refused before their payments
// are granted, and can confirm them later.
func (g *Connector) Up() int {
	if g.Suspended() {
		return 0
	}
	return g.Connector.Up()
}

// Trouble implements coreadapter.Connector.
func (g *Connector) Trouble() string {
	if cause := g.Unreadable(); cause != nil && g.Suspended() {
		return fmt.Sprintf("its answers %s, so no debit is sent: %v", flaw(cause), cause)
	}
	return g.Connector.Trouble()
}
