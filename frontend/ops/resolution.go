package ops

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

func (p *port) paymentRoutes() []route {
	return []route{
		{pattern: "GET /api/v1/payments", handle: p.payments, token: true, long: true},
		{pattern: "GET /api/v1/in-doubt", handle: p.inDoubt, token: true},
		{pattern: "POST /api/v1/payments/{payment}/resolve", handle: p.resolve, token: true},
		{pattern: "POST /api/v1/payments/{payment}/approve", handle: p.approveResolution, token: true},
	}
}

// appendProposals appends the waiting decisions, with the numbers of their requests.
func (p *port) appendProposals(to []Proposal, waiting []journal.Proposal) []Proposal {
	if len(waiting) == 0 {
		return to
	}
	numbers := p.requestNumbers()
	for _, w := range waiting {
		id := w.Payment.String()
		to = append(to, Proposal{Payment: id, Outcome: outcomeWord(w.Paid), Expires: timeOf(w.Expires), Operator: w.Operator, Reason: w.Reason, Request: numbers[id]})
	}
	return to
}

func outcomeWord(paid bool) string {
	if paid {
		return OutcomePaid
	}
	return OutcomeNotCharged
}

// decision is a request to end a payment, with the payment as it stands.
type decision struct {
	ResolveRequest
	payment journal.Payment
}

func (d *decision) paid() bool { return d.Outcome == OutcomePaid }

// decisionOf reads a request. If it returns false, the request has been answered.
func (p *port) decisionOf(w http.ResponseWriter, r *http.Request) (d decision, ok bool) {
	if !body(w, r, &d.ResolveRequest) {
		return d, false
	}
	id, err := journal.ParsePaymentID(r.PathValue("payment"))
	switch {
	case err != nil:
		failWith(w, api.Invalid("problem.payment-id", "value", api.Quote(r.PathValue("payment"))))
		return d, false
	case d.Mandate+d.Customer+d.Account != "":
		failWith(w, lostRefusals[journal.ConsentDiffers])
		return d, false
	case d.Outcome != OutcomePaid && d.Outcome != OutcomeNotCharged:
		failWith(w, api.Invalid("problem.outcome", "value", api.Quote(d.Outcome)))
		return d, false
	}
	if err := p.catchUp(); err != nil {
		failWith(w, err)
		return d, false
	}
	switch d.payment, ok, err = p.Records.Payment(id); {
	case err != nil:
		fail(w, readFailed(err))
	case !ok || d.payment.Kind == journal.KindMandate:
		ok = false
		fail(w, api.NotFound("problem.no-payment", "id", id.String()))
	}
	return d, ok && err == nil
}

// resolve ends a payment in doubt by an operator's decision, or proposes that to a second operator.
func (p *port) resolve(w http.ResponseWriter, r *http.Request) {
	if p.isLeftInDoubt(r.PathValue("payment")) {
		p.resolveLost(w, r)
		return
	}
	d, ok := p.decisionOf(w, r)
	if !ok {
		return
	}
	id := d.payment.ID
	d.Approval = d.Approval || p.Levers != nil && p.Levers.Approval()
	p.perform(w, r, action{
		name: journal.VerbResolve, reason: d.Reason, standalone: true, selfAudited: true, attributes: []any{"payment", id.String(), "decision", d.Outcome, "approval", d.Approval},
		subject: id.String(),
		preview: func(*Members) (sentences, error) {
			effect, err := d.preview()
			if earlier := p.proposal(id); earlier != nil {
				effect = append(effect, phrase.New("effect.resolve-drops", "operator", earlier.Operator,
					"outcome", phrase.Word("word.outcome", earlier.Outcome()), "reason", earlier.Reason))
			}
			if d.Approval {
				effect = append(effect, p.planProposal(caller(r))...)
			}
			return effect, err
		},
		do: func(context.Context, *Change) error {
			return p.decide(&d, &journal.Command{Body: &command.Command_Resolve{Resolve: &command.Resolve{
				PaymentId: id[:], Version: d.payment.Version, Paid: d.paid(), Reason: d.Reason, Operator: caller(r), Approval: d.Approval,
			}}})
		},
	})
}

