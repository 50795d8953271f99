package journal

import (
	"slices"

	"netbank/cluster/journal/command"
)

// Schedule holds what is set to happen at certain times: contingency plans, campaigns and a notice. It is immutable: each
// change creates a new one with the next version.
//
// It follows the journal's time alone. The first entry at or after Due starts and ends what is due, before its commands
// are applied, so it does not matter which node leads by then.
type Schedule struct {
	Version uint64
	// Fence is incremented by each change that operators make to plans. An ActivatePlan must name the one its operator saw.
	Fence       uint64
	Plans       []Plan       // those that operators have stored, by name
	Activations []Activation // by start; they never overlap
	Pending     Activation   // waits for a second operator
	Campaigns   []Campaign   // those that have not ended, in the order of their notices
	Nodes       NodeCapacity
	Notice      PublishedNotice // the last that an operator has published; it may have ended
	Due         Millis          // when something starts or ends next; 0 if never

	active                 uint64 // the number of the activation in force
	outageStart, outageEnd Millis // of the last outage under a plan
}

// NodeCapacity is what the leader last knew about the nodes that can serve a campaign.
type NodeCapacity struct {
	SignIns    uint32 // a second, of one node; 0 if it is not known
	Fixed      uint32 // nodes that serve without the provider of workers
	WorkersMax uint32 // that the provider can run
	Lead       Millis // how long before they are needed workers are started
}

// LeadMax bounds NodeCapacity.Lead.
const LeadMax = day

// Schedule returns the plans and campaigns.
func (m *Machine) Schedule() *Schedule { return m.schedule }

// Active returns the activation in force, or nil.
func (s *Schedule) Active() *Activation {
	if s.active == 0 {
		return nil
	}
	return &s.Activations[0]
}

// Weighted returns a policy with the weights that follow from the grants in force. partners is the number of all partners.
func (s *Schedule) Weighted(base Policy, partners int) Policy {
	smallest := int64(RateMax)
	for _, g := range s.Grants() {
		smallest = min(smallest, int64(g.Rate))
	}
	base.Weights = mergeWeights(base.Weights, s.grantWeights(base.Weights, partners, smallest))
	return base
}

// WeightedForLine is Weighted for the waiting line, in which so many partners without a grant wait. They share all that the
// grants leave: neither idle partners nor a tiny grant raise the weight of a sale.
func (s *Schedule) WeightedForLine(base Policy, others int) Policy {
	base.Weights = mergeWeights(base.Weights, s.grantWeights(base.Weights, len(s.Grants())+max(others, 1), RateMax))
	return base
}

// editSchedule replaces the schedule by a copy with the next version. The copy shares its slices: clone before writing.
func (m *Machine) editSchedule() *Schedule {
	m.needs(VersionStatistics)
	next := *m.schedule
	next.Version++
	m.schedule = &next
	return &next
}

func (m *Machine) recordNodeCapacity(c *command.RecordNodeCapacity, out *Result) {
	next := NodeCapacity{c.GetSignIns(), c.GetFixed(), c.GetWorkersMax(), Millis(c.GetLeadMs())}
	switch {
	case !next.valid(&m.limits):
		out.Verdict = BadCommand
	case next != m.schedule.Nodes:
		s := m.editSchedule()
		s.Nodes = next
		m.advance(s)
	}
}

func (n *NodeCapacity) valid(l *Limits) bool {
	return n.SignIns <= RateMax && max(n.Fixed, n.WorkersMax) <= uint32(l.Nodes) && n.Lead >= 0 && n.Lead <= LeadMax
}

// advanceIfDue is called whenever the journal's time has advanced.
func (m *Machine) advanceIfDue() {
	if due := m.schedule.Due; due != 0 && due <= m.now {
		m.advance(m.editSchedule())
	}
}

// advance brings a schedule that is being edited, and the floors of the targets, up to the journal's time.
func (m *Machine) advance(s *Schedule) {
	m.advancePlans(s)
	m.advanceCampaigns(s)
	s.Due = s.dueAfter(m.now, &m.limits)
	workers, level := s.floors(m.now)
	if was := m.targets.Workers.Floor; workers != was {
		w := &m.editTargets().Workers
		w.Fence, w.Floor = m.numberAfter(w.Fence), workers // providers order changes by their fences
		m.audit(Act{Verb: VerbWorkersFloor, From: was, To: workers})
	}
	if level != m.targets.Level.Floor {
		m.editTargets().Level.Floor = level
	}
}

// floors returns the least number of workers and the least level that the active plan and the campaigns need.
func (s *Schedule) floors(now Millis) (workers, level uint32) {
	if a := s.Active(); a != nil {
		workers, level = a.Plan.Workers, a.Plan.Level
	}
	for i := range s.Campaigns {
		c := &s.Campaigns[i]
		for j, step := range c.Steps {
			if step.From-s.Nodes.Lead <= now && now < c.StepEnd(j) {
				workers = max(workers, step.Workers)
			}
		}
	}
	return workers, level
}

func (s *Schedule) dueAfter(now Millis, l *Limits) (due Millis) {
	consider := func(times ...Millis) {
		for _, at := range times {
			if at > now && (due == 0 || at < due) {
				due = at
			}
		}
	}
	if s.Pending.Number > 0 {
		consider(s.pendingEnds(l))
	}
	if len(s.Activations) > 0 {
		consider(s.Activations[0].Start, s.Activations[0].End)
	}
	for i := range s.Campaigns {
		c := &s.Campaigns[i]
		for _, step := range c.Steps {
			consider(step.From-s.Nodes.Lead, step.From)
		}
		consider(c.End)
	}
	return due
}

