package customer

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// TracesMax is how many pages this node remembers with what they said: the latest that told the customer something,
// with or without a payment. Each takes about 100 bytes.
const TracesMax = 65_536

// trace is what a page with a reference said.
type trace struct {
	at         journal.Millis
	page, text string // keys of its heading, if the whole page was about this, and of its sentence; empty if another page said it
	code       string // the reason, as a code: the gate's, or the page's name
	refusal    bool   // the code is one of RefusalCodes
	payment    journal.PaymentID
	kind       journal.Kind   // of the payment, which decides the words
	cause      *phrase.Phrase // see Explanation
}

// recordTrace remembers what a page said: a heading and a sentence, or only a sentence. It skips pages that raise no
// questions.
func (c *Pages) recordTrace(q *request, reference string, t trace) {
	if t.page == "home" || t.page == "signed-out" {
		return
	}
	if t.code == "" {
		t.code = t.page
	}
	t.at = c.Bank.Now()
	t.payment = cmp.Or(q.subject(), q.denial)
	t.kind = q.payment.Kind
	t.cause = q.cause
	c.traces.Add(reference, t)
}

// causeOf returns the cause of a refused return from the identity provider.
func causeOf(err error) *phrase.Phrase {
	var refusal phrase.Explainer
	if errors.As(err, &refusal) {
		return refusal.Explain()
	}
	return phrase.New("oidc.not-imported")
}

// Explanation explains a reference from a customer to the bank's support. It contains no account number.
type Explanation struct {
	Reference    string
	Code         string              // the reason, as a code, which is the same in metrics, logs, pages and the API
	Shown        time.Time           // when the request with this reference was answered; zero if this node has not answered it
	Told         map[string][]string // what that page said, by language; nil if the answer was no page, but led to one
	Payment      string              // the payment's number; empty if there was no payment, or if it is no longer known
	Partner      uint32
	Payee        string
	Amount       string
	State        string
	Status       string // the partner's code for the state
	Uncertain    bool   // it is not known whether the customer was charged
	ResponseCode string // of the core's last answer
	// The core's own last codes, if there is more to say than ResponseCode; see journal.Answers.
	DebitCode, InquiryCode, ReversalCode string
	Created                              time.Time
	Granted                              time.Time // when it was let into the core; zero if it was not
	Accepted                             time.Time // when its confirmation was accepted for a later booking; zero if it was not
	Changed                              time.Time
	Expires                              time.Time           // of a payment that is not granted
	Tell                                 map[string][]string // what to tell the customer about the payment as it is now, by language
	Stale                                bool                // Tell may be out of date: no leader confirms the state
	// Matches are the numbers of the payments and mandates that a page's reference leads to. If there are several, none is explained.
	Matches []string
	// Cause says why a sign-in at the identity provider was refused. It is nil except at the node that showed the page.
	Cause *phrase.Phrase
}

// Finder is the part of a node that finds the payment of a reference. The error is cluster.ErrWorker or
// cluster.ErrUnavailable.
type Finder interface {
	IDsOf(short journal.ShortID) ([]journal.PaymentID, error)
}

var _ Finder = (*cluster.Node)(nil)

// Why explains a payment's number, or the reference of a page. That of a payment's page is known wherever the Bank is a Finder
// with a journal. That of any other page is known only to the node that showed it. The sentences are those of the pages. Why
// returns false if this node does not know the reference. The error is an *edge.MistypedError, or means that nobody could be
// asked.
func (c *Pages) Why(reference string) (Explanation, bool, error) {
	if id, err := journal.ParsePaymentID(strings.TrimSpace(reference)); err == nil {
		e := Explanation{Reference: id.String()}
		known, err := c.explain(&e, id)
		return e, known, err
	}
	quoted, err := edge.ParseReference(reference)
	if mistyped := new(edge.MistypedError); errors.As(err, &mistyped) && !mistyped.Close {
		return Explanation{}, false, nil
	} else if err != nil {
		return Explanation{}, false, err
	}
	t, known := c.traces.Find(quoted.Text)
	var ids []journal.PaymentID
	if finder, ok := c.Bank.(Finder); ok && quoted.Payment != nil {
		ids, err = finder.IDsOf(quoted.Payment.ID)
	}
	switch {
	case !known && len(ids) == 0:
		return Explanation{}, false, err
	case !known:
		t = traceOf(quoted.Payment.Shown)
	case len(ids) == 0 && t.payment != journal.PaymentID{}:
		ids = append(ids, t.payment)
	}
	return c.explainPage(quoted.Text, &t, ids, known), true, nil
}

