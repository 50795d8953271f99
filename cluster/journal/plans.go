package journal

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"netbank/cluster/journal/command"
)

// Bounds of contingency plans. Like Limits, they are part of the algorithm.
const (
	PlansMax       = 32        // plans that the journal keeps
	PlanNameBytes  = 32        // a plan's name
	ActivationsMax = 16        // activations that are in force or scheduled
	PlanForMax     = day       // the longest activation
	AheadMax       = 120 * day // how far ahead a plan or a campaign may start
)

// The classes that plans treat specially, in the gate's order.
const (
	classResolve = 0
	classConfirm = 1
	classExpress = 2
	classSignIn  = 3
)

// Advice is what the capacity feed tells partners. The numbers are stored.
type Advice uint8

// The advice.
const (
	AdviceNone Advice = iota // in a plan: it follows from the load
	AdviceOpen
	AdviceBusy
	AdvicePreferMandate
	AdviceFull
)

func (a Advice) String() string {
	return [...]string{"", "open", "busy", "prefer-mandate", "full", "unknown"}[min(a, AdviceFull+1)]
}

// Plan is a contingency plan: a named overlay on the policy and the targets. What it leaves at zero is inherited.
type Plan struct {
	Name        string // small letters, digits and hyphens
	Description string
	// Shares replace those of the policy for the classes in HasShare.
	Shares        [PolicyClasses]uint16
	HasShare      [PolicyClasses]bool
	RedirectShare uint16
	Weights       []Weight            // replace those of the same partners
	Closed        [PolicyClasses]bool // in addition to those that the policy closes
	Level         uint32              // the least level
	Workers       uint32              // the least number of workers
	Advice        Advice
	LineWaitMax   Millis
	Notice        WaitingNotice // shown while the plan is in force
}

// Outage reports whether the plan stops payments in both channels.
func (p *Plan) Outage() bool { return p.Closed[classConfirm] && p.Closed[classExpress] }

