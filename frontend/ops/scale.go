package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/cluster/scaling"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/verdict"
	"netbank/frontend/ops/internal/api"
	"netbank/internal/health"
)

func (p *port) scaleRoutes() []route {
	return []route{
		{pattern: "GET /api/v1/scale", handle: p.scale, token: true},
		{pattern: "POST /api/v1/scale/{lever}", handle: p.setTarget, token: true},
		{pattern: "POST /api/v1/scale/{lever}/approve", handle: p.approveTarget, token: true},
	}
}

// Bounds of operators' requests.
const (
	// WishForMax is the longest that a temporary target can last.
	WishForMax = 31 * 24 * time.Hour
	// LeaveWarnFor is how long before the end of a temporary change there is a warning that workers will be removed.
	LeaveWarnFor = 30 * time.Minute
)

// seatsScarceFrom is the part of a ceiling from which on it may hold payments back, as in the verdict at-ceiling.
const seatsScarceFrom = 0.75

// Levers are the settings that operators change at runtime: the number of workers, the level of the core limit, and the
// admission policy. A wish is the target that an operator has set for a setting. Implementations are safe for
// concurrent use.
type Levers interface {
	// Wishes returns the committed targets.
	Wishes() *journal.Wishes
	// Acts returns the newest audit events, oldest first.
	Acts(max int) ([]journal.Act, error)
	// Ceilings returns the most calls inside the core at each level.
	Ceilings() [3]int
	// Workers returns the provider that runs workers and its state; an empty provider: there is none.
	Workers() (provider string, s scaling.State)
	// Needed reports whether payments would stop without the provider's workers, because nobody else takes customers.
	// Only the leader needs to be asked.
	Needed() bool
	// WorkersMax is the most workers that the provider can run.
	WorkersMax() int
	// Owned says what else controls the number of workers and would undo a change, such as an autoscaler; nil: nothing
	// does. Only the leader needs to be asked.
	Owned(ctx context.Context) error
	// Balancers says why a balancer does not have the list of workers; nil: nothing is known to be wrong.
	Balancers() error
	// Watch returns the configuration of automatic expansion and what this node last found while it led; nil: it does
	// not lead, or has found nothing yet.
	Watch() (expansion.Config, *expansion.Finding)
	// Approval reports whether every request needs the approval of a second operator.
	Approval() bool
	// Policy returns the admission policy in force.
	Policy() cluster.Policy
	// SeatsMax is the most calls inside the core that a policy may allow.
	SeatsMax() int
	// Move commits a new target or a new policy.
	Move(*journal.Command) (journal.Verdict, error)
}

// trafficLevers are Levers that know whether any balancer is told of the workers.
type trafficLevers interface{ NoTraffic() bool }

func limitOf(f *expansion.Finding) *Limit {
	if f == nil {
		return nil
	}
	return &Limit{
		What: f.Limit.String(), Text: f.Text, Phrase: f.Phrase, WorkersHelp: f.Limit.Helps(), Nodes: f.Nodes,
		SignIn: f.Busy[expansion.SignIn], Processor: f.Busy[expansion.Processor], Connections: f.Busy[expansion.Connections],
	}
}

func timeOf(at journal.Millis) time.Time { return at.Time().UTC() }

func timeOrNil(at journal.Millis) *time.Time {
	if at == 0 {
		return nil
	}
	return utcOrNil(timeOf(at))
}

// utcOrNil returns a time as the API has it; nil: it is not known, or there is none.
func utcOrNil(at time.Time) *time.Time {
	if at.IsZero() {
		return nil
	}
	at = at.UTC()
	return &at
}

func wishOf(w *journal.Wish) *Wish {
	if w.Number == 0 {
		return nil
	}
	return &Wish{Number: w.Number, Value: w.Value, At: timeOf(w.At), Until: timeOrNil(w.Until), Reason: w.Reason, Operator: w.Operator, Approver: w.Approver}
}

