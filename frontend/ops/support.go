package ops

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"unicode/utf8"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/edge"
	"netbank/frontend/ops/internal/api"
)

// caseOf explains a reference. To Config.Why, a request for consent is a payment, and a mandate that has outlived its
// request is nothing, so the kind is looked up here.
func (p *port) caseOf(reference string) (*Case, bool, error) {
	e, ok, err := p.Why(reference)
	if !ok && err != nil {
		return nil, false, err
	}
	c := &Case{Explained: e}
	if !ok {
		c.Explained = Explained{Reference: strings.ToLower(strings.TrimSpace(reference))}
	}
	number := cmp.Or(e.Payment, c.Reference)
	if len(e.Matches) == 1 {
		number, c.Matches = e.Matches[0], nil
	}
	p.addMatches(c)
	denial, err := p.findDenial(number)
	if err != nil {
		return nil, false, err
	}
	if denial != nil && !ok && denial.Kind == journal.CheckedPasskey.String() {
		c.Code, ok = "passkey-denied", true
	}
	if id, err := journal.ParsePaymentID(number); err == nil && p.Records != nil {
		switch payment, found, err := p.Records.Payment(id); {
		case found && payment.Kind != journal.KindMandate:
			p.addPayment(c, &payment)
		case !found && err != nil:
			if !ok {
				return nil, false, err
			}
			c.Stale = true // what the page said is known all the same
		default:
			if found, err = p.addMandate(c, id); !found && (!ok || err != nil || payment.Kind == journal.KindMandate) {
				return nil, false, err
			}
			ok = true
		}
	}
	c.Denial = denial
	c.MeaningPhrase = p.withLock(c, meaningOf(c))
	c.Meaning = c.MeaningPhrase.String()
	return c, ok, nil
}

// addMatches describes the payments that share a reference, so that the customer can say which one it is.
func (p *port) addMatches(c *Case) {
	for _, number := range c.Matches {
		if id, err := journal.ParsePaymentID(number); err == nil && p.Records != nil {
			if payment, found, _ := p.Records.Payment(id); found {
				c.Payments = append(c.Payments, matchOf(&payment))
			}
		}
	}
	p.markUncertain(c.Payments)
}

// ofPage reports whether a page's or an answer's reference was looked up, and not a number.
func ofPage(e *Explained) bool { return !e.Shown.IsZero() || e.Told != nil }

func (p *port) addPayment(c *Case, q *journal.Payment) {
	c.Kind, c.Receipt, c.Order, c.RRN = q.Kind.String(), q.Receipt, q.EndToEndID, q.Wire.RRN
	c.HostReference = q.HostReference
	if c.MandateID, c.Original = parentOf(q); c.MandateID != "" {
		c.Mandate, _ = p.findMandate(q.Parent) // the debit is explained without it, too
	}
	if q.Refunded > 0 {
		c.Refunded = api.AmountText(q.Refunded, q.Amount.Currency)
	}
}

// addMandate replaces all that the case says of a payment by the mandate. What a page said stays.
func (p *port) addMandate(c *Case, id journal.MandateID) (bool, error) {
	m, err := p.findMandate(id)
	if m == nil {
		return false, err
	}
	e := Explained{Reference: c.Reference, Code: c.Code, Shown: c.Shown, Told: c.Told, Stale: m.Stale, Tell: mandateWords[m.State]}
	if !ofPage(&e) {
		e.Code = mandateCode(m)
	}
	*c = Case{Explained: e, Kind: journal.KindMandate.String(), Mandate: m}
	return true, nil
}

// Elsewhere is the error of a look-up at another node than the one that has answered with the reference.
type Elsewhere struct {
	Reference string
	Node      journal.NodeID
	Operator  string // URL of its operator port; empty: not known
}

func (e *Elsewhere) Error() string { return e.Explain().String() }

// Explain implements phrase.Explainer.
func (e *Elsewhere) Explain() *phrase.Phrase {
	return phrase.New("error.elsewhere", "n", e.Node)
}

func (e *Elsewhere) remedy() *phrase.Phrase {
	if e.Operator == "" {
		return phrase.New("remedy.ask-that-node")
	}
	return phrase.New("remedy.why-there", "reference", e.Reference, "address", e.Operator)
}

// referenceRunesMax bounds a reference; a payment number has 36 characters.
const referenceRunesMax = 64

// support answers a look-up of a reference. Only this node knows those of its own requests, so it forwards nothing but a
// worker's search for a payment.
func (p *port) support(w http.ResponseWriter, r *http.Request) {
	e, wrong := p.explained(r, r.PathValue("reference"))
	switch refuse := func(w http.ResponseWriter, _ *http.Request) { fail(w, wrong) }; {
	case wrong == nil:
		answer(w, http.StatusOK, e)
	case wrong.Code == "no-journal" && p.Peers != nil:
		p.forwarding(route{}, refuse)(w, r)
	default:
		refuse(w, r)
	}
}

// explained looks up a reference, and logs the look-up.
func (p *port) explained(r *http.Request, reference string) (*Case, *problem) {
	if utf8.RuneCountInString(reference) > referenceRunesMax {
		return nil, api.Invalid("problem.long-reference", "max", referenceRunesMax)
	}
	c, ok, err := p.caseOf(reference)
	var elsewhere *Elsewhere
	switch {
	case errors.As(err, &elsewhere):
		p.audit(r, "why", "unknown")
		return nil, api.ProblemOf(http.StatusNotFound, "not-found", phrase.Of(err), elsewhere.remedy())
	case errors.As(err, new(*edge.MistypedError)):
		p.audit(r, "why", "unknown")
		return nil, api.Invalid("problem.mistyped", "error", err)
	case errors.Is(err, cluster.ErrWorker):
		return nil, p.noJournal("subject.reference")
	case !ok && err != nil:
		return nil, readFailed(err)
	case !ok:
		p.audit(r, "why", "unknown")
		return nil, p.unknownReference(reference)
	}
	if c.Payment == "" && c.Mandate != nil {
		p.audit(r, "why", "done", "mandate", c.Mandate.ID)
	} else {
		p.audit(r, "why", "done", "payment", c.Payment)
	}
	return c, nil
}

// unknownReference speaks of other nodes only at a worker, which does not know the other workers. A coordinator has named the
// node that has answered, if there is one.
func (p *port) unknownReference(reference string) *problem {
	unknown := api.NotFound("problem.unknown-reference")
	quoted, err := edge.ParseReference(reference)
	if err != nil || quoted.Payment != nil || !p.worker() {
		return unknown
	}
	return api.ProblemOf(unknown.Status, unknown.Code, unknown.DetailPhrase, phrase.New("remedy.ask-the-leader"))
}