// Check returns what is wrong with the plan, naming the field and its limit, or nil.
func (p *Plan) Check(l *Limits) error {
	sum := 0
	for class, share := range p.Shares {
		if sum += int(share); share != 0 && !p.HasShare[class] {
			return fmt.Errorf("shares has a value for class %d without naming it", class)
		}
	}
	notInName := func(r rune) bool { return r != '-' && (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	switch {
	case p.Name == "" || len(p.Name) > PlanNameBytes || p.Name[0] == '-' || strings.ContainsFunc(p.Name, notInName):
		return fmt.Errorf("name is %.40q; use 1 to %d small letters, digits and hyphens, and no hyphen first", p.Name, PlanNameBytes)
	case !readable(p.Description, 0, l.ReasonRunes):
		return fmt.Errorf("description is not one line of at most %d characters; shorten it", l.ReasonRunes)
	case sum > SharesMax:
		return fmt.Errorf("shares add up to %g; at most %g may be guaranteed", float64(sum)/ShareWhole, float64(SharesMax)/ShareWhole)
	case p.RedirectShare != 0 && (p.RedirectShare < RedirectShareMin || p.RedirectShare > RedirectShareMax):
		return fmt.Errorf("redirectShare is %g; choose %g to %g", float64(p.RedirectShare)/ShareWhole, float64(RedirectShareMin)/ShareWhole, float64(RedirectShareMax)/ShareWhole)
	case len(p.Weights) > WeightsMax || !(&Policy{Weights: p.Weights}).inOrder():
		return fmt.Errorf("weights must name each of at most %d partners once, with a weight of %g to %d", WeightsMax, 1.0/WeightUnit, WeightMax/WeightUnit)
	case p.Closed[classResolve]:
		return errors.New("closed has resolve, without which payments in doubt would never end; take it out")
	case p.Closed[classSignIn]:
		return errors.New("closed has sign-in, without which customers could not revoke their mandates; close confirm instead")
	case p.Level > LevelEmergency:
		return fmt.Errorf("level is %d; choose normal, reserve or emergency", p.Level)
	case p.Workers > uint32(l.Nodes):
		return fmt.Errorf("workers is %d; at most %d are possible", p.Workers, l.Nodes)
	case !lineWaitFits(p.LineWaitMax):
		return fmt.Errorf("lineWaitMaxSeconds is %d; choose %d to %d", p.LineWaitMax/second, LineWaitLeast/second, LineWaitMost/second)
	case p.Advice > AdviceFull:
		return fmt.Errorf("advice is %d; choose open, busy, prefer-mandate or full", p.Advice)
	case !p.Notice.validOrNone():
		return p.Notice.Check()
	}
	return nil
}

// Over returns the policy with the plan laid over it. If the shares of both together exceed SharesMax, those that are
// inherited shrink.
func (p *Plan) Over(base Policy) Policy {
	own, inherited := 0, 0
	for class, share := range p.Shares {
		if own += int(share); !p.HasShare[class] {
			inherited += int(base.Shares[class])
		}
	}
	for class := range base.Shares {
		switch base.Closed[class] = base.Closed[class] || p.Closed[class]; {
		case p.HasShare[class]:
			base.Shares[class] = p.Shares[class]
		case own+inherited > SharesMax:
			base.Shares[class] = uint16(int(base.Shares[class]) * (SharesMax - own) / inherited)
		}
	}
	base.RedirectShare, base.Weights = cmp.Or(p.RedirectShare, base.RedirectShare), mergeWeights(base.Weights, p.Weights)
	base.LineWaitMax = cmp.Or(p.LineWaitMax, base.LineWaitMax)
	return base
}

// mergeWeights returns the weights of both lists in order. Those of the second win.
func mergeWeights(base, over []Weight) []Weight {
	all := slices.Concat(over, base)
	slices.SortStableFunc(all, func(a, b Weight) int { return cmp.Compare(a.Partner, b.Partner) })
	return slices.CompactFunc(all, func(a, b Weight) bool { return a.Partner == b.Partner })
}

// Message returns the plan as a part of a command.
func (p *Plan) Message() *command.Plan {
	c := &command.Plan{
		Name: p.Name, Description: p.Description, RedirectShare: uint32(p.RedirectShare), Level: p.Level, Workers: p.Workers, Advice: uint32(p.Advice),
		LineWaitMaxMs: uint32(p.LineWaitMax), Notice: p.Notice.Message(),
	}
	for class, share := range p.Shares {
		c.Shares = append(c.Shares, uint32(share))
		c.HasShare |= uint32(bit(p.HasShare[class])) << class
		c.Closed |= uint32(bit(p.Closed[class])) << class
	}
	for _, w := range p.Weights {
		c.Weights = append(c.Weights, &command.Weight{Partner: uint32(w.Partner), Hundredths: w.Hundredths})
	}
	return c
}

func (p *Plan) equal(other Plan) bool { return proto.Equal(p.Message(), other.Message()) }

// planOf is the reverse of Message. It reports whether the plan is within its bounds.
func (m *Machine) planOf(c *command.Plan) (p Plan, ok bool) {
	if len(c.GetShares()) != PolicyClasses || slices.Max(c.Shares) > ShareWhole || c.HasShare|c.Closed >= 1<<PolicyClasses ||
		c.RedirectShare > ShareWhole || c.Advice > uint32(AdviceFull) {
		return p, false
	}
	p = Plan{
		Name: strings.Clone(c.Name), Description: strings.Clone(c.Description), RedirectShare: uint16(c.RedirectShare),
		Level: c.Level, Workers: c.Workers, Advice: Advice(c.Advice),
	}
	for class, share := range c.Shares {
		p.Shares[class], p.HasShare[class], p.Closed[class] = uint16(share), c.HasShare>>class&1 != 0, c.Closed>>class&1 != 0
	}
	for _, w := range c.Weights {
		p.Weights = append(p.Weights, Weight{PartnerID(w.GetPartner()), w.GetHundredths()})
	}
	if m.version >= VersionLanes {
		p.LineWaitMax = Millis(c.LineWaitMaxMs)
	}
	if m.version >= VersionSaleDay {
		p.Notice = waitingNoticeOf(c.Notice)
	}
	return p, p.Check(&m.limits) == nil
}

// version returns the first version that can read the plan.
func (p *Plan) version() uint32 {
	if p.Notice != (WaitingNotice{}) {
		return VersionSaleDay
	}
	if p.LineWaitMax != 0 {
		return VersionLanes
	}
	return VersionStatistics
}

// Activation puts a plan in force for a time. It has its own copy, so a later change of the plan does not touch it.
type Activation struct {
	Number     uint64 // Schedule.Fence after it was made; 0 if there is no activation
	Plan       Plan
	Start, End Millis
	At         Millis // when it was made
	Reason     string
	Operator   string
	Approver   string
}

// putPlan adds, replaces or drops a stored plan.
func (m *Machine) putPlan(c *command.PutPlan, out *Result) {
	plan, ok := m.planOf(c.GetPlan())
	at, known := slices.BinarySearchFunc(m.schedule.Plans, plan.Name, func(p Plan, name string) int { return strings.Compare(p.Name, name) })
	switch {
	case !ok || !m.signed(c.Reason, c.Operator):
		out.Verdict = BadCommand
	case c.Drop && !known:
		out.Verdict = NotFound
	case !known && len(m.schedule.Plans) >= PlansMax:
		out.Verdict = TooMany
	default:
		m.needs(plan.version())
		s, verb := m.editSchedule(), VerbPlanPut
		s.Fence = m.numberAfter(s.Fence)
		switch s.Plans = slices.Clone(s.Plans); {
		case c.Drop:
			s.Plans, verb = slices.Delete(s.Plans, at, at+1), VerbPlanDelete
		case known:
			s.Plans[at] = plan
		default:
			s.Plans = slices.Insert(s.Plans, at, plan)
		}
		m.audit(Act{Verb: verb, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: plan.Name})
	}
}

// activatePlan puts a plan in force, now or later, or proposes that to a second operator. NotAllowed means that the fence
// is stale, and Exists that another activation covers some of the time.
func (m *Machine) activatePlan(c *command.ActivatePlan, out *Result) {
	plan, ok := m.planOf(c.GetPlan())
	start, end := max(Millis(c.GetStartMs()), m.now), Millis(c.GetEndMs())
	switch {
	case !ok || !m.signed(c.Reason, c.Operator) || start > m.now+AheadMax || end <= start || end > start+PlanForMax+m.limits.ClockSlack:
		out.Verdict = BadCommand
	case c.Fence != m.schedule.Fence:
		out.Verdict = NotAllowed
	default:
		out.Verdict = m.schedule.roomFor(start, end)
	}
	if out.Verdict != Done {
		return
	}
	m.needs(plan.version())
	m.supersede(VerbPlan)
	s := m.editSchedule()
	s.Fence = m.numberAfter(s.Fence)
	a := Activation{Number: s.Fence, Plan: plan, Start: start, End: end, At: m.now, Reason: strings.Clone(c.Reason), Operator: strings.Clone(c.Operator)}
	if m.needsApproval(c.Approval) {
		s.Pending = a
		m.assignNumber(VerbPlan)
		m.audit(a.event(VerbPlan + VerbProposed))
	} else {
		m.addActivation(s, a)
	}
	m.advance(s)
}

// Overlapping returns the first activation that covers some of a period, or nil.
func (s *Schedule) Overlapping(start, end Millis) *Activation {
	for i := range s.Activations {
		if a := &s.Activations[i]; a.Start < end && start < a.End {
			return a
		}
	}
	return nil
}

func (s *Schedule) roomFor(start, end Millis) Verdict {
	switch {
	case s.Overlapping(start, end) != nil:
		return Exists
	case len(s.Activations) >= ActivationsMax:
		return TooMany
	}
	return Done
}

// addActivation also drops a proposal, which was made for another state.
func (m *Machine) addActivation(s *Schedule, a Activation) {
	s.Pending, s.Activations = Activation{}, append(slices.Clone(s.Activations), a)
	slices.SortFunc(s.Activations, func(a, b Activation) int { return cmp.Compare(a.Start, b.Start) })
	if a.Start > m.now {
		m.audit(a.event(VerbPlanSchedule))
	}
}

func (m *Machine) approvePlan(c *command.ApprovePlan, out *Result) {
	a := m.schedule.Pending
	switch {
	case !readable(c.GetOperator(), 1, m.limits.OperatorRunes):
		out.Verdict = BadCommand
	case c.Number == 0 || a.Number != c.Number:
		out.Verdict = NotFound
	case !m.mayApprove(a.Operator, a.At, c.Operator):
		out.Verdict = NotAllowed
	default:
		s := m.editSchedule()
		s.Fence = m.numberAfter(s.Fence)
		a.Start, a.Approver = max(a.Start, m.now), strings.Clone(c.Operator)
		m.addActivation(s, a)
		m.advance(s)
	}
}

// deactivatePlan ends an activation, or calls off one that is scheduled or proposed.
func (m *Machine) deactivatePlan(c *command.DeactivatePlan, out *Result) {
	at := slices.IndexFunc(m.schedule.Activations, func(a Activation) bool { return a.Number == c.GetNumber() })
	switch {
	case !m.signed(c.GetReason(), c.GetOperator()):
		out.Verdict = BadCommand
		return
	case at < 0 && (c.Number == 0 || m.schedule.Pending.Number != c.Number):
		out.Verdict = NotFound
		return
	}
	s := m.editSchedule()
	s.Fence = m.numberAfter(s.Fence)
	a := s.Pending
	if at < 0 {
		s.Pending = Activation{}
	} else {
		a, s.Activations = s.Activations[at], slices.Delete(slices.Clone(s.Activations), at, at+1)
	}
	if a.Number == s.active && a.Plan.Outage() {
		s.outageEnd = m.now
	}
	m.audit(Act{Verb: VerbPlanEnd, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: a.Plan.Name})
	m.advance(s)
}

func (a *Activation) event(verb string) Act {
	return Act{Verb: verb, Operator: a.Operator, Approver: a.Approver, Reason: a.Reason, Detail: a.Plan.Name, Until: a.End}
}

// advancePlans starts and ends activations by the journal's time.
func (m *Machine) advancePlans(s *Schedule) {
	if p := &s.Pending; p.Number > 0 && s.pendingEnds(&m.limits) <= m.now {
		m.audit(p.event(VerbPlan + VerbDropped))
		s.Fence, s.Pending = m.numberAfter(s.Fence), Activation{}
	}
	for len(s.Activations) > 0 && s.Activations[0].Start <= m.now {
		a := &s.Activations[0]
		if s.active != a.Number {
			if s.active = a.Number; a.Plan.Outage() {
				s.outageStart, s.outageEnd = a.Start, a.End
			}
			m.audit(a.event(VerbPlan))
		}
		if a.End > m.now {
			return
		}
		m.audit(Act{Verb: VerbPlan + VerbLapsed, Detail: a.Plan.Name})
		s.Activations = s.Activations[1:]
	}
	s.active = 0
}

// pendingEnds returns when the proposed activation is dropped.
func (s *Schedule) pendingEnds(l *Limits) Millis {
	return min(s.Pending.At+l.WishPending, s.Pending.End)
}

// plannedOutage reports whether the last outage under a plan covered at least half of a minute.
func (s *Schedule) plannedOutage(start Millis) bool {
	return min(s.outageEnd, start+minute)-max(s.outageStart, start) >= minute/2
}
