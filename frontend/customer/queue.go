package customer

import (
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/internal/refusals"
	"netbank/frontend/web"
	"netbank/session"
)

// The queue after the second factor. The node that took the factor waits for the seat in a goroutine. The pages keep no
// state about that: each asks the leader.
const (
	// QueueAfter is how long the request of a confirmation waits for its outcome, before it leads to the result page.
	// People who see nothing happen for longer click again.
	QueueAfter = 2 * time.Second
	// HeldMax is how many queue pages a node holds back at once, each for at most ResultWait, until their payments have
	// outcomes. Others are answered at once.
	HeldMax = 2048
	// holdWithin is the expected wait from which on the page is held back, so that it shows the outcome without delay.
	holdWithin = 10 * time.Second
	// queuePollSeconds is the time between two looks of a page that is not held back.
	queuePollSeconds = 2
	// factorCookie has the token of session.SealFactor. Its path is that of the payment.
	factorCookie = cookieName + "-factor"
)

// Queued returns the number of confirmations that wait at this node for a seat or an outcome. They are lost if it stops.
func (c *Pages) Queued() int64 { return c.queued.Load() }

// refusedOnceIn is refusedFor for a customer who was let in and has filled in a form. With a queue, an outage of the core
// is no reason: a sign-in does not need the core, and the leader decides whether a confirmation waits for it.
func (c *Pages) refusedOnceIn(q *request, class gate.Class) (cluster.Refusal, bool) {
	refusal, refused := c.refusedFor(q, class)
	outage := refusal.Reason == gate.Stalled || refusal.Reason == gate.Breaker
	if outage && c.queue != nil {
		return cluster.Refusal{}, false
	}
	return refusal, refused
}

// confirmOrQueue runs a confirmation whose factor was given at about the time started. ended is false if the confirmation
// goes on without the request.
func (c *Pages) confirmOrQueue(q *request, x cluster.Confirmation, started time.Time) (end confirmationEnd, ended bool) {
	s, reference := q.session, edge.Reference(q.RequestCtx)
	if c.queue == nil {
		return c.runConfirmation(x, s, reference), true
	}
	x.Wait = c.ConfirmWait
	result, answered := make(chan confirmationEnd), make(chan struct{})
	defer close(answered)
	c.queued.Add(1)
	go func(s session.Session) { // it must not use q, which is another request's by then
		defer c.queued.Add(-1)
		end := c.runConfirmation(x, &s, reference)
		select {
		case result <- end:
		case <-answered:
			c.countLateRefusal(&x, end.refusal, reference)
		}
	}(*s)
	timer := time.NewTimer(QueueAfter - time.Since(started))
	defer timer.Stop()
	select {
	case end = <-result:
		return end, true
	case <-timer.C:
		// A right factor must not count towards a lock for a minute, or for good if this node dies. The payment is not
		// named, because its confirmation still waits here.
		go func(s session.Session) { c.forgive(&s, journal.PaymentID{}, x.Proof.Factor, reference) }(*s)
		return end, false
	}
}

// countLateRefusal is countRefusal for a confirmation that has outlived its request. refusal may be nil.
func (c *Pages) countLateRefusal(x *cluster.Confirmation, refusal *cluster.Refusal, reference string) {
	if refusal == nil {
		return
	}
	code := refusal.Reason.String()
	if counter, ok := c.Bank.(RefusalCounter); ok {
		counter.CountRefusal(x.Partner, journal.KindRedirect, refusals.OfGate(code), x.Payment)
	}
	if c.refused.AddLate(reference, code) {
		c.traces.Add(reference, trace{at: c.Bank.Now(), code: code, payment: x.Payment})
	}
}

// redirectToQueue answers a confirmation that goes on without its request.
func (c *Pages) redirectToQueue(q *request, proof *journal.Proof) {
	c.setCookieFor(q, q.place, factorCookie, c.Sessions.SealFactor(q.session, q.payment.ID, proof.Credential), session.IdleLimit)
	c.redirectOutcomeUnknown(q)
}

// rememberQueued remembers the browser whose factor has authorised the payment after its request.
func (c *Pages) rememberQueued(q *request) {
	p, token := &q.payment, q.cookie(factorCookie)
	if len(token) == 0 || q.session == nil || p.Granted == 0 || p.Customer != q.session.Customer || p.SessionEpoch != q.session.Epoch {
		return
	}
	passkey, ok := c.Sessions.OpenFactor(q.session, p.ID, token)
	if !ok {
		return
	}
	c.remember(q, q.session)
	if len(passkey) > 0 {
		c.rememberPasskey(q, passkey, p.DebtorAccount)
		q.byPasskey = true
	}
	c.setCookieFor(q, q.place, factorCookie, "", -time.Second)
}

// isQueued reports whether a confirmation of the payment waits. Every confirmation begins with an attempt that names its
// executor, so the leader is asked only if there is one.
func (c *Pages) isQueued(p *journal.Payment) bool {
	attempted := p.Kind == journal.KindRedirect && p.AwaitsConfirmation() && p.Executor != journal.Executor{}
	return c.queue != nil && attempted && c.queue.Queued(p.ID)
}

// queueLister is a Bank that can list a customer's queued confirmations.
type queueLister interface {
	QueuedOf(journal.CustomerID) ([]journal.Payment, error)
}