func leverOf(w *journal.Wanted) Lever {
	l := Lever{Fence: w.Fence, Wished: w.Now.Number > 0, Value: w.Now.Value, Base: w.Base, Wish: wishOf(&w.Now), Pending: wishOf(&w.Pending)}
	if !l.Wished {
		l.Value = w.Base
	}
	l.Value, l.Floor = max(l.Value, w.Floor), w.Floor
	return l
}

// scaleInWarning warns before workers are removed because a temporary change ends: the rush may last longer than it was
// expected to. nil: none are removed soon.
func scaleInWarning(l *Lever, now func() journal.Millis) *phrase.Phrase {
	if l.Wish == nil || l.Wish.Until == nil || l.Value <= max(l.Base, l.Floor) || l.Wish.Operator == expansion.Operator || l.Wish.Until.Sub(timeOf(now())) > LeaveWarnFor {
		return nil
	}
	return phrase.New("advice.scale-in", "time", *l.Wish.Until, "now", l.Value, "base", max(l.Base, l.Floor))
}

// scaleNow returns the state of the settings. ok is false if the node does not answer in time.
func (p *port) scaleNow() (s Scale, ok bool) {
	members, ok := p.membersNow(Readiness{})
	if !ok {
		return Scale{}, false
	}
	w := p.Levers.Wishes()
	s = Scale{
		Node: members.Self, Leader: members.Leader, Leading: leading(&members), Workers: leverOf(&w.Workers), Level: leverOf(&w.Level),
		Ceilings: p.Levers.Ceilings(), Approval: p.Levers.Approval(), Nodes: []Node{}, Provider: Runner{Instances: []Instance{}},
	}
	if w := s.Workers.Pending; w != nil {
		w.Request = p.requestNumbers()[journal.LeverWorkers.String()]
	}
	if w := s.Level.Pending; w != nil {
		w.Request = p.requestNumbers()[journal.LeverLevel.String()]
	}
	for _, n := range members.Nodes {
		if n.Role == RoleWorker {
			s.Nodes = append(s.Nodes, n)
		}
	}
	if h := p.health(nil); h != nil && h.Level != verdict.Good {
		s.Health = h
	}
	config, found := p.Levers.Watch()
	s.Limit, s.Auto = limitOf(found), Auto{On: config.On(), Min: config.Min, Max: config.Max}
	if found != nil {
		s.Auto.Doing, s.Auto.DoingPhrase = found.Doing, found.DoingPhrase
	}
	if err := p.Levers.Balancers(); err != nil {
		s.BalancersPhrase = phrase.New("error.balancers", "error", explainError(err))
		s.Balancers = s.BalancersPhrase.Text
	}
	if l, ok := p.Levers.(trafficLevers); ok {
		s.NoTraffic = l.NoTraffic()
	}
	name, state := p.Levers.Workers()
	r := &s.Provider
	r.Name, r.Known, r.Problem, r.Remedy, r.Failures = name, state.Known, state.Problem, state.Remedy, state.Failures
	if name != "" {
		r.Max = new(p.Levers.WorkersMax())
	}
	r.Condition, r.ConditionPhrase = state.Standing.Condition, state.Standing.ConditionPhrase
	r.ProblemPhrase, r.RemedyPhrase = state.ProblemPhrase, state.RemedyPhrase
	r.Wanted, r.Running, r.Leaving, r.Again = state.Standing.Wanted, state.Standing.Running, state.Standing.Leaving, utcOrNil(state.Again)
	for _, i := range state.Standing.Instances {
		r.Instances = append(r.Instances, Instance{Name: i.Name, Process: i.Process, Leaving: i.Leaving})
	}
	if !s.Workers.Wished && r.Known {
		s.Workers.Value, s.Workers.Base = max(uint32(r.Wanted), s.Workers.Floor), uint32(r.Wanted)
	}
	return s, true
}

