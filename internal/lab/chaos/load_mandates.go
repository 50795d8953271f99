package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
)

// The load's mandates allow about eight debits, so that most bursts meet the limit.
const (
	debitMax     = 50_00
	mandateLimit = 200_00
	burstSize    = 6
	roundsMax    = 4 // of debits, before the revocation
	roundPauseMs = 1500
)

// Who revokes a mandate.
const (
	byPartner = iota
	byOperator
	byCustomer
	revokers
)

func decimal(minor int64) string { return fmt.Sprintf("%d.%02d", minor/100, minor%100) }

// useMandate links an account, debits it, and usually revokes the mandate in the middle of a burst.
func (e *visit) useMandate() {
	var p *person
	select {
	case p = <-e.load.people:
	default:
		return
	}
	defer func() { e.load.people <- p }()
	activation := e.load.rng.IntN(2) == 0
	if e.debtor = p.who.Username; e.load.rng.IntN(3) == 0 {
		e.limit = generousLimit
	}
	if !e.createMandate(activation) {
		return
	}
	var both sync.WaitGroup
	if e.load.rng.IntN(4) == 0 {
		both.Go(func() { e.debit("early", 1) })
	}
	linked := e.consent(p)
	both.Wait()
	if linked && activation {
		e.activate(p.browser.ActivationCode)
	}
	if linked && e.limit == generousLimit { // together they are above the bank's limit
		e.burst("greedy", func(name string) { e.debit(name, debitMax) })
	}
	for round := e.load.rng.IntN(roundsMax); linked && round >= 0; round-- {
		e.debits(fmt.Sprint(round))
		if !harness.Sleep(e.ctx, time.Duration(e.load.rng.IntN(roundPauseMs))*time.Millisecond) {
			return
		}
	}
	if e.load.rng.IntN(5) > 0 {
		both.Go(func() { e.burst("racing", e.smallDebit) })
		e.revoke(p, linked)
		e.smallDebit("late")
		both.Wait()
	}
	e.readMandate()
}

func mandateTerms(limit int64, activation bool) *flow.Terms {
	return &flow.Terms{
		CreditorAccount: shopAccount, CreditorName: shopName, ValidTo: time.Now().AddDate(0, 1, 0).Format(time.DateOnly), Currency: "CNY",
		DebitMax: decimal(debitMax), Activation: activation,
		Limits: []flow.Limit{{Period: "day", Amount: decimal(limit)}, {Period: "week", Alignment: "consent", Amount: decimal(limit)}},
	}
}

func (e *visit) createMandate(activation bool) bool {
	e.limit = cmp.Or(e.limit, mandateLimit)
	terms := mandateTerms(e.limit, activation)
	for range patience {
		via := e.anyEndpoint()
		m, err := e.load.endpoints[via].partner.CreateMandate(terms, e.key)
		if e.load.expect(err); err == nil && m.Link != "" {
			e.id, e.link = m.MandateID, m.Link
			if activation {
				o := e.beginOnMandate(AskActivation, via)
				o.Return = 0
				e.load.note(o)
			}
			return true
		}
		if !harness.Sleep(e.ctx, retryPause) {
			break
		}
	}
	return false
}

// beginOnMandate returns an operation on the visit's mandate that is about to start, and has no answer yet.
func (e *visit) beginOnMandate(kind Kind, via int) Operation {
	o := e.begin(kind, via)
	o.Key, o.Parent, o.Return = "", e.id, Never
	return o
}

// consent reports whether the customer was led back to the merchant as a success.
func (e *visit) consent(p *person) bool {
	for range patience {
		o := e.beginOnMandate(Consent, p.home)
		told, err := p.browser.Consent(e.at(p.home))
		if err == nil && told == flow.ToldSettled {
			o.Return = 0
			e.load.note(o)
			e.load.linked.Add(1)
			return true
		}
		e.load.note(o)
		if err == nil && told != flow.ToldInDoubt { // after a lost answer, only the same session learns of its consent
			p.browser.Forget()
		}
		if !harness.Sleep(e.ctx, retryPause) {
			break
		}
	}
	return false
}

// debits makes one debit, a burst of them, or one that it then refunds.
func (e *visit) debits(name string) {
	// One in eleven is above the maximum.
	amount := func() int64 { return 1 + int64(e.load.rng.IntN(debitMax+debitMax/10)) }
	switch e.load.rng.IntN(4) {
	case 0:
		e.burst(name, func(name string) { e.debit(name, amount()) })
	case 1:
		if x := e.debit(name, amount()); x.last.Final() {
			x.visit.refunds(x.last.PaymentID, x.request.Minor, x.last.Status.Status == settled)
		}
	default:
		e.debit(name, amount())
	}
}

