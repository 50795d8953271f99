package partner

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/money"
)

func (a *API) createMandate(ctx *fasthttp.RequestCtx, p *partner) {
	a.createWith(ctx, p, func(body []byte, now journal.Millis) (creation, error) {
		return readMandate(body, a.currencies, now, a.offset(now))
	})
}

// mandateProblem explains the refusals that only a mandate gets, and returns nil for other verdicts. These checks are
// left to the journal, which looks at the key first, so that a repeat gets its answer even if they would fail now.
func (a *API) mandateProblem(p *partner, c *creation, verdict journal.Verdict) *problemKind {
	record := journal.Partner{DebitMax: p.debitMax}
	most, today := record.DebitMaxIn(c.currency), journal.DayOf(a.bank.Now(), c.mandate.offset)
	switch {
	case verdict == journal.NotUpgraded:
		return problemUpgrading
	case verdict == journal.BadCommand && c.mandate.validTo < today:
		return problemFormat.withDetail(fmt.Sprintf("validTo: %s is in the past; by the bank's calendar it is %s", c.mandate.validTo, today))
	case verdict != journal.NotAllowed:
		return nil
	case len(p.debitMax) == 0:
		return problemNoMandates
	case most == 0:
		return problemNoMandates.withDetail(fmt.Sprintf("%s: this partner may not use mandates in %s; ask the bank to register a largest debit in it", maximumAmount.currency, c.currency))
	case c.minor > most:
		return problemFormat.withDetail(fmt.Sprintf("%s: %s is above this partner's largest debit, %s %s; lower it, or ask the bank for more",
			maximumAmount.amount, c.amount, c.currency, money.Format(most, c.currency)))
	}
	return nil // the partner's record has just changed
}

// writeMandateCreated answers a create. A repeat gets the present status.
func (a *API) writeMandateCreated(ctx *fasthttp.RequestCtx, result answer) {
	m := journal.Mandate{ID: result.payment}
	if !result.doubt {
		m.Status, m.Version = journal.MandateAwaiting, 1
	}
	if result.existed {
		present, ok, err := a.mandates.CurrentMandate(m.ID)
		if ok {
			m = a.presentMandate(present)
		}
		if err != nil {
			ctx.Response.Header.Set(headerWarning, warningStale)
		}
	}
	ctx.Response.Header.Set(fasthttp.HeaderLocation, pathMandates+"/"+m.ID.String())
	a.writeMandateStatus(ctx, &m)
}

// presentMandate returns a mandate with its expiry, if the last day is over and that is not recorded yet.
func (a *API) presentMandate(m journal.Mandate) journal.Mandate {
	if status := m.StatusAt(a.bank.Now()); status != m.Status {
		m.Status, m.Version, m.Changed = status, m.Version+1, m.End()
	}
	return m
}

// mandate returns the mandate in the request's path if it belongs to this partner, or one without a status if its
// create is in doubt. Otherwise it answers the request and reports false.
func (a *API) mandate(ctx *fasthttp.RequestCtx, p *partner, find func(journal.MandateID) (journal.Mandate, bool, error)) (journal.Mandate, bool) {
	id, ok := a.pathID(ctx, "id", problemNoMandate)
	if !ok {
		return journal.Mandate{}, false
	}
	m, ok, err := find(id)
	switch a.claim(ctx, p, id, ok && m.Partner == p.id, ok, err, problemNoMandate) {
	case claimed:
		return a.presentMandate(m), true
	case claimedInDoubt:
		return journal.Mandate{ID: id}, true
	}
	return journal.Mandate{}, false
}

func (a *API) mandateDetails(ctx *fasthttp.RequestCtx, p *partner) {
	m, ok := a.mandate(ctx, p, a.mandates.CurrentMandate)
	if !ok {
		return
	}
	switch m.Status {
	case 0:
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryInDoubt)
		a.writeMandateStatus(ctx, &m)
		return
	case journal.MandateAwaiting:
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryReceived)
	}
	writeJSON(ctx, a.appendMandate(make([]byte, 0, 2048), &m))
}

func (a *API) revoke(ctx *fasthttp.RequestCtx, p *partner) {
	m, ok := a.mandate(ctx, p, a.mandates.Mandate)
	if !ok {
		return
	}
	if m.Status == 0 || m.Status.Final() {
		a.writeRevoked(ctx, &m)
		return
	}
	cmd := &journal.Command{Body: &command.Command_RevokeMandate{RevokeMandate: &command.RevokeMandate{MandateId: m.ID[:], Partner: uint32(p.id)}}}
	res, err := a.submitNew(cmd)
	switch {
	case errors.Is(err, cluster.ErrUnknown):
		// The mandate may or may not be revoked, so neither 204 nor 503 would be true.
		ctx.SetStatusCode(fasthttp.StatusAccepted)
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryInDoubt)
		a.writeMandateStatus(ctx, &m)
	case err != nil:
		a.capacity(ctx, capacityWait)
	case res.Verdict == journal.Done, res.Verdict == journal.Repeated:
		ctx.SetStatusCode(fasthttp.StatusNoContent)
	case res.Verdict == journal.NotAllowed:
		a.problemDetail(ctx, problemState, "the mandate has just ended in another way; read its status")
	case res.Verdict == journal.NotFound:
		a.problem(ctx, problemNoMandate)
	default:
		a.logger.Warn("partner: the journal has refused a revocation", "mandate", m.ID.String(), "verdict", res.Verdict.String())
		a.capacity(ctx, capacityWait)
	}
}

