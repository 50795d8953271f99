package customer

import (
	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// marks is the part of a Bank that knows where the journal may be wrong. No cache of payments holds these answers.
type marks interface {
	Disputed(id journal.PaymentID) bool
	LostIDs() journal.Span
}

var _ marks = (*cluster.Node)(nil)

// The verdicts on payments about which the journal may be wrong.
var (
	verdictDisputed     = verdict{tone: "wait", page: "disputed", short: "state-unknown"}
	verdictContradicted = verdict{tone: "info", page: "contradicted", short: "state-contradicted"}
	verdictRestored     = verdict{tone: "wait", page: "restored", text: "cancelled-restored", short: "state-unknown"}
)

// verdictOn is verdictOf, unless a disagreement about the payment is open, or has left it contradicted.
func (c *Pages) verdictOn(p *journal.Payment) verdict {
	if c.disputed(p) {
		return verdictDisputed
	}
	if p.Contradicted {
		return verdictContradicted
	}
	return verdictOf(p)
}

// marked reports whether the verdict takes the place of the one that the payment's state gives.
func (v verdict) marked() bool { return v == verdictDisputed || v == verdictContradicted }

func (c *Pages) disputed(p *journal.Payment) bool {
	bank, ok := c.Bank.(marks)
	return ok && p.State.Final() && bank.Disputed(p.ID)
}

// lostIDs returns when the ids were made that a restore may have lost.
func (c *Pages) lostIDs() journal.Span {
	if bank, ok := c.Bank.(marks); ok {
		return bank.LostIDs()
	}
	return journal.Span{}
}

// showIfLost answers a request for an unknown payment if a restore may have lost it, and reports whether it did. It needs no
// genuine link, because the key of the link may be lost too, and the page tells nothing about the payment.
func (c *Pages) showIfLost(q *request, number string) bool {
	id, err := journal.ParsePaymentID(number)
	if err != nil || !c.lostIDs().Has(id) {
		return false
	}
	v, keep := verdictRestored, c.text(q, "restored-number", "Number", id.String())
	c.showMessage(q, fasthttp.StatusOK, messagePage{tone: v.tone, page: v.page, text: v.text, sentences: []string{keep}})
	return true
}
