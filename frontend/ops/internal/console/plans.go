package console

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"netbank/frontend/ops/internal/api"
)

type plansView struct {
	Problem     *api.Problem
	MayAct      bool
	Active      bool
	Activations []activationView
	Plans       []planView
	Notice      api.WaitingNotice
}

type activationView struct {
	api.Activation
	State      string
	MayApprove bool
}

type planView struct {
	api.ListedPlan
	Description string
	Changes     [][3]string // what, before, after
	Warnings    []string
}

// plansPage shows the contingency plans with what each would change, and their activations.
func (p *Console) plansPage(w http.ResponseWriter, r *http.Request) {
	var all api.Plans
	who, l := p.accountOf(r), p.locale(r)
	v := plansView{Problem: p.get(r, "/api/v1/plans", &all), MayAct: who.MayAct}
	if v.Problem == nil {
		v.Problem = p.get(r, "/api/v1/notice", &v.Notice)
	}
	v.Active = all.Active != nil
	for _, a := range all.Activations() {
		state := all.StateOf(&a)
		v.Activations = append(v.Activations, activationView{a, state, state == "proposed" && who.MayAct && a.Operator != who.Name})
	}
	for _, plan := range all.Plans {
		shown := planView{ListedPlan: plan, Description: plan.Plan.Description}
		if plan.Shipped {
			shown.Description = l.word("plans.shipped", plan.Plan.Name)
		}
		for _, c := range changesBetween(&all.Base, &plan.After) {
			shown.Changes = append(shown.Changes, [3]string{c.what(l), c.before(l), c.after(l)})
		}
		for _, warning := range planWarnings(&plan.Plan, &plan.After) {
			shown.Warnings = append(shown.Warnings, warning(l))
		}
		v.Plans = append(v.Plans, shown)
	}
	p.render(w, r, statusCode(v.Problem), "plans", &v)
}

// changesBetween lists the settings that differ.
func changesBetween(before *api.Settings, after *api.Settings) (all []beforeAfter) {
	compare := func(what localized, value func(*api.Settings) localized) {
		if l := (locale{language: english}); value(before)(l) != value(after)(l) {
			all = append(all, beforeAfter{what, value(before), value(after)})
		}
	}
	share := func(of float64) localized { return verbatim(fmt.Sprintf("%.3g%%", 100*of)) }
	for _, class := range closableClasses {
		name := localize("scale.class." + class)
		compare(name, func(s *api.Settings) localized {
			return localize(map[bool]string{true: "scale.closed", false: "scale.open"}[slices.Contains(s.Policy.Closed, class)])
		})
		compare(localize("plans.share", "class", name), func(s *api.Settings) localized { return share(s.Policy.Shares[class]) })
	}
	compare(localize("plans.redirect-share"), func(s *api.Settings) localized { return share(s.Policy.RedirectShare) })
	compare(localize("now.wait-max"), func(s *api.Settings) localized {
		if s.Policy.LineWaitMaxSeconds == 0 {
			return localize("plans.no-wait-max")
		}
		return localize("now.wait-seconds", "n", s.Policy.LineWaitMaxSeconds)
	})
	partners := slices.Sorted(maps.Keys(before.Policy.Weights))
	for _, partner := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(partners, maps.Keys(after.Policy.Weights))))) {
		compare(localize("plans.weight", "partner", partner),
			func(s *api.Settings) localized { return verbatim(fmt.Sprint(cmp.Or(s.Policy.Weights[partner], 1))) })
	}
	compare(localize("scale.level"), func(s *api.Settings) localized {
		return localize("scale.level-of", "level", localize("common.level."+s.Level), "n", s.Seats)
	})
	compare(localize("scale.workers"), func(s *api.Settings) localized { return verbatim(fmt.Sprint(s.Workers)) })
	compare(localize("plans.advice"), func(s *api.Settings) localized { return localize("plans.advice." + cmp.Or(s.Advice, "by-load")) })
	return all
}

func planWarnings(plan *api.Plan, after *api.Settings) (all []localized) {
	if slices.Contains(plan.Closed, "confirm") && slices.Contains(plan.Closed, "express") {
		all = append(all, localize("plans.outage"))
	}
	if plan.Workers > after.Workers {
		all = append(all, localize("plans.too-few-workers", "asked", plan.Workers, "n", after.Workers))
	}
	return all
}

