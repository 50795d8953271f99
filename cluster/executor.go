package cluster

import (
	"cmp"
	"context"
	"errors"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// errTooLateToSend means that the grant was not used in time, so nothing was written.
var errTooLateToSend = errors.New("cluster: the grant was not used before its send-by time")

// errOtherTerm means that the grant belongs to a term that is over. Another leader counts the seats now.
var errOtherTerm = errors.New("cluster: the term of leadership is over")

// idleExecutorsMax is how many goroutines wait for the next grant when they have sent one. A new goroutine has to grow its
// stack on the way to the core.
const idleExecutorsMax = 256

// execution is a committed grant and the term in which it was given.
type execution struct {
	call *call
	term uint64
}

// goExecute starts the executor of a committed grant. The grant never waits for another one.
func (n *Node) goExecute(c *call, term uint64) {
	n.executors.Add(1)
	select {
	case n.executions <- execution{c, term}:
	default:
		if !n.start(func() { n.executeFrom(execution{c, term}) }) {
			n.executors.Add(-1) // the next process's resolver finds the payment in the journal
		}
	}
}

// executeFrom executes a grant and then further ones, until enough goroutines are idle or the node closes.
func (n *Node) executeFrom(e execution) {
	for e.call != nil {
		n.execute(e.call, e.term)
		if e = (execution{}); n.idleExecutors.Add(1) <= idleExecutorsMax {
			select {
			case e = <-n.executions:
			case <-n.closing:
			}
		}
		n.idleExecutors.Add(-1)
	}
}

// execute sends one granted payment to the core, once, and reports the outcome to the leader. No other process can send
// it, because the grant names this one, and its result is handed out once.
func (n *Node) execute(c *call, term uint64) {
	p := &c.result.Payment
	answer := n.send(c, term, p)
	next, timedOut := n.outcomeCall(p.ID, answer)
	next.grant = c
	n.metrics.core(opDebit, answer)
	n.inbox.push(event{call: c, answered: true, timedOut: timedOut, answer: answer, next: next}, true)
	n.executors.Add(-1)
}

func (n *Node) send(c *call, term uint64, p *journal.Payment) Answer {
	// If a higher term has been seen, its leader looks after this payment and may rely on nobody sending it.
	if n.highestTerm.Load() > term || c.sendBy == 0 && n.gateTerm.Load() != term {
		return Answer{Word: NotSent, Err: errOtherTerm}
	}
	until := c.granted + n.cfg.SendBy
	if c.sendBy != 0 {
		until = c.sendBy
	}
	// Pass the absolute time, not the time left: this goroutine may be descheduled between two readings of the clock.
	sendBefore := n.clock.deadline(until)
	now := time.Now()
	if !now.Before(sendBefore) {
		return Answer{Word: NotSent, Err: errTooLateToSend}
	}
	ctx := n.debitContext(now)
	if p.Kind == journal.KindRefund { // only a node whose core has refunds asks for one
		return n.refunder.Refund(ctx, debitOf(p), sendBefore)
	}
	d := debitOf(p)
	factor := cmp.Or(c.cmd.GetAuthorise().GetFactor(), p.Acceptance.Factor)
	d.Factor = cmp.Or(journal.FactorName(factor), journal.FactorMandate)
	return n.core.Debit(ctx, d, sendBefore)
}

// sharedContext is the context of the debits that are sent until a certain time.
type sharedContext struct {
	ctx    context.Context
	cancel context.CancelFunc // not needed: the deadline, or closing the node, frees the context
	until  time.Time
}

// debitContext returns a context that ends CoreLimit from now, or up to a thousandth of that earlier. Debits share it,
// which saves each a timer and a lock on the parent.
func (n *Node) debitContext(now time.Time) context.Context {
	shared := n.debitCtx.Load()
	if shared == nil || !now.Before(shared.until) {
		shared = &sharedContext{until: now.Add(n.cfg.CoreLimit / 1000)}
		shared.ctx, shared.cancel = context.WithDeadline(n.coreCtx, now.Add(n.cfg.CoreLimit))
		n.debitCtx.Store(shared)
	}
	return shared.ctx
}

// outcomeCall returns the command that commits the core's answer to a debit. timedOut means that the debit may continue
// inside the core.
func (n *Node) outcomeCall(id journal.PaymentID, a Answer) (next *call, timedOut bool) {
	switch a.Word {
	case NotSent:
		return n.notSentCall(id), false
	case Approved:
		return settleCall(id, command.Outcome_OUTCOME_APPROVED, command.Source_SOURCE_EXECUTOR, a), false
	case Declined:
		return settleCall(id, command.Outcome_OUTCOME_DECLINED, command.Source_SOURCE_EXECUTOR, a), false
	}
	// In doubt, or an answer that makes no sense for a debit. With a response code, the core has finished; without one,
	// perhaps not.
	return settleCall(id, command.Outcome_OUTCOME_IN_DOUBT, command.Source_SOURCE_EXECUTOR, a), a.ResponseCode == ""
}

func (n *Node) notSentCall(id journal.PaymentID) *call { return notSentBy(id, n.executor) }

func notSentBy(id journal.PaymentID, executor journal.Executor) *call {
	c := internalCall(&journal.Command{Body: &command.Command_NotSent{NotSent: &command.NotSent{
		PaymentId: id[:], Node: uint32(executor.Node), Incarnation: executor.Incarnation,
	}}})
	c.urgent, c.payment = true, id
	return c
}

func settleCall(id journal.PaymentID, outcome command.Outcome, source command.Source, a Answer) *call {
	code := a.CoreCode
	if source != command.Source_SOURCE_EXECUTOR || outcome == command.Outcome_OUTCOME_IN_DOUBT {
		code = a.code() // a later answer replaces the response code, or has replaced that of the debit
	}
	c := internalCall(&journal.Command{Body: &command.Command_Settle{Settle: &command.Settle{
		PaymentId: id[:], Outcome: outcome, Source: source, ResponseCode: a.ResponseCode, ApprovalCode: a.ApprovalCode, Differs: a.Differs,
		CoreCode: code, HostReference: a.HostReference,
	}}})
	c.urgent, c.payment = true, id
	return c
}

// Late handles an answer that arrived after Debit had returned (see LateAnswer). The journal either settles the payment
// with it or, if the payment's outcome was decided meanwhile, records a disagreement with the core. It is accepted
// however many calls wait, and while the node closes, because nobody asks the core again about a payment that has
// ended. The core's connector bounds the number of late answers.
func (n *Node) Late(a LateAnswer) {
	var next *call
	if a.Word == Approved || a.Word == Declined || a.Differs {
		next, _ = n.outcomeCall(a.Payment, a.Answer)
		next.cmd.GetSettle().Late = a.Word == Approved
	}
	n.metrics.late.Inc()
	n.inbox.do(func(l *leader) { l.lateAnswer(a.Payment, a.Elapsed, next) })
}

func debitOf(p *journal.Payment) Debit {
	var original Reference
	if p.Kind == journal.KindRefund {
		original = Reference{Payment: p.Parent, Wire: p.ParentWire}
	}
	return Debit{
		Original:        original,
		Reference:       Reference{Payment: p.ID, Wire: p.Wire},
		Account:         p.DebtorAccount,
		Amount:          p.Amount,
		CreditorAccount: p.CreditorAccount,
		CreditorName:    p.CreditorName,
		EndToEndID:      p.EndToEndID,
		Remittance:      p.Remittance,
		Partner:         p.Partner,
		Kind:            p.Kind,
		Differed:        p.Reason == journal.ReasonCoreDiffers,
	}
}

// acquireSeat asks the gate for a seat without a journal entry, and waits for it up to the budget.
func (n *Node) acquireSeat(class gate.Class, weight float64, budget time.Duration) (*call, *Refusal, error) {
	now := n.clock.elapsed()
	c := &call{
		kind: kindSeat, class: class, weight: weight, created: now, deadline: now + budget, wake: make(chan struct{}, 1),
	}
	if err := n.await(c, budget); err != nil {
		return nil, nil, err
	}
	if c.refusal.Reason != gate.Admitted {
		return nil, &c.refusal, nil
	}
	return c, nil, nil
}

// releaseSeat returns a seat after a call to the core. timedOut means that the call may continue inside the core.
func (n *Node) releaseSeat(c *call, a Answer, timedOut bool) {
	n.inbox.push(event{call: c, answered: true, timedOut: timedOut, answer: a}, true)
}
