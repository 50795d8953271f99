package customer

import (
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
	"netbank/frontend/risk"
)

// whyStepUp is the alert of a page that accepts no authenticator, because the risk check wants more.
const whyStepUp = "step-up"

// passesRisk asks the risk check about a payment, a consent or a new passkey. It comes after the factor was found right, so that
// nobody can feed or probe the engine with a password alone. If it returns false, it has answered the request.
func (c *Pages) passesRisk(q *request, a *challenge, factor command.Factor) bool {
	if c.Risk == nil {
		return true
	}
	question := c.riskQuestion(q, a, factor)
	outcome, rule := c.Risk.Check(&question)
	if outcome == risk.Pass {
		return true
	}
	c.forgive(q.session, journal.PaymentID(a.subject()), factor, edge.Reference(q.RequestCtx))
	switch {
	// The other half of a double click has passed, and its outcome is the answer to both.
	case a.consent != nil && c.Bank.Confirming(q.payment.ID):
		c.redirectOutcomeUnknown(q)
	case a.change != nil && c.isMade(q, a.change):
		c.redirectChanged(q, a.change)
	case outcome == risk.StepUp:
		c.redirect(q, q.at(a, "code", byDefault, whyStepUp))
	case outcome == risk.Deny:
		c.deny(q, a, &question, rule)
	default:
		c.refuseUnchecked(q, a)
	}
	return false
}

func (c *Pages) riskQuestion(q *request, a *challenge, factor command.Factor) risk.Question {
	s := q.session
	question := risk.Question{Customer: s.Customer, Tier: uint32(s.Tier), Factor: factor, KnownDevice: s.KnownDevice, Address: c.client(q).Address}
	if a.consent == nil { // every try with one passkey has the same id
		question.Kind, question.ID = journal.CheckedPasskey, journal.NewPaymentID(journal.MillisOf(a.change.Issued), journal.Key16(a.subject()), 0)
		return question
	}
	question.ID, question.Partner, question.Amount = a.consent.Payment, q.payment.Partner, a.consent.Amount
	question.PayeeName, question.PayeeAccount = a.consent.CreditorName, a.consent.CreditorAccount
	if question.Kind = journal.CheckedPayment; q.linking() {
		question.Kind, question.Mandate = journal.CheckedConsent, question.ID
	}
	return question
}

// deny records a denial, which ends a payment or a request for consent, and says so without the rule.
func (c *Pages) deny(q *request, a *challenge, question *risk.Question, rule string) {
	result, err := c.Bank.Submit(&journal.Command{Body: &command.Command_Deny{Deny: &command.Deny{
		PaymentId: question.ID[:], Passkey: a.consent == nil, Customer: uint64(question.Customer), Factor: question.Factor, Rule: rule,
	}}}, time.Now().Add(SubmitBudget))
	unconfirmed := result.Payment.State == journal.StateNone || result.Payment.AwaitsConfirmation()
	switch {
	case err != nil, result.Verdict == journal.NotUpgraded, a.consent != nil && unconfirmed:
		c.refuseUnchecked(q, a)
	case a.consent != nil:
		q.update(result.Payment, true, nil)
		c.redirectToStep(q, "result", "")
	default:
		q.denial = question.ID
		c.showMessage(q, fasthttp.StatusForbidden, messagePage{tone: "bad", page: "passkey-denied", primary: c.backLink(q, a)})
	}
}

// refuseUnchecked asks to try again, with the same consent or passkey.
func (c *Pages) refuseUnchecked(q *request, a *challenge) {
	if a.consent != nil {
		c.refuseAs(q, CodeUnchecked, cluster.Refusal{RetryAfter: retryAfterMin}, a.token)
		return
	}
	c.countRefusal(q, CodeUnchecked)
	c.redirect(q, q.at(a, "code", a.method, CodeUnchecked))
}