// write writes nothing if there never was a schedule, so that earlier versions can read the snapshot.
func (s *Schedule) write(w *snapshotWriter) {
	if s.Version == 0 {
		return
	}
	n := &s.Nodes
	b := appendUints(nil, s.Version, s.Fence, s.active, uint64(s.outageStart), uint64(s.outageEnd), uint64(n.SignIns), uint64(n.Fixed), uint64(n.WorkersMax), uint64(n.Lead))
	if s.Pending.Number > 0 {
		b = appendActivation(b, &s.Pending)
	}
	w.record(kindSchedule, b)
	for i := range s.Plans {
		w.record(kindPlan, appendPlan(b[:0], &s.Plans[i]))
	}
	for i := range s.Activations {
		w.record(kindActivation, appendActivation(b[:0], &s.Activations[i]))
	}
	for i := range s.Campaigns {
		w.record(kindCampaign, appendCampaign(b[:0], &s.Campaigns[i]))
	}
}

// Flags in the byte of a plan's advice. The longest wait and the notice then follow the weights.
const (
	planHasLineWait = 1 << 6
	planHasNotice   = 1 << 5
)

func appendPlan(to []byte, p *Plan) []byte {
	to = appendText(appendText(to, p.Name), p.Description)
	for class, share := range p.Shares {
		to = appendUints(to, uint64(share), uint64(bit(p.HasShare[class])), uint64(bit(p.Closed[class])))
	}
	hasNotice := p.Notice != WaitingNotice{}
	advice := byte(p.Advice) | planHasLineWait*bit(p.LineWaitMax != 0) | planHasNotice*bit(hasNotice)
	to = appendUints(to, uint64(p.RedirectShare), uint64(p.Level), uint64(p.Workers), uint64(advice), uint64(len(p.Weights)))
	for _, w := range p.Weights {
		to = appendUints(to, uint64(w.Partner), uint64(w.Hundredths))
	}
	if p.LineWaitMax != 0 {
		to = appendUints(to, uint64(p.LineWaitMax))
	}
	if hasNotice {
		to = appendWaitingNotice(to, p.Notice)
	}
	return to
}

func (p *parser) plan() (plan Plan) {
	plan.Name, plan.Description = p.string(), p.string()
	for class := range plan.Shares {
		plan.Shares[class], plan.HasShare[class], plan.Closed[class] = uint16(p.atMost(ShareWhole)), p.flag(), p.flag()
	}
	plan.RedirectShare, plan.Level, plan.Workers, plan.Advice = uint16(p.atMost(ShareWhole)), p.uint32(), p.uint32(), Advice(p.byte())
	for left := p.atMost(WeightsMax); left > 0 && !p.bad; left-- {
		plan.Weights = append(plan.Weights, Weight{PartnerID(p.uint32()), p.uint32()})
	}
	if plan.Advice&planHasLineWait != 0 {
		plan.Advice &^= planHasLineWait
		plan.LineWaitMax = p.millis()
		p.bad = p.bad || plan.LineWaitMax == 0
	}
	if plan.Advice&planHasNotice != 0 {
		plan.Advice &^= planHasNotice
		plan.Notice = p.waitingNotice()
	}
	limits := DefaultLimits()
	p.bad = p.bad || plan.Check(&limits) != nil
	return plan
}

func appendActivation(to []byte, a *Activation) []byte {
	to = appendPlan(appendUints(to, a.Number, uint64(a.Start), uint64(a.End), uint64(a.At)), &a.Plan)
	return appendText(appendText(appendText(to, a.Reason), a.Operator), a.Approver)
}

func (p *parser) activation() (a Activation) {
	a.Number, a.Start, a.End, a.At = p.uint(), p.millis(), p.millis(), p.millis()
	a.Plan = p.plan()
	a.Reason, a.Operator, a.Approver = p.string(), p.string(), p.string()
	p.bad = p.bad || a.Number == 0 || a.End <= a.Start
	return a
}

// readSchedule reads a record of one of the kinds that Schedule.write writes.
func (t *tables) readSchedule(kind byte, p *parser) bool {
	s := t.schedule
	if (s.Version == 0) != (kind == kindSchedule) || t.newest < VersionStatistics {
		return false
	}
	switch kind {
	case kindSchedule:
		s.Version, s.Fence, s.active, s.outageStart, s.outageEnd = p.uint(), p.uint(), p.uint(), p.millis(), p.millis()
		if s.Nodes = (NodeCapacity{p.uint32(), p.uint32(), p.uint32(), p.millis()}); len(p.rest) > 0 {
			s.Pending = p.activation()
		}
		limits := DefaultLimits()
		return s.Version > 0 && s.Nodes.valid(&limits)
	case kindPlan:
		n := len(s.Plans)
		s.Plans = append(s.Plans, p.plan())
		return n < PlansMax && (n == 0 || s.Plans[n-1].Name < s.Plans[n].Name)
	case kindActivation:
		n := len(s.Activations)
		s.Activations = append(s.Activations, p.activation())
		return n < ActivationsMax && (n == 0 || s.Activations[n-1].End <= s.Activations[n].Start)
	}
	c := p.campaign()
	twice := slices.ContainsFunc(s.Campaigns, func(other Campaign) bool { return other.ID == c.ID })
	s.Campaigns = append(s.Campaigns, c)
	return !twice && len(s.Campaigns) <= CampaignsMax && t.partnerIndex[c.Partner] != nil
}

// deriveSchedule computes what a snapshot does not hold of the schedule, and reports whether it is consistent.
func (t *tables) deriveSchedule(l *Limits) bool {
	s := t.schedule
	if s.active != 0 && (len(s.Activations) == 0 || s.Activations[0].Number != s.active) {
		return false
	}
	s.Due = s.dueAfter(t.now, l)
	t.targets.Workers.Floor, t.targets.Level.Floor = s.floors(t.now)
	return true
}