// writeRevoked answers the revocation of a mandate that needs or allows none. A repeated revocation succeeds again.
func (a *API) writeRevoked(ctx *fasthttp.RequestCtx, m *journal.Mandate) {
	if m.Status == journal.MandateRevoked {
		ctx.SetStatusCode(fasthttp.StatusNoContent)
		return
	}
	a.problemDetail(ctx, problemState, "the mandate is "+mandateCode(m.Status)+"; only a mandate that is AWAU or AUTH can be revoked")
}

func mandateCode(s journal.MandateStatus) string {
	if s == 0 {
		return journal.StateInDoubt.Code()
	}
	return s.Code()
}

func (a *API) writeMandateStatus(ctx *fasthttp.RequestCtx, m *journal.Mandate) {
	writeJSON(ctx, a.appendMandateLinks(append(appendMandateStatus(make([]byte, 0, 512), m), ','), m))
}

// appendMandateStatus begins an object with a mandate's id and status.
func appendMandateStatus(b []byte, m *journal.Mandate) []byte {
	b = appendID(append(b, `{"mandateId":"`...), m.ID)
	b = append(append(b, `","status":"`...), mandateCode(m.Status)...)
	if m.EndedBy != journal.ByNobody {
		b = append(append(b, `","endedBy":"`...), m.EndedBy.String()...)
	}
	return strconv.AppendUint(append(b, `","version":`...), uint64(m.Version), 10)
}

// appendMandateLinks ends the object that appendMandateStatus has begun.
func (a *API) appendMandateLinks(b []byte, m *journal.Mandate) []byte {
	b = append(b, `"_links":{`...)
	switch m.Status {
	case journal.MandateAwaiting:
		b = a.appendRedirect(b, m.ID)
	case journal.MandateInForce:
		b = append(appendID(append(b, `"debits":{"href":"`+pathMandates+"/"...), m.ID), `/debits"},`...)
	}
	return append(appendID(append(b, `"self":{"href":"`+pathMandates+"/"...), m.ID), `"}}}`...)
}

// appendMandate appends a mandate with its terms. It shows nothing of the customer.
func (a *API) appendMandate(b []byte, m *journal.Mandate) []byte {
	b = appendCreditor(appendMandateStatus(b, m), m.CreditorAccount, m.CreditorName)
	if m.ValidFrom != 0 {
		b = appendJSON(append(b, `,"validFrom":`...), m.ValidFrom.String())
	}
	b = appendJSON(append(b, `,"validTo":`...), m.ValidTo.String())
	b = appendAmount(append(b, `,"maximumIndividualAmount":`...), m.DebitMax, m.Currency)
	b = append(b, `,"periodicLimits":[`...)
	now := a.bank.Now()
	for period := range journal.Period(journal.Periods) {
		if allowed, ok := m.Allowance(period, now); ok {
			b = append(appendLimit(b, m, period, allowed), ',')
		}
	}
	b[len(b)-1] = ']' // there is always a daily limit
	if m.Agreement != "" {
		b = appendJSON(append(b, `,"agreement":`...), m.Agreement)
	}
	authorised := m.Consented
	if m.Activation {
		b, authorised = append(b, `,"activation":"`+activationByCode+`"`...), m.Activated
	}
	if authorised != 0 {
		b = append(a.appendTime(append(b, `,"authorisedAt":"`...), authorised), '"')
	}
	return a.appendMandateLinks(a.appendTimes(b, m.Created, m.Changed), m)
}

// appendLimit appends a limit and, while the mandate is in force, what is left of it.
func appendLimit(b []byte, m *journal.Mandate, period journal.Period, allowed journal.Allowance) []byte {
	limit, alignment := m.Limits[period], "consent"
	if limit.Calendar {
		alignment = "calendar"
	}
	b = fmt.Appendf(b, `{"period":%q,"alignment":%q,"currency":%q,"amount":%q`, period, alignment, m.Currency, money.Format(limit.Minor, m.Currency))
	if m.Status == journal.MandateInForce {
		b = fmt.Appendf(b, `,"current":{"from":%q,"to":%q,"limit":%q,"remaining":%q}`,
			allowed.Start, min(allowed.Next-1, m.ValidTo), money.Format(allowed.Limit, m.Currency), money.Format(allowed.Left, m.Currency))
	}
	return append(b, '}')
}
