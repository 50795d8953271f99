package agent

import (
	"context"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/scaling"
	"netbank/cluster/scaling/expansion"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/agent/keys"
	"netbank/internal/exit"
)

// openScaleSettings starts the scaling loops, which run until ctx is done, and returns their settings for the operator port.
// nil: this node has no journal.
func (a *Agent) openScaleSettings(ctx context.Context) (ops.Levers, error) {
	if a.node.Worker() {
		return nil, nil
	}
	l := &scaleSettings{node: a.node, config: &a.config}
	auto, err := expansion.Parse(a.config.ScaleAuto)
	if err != nil {
		return nil, exit.Usage("--scale-auto: %w", err)
	}
	if a.member != nil {
		if err := a.openScaling(ctx, l); err != nil {
			return nil, err
		}
	}
	if a.config.ScaleApproval {
		a.background.Go(func() { a.commitApprovalFlag(ctx) })
	}
	l.policy = auto
	l.autoscaler, err = scaling.NewAutoscaler(scaling.AutoscalerConfig{
		Node: a.node, Policy: auto, Approval: a.config.ScaleApproval, Reconciler: l.reconciler,
		Pressure: a.ownPressure, Followers: a.followerReports, Commit: l.Move, Registerer: a.registry, Logger: a.logger,
		SignIns: a.signIns, CampaignLead: a.config.CampaignLead,
	})
	if err != nil {
		return nil, err
	}
	a.background.Go(func() { l.autoscaler.Run(ctx) })
	return l, nil
}

// openScaling starts the loops that run workers and tell balancers about them.
func (a *Agent) openScaling(ctx context.Context, l *scaleSettings) error {
	balancers, err := config.ParseTraffic(a.config.Traffic)
	if err != nil {
		return err
	}
	if len(balancers) > 0 {
		l.balancers = scaling.NewBalancerSync(a.node, a.followerReports, balancers, a.logger)
		a.background.Go(func() { l.balancers.Run(a.backgroundCtx) })
	}
	provider, err := a.provider()
	if err != nil || provider == nil {
		return err
	}
	if a.standbys != nil {
		a.standbys.assign() // before anybody asks how many there are
	}
	l.reconciler = scaling.NewReconciler(scalingLeader{a.node, a.opsCluster(), provider}, provider, a.logger)
	a.localWorkerLoop.Add(1)
	a.background.Go(func() {
		defer a.localWorkerLoop.Done()
		l.reconciler.Run(ctx) // not until the very end: a node that is being stopped starts nobody
		a.endWorkers(provider)
	})
	if a.config.Lab.Network == nil { // the probes use the real one
		a.background.Go(func() { scaling.ProbeBalancers(ctx, a.node, a.unusedWorkers, a.config.CustomerURL, a.logger) })
	}
	return nil
}

func (a *Agent) followerReports() map[journal.NodeID]scaling.Report {
	if a.member == nil {
		return nil
	}
	all := make(map[journal.NodeID]scaling.Report)
	for node, r := range a.member.FollowerReports() {
		all[node] = scaling.Report(r)
	}
	return all
}

func (a *Agent) unusedWorkers() []string { return keys.NodeNames(a.member.UnusedWorkers()) }

// scalingLeader adapts this node to the reconciler of workers.
type scalingLeader struct {
	node     *cluster.Node
	members  opsCluster
	provider scaling.Provider
}

func (l scalingLeader) Leading() bool { return l.node.Leading() }

func (l scalingLeader) Leads() uint64 { return l.node.Verified() }

func (l scalingLeader) Wish() journal.Wanted {
	return sinceRestore(scaling.WantedWorkers(l.node, scaling.MostOf(l.provider)), l.node.Epoch())
}

// Alone implements scaling.Leader. A coordinator that is not known to take customers does not count: a new leader takes
// dead nodes to be up for some seconds.
func (l scalingLeader) Alone(workers int) bool {
	nodes, _ := l.members.Nodes() // the error is about this node's place in the cluster
	return onlyWorkers(nodes, workers)
}

// onlyWorkers reports whether nobody but the provider's workers, of which there are so many, takes customers.
func onlyWorkers(nodes []ops.ClusterNode, provided int) bool {
	for i := range nodes {
		switch n := &nodes[i]; {
		case !n.Up && !n.Self || !n.Ready || !n.Draining.IsZero():
		case n.Role == ops.RoleCoordinator:
			return false
		default:
			provided--
		}
	}
	return provided >= 0
}

// sinceRestore raises the fence with each restore. Otherwise the provider, which has seen changes made after the backup,
// would refuse those of the restored bank.
func sinceRestore(w journal.Wanted, epoch uint16) journal.Wanted {
	w.Fence += uint64(epoch) << 32
	return w
}
