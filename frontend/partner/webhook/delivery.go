package webhook

import (
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// noteAnswer records what an answer means for later deliveries, before any of them can begin.
func (q *partnerQueue) noteAnswer(r *result, uri string) {
	now := time.Now()
	switch r.answered {
	case gone:
		q.history.suppressed.add(uri, now.Add(unwantedFor-r.took))
	case throttled:
		q.servers.throttle(r.server, now.Add(q.throttleFor(r.wait)))
	}
	q.recordSent(r)
	q.servers.leave(r.server, r.took, now)
	q.d.metrics.duration.Observe(r.took.Seconds())
}

// buildMessage returns the message for a notice and the address to which it is sent. If nothing is to be sent, the message is
// nil, and the result says why.
func (q *partnerQueue) buildMessage(r *result) (uri string, message []byte) {
	n := r.notice
	if q.age(n) > Window {
		r.skip = command.Delivery_DELIVERY_GIVEN_UP
		return "", nil
	}
	uri, payment, ok, err := q.d.lookUp(n)
	switch {
	case !ok && err != nil:
		r.withheld = true // this node no longer leads
		return "", nil
	case !ok:
		r.skip = command.Delivery_DELIVERY_GIVEN_UP
		q.d.logger.Error("webhook: a payment or mandate is gone before its partner was told", "payment", n.Payment.String(), "partner", q.partner)
		return "", nil
	case uri == "": // the partner wants no webhooks for this payment
		r.skip = command.Delivery_DELIVERY_ACCEPTED
		return "", nil
	case q.history.suppressed.left(uri, time.Now()) > 0:
		q.recordUnsent(n, ResultSuppressed)
		r.skip = command.Delivery_DELIVERY_ACCEPTED
		return "", nil
	case q.registered.Load().Check(uri) != nil:
		// The address was registered when the payment was created, but is not any more. It may be registered again, so
		// the notice is repeated like a failed one, but this does not count as a failure of the partner.
		q.recordWithheld(n, uri)
		r.withheld = true
		return "", nil
	}
	if payment.Version == n.Version && payment.Changed != 0 {
		n.At = payment.Changed // a notice that is sent again is younger than its change
	}
	message, err = Body(n, payment)
	if err != nil {
		q.d.logger.Error("webhook: cannot write a message", "payment", n.Payment.String(), "error", err)
		return "", nil
	}
	r.server = serverOf(uri)
	r.secret = q.secret.Load()
	r.wait, r.probe = q.servers.enter(r.server, r.share, time.Now())
	if r.wait > 0 {
		r.withheld = true
		return "", nil
	}
	return uri, message
}

// lookUp returns the address for a notice and its payment, or a mandate's version and last change. ok is false if the address
// is no longer kept. A mandate outlives its request for consent, so that is not asked.
func (d *Dispatcher) lookUp(n journal.Notice) (uri string, p journal.Payment, ok bool, err error) {
	if n.Mandate == 0 {
		p, ok, err = d.outbox.Payment(n.Payment)
		return p.NotificationURI, p, ok && (!p.Receipt || p.NotificationURI != ""), err
	}
	outbox, ok := d.outbox.(MandateOutbox)
	if !ok {
		return "", p, false, nil
	}
	m, ok, err := outbox.Mandate(n.Payment)
	return m.NotificationURI, journal.Payment{Version: m.Version, Changed: m.Changed}, ok, err
}

// slow reports whether the partner counts as slow.
func (q *partnerQueue) slow() bool {
	till := q.slowTill.Load()
	return till != nil && time.Now().Before(*till)
}

// markSlow records that the partner has taken longer than slowAnswer.
func (q *partnerQueue) markSlow() {
	till := time.Now().Add(slowFor)
	q.slowTill.Store(&till)
}

// acquire waits for a place in a semaphore. It reports false if the queue ends first.
func (q *partnerQueue) acquire(places chan struct{}) bool {
	select {
	case places <- struct{}{}:
		return true
	case <-q.ctx.Done():
		return false
	}
}

// tryAcquire takes a place in a semaphore if one is free.
func tryAcquire(places chan struct{}) bool {
	select {
	case places <- struct{}{}:
		return true
	default:
		return false
	}
}
