package customer

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/money"
	"netbank/frontend/web"
	"netbank/session"
)

// limitAction is the address of the form for a daily limit.
const limitAction = "/security/limit"

// limitPage returns the address of the Security page that says something about the limit in a currency.
func limitPage(why, currency string) string {
	return with(with("/security", "why", why), "currency", currency)
}

// limitKey returns the key of a sentence about a limit that is raised, or its counterpart for one that is removed.
func limitKey(key string, change *session.Change) string {
	if change.Limit.Remove {
		return key + "-removed"
	}
	return key
}

// limitIn returns the limit in a currency, or nil.
func limitIn(limits []journal.DailyLimit, currency string) *journal.DailyLimit {
	if i := slices.IndexFunc(limits, func(l journal.DailyLimit) bool { return l.Currency == currency }); i >= 0 {
		return &limits[i]
	}
	return nil
}

// isInForce reports whether the limits are already as the customer wants them.
func isInForce(want *session.NewLimit, limits []journal.DailyLimit) bool {
	limit := limitIn(limits, want.Currency)
	if limit == nil {
		return want.Remove
	}
	return !want.Remove && limit.Minor == want.Minor
}

// limitable returns the currencies in which the customer can pay or has a limit, those of the accounts first.
func (q *request) limitable(limits []journal.DailyLimit) (currencies []string) {
	add := func(currency string) {
		if _, ok := money.Exponent(currency); ok && !slices.Contains(currencies, currency) {
			currencies = append(currencies, currency)
		}
	}
	for _, a := range q.session.Accounts {
		add(a.Currency)
	}
	for _, l := range limits {
		add(l.Currency)
	}
	return currencies
}

// limitArgs returns a limit and what is left of it today, as the arguments of a sentence.
func (c *Pages) limitArgs(q *request, l *journal.DailyLimit) []string {
	return []string{"Limit", show(q.locale, l.Money), "Left", c.leftOf(q, l)}
}

func (c *Pages) leftOf(q *request, l *journal.DailyLimit) string {
	return show(q.locale, journal.Money{Minor: l.Left(c.Bank.Now()), Currency: l.Currency})
}

// addLimits adds the daily limits to the Security page. What it says about a change comes from the journal, and not from
// the address.
func (c *Pages) addLimits(q *request, view *web.Security) {
	why, about := string(q.QueryArgs().Peek("why")), string(q.QueryArgs().Peek("currency"))
	current := why != "limit-changed" || c.Bank.CatchUp(cluster.CatchUpMax) // another node may have made the change
	have, err := c.Sessions.Factors(q.session)
	if err != nil || !current {
		if view.Alert == "" {
			c.setAlert(q, &view.Frame, "limit-unseen")
		}
		return
	}
	view.BankLimits = c.bankLimitRows(q, have.Headroom)
	zone := showZone(q.locale, c.Bank.TimeOf(c.Bank.Now()).In(c.Location))
	for _, currency := range q.limitable(have.DailyLimits) {
		number := func(minor int64) string { return strings.TrimPrefix(money.Show(minor, currency), currency+"\u00a0") }
		args := []string{"Currency", currency, "Example", number(500_000), "Max", number(money.MinorMax), "Zone", zone}
		shown, done := web.DailyLimit{Currency: currency, Action: limitAction, Hint: c.text(q, "limit-hint", args...)}, c.text(q, "limit-removed", args...)
		if l := limitIn(have.DailyLimits, currency); l != nil {
			shown.Rows = []web.Row{{Term: c.text(q, "limit-term"), Text: show(q.locale, l.Money)}, {Term: c.text(q, "limit-left"), Text: c.leftOf(q, l)}}
			done = c.text(q, "limit-set", c.limitArgs(q, l)...)
		}
		view.Limits = append(view.Limits, shown)
		switch {
		case currency != about:
		case why == "limit-changed":
			view.Done = done
		case why == "limit-amount", why == "limit-later":
			c.setAlert(q, &view.Frame, "alert-"+why, args...)
			view.Faulty = "limit-" + currency
			c.noteShown(q, &view.Frame, trace{text: "alert-" + why, code: why})
		}
	}
}

// changeLimit sets or lowers a limit at once. To raise or remove it, it leads to the page that asks for a second factor.
func (c *Pages) changeLimit(q *request) {
	if !c.requireSession(q) || !c.checkCSRF(q) {
		return
	}
	have, _ := c.Sessions.Factors(q.session) // after an error, the accounts' currencies remain
	want := session.NewLimit{Money: journal.Money{Currency: trimmed(q.RequestCtx, "currency")}, Remove: q.PostArgs().Has("remove"), Offset: c.offset()}
	if !slices.Contains(q.limitable(have.DailyLimits), want.Currency) {
		c.redirect(q, "/security")
		return
	}
	if !want.Remove {
		var err error
		if want.Minor, err = money.ParseTyped(trimmed(q.RequestCtx, "amount"), want.Currency); err != nil {
			c.redirect(q, limitPage("limit-amount", want.Currency))
			return
		}
	}
	switch err := c.Sessions.SetDailyLimit(q.session, want, time.Now().Add(SubmitBudget)); {
	case err == nil:
		c.redirect(q, limitPage("limit-changed", want.Currency))
	case errors.Is(err, session.ErrRaises):
		c.begin(q, session.Change{Kind: session.PutDailyLimit, Limit: want})
	case errors.Is(err, session.ErrEnded):
		c.redirectToStep(q, "", "session")
	default:
		c.redirect(q, limitPage("limit-later", want.Currency))
	}
}

// overOwnLimit returns the page for a payment above what is left of the customer's own limit, or nil.
func (c *Pages) overOwnLimit(q *request, limits []journal.DailyLimit) *messagePage {
	limit := limitIn(limits, q.payment.Amount.Currency)
	if limit == nil || q.payment.Amount.Minor <= limit.Left(c.Bank.Now()) {
		return nil
	}
	return &messagePage{
		page: "over-limit", args: c.limitArgs(q, limit), more: []string{"over-limit-next"},
		primary: &web.Link{Href: "/security#limit", Text: c.text(q, "over-limit-go")},
	}
}

// checkLimits tells a customer early that a payment is above a limit. The bank's come first, because raising the own one would
// not help. Only the journal enforces them. If it returns false, it has answered the request.
func (c *Pages) checkLimits(q *request, have *session.Factors) bool {
	t := cmp.Or(c.overBankLimit(q, have.Headroom), c.overOwnLimit(q, have.DailyLimits))
	if t == nil || q.linking() {
		return true
	}
	// This very payment may have used up the limit, from another tab (invariant RefusedMeansNotCharged).
	outcome := "cancelled-text"
	if c.paying.any(q.payment.ID) || !c.Bank.Unconfirmed(q.payment.ID, q.session.Customer) {
		outcome, q.unsure = "unavailable-unsure", true
	}
	if q.update(c.Bank.Payment(q.payment.ID)); !q.payment.AwaitsConfirmation() {
		c.redirectToStep(q, "result", "")
		return false
	}
	t.tone, t.more, t.order, t.cancel = "bad", append([]string{outcome}, t.more...), true, true
	c.showMessage(q, fasthttp.StatusOK, *t)
	return false
}
