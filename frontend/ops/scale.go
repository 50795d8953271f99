package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/scaling"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/verdict"
)

// Bounds of operators' requests.
const (
	// WishForMax is the longest that a temporary target can last.
	WishForMax = 31 * 24 * time.Hour
	// ActsMax is how many of the newest audit events are returned.
	ActsMax = 1000
	// LeaveWarnFor is how long before the end of a temporary change there is a warning that workers will be removed.
	LeaveWarnFor = 30 * time.Minute
)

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

// Levels are the names of the levels, by number.
var Levels = [...]string{"normal", "reserve", "emergency"}

// LevelName returns the name of a level.
func LevelName(level uint32) string { return Levels[min(level, journal.LevelEmergency)] }

// Scale is the answer of GET /api/v1/scale.
type Scale struct {
	Node    uint32 `json:"node"`   // that is asked
	Leader  uint32 `json:"leader"` // 0: none is known
	Leading bool   `json:"leading"`
	Workers Lever  `json:"workers"`
	Level   Lever  `json:"level"`
	// Ceilings are the most calls inside the core at the levels normal, reserve and emergency.
	Ceilings [3]int `json:"ceilings"`
	Approval bool   `json:"approval"` // every request needs a second operator
	Provider Runner `json:"provider"`
	// Balancers says why a balancer does not have the list of workers.
	Balancers string `json:"balancers,omitempty"`
	Nodes     []Node `json:"nodes"` // the workers that are members, as the cluster page has them
	// Limit is the present bottleneck; missing on nodes that do not lead.
	Limit *Limit `json:"limit,omitempty"`
	Auto  Auto   `json:"auto"`
	// Health is the verdict on the whole cluster, whose remedy says whether scaling would help; missing: it is good.
	Health *Health `json:"health,omitempty"`
}

// Limit is the present bottleneck, and how busy the front end is in percent, as the mean of the nodes that serve
// customers.
type Limit struct {
	What        string `json:"what"` // unknown, none, core, sign-in, processor or connections
	Text        string `json:"text"` // in a few words
	WorkersHelp bool   `json:"workersHelp"`
	Nodes       int    `json:"nodes"`
	SignIn      int    `json:"signIn"`
	Processor   int    `json:"processor"`
	Connections int    `json:"connections"`
}

// Auto is automatic expansion.
type Auto struct {
	On    bool   `json:"on"`
	Min   int    `json:"min"`
	Max   int    `json:"max"`
	Doing string `json:"doing,omitempty"` // what it does, or why it does nothing; only on the leader
}

func limitOf(f *expansion.Finding) *Limit {
	if f == nil {
		return nil
	}
	return &Limit{
		What: f.Limit.String(), Text: f.Text, WorkersHelp: f.Limit.Helps(), Nodes: f.Nodes,
		SignIn: f.Busy[expansion.SignIn], Processor: f.Busy[expansion.Processor], Connections: f.Busy[expansion.Connections],
	}
}

// Advice says whether more workers would help; empty: there is no bottleneck, or it is not known.
func (l *Limit) Advice() string {
	switch {
	case l.WorkersHelp:
		return "More workers help."
	case l.What == expansion.LimitCore.String():
		return "More workers would not help."
	}
	return ""
}

// Lever is the state of one setting.
type Lever struct {
	Fence   uint64 `json:"fence"`  // must be sent with a change
	Wished  bool   `json:"wished"` // an operator has set a target
	Value   uint32 `json:"value"`  // workers, or the level
	Base    uint32 `json:"base"`   // value after a temporary change
	Wish    *Wish  `json:"wish,omitempty"`
	Pending *Wish  `json:"pending,omitempty"` // waits for approval
	Floor   uint32 `json:"floor,omitempty"`   // the least value that the active plan and the campaigns need; Value is never below
}

// Wish is the target that an operator has set for a setting.
type Wish struct {
	Number   uint64     `json:"number"`
	Value    uint32     `json:"value"`
	At       time.Time  `json:"at"`
	Until    *time.Time `json:"until,omitempty"`
	Reason   string     `json:"reason,omitempty"`
	Operator string     `json:"operator,omitempty"` // empty: a temporary change ended
	Approver string     `json:"approver,omitempty"`
}