// approveResolution is the second operator's part. The outcome is named again, so that nobody approves another decision
// than the one that they have checked.
func (p *port) approveResolution(w http.ResponseWriter, r *http.Request) {
	d, ok := p.decisionOf(w, r)
	if !ok {
		return
	}
	id := d.payment.ID
	p.perform(w, r, action{
		name: "resolve-approve", reason: d.Reason, standalone: true, selfAudited: true, attributes: []any{"payment", id.String(), "decision", d.Outcome},
		preview: func(*Members) (sentences, error) {
			effect, err := d.preview()
			switch waiting := p.proposal(id); {
			case err != nil:
				return nil, err
			case waiting == nil:
				return nil, errNoProposal
			case waiting.Paid != d.paid():
				return nil, api.Refuse("problem.other-outcome", "operator", waiting.Operator,
					"outcome", phrase.Word("word.outcome", waiting.Outcome()), "reason", waiting.Reason)
			default:
				err := p.checkApprover(r, waiting.Operator, waiting.Expires-journal.DefaultLimits().WishPending)
				return append(sentences{phrase.New("effect.approved", "operator", waiting.Operator, "reason", waiting.Reason)}, effect...), err
			}
		},
		do: func(context.Context, *Change) error {
			return p.decide(&d, &journal.Command{Body: &command.Command_ApproveResolution{ApproveResolution: &command.ApproveResolution{
				PaymentId: id[:], Version: d.payment.Version, Paid: d.paid(), Operator: caller(r),
			}}})
		},
	})
}

var errNoProposal = api.Refuse("problem.no-proposal")

func (p *port) proposal(id journal.PaymentID) *journal.Proposal {
	all := p.Records.Proposals()
	if i := slices.IndexFunc(all, func(p journal.Proposal) bool { return p.Payment == id }); i >= 0 {
		return &all[i]
	}
	return nil
}

// decide commits a decision or its approval.
func (p *port) decide(d *decision, cmd *journal.Command) error {
	result, err := p.submit(cmd, refusals{
		journal.NotFound: errNoProposal,
		journal.TooMany:  api.Refuse("problem.proposals-full", "max", journal.DefaultLimits().Proposals),
	})
	switch now := &result.Payment; {
	case !errors.Is(err, unexpectedVerdict(result.Verdict)):
		return err
	case !now.State.Resolvable():
		return notResolvable(now)
	case now.Version != d.payment.Version:
		return api.Refuse("problem.payment-changed", "state", phrase.Word("word.state", now.State.String()))
	}
	return errOwnRequest
}

func notResolvable(p *journal.Payment) error {
	remedy := phrase.New("remedy.outcome-stands")
	switch {
	case p.InBacklog():
		return api.Refuse("problem.in-backlog", "time", timeOf(p.BookBy))
	case p.State == journal.StateReceived:
		remedy = phrase.New("remedy.not-confirmed")
	case p.State == journal.StateAuthorised:
		remedy = phrase.New("remedy.under-way")
	}
	return api.Refuse("problem.not-resolvable", "state", phrase.Word("word.state", p.State.String()), "advice", remedy)
}

// preview describes the effect of the decision, or returns why it is refused.
func (d *decision) preview() (sentences, error) {
	p := &d.payment
	if !p.State.Resolvable() {
		return nil, notResolvable(p)
	}
	decided := "payment." + d.Outcome
	if p.Kind == journal.KindRefund {
		decided = "refund." + d.Outcome
	}
	effect := sentences{
		phrase.New("decision-about."+p.Kind.String(), "payment", p.ID, "amount", api.AmountText(p.Amount.Minor, p.Amount.Currency),
			"reference", p.Wire.RRN, "time", timeOf(p.Granted), "state", phrase.Word("word.state", p.State.String())),
		phrase.Word("decision", decided),
	}
	if p.State == journal.StateReversing {
		effect = append(effect, phrase.Warning(phrase.Word("decision-reversing", decided)))
	}
	if p.Reason == journal.ReasonCoreDiffers {
		effect = append(effect, phrase.Warning(phrase.New("effect.core-differs")))
	}
	return append(effect, phrase.New("effect.core-may-contradict")), nil
}
