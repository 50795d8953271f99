package ops

import (
	"fmt"
	"slices"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/replica"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/verdict"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
)

// nodeStatus is a Status with what is needed only to judge it.
type nodeStatus struct {
	Status
	onlyHere       []string       // the failed checks that affect this node alone
	leaving        *phrase.Phrase // that workers will soon be removed; nil: they will not
	scheduleAdvice sentences      // on plans, campaigns and locked partners
	clock          *phrase.Phrase // Clock.Remedy
	hold           *Hold          // nil: there is none, or this is a worker
	closedByPlan   []string       // the classes that the active plan closes
	electing       bool           // calls wait for the next leader
}

// lineOf converts the state of the line; nil: there is no line.
func lineOf(s *cluster.Status, waits func() Waits) *LineStatus {
	if !s.Line.On {
		return nil
	}
	l := &LineStatus{Closed: s.Line.Closed, Waiting: s.Line.Waiting, PerSecond: s.Line.Pace.PerSecond}
	if s.Line.Closed {
		at := timeOf(s.Line.Watermark)
		l.Watermark = &at
	}
	if s.Role == "leader" {
		l.Carried, l.NoShows = &s.Line.Room.Carries, &s.Line.Room.NoShows
	}
	if there := int(s.Line.Room.There + 0.5); s.Role == "leader" && there > 0 {
		there = min(there, l.Waiting)
		l.There = &there
	}
	if waits != nil {
		l.Waits = waits()
	}
	return l
}

// CoreStatusOf converts the state of a node's connection to the core.
func CoreStatusOf(c cluster.CoreStatus) CoreStatus {
	return CoreStatus{Reachable: c.Reachable, Since: c.Since.UTC(), LastError: c.LastError}
}

// DiskStatusOf converts the replica's figures; nil: a worker, or not measured yet.
func DiskStatusOf(r *replica.Stats) *DiskStatus {
	if r.DiskLow == 0 {
		return nil
	}
	d := &DiskStatus{FreeBytes: r.DiskFree, LowBytes: r.DiskLow, WarnBytes: r.DiskWarn}
	if r.SnapshotError != nil {
		d.SnapshotError = r.SnapshotError.Error()
	}
	return d
}

// statusWith collects the node's state, with the figures that only the leader's status has; nil: that is not at hand. It returns
// false if the node does not answer in time, with what is known without it.
func (p *port) statusWith(leader *Status) (Status, bool) {
	ready, onlyHere := runChecks(p.checkers)
	now, _, ok := p.statuses.call(func() nodeStatus { return p.statusOf(p.Bank.Status()) })
	now.Ready, now.Checks, now.onlyHere, now.Version = ready.Ready, ready.Checks, onlyHere, p.Version
	if members, told := p.membersNow(ready); told {
		now.Cluster = &members
	}
	if p.Levers != nil {
		_, found := p.Levers.Watch()
		now.Bottleneck = limitOf(found)
	}
	now.Health, now.Drill = p.health(), p.Drill
	if p.ArchiveStatus != nil {
		now.Archive = p.ArchiveStatus()
	}
	if p.OutboxLag != nil {
		now.OutboxLagSeconds = int(p.OutboxLag().Seconds())
	}
	now.adopt(leader)
	if h := now.Health; h != nil && h.Line != nil && now.Line != nil && now.Line.Closed { // one answer must not have two lengths of the line
		now.Line = new(*now.Line)
		if now.Line.Waiting = h.Line.Waiting; now.Line.There != nil {
			now.Line.There = new(min(*now.Line.There, h.Line.Waiting))
		}
	}
	now.judge()
	if leader == nil {
		now.LeaderAdvicePhrases = adviceFrom(p.LeaderAdvicePhrases, p.LeaderAdvice)
		now.LeaderAdvice = phrase.Texts(now.LeaderAdvicePhrases)
	}
	now.advise(slices.Concat(phrase.Or(now.LeaderAdvicePhrases, now.LeaderAdvice), now.scheduleAdvice, adviceFrom(p.AdvicePhrases, p.Advice))...)
	if p.Expiring != nil {
		now.Expiring = p.Expiring()
		now.advise(expiryAdvice(now.Expiring)...)
	}
	return now.Status, ok
}

