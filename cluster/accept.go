package cluster

import (
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/waiting"
)

// Accept records a confirmation without a seat, if the payment's partner and the bank allow a later booking. The leader then
// books it from the backlog, and the caller need not wait. Of the Confirmation's times, only Budget counts.
//
// With the verdict Held, nothing was done and the factor is not spent: call Confirm instead. Done means that the payment is
// accepted. The other verdicts and the errors are those of Confirm.
func (n *Node) Accept(x Confirmation) (Confirmed, error) {
	p, _, _ := n.CachedPayment(x.Payment)
	if !n.Accepts(&p) {
		return Confirmed{Verdict: journal.Held, Payment: p}, nil
	}
	cmd := &journal.Command{Id: newCommandID(), Body: &command.Command_Accept{Accept: &command.Accept{Confirmation: n.authorisation(&x, x.Payment[:], 0)}}}
	budget, now := min(x.Budget, BudgetMax), n.clock.elapsed()
	c := &call{
		kind: kindCommand, cmd: cmd, size: sizeInEntry(cmd), created: now, deadline: now + budget, began: x.Began, deferrable: x.Deferrable,
		wake: make(chan struct{}, 1),
	}
	if c.size > commandBytesMax {
		return Confirmed{}, ErrTooLarge
	}
	if err := n.await(c, budget); err != nil {
		return Confirmed{Payment: p}, err
	}
	done := Confirmed{Verdict: c.result.Verdict, Payment: c.result.Payment, Access: c.result.Access}
	switch done.Verdict {
	case journal.Repeated: // a change of leaders has repeated this very call
		done.Verdict = journal.Done
	case journal.StaleTerm, journal.NotUpgraded:
		done.Verdict = journal.Held
	}
	return done, nil
}

// Accepts reports whether Accept would try to accept a confirmation of this payment now. It costs one atomic read.
func (n *Node) Accepts(p *journal.Payment) bool {
	line := n.lineState.Load()
	return line.isOpenTo(p) && waiting.MayAccept(line.forecast(), n.untilBookBy(p))
}

// Deferrable reports whether a customer who begins to sign in now can count on Accept, and so needs no room at the core. It
// costs one atomic read.
func (n *Node) Deferrable(p *journal.Payment) bool {
	line := n.lineState.Load()
	return line.isOpenTo(p) && waiting.MayDefer(line.forecast(), n.untilBookBy(p))
}

// isOpenTo reports whether the backlog takes a payment if it has enough time left.
func (l *Line) isOpenTo(p *journal.Payment) bool {
	return p.BookBy != 0 && l.Accepts && !l.Pauses(p.Partner)
}

func (n *Node) untilBookBy(p *journal.Payment) time.Duration {
	return time.Duration(p.BookBy-n.Now()) * time.Millisecond
}

// BookLater returns how far away the leader lets a payment's bookBy be, or 0 while bookBy is to be ignored.
func (n *Node) BookLater() time.Duration { return n.Line().BookLater }