func (p *port) requireSettings(w http.ResponseWriter) bool {
	if p.Levers == nil {
		fail(w, p.noJournal("subject.target"))
	}
	return p.Levers != nil
}

func (p *port) scale(w http.ResponseWriter, _ *http.Request) {
	if !p.requireSettings(w) {
		return
	}
	s, ok := p.scaleNow()
	if !ok {
		fail(w, unresponsive(phrase.New("remedy.other-node")))
		return
	}
	answer(w, http.StatusOK, s)
}

// readTargetRequest returns the setting in the path, and reads the body. If it returns false, the request has been answered.
func (p *port) readTargetRequest(w http.ResponseWriter, r *http.Request, into any) (journal.Lever, bool) {
	lever, known := map[string]journal.Lever{"workers": journal.LeverWorkers, "level": journal.LeverLevel}[r.PathValue("lever")]
	if !known {
		failWith(w, api.Invalid("problem.lever", "value", api.Quote(r.PathValue("lever"))))
	}
	return lever, known && body(w, r, into) && p.requireSettings(w)
}

func (p *port) setTarget(w http.ResponseWriter, r *http.Request) {
	var in WishRequest
	lever, ok := p.readTargetRequest(w, r, &in)
	if !ok {
		return
	}
	if in.ForSeconds < 0 || in.ForSeconds > int64(WishForMax/time.Second) {
		failWith(w, api.Invalid("problem.scale-duration", "n", in.ForSeconds, "max", int64(WishForMax/time.Second)))
		return
	}
	if lever == journal.LeverLevel && in.Value > journal.LevelEmergency {
		failWith(w, api.Invalid("problem.level", "n", in.Value, "max", journal.LevelEmergency))
		return
	}
	// A target that the provider can never reach would stay in force and be waited for.
	if most := p.Levers.WorkersMax(); lever == journal.LeverWorkers && int64(in.Value) > int64(most) {
		provider, _ := p.Levers.Workers()
		if provider == "standby" {
			failWith(w, api.Invalid("problem.too-few-standbys", "n", in.Value, "max", most))
			return
		}
		failWith(w,
			api.Invalid("problem.too-many-workers", "n", in.Value, "provider", cmp.Or(phrase.Untranslated(provider), phrase.New("the-provider")), "max", most))
		return
	}
	in.Approval = in.Approval || p.Levers.Approval()
	p.perform(w, r, action{
		name: "scale-" + lever.String(), reason: in.Reason, standalone: lever == journal.LeverLevel, selfAudited: true, subject: lever.String(),
		attributes: []any{"lever", lever.String(), "value", in.Value, "for", (time.Duration(in.ForSeconds) * time.Second).String(), "approval", in.Approval},
		preview:    func(m *Members) (sentences, error) { return p.previewTarget(r, m, lever, &in) },
		do:         func(context.Context, *Change) error { return p.commitTarget(lever, &in, caller(r)) },
	})
}

// commitTarget commits a target. If the call is repeated after an unknown outcome, it finds the target already in force.
func (p *port) commitTarget(lever journal.Lever, in *WishRequest, who string) error {
	s, ok := p.scaleNow()
	if !ok {
		return errSilent
	}
	if lever == journal.LeverWorkers && !(s.Leading && baseKnown(&s)) {
		leader, operator := p.Cluster.Leader()
		if s.Leading {
			leader, operator = 0, ""
		}
		return &NotLeader{Leader: leader, Operator: operator}
	}
	if lever == journal.LeverWorkers && hasTarget(&s.Workers, in) || lever == journal.LeverLevel && hasTarget(&s.Level, in) {
		return nil
	}
	put := &command.PutWish{
		Lever: command.Lever(lever), Fence: in.Fence, Value: in.Value, Base: s.Workers.Base, Reason: in.Reason, Operator: who, Approval: in.Approval,
	}
	if lever == journal.LeverLevel {
		put.Base = journal.LevelNormal
	}
	if in.ForSeconds > 0 {
		put.UntilMs = int64(p.Bank.Now()) + in.ForSeconds*1000
	}
	verdict, err := p.Levers.Move(&journal.Command{Body: &command.Command_PutWish{PutWish: put}})
	switch {
	case err != nil:
		return err
	case verdict == journal.NotAllowed:
		return staleTarget(lever, p.Levers.Wishes().Of(lever))
	case verdict != journal.Done:
		return phrase.Error("error.verdict-request", "verdict", verdict)
	}
	return nil
}

