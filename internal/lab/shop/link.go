package shop

import (
	"crypto/rand"
	"errors"
	"net/http"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/money"
)

// The limits that the shop asks for.
const (
	debitMaxMinor = 200_00
	dayMaxMinor   = 300_00
	monthMaxMinor = 2000_00
)

// The bank's codes for the status of a mandate.
const (
	awaiting = "AWAU"
	inForce  = "AUTH"
	declined = "RJCT"
	revoked  = "CANC"
	expired  = "EXPD"
)

// linkState is the state with which a visitor comes back from consenting.
const linkState = "link"

// link is a visitor's mandate, as the bank has last reported it.
type link struct {
	flow.Mandate
	explained bool // the bank has been asked how it has ended, which a webhook does not say
}

func (l *link) live() bool { return l != nil && (l.Status == awaiting || l.Status == inForce) }

// link sends the visitor to the bank to consent to a mandate. A second click leads to the same one.
func (s *Shop) link(q *request) {
	v := q.visitor
	s.refreshLink(v.link)
	if !v.link.live() {
		// The key may be new each time: a mandate whose answer was lost has a link that nobody knows, and expires.
		m, err := s.bank.CreateMandate(s.terms(), rand.Text())
		if err == nil && m.Link == "" {
			err = errNoLink
		}
		if err != nil {
			s.logger.Warn("shop: the bank has not created a mandate", "error", err)
			s.showNotice(q, http.StatusServiceUnavailable, "link-failed")
			return
		}
		v.link = &link{Mandate: m}
		s.visitors.own(v, m.MandateID)
	}
	if v.link.Status == awaiting && v.link.Link != "" {
		q.redirect(q.lang.at(v.link.Link))
	} else {
		q.redirect("/")
	}
}

func (s *Shop) terms() *flow.Terms {
	return &flow.Terms{
		CreditorAccount: account, CreditorName: Name, ValidTo: s.now().AddDate(1, 0, 0).Format(time.DateOnly), State: linkState, Activation: true,
		Currency: currency, DebitMax: money.Format(debitMaxMinor, currency),
		Limits: []flow.Limit{
			{Period: "day", Alignment: "calendar", Amount: money.Format(dayMaxMinor, currency)},
			{Period: "month", Alignment: "consent", Amount: money.Format(monthMaxMinor, currency)}, // so the first month is not pro-rated
		},
	}
}

// activate handles the return from consenting. The code proves that this browser has consented. It is sent only if this browser
// has asked for the mandate, too: otherwise one visitor would pay from the account of another, to whom the link was passed.
func (s *Shop) activate(q *request) {
	id, code, l := q.URL.Query().Get("paymentId"), q.URL.Query().Get("code"), q.visitor.link
	switch {
	case code == "":
	case l == nil || l.MandateID != id:
		s.abandon(id)
		s.showNotice(q, http.StatusForbidden, "link-foreign")
		return
	default:
		m, err := s.bank.Activate(id, code)
		problem, answered := errors.AsType[*flow.Problem](err)
		if answered && (problem.HTTP == http.StatusBadRequest || problem.HTTP == http.StatusConflict) {
			break // the front page says how the mandate stands
		}
		if err != nil || m.Version == 0 {
			s.logger.Warn("shop: the bank has not confirmed an activation", "error", err)
			q.w.Header().Set("Refresh", "3")
			s.showNotice(q, http.StatusServiceUnavailable, "link-unfinished")
			return
		}
	}
	q.redirect("/")
}

// abandon revokes a mandate whose code has come with the wrong browser, so that nobody can talk its user out of the code.
// If that fails, the mandate expires.
func (s *Shop) abandon(id string) {
	if s.visitors.owner(id) == nil {
		return
	}
	m, err := s.bank.Mandate(id)
	if err == nil && m.Status == awaiting && !m.Stale {
		_, err = s.bank.Revoke(id)
	}
	if err != nil {
		s.logger.Warn("shop: the bank has not revoked a mandate", "error", err)
	}
}

// unlink revokes the mandate. The link is kept until the bank says that it has ended.
func (s *Shop) unlink(q *request) {
	if l := q.visitor.link; l.live() {
		certain, err := s.bank.Revoke(l.MandateID)
		if err != nil {
			s.logger.Warn("shop: the bank has not revoked a mandate", "error", err)
		}
		if certain {
			l.MandateStatus = flow.MandateStatus{MandateID: l.MandateID, Status: revoked, EndedBy: "partner", Version: l.Version + 1}
		}
		if s.refreshLink(l); l.live() {
			s.showNotice(q, http.StatusServiceUnavailable, "unlink-failed")
			return
		}
	}
	q.redirect("/")
}

// refreshLink asks the bank for a mandate's status and what is left of its limits. It reports false if the bank did not tell.
func (s *Shop) refreshLink(l *link) bool {
	if l == nil || l.explained {
		return true
	}
	m, err := s.bank.Mandate(l.MandateID)
	if problem, ok := errors.AsType[*flow.Problem](err); ok && problem.Code == "RESOURCE_UNKNOWN" { // it has ended long ago
		l.Status, l.explained = expired, true
		return true
	}
	if err != nil {
		s.logger.Warn("shop: the bank has not told a mandate's status", "error", err)
		return false
	}
	if m.Version >= l.Version {
		l.Mandate = m
		l.explained = !l.live()
	}
	return !m.Stale
}
