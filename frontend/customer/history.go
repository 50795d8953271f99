package customer

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/web"
)

// verdict is what pages say about the state of a payment. The result page and the list of payments use the same words.
// A received payment has one only while its confirmation is queued or accepted.
type verdict struct {
	tone  string // good, bad, wait or info
	page  string // the sentences are page-title and page-text
	text  string // key of the text, if it is not page-text
	short string // key of the short form: charged, not charged, or not yet known (invariant UnknownIsNotFailed)
}

func verdictOf(p *journal.Payment) verdict {
	if p.Reason == journal.ReasonRiskDenied { // also a request for consent, which is cancelled
		return verdict{tone: "bad", page: "rejected", text: "rejected-risk", short: "state-not-charged"}
	}
	switch p.State {
	case journal.StateSettled:
		if p.Kind == journal.KindDebit {
			return verdict{tone: "good", page: "settled", text: "settled-by-mandate", short: "state-charged"}
		}
		return verdict{tone: "good", page: "settled", short: "state-charged"}
	case journal.StateRejected:
		return verdict{tone: "bad", page: "rejected", text: rejection(p), short: "state-not-charged"}
	case journal.StateCancelled:
		if p.Reason == journal.ReasonRestored {
			v := verdictRestored
			if p.Kind == journal.KindMandate { // it has certainly ended
				v.page = "cancelled"
			}
			if p.Acceptance.At != 0 { // a restart can leave it in doubt too
				v.text = "restored-accepted"
			}
			return v
		}
		return verdict{tone: "info", page: "cancelled", short: "state-not-charged"}
	case journal.StateExpired:
		return verdict{tone: "bad", page: "expired", short: "state-not-charged"}
	case journal.StateReceived:
		if p.InBacklog() {
			return verdict{tone: "wait", page: "accepted", short: "state-accepted"}
		}
		return verdict{tone: "wait", page: "queued", short: "state-queued"}
	case journal.StateAuthorised:
		return verdict{tone: "wait", page: "processing", short: "state-unknown"}
	}
	return verdict{tone: "wait", page: "doubt", short: "state-unknown"}
}

// payments lists the customer's payments, debits and refunds, newest first. It does not need the core, so it also
// works when the core is down. A customer who does not know whether a payment was charged can then look here, instead
// of calling or paying again.
func (c *Pages) payments(q *request) {
	if !c.requireSession(q) {
		return
	}
	var before journal.PaymentID
	if given := q.QueryArgs().Peek("before"); len(given) > 0 {
		id, err := journal.ParsePaymentID(string(given))
		if err != nil {
			c.redirect(q, "/payments")
			return
		}
		before = id
	}
	page, granted, err := c.listPayments(q, before)
	q.stale = err != nil
	if err != nil && len(page) == 0 {
		c.showUnavailable(q, "payments-unseen", "/payments")
		return
	}
	view := web.Payments{
		Frame: c.frame(q, "payments-title"), Intro: c.text(q, "payments-text"), None: c.text(q, "payments-none"),
		Later: before == (journal.PaymentID{}),
	}
	for i := range page {
		p := &page[i]
		v := c.verdictOn(p)
		row := web.Payment{
			Href: "/payments/" + p.ID.String(), CreditorName: p.CreditorName, Partner: c.requestedBy(p.Partner, p.CreditorName), Amount: show(q.locale, p.Amount),
			OrderText: orderText(p), Number: referenceOf(p.ID, v.page, v.text),
			When: c.clock(q, cmp.Or(p.Granted, p.Acceptance.At, p.Created)), Tone: v.tone, State: c.siteFor(p.Kind).Text(q.locale, v.short),
		}
		switch p.Kind {
		case journal.KindDebit:
			row.Kind = c.text(q, "kind-debit")
		case journal.KindRefund:
			row.Kind, row.Amount = c.text(q, "kind-refund"), "+"+row.Amount
		}
		view.Rows = append(view.Rows, row)
	}
	if q.stale {
		view.Note = c.text(q, "payments-as-last-seen")
	} else if lost := c.lostIDs(); lost.To != 0 {
		view.Note = c.text(q, "payments-restored", "Time", c.clock(q, lost.From))
	}
	if granted == cluster.HistoryMax {
		view.Older = &web.Link{Href: "/payments?before=" + page[len(page)-1].ID.String(), Text: c.text(q, "payments-older")}
	}
	if before != (journal.PaymentID{}) {
		view.Newest = &web.Link{Href: "/payments", Text: c.text(q, "payments-newest")}
	}
	c.render(q, fasthttp.StatusOK, &view)
}