// Runner is the provider of workers, as the leader sees it.
type Runner struct {
	Name     string `json:"name"`  // empty: there is no provider
	Known    bool   `json:"known"` // it has answered this leader; otherwise the numbers are meaningless
	Wanted   int    `json:"wanted"`
	Running  int    `json:"running"` // -1: it does not know
	Leaving  int    `json:"leaving"`
	Problem  string `json:"problem,omitempty"`
	Remedy   string `json:"remedy,omitempty"`
	Failures int    `json:"failures"`
	// Condition is what the provider says about workers that do not run yet.
	Condition string `json:"condition,omitempty"`
	// Again is the time of the next attempt.
	Again     *time.Time `json:"again,omitempty"`
	Instances []Instance `json:"instances"`
}

// Instance is one worker, as its provider knows it.
type Instance struct {
	Name    string `json:"name"`
	Process int    `json:"process,omitempty"`
	Leaving bool   `json:"leaving"`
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
// expected to. Empty: none are removed soon.
func (l *Lever) scaleInWarning(now func() journal.Millis) string {
	if l.Wish == nil || l.Wish.Until == nil || l.Value <= max(l.Base, l.Floor) || l.Wish.Operator == expansion.Operator || l.Wish.Until.Sub(timeOf(now())) > LeaveWarnFor {
		return ""
	}
	return fmt.Sprintf("At %s, the number of workers goes back from %d to %d, because a temporary change ends. If they are needed for longer: `netbank scale out --to %d --reason \"still busy\" --for 2h`.",
		stamp(*l.Wish.Until), l.Value, max(l.Base, l.Floor), l.Value)
}

// scaleNow returns the state of the settings. ok is false if the node does not answer in time.
func (p *port) scaleNow() (s Scale, ok bool) {
	members, ok := p.membersNow(Readiness{})
	if !ok {
		return Scale{}, false
	}
	w := p.Levers.Wishes()
	s = Scale{
		Node: members.Self, Leader: members.Leader, Leading: members.leading(), Workers: leverOf(&w.Workers), Level: leverOf(&w.Level),
		Ceilings: p.Levers.Ceilings(), Approval: p.Levers.Approval(), Nodes: []Node{}, Provider: Runner{Instances: []Instance{}},
	}
	for _, n := range members.Nodes {
		if n.Role == RoleWorker {
			s.Nodes = append(s.Nodes, n)
		}
	}
	if h := p.health(); h != nil && h.Level != verdict.Good {
		s.Health = h
	}
	config, found := p.Levers.Watch()
	s.Limit, s.Auto = limitOf(found), Auto{On: config.On(), Min: config.Min, Max: config.Max}
	if found != nil {
		s.Auto.Doing = found.Doing
	}
	if err := p.Levers.Balancers(); err != nil {
		s.Balancers = "the list of workers cannot be sent: " + plain(err)
	}
	name, state := p.Levers.Workers()
	r := &s.Provider
	r.Name, r.Known, r.Problem, r.Remedy, r.Failures = name, state.Known, state.Problem, state.Remedy, state.Failures
	r.Condition = state.Standing.Condition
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
		fail(w, p.noJournal("the workers' target"))
	}
	return p.Levers != nil
}

func (p *port) scale(w http.ResponseWriter, _ *http.Request) {
	if !p.requireSettings(w) {
		return
	}
	s, ok := p.scaleNow()
	if !ok {
		fail(w, unresponsive("ask another node, and check this one's disk and log"))
		return
	}
	answer(w, http.StatusOK, s)
}

// WishRequest sets a target. It is the body of POST /api/v1/scale/{lever}.
type WishRequest struct {
	Fence      uint64 `json:"fence"` // Lever.Fence, as last read
	Value      uint32 `json:"value"` // workers, or 0 normal, 1 reserve, 2 emergency
	ForSeconds int64  `json:"forSeconds"`
	Reason     string `json:"reason"`
	// Approval makes the request wait for a second operator even if that is not required.
	Approval bool `json:"approval,omitempty"`
}

// ApproveRequest is the body of POST /api/v1/scale/{lever}/approve.
type ApproveRequest struct {
	Number uint64 `json:"number"` // Wish.Number of the pending request
	Reason string `json:"reason"`
}

