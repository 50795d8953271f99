package agent

import (
	"context"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/scaling"
	"netbank/cluster/scaling/expansion"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
)

// scaleSettings implements ops.Levers for this node.
type scaleSettings struct {
	node       *cluster.Node
	reconciler *scaling.Reconciler // nil: nobody runs workers
	config     *config.Config
	policy     expansion.Config
	autoscaler *scaling.Autoscaler
	balancers  *scaling.BalancerSync // nil: no balancer is told about workers
}

var _ ops.Levers = (*scaleSettings)(nil)

// Wishes implements ops.Levers.
func (l *scaleSettings) Wishes() *journal.Wishes {
	w := *l.node.Wishes()
	if w.Workers.Floor = 0; l.reconciler != nil {
		w.Workers.Floor = scaling.WantedWorkers(l.node, l.WorkersMax()).Floor // what the provider can run of it
	}
	return &w
}

// Acts implements ops.Levers.
func (l *scaleSettings) Acts(max int) ([]journal.Act, error) { return l.node.Acts(max) }

// Ceilings implements ops.Levers.
func (l *scaleSettings) Ceilings() [3]int { return l.node.Seats().Ceilings }

// Policy implements ops.Levers.
func (l *scaleSettings) Policy() cluster.Policy { return l.node.Policy() }

// SeatsMax implements ops.Levers.
func (l *scaleSettings) SeatsMax() int { return l.node.Seats().Max }

// Watch implements ops.Levers.
func (l *scaleSettings) Watch() (expansion.Config, *expansion.Finding) {
	return l.policy, l.autoscaler.Finding()
}

// Approval implements ops.Levers.
func (l *scaleSettings) Approval() bool { return l.node.NeedsApproval(l.config.ScaleApproval) }

// Workers implements ops.Levers.
func (l *scaleSettings) Workers() (provider string, s scaling.State) {
	if l.reconciler == nil {
		return "", scaling.State{}
	}
	return l.reconciler.Provider().Name(), l.reconciler.State()
}

// Needed implements ops.Levers.
func (l *scaleSettings) Needed() bool { return l.reconciler != nil && l.reconciler.Needed() }

// Balancers implements ops.Levers.
func (l *scaleSettings) Balancers() error {
	if l.balancers == nil {
		return nil
	}
	return l.balancers.Err()
}

// NoTraffic reports whether nothing tells a balancer of the workers. Kubernetes tells its own, and standby workers are in
// its configuration.
func (l *scaleSettings) NoTraffic() bool {
	return l.reconciler != nil && l.balancers == nil && l.config.Scale != config.ScaleKubernetes && l.config.Scale != config.ScaleStandby
}

// WorkersMax implements ops.Levers.
func (l *scaleSettings) WorkersMax() int {
	if l.reconciler == nil {
		return scaling.WorkersMax
	}
	return scaling.MostOf(l.reconciler.Provider())
}

// Owned implements ops.Levers.
func (l *scaleSettings) Owned(ctx context.Context) error {
	if l.reconciler == nil {
		return nil
	}
	return l.reconciler.CheckOwner(ctx)
}

// Move implements ops.Levers.
func (l *scaleSettings) Move(c *journal.Command) (journal.Verdict, error) {
	result, err := l.node.Submit(c, time.Now().Add(commitTimeout))
	if l.reconciler != nil {
		l.reconciler.Wake()
	}
	if result.Verdict == journal.Repeated {
		result.Verdict = journal.Done
	}
	return result.Verdict, err
}
