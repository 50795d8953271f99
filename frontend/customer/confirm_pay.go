package customer

import (
	"errors"
	"strconv"
	"sync"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
	"netbank/session"
)

// requireConsent opens the sealed consent in the address. If it is not valid, it leads back to the confirm page.
func (c *Pages) requireConsent(q *request) (a challenge, ok bool) {
	if !c.findTerms(q) {
		return challenge{}, false
	}
	sealed := q.QueryArgs().Peek("c")
	consent, err := c.Sessions.OpenConsent(q.session, sealed)
	if err != nil || consent.Payment != q.payment.ID || q.linking() && consent.Terms != q.mandate.TermsHash() {
		c.redirectToStep(q, "confirm", "consent-old")
		return challenge{}, false
	}
	return challenge{consent: &consent, token: string(sealed), method: q.requestedMethod()}, true
}

func (c *Pages) code(q *request) {
	if !c.requireDueStep(q) {
		return
	}
	if a, ok := c.requireConsent(q); ok {
		c.showChallenge(q, &a)
	}
}

// message sends a code that is valid only for what the customer has seen.
func (c *Pages) message(q *request) {
	if !c.requireValidForm(q) {
		return
	}
	if a, ok := c.requireConsent(q); ok {
		c.sendCode(q, &a)
	}
}

// pay handles the one request that moves money.
func (c *Pages) pay(q *request) {
	if q.hasAssertion() {
		c.payInOneTouch(q)
		return
	}
	if !c.requireValidForm(q) {
		return
	}
	a, ok := c.requireConsent(q)
	if !ok {
		return
	}
	c.paying.begin(q.payment.ID)
	defer c.paying.end(q.payment.ID)
	if q.linking() {
		c.consentToMandate(q, &a)
		return
	}
	// If the gate refuses confirmations anyway, refuse before counting an attempt, unless an earlier click is still
	// under way.
	if refusal, refused := c.refusedOnceIn(q, gate.Confirm); refused && !c.Bank.Confirming(q.payment.ID) {
		c.refuse(q, refusal, a.token)
		return
	}
	started := time.Now()
	proof, err := c.verifyFactor(q, &a, started.Add(SubmitBudget))
	if err != nil {
		c.answerFactorRefused(q, &a, err)
		return
	}
	c.authorise(q, &a, &proof, started)
}

// authorise confirms a payment with a factor that was found right at about the time started, and leads to the outcome.
func (c *Pages) authorise(q *request, a *challenge, proof *journal.Proof, started time.Time) {
	if !c.passesRisk(q, a, proof.Factor) {
		return
	}
	consent := a.consent
	var totpMax int64
	if proof.Factor == command.Factor_FACTOR_TOTP {
		totpMax = c.TOTPMax[consent.Amount.Currency]
	}
	x := cluster.Confirmation{
		Payment: q.payment.ID, Customer: q.session.Customer, SessionEpoch: q.session.Epoch, SessionExpires: q.session.Expires(),
		Amount: consent.Amount, CreditorAccount: consent.CreditorAccount, CreditorName: consent.CreditorName, DebtorAccount: consent.DebtorAccount,
		Proof: *proof, TOTPMax: totpMax, KnownDevice: q.session.KnownDevice, Tier: q.session.Tier, Partner: q.payment.Partner,
		Budget: ConfirmBudget - time.Since(started), Within: c.within(),
	}
	if pass, ok := c.pass(q); ok && pass.In {
		x.Began = journal.MillisOf(pass.Began)
		x.Deferrable = pass.Deferrable
	}
	end, ended := c.accept(q, x)
	if !ended {
		x.Budget = ConfirmBudget - time.Since(started)
		end, ended = c.confirmOrQueue(q, x, started)
	}
	switch {
	case !ended:
		c.redirectToQueue(q, proof)
	case end.refusal != nil:
		c.refuse(q, *end.refusal, a.token)
	case end.unknown:
		c.redirectOutcomeUnknown(q)
	default:
		if end.Verdict == journal.Done && proof.Factor == command.Factor_FACTOR_PASSKEY {
			c.rememberPasskey(q, proof.Credential, consent.DebtorAccount)
		}
		c.answerConfirmation(q, a, &end.Confirmed)
	}
}

