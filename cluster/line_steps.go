package cluster

import (
	"math"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting/pacing"
)

const (
	// stepUsedFor is how long after a customer has needed a step at a node more are expected there.
	stepUsedFor = 15 * time.Second
	// arrivalsWindow is the time over which the balancer's spread of customers is averaged.
	arrivalsWindow = 5 * time.Second
	// skipRatioWindow is the number of customers over which the part that skips a step is averaged.
	skipRatioWindow = 128
	// behindWait is the wait from which a node counts as behind. One without a backlog may get more customers for that very reason.
	behindWait = 2 * time.Second
	// fullQueueWait is the least wait that a full queue counts as. A large node runs out of places before it runs out of time.
	fullQueueWait = 20 * time.Second
)

// StepLoad is the state at one node of a step after the waiting line.
type StepLoad struct {
	PerSecond float64 // Customers a second whom the step can serve; 0 if no limit is known.
	Waiting   int     // Customers in the step's queue.
	Places    int     // The size of the step's queue; 0 if the node does not report the step.
}

// StepLoads is what a node tells the waiting room.
type StepLoads struct {
	Passwords, Messages StepLoad
	// Customers who were let in since the node started, except those who went past a closed line because they need no password.
	WithSession, WithoutSession uint64

	HasProvider  bool   // The node is set up for an identity provider.
	ProviderDown bool   // The node cannot reach the provider.
	Departures   uint64 // Customers whom the node has sent to the provider since it started.
}

func encodeSteps(s StepLoads) *wire.Steps {
	encode := func(l StepLoad) *wire.Step {
		return &wire.Step{PerSecond: min(l.PerSecond, signInsMax), Waiting: uint32(l.Waiting), Places: uint32(l.Places)}
	}
	return &wire.Steps{
		Passwords: encode(s.Passwords), Messages: encode(s.Messages), WithSession: s.WithSession, WithoutSession: s.WithoutSession,
		HasProvider: s.HasProvider, ProviderDown: s.ProviderDown, Departures: s.Departures,
	}
}

func decodeSteps(w *wire.Steps) (s StepLoads, valid bool) {
	valid = true
	decode := func(w *wire.Step) StepLoad {
		valid = valid && w.GetPerSecond() >= 0 && w.GetPerSecond() <= signInsMax
		return StepLoad{w.GetPerSecond(), int(w.GetWaiting()), int(w.GetPlaces())}
	}
	s = StepLoads{
		Passwords: decode(w.GetPasswords()), Messages: decode(w.GetMessages()), WithSession: w.GetWithSession(), WithoutSession: w.GetWithoutSession(),
		HasProvider: w.GetHasProvider(), ProviderDown: w.GetProviderDown(), Departures: w.GetDepartures(),
	}
	return s, valid
}

// nodeSteps is what the leader knows of the steps at one node.
type nodeSteps struct {
	reported            StepLoads // The node's last report.
	counted             StepLoads // The last report of which the room was told.
	passwords, messages stepUse
}

// stepUse is how much a step is used at one node.
type stepUse struct {
	lastUsed gate.Time // When a customer last needed the step. For passwords, it is at first when the node came.
	arrivals float64   // Customers who have reached the step within about arrivalsWindow.
}

// skipRatio is the part of the last customers who did not need a step.
type skipRatio float64

func (s *skipRatio) count(skipping, needing float64) {
	if n := skipping + needing; n > 0 {
		*s += skipRatio((1 - math.Exp(-n/skipRatioWindow)) * (skipping/n - float64(*s)))
	}
}

// stepSum combines the nodes' loads of one step.
type stepSum struct {
	all      float64 // Customers a second whom all nodes can serve.
	used     float64 // Customers a second whom those nodes can serve to which the balancer sends any.
	arrivals float64 // Customers who have reached the step lately.
	busiest  float64 // The most seconds of work that recent arrivals meant for one node that is behind.
	wait     float64 // The longest wait at any node, in seconds.
}

func (s *stepSum) add(now gate.Time, load StepLoad, use stepUse) {
	if load.PerSecond <= 0 {
		return
	}
	s.all += load.PerSecond
	if now-use.lastUsed < stepUsedFor {
		s.used += load.PerSecond
	}
	n := max(use.arrivals, 0)
	s.arrivals += n
	waiting := float64(load.Waiting)
	wait := max(waiting/load.PerSecond, waiting/float64(max(load.Places, 1))*fullQueueWait.Seconds())
	work := (n - math.Sqrt(n)) / load.PerSecond // one standard deviation is put down to chance
	s.wait = max(s.wait, wait)
	s.busiest = max(s.busiest, work*min(wait/behindWait.Seconds(), 1))
}

// perSecond returns the sum of the rates at the nodes in use. Balancers may send customers to workers first, or none to a
// drained node. If nobody has come lately, all nodes count.
func (s *stepSum) perSecond() float64 {
	if s.used == 0 {
		return s.all
	}
	return s.used
}

