package ops

import (
	"errors"
	"net/http"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// MandateReader is what the routes for mandates need of a node. Both methods may return what the node saw last, with
// cluster.ErrStale.
type MandateReader interface {
	CurrentMandate(id journal.MandateID) (journal.Mandate, bool, error)
	MandatesOf(customer journal.CustomerID) ([]journal.Mandate, error)
}

// awaitingActivation is the state of a mandate between the consent and its activation. Partners still see AWAU.
const awaitingActivation = "awaiting-activation"

func mandateOf(m *journal.Mandate, now journal.Millis) Mandate {
	status := m.StatusAt(now)
	out := Mandate{
		ID: m.ID.String(), Partner: uint32(m.Partner), Customer: uint64(m.Customer), State: status.String(), Status: status.Code(), Version: m.Version,
		EndedBy: m.EndedBy.String(), Payee: m.CreditorName, Currency: m.Currency, DebitMaxMinor: m.DebitMax, Limits: []PeriodicLimit{},
		ValidFrom: dayText(m.ValidFrom), FirstDay: dayText(m.FirstDay), ValidTo: m.ValidTo.String(), UTCOffsetSeconds: int32(m.Offset),
		Created: int64(m.Created), Consented: int64(m.Consented), LastUsed: int64(m.LastUsed), AccountRemoved: m.NoAccount,
		Activation: m.Activation, Activated: int64(m.Activated), Agreement: m.Agreement,
	}
	switch {
	case m.AwaitsActivation():
		out.State = awaitingActivation
	case status == journal.MandateExpired && m.Consented != 0 && (!m.Activation || m.Activated != 0): // the expiry is recorded later
		out.Ended = int64(m.End())
	case status.Final():
		out.Ended = int64(m.Changed)
	}
	for period := range journal.Period(journal.Periods) {
		allowed, ok := m.Allowance(period, now)
		if !ok {
			continue
		}
		limit := PeriodicLimit{Period: period.String(), Alignment: "consent", Minor: m.Limits[period].Minor}
		if m.Limits[period].Calendar {
			limit.Alignment = "calendar"
		}
		if status == journal.MandateInForce {
			limit.LeftMinor, limit.LastDay = &allowed.Left, min(allowed.Next-1, m.ValidTo).String()
		}
		out.Limits = append(out.Limits, limit)
	}
	return out
}

func dayText(d journal.Day) string {
	if d == 0 {
		return ""
	}
	return d.String()
}

var errNoMandate = api.NotFound("problem.no-mandate")

// lookUpMandate returns the mandate in the path.
func (p *port) lookUpMandate(r *http.Request) (Mandate, error) {
	id, err := journal.ParsePaymentID(r.PathValue("mandate"))
	if err != nil {
		return Mandate{}, api.Invalid("problem.mandate-id", "value", api.Quote(r.PathValue("mandate")))
	}
	switch m, err := p.findMandate(id); {
	case err != nil:
		return Mandate{}, readFailed(err)
	case m == nil:
		return Mandate{}, errNoMandate
	default:
		return *m, nil
	}
}

// findMandate returns nil if there is no such mandate.
func (p *port) findMandate(id journal.MandateID) (*Mandate, error) {
	if p.Mandates == nil {
		return nil, nil
	}
	m, ok, err := p.Mandates.CurrentMandate(id)
	if !ok {
		return nil, err
	}
	out := mandateOf(&m, p.Bank.Now())
	out.Stale = err != nil
	return &out, nil
}

// mandate answers with one mandate, and logs the look-up.
func (p *port) mandate(w http.ResponseWriter, r *http.Request) {
	m, err := p.lookUpMandate(r)
	if err != nil {
		failWith(w, err)
		return
	}
	p.audit(r, "mandate", "done", "mandate", m.ID)
	answer(w, http.StatusOK, m)
}

// mandatesOf returns a customer's mandates that are in force or await activation.
func (p *port) mandatesOf(customer journal.CustomerID) (Mandates, error) {
	out := Mandates{Mandates: []Mandate{}}
	if p.Mandates == nil {
		return out, nil
	}
	all, err := p.Mandates.MandatesOf(customer)
	if out.Stale = errors.Is(err, cluster.ErrStale); err != nil && !out.Stale {
		return out, err
	}
	now := p.Bank.Now()
	for i := range all {
		if !all[i].StatusAt(now).Final() {
			out.Mandates = append(out.Mandates, mandateOf(&all[i], now))
		}
	}
	return out, nil
}

// customerMandates lists a customer's mandates, and logs the look-up.
func (p *port) customerMandates(w http.ResponseWriter, r *http.Request) {
	customer, ok := p.customerOf(w, r)
	if !ok {
		return
	}
	out, err := p.mandatesOf(customer.ID)
	if err != nil {
		fail(w, readFailed(err))
		return
	}
	p.audit(r, "mandates", "done", "customer", customer.ID)
	answer(w, http.StatusOK, out)
}

var errMandateEnded = api.Refuse("problem.mandate-ended")

// revokeMandate ends a mandate. Like a block, it never waits for another change, and any node can be asked.
func (p *port) revokeMandate(w http.ResponseWriter, r *http.Request) {
	var in RevokeRequest
	if !body(w, r, &in) {
		return
	}
	_, err := checkRequest(r, in.Reason)
	var m Mandate
	if err == nil {
		m, err = p.lookUpMandate(r)
	}
	if err != nil {
		failWith(w, err)
		return
	}
	id, _ := journal.ParsePaymentID(m.ID)
	p.perform(w, r, action{
		name: journal.VerbRevoke, reason: in.Reason, attributes: []any{"mandate", m.ID}, selfAudited: true, concurrent: true, idempotent: true,
		preview:  func(*Members) (sentences, error) { return previewRevocation(&m) },
		command:  &journal.Command{Body: &command.Command_RevokeMandate{RevokeMandate: &command.RevokeMandate{MandateId: id[:], Operator: caller(r), Reason: in.Reason}}},
		refusals: refusals{journal.NotFound: errNoMandate, journal.NotAllowed: errMandateEnded},
	})
}

func previewRevocation(m *Mandate) (sentences, error) {
	switch m.State {
	case journal.MandateAwaiting.String():
		return sentences{phrase.New("effect.cancel-consent", "partner", m.Partner, "payee", m.Payee)}, nil
	case journal.MandateInForce.String(), awaitingActivation:
		return sentences{
			phrase.New("effect.revoke", "customer", m.Customer, "payee", m.Payee, "partner", m.Partner),
			phrase.New("effect.revoke-debits"),
		}, nil
	case journal.MandateRevoked.String():
		return sentences{phrase.New("effect.revoked-already", "party", phrase.Word("word.party", m.EndedBy), "time", time.UnixMilli(m.Ended))}, nil
	}
	return nil, errMandateEnded
}
