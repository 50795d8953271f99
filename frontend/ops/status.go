package ops

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/replica"
	"netbank/cluster/verdict"
	"netbank/frontend/money"
)

// Status is the answer of GET /api/v1/status, and what `netbank status` prints.
type Status struct {
	Ready         bool          `json:"ready"`            // customers may be sent here
	Verdict       string        `json:"verdict"`          // are payments getting through? in one sentence
	Advice        []string      `json:"advice"`           // what to look at, and what to do
	Health        *Health       `json:"health,omitempty"` // the verdict on the whole cluster; missing: the node has no monitor
	Checks        []Checked     `json:"checks"`
	Version       string        `json:"version,omitempty"`
	Cluster       *Members      `json:"cluster,omitempty"` // missing: the node did not answer in time
	Node          uint32        `json:"node"`
	Role          string        `json:"role"` // leader, starting, follower or worker
	Term          uint64        `json:"term"`
	Applied       uint64        `json:"applied"` // index of the last journal entry applied
	Stamp         time.Time     `json:"stamp"`   // the journal's time
	Seats         int           `json:"seats"`   // calls inside the core
	Limit         int           `json:"limit"`
	Stalled       bool          `json:"stalled"`
	Open          int           `json:"open"`                 // payments not yet final
	InDoubt       uint64        `json:"inDoubt"`              // in doubt or being reversed
	Obstacle      string        `json:"obstacle,omitempty"`   // the core's last answer that left a payment in doubt; only on the leader
	Outbox        int           `json:"outbox"`               // notifications not yet delivered
	Disagreements int           `json:"disagreements"`        // open ones: answers of the core that contradict a payment's final state
	Waiting       int           `json:"waiting"`              // calls waiting for the journal
	Core          CoreStatus    `json:"core"`                 // this node's own connection
	CutOff        []uint32      `json:"cutOff,omitempty"`     // other nodes that cannot reach the core; only on the leader
	Reads         *ReadsStatus  `json:"reads,omitempty"`      // of a worker
	Bottleneck    *Limit        `json:"bottleneck,omitempty"` // only on the leader
	Clock         ClockStatus   `json:"clock"`
	Disk          *DiskStatus   `json:"disk,omitempty"` // missing: a worker, or not measured yet
	Classes       []ClassStatus `json:"classes"`
	Line          *LineStatus   `json:"line,omitempty"` // missing: there is none
	// Restored is the time of the backup from which the bank was restored, until it has been reconciled.
	Restored  *time.Time `json:"restored,omitempty"`
	Proposals []Proposal `json:"proposals,omitempty"` // decisions about payments that wait for a second operator
	Storage   *Storage   `json:"storage,omitempty"`   // missing: a worker
	Mandates  int        `json:"mandates,omitempty"`  // in force
	Upgrade   *Upgrade   `json:"upgrade,omitempty"`   // missing: this node knows of no old one
	// OldHashes is the number of customers whose password still has the hash of another system.
	OldHashes int `json:"oldHashes,omitempty"`
	// FiguresFrom is the leader, if another node was asked and has got the figures that only the leader has.
	FiguresFrom uint32 `json:"figuresFrom,omitempty"`
	// LeaderAdvice is the part of Advice that the leader gives for the whole cluster.
	LeaderAdvice []string `json:"leaderAdvice,omitempty"`

	leaving        string   // that workers will soon be removed; empty: they will not
	scheduleAdvice []string // on plans and campaigns
	closedByPlan   []string // the classes that the active plan closes
	electing       bool     // calls wait for the next leader
}

// LineStatus is the state of the waiting room.
type LineStatus struct {
	Closed    bool       `json:"closed"`              // new customers wait
	Waiting   int        `json:"waiting"`             // customers in line
	There     *int       `json:"there,omitempty"`     // those of them who have looked at their place lately; only on the leader, if it knows
	Watermark *time.Time `json:"watermark,omitempty"` // everybody who came earlier has been called; only while closed
	PerSecond float64    `json:"perSecond"`           // customers called, recent mean
	Carried   *float64   `json:"carried,omitempty"`   // capacity in customers a second; only on the leader
	NoShows   *float64   `json:"noShows,omitempty"`   // share of those called who do not come; only on the leader
	Waits     Waits      `json:"waits"`               // of customers admitted by this node since it started
}

