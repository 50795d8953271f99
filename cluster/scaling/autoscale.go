package scaling

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/cluster/scaling/expansion"
	"netbank/internal/ticks"
	"netbank/internal/waiting/pacing"
)

// ownerTimeout bounds the question whether something else, such as Kubernetes' autoscaler, controls the workers. It is
// asked before each change.
const ownerTimeout = 5 * time.Second

// Report is what a follower has last reported to the leader.
type Report struct {
	Ready, Serving bool // customers may be sent to it; it has answered one
	// Customers and Partners are host:port of its listeners, and Operator the URL of its operator port; empty: not known.
	Customers, Partners, Operator string
	Pressure                      *expansion.Pressure // its load; nil: not known
}

// AutoscalerConfig is what an Autoscaler needs. Only Reconciler and SignIns may be nil.
type AutoscalerConfig struct {
	Node       *cluster.Node // a coordinator
	Policy     expansion.Config
	Approval   bool        // a change of the target needs an operator's approval, while the journal has no rule
	Reconciler *Reconciler // nil: nothing runs workers
	// Pressure returns this node's load; nil: not known, or the node has no customers.
	Pressure func() *expansion.Pressure
	// Followers returns the followers' reports.
	Followers func() map[journal.NodeID]Report
	// Commit commits a new target.
	Commit     func(*journal.Command) (journal.Verdict, error)
	Registerer prometheus.Registerer
	Logger     *slog.Logger
	// SignIns returns how many passwords one node can check in a second, or 0 if that is not known. With nil, the journal is
	// not told what nodes there are for campaigns.
	SignIns      func() float64
	CampaignLead time.Duration // how long before a campaign needs them workers are started
}

// Autoscaler finds the bottleneck while its node leads and, if its policy is on, adds or removes workers. Package
// expansion makes the decisions; this is the loop around it.
type Autoscaler struct {
	config   AutoscalerConfig
	began    time.Time
	finding  atomic.Pointer[expansion.Finding] // nil: the node does not lead
	changes  *prometheus.CounterVec
	missing  prometheus.Gauge
	gate     gateSampler
	capacity capacityTracker
}

// NewAutoscaler registers the metrics of an Autoscaler, which does nothing until Run is called.
func NewAutoscaler(c AutoscalerConfig) (*Autoscaler, error) {
	as := &Autoscaler{config: c, began: time.Now(), changes: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "netbank_expansion_wishes_total", Help: "Changes of the number of workers by automatic expansion at this node, by way: out (more), in (fewer), kept (renewed).",
	}, []string{"way"})}
	for _, direction := range []string{"out", "in", "kept"} {
		as.changes.WithLabelValues(direction)
	}
	as.missing = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "netbank_expansion_workers_missing", Help: "By how many the ready workers fall short of the target. 0 on nodes that do not lead.",
	})
	all := []prometheus.Collector{as.changes, as.missing}
	for part := range expansion.Part(expansion.Parts) {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "netbank_expansion_pressure_ratio", Help: "How busy the front end is, 0 to 1, by part: mean of all nodes that serve customers. 0 on nodes that do not lead.",
			ConstLabels: prometheus.Labels{"part": part.String()},
		}, func() float64 {
			if f := as.finding.Load(); f != nil {
				return float64(f.Busy[part]) / 100
			}
			return 0
		}))
	}
	for limit := range expansion.LimitIdentityProvider + 1 {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "netbank_expansion_limit", Help: "1 for the present bottleneck, else 0. 0 on nodes that do not lead.", ConstLabels: prometheus.Labels{"limit": limit.String()},
		}, func() float64 {
			if f := as.finding.Load(); f != nil && f.Limit == limit {
				return 1
			}
			return 0
		}))
	}
	for _, c := range all {
		if err := as.config.Registerer.Register(c); err != nil {
			return nil, err
		}
	}
	return as, nil
}

// Finding returns the last result; nil: the node does not lead.
func (as *Autoscaler) Finding() *expansion.Finding { return as.finding.Load() }

// Run runs the autoscaler until ctx is done. Each leadership starts afresh.
func (as *Autoscaler) Run(ctx context.Context) {
	var e *expansion.Expansion
	for range ticks.Every(ctx.Done(), expansion.LookEvery) {
		if !as.config.Node.Leading() {
			e, as.capacity = nil, capacityTracker{}
			as.finding.Store(nil)
			as.missing.Set(0)
			continue
		}
		if e == nil {
			e = expansion.New(as.config.Policy)
		}
		s := as.sample()
		as.missing.Set(float64(shortfall(&s, as.readyWorkers())))
		as.serveSchedule(&s)
		f := e.Look(&s)
		if m := f.Move; m != nil {
			if err := as.setTarget(ctx, m); err != nil {
				e.Failed(err)
				as.config.Logger.Warn("automatic expansion could not change the number of workers; trying again", "workers", m.To, "were", m.From, "error", err)
			}
		}
		as.finding.Store(&f)
	}
}

