package customer

import (
	"slices"

	"netbank/cluster/journal"
	"netbank/frontend/web"
)

// headroomIn returns what the bank's limits allow in a currency, or nil if there are none.
func headroomIn(all []journal.Headroom, currency string) *journal.Headroom {
	if i := slices.IndexFunc(all, func(h journal.Headroom) bool { return h.Currency == currency }); i >= 0 {
		return &all[i]
	}
	return nil
}

// headroomArgs returns one of the bank's limits and what is left of it, as the arguments of a sentence.
func (c *Pages) headroomArgs(q *request, h *journal.Headroom, kind journal.LimitKind) []string {
	amount := func(minor int64) string { return show(q.locale, journal.Money{Minor: minor, Currency: h.Currency}) }
	return []string{"Limit", amount(h.Limits[kind]), "Left", amount(h.Left(kind, c.Bank.Now()))}
}

// overBankLimit returns the page for a payment above one of the bank's limits, or nil.
func (c *Pages) overBankLimit(q *request, all []journal.Headroom) *messagePage {
	h := headroomIn(all, q.payment.Amount.Currency)
	if h == nil {
		return nil
	}
	kind, over := h.Exceeded(journal.KindRedirect, q.payment.Amount.Minor, c.Bank.Now())
	if !over {
		return nil
	}
	t := &messagePage{page: "bank-limit", args: c.headroomArgs(q, h, kind), more: []string{"bank-limit-next"}, still: true}
	if kind == journal.LimitDay {
		t.text = "bank-limit-day"
	}
	return t
}

// limitsOnDebits returns the sentences about the bank's limits for a consent, whose terms may promise more.
func (c *Pages) limitsOnDebits(q *request, all []journal.Headroom) (sentences []string) {
	h := headroomIn(all, q.payment.Amount.Currency)
	if h == nil {
		return nil
	}
	if h.Limits[journal.LimitPayment] < q.payment.Amount.Minor {
		sentences = append(sentences, c.text(q, "consent-bank-payment", c.headroomArgs(q, h, journal.LimitPayment)...))
	}
	lower := journal.LimitMandateDay
	if h.Limits[journal.LimitDay] < h.Limits[lower] {
		lower = journal.LimitDay
	}
	if h.Limits[lower] != journal.NoLimit {
		sentences = append(sentences, c.text(q, "consent-bank-day", c.headroomArgs(q, h, lower)...))
	}
	return sentences
}

// bankLimitRows returns the bank's limits for the Security page.
func (c *Pages) bankLimitRows(q *request, all []journal.Headroom) (rows []web.Row) {
	keys := [journal.LimitKinds]struct{ term, text string }{
		journal.LimitPayment:    {"bank-limits-payment", "terms-up-to"},
		journal.LimitDay:        {"bank-limits-day", "terms-left-today"},
		journal.LimitMandateDay: {"bank-limits-mandate-day", "terms-left-today"},
	}
	for i := range all {
		for kind, key := range keys {
			if h := &all[i]; h.Limits[kind] != journal.NoLimit {
				rows = append(rows, web.Row{Term: c.text(q, key.term), Text: c.text(q, key.text, c.headroomArgs(q, h, journal.LimitKind(kind))...)})
			}
		}
	}
	return rows
}
