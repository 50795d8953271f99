package cluster

import (
	"bytes"
	"slices"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// queueAskEvery is how often AwaitQueued asks again for a confirmation that the leader does not have.
const queueAskEvery = 250 * time.Millisecond

// QueuePlace is what the leader knows of a payment's confirmation.
type QueuePlace struct {
	Waits    bool          // the leader has one: in its queue, or just granted
	Expected time.Duration // how much longer it waits for its seat; 0 while the core is silent or cannot be reached
}

// Queued reports whether the leader has a confirmation of the payment, in its queue or in the backlog. It takes at most UnconfirmedWait. False proves
// nothing: see Unconfirmed.
func (n *Node) Queued(id journal.PaymentID) bool {
	place, _ := n.catchUp(id, UnconfirmedWait)
	return place.Waits
}

// QueuedOf lists at most HistoryMax received payments whose confirmation by a customer waits at the leader or in the backlog,
// newest first. One that is granted meanwhile is in a later answer of PaymentsOf. The error is ErrUnavailable if no leader answers within CatchUpMax.
func (n *Node) QueuedOf(customer journal.CustomerID) (queued []journal.Payment, err error) {
	c := &call{customer: customer}
	if !n.askApplied(c, CatchUpMax) {
		return nil, ErrUnavailable
	}
	for _, given := range c.queuedIDs {
		var id journal.PaymentID
		copy(id[:], given)
		p, ok, err := n.reader.payment(id)
		if err != nil {
			return nil, err
		}
		if ok && p.State == journal.StateReceived {
			queued = append(queued, p)
		}
	}
	return queued, nil
}

// AwaitQueued waits for at most hold until a received payment has an outcome, and then asks the leader for its
// confirmation. The place is zero if the payment is no longer received, or if the leader has had no confirmation of it for
// QueueLostAfter. That is no proof that none will come: see Unconfirmed. The error is ErrUnavailable if no leader answers
// within QueueAskWait.
func (n *Node) AwaitQueued(id journal.PaymentID, hold time.Duration) (QueuePlace, error) {
	if hold > 0 && n.outcomeWithin(id, min(hold, WaitMax)) {
		return QueuePlace{}, nil
	}
	for missed := time.Duration(0); ; missed += queueAskEvery {
		place, ok := n.catchUp(id, QueueAskWait)
		if !ok {
			return QueuePlace{}, ErrUnavailable
		}
		if place.Waits || missed >= QueueLostAfter {
			return place, nil
		}
		if p, found, _ := n.reader.payment(id); found && p.State != journal.StateReceived {
			return QueuePlace{}, nil
		}
		if !n.sleep(queueAskEvery) {
			return QueuePlace{}, ErrUnavailable
		}
	}
}

// outcomeWithin reports whether a payment has an outcome, or gets one within the time. Unlike Await, it does not wait
// longer between two leaders. Its waiters are for single versions, because one for the outcome means Confirming.
func (n *Node) outcomeWithin(id journal.PaymentID, limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		p, ok, _ := n.reader.payment(id)
		if !ok || isOutcome(p.State) {
			return ok
		}
		if !n.changesBefore(&p, timer.C) {
			return false
		}
	}
}

// changesBefore reports whether a payment gets a newer version before the time is over.
func (n *Node) changesBefore(p *journal.Payment, over <-chan time.Time) bool {
	w := &waiter{id: p.ID, above: p.Version, wake: make(chan struct{}, 1)}
	if !n.reader.subscribe(w) {
		return false
	}
	defer n.reader.unsubscribe(w)
	if now, _ := n.payment(p.ID); now.Version > p.Version {
		return true
	}
	select {
	case <-w.wake:
		return true
	case <-over:
	case <-n.closing:
	}
	return false
}

// expectedWait returns how long a confirmation will wait for its seat, at least a millisecond, or 0 in an outage of the core.
// Ahead of it are all that wait, less those that came later. That ignores tiers and partners, but needs no search.
func (l *leader) expectedWait(c *call) time.Duration {
	ahead := 0
	if c.stage.Load() == pending {
		ahead = l.customersSnapshot().QueuedBy[gate.Confirm] - int(l.arrivals-c.arrival)
	}
	wait, known := l.gate.QueueWait(ahead)
	if !known || l.cutOff(c) {
		return 0
	}
	return max(wait, time.Millisecond)
}

// dropIfVoid gives a queued confirmation whose session was ended, or whose factor is gone, the verdict that the journal would
// give at its turn, and reports whether it has. Its customer must not be told to wait.
func (l *leader) dropIfVoid(c *call) bool {
	if c.cmd.GetAuthorise() == nil || !l.letIn(c.class) || l.calls[c.ticket] != c {
		return false
	}
	verdict, access := l.clickVerdict(c)
	if verdict == journal.Done {
		return false
	}
	p := l.paymentOf(c)
	if !c.ungranted(&p) || !c.stage.CompareAndSwap(pending, offered) {
		return false
	}
	c.result = journal.Result{Verdict: verdict, Payment: p, Access: access}
	c.finish()
	l.unqueue(c)
	return true
}

