package console

import (
	"net/url"
	"slices"

	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

// doubtful is a payment in doubt, with what the console's actions need to know about it.
type doubtful struct {
	api.Payment
	Proposal *api.Proposal // nil: none waits
}

func withProposals(d *api.InDoubt) []doubtful {
	all := make([]doubtful, len(d.Payments))
	for i, payment := range d.Payments {
		all[i].Payment = payment
		if j := slices.IndexFunc(d.Proposals, func(p api.Proposal) bool { return p.Payment == payment.ID }); j >= 0 {
			all[i].Proposal = &d.Proposals[j]
		}
	}
	return all
}

// askedPayment looks up the payment of a form. approval says that every decision needs a second operator.
func askedPayment(in *actionInput) (d *doubtful, approval bool, wrong *api.Problem) {
	var now api.InDoubt
	if wrong := in.get("/api/v1/in-doubt?payment="+url.QueryEscape(in.Get("payment")), &now); wrong != nil {
		return nil, false, wrong
	}
	if len(now.Payments) == 0 {
		return nil, false, in.cannot("action.resolve.not-in-doubt", "payment", in.Get("payment"))
	}
	return &withProposals(&now)[0], now.Approval, nil
}

// planDecision plans the request to end a payment, or its approval.
func (d *doubtful) planDecision(outcome string, approval bool) *actionPlan {
	ends, noun := journal.StateRejected, "payment"
	if outcome == api.OutcomePaid {
		ends = journal.StateSettled
	}
	if d.Kind == journal.KindRefund.String() {
		noun = "refund"
	}
	plan := &actionPlan{
		path: "/api/v1/payments/" + d.ID + "/resolve", command: []string{"payments", "resolve", d.ID, "--" + outcome},
		body: func(reason string) any {
			return api.ResolveRequest{Outcome: outcome, Reason: reason, Approval: approval}
		},
		subject: localize("action.resolve."+noun, "payment", d.ID, "amount", api.AmountText(d.Minor, d.Currency), "reference", d.RRN),
		changes: []beforeAfter{
			{localize("doubts.state"), localize("doubts.state." + d.State), localize("doubts.state." + ends.String())},
			{localize("action.resolve.partner"), verbatim(d.Status), verbatim(ends.Code())},
			{localize("action.resolve.customer"), localize("action.resolve.unknown"), localize("action.resolve." + noun + "." + outcome)},
		},
	}
	if approval {
		plan.command = append(plan.command, "--approval")
	}
	return plan
}

func planResolve(in *actionInput) (*actionPlan, *api.Problem) {
	d, always, wrong := askedPayment(in)
	if wrong != nil {
		return nil, wrong
	}
	plan := d.planDecision(in.Get("outcome"), in.Has("approval"))
	plan.waits = always || in.Has("approval")
	if d.Proposal != nil {
		plan.warnings = append(plan.warnings, localize("actions.drops", "operator", operatorName(d.Proposal.Operator)))
	}
	return plan, nil
}

func planApproveResolution(in *actionInput) (*actionPlan, *api.Problem) {
	d, _, wrong := askedPayment(in)
	switch {
	case wrong != nil:
		return nil, wrong
	case d.Proposal == nil:
		return nil, in.cannot("actions.nothing-waits")
	}
	plan := d.planDecision(d.Proposal.Outcome, false)
	plan.subject = localize("actions.two-sentences", "first", plan.subject,
		"second", localize("actions.asked-by", "operator", operatorName(d.Proposal.Operator), "reason", d.Proposal.Reason))
	return plan.approving(d.Proposal.Request), nil
}

func planCloseDisagreement(in *actionInput) (*actionPlan, *api.Problem) {
	var now api.Disagreements
	if wrong := in.get("/api/v1/disagreements", &now); wrong != nil {
		return nil, wrong
	}
	name, open, closed := in.Get("payment"), localize("doubts.open"), localize("doubts.closed")
	stands := in.Has("state-stands")
	plan := &actionPlan{
		path: "/api/v1/disagreements/" + url.PathEscape(name) + "/close", command: []string{"disagreements", "close", name},
		body: func(reason string) any { return api.CloseRequest{Reason: reason, StateStands: stands} },
	}
	if stands {
		plan.command = append(plan.command, "--state-stands")
	}
	if name == api.Unlisted && now.Unlisted > 0 {
		plan.changes = []beforeAfter{{localize("doubts.unlisted-count", "n", now.Unlisted), open, closed}}
		plan.warnings = []localized{localize("doubts.compare-all")}
		return plan, nil
	}
	for _, d := range now.Disagreements {
		if d.Payment == name {
			what := localize("action.close-disagreement.what", "state", localize("doubts.state."+d.State),
				"said", localized(func(l locale) string { return l.coreSaid(&d) }))
			plan.changes = append(plan.changes, beforeAfter{what, open, closed})
		}
	}
	if plan.changes == nil && stands && name != api.Unlisted { // the API knows whether an earlier closing has left a mark
		state := localize("action.close-disagreement.state")
		plan.changes = []beforeAfter{{state, localize("action.resolve.unknown"), localize("action.close-disagreement.stands")}}
	}
	if plan.changes == nil {
		return nil, in.cannot("action.close-disagreement.none", "payment", name)
	}
	plan.subject = localize("action.close-disagreement.subject", "payment", name)
	return plan, nil
}
