package shop

import (
	"cmp"
	"net/http"

	"netbank/frontend/money"
)

// orderPage shows how an order's payment stands, and what the visitor can do next.
type orderPage struct {
	frame
	Tone     tone
	Status   string // the bank's code
	Text     string
	Item     string
	Amount   string
	Facts    []term
	Notified bool

	Confirm    string // the bank's page, while the payment waits there
	Waiting    bool   // the page loads again by itself
	Retry      bool
	Cancel     bool // the payment waits in the bank's backlog
	Relink     bool
	NetBanking bool // offered only if it is certain that nothing was charged

	Refunds    []refundRow
	Refundable string // for people; empty if nothing is left
	Typed      string // the content of the field for a refund's amount
	Alert      string
}

type refundRow struct {
	Status, Amount, State, Why string
	Tone                       tone
}

func (s *Shop) showOrder(q *request, number string) {
	o := s.findOrder(q, number)
	if o == nil {
		return
	}
	for _, p := range append([]*payment{&o.payment}, o.refunds...) {
		if !s.advance(q.visitor, p) {
			break // the visitor waits for one timeout at most
		}
	}
	s.renderOrder(q, http.StatusOK, o, "")
}

// renderOrder shows an order. alert says what was wrong with a request for a refund.
func (s *Shop) renderOrder(q *request, status int, o *order, alert string) {
	lang := q.lang
	state, tone := s.summary(&o.payment)
	page := orderPage{
		frame: s.frame(q, lang.say("order-"+state), o.path()), Tone: tone, Status: o.state.Status, Item: o.item.id, Amount: q.lang.show(o.minor), Notified: o.notified,
		Text: cmp.Or(why(lang, &o.payment), lang.say("order-"+state+"-text")),
		Facts: []term{
			{Name: lang.say("item"), Value: lang.say(o.item.id)}, {Name: lang.say("way"), Value: lang.say(o.way())}, {Name: lang.say("order-number"), Value: o.key},
		},
		Alert: alert, Waiting: state == "waiting" || state == "confirmed", Retry: o.refused == refusedBusy, Cancel: state == "confirmed", NetBanking: o.failed(),
	}
	if o.id != "" {
		page.Facts = append(page.Facts, term{Name: lang.say("payment-number"), Value: o.id})
	}
	if o.state.Status == received {
		page.Confirm = lang.at(o.confirm)
	}
	s.describeLink(q, o, &page)
	s.describeRefunds(q, o, &page)
	if page.Waiting && q.Method == http.MethodGet {
		q.w.Header().Set("Refresh", "3")
	}
	render(s, q, status, "order", page)
}

// describeLink adds what is left of the limits after a debit, or how its link has ended.
func (s *Shop) describeLink(q *request, o *order, page *orderPage) {
	if o.link == nil || o.open() {
		return
	}
	if s.refreshLink(o.link) && o.link.live() {
		page.Facts = append(page.Facts, whatIsLeft(q.lang, o.link)...)
	}
	if o.state.Reason == "mandate-not-in-force" {
		if how := howEnded(q.lang, o.link); how != "" {
			page.Text = q.lang.say("link-gone", how)
		}
		page.Relink = q.visitor.link.Status != inForce || q.visitor.link == o.link
	}
}

func (s *Shop) describeRefunds(q *request, o *order, page *orderPage) {
	for _, r := range o.refunds {
		state, tone := s.summary(r)
		row := refundRow{Status: r.state.Status, Amount: q.lang.show(r.minor), State: q.lang.say("refund-" + state), Tone: tone}
		if r.failed() {
			row.Why = cmp.Or(q.lang.say("refund-"+r.state.Reason), q.lang.say("refund-"+string(r.refused)), q.lang.say("refund-other"))
		}
		page.Refunds = append(page.Refunds, row)
		page.Waiting = page.Waiting || state == "waiting"
	}
	switch refunded := o.refunded(); {
	case refunded == o.minor:
		page.Title = q.lang.say("order-refunded")
	case refunded > 0:
		page.Title = q.lang.say("order-part-refunded")
	}
	if left := o.refundable(); left > 0 {
		page.Refundable, page.Typed = q.lang.show(left), money.Format(left, currency)
	}
	if page.Alert != "" {
		page.Typed = q.PostFormValue("amount")
	}
}

// summary returns a payment's state in one word, which ends the names of its texts.
func (s *Shop) summary(p *payment) (string, tone) {
	switch {
	case p.state.Status == settled:
		return "paid", good
	case p.state.Status == received:
		return "unconfirmed", info
	case p.state.Status == accepted:
		return "confirmed", wait
	case p.failed() && p.state.Status == cancelled:
		return "cancelled", info
	case p.failed():
		return "failed", bad
	case !p.open() || s.abandoned(p):
		return "unknown", wait
	}
	return "waiting", wait
}

// why explains a payment that has failed. It returns nothing for a reason that the shop does not know.
func why(lang language, p *payment) string {
	if !p.failed() {
		return ""
	}
	return cmp.Or(lang.say(string(p.refused)), lang.say("reason-"+p.state.Reason))
}

func (o *order) way() string {
	if o.link != nil {
		return "way-one-click"
	}
	return "way-net-banking"
}