// confirmationEnd is how a confirmation has ended.
type confirmationEnd struct {
	cluster.Confirmed
	refusal *cluster.Refusal // by the gate, or because the node could do nothing
	unknown bool             // it may have taken effect, or still may
}

// runConfirmation confirms a payment. It may outlive the request with this reference.
func (c *Pages) runConfirmation(x cluster.Confirmation, s *session.Session, reference string) confirmationEnd {
	confirmed, err := c.Bank.Confirm(x)
	return c.endConfirmation(&x, confirmed, err, s, reference)
}

// endConfirmation reads the bank's answer to a confirmation, and takes back the attempt at the factor if that was in vain.
func (c *Pages) endConfirmation(x *cluster.Confirmation, confirmed cluster.Confirmed, err error, s *session.Session, reference string) confirmationEnd {
	end := confirmationEnd{Confirmed: confirmed, refusal: confirmed.Refusal}
	switch {
	case cluster.NothingDone(err):
		refusal := refusalOf(err)
		end.refusal = &refusal
	case err != nil: // invariant UnknownIsNotFailed: only what is certain is presented as certain
		if !errors.Is(err, cluster.ErrUnknown) {
			c.Logger.Error("customer: a confirmation ended in an unknown way", "payment", x.Payment.String(), "reference", reference, "error", err)
		}
		return confirmationEnd{unknown: true}
	}
	if end.refusal != nil || leavesFactorUnused(confirmed.Verdict) {
		c.forgive(s, x.Payment, x.Proof.Factor, reference)
	}
	return end
}

// leavesFactorUnused reports whether a verdict grants nothing, for a reason other than the factor or its session.
func leavesFactorUnused(v journal.Verdict) bool {
	switch v {
	case journal.Done, journal.Attached, journal.Repeated, journal.NoSession, journal.FactorUsed, journal.FactorRefused, journal.Locked:
		return false
	}
	return true
}

// within returns the time within which the core should answer a confirmation.
func (c *Pages) within() time.Duration {
	if c.Line {
		return AdmittedObjective
	}
	return ConfirmObjective
}

// inFlightPayments counts the payment requests being handled, by payment. A request must be known from its beginning. Until it
// reaches the bank's Confirm, the only trace of it is the attempt that was counted for it, and the refusal of another
// request may have taken that back.
type inFlightPayments struct {
	mu sync.Mutex
	by map[journal.PaymentID]int // at most one entry for each request being handled
}

func (u *inFlightPayments) begin(id journal.PaymentID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.by == nil {
		u.by = map[journal.PaymentID]int{}
	}
	u.by[id]++
}

func (u *inFlightPayments) end(id journal.PaymentID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.by[id]--; u.by[id] == 0 {
		delete(u.by, id)
	}
}

func (u *inFlightPayments) any(id journal.PaymentID) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.by[id] > 0
}

// refundAttempt takes back the attempt that was counted for a correct code if the payment was then refused. On a day with
// many refusals, customers who did everything right must not be locked out.
func (c *Pages) refundAttempt(q *request, factor command.Factor) {
	c.forgive(q.session, q.payment.ID, factor, edge.Reference(q.RequestCtx))
}

func (c *Pages) forgive(s *session.Session, id journal.PaymentID, factor command.Factor, reference string) {
	if err := c.Sessions.ForgiveCode(s, journal.Subject(id), factor, time.Now().Add(forgiveBudget)); err != nil {
		c.Logger.Warn("customer: a right code stays counted as an attempt", "reference", reference, "error", err)
	}
}

