package shop

import (
	"cmp"
	"net/http"
)

// frontPage has the goods, the link and the visitor's orders.
type frontPage struct {
	frame
	Advice adviceView
	Items  []itemView
	Link   linkView
	Orders []orderRow
}

type itemView struct {
	ID, Price string
	TooDear   bool // for one debit
}

type linkView struct {
	Status            string // the bank's code; empty if there has been no link
	Awaiting, InForce bool
	Ended             string // how
	Stale             bool
	Terms             []term
}

type term struct{ Name, Value, Note string }

type orderRow struct {
	Path, Item, Amount, Way, State string
	Tone                           tone
}

func (s *Shop) front(q *request) {
	current := s.refreshLink(q.visitor.link)
	page := frontPage{frame: s.frame(q, q.lang.say("front"), "/"), Link: viewLink(q.lang, q.visitor.link)}
	page.Link.Stale = !current && q.visitor.link.live()
	page.Advice = viewAdvice(q.lang, s.capacity(), page.Link.InForce)
	for _, it := range catalogue {
		page.Items = append(page.Items, itemView{it.id, q.lang.show(it.minor), it.minor > debitMaxMinor})
	}
	for _, o := range q.visitor.orders {
		state, tone := s.summary(&o.payment)
		row := orderRow{o.path(), q.lang.say(o.item.id), q.lang.show(o.minor), q.lang.say(o.way()), q.lang.say("state-" + state), tone}
		if refunded := o.refunded(); refunded > 0 {
			row.State = q.lang.say("state-refunded", q.lang.show(refunded))
		}
		page.Orders = append(page.Orders, row)
	}
	render(s, q, http.StatusOK, "front", page)
}

func viewLink(lang language, l *link) (v linkView) {
	if l != nil {
		v = linkView{Status: l.Status, Awaiting: l.Status == awaiting, InForce: l.Status == inForce, Ended: howEnded(lang, l)}
	}
	if !v.InForce {
		return v
	}
	v.Terms = whatIsLeft(lang, l)
	if l.ValidTo != "" {
		v.Terms = append(v.Terms, term{Name: lang.say("term-debit"), Value: lang.showDecimal(l.DebitMax.Amount)}, term{Name: lang.say("term-last"), Value: l.ValidTo})
	}
	return v
}

// Offer says what linking an account allows.
func (p frontPage) Offer() string {
	return p.T("link-offer", p.Lang.show(debitMaxMinor), p.Lang.show(dayMaxMinor), p.Lang.show(monthMaxMinor))
}

func whatIsLeft(lang language, l *link) (terms []term) {
	for _, limit := range l.Limits {
		if now := limit.Current; now.Remaining != "" {
			terms = append(terms, term{lang.say("term-" + limit.Period), lang.showDecimal(now.Remaining), lang.say("of-"+limit.Period, lang.showDecimal(now.Limit), now.To)})
		}
	}
	return terms
}

// howEnded returns nothing for a link that has not ended.
func howEnded(lang language, l *link) string {
	switch l.Status {
	case declined:
		return lang.say("link-declined")
	case expired:
		return lang.say("link-expired")
	case revoked:
		return cmp.Or(lang.say("link-revoked-"+l.EndedBy), lang.say("link-revoked"))
	}
	return ""
}
