package customer

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// Codes of refusals that do not come from the gate.
const (
	CodeRate     = "rate"     // one payment's link, or one customer, comes too often
	CodeBusy     = "busy"     // more sign-ins than there is time to check passwords for
	CodeAddress  = "address"  // too many wrong sign-ins from one address
	CodeUnseen   = "unseen"   // nobody can look up what was asked for
	CodeCapacity = "capacity" // this node handles too many requests at once
	// CodeUnchecked means that the risk engine is silent, and that the request may not pass without it.
	CodeUnchecked = "unchecked"
	// codeLineTooLong means that the turn in line would leave no time to pay.
	codeLineTooLong = "line-too-long"
)

// RefusalCodes returns all reasons for which a page refuses something, each as a code. The same code appears in
// metrics, in the log, at the foot of the page and in what `netbank why` says about the page's reference.
// docs/runbook.md has a line for each.
func RefusalCodes() []string {
	codes := []string{CodeRate, CodeBusy, CodeAddress, CodeUnseen, CodeCapacity, CodeUnchecked, codeLineTooLong}
	for r := gate.Reason(1); r < gate.Reasons; r++ {
		codes = append(codes, r.String())
	}
	return codes
}

// refusedMetric counts refusals by their codes.
var refusedMetric = prometheus.CounterOpts{
	Name: "netbank_pages_refused_total", Help: "Requests of customers, and of balances for their pages, that were refused before any work was done for them, by the code that the page shows.",
}

// countRefusal counts a refused request. The log names the request's reference. Often the page that tells the customer of
// the refusal is another one, to which this request leads, so what the logged reference stands for is remembered here.
func (c *Pages) countRefusal(q *request, code string) {
	q.refused = code
	c.countInStatistics(q, code)
	if c.refused.Add(q.RequestCtx, code) {
		c.traces.Add(edge.Reference(q.RequestCtx), trace{at: c.Bank.Now(), code: code, payment: q.payment.ID})
	}
}

// noteLastRefusal shows on a page with a password field why the last try was refused, if it was. The code appears next to
// the reference, so that the bank's support can find it.
func (c *Pages) noteLastRefusal(q *request, f *web.Frame, page string) {
	code, alert := "", ""
	switch why := string(q.QueryArgs().Peek("why")); why {
	case "address":
		code, alert = CodeAddress, why
	case "sign-in-busy":
		code, alert = CodeBusy, why
	case "away", "password-busy":
		code, alert = c.refused.Code(string(q.QueryArgs().Peek("reason"))), why
	}
	if code == "" {
		return
	}
	c.noteRefusal(q, f, page, "alert-"+alert, code)
}

// noteRefusal shows on a page the code of something that was refused, and remembers it for questions about the
// reference.
func (c *Pages) noteRefusal(q *request, f *web.Frame, page, text, code string) {
	c.noteShown(q, f, trace{page: page, text: text, code: code, refusal: true})
}

// noLeader returns the refusal for the time when nothing can be written to the journal.
func noLeader() cluster.Refusal {
	return cluster.Refusal{Reason: gate.NoLeader, RetryAfter: 2 * time.Second}
}

// refusalOf returns the refusal for an error of the node after which it is certain that nothing was done.
func refusalOf(err error) cluster.Refusal {
	refusal := noLeader()
	if errors.Is(err, cluster.ErrOverloaded) {
		refusal.Reason = gate.QueueFull
	}
	return refusal
}
