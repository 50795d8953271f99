package cluster

import (
	"errors"
	"fmt"
	"time"

	"netbank/cluster/journal"
)

// Submit writes a command other than a grant to the journal and returns its result. It gives a command without an id
// a random one. While there is no leader, Submit waits until the deadline, and at most for WaitMax. The verdict Repeated
// means that an earlier attempt with the same id took effect.
//
// The node works with a copy, because it reads a command after Submit has returned, too. So a command may point into
// memory that its caller uses again, such as a request's.
//
// After ErrNoLeader, ErrTooLarge, ErrOverloaded and ErrClosed it is certain that nothing was done. After ErrUnknown it
// is not.
func (n *Node) Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error) {
	if journal.GrantOf(cmd) != nil {
		return journal.Result{}, errors.New("cluster: Submit does not accept Authorise or Express, because only the gate may grant payments; use Confirm or Express")
	}
	if cmd.GetCheckBacklog() != nil {
		return journal.Result{}, errors.New("cluster: Submit does not accept CheckBacklog, because only the leader knows the archive; use CheckArchive")
	}
	n.setExecutor(cmd)
	if len(cmd.Id) == 0 {
		cmd.Id = newCommandID()
	}
	own := new(journal.Command)
	encoded, err := cmd.MarshalVT()
	if err == nil {
		err = own.UnmarshalVT(encoded)
	}
	if err != nil {
		return journal.Result{}, fmt.Errorf("cluster: copy the command: %w", err)
	}
	return n.submit(own, time.Until(deadline), false)
}

// setExecutor enters this process into an attempt to confirm a payment, and into the command that takes it back: a
// confirmation may wait here in between. While one still does, the second command stays without a process, and so
// leaves the payment as it is.
func (n *Node) setExecutor(cmd *journal.Command) {
	if a := cmd.GetAttempt(); len(a.GetSubject()) > 0 {
		a.Node, a.Incarnation = uint32(n.executor.Node), n.executor.Incarnation
	}
	if in := cmd.GetSignInByPasskey(); len(in.GetSubject()) > 0 {
		in.Node, in.Incarnation = uint32(n.executor.Node), n.executor.Incarnation
	}
	if f := cmd.GetFactorPassed(); len(f.GetSubject()) == len(journal.PaymentID{}) && !n.Confirming(journal.PaymentID(f.Subject)) {
		f.Node, f.Incarnation = uint32(n.executor.Node), n.executor.Incarnation
	}
}

func (n *Node) submit(cmd *journal.Command, wait time.Duration, urgent bool) (journal.Result, error) {
	if len(cmd.Id) == 0 {
		cmd.Id = newCommandID()
	}
	wait = min(wait, WaitMax)
	now := n.clock.elapsed()
	c := &call{
		kind: kindCommand, urgent: urgent, cmd: cmd, size: sizeInEntry(cmd), created: now, deadline: now + wait,
		wake: make(chan struct{}, 1),
	}
	if c.size > commandBytesMax {
		return journal.Result{}, fmt.Errorf("%w: it has %d bytes; make it smaller", ErrTooLarge, c.size)
	}
	if err := n.await(c, wait); err != nil {
		return journal.Result{}, err
	}
	return c.result, nil
}

// await hands a call to the leader's goroutine and waits for its answer. After the given time it withdraws the call.
func (n *Node) await(c *call, wait time.Duration) error {
	if err := n.inbox.enter(c); err != nil {
		return err
	}
	defer n.inbox.leave(c)
	if err := n.inbox.push(event{call: c}, false); err != nil {
		return err
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for over := false; !over; {
		select {
		case <-c.wake: // without an answer if this node closes and the call can no longer be withdrawn
			if c.answered.Load() {
				return c.err
			}
		case <-timer.C:
			over = true
		}
	}
	switch back, answered := n.withdraw(c); {
	case back:
		return n.notOffered()
	case answered:
		return c.err
	}
	return ErrUnknown
}

// withdraw cancels a call whose caller has waited long enough. back means that nothing was done for the call, and
// nothing will be. answered means that its answer came at the same moment, and is in the call. If neither is true, the
// call was offered to the journal, or may have been. If another node's leader has the call, only that leader knows, and
// is asked; without its reply in time, nothing is certain.
func (n *Node) withdraw(c *call) (back, answered bool) {
	// Without a caller, a seat is never used and an index never read, wherever the call is. So it is enough to tell the
	// leader.
	unused := c.kind == kindSeat || c.kind == kindApplied
	stage := c.stage.Load()
	for stage == pending || stage == forwarded && unused {
		if c.stage.CompareAndSwap(stage, withdrawn) {
			if stage == forwarded {
				n.inbox.do(func(l *leader) { l.withdrawForwarded(c) })
			} else if c.kind == kindAuthorise || c.kind == kindSeat {
				n.inbox.do(func(l *leader) { l.unqueue(c) })
			}
			return true, false
		}
		stage = c.stage.Load() // the leaders are changing, and the call has moved in this very moment
	}
	if stage == forwarded {
		n.inbox.do(func(l *leader) { l.withdrawForwarded(c) })
		if n.awaitWithdrawal(c) {
			return true, false
		}
	}
	if c.kind == kindSeat || c.stage.Load() == withdrawn {
		// The call was granted, refused or withdrawn at the same moment: the answer is on its way.
		for !c.answered.Load() {
			<-c.wake
		}
	}
	if !c.answered.Load() {
		return false, false
	}
	back = errors.Is(c.err, errWithdrawn)
	return back, !back
}

// awaitWithdrawal waits for the reply of another node's leader that was asked to give a call back. It reports true if
// the stream to that leader ended, so that the call waited at this node again, and was withdrawn here. If the leader
// replied, the reply is in the call.
func (n *Node) awaitWithdrawal(c *call) bool {
	timer := time.NewTimer(WithdrawWait)
	defer timer.Stop()
	for !c.answered.Load() {
		switch c.stage.Load() {
		case withdrawn, offered:
			return false
		case pending:
			if c.stage.CompareAndSwap(pending, withdrawn) {
				return true
			}
		}
		select {
		case <-c.wake:
		case <-timer.C:
			return false
		}
	}
	return false
}

// notOffered returns the error for a call that was never offered to the journal.
func (n *Node) notOffered() error {
	if !n.Led() {
		return ErrNoLeader
	}
	return ErrOverloaded
}
