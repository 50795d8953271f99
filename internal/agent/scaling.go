package agent

import (
	"context"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/scaling"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/scaling/traffic"
	"netbank/frontend/ops"
)

// Values of --scale.
const (
	scaleStandby    = "standby"
	scaleLocal      = "local"
	scaleExec       = "exec"
	scaleKubernetes = "kubernetes"
)

// Scaling has the flags for starting workers on demand.
type Scaling struct {
	Scale           string        `name:"scale" help:"How 'netbank scale' starts workers: standby (they run idle, with --standby), local (processes on this machine), exec (a command) or kubernetes. The same on all coordinators. Default: netbank starts no workers." group:"More workers on demand:" placeholder:"PROVIDER"`
	Standby         bool          `help:"For a worker: run idle, and report ready only while the target needs this worker. The coordinators need --scale standby." group:"More workers on demand:"`
	ScaleDir        string        `help:"For local: directory for the workers' files, the same for all nodes on this machine. Default: workers, next to --data-dir." type:"path" group:"More workers on demand:"`
	ScalePort       int           `help:"For local: first port for workers; each worker uses up to ten." default:"7210" group:"More workers on demand:"`
	ScaleExec       string        `help:"For exec: the command, run without a shell. {verb} (scale or status), {workers} and {fence} are replaced. For status it must print {\"wanted\": 5, \"running\": 4}." path:"command" group:"More workers on demand:" placeholder:"COMMAND"`
	ScaleKubernetes string        `help:"For kubernetes: what to scale, deployments/NAME or statefulsets/NAME." group:"More workers on demand:" placeholder:"KIND/NAME"`
	ScaleNamespace  string        `help:"For kubernetes: namespace. Default: that of the service account." group:"More workers on demand:"`
	ScaleServer     string        `help:"For kubernetes: API server, https://HOST:PORT. Default: that of the pod." group:"More workers on demand:" placeholder:"URL"`
	ScaleAccount    string        `help:"For kubernetes: directory of the service account. Default: that of the pod." type:"path" group:"More workers on demand:" placeholder:"DIR"`
	Traffic         []string      `name:"traffic" sep:"none" path:"hook" help:"Tell a balancer which workers exist: haproxy=unix:/run/haproxy/admin.sock, or hook=/usr/local/bin/steer for a program that gets the list. Can be repeated. The same on all coordinators. Default: balancers find the workers themselves." group:"More workers on demand:" placeholder:"KIND=TARGET"`
	ScaleAuto       string        `help:"Add and remove workers automatically, for example max=8. Optional: min, step, out, out-after, out-pause, in, in-after and in-pause, see docs/scaling.md. The same on all coordinators. Default: only operators add and remove workers." group:"More workers on demand:" placeholder:"max=N,..."`
	CampaignLead    time.Duration `help:"Start workers this long before a campaign needs them, at most 24h. The same on all coordinators." default:"10m" group:"More workers on demand:"`
	ScaleApproval   bool          `help:"Require a second operator for sensitive changes, such as workers, seats, plans, payments in doubt and recoveries. The rule is stored in the journal, so removing this flag does not end it. Only 'netbank approvals off' does, and after that this flag has no effect." group:"More workers on demand:"`
}

// TrafficMax is the most balancers and programs in --traffic.
const TrafficMax = 16

// parseTraffic parses --traffic.
func parseTraffic(all []string) ([]scaling.Traffic, error) {
	if len(all) > TrafficMax {
		return nil, Usage("--traffic names %d balancers; at most %d are possible", len(all), TrafficMax)
	}
	var out []scaling.Traffic
	for _, text := range all {
		kind, what, _ := strings.Cut(text, "=")
		var (
			t   scaling.Traffic
			err error
		)
		switch kind {
		case "haproxy":
			t, err = traffic.ParseHAProxy(what)
		case "hook":
			t, err = scaling.ParseHook(what)
		default:
			return nil, Usage("--traffic is %.200q; write haproxy=unix:/run/haproxy/admin.sock, or hook=/usr/local/bin/steer", text)
		}
		if err != nil {
			return nil, Usage("--traffic: %w", err)
		}
		out = append(out, t)
	}
	return out, nil
}

// openScaleSettings starts the scaling loops, which run until ctx is done, and returns their settings for the operator port.
// nil: this node has no journal.
func (a *Agent) openScaleSettings(ctx context.Context) (ops.Levers, error) {
	if a.node.Worker() {
		return nil, nil
	}
	l := &scaleSettings{node: a.node, config: &a.config}
	auto, err := expansion.Parse(a.config.ScaleAuto)
	if err != nil {
		return nil, Usage("--scale-auto: %w", err)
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
	balancers, err := parseTraffic(a.config.Traffic)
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

func (a *Agent) unusedWorkers() []string { return nodeNames(a.member.UnusedWorkers()) }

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