func settingNamed(r *http.Request) (journal.Lever, error) {
	switch name := r.PathValue("lever"); name {
	case "workers":
		return journal.LeverWorkers, nil
	case "level":
		return journal.LeverLevel, nil
	default:
		return 0, &invalidRequest{fmt.Sprintf("the lever is %.40q", name), "choose workers or level"}
	}
}

func (p *port) setTarget(w http.ResponseWriter, r *http.Request) {
	lever, err := settingNamed(r)
	var in WishRequest
	if err != nil {
		failWith(w, err)
		return
	}
	if !body(w, r, &in) || !p.requireSettings(w) {
		return
	}
	if in.ForSeconds < 0 || in.ForSeconds > int64(WishForMax/time.Second) {
		failWith(w, &invalidRequest{fmt.Sprintf("forSeconds is %d", in.ForSeconds), fmt.Sprintf("choose 1 to %d (31 days), or 0 for no end", int64(WishForMax/time.Second))})
		return
	}
	if lever == journal.LeverLevel && in.Value > journal.LevelEmergency {
		failWith(w, &invalidRequest{fmt.Sprintf("value is %d", in.Value), fmt.Sprintf("choose 0 to %d", journal.LevelEmergency)})
		return
	}
	// A target that the provider can never reach would stay in force and be waited for.
	if most := p.Levers.WorkersMax(); lever == journal.LeverWorkers && int64(in.Value) > int64(most) {
		provider, _ := p.Levers.Workers()
		failWith(w, &invalidRequest{fmt.Sprintf("the target is %d workers, but %s runs at most %d", in.Value, cmp.Or(provider, "the provider"), most), fmt.Sprintf("choose 0 to %d", most)})
		return
	}
	in.Approval = in.Approval || p.Levers.Approval()
	p.perform(w, r, action{
		name: "scale-" + lever.String(), reason: in.Reason, standalone: lever == journal.LeverLevel, selfAudited: true,
		attributes: []any{"lever", lever.String(), "value", in.Value, "for", (time.Duration(in.ForSeconds) * time.Second).String(), "approval", in.Approval},
		preview:    func(m *Members) ([]string, error) { return p.previewTarget(r.Context(), m, lever, &in) },
		do:         func(context.Context, *Change) error { return p.commitTarget(lever, &in, caller(r)) },
	})
}

// commitTarget commits a target. If the call is repeated after an unknown outcome, it finds the target already in force.
func (p *port) commitTarget(lever journal.Lever, in *WishRequest, who string) error {
	s, ok := p.scaleNow()
	if !ok {
		return fmt.Errorf("the node did not answer within %v; nothing was changed", GlanceTimeout)
	}
	if lever == journal.LeverWorkers && !(s.Leading && s.baseKnown()) {
		leader, operator := p.Cluster.Leader()
		if s.Leading {
			leader, operator = 0, ""
		}
		return &NotLeader{Leader: leader, Operator: operator}
	}
	if lever == journal.LeverWorkers && s.Workers.has(in) || lever == journal.LeverLevel && s.Level.has(in) {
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
		return fmt.Errorf("the journal refused the request: %s", verdict)
	}
	return nil
}

// staleTarget is the error for an operator whose fence is out of date because somebody else has changed the setting.
func staleTarget(lever journal.Lever, now *journal.Wanted) error {
	text := "somebody else has changed this in the meantime: it is now " + targetText(lever, now.Now.Value)
	if now.Now.Operator != "" {
		text += fmt.Sprintf(", by %s, because: %s", now.Now.Operator, now.Now.Reason)
	}
	return &refusal{ErrNotAllowed, text, "look with `netbank scale status`, and repeat the command if it is still needed"}
}

var errOwnRequest = &refusal{ErrNotAllowed, "you cannot approve your own request", "ask another operator, who has a certificate of their own"}