// fieldDateTime is a browser's picker of date and time. Its value is in the bank's time zone.
const fieldDateTime fieldKind = "datetime-local"

// durationsOfADay are the choices for what lasts a day at most.
var durationsOfADay = []string{"30m", "1h", "2h", "4h", "8h", "24h"}

var (
	activationField = field{name: "activation", kind: fieldHidden}
	activateFields  = []field{
		{name: "plan", kind: fieldHidden},
		{name: "at", kind: fieldDateTime, optional: true},
		{name: "for", kind: fieldSelect, choices: durationsOfADay, initial: "2h"},
		approvalField,
	}
)

func planActivate(in *actionInput) (*actionPlan, *api.Problem) {
	var all api.Plans
	if wrong := in.get("/api/v1/plans", &all); wrong != nil {
		return nil, wrong
	}
	name, duration := in.Get("plan"), in.Get("for")
	chosen := all.Named(name)
	if chosen == nil {
		return nil, in.cannot("plans.unknown", "plan", name)
	}
	lasts, _ := time.ParseDuration(duration)
	request := api.ActivateRequest{Fence: all.Fence, ForSeconds: int64(lasts / time.Second), Approval: in.Has("approval")}
	plan := &actionPlan{
		path: "/api/v1/plans/" + url.PathEscape(name) + "/activate", command: []string{"plan", "activate", name, "--for", duration},
		body:    func(reason string) any { sent := request; sent.Reason = reason; return sent },
		subject: localize("plans.at-once", "plan", name, "duration", localize("field.for."+duration)),
		changes: changesBetween(&all.Base, &chosen.After), warnings: planWarnings(&chosen.Plan, &chosen.After), waits: request.Approval || all.Approval,
	}
	if in.Has("at") {
		at, err := time.ParseInLocation("2006-01-02T15:04", in.Get("at"), in.locale.zone)
		if err != nil {
			return nil, in.cannot("plans.bad-time", "value", in.Get("at"))
		}
		request.Start, plan.command = &at, append(plan.command, "--at", at.Format(time.RFC3339))
		plan.subject = localize("plans.later", "plan", name, "duration", localize("field.for."+duration), "time", in.locale.time(at))
	}
	if request.Approval {
		plan.command = append(plan.command, "--approval")
	}
	if a := all.Pending; a != nil {
		plan.warnings = append(plan.warnings, localize("actions.drops", "operator", operatorName(a.Operator)))
	}
	return plan, nil
}

// planOnActivation approves an activation or deactivates it.
func planOnActivation(verb string) func(*actionInput) (*actionPlan, *api.Problem) {
	return func(in *actionInput) (*actionPlan, *api.Problem) {
		var all api.Plans
		if wrong := in.get("/api/v1/plans", &all); wrong != nil {
			return nil, wrong
		}
		list, number := all.Activations(), in.Get("activation")
		i := slices.IndexFunc(list, func(a api.Activation) bool { return strconv.FormatUint(a.Number, 10) == number })
		if i < 0 {
			return nil, in.cannot("plans.gone")
		}
		a := &list[i]
		plan := &actionPlan{
			body: func(reason string) any { return api.ReasonRequest{Reason: reason} },
			subject: func(l locale) string {
				return l.text("plans.activation", "plan", a.Plan.Name, "start", l.time(a.Start),
					"end", l.time(a.End), "operator", operatorName(a.Operator)(l), "reason", a.Reason)
			},
		}
		state := all.StateOf(a)
		if verb == "approve" {
			plan.changes, plan.warnings = changesBetween(&all.Base, &a.After), planWarnings(&a.Plan, &a.After)
			return plan.approving(a.Request), nil
		}
		plan.path = "/api/v1/activations/" + number + "/deactivate"
		plan.command = []string{"plan", "deactivate", number}
		plan.changes = []beforeAfter{{verbatim(a.Plan.Name), localize("plans.state." + state), localize("plans.state.ended")}}
		if state == "active" {
			plan.changes = append(plan.changes, changesBetween(&a.After, &all.Base)...)
		}
		return plan, nil
	}
}