func (e *visit) burst(name string, do func(name string)) {
	var all sync.WaitGroup
	for i := range burstSize {
		all.Go(func() { do(fmt.Sprintf("%s.%d", name, i)) })
	}
	all.Wait()
}

func (e *visit) debit(name string, minor int64) *transfer {
	return e.transfer(name, Operation{Kind: Debit, Parent: e.id, Minor: minor, Max: debitMax, Limit: e.limit, Debtor: debtorNow(e.debtor)})
}

// smallDebit is seldom stopped by a limit, so only a revocation stands in its way.
func (e *visit) smallDebit(name string) { e.debit(name, 1) }

// refunds asks for three refunds of a final payment at once, which are often more than it, and then for the rest.
func (e *visit) refunds(original string, minor int64, paid bool) {
	o := Operation{Kind: Refund, Parent: original}
	if paid {
		o.Limit = minor
	}
	var all sync.WaitGroup
	var parts [3]*transfer
	for i := range parts {
		part := o
		part.Minor = 1 + int64(e.load.rng.IntN(int(minor*2/3+1)))
		all.Go(func() { parts[i] = e.transfer(fmt.Sprint("refund", i), part) })
	}
	all.Wait()
	o.Minor = minor
	for _, part := range parts {
		if part.last.Status.Status == settled {
			o.Minor -= part.request.Minor
		}
	}
	if o.Minor > 0 {
		e.transfer("rest", o)
	}
}

// revoke has the partner, an operator or the customer revoke the mandate.
func (e *visit) revoke(p *person, linked bool) {
	for range patience {
		via, who := e.anyEndpoint(), e.load.rng.IntN(revokers)
		if who == byCustomer && linked {
			via = p.home
		} else if who == byCustomer {
			who = byPartner
		}
		o := e.beginOnMandate(Revoke, via)
		var certain bool
		switch d := e.load.endpoints[via]; who {
		case byCustomer:
			certain = p.browser.Revoke(e.id) == nil
		case byOperator:
			certain = e.load.rig.operate(d.node, http.MethodPost, "/api/v1/mandates/"+e.id+"/revoke", ops.RevokeRequest{Reason: "chaos"}, new(ops.Change)) == nil
		default:
			var err error
			certain, err = d.partner.Revoke(e.id)
			e.load.expect(err)
		}
		if certain {
			o.Return = 0
			e.load.revoked[who].Add(1)
		}
		if e.load.note(o); certain || !harness.Sleep(e.ctx, retryPause) {
			return
		}
	}
}

func (e *visit) readMandate() {
	via := e.anyEndpoint()
	o := e.beginOnMandate(ReadMandate, via)
	m, err := e.load.endpoints[via].partner.Mandate(e.id)
	if e.load.expect(err); err == nil && !m.Stale {
		o.Status, o.Return = m.Status, 0
		e.load.note(o)
	}
}

// expect records an error answer that is neither a refusal nor a timeout: the load's requests are sound, so the bank has no reason for one.
func (l *load) expect(err error) {
	if problem := new(flow.Problem); errors.As(err, &problem) && !problem.Refused() && problem.HTTP != http.StatusRequestTimeout {
		l.complain(fmt.Errorf("%w: a sound request failed: %w", ErrFound, err))
	}
}

// complain records a broken promise that the history does not show.
func (l *load) complain(err error) {
	l.lock.Lock()
	defer l.lock.Unlock()
	if len(l.unexpected) < violationsKept {
		l.unexpected = append(l.unexpected, err)
	}
}

// untoldMandates returns an error if a consent, an activation or a revocation was confirmed, and no webhook has reported it or a later
// change (ToldOnceCommitted).
func untoldMandates(all []Operation, h *heard) error {
	h.lock.Lock()
	defer h.lock.Unlock()
	inactive := make(map[string]bool) // nobody is told of their consents
	for _, o := range all {
		last := h.mandates[o.Parent].MandateStatus
		if o.Kind == AskActivation {
			inactive[o.Parent] = true
		}
		authorised := o.Kind == Activate || o.Kind == Consent && !inactive[o.Parent]
		if o.Return != Never && (authorised && last == "" || o.Kind == Revoke && last != cancelled) {
			return fmt.Errorf("%w: no webhook has reported this about the mandate %s: %s", ErrFound, o.Parent, o)
		}
	}
	return nil
}
