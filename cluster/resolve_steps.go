package cluster

import (
	"context"
	"errors"
	"slices"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
)

// step takes one step for one payment, and reports whether the payment has moved on.
func (r *resolver) step(t task) bool {
	if !t.first {
		if !r.takeSlot() {
			return false
		}
		defer r.freeSlot()
	}
	p, ok := r.n.payment(t.id)
	switch {
	case !ok || p.State != t.state:
		return true
	case p.State == journal.StateReversing:
		return r.reverse(t, &p)
	case p.State == journal.StateAuthorised && !t.early:
		return r.commit(&journal.Command{Body: &command.Command_MarkInDoubt{MarkInDoubt: &command.MarkInDoubt{PaymentId: p.ID[:]}}})
	case p.Reason == journal.ReasonCoreDiffers && p.ResponseCode == codePartial:
		return r.beginReversal(t)
	}
	return r.inquire(t, &p)
}

// takeSlot waits for a repeat's turn. It returns false if the node closes.
func (r *resolver) takeSlot() bool {
	select {
	case r.slots <- struct{}{}:
		return true
	case <-r.n.closing:
		return false
	}
}

func (r *resolver) freeSlot() { <-r.slots }

// commit commits a decision and reports whether it took effect. If not, another decision came first, and the next scan
// finds it.
func (r *resolver) commit(cmd *journal.Command) bool {
	result, err := r.n.submit(cmd, r.n.cfg.CoreLimit, true)
	return err == nil && (result.Verdict == journal.Done || result.Verdict == journal.Repeated)
}

// callCore takes a seat of the class resolve, calls the core within the core limit, and returns the seat.
//
// A payment's first call waits only briefly and then goes without a seat: all of them may be held for the core limit by
// repeats that the core ignores. That adds one call for each debit that has left its own seat without an outcome.
func (r *resolver) callCore(first bool, op operation, weight float64, call func(ctx context.Context) Answer) Answer {
	wait := resolveSeatFor
	if first {
		wait = firstSeatFor
	}
	c, refusal, err := r.n.acquireSeat(gate.Resolve, weight, wait)
	if c == nil && !r.mayGoWithoutSeat(first, refusal, err) {
		return Answer{Word: NotSent, Err: err}
	}
	ctx, cancel := context.WithTimeout(r.n.coreCtx, r.n.cfg.CoreLimit)
	defer cancel()
	a := call(ctx)
	r.n.metrics.core(op, a)
	if c != nil {
		r.n.releaseSeat(c, a, a.Word == InDoubt && a.ResponseCode == "")
	}
	return a
}

func (r *resolver) mayGoWithoutSeat(first bool, refusal *Refusal, err error) bool {
	switch {
	case !r.n.Leading():
		return false
	case refusal == nil:
		return first && errors.Is(err, ErrOverloaded)
	case refusal.Reason == gate.Breaker: // the gate gives no seats, and no debit is inside the core
		s, ok := r.n.cfg.Connection.(Suspender)
		return ok && s.Suspended()
	}
	return first
}

// sendInquiry asks the core about a payment.
func (r *resolver) sendInquiry(p *journal.Payment, first bool) Answer {
	return r.callCore(first, opInquire, weightInquiry, func(ctx context.Context) Answer { return r.n.core.Inquire(ctx, debitOf(p)) })
}

// sendReversal sends a reversal.
func (r *resolver) sendReversal(p *journal.Payment, first, repeat bool) Answer {
	return r.callCore(first, opReverse, weightReverse, func(ctx context.Context) Answer { return r.n.core.Reverse(ctx, debitOf(p), repeat) })
}

// noteAsked notes that a call was made, unless it was not sent.
func (r *resolver) noteAsked(t task, a *Answer) {
	if a.Word != NotSent {
		r.mu.Lock()
		t.retry.asked = r.n.clock.elapsed()
		r.mu.Unlock()
	}
}

// record keeps the code of an answer that ends nothing with its payment, for `netbank why`, unless it is the one kept.
func (r *resolver) record(p *journal.Payment, source command.Source, a *Answer, kept string) {
	if code := a.code(); code != "" && code != kept {
		r.commit(&journal.Command{Body: &command.Command_RecordAnswer{RecordAnswer: &command.RecordAnswer{PaymentId: p.ID[:], Source: source, CoreCode: code}}})
	}
}

