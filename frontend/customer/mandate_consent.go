package customer

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// findTerms looks up the mandate, if the link asks for the consent to one. If it returns false, it has answered the
// request.
func (c *Pages) findTerms(q *request) bool {
	if !q.linking() {
		return true
	}
	if c.mandateBank != nil {
		if m, ok, _ := c.mandateBank.Mandate(q.payment.ID); ok {
			m.Offset = c.offset() // as the consent will set it
			q.mandate = &m
			return true
		}
	}
	c.refuse(q, noLeader(), "")
	return false
}

// offset returns the bank's present UTC offset, which decides when a day begins.
func (c *Pages) offset() journal.UTCOffset {
	return journal.OffsetOf(c.Bank.TimeOf(c.Bank.Now()).In(c.Location))
}

// checkMandateLimit tells a customer who cannot have another mandate so, before a code is spent on it. If it returns false,
// it has answered the request.
func (c *Pages) checkMandateLimit(q *request) bool {
	if !q.linking() {
		return true
	}
	most := journal.DefaultLimits().MandatesOfOne
	if all, _ := c.mandateBank.MandatesOf(q.session.Customer); len(all) < most { // if in doubt, the journal decides
		return true
	}
	c.showMessage(q, fasthttp.StatusOK, messagePage{
		tone: "bad", page: "mandates-full", args: []string{"Max", strconv.Itoa(most)}, cancel: true, primary: c.toMandates(q),
	})
	return false
}

// consentToMandate checks the second factor and records the consent. It asks nothing of the core, so it needs no seat. Whether
// the mandate then awaits activation is for the journal to say.
func (c *Pages) consentToMandate(q *request, a *challenge) {
	deadline := time.Now().Add(ConfirmBudget)
	proof, err := c.verifyFactor(q, a, time.Now().Add(SubmitBudget))
	if err != nil {
		c.answerFactorRefused(q, a, err)
		return
	}
	if !c.passesRisk(q, a, proof.Factor) {
		return
	}
	result, err := c.Bank.Submit(&journal.Command{Body: &command.Command_ConsentMandate{ConsentMandate: &command.ConsentMandate{
		MandateId: a.consent.Payment[:], TermsHash: a.consent.Terms[:], DebtorAccount: a.consent.DebtorAccount, UtcOffsetS: int32(c.offset()),
		Customer: uint64(q.session.Customer), SessionEpoch: uint64(q.session.Epoch), SessionExpiresMs: int64(q.session.Expires()),
		Proof: proof.Command(), CodeDigest: journal.ActivationDigest(q.session.ActivationCode(a.consent.Payment)),
	}}}, deadline)
	switch {
	case err != nil && !cluster.NothingDone(err):
		if !errors.Is(err, cluster.ErrUnknown) {
			c.Logger.Error("customer: a consent ended in an unknown way", "mandate", q.payment.ID.String(), "reference", edge.Reference(q.RequestCtx), "error", err)
		}
		c.redirectOutcomeUnknown(q)
	case err != nil:
		c.refundAttempt(q, proof.Factor)
		c.refuse(q, refusalOf(err), a.token)
	case result.Verdict == journal.TooMany: // that page says so
		c.refundAttempt(q, proof.Factor)
		c.redirectToStep(q, "confirm", "")
	default:
		if leavesFactorUnused(result.Verdict) {
			c.refundAttempt(q, proof.Factor)
		}
		c.answerConfirmation(q, a, &cluster.Confirmed{Verdict: result.Verdict, Payment: result.Payment, Access: result.Access})
	}
}

// terms returns a mandate's limits and days in words, without what has been used: the merchant has the link too.
func (c *Pages) terms(q *request, m *journal.Mandate) []web.Row {
	at := m.Consented
	if at == 0 {
		at = c.Bank.Now()
	}
	var rows []web.Row
	for p := range journal.Period(journal.Periods) {
		first, ok := m.Allowance(p, at)
		if !ok {
			continue
		}
		limit, key := &m.Limits[p], "terms-from-first"
		if p == journal.PeriodDay {
			key = "terms-up-to"
		} else if limit.Calendar {
			key = "terms-" + p.String() + "-calendar"
		}
		rows = append(rows, web.Row{Term: c.text(q, "terms-"+p.String()), Text: c.text(q, key, "Limit", amountOf(q.locale, m, limit.Minor))})
		if first.Limit != limit.Minor {
			rows = append(rows, web.Row{
				Term: c.text(q, "terms-first-"+p.String()),
				Text: c.text(q, "terms-pro-rated", "Limit", amountOf(q.locale, m, first.Limit), "Last", min(first.Next-1, m.ValidTo).String()),
			})
		}
	}
	return append(rows,
		web.Row{Term: c.text(q, "terms-first"), Text: max(journal.DayOf(at, m.Offset), m.ValidFrom).String()},
		web.Row{Term: c.text(q, "terms-last"), Text: m.ValidTo.String()},
	)
}

// termsInShort returns the arguments of a message about a mandate.
func termsInShort(l web.Locale, m *journal.Mandate, partner, account string) []string {
	limit := func(minor int64) string {
		if l == web.Chinese { // a message has 70 characters
			return strings.TrimSuffix(amountOf(l, m, minor), ".00")
		}
		return amountOf(l, m, minor)
	}
	return []string{
		"Payee", m.CreditorName, "Partner", partner, "Account", mask(l, account), "Debit", limit(m.DebitMax),
		"Daily", limit(m.Limits[journal.PeriodDay].Minor), "Last", m.ValidTo.String(),
	}
}

func amountOf(l web.Locale, m *journal.Mandate, minor int64) string {
	return show(l, journal.Money{Minor: minor, Currency: m.Currency})
}