func (p *port) approveTarget(w http.ResponseWriter, r *http.Request) {
	lever, err := settingNamed(r)
	var in ApproveRequest
	if err != nil {
		failWith(w, err)
		return
	}
	if !body(w, r, &in) || !p.requireSettings(w) {
		return
	}
	p.perform(w, r, action{
		name: "scale-approve", reason: in.Reason, standalone: lever == journal.LeverLevel, selfAudited: true, attributes: []any{"lever", lever.String(), "number", in.Number},
		preview: func(m *Members) ([]string, error) {
			pending := &p.Levers.Wishes().Of(lever).Pending
			if pending.Number == 0 || pending.Number != in.Number {
				return nil, &refusal{ErrNotAllowed, fmt.Sprintf("no request %d waits for approval", in.Number), "`netbank scale status` shows the requests that wait"}
			}
			if pending.Operator == caller(r) {
				return nil, errOwnRequest
			}
			until := "until somebody changes it"
			if pending.Until > 0 {
				until = "until " + stamp(timeOf(pending.Until))
			}
			return append(m.elsewhere(), fmt.Sprintf("The request of %s takes effect: %s, %s (%s).", pending.Operator, targetText(lever, pending.Value), until, pending.Reason)), nil
		},
		do: func(context.Context, *Change) error {
			verdict, err := p.Levers.Move(&journal.Command{Body: &command.Command_ApproveWish{ApproveWish: &command.ApproveWish{Lever: command.Lever(lever), Number: in.Number, Operator: caller(r)}}})
			switch {
			case err != nil:
				return err
			case verdict == journal.NotFound:
				return &refusal{ErrNotAllowed, "the request no longer waits for approval", "`netbank scale status` shows the requests that wait"}
			case verdict == journal.NotAllowed:
				return errOwnRequest
			case verdict != journal.Done:
				return fmt.Errorf("the journal refused the approval: %s", verdict)
			}
			return nil
		},
	})
}

// previewTarget describes the effect of a target, or returns why it is refused.
func (p *port) previewTarget(ctx context.Context, m *Members, lever journal.Lever, in *WishRequest) ([]string, error) {
	s, ok := p.scaleNow()
	if !ok {
		return nil, fmt.Errorf("the node did not answer within %v", GlanceTimeout)
	}
	now, preview := &s.Workers, s.previewWorkers
	if lever == journal.LeverLevel {
		now, preview = &s.Level, s.previewLevel
	}
	if in.Fence != now.Fence {
		return nil, staleTarget(lever, p.Levers.Wishes().Of(lever))
	}
	if now.has(in) {
		return append(m.elsewhere(), fmt.Sprintf("Nothing changes: the target is already %s.", targetText(lever, in.Value))), nil
	}
	effect, err := preview(max(in.Value, now.Floor))
	if in.Value < now.Floor {
		effect = append(effect, fmt.Sprintf("A plan or a campaign needs %s. The target of %s applies when that is over.", targetText(lever, now.Floor), targetText(lever, in.Value)))
	}
	if err == nil {
		err = now.checkDuration(lever, timeOf(p.Bank.Now()+journal.Millis(in.ForSeconds*1000)), in)
	}
	if err != nil {
		return nil, err
	}
	if lever == journal.LeverWorkers && s.Leading {
		err := p.Levers.Owned(ctx)
		var f *scaling.Fault
		if errors.As(err, &f) && !f.Passing { // otherwise the operator would wait for workers that never come
			return nil, &refusal{ErrNotAllowed, f.What, f.Remedy}
		}
		if err != nil {
			effect = append(effect, fmt.Sprintf("The provider cannot do this at the moment: %s.", plain(err)))
		}
	}
	if lever == journal.LeverWorkers && s.Leading && in.Value == 0 && p.Levers.Needed() {
		return nil, &refusal{ErrNotAllowed, "no other node can take the customers of these workers: payments would stop", "first start or undrain another node"}
	}
	effect = append(m.elsewhere(), effect...)
	if w := now.Pending; w != nil {
		effect = append(effect, fmt.Sprintf("The request of %s for %s, which waits for approval, is dropped (%s).", w.Operator, targetText(lever, w.Value), w.Reason))
	}
	if in.ForSeconds > 0 {
		end := time.Now().Add(time.Duration(in.ForSeconds) * time.Second)
		back := fmt.Sprint(now.Base)
		if lever == journal.LeverLevel {
			back = LevelName(now.Base)
		}
		effect = append(effect, fmt.Sprintf("It goes back to %s automatically at %s.", back, stamp(end)))
		if auto, _ := p.Levers.Watch(); auto.On() && lever == journal.LeverWorkers && !in.Approval {
			effect = append(effect, "Automatic expansion then keeps the workers that are still needed.")
		}
	} else {
		effect = append(effect, "It stays until somebody changes it.")
	}
	if in.Approval {
		effect = append(effect, fmt.Sprintf("A second operator must approve it within an hour, or nothing happens: `netbank scale approve %s --reason \"it is needed\"`.", lever))
	}
	return effect, nil
}