var _ queueLister = (*cluster.Node)(nil)

// queuedOf returns the payments that the signed-in customer has confirmed, and that wait for a seat at any node.
func (c *Pages) queuedOf(q *request) ([]journal.Payment, error) {
	if bank, ok := c.Bank.(queueLister); ok && c.Line {
		return bank.QueuedOf(q.session.Customer)
	}
	return nil, nil
}

// redirectIfQueued leads to the queue page if a confirmation of the payment waits, and reports whether it has.
func (c *Pages) redirectIfQueued(q *request) bool {
	if !c.isQueued(&q.payment) {
		return false
	}
	c.redirect(q, q.queuePage(c.Bank.Now()))
	return true
}

// queuePage returns the address of the queue page. It keeps the news that a cancellation may not have been recorded.
func (q *request) queuePage(sent journal.Millis) string {
	if q.cancelUnknown() {
		return with(q.resultSince(sent), "why", "cancel-unknown")
	}
	return q.resultSince(sent)
}

func (q *request) cancelUnknown() bool { return string(q.QueryArgs().Peek("why")) == "cancel-unknown" }

// followQueue shows the queue page, or asks to confirm again, and reports whether it has. Otherwise the payment has moved on,
// or no leader can tell.
func (c *Pages) followQueue(q *request, sent journal.Millis) bool {
	id := q.payment.ID
	if c.news.Take(id[:]) > 0 { // too many pages of this payment wait already
		if !c.queue.Queued(id) {
			c.await(q, "doubt", queuePollSeconds)
		} else {
			c.showQueued(q, sent, cluster.QueuePlace{}, false)
		}
		return true
	}
	wanted, hold := q.QueryArgs().Has("hold"), time.Duration(0)
	if wanted {
		defer c.held.Add(-1)
		if c.held.Add(1) <= HeldMax {
			hold = ResultWait
		}
	}
	began := time.Now()
	place, err := c.queue.AwaitQueued(id, hold)
	unheld := wanted && time.Since(began) < ResultWait/2 // asking again at once would be a busy loop
	q.update(c.Bank.Payment(id))
	switch {
	case q.payment.State == journal.StateAuthorised:
		c.awaitUpdate(q, q.payment.Version)
		return false
	case !q.payment.AwaitsConfirmation() || err != nil:
		return false
	case place.Waits:
		c.showQueued(q, sent, place, place.Expected <= holdWithin && !unheld)
	default:
		c.askAgain(q)
	}
	return true
}

// showQueued shows the queue page. queued is zero if the place was not asked for. With hold, the page asks for an answer that comes
// with the outcome: at once if that is near, and otherwise after a second.
func (c *Pages) showQueued(q *request, sent journal.Millis, queued cluster.QueuePlace, hold bool) {
	expected := queued.Expected
	q.unsure = true
	place := web.Line{Wait: c.text(q, "line-unknown"), At: c.at(q, c.Bank.Now(), "15:04:05 MST")}
	if expected > 0 {
		place.Wait = c.text(q, "queued-wait", "Wait", c.durationText(q, roundedUp(expected)))
	}
	t := messagePage{tone: "wait", page: "queued", place: &place, order: true, cancel: true}
	if q.paused() {
		t.text = "queued-paused"
	}
	if queued.Waits && expected == 0 {
		t.more = []string{"queued-outage"}
	}
	if q.cancelUnknown() {
		t.more = append(t.more, "alert-cancel-unknown")
		t.why = whyOf("alert-cancel-unknown")
	}
	t.pollAfter(queuePollSeconds, q.queuePage(sent))
	if hold {
		t.next, t.after = with(t.next, "hold", "1"), 1
		if expected > 0 && expected < ResultWait {
			t.after = 0
		}
	}
	c.showMessage(q, fasthttp.StatusOK, t)
}

// roundedUp returns a wait in whole seconds, and from ten on in steps of five.
func roundedUp(wait time.Duration) time.Duration {
	step := time.Second
	if wait > 10*time.Second {
		step *= 5
	}
	return (wait + step - 1).Truncate(step)
}

// askAgain answers for a confirmation that was lost, or has ended without a grant. Nobody remembers why. If the partner, the
// session or a limit was the reason, it still is, and the usual page says so.
func (c *Pages) askAgain(q *request) {
	if c.Bank.LockedOut(q.payment.Partner) {
		c.redirectToStep(q, "", "")
		return
	}
	var customer journal.CustomerID
	if q.session != nil {
		customer = q.session.Customer
		if have, _ := c.Sessions.Factors(q.session); !c.checkLimits(q, &have) {
			return
		}
	} else if len(q.Request.Header.Cookie(c.sessionCookie)) > 0 {
		c.redirectToStep(q, "", "session")
		return
	}
	t := messagePage{tone: "wait", page: "again", order: true, cancel: true, primary: &web.Link{Href: q.step(""), Text: c.text(q, "unsent-go")}}
	if q.stale || c.paying.any(q.payment.ID) || !c.Bank.Unconfirmed(q.payment.ID, customer) { // invariant RefusedMeansNotCharged
		t.text, q.unsure = "again-unsure", true
	}
	c.showMessage(q, fasthttp.StatusOK, t)
}
