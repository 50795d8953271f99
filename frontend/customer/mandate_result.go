package customer

import (
	"errors"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
	"netbank/session"
)

// consentOutcome is what one browser learns of a request to which somebody has consented. The merchant has the link too, and so
// has whoever passed it on. So only the session that has consented is told of a success, or is led back with one.
type consentOutcome struct {
	page, tone string           // the page is empty if it cannot be found out at the moment
	failure    string           // for the way back to the merchant
	code       string           // the same; empty unless the mandate needs activation
	mandate    *journal.Mandate // nil unless this session has consented, and the mandate has not ended
}

// consented reports whether the request's link is that of a mandate to which somebody has consented.
func (q *request) consented() bool { return q.linking() && q.payment.State == journal.StateSettled }

// outcomeOfConsent looks the outcome up once for a request, so that a page and its way back agree.
func (c *Pages) outcomeOfConsent(q *request) *consentOutcome {
	if q.outcome == nil {
		q.outcome = new(c.findOutcome(q))
	}
	return q.outcome
}

func (c *Pages) findOutcome(q *request) consentOutcome {
	s, err := c.openSession(q)
	switch {
	case errors.Is(err, session.ErrUnavailable), c.mandateBank == nil:
		return consentOutcome{failure: "pending"}
	case err != nil || s.Customer != q.payment.Customer || s.Epoch != q.payment.SessionEpoch:
		return consentOutcome{page: "link-elsewhere", tone: "info", failure: "not-completed"}
	}
	m, _, err := c.mandateBank.CurrentMandate(q.payment.ID)
	q.stale = q.stale || err != nil
	switch status := m.StatusAt(c.Bank.Now()); {
	case m.Consented == 0: // not found, or a copy from before the consent
		return consentOutcome{failure: "pending"}
	case status == journal.MandateExpired && m.Activation && m.Activated == 0:
		return consentOutcome{page: "link-late", tone: "bad", failure: "expired"}
	case status == journal.MandateExpired:
		return consentOutcome{page: "link-ended", tone: "info", failure: "expired"}
	case status.Final():
		return consentOutcome{page: "link-ended", tone: "info", failure: "cancelled"}
	case c.Bank.LockedOut(q.payment.Partner):
		return consentOutcome{page: "link-stopped", tone: "bad", failure: "pending"}
	}
	o := consentOutcome{page: "settled", tone: "good", mandate: &m}
	if m.Activation { // also after the activation, whose answer the partner may have lost
		o.code = s.ActivationCode(m.ID)
	}
	if m.AwaitsActivation() {
		o.page, o.tone = "link-return", "wait"
	}
	return o
}

// showConsented shows the result page of such a request.
func (c *Pages) showConsented(q *request) {
	o := c.outcomeOfConsent(q)
	t := messagePage{tone: o.tone, page: o.page, order: true, still: true}
	switch {
	case o.page == "":
		c.showUnavailable(q, "unseen", q.step("result"))
		return
	case o.mandate != nil:
		q.mandate, t = o.mandate, c.returning(q, t)
	case o.page == "link-elsewhere", o.page == "link-stopped":
		t.also = c.toMandates(q)
	}
	c.showMessage(q, fasthttp.StatusOK, t)
}
