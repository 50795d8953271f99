package benchmark

import (
	"context"
	"fmt"
	"os"

	"netbank/bench/demo"
	"netbank/bench/machine"
	"netbank/bench/report"
	"netbank/bench/scenario"
	"netbank/internal/lab"
)

const expansionScenario = "expansion"

// checkExpansion refuses a machine on which the scenario cannot run, before anything is started.
func checkExpansion(o *scenario.Options) error {
	if _, err := lab.FindServer(scenario.HAProxy); err != nil {
		return err
	}
	if o.Nginx != "" {
		if _, err := readNginx(o.Nginx); err != nil {
			return err
		}
	}
	trial, err := newCgroup(100)
	if err == nil {
		trial.remove()
	}
	return err
}

// describeExpansion corrects the setting of a result, whose nodes and balancer are not among the options.
func describeExpansion(result *report.Result, behindNginx bool) {
	s := &result.Setting
	s.Workers = len(result.Phases[0].Expansion.NodePercents) - 1
	s.Balancer = scenario.HAProxy
	if behindNginx {
		s.Balancer = "nginx, and haproxy for the partner"
	}
	s.Processes = append(s.Processes, s.Balancer)
}

// limited is a cluster whose nodes each have a share of a processor.
type limited struct {
	scenario.Cluster
	nodes []demo.Node
	nginx *nginx // nil: HAProxy serves the customers
}

// raiseLimited starts a coordinator and standby workers. They get their shares only then, so that the import is quick.
func (r *rig) raiseLimited(ctx context.Context, d *lab.Dev, b scenario.Bank) (scenario.Cluster, error) {
	d.Workers = len(b.NodePercents) - 1
	d.Standby = true
	// Otherwise each node would size itself for all processors of this machine.
	r.env = append(os.Environ(), "GOMAXPROCS=2")
	cluster, err := r.raiseCluster(ctx, d, b.CoreCapacity)
	if err != nil {
		return nil, err
	}
	l := &limited{Cluster: cluster}
	if l.nodes, err = cluster.Nodes(ctx); err != nil {
		return nil, err
	}
	for i, percent := range b.NodePercents {
		group, err := newCgroup(percent)
		if err != nil {
			return nil, err
		}
		r.cgroups = append(r.cgroups, group)
		if l.nodes[i].PID == 0 {
			return nil, fmt.Errorf("benchmark: %s does not run", l.nodes[i].Name)
		}
		if err := group.add(l.nodes[i].PID); err != nil {
			return nil, err
		}
	}
	if b.Nginx != "" {
		l.nginx, err = r.raiseNginx(ctx, d, b.Nginx, l.nodes[:1])
	}
	return l, err
}

// Scale first tells nginx about the workers, as a hook would, because nginx does not ask which nodes are ready.
func (l *limited) Scale(ctx context.Context, words ...string) (string, error) {
	if l.nginx != nil {
		if err := l.nginx.reload(l.nodes); err != nil {
			return "", err
		}
	}
	return l.Cluster.Scale(ctx, words...)
}

// Used counts a node's hashing processes too, which take most of its share.
func (l *limited) Used() map[string]machine.Process {
	all := l.Cluster.Used()
	for _, node := range l.nodes {
		used := all[node.Name]
		children, _ := childrenOf(node.PID) // cgroup.add has read them before
		for _, child := range children {
			used.CPU += machine.Used(child).CPU
		}
		all[node.Name] = used
	}
	return all
}