func (r *resolver) inquire(t task, p *journal.Payment) bool {
	a := r.sendInquiry(p, t.first)
	r.noteAsked(t, &a)
	r.noteObstacle(&a, phrase.New("obstacle.inquiry"))
	differs := p.Reason == journal.ReasonCoreDiffers
	switch {
	case a.Word == Approved:
		a.Differs = differs // and now it names the right debit
		return r.settle(t, command.Outcome_OUTCOME_APPROVED, a)
	case a.Word == Declined:
		return r.settle(t, command.Outcome_OUTCOME_DECLINED, a)
	case a.Differs && !differs:
		// A part is reversed with the next step. Anything else the core's operators have to correct.
		return r.settle(t, command.Outcome_OUTCOME_IN_DOUBT, a) && a.ResponseCode == codePartial
	}
	r.record(p, command.Source_SOURCE_INQUIRY, &a, p.Answers.Inquiry)
	// A reversal is right only when the debit can no longer arrive or be sent. The next step is due no later than that.
	r.mu.Lock()
	overdue := r.overdue(t.retry, r.n.clock.elapsed())
	t.retry.premature = t.early || !overdue && (a.Word == Unknown || a.Word == Inconclusive)
	r.mu.Unlock()
	switch {
	case t.early:
		return false
	case a.Word == Reversed && !r.stillInDoubt(p.ID):
		return false
	case a.Word == Reversed:
		// Either the core's operators have reversed it, which they were to do if it differs, or the core means something else
		// by this code and keeps the money. Only a person can tell.
		if !differs {
			r.contradict(p, command.Outcome_OUTCOME_REVERSED, &a)
		}
		return r.beginReversal(t)
	case a.Word == Unknown, a.Word == Inconclusive && !differs && !r.inFlightAtRestore(p.ID):
		return overdue && r.beginReversal(t)
	}
	return false // running, in doubt or not sent: try later
}

func (r *resolver) inFlightAtRestore(id journal.PaymentID) (is bool) {
	err := r.n.View(func(m *journal.Machine) { is = m.InFlightAtRestore(id) })
	return is || err != nil
}

// stillInDoubt reports whether it is certain that no leader has begun to reverse the payment. Another one may have while this
// node waited for the core, and would have committed that first (rule 6).
func (r *resolver) stillInDoubt(id journal.PaymentID) bool {
	current := r.n.upToDate()
	p, _ := r.n.payment(id)
	return current && p.State == journal.StateInDoubt
}

// contradict lists an answer of the core's for a person to examine.
func (r *resolver) contradict(p *journal.Payment, outcome command.Outcome, a *Answer) bool {
	return r.commit(&journal.Command{Body: &command.Command_Contradiction{Contradiction: &command.Contradiction{PaymentId: p.ID[:], Outcome: outcome, ResponseCode: a.code()}}})
}

// settle commits the core's final answer. If the payment was still authorised, it also frees its seat, because the core
// has finished with it.
func (r *resolver) settle(t task, outcome command.Outcome, a Answer) bool {
	if !r.commit(settleCall(t.id, outcome, command.Source_SOURCE_INQUIRY, a).cmd) {
		return false
	}
	if t.early {
		_ = r.n.inbox.push(event{do: func(l *leader) { l.releaseDetached(t.id, 0, false) }}, false)
	}
	return true
}

func (r *resolver) beginReversal(t task) bool {
	id := t.id
	if !r.commit(&journal.Command{Body: &command.Command_BeginReversal{BeginReversal: &command.BeginReversal{PaymentId: id[:]}}}) {
		return false
	}
	r.n.metrics.reversals.Inc()
	r.n.logger.Info("the decision to reverse a payment is committed", "payment", id.String())
	r.mu.Lock()
	t.retry.advised = true
	r.mu.Unlock()
	return true
}

var errDebitDenied = phrase.Error("obstacle.denied")

func (r *resolver) reverse(t task, p *journal.Payment) bool {
	r.mu.Lock()
	repeat := !t.retry.advised
	r.mu.Unlock()
	a := r.sendReversal(p, t.first, repeat)
	if r.noteAsked(t, &a); a.Word != NotSent {
		r.mu.Lock()
		t.retry.advised = false
		r.mu.Unlock()
	}
	if a.Word == Approved && a.ResponseCode == codeNotFound && slices.Contains([]string{codeApproved, "08", "11", "16", codePartial}, p.ResponseCode) {
		a.Word, a.Err = InDoubt, errDebitDenied
	}
	r.noteObstacle(&a, phrase.New("obstacle.reversal"))
	code := a.code()
	if a.Word != Approved {
		if a.ResponseCode == "" {
			return false
		}
		r.record(p, command.Source_SOURCE_REVERSAL, &a, p.Answers.Reversal)
		// Some cores acknowledge an advice only once, and call its repeats duplicates; some refuse to reverse what they have
		// declined. An inquiry tells whether any money remains charged.
		a = r.sendInquiry(p, t.first)
		if r.record(p, command.Source_SOURCE_INQUIRY, &a, p.Answers.Inquiry); a.Word != Reversed && a.Word != Declined {
			return false
		}
	}
	return r.commit(&journal.Command{Body: &command.Command_Reversed{Reversed: &command.Reversed{
		PaymentId: p.ID[:], ResponseCode: a.ResponseCode, CoreCode: code, RecheckMs: int64(r.recheckDue(r.n.cfg.recheckAfter())),
	}}})
}