// listPayments returns a page of the customer's payments, and how many of them were granted. The first page begins with the
// queued ones. They are read first, so that one whose turn comes meanwhile is not missed.
func (c *Pages) listPayments(q *request, before journal.PaymentID) (page []journal.Payment, granted int, err error) {
	var queued []journal.Payment
	var unseen error
	if before == (journal.PaymentID{}) {
		queued, unseen = c.queuedOf(q)
	}
	page, err = c.Bank.PaymentsOf(q.session.Customer, before)
	queued = slices.DeleteFunc(queued, func(p journal.Payment) bool { return hasPayment(page, p.ID) })
	return append(queued, page...), len(page), cmp.Or(err, unseen)
}

func hasPayment(all []journal.Payment, id journal.PaymentID) bool {
	return slices.ContainsFunc(all, func(p journal.Payment) bool { return p.ID == id })
}

// payment shows one payment, in the same words as its result page.
func (c *Pages) payment(q *request) {
	if !c.requireSession(q) {
		return
	}
	given, _ := q.UserValue("payment").(string)
	id, err := journal.ParsePaymentID(given)
	if err != nil {
		c.showMessage(q, fasthttp.StatusNotFound, messagePage{tone: "bad", page: "not-yours", primary: c.toPayments(q)})
		return
	}
	p, ok, err := c.Bank.Payment(id)
	var queued []journal.Payment
	var unseen error
	if ok && p.AwaitsConfirmation() {
		queued, unseen = c.queuedOf(q)
		p, ok, err = c.Bank.Payment(id) // its turn may have come
	}
	waits := p.AwaitsConfirmation() && hasPayment(queued, id)
	switch {
	case !ok && err != nil, unseen != nil:
		c.showUnavailable(q, "payments-unseen", "/payments/"+id.String())
		return
	case !ok && c.showIfLost(q, given):
		return
	case !ok || p.Kind == journal.KindMandate || !waits && !q.isOwn(&p):
		// Only the customer who confirmed a payment may learn that it exists.
		c.showMessage(q, fasthttp.StatusNotFound, messagePage{tone: "bad", page: "not-yours", primary: c.toPayments(q)})
		return
	}
	q.payment, q.stale = p, err != nil
	v := c.verdictOn(&p)
	t := messagePage{tone: v.tone, page: v.page, text: v.text, order: true, primary: c.toPayments(q)}
	switch p.Kind {
	case journal.KindDebit:
		t.also = &web.Link{Href: mandatePath(p.Parent), Text: c.text(q, "debit-mandate")}
	case journal.KindRefund:
		t.also = &web.Link{Href: "/payments/" + p.Parent.String(), Text: c.text(q, "refund-original")}
	}
	if p.InBacklog() {
		t.also = t.primary
		t.primary = c.toCancel(q, id)
	} else if v.tone == "wait" {
		if !waits {
			t.more = []string{"doubt-keep"}
		}
		t.also = t.primary
		t.primary = &web.Link{Href: q.here(), Text: c.text(q, "look-again")}
	}
	c.showMessage(q, fasthttp.StatusOK, t)
}

func (c *Pages) toPayments(q *request) *web.Link {
	return &web.Link{Href: "/payments", Text: c.text(q, "payments-title")}
}

// unavailablePage returns the name of the page that customers without a payment's link get while the bank cannot show
// what they asked for, and a link to ask again. Some want to know whether they were charged, and must not read that
// they were not.
func (c *Pages) unavailablePage(q *request) (page string, again *web.Link) {
	page, again = "factors-unseen", &web.Link{Href: q.here(), Text: c.text(q, "look-again")}
	if strings.HasPrefix(string(q.Path()), "/payments") {
		page, again.Href = "payments-unseen", "/payments"
	}
	if strings.HasPrefix(string(q.Path()), "/mandates") {
		page, again.Href = "mandates-unseen", "/mandates"
	}
	return page, again
}

// showUnavailable says that something cannot be looked up at the moment, and offers a link to try again.
func (c *Pages) showUnavailable(q *request, page, again string) {
	c.countRefusal(q, CodeUnseen)
	after := c.retryAfterFault(q, c.retryAfter())
	q.Response.Header.Set("Retry-After", strconv.Itoa(after))
	t := messagePage{tone: "wait", page: page, code: CodeUnseen, primary: &web.Link{Href: again, Text: c.text(q, "look-again")}}
	if q.polls {
		t.pollAfter(after, q.same())
	}
	c.showMessage(q, fasthttp.StatusServiceUnavailable, t)
}

const clockLayout = "2006-01-02 15:04 MST"

// clock returns a time of the journal as pages show it.
func (c *Pages) clock(q *request, at journal.Millis) string {
	return c.at(q, at, clockLayout)
}
