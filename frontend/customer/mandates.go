package customer

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// signInForMandates is the address of the sign-in that leads to My mandates.
const signInForMandates = "/sign-in?to=mandates"

// How many of these sign-ins a node checks while it makes others wait or refuses them: one in revokerEvery, after
// revokerBurst at once.
const (
	revokerEvery = 200 * time.Millisecond
	revokerBurst = 20
)

// forMandates reports whether a request without a payment is on the way to My mandates.
func (q *request) forMandates() bool {
	return bytes.HasPrefix(q.Path(), []byte("/mandates")) || string(q.QueryArgs().Peek("to")) == "mandates"
}

// signInToRevoke signs in past the waiting room and the gate: they protect the core, and must not keep a customer from
// revoking while debits go on. Such a session gets no pass, so its payments still wait for their turn.
func (c *Pages) signInToRevoke(q *request) {
	if code := c.urgentRefusal(); code != "" {
		c.countRefusal(q, code)
		c.redirect(q, with(with(signInForMandates, "why", "away"), "reason", code))
		return
	}
	c.check(q, "mandates")
}

func (c *Pages) toRevoke(q *request) *web.Link {
	return &web.Link{Href: signInForMandates, Text: c.text(q, "mandates-revoke-now")}
}

// mandates lists what merchants may debit without asking, newest first.
func (c *Pages) mandates(q *request) {
	if !c.requireSession(q) {
		return
	}
	var all []journal.Mandate
	var err error
	if c.mandateBank != nil {
		all, err = c.mandateBank.MandatesOf(q.session.Customer)
	}
	now := c.Bank.Now()
	all = slices.DeleteFunc(all, func(m journal.Mandate) bool { return m.StatusAt(now).Final() || !q.owns(&m) })
	if err != nil && len(all) == 0 {
		c.showUnavailable(q, "mandates-unseen", "/mandates")
		return
	}
	view := web.Mandates{Frame: c.frame(q, "mandates-title"), Intro: c.text(q, "mandates-text")}
	if len(all) == 0 {
		view.Intro = c.text(q, "mandates-none")
	}
	if err != nil {
		view.Note = c.text(q, "as-last-seen")
	}
	for _, m := range slices.Backward(all) {
		name := c.text(q, "mandate-open-payee", "Payee", m.CreditorName)
		if partner := c.requestedBy(m.Partner, m.CreditorName); partner != "" {
			name = c.text(q, "mandate-open-name", "Payee", m.CreditorName, "Partner", partner)
		}
		view.Rows = append(view.Rows, web.Mandate{
			CreditorName: m.CreditorName, Terms: c.standing(q, &m, now),
			Open: &web.Link{Href: mandatePath(m.ID), Text: name},
		})
	}
	c.render(q, fasthttp.StatusOK, &view)
}

func mandatePath(id journal.MandateID) string { return "/mandates/" + id.String() }

func (c *Pages) toMandates(q *request) *web.Link {
	return &web.Link{Href: "/mandates", Text: c.text(q, "mandates-title")}
}

// owns reports whether the customer who is signed in has given the mandate.
func (q *request) owns(m *journal.Mandate) bool {
	return m.Customer == q.session.Customer && m.SessionEpoch.SamePerson(q.session.Epoch)
}

// standing returns a mandate's partner, account and limits, what is left of them, and its days.
func (c *Pages) standing(q *request, m *journal.Mandate, now journal.Millis) []web.Row {
	var rows []web.Row
	add := func(term, text string) { rows = append(rows, web.Row{Term: c.text(q, term), Text: text}) }
	if partner := c.requestedBy(m.Partner, m.CreditorName); partner != "" {
		add("partner", web.Name(partner))
	}
	if m.Agreement != "" {
		add("terms-agreement", c.text(q, "terms-elsewhere", "Number", m.Agreement))
	}
	if m.AwaitsActivation() {
		add("terms-state", c.text(q, "terms-inactive"))
	}
	inForce, begun := m.StatusAt(now) == journal.MandateInForce, journal.DayOf(now, m.Offset) >= m.FirstDay
	account := q.accountOf(m.DebtorAccount, m.Currency)
	if m.NoAccount && inForce {
		account = c.text(q, "terms-no-account", "Account", account)
	}
	add("terms-account", account)
	add("terms-debit", c.text(q, "terms-up-to", "Limit", amountOf(q.locale, m, m.DebitMax)))
	for p := range journal.Period(journal.Periods) {
		a, ok := m.Allowance(p, now)
		if !ok {
			continue
		}
		key := "terms-left"
		switch {
		case !inForce:
			key = "terms-up-to"
		case a.Limit != m.Limits[p].Minor:
			key = "terms-left-first"
		case !begun:
			key = "terms-up-to"
		case p == journal.PeriodDay:
			key = "terms-left-today"
		}
		add("terms-"+p.String(), c.text(q, key,
			"Limit", amountOf(q.locale, m, m.Limits[p].Minor), "First", amountOf(q.locale, m, a.Limit),
			"Left", amountOf(q.locale, m, a.Left), "Last", min(a.Next-1, m.ValidTo).String()))
	}
	if m.LastUsed == 0 {
		add("terms-used", c.text(q, "terms-unused"))
	} else {
		add("terms-used", c.clock(q, m.LastUsed))
	}
	if !begun {
		add("terms-first", m.FirstDay.String())
	}
	if m.Status == journal.MandateRevoked || m.Status.Final() && m.Changed < m.End() {
		add("terms-ended", c.clock(q, m.Changed))
	} else {
		add("terms-last", m.ValidTo.String())
	}
	return rows
}

