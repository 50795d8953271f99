package console

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"netbank/frontend/ops/internal/api"
)

// attemptsPerPage is how many attempts to deliver webhooks the page of a partner shows at first.
const attemptsPerPage = 25

type partnersView struct {
	Problem *api.Problem
	api.PartnerList
}

func (p *Console) partnersPage(w http.ResponseWriter, r *http.Request) {
	var v partnersView
	v.Problem = p.get(r, "/api/v1/partners", &v.PartnerList)
	p.render(w, r, statusCode(v.Problem), "partners", &v)
}

type partnerView struct {
	Problem *api.Problem
	Partner *api.PartnerState
	Log     *api.WebhookLog
	ID      string // the payment or mandate that the log is limited to
	Failed  bool
	All     string // the address of the whole log; empty: it is shown
	MayAct  bool
}

func partnerCall(partner string) string { return "/api/v1/partners/" + url.PathEscape(partner) }

// partnerPage shows a partner and the log of its webhooks.
func (p *Console) partnerPage(w http.ResponseWriter, r *http.Request) {
	query, path := r.URL.Query(), partnerCall(r.PathValue("partner"))
	v := partnerView{ID: strings.TrimSpace(query.Get("id")), Failed: query.Has("failed"), MayAct: p.visitor(r).MayAct}
	if v.Problem = p.get(r, path, &v.Partner); v.Problem == nil {
		v.Problem = p.get(r, path+"/webhooks?"+url.Values{"id": {v.ID}, "failed": {strconv.FormatBool(v.Failed)}}.Encode(), &v.Log)
	}
	if v.Log != nil && len(v.Log.Attempts) > attemptsPerPage && !query.Has("all") {
		v.Log.Attempts, v.All = v.Log.Attempts[:attemptsPerPage], withParameter(r.URL, "all", "1")
	}
	p.render(w, r, statusCode(v.Problem), "partner", &v)
}

var partnerField = field{name: "partner", kind: fieldHidden}

// planWebhooks begins the plan of a change to the webhooks of a form's partner.
func planWebhooks(in *actionInput, verb string) (*actionPlan, *api.PartnerState, *api.Problem) {
	var partner api.PartnerState
	if wrong := in.get(partnerCall(in.Get("partner")), &partner); wrong != nil {
		return nil, nil, wrong
	}
	number := strconv.FormatUint(uint64(partner.ID), 10)
	plan := &actionPlan{
		path: partnerCall(number) + "/webhooks/" + verb, command: []string{"partners", verb, number},
		subject: localize("partners.subject", "n", number, "name", partner.Name),
	}
	if n := partner.Webhooks.Suppressed; n > 0 {
		plan.changes = append(plan.changes, beforeAfter{localize("partners.suppressed"), verbatim(strconv.Itoa(n)), verbatim("0")})
	}
	return plan, &partner, nil
}

func planResend(in *actionInput) (*actionPlan, *api.Problem) {
	plan, _, wrong := planWebhooks(in, "resend")
	if wrong != nil {
		return nil, wrong
	}
	id := in.Get("id")
	plan.command = append(plan.command, id)
	plan.body = func(reason string) any { return api.ResendRequest{ID: id, Reason: reason} }
	plan.changes = append(plan.changes,
		beforeAfter{localize("action.resend-webhook.what"), localize("action.resend-webhook.before"), localize("action.resend-webhook.after", "id", id)})
	return plan, nil
}

func planResume(in *actionInput) (*actionPlan, *api.Problem) {
	plan, partner, wrong := planWebhooks(in, "resume")
	if wrong != nil {
		return nil, wrong
	}
	if partner.Webhooks.Disabled {
		plan.changes = append(plan.changes, beforeAfter{localize("partners.webhooks"), localize("partners.off"), localize("partners.on")})
	}
	if plan.changes == nil {
		return nil, in.cannot("action.resume-webhooks.nothing")
	}
	plan.body = func(reason string) any { return api.ResumeRequest{Reason: reason} }
	return plan, nil
}