// step returns the step of the whole bank. Balancers may ignore the nodes' speeds, so it is full when its busiest node is.
func (s *stepSum) step(part skipRatio) pacing.Step {
	rate := s.perSecond()
	if s.busiest > 0 {
		rate = min(rate, s.arrivals/s.busiest)
	}
	return pacing.Step{PerSecond: rate, Wait: time.Duration(min(s.wait, time.Hour.Seconds()) * float64(time.Second)), Skipped: float64(part)}
}

// providerSum combines what the nodes say of the identity provider.
type providerSum struct {
	nodes, down        int
	departed, admitted float64 // Customers who were sent to the provider, and who were let in, since the nodes' last reports.
}

// add counts a node's report. Its first one has only what happened before this leader knew the node.
func (s *providerSum) add(now, was *StepLoads) {
	if !now.HasProvider {
		return
	}
	s.nodes++
	if now.ProviderDown {
		s.down++
	}
	if was.HasProvider {
		s.departed += max(float64(now.Departures)-float64(was.Departures), 0)
		s.admitted += max(float64(now.WithSession+now.WithoutSession)-float64(was.WithSession+was.WithoutSession), 0)
	}
}

// provider returns the provider of the whole bank. A rate that is stated for a bank without one limits nothing.
func (s *providerSum) provider(stated int) pacing.Provider {
	if s.nodes == 0 {
		return pacing.Provider{}
	}
	return pacing.Provider{PerSecond: float64(stated), Down: 2*s.down > s.nodes}
}

// passRoom advances the room's time, and tells it the load of the core and of the steps.
func (l *leader) passRoom(waiting int) {
	lc := &l.line
	decay := math.Exp(-(l.now - lc.stepsAt).Seconds() / arrivalsWindow.Seconds())
	lc.stepsAt = l.now
	var passwords, messages stepSum
	var provider providerSum
	allReportBacklog := true
	add := func(n *nodeSteps, signIns float64) {
		now := n.reported
		was := n.counted
		n.counted = now
		provider.add(&now, &was)
		lc.noPassword.count(max(float64(now.WithSession)-float64(was.WithSession), 0), max(float64(now.WithoutSession)-float64(was.WithoutSession), 0))
		// A sign-in is committed after its wait, and a code before.
		n.passwords.arrivals = decay*n.passwords.arrivals + float64(now.Passwords.Waiting-was.Passwords.Waiting)
		n.messages.arrivals *= decay
		if now.Passwords.Places == 0 && signIns > 0 {
			now.Passwords.PerSecond = signIns
			allReportBacklog = false
		}
		passwords.add(l.now, now.Passwords, n.passwords)
		messages.add(l.now, now.Messages, n.messages)
	}
	var ownSignIns float64
	if f := l.n.cfg.SignIns; f != nil {
		ownSignIns = f()
	}
	if f := l.n.cfg.Steps; f != nil {
		lc.steps.reported = f()
	}
	add(&lc.steps, ownSignIns)
	for _, fs := range l.sessions {
		if fs.link != nil {
			add(&fs.steps, fs.signIns)
		}
	}
	lc.room.SetSteps(pacing.Steps{Passwords: passwords.step(lc.noPassword), Messages: messages.step(lc.noMessage), Provider: provider.provider(lc.providerRate)})
	lc.room.Departed(provider.departed, provider.admitted)
	signIns := 0.0
	if !allReportBacklog { // a node without places for waiting passwords refuses them instead
		signIns = passwords.perSecond()
	}
	lc.room.SetBacklog(l.backlogForRoom())
	lc.room.Pass(l.now, l.gate.Load(), waiting, signIns)
}

// noteStep records at which node a customer has signed in or asked for a code, and how long a trip to the identity provider took.
func (l *leader) noteStep(c *call) {
	n := &l.line.steps
	if c.remote != nil {
		n = &c.remote.session.steps
	}
	switch {
	case c.cmd.GetSignIn() != nil:
		n.passwords = stepUse{l.now, n.passwords.arrivals + 1}
	case c.cmd.GetSendCode() != nil && c.result.Verdict == journal.Done:
		n.messages = stepUse{l.now, n.messages.arrivals + 1}
		l.line.noMessage.count(0, 1)
	case c.cmd.GetSignInByProvider() != nil:
		l.noteReturn(c)
	}
}

// noteReturn tells the waiting room of a trip. The provider has done its work also for a customer whom the journal refuses,
// but a ticket that is old or was used says nothing about the present.
func (l *leader) noteReturn(c *call) {
	verdict := c.result.Verdict
	if l.line.room == nil || verdict == journal.Repeated || verdict == journal.FactorUsed {
		return
	}
	took := l.n.clock.now() - journal.Millis(c.cmd.GetSignInByProvider().GetIssuedMs())
	l.line.room.Returned(time.Duration(took) * time.Millisecond)
}