// staleTarget is the error for an operator whose fence is out of date because somebody else has changed the setting.
func staleTarget(lever journal.Lever, now *journal.Wanted) error {
	target := targetText(lever, now.Now.Value)
	if now.Now.Operator != "" {
		target = phrase.New("target.by", "target", target, "operator", now.Now.Operator, "reason", now.Now.Reason)
	}
	return api.Refuse("problem.target-changed", "target", target)
}

func (p *port) approveTarget(w http.ResponseWriter, r *http.Request) {
	var in ApproveRequest
	lever, ok := p.readTargetRequest(w, r, &in)
	if !ok {
		return
	}
	p.perform(w, r, action{
		name: "scale-approve", reason: in.Reason, standalone: lever == journal.LeverLevel, selfAudited: true, attributes: []any{"lever", lever.String(), "number", in.Number},
		preview: func(m *Members) (sentences, error) {
			pending := &p.Levers.Wishes().Of(lever).Pending
			if pending.Number == 0 || pending.Number != in.Number {
				return nil, api.Refuse("problem.no-request", "number", in.Number)
			}
			if err := p.checkApprover(r, pending.Operator, pending.At); err != nil {
				return nil, err
			}
			until := phrase.New("target.for-good")
			if pending.Until > 0 {
				until = phrase.New("target.until", "time", timeOf(pending.Until))
			}
			effect := append(elsewhere(m), phrase.New("effect.target-approved", "operator", pending.Operator,
				"target", targetText(lever, pending.Value), "until", until, "reason", pending.Reason))
			if lever == journal.LeverLevel {
				effect = append(effect, p.capacityBinds(pending.Value)...)
			}
			return effect, nil
		},
		do: func(context.Context, *Change) error {
			verdict, err := p.Levers.Move(&journal.Command{Body: &command.Command_ApproveWish{ApproveWish: &command.ApproveWish{Lever: command.Lever(lever), Number: in.Number, Operator: caller(r)}}})
			switch {
			case err != nil:
				return err
			case verdict == journal.NotFound:
				return api.Refuse("problem.request-gone")
			case verdict == journal.NotAllowed:
				return errOwnRequest
			case verdict != journal.Done:
				return phrase.Error("error.verdict-approval", "verdict", verdict)
			}
			return nil
		},
	})
}

