package benchmark

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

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
	nodes   []demo.Node
	cgroups []*cgroup // in the order of the nodes
	nginx   *nginx    // nil: HAProxy serves the customers
}

// raiseLimited starts a coordinator and standby workers. They have their shares from the start, when they measure their speed.
func (r *rig) raiseLimited(ctx context.Context, d *lab.Dev, b scenario.Bank) (scenario.Cluster, error) {
	var dirs []string
	for _, percent := range b.NodePercents {
		group, err := newCgroup(percent)
		if err != nil {
			return nil, err
		}
		r.cgroups = append(r.cgroups, group)
		dirs = append(dirs, group.dir)
	}
	d.Cgroups = strings.Join(dirs, string(filepath.ListSeparator))
	d.Workers = len(dirs) - 1
	d.Standby = true
	// Otherwise each node would count on all processors of this machine, and expect that many times its true speed.
	r.env = append(os.Environ(), "GOMAXPROCS=1")
	cluster, err := r.raiseCluster(ctx, d, b.CoreCapacity)
	if err != nil {
		return nil, err
	}
	l := &limited{Cluster: cluster, cgroups: r.cgroups}
	if l.nodes, err = cluster.Nodes(ctx); err != nil {
		return nil, err
	}
	for i, node := range l.nodes {
		if !slices.Contains(l.cgroups[i].processes(), node.PID) {
			return nil, fmt.Errorf("benchmark: %s is not in its control group, so its speed is not limited; see balancer.log in %s", node.Name, d.DataDir)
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
	for i, node := range l.nodes {
		used := all[node.Name]
		used.CPU = 0
		for _, pid := range l.cgroups[i].processes() {
			used.CPU += machine.Used(pid).CPU
		}
		all[node.Name] = used
	}
	return all
}