// adviceFrom asks the functions of Config that are set.
func adviceFrom(phrases func() sentences, texts func() []string) (all sentences) {
	if phrases != nil {
		all = phrases()
	}
	if texts != nil {
		all = slices.Concat(all, phrase.Or(nil, texts()))
	}
	return all
}

func (s *nodeStatus) setVerdict(level verdict.Level, headline *phrase.Phrase) {
	s.VerdictLevel, s.VerdictPhrase, s.Verdict = level, headline, headline.String()
}

func (s *nodeStatus) advise(advice ...*phrase.Phrase) {
	s.AdvicePhrases, s.Advice = append(s.AdvicePhrases, advice...), append(s.Advice, phrase.Texts(advice)...)
}

// judge sets the verdict on "are payments getting through?", and the advice.
func (s *nodeStatus) judge() {
	s.setVerdict(verdict.Good, phrase.New("verdict.well"))
	s.Advice, s.AdvicePhrases = []string{}, nil
	if s.Drill {
		s.advise(phrase.New("node.drill"))
	}
	last := false // no other node can take this one's customers
	if s.Cluster != nil {
		others, _ := api.Without(s.Cluster, s.Cluster.Self)
		last = others == 0
	}
	for _, c := range s.Checks {
		switch {
		case c.OK:
			continue
		case !slices.Contains(s.onlyHere, c.Name) || last:
			s.setVerdict(verdict.Failing, phrase.New("verdict.failing"))
		case s.Well():
			s.setVerdict(verdict.Degraded, phrase.New("verdict.others-serve"))
		}
		s.advise(c.Phrase.Or(c.Problem()))
	}
	if c := s.Cluster; c != nil && !c.Alone && c.Leader == 0 && s.VerdictLevel == verdict.Failing { // the others may have a leader
		s.setVerdict(verdict.Failing, phrase.New("verdict.failing-here"))
	}
	if s.Ready {
		s.judgeClasses()
	}
	if s.Storage.Full() && s.Well() {
		s.setVerdict(verdict.Degraded, phrase.New("verdict.bank-full"))
	}
	if s.electing && s.Well() {
		s.setVerdict(verdict.Unknown, phrase.New("verdict.electing"))
		s.advise(phrase.New("advice.leader-lost"))
	}
	if l := s.Line; l != nil && l.Closed && l.Waiting > 0 {
		line := phrase.New("advice.line", "n", money.Grouped(int64(l.Waiting)), "rate", fmt.Sprintf("%.3g", l.PerSecond))
		if s.Well() && (s.Health == nil || s.Health.Level == verdict.Good || s.Health.Cause == verdict.AtCapacity || s.Health.Cause == verdict.AtCeiling) {
			line = phrase.Join("join.sentences", line, phrase.New("advice.line-normal"))
		}
		s.advise(line)
	}
	// Calls wait for the core now and then on any day, which calls for nothing while the verdict finds no cause.
	calm := s.Health != nil && s.Health.Cause == verdict.None
	if l := s.Bottleneck; l != nil && l.Advice() != "" && !s.diagnosed() && (!calm || l.What != expansion.LimitCore.String()) {
		s.advise(phrase.New("advice.bottleneck", "what", l.Phrase.Or(l.Text), "advice", api.LimitAdviceOf(l)))
	}
	if s.leaving != nil {
		s.advise(s.leaving)
	}
	if len(s.CutOff) > 0 && s.Core.Reachable { // otherwise it is hardly their networks, and a check has said it
		s.advise(phrase.New("advice.cut-off", "nodes", api.NodesOf(s.CutOff)))
	}
	if r := s.Reads; r != nil && r.Node == 0 {
		s.advise(phrase.New("advice.reads", "time", r.Since))
	}
	s.advise(slices.Concat(s.Disk.Phrases(), s.Storage.Phrases(), s.Upgrade.Phrases())...)
	if s.clock != nil && !s.Clock.Stopped { // or a check has said it
		s.advise(s.clock)
	}
	s.judgePayments()
	s.judgeOutcomes()
	s.judgeClosed()
}