// previewTarget describes the effect of a target, or returns why it is refused.
func (p *port) previewTarget(r *http.Request, m *Members, lever journal.Lever, in *WishRequest) (sentences, error) {
	s, ok := p.scaleNow()
	if !ok {
		return nil, phrase.Error("error.silent", "timeout", GlanceTimeout)
	}
	now, preview := &s.Workers, previewWorkers
	if lever == journal.LeverLevel {
		now, preview = &s.Level, p.previewLevel
	}
	if in.Fence != now.Fence {
		return nil, staleTarget(lever, p.Levers.Wishes().Of(lever))
	}
	if hasTarget(now, in) {
		return append(elsewhere(m), phrase.New("effect.target-same", "target", targetText(lever, in.Value))), nil
	}
	effect, err := preview(&s, max(in.Value, now.Floor))
	if in.Value < now.Floor {
		effect = append(effect, phrase.New("effect.target-floor", "floor", targetText(lever, now.Floor), "target", targetText(lever, in.Value)))
	}
	if err == nil {
		err = checkDuration(now, lever, timeOf(p.Bank.Now()+journal.Millis(in.ForSeconds*1000)), in)
	}
	if err != nil {
		return nil, err
	}
	if lever == journal.LeverWorkers && s.Leading {
		err := p.Levers.Owned(r.Context())
		var f *scaling.Fault
		if errors.As(err, &f) && !f.Passing { // otherwise the operator would wait for workers that never come
			return nil, api.ProblemOf(http.StatusConflict, "not-allowed", f.WhatPhrase.Or(f.What), f.RemedyPhrase.Or(f.Remedy))
		}
		if err != nil {
			effect = append(effect, phrase.New("effect.provider-cannot", "error", explainError(err)))
		}
	}
	if lever == journal.LeverWorkers && s.Leading && in.Value == 0 && p.Levers.Needed() {
		return nil, api.Refuse("problem.last-workers")
	}
	if lever == journal.LeverWorkers && in.Value > now.Value {
		effect = slices.Concat(effect, balancerWarnings(&s), p.standbyWarnings())
	}
	effect = append(elsewhere(m), effect...)
	if w := now.Pending; w != nil {
		effect = append(effect, phrase.New("effect.target-drops", "operator", w.Operator, "target", targetText(lever, w.Value), "reason", w.Reason))
	}
	if in.ForSeconds > 0 {
		end := time.Now().Add(time.Duration(in.ForSeconds) * time.Second)
		back := &phrase.Phrase{Text: fmt.Sprint(now.Base)}
		if lever == journal.LeverLevel {
			back = phrase.Word("word.level", LevelName(now.Base))
		}
		effect = append(effect, phrase.New("effect.goes-back", "value", back, "time", end))
		if auto, _ := p.Levers.Watch(); auto.On() && lever == journal.LeverWorkers && !in.Approval {
			effect = append(effect, phrase.New("effect.auto-keeps"))
		}
	} else {
		effect = append(effect, phrase.New("effect.target-stays"))
	}
	if in.Approval {
		effect = append(effect, p.planProposal(caller(r))...)
	}
	return effect, nil
}

// standbyWarnings says which standby workers are passed over. A request that waits for approval shows no progress that would.
func (p *port) standbyWarnings() (all sentences) {
	for _, advice := range adviceFrom(p.LeaderAdvicePhrases, nil) {
		if health.Of(advice).Code == health.StandbyPassedOver {
			all = append(all, phrase.Warning(advice))
		}
	}
	return all
}

// balancerWarnings says why new workers may get no customers.
func balancerWarnings(s *Scale) sentences {
	switch {
	case s.Balancers != "":
		return sentences{phrase.Warning(phrase.New("effect.workers-unknown", "error", s.BalancersPhrase))}
	case s.NoTraffic && !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Serving }):
		return sentences{phrase.Warning(phrase.New("effect.workers-no-traffic"))}
	}
	return nil
}

// hasTarget reports whether operators have already set this target.
func hasTarget(l *Lever, in *WishRequest) bool {
	w := l.Wish
	return w != nil && w.Until == nil && w.Operator != expansion.Operator && l.Pending == nil && l.Fence == in.Fence && w.Value == in.Value && in.ForSeconds == 0
}

// checkDuration refuses a temporary change that ends before the one in force. The journal keeps only one, and a setting whose
// temporary change has ended goes back to its base. So a short rehearsal would end a whole sale's expansion. Automatic
// expansion makes its changes again when it is its turn.
func checkDuration(l *Lever, lever journal.Lever, end time.Time, in *WishRequest) error {
	if in.ForSeconds == 0 || l.Wish == nil || l.Wish.Until == nil || !end.Before(*l.Wish.Until) || l.Wish.Operator == expansion.Operator {
		return nil
	}
	return api.Refuse("problem.ends-earlier", "operator", l.Wish.Operator, "target", targetText(lever, l.Value),
		"time", *l.Wish.Until, "reason", l.Wish.Reason, "base", targetText(lever, l.Base))
}