// has reports whether operators have already set this target.
func (l *Lever) has(in *WishRequest) bool {
	w := l.Wish
	return w != nil && w.Until == nil && w.Operator != expansion.Operator && l.Pending == nil && l.Fence == in.Fence && w.Value == in.Value && in.ForSeconds == 0
}

// checkDuration refuses a temporary change that ends before the one in force. The journal keeps only one, and a setting whose
// temporary change has ended goes back to its base. So a short rehearsal would end a whole sale's expansion. Automatic
// expansion makes its changes again when it is its turn.
func (l *Lever) checkDuration(lever journal.Lever, end time.Time, in *WishRequest) error {
	if in.ForSeconds == 0 || l.Wish == nil || l.Wish.Until == nil || !end.Before(*l.Wish.Until) || l.Wish.Operator == expansion.Operator {
		return nil
	}
	return &refusal{
		ErrNotAllowed, fmt.Sprintf("%s wants %s until %s (%s). This change would end before that, and then go back to %s", l.Wish.Operator, targetText(lever, l.Value), stamp(*l.Wish.Until), l.Wish.Reason, targetText(lever, l.Base)),
		"choose a --for that lasts until then, or leave --for out",
	}
}

// baseKnown reports whether it is known to which number of workers a temporary change goes back. The first one goes back to
// the number that runs, which only the provider can tell the leader. Later, the journal has it, and nobody has to wait for a
// provider that is slow to answer a new leader.
func (s *Scale) baseKnown() bool { return s.Workers.Wished || s.Provider.Known }

func (s *Scale) previewWorkers(n uint32) ([]string, error) {
	switch {
	case s.Provider.Name == "":
		return nil, &refusal{ErrNotAllowed, "workers cannot be started from here, because the coordinators were started without --scale", "restart the coordinators with --scale local, exec or kubernetes; or start workers by hand, with a token from `netbank cluster token --role worker --out worker.token --reason \"by hand\"`"}
	case s.Leading && !s.baseKnown() && s.Provider.Problem == "":
		return nil, &refusal{ErrNotAllowed, "the provider has not yet said how many workers run", "try again in a moment"}
	case s.Leading && !s.baseKnown():
		return nil, &refusal{ErrNotAllowed, "the provider does not say how many workers run: " + s.Provider.Problem, s.Provider.Remedy}
	}
	effect := []string{fmt.Sprintf("%s will run instead of %d (provider: %s).", workersText(n), s.Workers.Value, s.Provider.Name)}
	if n < s.Workers.Value {
		effect = append(effect, "Workers that stop finish the requests that they have; no request fails.")
	}
	return effect, nil
}

const noReserve = "this is no more than at level normal, because the coordinators were started without --core-seats-reserve or --core-seats-emergency."

func (s *Scale) previewLevel(level uint32) ([]string, error) {
	now := s.Level.Value
	effect := []string{fmt.Sprintf("At most %d calls (%s) may be inside the core at once, instead of %d (%s).", s.Ceilings[level], LevelName(level), s.Ceilings[now], LevelName(now))}
	if level > 0 && s.Ceilings[level] == s.Ceilings[0] {
		effect = append(effect, strings.ToUpper(noReserve[:1])+noReserve[1:])
	}
	if s.Ceilings[level] > s.Ceilings[now] {
		effect = append(effect, "If the core is slow already, more calls make it slower. Check that first.")
	}
	return effect, nil
}

// targetText describes a setting's target.
func targetText(lever journal.Lever, value uint32) string {
	if lever == journal.LeverLevel {
		return "level " + LevelName(value)
	}
	return workersText(value)
}

func workersText(n uint32) string {
	if n == 1 {
		return "1 worker"
	}
	return fmt.Sprintf("%d workers", n)
}