// sample returns what this leader sees now.
func (as *Autoscaler) sample() expansion.Sample {
	n := as.config.Node
	status := n.Status()
	s := expansion.Sample{At: time.Since(as.began), Now: n.Now(), Wish: workerTargets(n, as.workersMax()), Core: as.gate.coreState(&status, n.Refused)}
	s.Approval = n.NeedsApproval(as.config.Approval)
	s.Line = lineState(&status.Line.Room)
	if r := as.config.Reconciler; r != nil {
		state := r.State()
		s.Runner = expansion.Runner{
			Name: r.Provider().Name(), Known: state.Known, Problem: state.Problem, Wanted: state.Standing.Wanted, Running: state.Standing.Running, Leaving: state.Standing.Leaving,
			Most: new(as.workersMax()),
		}
	}
	if own := as.config.Pressure(); own != nil {
		s.Nodes = append(s.Nodes, *own)
	}
	as.addFollowers(&s)
	return s
}

// lineState returns what the line waits for.
func lineState(room *pacing.RoomSnapshot) expansion.Line {
	switch {
	case !room.Closed:
		return expansion.LineOpen
	case room.Messages:
		return expansion.LineForMessages
	case room.Provider:
		return expansion.LineForIdentityProvider
	case room.DeferrableSignIns:
		return expansion.LineForDeferrableSignIns
	case room.SignIns:
		return expansion.LineForSignIns
	}
	return expansion.LineForCore
}

// addFollowers adds the measurements of the followers. Nodes without customers do not count.
func (as *Autoscaler) addFollowers(s *expansion.Sample) {
	n := as.config.Node
	m := n.Membership()
	reports := as.config.Followers()
	for _, f := range n.Followers() {
		a := reports[f.Node]
		if f.Up && workerArrived(m.Node(f.Node), &a) {
			s.Runner.Serving++
		}
		if !f.Up || !a.Ready || !a.Serving {
			continue
		}
		if a.Pressure == nil {
			s.Silent++
			continue
		}
		s.Nodes = append(s.Nodes, *a.Pressure)
	}
}

// workerArrived reports whether a node is a worker that need not be waited for: it serves, or is drained and so never will.
func workerArrived(node *journal.Node, r *Report) bool {
	if node == nil || node.Role != journal.RoleWorker {
		return false
	}
	serves := r.Ready && r.Serving
	return serves || node.Draining > 0
}

// gateSampler remembers the counters of the gate from the last sample.
type gateSampler struct{ refusals uint64 }

// coreState judges the state of the core by the calls that wait for a seat, the calls that the gate has refused since the
// last sample, and the refusals at the customer listener.
func (g *gateSampler) coreState(s *cluster.Status, refusedAtListeners func(gate.Class) (cluster.Refusal, bool)) expansion.Core {
	var refusals uint64
	waiting, shut := 0, false
	full := func(r gate.Reason) bool { return r == gate.QueueFull || r == gate.TooLate || r == gate.Stalled }
	for class := gate.Resolve + 1; class < gate.Classes; class++ {
		waiting += s.Gate.QueuedBy[class]
		for reason := range gate.Reason(gate.Reasons) {
			if full(reason) {
				refusals += s.Gate.Counts[class][reason]
			}
		}
		// A core that answers no balances may have room for payments.
		if refusal, refused := refusedAtListeners(class); refused && full(refusal.Reason) && (class != gate.Inquiry || refusal.Reason != gate.Stalled) {
			shut = true
		}
	}
	more := refusals > g.refusals
	g.refusals = refusals
	switch {
	case s.CoreShut || s.Gate.Breaker:
		return expansion.CoreUnreachable
	case s.Gate.Stalled:
		return expansion.CoreStalled
	case waiting > 0 || more || shut:
		return expansion.CoreFull
	}
	return expansion.CoreFree
}

// setTarget commits a new target. An operator who has changed it meanwhile has precedence.
func (as *Autoscaler) setTarget(ctx context.Context, m *expansion.Move) error {
	if r := as.config.Reconciler; r != nil {
		if err := r.CheckOwner(ctx); err != nil && !Passes(err) {
			return err
		}
	}
	verdict, err := as.config.Commit(&journal.Command{Body: &command.Command_PutWish{PutWish: &command.PutWish{
		Lever: command.Lever_LEVER_WORKERS, Fence: m.Fence, Value: uint32(m.To), UntilMs: int64(m.Until), Base: uint32(m.From), Reason: m.Reason, Operator: expansion.Operator, Approval: m.Approval,
	}}})
	switch {
	case err != nil:
		return err
	case verdict == journal.NotAllowed:
		return phrase.Error("auto.overtaken")
	case verdict != journal.Done:
		return phrase.Error("auto.refused", "verdict", verdict)
	}
	direction := "kept"
	if m.To > m.From {
		direction = "out"
	} else if m.To < m.From {
		direction = "in"
	}
	as.changes.WithLabelValues(direction).Inc()
	as.config.Logger.Info("automatic expansion changes the number of workers", "workers", m.To, "were", m.From, "reason", m.Reason, "approval", m.Approval)
	return nil
}

// CheckOwner returns a *Fault if something else controls the provider's workers; see Ownable.
func (r *Reconciler) CheckOwner(ctx context.Context) error {
	provider, ok := r.provider.(Ownable)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, ownerTimeout)
	defer cancel()
	return provider.Free(ctx)
}
