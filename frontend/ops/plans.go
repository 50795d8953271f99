package ops

import (
	"net/http"
	"slices"
	"strings"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// Planner is what contingency plans need of a coordinator, besides Levers.
type Planner interface {
	Schedule() *journal.Schedule
	// PolicyUnder returns the policy under an activation, or under none if it is nil.
	PolicyUnder(*journal.Activation) cluster.Policy
}

// settingsUnder returns what is in force under an activation, or under none if it is nil.
func (p *port) settingsUnder(a *journal.Activation) Settings {
	var plan journal.Plan
	if a != nil {
		plan = a.Plan
	}
	targets := p.Levers.Wishes()
	workers, level := targets.Workers.Now.Value, max(targets.Level.Now.Value, plan.Level)
	if provider, state := p.Levers.Workers(); provider != "" {
		if targets.Workers.Now.Number == 0 {
			workers = uint32(state.Standing.Wanted)
		}
		workers = max(workers, min(plan.Workers, uint32(p.Levers.WorkersMax())))
	}
	return Settings{
		Policy: p.policyOf(p.Plans.PolicyUnder(a)), Level: LevelName(level), Seats: p.Levers.Ceilings()[level], Workers: workers, Advice: plan.Advice.String(),
	}
}

// differences lists the changes from one set of settings to another, in sentences.
func differences(before *Settings, after *Settings) (all sentences) {
	is := &after.Policy
	asRequest := PolicyRequest{
		Shares: is.Shares, Weights: is.Weights, Seats: is.Seats, Closed: is.Closed, RedirectShare: &is.RedirectShare, LineWaitMaxSeconds: &is.LineWaitMaxSeconds,
	}
	for _, change := range policyDifferences(&before.Policy, &asRequest) {
		all = append(all, phrase.Sentence(change))
	}
	if after.Level != before.Level {
		all = append(all, phrase.New("effect.level", "n", after.Seats, "level", phrase.Word("word.level", after.Level),
			"before", before.Seats, "old", phrase.Word("word.level", before.Level)))
	}
	if after.Workers != before.Workers {
		all = append(all, phrase.New("effect.plan-workers", "workers", workersText(after.Workers), "before", before.Workers))
	}
	switch {
	case after.Advice == before.Advice:
	case after.Advice == "":
		all = append(all, phrase.New("effect.advice-by-load"))
	default:
		all = append(all, phrase.New("effect.advice", "advice", phrase.Word("word.advice", after.Advice)))
	}
	return all
}

// planEffect describes what a plan does, and what of it this bank cannot carry out.
func (p *port) planEffect(plan *journal.Plan, base, after *Settings) sentences {
	effect := differences(base, after)
	if plan.Notice != (journal.WaitingNotice{}) {
		effect = append(effect, noticeEffect(plan.Notice))
	}
	if len(effect) == 0 {
		effect = append(effect, phrase.New("effect.plan-same"))
	}
	if plan.Outage() {
		effect = append(effect, phrase.Warning(phrase.New("effect.outage")))
	} else {
		for class, closed := range plan.Closed {
			if closed {
				effect = append(effect, closes[class])
			}
		}
	}
	if provider, _ := p.Levers.Workers(); provider == "" && plan.Workers > 0 {
		effect = append(effect, phrase.Warning(phrase.New("effect.plan-no-provider", "workers", workersText(plan.Workers))))
	} else if plan.Workers > after.Workers {
		effect = append(effect,
			phrase.Warning(phrase.New("effect.plan-too-many", "workers", workersText(plan.Workers), "provider", provider, "max", after.Workers)))
	}
	if ceilings := p.Levers.Ceilings(); plan.Level > 0 && ceilings[plan.Level] == ceilings[0] {
		effect = append(effect, phrase.Warning(phrase.New("effect.no-reserve")))
	}
	return effect
}

func (p *port) activationOf(a *journal.Activation) *Activation {
	if a == nil || a.Number == 0 {
		return nil
	}
	return &Activation{
		Number: a.Number, Plan: planOf(&a.Plan), Start: timeOf(a.Start), End: timeOf(a.End), Outage: a.Plan.Outage(),
		Reason: a.Reason, Operator: a.Operator, Approver: a.Approver, After: p.settingsUnder(a),
	}
}

func isNamed(name string) func(journal.Plan) bool {
	return func(p journal.Plan) bool { return p.Name == name }
}

// knownPlans returns the stored plans and the shipped ones that they do not replace, by name.
func knownPlans(s *journal.Schedule) []journal.Plan {
	all := slices.Concat(s.Plans, shippedPlans())
	slices.SortStableFunc(all, func(a, b journal.Plan) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(all, func(a, b journal.Plan) bool { return a.Name == b.Name })
}

func (p *port) requirePlans(w http.ResponseWriter) bool {
	if p.Plans == nil || p.Levers == nil {
		fail(w, p.noJournal("subject.plans"))
		return false
	}
	return true
}

func (p *port) plans(w http.ResponseWriter, _ *http.Request) {
	if !p.requirePlans(w) {
		return
	}
	s := p.Plans.Schedule()
	out := Plans{
		Fence: s.Fence, Active: p.activationOf(s.Active()), Scheduled: []Activation{}, Pending: p.activationOf(&s.Pending),
		Approval: p.Levers.Approval(), Base: p.settingsUnder(nil),
	}
	if out.Pending != nil {
		out.Pending.Request = p.requestNumbers()[journal.VerbPlan]
	}
	for _, plan := range knownPlans(s) {
		after := p.settingsUnder(&journal.Activation{Plan: plan})
		effect := p.planEffect(&plan, &out.Base, &after)
		out.Plans = append(out.Plans, ListedPlan{
			Plan: planOf(&plan), Shipped: !slices.ContainsFunc(s.Plans, isNamed(plan.Name)), After: after, Effect: phrase.Texts(effect), EffectPhrases: effect,
		})
	}
	for i := range s.Activations {
		if a := &s.Activations[i]; a != s.Active() {
			out.Scheduled = append(out.Scheduled, *p.activationOf(a))
		}
	}
	answer(w, http.StatusOK, out)
}

func (p *port) closedByPlan() []string {
	if p.Plans != nil {
		if a := p.Plans.Schedule().Active(); a != nil {
			return planOf(&a.Plan).Closed
		}
	}
	return nil
}

// planAdvice reminds operators of the plan in force and of one that waits for them.
func (p *port) planAdvice() (all sentences) {
	if p.Plans == nil {
		return nil
	}
	s := p.Plans.Schedule()
	if a := s.Active(); a != nil {
		all = append(all, phrase.New("advice.plan-active", "plan", a.Plan.Name, "time", timeOf(prolongedEnd(s, a))))
	}
	if a := &s.Pending; a.Number > 0 {
		all = append(all, phrase.New("advice.plan-waits", "plan", a.Plan.Name, "command", approveCommand(p.requestNumbers()[journal.VerbPlan])))
	}
	return all
}