// diagnosed reports whether the verdict names a cause. Then only the verdict says whether more nodes would help.
func (s *nodeStatus) diagnosed() bool {
	return s.Health != nil && (s.Health.Level == verdict.Degraded || s.Health.Level == verdict.Failing)
}

// judgeOutcomes replaces a headline that says that customers are served, if the verdict on the whole cluster says otherwise.
func (s *nodeStatus) judgeOutcomes() {
	h := s.Health
	if h == nil || !(h.Level != verdict.Good && s.Well() || h.Level == verdict.Failing && s.VerdictPhrase.Is("verdict.others-serve")) {
		return
	}
	level := h.Level
	if h.Cause == verdict.NodeDown { // "Payments are getting through, but …"
		level = verdict.Good
	}
	s.setVerdict(level, phrase.Untranslated(h.Text.Headline)) // Health has its cause, from which it is translated
}

// webhooksLateAfter is the lag of webhooks from which the status has advice on it.
const webhooksLateAfter = time.Minute

// proposalsAdvised is how many of the decisions that wait for a second operator the advice names.
const proposalsAdvised = 5

// judgePayments advises on the payments that need a person.
func (s *nodeStatus) judgePayments() {
	if s.Restored != nil {
		s.advise(phrase.New("advice.restored", "time", *s.Restored), phrase.New("advice.restored-held"))
		if s.hold != nil {
			s.advise(s.hold.NextPhrase)
		}
	}
	if s.InDoubt > 0 {
		advice := phrase.New("advice.in-doubt")
		if s.Obstacle != "" {
			advice = phrase.Join("join.sentences", advice, phrase.New("advice.obstacle", "answer", s.ObstaclePhrase.Or(s.Obstacle)))
		}
		s.advise(advice)
	}
	for _, p := range s.Proposals[:min(len(s.Proposals), proposalsAdvised)] {
		s.advise(phrase.New("advice.proposal", "operator", p.Operator, "time", p.Expires, "command", approveCommand(p.Request)))
	}
	if more := len(s.Proposals) - proposalsAdvised; more > 0 {
		s.advise(phrase.New("advice.proposals", "n", more))
	}
	if s.Disagreements > 0 {
		s.advise(phrase.New("advice.disagreements"))
	}
	if lag := time.Duration(s.OutboxLagSeconds) * time.Second; lag >= webhooksLateAfter {
		s.advise(phrase.New("advice.webhooks-late", "lag", lag))
	}
}

// judgeClasses looks at what is refused. What an operator has closed is no fault of the core's.
func (s *nodeStatus) judgeClasses() {
	plan := gate.Plan.String()
	for _, c := range s.Classes {
		switch {
		case c.Refused == "":
			continue
		case c.Class == gate.Confirm.String():
			s.setVerdict(verdict.Degraded, phrase.New("verdict.confirmations", "code", phrase.Word("word.refusal", c.Refused)))
			switch c.Refused {
			case plan, gate.NoLeader.String(): // see below; and a leader that stays away fails a check
			case gate.Breaker.String():
				if !slices.ContainsFunc(s.Checks, func(c Checked) bool { return c.Name == "core" && !c.OK }) { // which says it
					s.advise(phrase.New("advice.no-connection"))
				}
			case gate.Stalled.String():
				s.advise(phrase.New("advice.core-silent"))
			default:
				if !s.diagnosed() {
					s.advise(phrase.New("advice.core-full"))
				}
			}
		case c.Class == gate.Inquiry.String() && c.Refused == gate.Stalled.String() && s.Well():
			s.advise(phrase.New("advice.no-balances"))
		case c.Class == gate.SignIn.String() && c.Refused == plan && s.Well():
			s.setVerdict(verdict.Degraded, phrase.New("verdict.sign-in-closed", "code", phrase.Word("word.refusal", plan)))
		}
		if c.Refused == plan && !slices.Contains(s.closedByPlan, c.Class) { // which has its own advice
			s.advise(phrase.New("advice.closed", "class", phrase.Word("word.class", c.Class), "name", c.Class))
		}
	}
}

