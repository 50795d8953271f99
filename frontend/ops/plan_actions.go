package ops

import (
	"context"
	"net/http"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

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

// activationPeriod returns when a requested activation of a plan starts and ends. If it would begin while the same plan is in force,
// it prolongs that: it starts where the plan would end. It does the same after any plan whose printed end is typed as the start.
func activationPeriod(in *ActivateRequest, plan *journal.Plan, s *journal.Schedule, now journal.Millis) (start, end journal.Millis, err error) {
	const secondsMax, slack = int64(journal.PlanForMax / 1000), 60_000
	if in.ForSeconds < 1 || in.ForSeconds > secondsMax {
		return 0, 0, api.Invalid("problem.plan-duration", "n", in.ForSeconds, "max", secondsMax)
	}
	start = now
	if in.Start != nil {
		start = journal.MillisOf(*in.Start)
	}
	free := start // from when no earlier activation is in the way
	prolongs := false
	for i := range s.Activations {
		a := &s.Activations[i]
		switch {
		case start < asPrinted(a.Start), start >= a.End:
		case proto.Equal(a.Plan.Message(), plan.Message()): // a changed plan is expected to take effect from its start
			prolongs = true
			free = prolongedEnd(s, a)
		case start >= asPrinted(a.End):
			free = a.End
		}
	}
	past := start < now-slack && !prolongs
	if past || free > now+journal.AheadMax {
		return 0, 0, api.Invalid("problem.plan-start", "time", timeOf(start))
	}
	if !prolongs {
		start = max(start, now)
	}
	end = start + journal.Millis(in.ForSeconds*1000)
	addsTime := free < end
	if prolongs {
		addsTime = end-free >= min(prolongationMin, (end-start)/10)
	}
	if addsTime { // otherwise it is refused as an overlap
		start = max(start, free)
	}
	return max(start, now), end, nil
}

// A prolongation adds at least prolongationMin, or a tenth of the time that was asked for. Less is taken for a repeated command.
const prolongationMin journal.Millis = 60_000

// asPrinted drops the milliseconds, which operators do not see.
func asPrinted(at journal.Millis) journal.Millis { return at - at%1000 }

// prolongations returns the activations among all that continue the plan of a without a gap, in order.
func prolongations(all []journal.Activation, a *journal.Activation) (later []journal.Activation) {
	end := a.End
	for _, next := range all {
		if next.Start == end && next.Plan.Name == a.Plan.Name {
			later = append(later, next)
			end = next.End
		}
	}
	return later
}

// prolongedEnd returns when the plan of an activation ends.
func prolongedEnd(s *journal.Schedule, a *journal.Activation) journal.Millis {
	if later := prolongations(s.Activations, a); len(later) > 0 {
		return later[len(later)-1].End
	}
	return a.End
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
	start, end, err := activationPeriod(&in, &plan, p.Plans.Schedule(), p.Bank.Now())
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
	s := p.Plans.Schedule()
	start := journal.Millis(put.StartMs)
	end := journal.Millis(put.EndMs)
	switch other := s.Overlapping(start, end); {
	case put.Fence != s.Fence:
		return nil, errPlansChanged
	case other != nil:
		problem := "problem.plan-overlaps"
		if other.Start > p.Bank.Now() { // to follow it is no remedy, because the time until its end would stay open
			problem = "problem.plan-runs-into"
		}
		return nil, api.Refuse(problem, "plan", other.Plan.Name, "start", timeOf(other.Start), "end", timeOf(prolongedEnd(s, other)), "number", other.Number)
	case len(s.Activations) >= journal.ActivationsMax:
		return nil, errScheduleFull
	}
	effect := append(p.effectOf(plan), activeText(plan, start, end))
	if before := s.Overlapping(start-1, start); before != nil {
		effect = append(effect, phrase.New("effect.plan-follows", "plan", before.Plan.Name))
		if put.Approval {
			effect = append(effect, phrase.Warning(phrase.New("effect.plan-gap", "time", timeOf(start))))
		}
	}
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
	s := p.Plans.Schedule()
	effect := sentences{phrase.New("effect.plan-called-off", "plan", a.Plan.Name, "time", timeOf(a.Start))}
	if active := s.Active(); active != nil && active.Number == a.Number {
		before := p.settingsUnder(active)
		after := p.settingsUnder(nil)
		effect = append(sentences{phrase.New("effect.plan-ends", "plan", a.Plan.Name)}, differences(&before, &after)...)
	}
	ended := []uint64{a.Number}
	for _, later := range prolongations(append(slices.Clone(s.Activations), s.Pending), &a) { // or the plan would come back by itself
		ended = append(ended, later.Number)
		effect = append(effect, phrase.New("effect.plan-prolongation-off", "time", timeOf(later.End)))
	}
	p.perform(w, r, action{
		name: journal.VerbPlanEnd, reason: reason, attributes: []any{"plan", a.Plan.Name, "number", a.Number}, selfAudited: true, concurrent: true,
		preview: says(effect...),
		do: func(context.Context, *Change) error {
			for _, number := range slices.Backward(ended) { // so that a repeat after a failure finds the rest
				end := &command.DeactivatePlan{Number: number, Reason: reason, Operator: caller(r)}
				cmd := &journal.Command{Body: &command.Command_DeactivatePlan{DeactivatePlan: end}}
				if _, err := p.submit(cmd, refusals{journal.NotFound: errNoActivation}); err != nil {
					return err
				}
			}
			return nil
		},
	})
}