// Waits compares waiting times in the line with the range that customers were first shown.
type Waits struct {
	Inside  uint64 `json:"inside"`
	Earlier uint64 `json:"earlier"`
	Later   uint64 `json:"later"`
	Untold  uint64 `json:"untold"` // no time was shown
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

// Staying says in words how many of those who wait are still there; empty: nobody knows.
func (l *LineStatus) Staying() string {
	if l.There == nil {
		return ""
	}
	return fmt.Sprintf(" (%s still there)", money.Grouped(int64(*l.There)))
}

// Pace returns the capacity in words; empty: only the leader knows it.
func (l *LineStatus) Pace() string {
	if l.Carried == nil {
		return ""
	}
	return fmt.Sprintf("%.3g customers a second", *l.Carried)
}

// Told says in words how accurate the displayed waiting times were.
func (w Waits) Told() string {
	all := w.Inside + w.Earlier + w.Later
	if all == 0 {
		return "no customer has finished waiting at this node yet"
	}
	return fmt.Sprintf("%d of %d customers waited as long as the page had said (%d shorter, %d longer)", w.Inside, all, w.Earlier, w.Later)
}

// CoreStatus says whether the core can be reached.
type CoreStatus struct {
	Reachable bool      `json:"reachable"`
	Since     time.Time `json:"since"`
	LastError string    `json:"lastError,omitempty"`
}

// CoreStatusOf converts the state of a node's connection to the core.
func CoreStatusOf(c cluster.CoreStatus) CoreStatus {
	return CoreStatus{Reachable: c.Reachable, Since: c.Since.UTC(), LastError: c.LastError}
}

// ReadsStatus says from which coordinator a worker, which has no journal, reads.
type ReadsStatus struct {
	Node  uint32    `json:"node"` // 0: none can be asked
	Since time.Time `json:"since"`
}

// ClockStatus is the difference between this machine's clock and the journal's time.
type ClockStatus struct {
	DeviationMillis int64  `json:"deviationMillis"`
	Stopped         bool   `json:"stopped"` // no payments are granted because of it
	Remedy          string `json:"remedy,omitempty"`
}

// DiskStatus is the free space under the data directory.
type DiskStatus struct {
	FreeBytes int64 `json:"freeBytes"`
	LowBytes  int64 `json:"lowBytes"` // with less, the node may soon stop
	// SnapshotError is why the last snapshot of the journal failed; empty if it succeeded.
	SnapshotError string `json:"snapshotError,omitempty"`
}

// Free returns the free space in words.
func (d *DiskStatus) Free() string { return megabytes(d.FreeBytes) }

// Advice says what is wrong with the disk, and what to do.
func (d *DiskStatus) Advice() (all []string) {
	if d == nil {
		return nil
	}
	if d.FreeBytes < d.LowBytes {
		all = append(all, fmt.Sprintf("The disk of this node is nearly full: %s are free, and there should be at least %s. The node stops when the disk is full. Enlarge the disk, or delete other files on it, but nothing under --data-dir.", d.Free(), megabytes(d.LowBytes)))
	}
	if d.SnapshotError != "" {
		all = append(all, fmt.Sprintf("This node cannot write a snapshot of its journal, so the journal grows until the disk is full: %s. Check that everything under --data-dir belongs to netbank's user, and that the disk has room for more files.", d.SnapshotError))
	}
	return all
}

// DiskStatusOf converts the replica's figures; nil: a worker, or not measured yet.
func DiskStatusOf(r *replica.Stats) *DiskStatus {
	if r.DiskLow == 0 {
		return nil
	}
	d := &DiskStatus{FreeBytes: r.DiskFree, LowBytes: r.DiskLow}
	if r.SnapshotError != nil {
		d.SnapshotError = r.SnapshotError.Error()
	}
	return d
}

func megabytes(n int64) string { return money.Grouped(n>>20) + " MB" }

// ClassStatus is the state of one class of calls at the gate.
type ClassStatus struct {
	Class   string `json:"class"`
	Queued  int    `json:"queued"`
	Inside  int    `json:"inside"`
	Refused string `json:"refused,omitempty"` // the reason a new offer would get
}

// statusNow collects the node's state. ok is false if the node does not answer in time; the result then has what is
// known without it.
func (p *port) statusNow() (now Status, ok bool) { return p.statusWith(nil) }

// statusWith is statusNow with the figures that only the leader's status has; nil: it is not at hand.
func (p *port) statusWith(leader *Status) (now Status, ok bool) {
	ready := p.readiness()
	now, _, ok = p.statuses.call(func() Status { return p.statusOf(p.Bank.Status()) })
	now.Ready, now.Checks, now.Version = ready.Ready, ready.Checks, p.Version
	if members, told := p.membersNow(ready); told {
		now.Cluster = &members
	}
	if p.Levers != nil {
		_, found := p.Levers.Watch()
		now.Bottleneck = limitOf(found)
	}
	now.Health = p.health()
	now.adopt(leader)
	now.judge()
	if p.LeaderAdvice != nil && leader == nil {
		now.LeaderAdvice = p.LeaderAdvice()
	}
	now.Advice = append(now.Advice, now.LeaderAdvice...)
	now.Advice = append(now.Advice, now.scheduleAdvice...)
	if p.Advice != nil {
		now.Advice = append(now.Advice, p.Advice()...)
	}
	return now, ok
}

// judge sets the verdict on "are payments getting through?", and the advice.
func (s *Status) judge() {
	s.Verdict, s.Advice = "Payments are getting through", []string{}
	last := false // no other node can take this one's customers
	if s.Cluster != nil {
		others, _ := s.Cluster.without(s.Cluster.Self)
		last = others == 0
	}
	for _, c := range s.Checks {
		switch {
		case c.OK:
			continue
		case !c.here || last:
			s.Verdict = "Payments are not getting through"
		case s.Well():
			s.Verdict = servedElsewhere
		}
		s.Advice = append(s.Advice, c.Problem())
	}
	if c := s.Cluster; c != nil && !c.Alone && c.Leader == 0 && !s.Well() { // the others may have a leader
		s.Verdict += " at this node"
	}
	if s.Ready {
		s.judgeClasses()
	}
	if s.Storage.Full() && s.Well() {
		s.Verdict = "New payments are being refused: bank-full"
	}
	if s.electing && s.Well() {
		s.Verdict = "Payments wait for a new leader"
		s.Advice = append(s.Advice, "The last leader was lost a moment ago. The next one is usually elected within about a second.")
	}
	if l := s.Line; l != nil && l.Closed && l.Waiting > 0 {
		s.Advice = append(s.Advice, fmt.Sprintf("New customers wait in line: %s, and %.3g a second are admitted.", peopleText(l.Waiting), l.PerSecond))
		if s.Well() && (s.Health == nil || s.Health.Level == verdict.Good || s.Health.Cause == verdict.AtCapacity) {
			s.Advice[len(s.Advice)-1] += " This is normal while more customers come than can be served."
		}
	}
	if l := s.Bottleneck; l != nil && l.Advice() != "" && (s.Health == nil || s.Health.Cause != verdict.SignInStorm || l.WorkersHelp) { // no contrary remedies
		s.Advice = append(s.Advice, fmt.Sprintf("Bottleneck: %s. %s", l.Text, l.Advice()))
	}
	if s.leaving != "" {
		s.Advice = append(s.Advice, s.leaving)
	}
	if len(s.CutOff) > 0 && s.Core.Reachable { // otherwise it is hardly their networks, and a check has said it
		s.Advice = append(s.Advice, fmt.Sprintf("Other nodes cannot reach the core: %s. Payments at these nodes are refused. Check their networks.", nodesOf(numbers(s.CutOff))))
	}
	if r := s.Reads; r != nil && r.Node == 0 {
		s.Advice = append(s.Advice, fmt.Sprintf("This worker has not reached any coordinator since %s, so what it shows may be out of date. Check its network, and that the coordinators run.", stamp(r.Since)))
	}
	s.Advice = append(s.Advice, slices.Concat(s.Disk.Advice(), s.Storage.Advice(), s.Upgrade.Advice())...)
	if s.Clock.Remedy != "" && !s.Clock.Stopped { // or a check has said it
		s.Advice = append(s.Advice, s.Clock.Remedy)
	}
	s.judgePayments()
	s.judgeOutcomes()
}

// judgeOutcomes replaces a headline that says that customers are served, if the verdict on the whole cluster says otherwise.
func (s *Status) judgeOutcomes() {
	if h := s.Health; h != nil && (h.Level != verdict.Good && s.Well() || h.Level == verdict.Failing && s.Verdict == servedElsewhere) {
		s.Verdict = h.Text.Headline
	}
}

const servedElsewhere = "This node gets no customers; other nodes serve them"

// proposalsAdvised is how many of the decisions that wait for a second operator the advice names.
const proposalsAdvised = 5

// judgePayments advises on the payments that need a person.
func (s *Status) judgePayments() {
	if s.Restored != nil {
		s.Advice = append(s.Advice, fmt.Sprintf("The bank is restored, not reconciled: the core may have debited payments after the backup of %s that netbank does not know. Run `netbank reconcile FILE` with the core's end-of-day files since then.", stamp(*s.Restored)),
			"Debits and refunds are held until then, because revocations, the sums of limits and refunds, and idempotency keys from after the backup are lost. First revoke again the mandates that were revoked since; docs/backup.md says how to find them.")
	}
	if s.InDoubt > 0 {
		advice := "Some payments are in doubt. netbank asks the core about them; there is nothing to do as long as their number falls. " +
			"If it does not, ask the core's operators what became of each, and end it with `netbank payments resolve ID --paid --reason …`, or with --not-charged."
		if s.Obstacle != "" {
			advice += " The core's last answer that left a payment in doubt, " + s.Obstacle
		}
		s.Advice = append(s.Advice, advice)
	}
	for _, p := range s.Proposals[:min(len(s.Proposals), proposalsAdvised)] {
		s.Advice = append(s.Advice, fmt.Sprintf("A decision of %s waits for a second operator until %s: %s.", p.Operator, stamp(p.Expires), approveCommand(p.Payment, p.Outcome)))
	}
	if more := len(s.Proposals) - proposalsAdvised; more > 0 {
		s.Advice = append(s.Advice, fmt.Sprintf("Further decisions wait for a second operator: %d. `netbank status --json` lists all.", more))
	}
	if s.Disagreements > 0 {
		s.Advice = append(s.Advice, "The core has contradicted the final state of some payments. List them with `netbank disagreements`, compare them with the core's records, and close each one that is settled.")
	}
}

// judgeClasses looks at what is refused. What an operator has closed is no fault of the core's.
func (s *Status) judgeClasses() {
	plan := gate.Plan.String()
	for _, c := range s.Classes {
		switch {
		case c.Refused == "":
			continue
		case c.Class == gate.Confirm.String():
			s.Verdict = "New confirmations are being refused: " + c.Refused
			switch c.Refused {
			case plan, gate.NoLeader.String(): // see below; and a leader that stays away fails a check
			case gate.Breaker.String():
				if !slices.ContainsFunc(s.Checks, func(c Checked) bool { return c.Name == "core" && !c.OK }) { // which says it
					s.Advice = append(s.Advice, "There is no connection to the core. Ask the core's operators, and check the network; netbank keeps trying.")
				}
			case gate.Stalled.String():
				s.Advice = append(s.Advice, "The core has stopped answering. Ask the core's operators; netbank tries a few calls until it answers again.")
			default:
				s.Advice = append(s.Advice, "The core takes no more than it takes now. More nodes would not help; ask the core's operators, or raise the limit if the core has room.")
			}
		case c.Class == gate.Inquiry.String() && c.Refused == gate.Stalled.String() && s.Well():
			s.Advice = append(s.Advice, "The core does not answer balances, so pages show none. Ask the core's operators; netbank asks for one at a time until the core answers.")
		case c.Class == gate.SignIn.String() && c.Refused == plan && s.Well():
			s.Verdict = "Nobody can sign in: " + plan
		}
		if c.Refused == plan && !slices.Contains(s.closedByPlan, c.Class) { // which has its own advice
			s.Advice = append(s.Advice, fmt.Sprintf("An operator has closed the class %s. `netbank policy show` says who and why; `netbank policy set --open %[1]s --reason \"it is over\"` opens it.", c.Class))
		}
	}
}

func numbers(all []uint32) (nodes []journal.NodeID) {
	for _, n := range all {
		nodes = append(nodes, journal.NodeID(n))
	}
	return nodes
}

// Well reports whether payments are getting through.
func (s *Status) Well() bool { return strings.HasPrefix(s.Verdict, "Payments are getting") }

func (p *port) statusOf(s cluster.Status) Status {
	out := Status{
		Node: uint32(s.Node), Role: s.Role, Term: s.Replica.Term, Applied: s.Replica.AppliedIndex, Stamp: s.Stamp.Time().UTC(),
		Seats: s.Gate.Taken, Limit: s.Gate.Limit, Stalled: s.Gate.Stalled, Open: s.Counts.Open - s.Counts.MandatesAwaiting,
		Storage: storageOf(&s.Counts), Mandates: s.Counts.Mandates - s.Counts.MandatesAwaiting, Upgrade: UpgradeOf(s.Upgrade), OldHashes: s.Counts.OldHashes,
		Obstacle: s.Obstacle, InDoubt: s.Counts.ByState[journal.StateInDoubt] + s.Counts.ByState[journal.StateReversing],
		Outbox: s.Counts.Outbox, Disagreements: s.Counts.Contradictions + int(s.Counts.ContradictionsDropped), Waiting: s.Waiting,
		Core: CoreStatusOf(s.Core), Disk: DiskStatusOf(&s.Replica), electing: s.Electing,
		Clock: ClockStatus{DeviationMillis: s.Clock.Deviation.Milliseconds(), Stopped: s.Clock.Stopped, Remedy: s.Clock.Remedy},
	}
	for _, n := range s.CutOff {
		out.CutOff = append(out.CutOff, uint32(n))
	}
	if !s.Reads.Since.IsZero() {
		out.Reads = &ReadsStatus{Node: uint32(s.Reads.Node), Since: s.Reads.Since.UTC()}
	}
	if p.Levers != nil {
		workers := leverOf(&p.Levers.Wishes().Workers)
		out.leaving = workers.scaleInWarning(p.Bank.Now)
	}
	if out.Restored = timeOrNil(s.Counts.Restored); p.Records != nil {
		for _, waiting := range p.Records.Proposals() {
			out.Proposals = append(out.Proposals, proposalOf(&waiting))
		}
	}
	out.scheduleAdvice, out.closedByPlan = append(p.planAdvice(), p.campaignAdvice()...), p.closedByPlan()
	out.Line = lineOf(&s, p.Waits)
	for c := range gate.Class(gate.Classes) {
		line := ClassStatus{Class: c.String(), Queued: s.Gate.QueuedBy[c], Inside: s.Gate.TakenBy[c]}
		if refusal, refused := p.Bank.Refused(c); refused {
			line.Refused = refusal.Reason.String()
		}
		out.Classes = append(out.Classes, line)
	}
	return out
}

// peopleText formats a number of people.
func peopleText(n int) string {
	if n == 1 {
		return "1 person"
	}
	return money.Grouped(int64(n)) + " people"
}