// answerFactorRefused answers a second factor that was not accepted. The other half of a double click may have used it at
// another node. Then only the outcome counts, and this node learns it by catching up with the leader.
func (c *Pages) answerFactorRefused(q *request, a *challenge, err error) {
	heard := errors.Is(err, session.ErrMalformed) || c.Bank.CatchUp(cluster.CatchUpMax)
	if p, ok, err := c.Bank.Payment(q.payment.ID); ok && !p.AwaitsConfirmation() {
		q.update(p, ok, err)
		c.redirectToStep(q, "result", "")
		return
	}
	var locked *session.LockedError
	switch {
	case errors.As(err, &locked):
		c.redirectLocked(q, "code", locked.Until)
	case errors.Is(err, session.ErrReplaced), errors.Is(err, session.ErrEnded):
		c.redirectToStep(q, "", "session")
	case errors.Is(err, session.ErrUnavailable):
		c.refuse(q, noLeader(), a.token)
	case (errors.Is(err, session.ErrUsed) || errors.Is(err, session.ErrPasskey)) && !heard: // for this or another payment
		c.refuse(q, noLeader(), a.token)
	default:
		why := refusedWhy(a.method, err)
		if why == "" || errors.Is(err, session.ErrCredential) {
			c.Logger.Error("customer: a second factor cannot be checked", "reference", edge.Reference(q.RequestCtx), "error", err)
		}
		if why == "" {
			why = "code-wrong"
		}
		c.redirect(q, q.at(a, "code", a.method, why))
	}
}

func (c *Pages) answerConfirmation(q *request, a *challenge, confirmed *cluster.Confirmed) {
	q.update(confirmed.Payment, confirmed.Payment.State != journal.StateNone, nil)
	switch confirmed.Verdict {
	case journal.Done:
		c.remember(q, q.session) // only with the factor that authorised the payment
		c.redirectToStep(q, "result", "")
	case journal.Attached, journal.Repeated:
		c.redirectToStep(q, "result", "")
	case journal.NoSession:
		c.redirectToStep(q, "", "session")
	case journal.ConsentDiffers:
		c.redirectToStep(q, "confirm", "consent-old")
	case journal.FactorUsed:
		c.answerFactorRefused(q, a, session.ErrUsed)
	case journal.FactorRefused:
		c.answerFactorRefused(q, a, session.ErrPasskey)
	case journal.TooMany: // other payments were confirmed since the page was shown; it now offers what is left
		c.redirect(q, q.at(a, "code", byDefault, "totp-max"))
	case journal.OverLimit: // that page says so, with the amounts
		c.redirect(q, q.at(a, "code", a.method, "over-limit"))
	case journal.Locked:
		until := confirmed.Access.Lanes[journal.LaneOneTimeCode].LastAttempt + journal.LockFor
		c.answerFactorRefused(q, a, &session.LockedError{Until: until.Time()})
	case journal.PartnerLocked: // this node may not have heard of the lock yet
		c.showLockedOut(q)
	case journal.StaleTerm:
		c.refuse(q, noLeader(), a.token)
	default: // usually the payment has moved on: it has expired, was cancelled or accepted, or belongs to another customer
		if p, ok, _ := c.Bank.Payment(q.payment.ID); ok && p.AwaitsConfirmation() && c.Bank.Now() < p.Expires && q.payment.Acceptance.At == 0 {
			c.Logger.Error("customer: the journal did not authorise", "verdict", confirmed.Verdict.String(), "payment", p.ID.String(), "reference", edge.Reference(q.RequestCtx))
			c.refuse(q, noLeader(), a.token)
			return
		}
		c.redirectToStep(q, "result", "")
	}
}

// remember makes the browser one of the customer's own devices.
func (c *Pages) remember(q *request, s *session.Session) {
	if device := c.Sessions.RememberDevice(s, q.Request.Header.Cookie(c.deviceCookie)); device != "" {
		c.setCookie(q.RequestCtx, c.deviceCookie, device, session.DeviceLifetime)
	}
}

// redirectOutcomeUnknown leads to the result page if it is not known whether a confirmation was recorded. The address contains the
// time, so that the page knows how long to wait.
func (c *Pages) redirectOutcomeUnknown(q *request) { c.redirect(q, q.resultSince(c.Bank.Now())) }

// resultSince returns the address of the result page for a confirmation that was sent at that time.
func (q *request) resultSince(sent journal.Millis) string {
	return q.step("result") + "&sent=" + strconv.FormatInt(int64(sent), 10)
}
