package ops

import (
	"net/http"
	"slices"
	"strconv"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

func (p *port) planRoutes() []route {
	return []route{
		{pattern: "GET /api/v1/plans", handle: p.plans, token: true},
		{pattern: "POST /api/v1/plans", handle: p.putPlan, token: true},
		{pattern: "POST /api/v1/plans/{plan}/delete", handle: p.deletePlan, token: true},
		{pattern: "POST /api/v1/plans/{plan}/activate", handle: p.activatePlan, token: true},
		{pattern: "POST /api/v1/activations/{activation}/approve", handle: p.approvePlan, token: true},
		{pattern: "POST /api/v1/activations/{activation}/deactivate", handle: p.deactivatePlan, token: true},
	}
}

var (
	errPlansChanged = api.Refuse("problem.plans-changed")
	errNoActivation = api.NotFound("problem.no-activation")
	errPlansFull    = api.Refuse("problem.plans-full", "max", journal.PlansMax)
	errScheduleFull = api.Refuse("problem.schedule-full", "max", journal.ActivationsMax)
)

func errNoPlan(name string) *problem {
	return api.NotFound("problem.no-plan", "value", api.Quote(name))
}

func (p *port) putPlan(w http.ResponseWriter, r *http.Request) {
	var in PlanRequest
	if !body(w, r, &in) || !p.requirePlans(w) {
		return
	}
	plan, err := storedPlan(&in.Plan, func(partner uint32) bool {
		_, exists := p.Bank.Partner(journal.PartnerID(partner))
		return exists
	})
	if err != nil {
		failWith(w, err)
		return
	}
	p.perform(w, r, action{
		name: journal.VerbPlanPut, reason: in.Reason, attributes: []any{"plan", plan.Name}, selfAudited: true, concurrent: true, idempotent: true,
		preview: func(*Members) (sentences, error) {
			s, first := p.Plans.Schedule(), phrase.New("effect.plan-stored", "plan", plan.Name)
			if slices.ContainsFunc(knownPlans(s), isNamed(plan.Name)) {
				first = phrase.New("effect.plan-replaced", "plan", plan.Name)
			}
			if len(s.Plans) >= journal.PlansMax && !slices.ContainsFunc(s.Plans, isNamed(plan.Name)) {
				return nil, errPlansFull
			}
			return append(sentences{first}, p.effectOf(&plan)...), nil
		},
		command:  &journal.Command{Body: &command.Command_PutPlan{PutPlan: &command.PutPlan{Plan: plan.Message(), Reason: in.Reason, Operator: caller(r)}}},
		refusals: refusals{journal.TooMany: errPlansFull},
	})
}

func (p *port) effectOf(plan *journal.Plan) sentences {
	base, after := p.settingsUnder(nil), p.settingsUnder(&journal.Activation{Plan: *plan})
	return p.planEffect(plan, &base, &after)
}

// namedPlan returns the plan of the request's path, or answers that there is none.
func (p *port) namedPlan(w http.ResponseWriter, r *http.Request) (journal.Plan, bool) {
	all, name := knownPlans(p.Plans.Schedule()), r.PathValue("plan")
	if i := slices.IndexFunc(all, isNamed(name)); i >= 0 {
		return all[i], true
	}
	failWith(w, errNoPlan(name))
	return journal.Plan{}, false
}

func (p *port) deletePlan(w http.ResponseWriter, r *http.Request) {
	var in ReasonRequest
	if !body(w, r, &in) || !p.requirePlans(w) {
		return
	}
	plan, ok := p.namedPlan(w, r)
	if !ok {
		return
	}
	p.perform(w, r, action{
		name: journal.VerbPlanDelete, reason: in.Reason, attributes: []any{"plan", plan.Name}, selfAudited: true, concurrent: true,
		preview: func(*Members) (sentences, error) {
			switch {
			case !slices.ContainsFunc(p.Plans.Schedule().Plans, isNamed(plan.Name)):
				return nil, api.Refuse("problem.shipped-plan", "plan", plan.Name)
			case slices.ContainsFunc(shippedPlans(), isNamed(plan.Name)):
				return sentences{phrase.New("effect.plan-shipped", "plan", plan.Name)}, nil
			}
			return sentences{phrase.New("effect.plan-deleted", "plan", plan.Name)}, nil
		},
		command:  &journal.Command{Body: &command.Command_PutPlan{PutPlan: &command.PutPlan{Plan: plan.Message(), Drop: true, Reason: in.Reason, Operator: caller(r)}}},
		refusals: refusals{journal.NotFound: errNoPlan(plan.Name)},
	})
}

// activationPeriod returns when a requested activation starts and ends.
func activationPeriod(in *ActivateRequest, now journal.Millis) (start, end journal.Millis, err error) {
	const secondsMax, slack = int64(journal.PlanForMax / 1000), 60_000
	if start = now; in.Start != nil {
		start = journal.MillisOf(*in.Start)
	}
	switch {
	case in.ForSeconds < 1 || in.ForSeconds > secondsMax:
		return 0, 0, api.Invalid("problem.plan-duration", "n", in.ForSeconds, "max", secondsMax)
	case start < now-slack || start > now+journal.AheadMax:
		return 0, 0, api.Invalid("problem.plan-start", "time", *in.Start)
	}
	start = max(start, now)
	return start, start + journal.Millis(in.ForSeconds*1000), nil
}

func (p *port) activatePlan(w http.ResponseWriter, r *http.Request) {
	var in ActivateRequest
	if !body(w, r, &in) || !p.requirePlans(w) {
		return
	}
	plan, ok := p.namedPlan(w, r)
	if !ok {
		return
	}
	start, end, err := activationPeriod(&in, p.Bank.Now())
	if err != nil {
		failWith(w, err)
		return
	}
	put := &command.ActivatePlan{
		Plan: plan.Message(), Fence: in.Fence, StartMs: int64(start), EndMs: int64(end), Reason: in.Reason, Operator: caller(r), Approval: in.Approval || p.Levers.Approval(),
	}
	p.perform(w, r, action{
		name: "plan-activate", reason: in.Reason, subject: journal.VerbPlan, selfAudited: true, concurrent: true,
		attributes: []any{"plan", plan.Name, "start", stamp(timeOf(start)), "end", stamp(timeOf(end)), "approval", put.Approval},
		preview:    func(*Members) (sentences, error) { return p.previewActivation(&plan, put) },
		command:    &journal.Command{Body: &command.Command_ActivatePlan{ActivatePlan: put}},
		refusals:   refusals{journal.NotAllowed: errPlansChanged, journal.Exists: errPlansChanged, journal.TooMany: errScheduleFull},
	})
}

func (p *port) previewActivation(plan *journal.Plan, put *command.ActivatePlan) (sentences, error) {
	s, start, end := p.Plans.Schedule(), journal.Millis(put.StartMs), journal.Millis(put.EndMs)
	switch other := s.Overlapping(start, end); {
	case put.Fence != s.Fence:
		return nil, errPlansChanged
	case other != nil:
		return nil, api.Refuse("problem.plan-overlaps", "plan", other.Plan.Name, "start", timeOf(other.Start), "end", timeOf(other.End), "number", other.Number)
	case len(s.Activations) >= journal.ActivationsMax:
		return nil, errScheduleFull
	}
	effect := append(p.effectOf(plan), activeText(plan, start, end))
	for i := range s.Campaigns {
		if c := &s.Campaigns[i]; plan.Outage() && c.Start() < end && start < c.End {
			effect = append(effect, phrase.Warning(phrase.New("effect.plan-campaign",
				"partner", c.Partner, "name", api.Quote(c.Name), "id", c.ID, "start", timeOf(c.Start()), "end", timeOf(c.End))))
		}
	}
	if a := &s.Pending; a.Number > 0 {
		effect = append(effect, phrase.New("effect.plan-drops", "operator", a.Operator, "plan", a.Plan.Name, "reason", a.Reason))
	}
	if put.Approval {
		effect = append(effect, p.planProposal(put.Operator)...)
	}
	return effect, nil
}

func activeText(plan *journal.Plan, start, end journal.Millis) *phrase.Phrase {
	return phrase.New("effect.plan-active", "plan", plan.Name, "start", timeOf(start), "end", timeOf(end))
}

// activationRequest reads a request about the activation in its path, or answers that there is none.
func (p *port) activationRequest(w http.ResponseWriter, r *http.Request) (a journal.Activation, reason string, ok bool) {
	var in ReasonRequest
	if !body(w, r, &in) || !p.requirePlans(w) {
		return a, "", false
	}
	s := p.Plans.Schedule()
	for _, a := range append(slices.Clone(s.Activations), s.Pending) {
		if a.Number > 0 && strconv.FormatUint(a.Number, 10) == r.PathValue("activation") {
			return a, in.Reason, true
		}
	}
	failWith(w, errNoActivation)
	return a, "", false
}

func (p *port) approvePlan(w http.ResponseWriter, r *http.Request) {
	a, reason, ok := p.activationRequest(w, r)
	if !ok {
		return
	}
	p.perform(w, r, action{
		name: "plan-approve", reason: reason, attributes: []any{"plan", a.Plan.Name, "number", a.Number}, selfAudited: true, concurrent: true,
		preview: func(*Members) (sentences, error) {
			if p.Plans.Schedule().Pending.Number != a.Number {
				return nil, api.Refuse("problem.activation-not-waiting", "number", a.Number)
			}
			if err := p.checkApprover(r, a.Operator, a.At); err != nil {
				return nil, err
			}
			asked := phrase.New("effect.approved", "operator", a.Operator, "reason", a.Reason)
			return append(sentences{asked, activeText(&a.Plan, max(a.Start, p.Bank.Now()), a.End)}, p.effectOf(&a.Plan)...), nil
		},
		command:  &journal.Command{Body: &command.Command_ApprovePlan{ApprovePlan: &command.ApprovePlan{Number: a.Number, Operator: caller(r)}}},
		refusals: refusals{journal.NotFound: errNoActivation, journal.NotAllowed: errOwnRequest},
	})
}

func (p *port) deactivatePlan(w http.ResponseWriter, r *http.Request) {
	a, reason, ok := p.activationRequest(w, r)
	if !ok {
		return
	}
	effect := sentences{phrase.New("effect.plan-called-off", "plan", a.Plan.Name, "time", timeOf(a.Start))}
	if active := p.Plans.Schedule().Active(); active != nil && active.Number == a.Number {
		before, after := p.settingsUnder(active), p.settingsUnder(nil)
		effect = append(sentences{phrase.New("effect.plan-ends", "plan", a.Plan.Name)}, differences(&before, &after)...)
	}
	p.perform(w, r, action{
		name: journal.VerbPlanEnd, reason: reason, attributes: []any{"plan", a.Plan.Name, "number", a.Number}, selfAudited: true, concurrent: true,
		preview:  says(effect...),
		command:  &journal.Command{Body: &command.Command_DeactivatePlan{DeactivatePlan: &command.DeactivatePlan{Number: a.Number, Reason: reason, Operator: caller(r)}}},
		refusals: refusals{journal.NotFound: errNoActivation},
	})
}
