package cluster

import "slices"

// readIndexQueue holds the answers to calls of kindApplied until a quorum has confirmed that this node still leads (Raft's
// read index). A leader may have been replaced without knowing it. Its answer would then let other nodes say
// "not found" or "nothing was charged" of a payment that its successor has made (rule 8).
type readIndexQueue struct {
	verifying []*call // These calls share the verification that is under way.
	waiting   []*call // These calls arrived after it began, so they need the next one.
}

// answerAppliedIndex prepares the answer to a call of kindApplied: this leader's applied index, whether it has a
// confirmation of the call's payment, and which it has of the call's customer. The answer is taken before the
// verification, so that it is from a moment at which this node certainly led.
func (l *leader) answerAppliedIndex(c *call) {
	c.applied = l.n.log.Stats().AppliedIndex
	c.queuedIDs = l.queuedOf(c.customer)
	first := l.confirmations[c.payment.Request()]
	c.confirming = first != nil && !l.dropIfVoid(first)
	c.queueWait = 0
	if c.confirming {
		c.queueWait = l.expectedWait(first)
	}
	c.confirming = c.confirming || l.inBacklog(c.payment)
	l.readIndex.waiting = append(l.readIndex.waiting, c)
}

// startVerification asks a quorum in the background, once for all answers that wait.
func (l *leader) startVerification() {
	q := &l.readIndex
	if len(q.verifying) > 0 || len(q.waiting) == 0 {
		return
	}
	q.verifying = q.waiting
	q.waiting = nil
	term := l.term
	l.n.start(func() {
		verified, err := l.n.log.Verify()
		confirmed := err == nil && verified == term
		if !confirmed {
			l.n.sleep(leaderPollEvery) // Verify may fail at once, and the calls are then tried again
		}
		l.n.inbox.do(func(l *leader) { l.finishVerification(term, confirmed) })
	})
}

// finishVerification sends the answers if the quorum has confirmed this leader. Otherwise their calls begin anew.
func (l *leader) finishVerification(term uint64, confirmed bool) {
	if l.phase != ready || l.term != term {
		return // stepDown has passed the calls on
	}
	calls := l.readIndex.verifying
	l.readIndex.verifying = nil
	for _, c := range calls {
		if !confirmed {
			l.dispatch(c)
		} else if c.stage.CompareAndSwap(pending, offered) {
			c.finish()
		}
	}
}

// forwardUnverified passes the calls whose answers were not sent on to the next leader.
func (l *leader) forwardUnverified() {
	calls := slices.Concat(l.readIndex.verifying, l.readIndex.waiting)
	l.readIndex = readIndexQueue{}
	for _, c := range calls {
		l.forwardOrPark(c)
	}
}
