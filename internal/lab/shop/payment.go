package shop

import (
	"errors"
	"net/http"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/money"
)

// The bank's codes for the status of a payment.
const (
	received  = "RCVD"
	accepted  = "ACCP"
	settled   = "ACSC"
	cancelled = "CANC"
)

// repeatFor is how long after a click its call may be repeated: far less than the bank remembers a key, and short enough
// for a charge to be no surprise.
const repeatFor = time.Hour

// refusal says why the bank has not taken a call. It is the name of a text.
type refusal string

const (
	refusedBusy      refusal = "refused-busy"
	refusedNoRefunds refusal = "refused-no-refunds"
	refusedOther     refusal = "refused-other"
)

// route makes the calls for one payment.
type route struct {
	send   func() (flow.Express, error) // always with the same key and body
	status func(paymentID string) (flow.Express, error)
}

// payment is a redirect payment, a debit or a refund.
type payment struct {
	route
	key     string // the idempotency key
	minor   int64
	clicked time.Time

	id         string      // empty until the bank has answered
	state      flow.Status // the newest that the bank has told
	notified   bool        // a webhook has told it too
	unanswered bool        // a call may have had an effect, so a later refusal proves nothing
	refused    refusal     // set only if it is certain that the bank has no such payment
}

func (p *payment) amount() string { return money.Format(p.minor, currency) }

// open reports whether the outcome is still to come.
func (p *payment) open() bool { return p.refused == "" && !p.state.Final() }

// failed reports whether it is certain that no money has moved. A payment that was cancelled in a restore may have been paid.
func (p *payment) failed() bool {
	return !p.open() && p.state.Status != settled && p.state.Reason != "restored"
}

// learn takes a status unless a newer one is known.
func (p *payment) learn(state flow.Status) {
	if state.Version >= p.state.Version {
		p.state = state
	}
}

// abandoned reports whether the shop has given up repeating a call that was never answered.
func (s *Shop) abandoned(p *payment) bool {
	return p.open() && p.id == "" && s.now().Sub(p.clicked) > repeatFor
}

// advance makes the call that an open payment needs next: its request until that is answered, then a look at its status.
// It reports false if the bank did not tell.
func (s *Shop) advance(v *visitor, p *payment) bool {
	if !p.open() || s.abandoned(p) {
		return true
	}
	var answer flow.Express
	var err error
	if p.id == "" {
		answer, err = p.send()
	} else {
		answer, err = p.status(p.id)
	}
	if err != nil {
		s.logger.Warn("shop: a call for a payment has failed", "key", p.key, "error", err)
		p.fail(err)
		return false
	}
	p.learn(answer.Status)
	if answer.PaymentID != "" { // after an answer with version 0, it may be another one
		p.id = answer.PaymentID
		s.visitors.own(v, p.id)
	}
	return true
}

// fail records what the error of a call proves.
func (p *payment) fail(err error) {
	problem, answered := errors.AsType[*flow.Problem](err)
	switch {
	case p.id != "":
		if answered && problem.Code == "RESOURCE_UNKNOWN" && p.state.Version == 0 { // it was in doubt, and was not created
			p.id, p.state, p.unanswered, p.refused = "", flow.Status{}, false, refusedBusy
		}
	case !answered || p.unanswered:
		p.unanswered = true
	case problem.Refused():
		p.refused = refusedBusy
	case problem.Code == "PRODUCT_INVALID":
		p.refused = refusedNoRefunds
	case problem.HTTP >= http.StatusInternalServerError || problem.Code == "IDEMPOTENCY_CONFLICT":
		p.unanswered = true
	default:
		p.refused = refusedOther
	}
}

// attempt is advance after a click. A payment that was refused gets another try.
func (s *Shop) attempt(v *visitor, p *payment) {
	if p.refused != "" {
		p.refused, p.clicked = "", s.now()
	}
	s.advance(v, p)
}