// baseKnown reports whether it is known to which number of workers a temporary change goes back. The first one goes back to
// the number that runs, which only the provider can tell the leader. Later, the journal has it, and nobody has to wait for a
// provider that is slow to answer a new leader.
func baseKnown(s *Scale) bool { return s.Workers.Wished || s.Provider.Known }

func previewWorkers(s *Scale, n uint32) (sentences, error) {
	switch {
	case s.Provider.Name == "":
		return nil, api.Refuse("problem.no-provider")
	case s.Leading && !baseKnown(s) && s.Provider.Problem == "":
		return nil, api.Refuse("problem.provider-silent")
	case s.Leading && !baseKnown(s):
		return nil, api.Refuse("problem.provider-fails", "problem", s.Provider.ProblemPhrase.Or(s.Provider.Problem),
			"remedy", s.Provider.RemedyPhrase.Or(s.Provider.Remedy))
	}
	effect := sentences{phrase.New("effect.workers", "workers", workersText(n), "before", s.Workers.Value, "provider", s.Provider.Name)}
	if n < s.Workers.Value {
		effect = append(effect, phrase.New("effect.workers-finish"))
	}
	return effect, nil
}

func (p *port) previewLevel(s *Scale, level uint32) (sentences, error) {
	now := s.Level.Value
	effect := sentences{phrase.New("effect.level", "n", s.Ceilings[level], "level", phrase.Word("word.level", LevelName(level)),
		"before", s.Ceilings[now], "old", phrase.Word("word.level", LevelName(now)))}
	if keepsCeiling(s, level) {
		effect = sentences{phrase.New("effect.ceiling-same", "n", s.Ceilings[level])}
	}
	if level > 0 && s.Ceilings[level] == s.Ceilings[0] {
		effect = append(effect, phrase.New("capital", "text", phrase.New("effect.no-reserve")))
	}
	if binds := p.capacityBinds(level); binds != nil {
		return append(effect, binds...), nil
	}
	if s.Ceilings[level] > s.Ceilings[now] {
		effect = append(effect, phrase.New("effect.level-slower"))
	}
	return effect, nil
}

// keepsCeiling reports whether a level has the ceiling in force, and that would not have changed by itself either.
func keepsCeiling(s *Scale, level uint32) bool {
	l := &s.Level
	temporary := l.Wish != nil && l.Wish.Until != nil
	mayChange := temporary || l.Floor > 0 || l.Pending != nil
	return !mayChange && s.Ceilings[level] == s.Ceilings[l.Value]
}

// capacityBinds says that the seats which a level adds would stay empty, because the line admits customers only for the stated
// capacity; nil: they may be used, or the level is lowered.
func (p *port) capacityBinds(level uint32) sentences {
	now := p.Levers.Wishes().Level.Effective().Now.Value
	if level == journal.LevelNormal || level < now {
		return nil
	}
	s, _, ok := p.statuses.call(func() nodeStatus { return p.statusOf(p.Bank.Status()) })
	bounds := &s.seatBounds
	needKnown := bounds.Latency > 0 || bounds.Derived
	if !ok || s.Line == nil || bounds.Stated == 0 || !needKnown {
		return nil
	}
	// Debits pass the line, and a slow core holds its seats for longer, so more may be in use than the capacity needs.
	needed := max(float64(bounds.Stated)*bounds.Latency.Seconds(), float64(s.Seats))
	if needed >= seatsScarceFrom*float64(bounds.Ceilings[min(now, level-1)]) {
		return nil
	}
	return sentences{phrase.New("effect.capacity-binds", "n", bounds.Stated)}
}

// targetText describes a setting's target.
func targetText(lever journal.Lever, value uint32) *phrase.Phrase {
	if lever == journal.LeverLevel {
		return phrase.New("target.level", "level", phrase.Word("word.level", LevelName(value)))
	}
	return workersText(value)
}

func workersText(n uint32) *phrase.Phrase { return phrase.New("workers", "n", n) }
