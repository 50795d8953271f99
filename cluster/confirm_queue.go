package cluster

import (
	"maps"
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
	Expected time.Duration // how much longer it waits for its seat; 0 if that is not known
}

// Queued reports whether the leader has a confirmation of the payment. It takes at most UnconfirmedWait. False proves
// nothing: see Unconfirmed.
func (n *Node) Queued(id journal.PaymentID) bool {
	place, _ := n.catchUp(id, UnconfirmedWait)
	return place.Waits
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

// expectedWait returns how long a confirmation will wait for its seat, at least a millisecond, or 0 if the core is silent.
// Ahead of it are all that wait, less those that came later. That ignores tiers and partners, but needs no search.
func (l *leader) expectedWait(c *call) time.Duration {
	ahead := 0
	if c.stage.Load() == waiting {
		ahead = l.gate.Snapshot().QueuedBy[gate.Confirm] - int(l.arrivals-c.arrival)
	}
	wait, known := l.gate.QueueWait(ahead)
	if !known {
		return 0
	}
	return max(wait, time.Millisecond)
}

// dropIfSessionEnded gives a queued confirmation whose session was ended or replaced the verdict that the journal would
// give at its turn, and reports whether it has. Such a session never comes back, and its customer must not be told to wait.
func (l *leader) dropIfSessionEnded(c *call) bool {
	x := c.cmd.GetAuthorise()
	if x == nil || !l.letIn(c.class) || l.calls[c.ticket] != c {
		return false
	}
	var a journal.Access
	l.n.log.View(func(m *journal.Machine) { a, _ = m.Access(journal.CustomerID(x.Customer)) })
	epoch := journal.Epoch(x.SessionEpoch)
	if ended := a.Epoch > epoch || a.Epoch == epoch && a.Ended; !ended || !c.stage.CompareAndSwap(waiting, offered) {
		return false
	}
	c.result = journal.Result{Verdict: journal.NoSession, Payment: l.paymentOf(c), Access: a}
	c.finish()
	l.unqueue(c)
	return true
}

// totpCode identifies a code of an authenticator, which confirms one payment only.
type totpCode struct {
	customer uint64
	step     int64
}

// dropIfCodeWaits gives a confirmation the verdict FactorUsed if its code already waits with another payment, and reports
// whether it has. The journal would say so only at its turn, when the customer has long been told that nothing is to be done.
func (l *leader) dropIfCodeWaits(c *call) bool {
	x := c.cmd.GetAuthorise()
	if x.GetFactor() != command.Factor_FACTOR_TOTP || !l.letIn(c.class) {
		return false
	}
	code := totpCode{x.Customer, x.FactorStep}
	if first := l.codes[code]; first == nil || first.payment == c.payment || !l.underWay(first) {
		l.codes[code] = c
		return false
	}
	if l.stillUngranted(c) && c.stage.CompareAndSwap(waiting, offered) {
		c.result = journal.Result{Verdict: journal.FactorUsed, Payment: l.paymentOf(c)}
		c.finish()
	}
	l.abandon(c)
	return true
}

func (l *leader) underWay(c *call) bool { return l.confirmations[c.payment.Request()] == c }

// sweepCodes forgets the codes that wait no longer.
func (l *leader) sweepCodes() {
	maps.DeleteFunc(l.codes, func(_ totpCode, c *call) bool { return !l.underWay(c) })
}
