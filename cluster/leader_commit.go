package cluster

import (
	"errors"
	"fmt"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// commitLoop waits for entries in the order of their proposal and distributes the results. It runs in one goroutine.
func (n *Node) commitLoop() {
	for e := range n.committing {
		out, err := e.future.Wait()
		if err == nil && len(out.Results) != len(e.calls) {
			err = replica.ErrUnknown
		}
		e.err = err
		if err == nil {
			n.metrics.committed(n.clock.elapsed() - e.since)
			for i, c := range e.calls {
				n.deliverResult(c, e.term, &out.Results[i])
			}
			out.Release()
		}
		n.inbox.do(func(l *leader) { l.committed(e) })
		select {
		case <-n.ended: // the leader's goroutine no longer reads the inbox
			for _, c := range e.calls {
				if err != nil {
					c.fail(ErrUnknown)
				}
			}
		default:
		}
	}
}

// deliverResult passes a command's result to its caller. For a committed grant, it starts the executor.
func (n *Node) deliverResult(c *call, term uint64, r *journal.Result) {
	c.result = *r
	if c.remote != nil {
		return // the leader's goroutine handles these
	}
	if c.kind != kindAuthorise {
		c.finish()
		return
	}
	switch r.Verdict {
	case journal.Done:
		n.goExecute(c, term)
	case journal.StaleTerm: // nothing was granted: the leader offers the call again
	default:
		c.finish()
	}
}

// committed handles an entry that has returned from Raft.
func (l *leader) committed(e *entry) {
	l.commits.stop(l.now, e.err == nil)
	if e.err != nil {
		l.packAfter = l.now + fineTick // Raft is busy or has no leader; proposing again at once would only spin
	}
	for _, c := range e.calls {
		switch {
		case e.err != nil:
			l.notCommitted(c, e.err)
		case c.kind == kindAuthorise:
			l.grantCommitted(c)
		default:
			l.commandCommitted(c)
		}
	}
	l.pacePruning(len(e.calls))
}

// commandCommitted handles a command whose result is known.
func (l *leader) commandCommitted(c *call) {
	l.noteAdmission(c)
	l.noteStep(c)
	l.notePasskey(c)
	l.noteAcceptance(c)
	switch {
	case c.remote != nil:
		c.finish()
	case c.uncertainGrant != nil:
		l.notSentCommitted(c)
	case c.grant != nil:
		l.outcomeCommitted(c)
	case c.done != nil:
		c.done(l)
	}
}

// outcomeCommitted ends the execution of a payment by this process. Until now l.confirmations held the payment, so that
// its other confirmations followed the execution without asking the leader, and nobody mistook the payment for one
// whose permit was lost. From now on they ask the leader and find the outcome. The same holds for payments that this
// node granted itself: a confirmation may have looked at the payment before the grant, and may ask another node's
// leader after it.
func (l *leader) outcomeCommitted(c *call) {
	if l.confirmations[c.payment.Request()] != c.grant {
		return
	}
	if c.result.Payment.State == journal.StateAuthorised {
		l.unaccepted = append(l.unaccepted, c.payment) // the journal did not accept the outcome; the resolver will find one
		l.n.reader.trackOutcome(c.payment)
		return
	}
	delete(l.confirmations, c.payment.Request())
}

// forgetEnded forgets the executions of payments that have been ended in another way.
func (l *leader) forgetEnded() {
	l.unaccepted = slices.DeleteFunc(l.unaccepted, func(id journal.PaymentID) bool {
		if l.n.reader.mayBeAuthorised(id) {
			return false
		}
		delete(l.confirmations, id.Request())
		return true
	})
}

// grantCommitted handles a committed grant. Other confirmations of the payment now wait for its outcome. If the
// verdict is not Done, nothing will be sent to the core.
func (l *leader) grantCommitted(c *call) {
	switch c.result.Verdict {
	case journal.Done:
		if c.remote != nil {
			l.deliverPermit(c)
			return
		}
		c.executing = true
		for _, dup := range l.takeDuplicates(c) {
			dup.attach(c.result.Payment)
		}
	case journal.StaleTerm:
		l.offerAgain(c)
	default:
		if c.remote != nil {
			c.finish()
		}
		l.release(c.ticket, 0, false)
		l.abandon(c)
	}
}

// offerAgain offers a call anew, under a new ticket, after its first offer had no effect.
func (l *leader) offerAgain(c *call) {
	if c.kind == kindAuthorise {
		l.release(c.ticket, 0, false)
		l.abandon(c)
	}
	c.stage.CompareAndSwap(offered, pending)
	l.dispatch(c)
}

// notCommitted handles a call whose entry failed. What to do depends on what the error makes certain.
func (l *leader) notCommitted(c *call, err error) {
	switch {
	case errors.Is(err, replica.ErrEntry):
		c.stage.Store(withdrawn)
		if c.kind == kindAuthorise {
			l.release(c.ticket, 0, false)
			l.abandon(c)
		}
		c.fail(fmt.Errorf("%w: %w", ErrTooLarge, err))
	case !errors.Is(err, replica.ErrUnknown):
		l.offerAgain(c)
	case c.kind == kindAuthorise:
		l.grantUncertain(c)
	default:
		// A command id takes effect once, so repeating the command is safe and returns what became of it.
		l.dispatch(c)
	}
}

// grantUncertain handles a grant whose entry may or may not be in the log. This process will not send the payment, and
// proposes a NotSent that says so. The payment is then rejected as soon as a leader can commit, and the customer gets
// an answer. Until then the payment stays in l.confirmations, because a NotSent names the executor and not the grant:
// it would also end a second grant to this process.
func (l *leader) grantUncertain(c *call) {
	if c.remote != nil {
		l.remoteGrantUncertain(c)
		return
	}
	l.detach(c)
	next := l.n.notSentCall(c.payment)
	next.uncertainGrant = c
	l.dispatch(next)
}

// notSentCommitted handles the result of that NotSent, which comes after the lost entry in the log. If the payment is
// still ungranted, the grant never took effect and never will, so its callers may try again.
func (l *leader) notSentCommitted(notSent *call) {
	c := notSent.uncertainGrant
	l.releaseDetached(c.payment, 0, false)
	if notSent.result.Verdict != journal.Done && c.ungranted(&notSent.result.Payment) {
		l.abandon(c)
		if c.stage.CompareAndSwap(offered, pending) {
			l.dispatch(c)
		}
		return
	}
	for _, dup := range l.forget(c) {
		dup.attach(notSent.result.Payment)
	}
	if c.remote != nil { // its caller is at the other end of a stream, and does not see changes of this copy
		c.attach(notSent.result.Payment)
	}
}
