package customer

import (
	"net/url"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// An accepted payment waits in the journal, so its customer may leave. Its pages go by the payment alone, and need no leader.

// receiptWait is journal.ReceiptWait as a duration.
const receiptWait = time.Duration(journal.ReceiptWait) * time.Millisecond

// acceptor is a Bank that can book a payment later.
type acceptor interface {
	Accept(cluster.Confirmation) (cluster.Confirmed, error)
}

var _ acceptor = (*cluster.Node)(nil)

// accept has a confirmation accepted, and waits a moment for the receipt. ended is false if nothing was done: the confirmation
// then waits for a seat, like any other.
func (c *Pages) accept(q *request, x cluster.Confirmation) (end confirmationEnd, ended bool) {
	bank, ok := c.Bank.(acceptor)
	if !ok || q.payment.BookBy == 0 {
		return end, false
	}
	confirmed, err := bank.Accept(x)
	if cluster.NothingDone(err) || err == nil && confirmed.Verdict == journal.Held {
		return end, false
	}
	if err == nil && confirmed.Verdict == journal.Done {
		c.awaitReceipt(&confirmed.Payment)
	}
	return c.endConfirmation(&x, confirmed, err, q.session, edge.Reference(q.RequestCtx)), true
}

// awaitReceipt follows an accepted payment until it ends, or for receiptWait.
func (c *Pages) awaitReceipt(p *journal.Payment) {
	defer c.held.Add(-1)
	if c.held.Add(1) > HeldMax {
		return
	}
	for deadline := time.Now().Add(receiptWait); !p.State.Final(); {
		now, ok, _ := c.Bank.Await(p.ID, p.Version, deadline)
		if !ok || now.Version <= p.Version {
			return
		}
		*p = now
	}
}

// showAccepted shows a payment in the backlog, on a page that turns into the receipt. The longer it has waited, the less often
// the page asks.
func (c *Pages) showAccepted(q *request) {
	t := messagePage{tone: "wait", page: "accepted", more: []string{"accepted-next"}, order: true, cancel: true, still: true}
	t.sentences = c.forecastSentences(q)
	if back := c.back(q); back != "" {
		t.primary = &web.Link{Href: back, Text: c.text(q, "back-to-merchant")}
	}
	// A node that is behind waits for this version, or it would ask for the confirmation again.
	again := with(q.step("result"), "seen", strconv.FormatUint(uint64(q.payment.Version), 10))
	if q.cancelUnknown() {
		again = with(again, "why", "cancel-unknown")
		t.more = append(t.more, "alert-cancel-unknown")
		t.why = whyOf("alert-cancel-unknown")
	}
	waited := c.Bank.Now() - q.payment.Acceptance.At
	t.pollAfter(int(min(max(waited/6000, queuePollSeconds), slowPollSeconds)), again)
	c.showMessage(q, fasthttp.StatusOK, t)
}

// stoppedShownAfter is how long the backlog must have stood before customers are told. Shorter stops are part of normal running.
const stoppedShownAfter = 10 * time.Second

// forecastSentences say how long accepted payments wait. Without a leader that is not known.
func (c *Pages) forecastSentences(q *request) []string {
	if refusal, _ := c.Bank.Refused(gate.Confirm); refusal.Reason == gate.NoLeader {
		return nil
	}
	line := c.Bank.Line()
	if line.Stopped >= stoppedShownAfter || line.Pauses(q.payment.Partner) {
		return []string{c.text(q, "accepted-stopped")}
	}
	wait := line.Forecast.Truncate(time.Minute) + time.Minute
	return []string{c.text(q, "accepted-forecast", "Wait", c.durationText(q, wait))}
}

// bookByRow says until when the payment may be booked. Every page that leads to its confirmation has it.
func (c *Pages) bookByRow(q *request) web.Row {
	return web.Row{Term: c.text(q, "book-by"), Text: c.text(q, "book-by-time", "Time", c.clock(q, q.payment.BookBy))}
}

// toCancel leads from the customer's list to the page of an accepted payment, which has the button that cancels it.
func (c *Pages) toCancel(q *request, id journal.PaymentID) *web.Link {
	address := "/pay/" + id.String() + "/result?s=" + url.QueryEscape(c.Sessions.LinkMAC(id))
	return &web.Link{Href: address, Text: c.text(q, "accepted-open")}
}

// isOthers reports whether somebody other than the signed-in customer has confirmed the payment.
func (q *request) isOthers() bool {
	p := &q.payment
	hasPayer := p.Customer != 0 || p.Acceptance.At != 0
	return q.session != nil && hasPayer && !q.isOwn(p)
}

// isOwn reports whether the signed-in customer has confirmed a payment.
func (q *request) isOwn(p *journal.Payment) bool {
	s := q.session
	return s != nil && (p.ConfirmedBy(s.Customer, s.Epoch) || p.AcceptedBy(s.Customer, s.Epoch))
}