// requireMandateID returns the id in the path. If it returns false, it has answered the request.
func (c *Pages) requireMandateID(q *request) (journal.MandateID, bool) {
	given, _ := q.UserValue("mandate").(string)
	id, err := journal.ParsePaymentID(given)
	if err != nil || c.mandateBank == nil {
		c.showNoSuchMandate(q)
		return id, false
	}
	return id, true
}

func (c *Pages) showNoSuchMandate(q *request) {
	c.showMessage(q, fasthttp.StatusNotFound, messagePage{tone: "bad", page: "mandate-not-yours", primary: c.toMandates(q)})
}

// mandate shows one mandate, and offers to revoke it. That it was revoked is read from the journal, never from the
// address, so it is said only after the commit.
func (c *Pages) mandate(q *request) {
	if !c.requireSession(q) {
		return
	}
	id, ok := c.requireMandateID(q)
	if !ok {
		return
	}
	m, ok, err := c.mandateBank.CurrentMandate(id)
	switch {
	case !ok && err != nil:
		c.showUnavailable(q, "mandates-unseen", mandatePath(id))
		return
	case !ok || !q.owns(&m):
		c.showNoSuchMandate(q)
		return
	}
	q.mandate = &m
	now := c.Bank.Now()
	row := web.Mandate{CreditorName: m.CreditorName, Terms: append(c.standing(q, &m, now), web.Row{Term: c.text(q, "terms-number"), Text: web.Name(id.String())})}
	view := web.Mandates{Frame: c.frame(q, "mandate-title"), Intro: c.text(q, "mandate-ended-text"), All: &web.Link{Href: "/mandates", Text: c.text(q, "mandates-all")}}
	switch m.StatusAt(now) {
	case journal.MandateInForce, journal.MandateAwaiting: // its activation
		view.Intro, row.Revoke = c.text(q, "mandate-revoke-text"), &web.Form{Action: mandatePath(id), CSRF: q.csrf()}
		c.alert(q, &view.Frame, "revoke-later", "revoke-unknown")
	case journal.MandateRevoked:
		view.Done = c.text(q, "mandate-revoked-"+m.EndedBy.String())
	default:
		view.Done = c.text(q, "mandate-expired")
	}
	if err != nil {
		view.Note = c.text(q, "as-last-seen")
	}
	view.Rows = []web.Mandate{row}
	c.render(q, fasthttp.StatusOK, &view)
}

// revoke ends a mandate. It only takes a right away, so it needs no second factor, and it does not ask the gate.
func (c *Pages) revoke(q *request) {
	if !c.requireSession(q) || !c.checkCSRF(q) {
		return
	}
	id, ok := c.requireMandateID(q)
	if !ok {
		return
	}
	result, err := c.Bank.Submit(&journal.Command{Body: &command.Command_RevokeMandate{RevokeMandate: &command.RevokeMandate{
		MandateId: id[:], Customer: uint64(q.session.Customer), SessionEpoch: uint64(q.session.Epoch),
	}}}, time.Now().Add(SubmitBudget))
	page := mandatePath(id)
	switch {
	case err != nil && !cluster.NothingDone(err):
		if !errors.Is(err, cluster.ErrUnknown) {
			c.Logger.Error("customer: a revocation ended in an unknown way", "mandate", id.String(), "reference", edge.Reference(q.RequestCtx), "error", err)
		}
		c.redirect(q, with(page, "why", "revoke-unknown"))
	case err != nil:
		c.countRefusal(q, refusalOf(err).Reason.String())
		c.redirect(q, with(page, "why", "revoke-later"))
	case result.Verdict == journal.NoSession:
		c.redirectToStep(q, "", "session")
	case result.Verdict == journal.Done, result.Verdict == journal.Repeated:
		c.redirect(q, page)
	default: // usually it has expired or is not this customer's, and the page says that instead
		c.redirect(q, with(page, "why", "revoke-later"))
	}
}