func (p *port) statusOf(s cluster.Status) nodeStatus {
	out := nodeStatus{hold: p.hold(), electing: s.Electing, clock: s.Clock.Phrase.Or(s.Clock.Remedy)}
	out.Status = Status{
		Node: uint32(s.Node), Role: s.Role, Term: s.Replica.Term, Applied: s.Replica.AppliedIndex, Stamp: s.Stamp.Time().UTC(),
		Seats: s.Gate.Taken, Limit: s.Gate.Limit, Stalled: s.Gate.Stalled, Open: s.Counts.Open - s.Counts.MandatesAwaiting,
		Storage: storageOf(&s.Counts), Mandates: s.Counts.Mandates - s.Counts.MandatesAwaiting - s.Counts.MandatesToActivate,
		Upgrade: UpgradeOf(s.Upgrade), OldHashes: s.Counts.OldHashes,
		NoLimits: s.Counts.StoredMax > 0 && s.Counts.BankLimits == 0, ReferenceRange: s.Counts.ReferenceRange(),
		Obstacle: s.Obstacle, InDoubt: s.Counts.ByState[journal.StateInDoubt] + s.Counts.ByState[journal.StateReversing],
		Outbox: s.Counts.Outbox, Disagreements: s.Counts.Contradictions + int(s.Counts.ContradictionsDropped), Waiting: s.Waiting,
		Core: CoreStatusOf(s.Core), Disk: DiskStatusOf(&s.Replica), ObstaclePhrase: s.ObstaclePhrase,
		Clock: ClockStatus{DeviationMillis: s.Clock.Deviation.Milliseconds(), Stopped: s.Clock.Stopped, Remedy: s.Clock.Remedy},
	}
	_ = p.view(func(m *journal.Machine) { out.NoImportApproval = !m.ImportsNeedApproval() }) // a worker has it from the leader
	for _, n := range s.CutOff {
		out.CutOff = append(out.CutOff, uint32(n))
	}
	if !s.Reads.Since.IsZero() {
		out.Reads = &ReadsStatus{Node: uint32(s.Reads.Node), Since: s.Reads.Since.UTC()}
	}
	if p.Levers != nil {
		workers := leverOf(&p.Levers.Wishes().Workers)
		out.leaving = scaleInWarning(&workers, p.Bank.Now)
	}
	if out.Restored = timeOrNil(s.Counts.Restored); p.Records != nil && !p.worker() {
		out.Proposals = p.appendProposals(out.Proposals, p.Records.Proposals())
	}
	out.scheduleAdvice, out.closedByPlan = slices.Concat(p.planAdvice(), p.campaignAdvice(), p.lockAdvice()), p.closedByPlan()
	out.Line = lineOf(&s, p.Waits)
	for c := range gate.Class(gate.Classes) {
		line := ClassStatus{Class: c.String(), Queued: s.Gate.QueuedBy[c], Inside: s.Gate.TakenBy[c], WaitMillis: int(s.Gate.Wait[c].Milliseconds())}
		if refusal, refused := p.Bank.Refused(c); refused {
			line.Refused = refusal.Reason.String()
		}
		out.Classes = append(out.Classes, line)
	}
	return out
}

// UpgradeOf converts the state of an upgrade; nil: no node is known to be old.
func UpgradeOf(s cluster.UpgradeStatus) *Upgrade {
	var u Upgrade
	for _, node := range s.Old {
		u.Old = append(u.Old, uint32(node))
	}
	for _, node := range s.Refused {
		u.Refused = append(u.Refused, uint32(node))
	}
	if u.Old == nil && u.Refused == nil {
		return nil
	}
	return &u
}