func (l *leader) clickVerdict(c *call) (verdict journal.Verdict, access journal.Access) {
	x := c.cmd.GetAuthorise()
	l.n.log.View(func(m *journal.Machine) {
		verdict = m.ClickVerdict(x)
		access, _ = m.Access(journal.CustomerID(x.Customer))
	})
	return verdict, access
}

// indexByCustomer notes whose confirmation is offered to the gate.
func (l *leader) indexByCustomer(c *call) {
	id := journal.CustomerID(c.cmd.GetAuthorise().GetCustomer())
	if id != 0 && l.letIn(c.class) && !slices.Contains(l.byCustomer[id], c) {
		l.byCustomer[id] = append(l.byCustomer[id], c)
	}
}

// queuedOf returns at most HistoryMax payments of which the leader has a customer's confirmation, newest first.
func (l *leader) queuedOf(customer journal.CustomerID) (ids [][]byte) {
	var accepted []journal.PaymentID
	if customer != 0 {
		l.n.log.View(func(m *journal.Machine) { accepted = m.AcceptedOf(customer) })
	}
	for _, c := range slices.Backward(l.byCustomer[customer]) {
		if len(ids)+len(accepted) == HistoryMax || !l.underWay(c) || slices.Contains(accepted, c.payment) {
			continue
		}
		if l.stillCounts(c) {
			ids = append(ids, c.payment[:])
		}
	}
	for _, id := range accepted {
		ids = append(ids, id[:])
	}
	return ids
}

// inBacklog reports whether a payment is accepted and waits for its grant.
func (l *leader) inBacklog(id journal.PaymentID) bool {
	if id == (journal.PaymentID{}) || l.n.cfg.BookLater == 0 && l.backlog.length == 0 {
		return false
	}
	s, _ := l.n.reader.standing(id)
	return s.Reason == journal.ReasonAccepted
}

// waitsWithCode returns the confirmation that is under way with this code of a customer's authenticator, or nil.
func (l *leader) waitsWithCode(customer uint64, factor command.Factor, step int64) *call {
	if factor != command.Factor_FACTOR_TOTP {
		return nil
	}
	for _, c := range l.byCustomer[journal.CustomerID(customer)] {
		if x := c.cmd.GetAuthorise(); x.FactorStep == step && x.Factor == factor && l.underWay(c) {
			return c
		}
	}
	return nil
}

// dropIfCodeWaits gives a confirmation the verdict FactorUsed if its code already waits with another payment, and reports
// whether it has. The journal would say so only at its turn, when the customer has long been told that nothing is to be done.
func (l *leader) dropIfCodeWaits(c *call) bool {
	x := c.cmd.GetAuthorise()
	if first := l.waitsWithCode(x.GetCustomer(), x.GetFactor(), x.GetFactorStep()); first == nil || first.payment == c.payment {
		return false
	}
	if l.stillUngranted(c) && c.stage.CompareAndSwap(pending, offered) {
		c.result = journal.Result{Verdict: journal.FactorUsed, Payment: l.paymentOf(c)}
		c.finish()
	}
	l.abandon(c)
	return true
}

// provenChange is a command other than a payment that uses up a second factor.
type provenChange interface {
	GetCustomer() uint64
	GetProof() *command.Proof
}

// takesWaitingCode reports whether a command would use up the code of a waiting confirmation. If the code is used already, the
// command may be the repetition of one that has taken effect, which only the journal can answer.
func (l *leader) takesWaitingCode(cmd *journal.Command) bool {
	if x := cmd.GetAccept().GetConfirmation(); x != nil {
		first := l.waitsWithCode(x.Customer, x.Factor, x.FactorStep)
		return first != nil && !bytes.Equal(first.payment[:], x.PaymentId) && l.stillCounts(first)
	}
	for _, x := range [...]provenChange{cmd.GetPutPasskey(), cmd.GetDropPasskey(), cmd.GetReplacePassword(), cmd.GetSetDailyLimit()} {
		if first := l.waitsWithCode(x.GetCustomer(), x.GetProof().GetFactor(), x.GetProof().GetStep()); first != nil {
			return l.stillCounts(first)
		}
	}
	return false
}

func (l *leader) stillCounts(c *call) bool {
	verdict, _ := l.clickVerdict(c)
	return verdict == journal.Done
}

func (l *leader) underWay(c *call) bool { return l.confirmations[c.payment.Request()] == c }

// sweepByCustomer forgets the confirmations that wait no longer.
func (l *leader) sweepByCustomer() {
	for id, calls := range l.byCustomer {
		if left := slices.DeleteFunc(calls, func(c *call) bool { return !l.underWay(c) }); len(left) == 0 {
			delete(l.byCustomer, id)
		} else if len(left) < len(calls) {
			l.byCustomer[id] = left
		}
	}
}
