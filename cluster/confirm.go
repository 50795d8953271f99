package cluster

import (
	"bytes"
	"fmt"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// Confirm authorises a payment and sends it to the core. It returns with the outcome, or at the end of the budget with
// the payment as it then stands. If the payment has already been confirmed, it is not authorised again: Confirm waits
// for the same outcome and returns the verdict Attached. Confirm never accepts, and answers NotAllowed for a payment in the backlog.
//
// A Refusal is certain: for this call nothing was sent, and nothing was or will be charged. Once the gate has granted a
// seat, Confirm returns no more refusals, only states. After ErrNoLeader, ErrOverloaded and ErrClosed nothing was done.
// ErrUnknown comes with the payment as last seen; ask again.
func (n *Node) Confirm(x Confirmation) (Confirmed, error) {
	if n.cache == nil || n.cache.worker {
		return n.confirm(&x)
	}
	revision := n.paymentRevision(x.Payment)
	done, err := n.confirm(&x)
	n.cachePayment(&done.Payment, revision) // for the result page, which comes next
	return done, err
}

func (n *Node) confirm(x *Confirmation) (Confirmed, error) {
	budget, within := min(x.Budget, BudgetMax), x.Within
	if x.Wait > 0 {
		defer n.queued.Add(-1)
		if n.queued.Add(1) > QueuedMax {
			return Confirmed{}, ErrOverloaded
		}
		budget, within = min(x.Wait, QueueWaitMax), 0
	}
	now := n.clock.elapsed()
	c := &call{
		kind: kindAuthorise, urgent: true, queued: x.Wait > 0, class: gate.Confirm, tier: x.Tier, partner: uint32(x.Partner),
		weight: weightDebit, payment: x.Payment, created: now, deadline: now + budget, within: within, began: x.Began, deferrable: x.Deferrable,
		wake: make(chan struct{}, 1),
	}
	w := &waiter{id: x.Payment, outcome: true, wake: c.wake}
	// Register first, then look the payment up: so a change between the two cannot be missed.
	if !n.reader.subscribe(w) {
		return Confirmed{}, ErrOverloaded
	}
	fired := false
	defer func() {
		if !fired {
			n.reader.unsubscribe(w)
		}
	}()
	p, ok := n.payment(x.Payment)
	done, over := n.earlyResult(x, p, ok)
	if over {
		return done, nil
	}
	if !ok || p.State == journal.StateReceived {
		// Refused is not consulted here. Only the leader knows whether another confirmation of this payment is in
		// progress, which a refusal must not contradict (rule 4).
		n.awaitReconnect(budget)
		n.authorise(c, x)
		if err := n.request(c); err != nil {
			return Confirmed{}, err
		}
		defer n.inbox.leave(c)
	}
	done, fired, err := n.awaitOutcome(c, w, x, p, c.deadline-n.clock.elapsed())
	return done, err
}

// request hands a grant to the leader's goroutine. After success, the caller must leave the inbox when it stops waiting.
func (n *Node) request(c *call) error {
	if c.size = sizeInEntry(c.cmd); c.size > commandBytesMax {
		return fmt.Errorf("%w: it has %d bytes; shorten its texts", ErrTooLarge, c.size)
	}
	if err := n.inbox.enter(c); err != nil {
		return err
	}
	err := n.inbox.push(event{call: c}, false)
	if err != nil {
		n.inbox.leave(c)
	}
	return err
}

// isGranted reports whether a grant's verdict says that the payment's outcome is to be awaited.
func isGranted(v journal.Verdict) bool {
	return v == journal.Done || v == journal.Repeated || v == journal.Attached || v == journal.Exists
}

// earlyResult answers a confirmation of a payment that can no longer be confirmed. over is false if the payment still
// awaits confirmation, or if its outcome is not known yet.
func (n *Node) earlyResult(x *Confirmation, p journal.Payment, ok bool) (done Confirmed, over bool) {
	switch {
	case !ok && !n.surelyLeads():
		return Confirmed{}, false // this copy of the journal may be behind: the leader knows
	case !ok:
		return Confirmed{Verdict: journal.NotFound}, true
	case p.AwaitsConfirmation():
		return Confirmed{}, false
	case !p.ConfirmedBy(x.Customer, x.SessionEpoch):
		// Cancelled, expired or accepted, or confirmed by somebody else: nothing to attach to.
		return Confirmed{Verdict: journal.NotAllowed, Payment: p}, true
	case isOutcome(p.State):
		return Confirmed{Verdict: journal.Attached, Payment: p}, true
	}
	return Confirmed{}, false
}

// awaitOutcome waits until a confirmation ends: with a refusal, a verdict, the payment's outcome, or the end of the
// budget.
func (n *Node) awaitOutcome(c *call, w *waiter, x *Confirmation, p journal.Payment, budget time.Duration) (done Confirmed, fired bool, err error) {
	timer := time.NewTimer(budget)
	defer timer.Stop()
	verdict := journal.Done
	if p.State > journal.StateReceived {
		verdict = journal.Attached
	}
	for over := false; ; {
		select {
		case <-c.wake:
		case <-timer.C:
			over = true
		}
		if n.watch.fired(w) {
			done = n.outcome(w, x, verdict)
			n.reader.unsubscribe(w)
			if c.cmd != nil && done.Payment.Granted == 0 { // cancelled or expired: it needs its place in the queue no longer
				n.withdraw(c)
			}
			return done, true, nil
		}
		if c.answered.Load() {
			if c.err != nil {
				return Confirmed{Payment: p}, false, c.err
			}
			if c.refusal.Reason != gate.Admitted {
				return Confirmed{Refusal: &c.refusal, Payment: p}, false, nil
			}
			switch r := &c.result; r.Verdict {
			case journal.Done, journal.Repeated, journal.Attached:
				verdict = journal.Attached
				now, _ := n.payment(x.Payment)
				if r.Payment.Version > now.Version {
					now = r.Payment // the leader is ahead of this copy
				}
				if now.State > journal.StateReceived {
					if done, over := n.earlyResult(x, now, true); over {
						return done, false, nil
					}
				}
			default:
				return Confirmed{Verdict: r.Verdict, Payment: r.Payment, Access: r.Access}, false, nil
			}
		}
		if over {
			done, err = n.overdue(c, p, verdict, budget)
			return done, false, err
		}
	}
}

// outcome returns the outcome that a waiter was woken for.
func (n *Node) outcome(w *waiter, x *Confirmation, verdict journal.Verdict) Confirmed {
	p := w.payment
	if p.State == journal.StateNone {
		p, _ = n.payment(w.id)
	}
	if !p.ConfirmedBy(x.Customer, x.SessionEpoch) {
		verdict = journal.NotAllowed
	}
	return Confirmed{Verdict: verdict, Payment: p}
}

// overdue answers a confirmation whose budget is over. If the call could be withdrawn, the gate has granted no seat,
// so it is certain that nothing was charged; and the queue is at least as long as the budget.
func (n *Node) overdue(c *call, seen journal.Payment, verdict journal.Verdict, budget time.Duration) (Confirmed, error) {
	var back, answered bool
	if c.cmd != nil {
		back, answered = n.withdraw(c)
	}
	switch {
	case back:
		if now, ok := n.payment(c.payment); ok && now.State != journal.StateReceived {
			return Confirmed{Verdict: journal.Attached, Payment: now}, nil // another confirmation was granted meanwhile
		}
		refusal, err := n.refuseWithdrawn(c, budget)
		return Confirmed{Refusal: refusal, Payment: seen}, err
	case answered && c.err != nil:
		return Confirmed{Payment: seen}, c.err
	case answered && c.refusal.Reason != gate.Admitted:
		return Confirmed{Refusal: &c.refusal, Payment: seen}, nil
	}
	p, ok := n.payment(c.payment)
	if !ok || p.State == journal.StateReceived {
		return Confirmed{Payment: seen}, ErrUnknown
	}
	return Confirmed{Verdict: verdict, Payment: p}, nil
}

// refuseWithdrawn answers a grant that was withdrawn after it had waited for its whole budget.
func (n *Node) refuseWithdrawn(c *call, budget time.Duration) (*Refusal, error) {
	if !n.Led() {
		return nil, ErrNoLeader
	}
	n.metrics.refused(c.class, gate.TooLate)
	again := gate.RetryAfterFault(budget)
	if now, refused := n.Refused(c.class); refused {
		again = max(now.RetryAfter, gate.RetryMin)
	}
	return &Refusal{Reason: gate.TooLate, RetryAfter: again}, nil
}

// Unconfirmed reports whether it is certain that no confirmation of the payment by this customer has taken effect or is
// on its way, at any node. For this, the node catches up with the leader, which must not have such a confirmation. Then the
// payment must still be received, and no other process may have an open attempt at a factor for it: a confirmation may wait at
// a node that has lost the leader, and every confirmation begins with such an attempt (rule 9), or with a sign-in by passkey that
// counts as one. It is open until the payment is authorised, or the same process says that nothing waits there any more.
//
// The attempts of earlier versions name no payment, so the customer must have no open one at all. Customer 0 stands for
// somebody who has not signed in. Unconfirmed takes at most UnconfirmedWait. False means that nothing is certain.
func (n *Node) Unconfirmed(id journal.PaymentID, customer journal.CustomerID) bool {
	if !n.Led() {
		return false
	}
	if found, ok := n.catchUp(id, UnconfirmedWait); !ok || found.Waits {
		return false
	}
	// Read the attempts before the payment: an authorisation clears the attempt and changes the payment in the same
	// entry.
	if customer != 0 {
		a, _, err := n.Access(customer)
		if err != nil || a.Lanes[journal.LaneOneTimeCode].Failures > 0 {
			return false
		}
	}
	p, ok, err := n.reader.payment(id)
	// This process knows which confirmations wait here. It does not follow an Accept whose result is unknown, but the journal
	// refuses that once the attempt is closed.
	knownHere := p.Executor == n.executor && p.BookBy == 0
	mayWait := p.Executor != journal.Executor{} && !knownHere
	return ok && err == nil && p.State == journal.StateReceived && !mayWait && !n.Confirming(id)
}

// authorise creates the command that a grant commits.
func (n *Node) authorise(c *call, x *Confirmation) {
	var clicked journal.Millis
	if c.queued { // session and code must not expire while it waits
		clicked = n.Now()
	}
	c.cmd = &journal.Command{Id: newCommandID(), Body: &command.Command_Authorise{Authorise: n.authorisation(x, c.payment[:], clicked)}}
	c.size = sizeInEntry(c.cmd)
}

func (n *Node) authorisation(x *Confirmation, payment []byte, clicked journal.Millis) *command.Authorise {
	return &command.Authorise{
		PaymentId: payment, Node: uint32(n.executor.Node), Incarnation: n.executor.Incarnation,
		Customer: uint64(x.Customer), SessionEpoch: uint64(x.SessionEpoch), SessionExpiresMs: int64(x.SessionExpires),
		AmountMinor: x.Amount.Minor, Currency: x.Amount.Currency,
		CreditorAccount: x.CreditorAccount, CreditorName: x.CreditorName, DebtorAccount: x.DebtorAccount,
		Factor: x.Proof.Factor, FactorStep: x.Proof.Step, Credential: bytes.Clone(x.Proof.Credential), SignCount: x.Proof.SignCount,
		Synced: x.Proof.Synced, SentTo: bytes.Clone(x.Proof.SentTo), KnownDevice: x.KnownDevice, TotpMaxMinor: x.TOTPMax, ClickedMs: int64(clicked),
	}
}

// Await waits until the payment's version is above the given one, or until the deadline, at most WaitMax from now. It
// returns the payment as it then stands, or false if there is none. Time between two leaders, when no changes can
// arrive, does not count (LeaderlessMax). Errors are those of Payment.
func (n *Node) Await(id journal.PaymentID, version uint32, deadline time.Time) (journal.Payment, bool, error) {
	w := &waiter{id: id, above: version, wake: make(chan struct{}, 1)}
	watched := n.reader.subscribe(w)
	if watched {
		defer n.reader.unsubscribe(w)
	}
	p, ok, err := n.Payment(id)
	wait := min(time.Until(deadline), WaitMax)
	if !ok || p.Version > version || p.State.Final() || !watched || wait <= 0 {
		return p, ok, err
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for over, stood := false, false; !over; {
		select {
		case <-w.wake:
			over = true
		case <-n.closing:
			over = true
		case <-timer.C:
			if left := n.leaderless(); left > 0 && !n.Led() {
				stood = true
				timer.Reset(min(left, wait))
			} else {
				over, stood = !stood, false // the next leader gets the time, too
				timer.Reset(wait)
			}
		}
	}
	if now, found := n.payment(id); found {
		p = now
	}
	return p, true, n.staleness(p.State)
}