// explainPage says what a page said, and how its payment stands now.
func (c *Pages) explainPage(reference string, t *trace, ids []journal.PaymentID, remembered bool) Explanation {
	e := Explanation{Reference: reference, Shown: moment(t.at), Cause: t.cause}
	for _, id := range ids {
		e.Matches = append(e.Matches, id.String())
	}
	if len(ids) == 1 {
		if _, err := c.explain(&e, ids[0]); err != nil {
			e.Stale = true
		}
	}
	if len(ids) == 1 && !remembered {
		t.kind = journal.KindMandate // only a mandate outlives its payment
		if p, ok, _ := c.Bank.Payment(ids[0]); ok {
			t.kind = p.Kind
		}
	}
	if t.page != "" || t.text != "" {
		e.Told = c.translations(t.kind, t.page, t.text)
	}
	e.Code = cmp.Or(t.code, e.Code) // the reason for what the page said; the payment may have moved on
	return e
}

// explain adds the present state of a payment.
func (c *Pages) explain(e *Explanation, id journal.PaymentID) (bool, error) {
	p, ok, err := c.Bank.Payment(id)
	if !ok && err == nil && c.lostIDs().Has(id) {
		e.Status, e.Code, e.Uncertain = journal.StateInDoubt.Code(), journal.ReasonRestored.String(), true
		e.Tell = c.translations(journal.KindRedirect, verdictRestored.page, verdictRestored.text)
		return true, nil
	}
	if !ok {
		return false, err
	}
	e.Payment, e.Partner, e.Payee, e.Amount, e.Stale = id.String(), uint32(p.Partner), p.CreditorName, show(web.English, p.Amount), err != nil
	e.State, e.Status, e.ResponseCode, e.Code = p.State.String(), p.State.CodeWith(p.Reason), p.ResponseCode, p.Reason.String()
	e.DebitCode, e.InquiryCode, e.ReversalCode = p.Answers.Debit, p.Answers.Inquiry, p.Answers.Reversal
	e.Created, e.Granted, e.Changed = moment(p.Created), moment(p.Granted), moment(p.Changed)
	e.Accepted = moment(p.Acceptance.At)
	if e.Code == "" {
		e.Code = e.State
	}
	if p.State == journal.StateReceived {
		e.Expires = moment(p.Expires)
	}
	if p.AwaitsConfirmation() {
		e.Tell = c.translations(p.Kind, "why-received", "why-received-text")
		if c.Bank.LockedOut(p.Partner) {
			e.Tell = c.translations(p.Kind, "merchant-out", "merchant-out-text")
		} else if c.isQueued(&p) {
			e.Uncertain = true
			e.Tell = c.translations(p.Kind, "queued", "queued-text")
		} else if e.Stale && p.Kind == journal.KindRedirect { // invariant RefusedMeansNotCharged
			e.Tell = c.translations(p.Kind, "doubt", "doubt-text")
		}
		return true, nil
	}
	v := c.verdictOn(&p)
	if v.marked() {
		e.Code = v.page
	}
	e.Uncertain = v.short == "state-unknown" || v.marked() || p.InBacklog()
	if v.text == "" {
		v.text = v.page + "-text"
	}
	e.Tell = c.translations(p.Kind, v.page, v.text)
	return true, nil
}

// translations returns the heading and the sentence of a page in every language, without their arguments.
func (c *Pages) translations(kind journal.Kind, page, text string) map[string][]string {
	site := c.siteFor(kind)
	words := make(map[string][]string)
	for _, l := range []web.Locale{web.English, web.Chinese} {
		if page != "" {
			words[string(l)] = append(words[string(l)], site.Text(l, page+"-title"))
		}
		if text != "" {
			words[string(l)] = append(words[string(l)], site.Text(l, text))
		}
	}
	return words
}

func moment(at journal.Millis) time.Time {
	if at == 0 {
		return time.Time{}
	}
	return at.Time().UTC()
}
