package benchmark

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"netbank/bench/demo"
	"netbank/bench/machine"
	"netbank/bench/scenario"
	"netbank/frontend/ops"
	"netbank/internal/cli"
	"netbank/internal/lab"
	"netbank/internal/lab/balancer"
	"netbank/internal/lab/harness"
)

// Settings for watching a cluster under load.
const (
	// clusterWait bounds each action on a node.
	clusterWait = 60 * time.Second
	// callTimeout allows for a replacement, which takes two changes of the cluster.
	callTimeout = 2*ops.ChangeTimeout + 10*time.Second
	// importEach is how much longer the start may take for each demo customer.
	importEach = time.Millisecond
)

// cluster is a demo cluster under load: `netbank-lab dev` with several nodes.
type cluster struct {
	control, operator harness.Client // the operator's address leads to the leader
	tokenFile         string
	process           *harness.Process

	lock  sync.Mutex
	ended map[string]time.Duration // processor time of each node's past lives
	last  map[string]int           // the process id of each node
}

// raiseCluster starts a demo cluster and waits until its demo data is imported. It states the core's capacity, unless that
// is 0.
func (r *rig) raiseCluster(ctx context.Context, d *lab.Dev, coreCapacity int) (scenario.Cluster, error) {
	nodes, err := r.reserve(lab.ClusterPorts)
	if err != nil {
		return nil, err
	}
	d.NodePort = nodes.First
	// The shop opens last, after the import.
	limit := harness.ReadyLimit + time.Duration(d.Customers)*importEach
	if err := r.run(ctx, d.DataDir, "balancer", "http://"+d.ShopAddr+"/", limit, "", devArgs(d)...); err != nil {
		return nil, err
	}
	token, err := d.OperatorToken()
	if err != nil {
		return nil, err
	}
	c := &cluster{
		control:   harness.Client{URL: "http://" + d.ControlAddr, Token: token, Timeout: callTimeout},
		operator:  harness.Client{URL: "http://" + d.OperatorAddr, Token: token, Timeout: callTimeout},
		tokenFile: d.OperatorTokenFile(), process: r.processes[len(r.processes)-1], ended: make(map[string]time.Duration), last: make(map[string]int),
	}
	if _, err = c.standing(ctx); err == nil && coreCapacity > 0 {
		_, err = c.change(ctx, "policy", "set", "--core-capacity", strconv.Itoa(coreCapacity))
	}
	return c, err
}

// devArgs returns the command line that runs d in another process. It names every flag, because a default may not be zero.
func devArgs(d *lab.Dev) []string {
	args := []string{"dev"}
	for _, flag := range cli.Parser(d, "dev", "", kong.NoDefaultHelp()).Model.Flags {
		args = append(args, fmt.Sprintf("--%s=%v", flag.Name, flag.Target))
	}
	return args
}

// explain adds to an error that the demo cluster has ended, if it has.
func (c *cluster) explain(err error) error {
	if err == nil {
		return nil
	}
	return errors.Join(c.process.Err(), err)
}

// standing returns the state of the nodes, and records their process IDs.
func (c *cluster) standing(ctx context.Context) (s lab.Standing, err error) {
	if err = c.control.Get(ctx, "/", &s); err != nil {
		return s, c.explain(err)
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	for _, n := range s.Nodes {
		c.last[n.Name] = n.PID
	}
	return s, nil
}

// Nodes returns the state of the nodes.
func (c *cluster) Nodes(ctx context.Context) ([]demo.Node, error) {
	s, err := c.standing(ctx)
	return s.Nodes, err
}

// await waits until a node has the wanted state, and returns the node.
func (c *cluster) await(ctx context.Context, name, what string, ok func(n *demo.Node, k *balancer.BackendStatus) bool) (n demo.Node, _ error) {
	ctx, cancel := context.WithTimeout(ctx, clusterWait)
	defer cancel()
	err := harness.Poll(ctx, func() (bool, error) {
		s, err := c.standing(ctx)
		i := slices.IndexFunc(s.Nodes, func(n demo.Node) bool { return n.Name == name })
		if err != nil || i < 0 {
			return false, err
		}
		n = s.Nodes[i]
		return slices.ContainsFunc(s.Balancer.Backends, func(k balancer.BackendStatus) bool { return k.Name == name && !k.Leaving && ok(&n, &k) }), nil
	})
	if err != nil {
		return n, fmt.Errorf("benchmark: %s: %s: %w", name, what, err)
	}
	return n, nil
}

// Kill kills a node.
func (c *cluster) Kill(ctx context.Context, name string) error {
	return c.end(ctx, name, syscall.SIGKILL)
}

// Stop terminates a node.
func (c *cluster) Stop(ctx context.Context, name string) error {
	return c.end(ctx, name, syscall.SIGTERM)
}

func (c *cluster) end(ctx context.Context, name string, signal syscall.Signal) error {
	c.lock.Lock()
	pid := c.last[name]
	if pid != 0 {
		c.ended[name] += machine.Used(pid).CPU
	}
	c.last[name] = 0
	c.lock.Unlock()
	if pid == 0 {
		return fmt.Errorf("benchmark: %s does not run", name)
	}
	if err := syscall.Kill(pid, signal); err != nil {
		return fmt.Errorf("benchmark: ending %s: %w", name, err)
	}
	_, err := c.await(ctx, name, "waiting for its end", func(n *demo.Node, _ *balancer.BackendStatus) bool { return n.PID == 0 })
	return err
}

// bringUp has the demo cluster start or replace a node, and waits until that is ready.
func (c *cluster) bringUp(ctx context.Context, name, verb string) (demo.Node, error) {
	if err := c.control.Call(ctx, http.MethodPost, "/nodes/"+name+"/"+verb, nil, nil); err != nil {
		return demo.Node{}, c.explain(err)
	}
	ready := func(n *demo.Node, k *balancer.BackendStatus) bool { return n.PID != 0 && k.State == balancer.Ready }
	return c.await(ctx, name, "waiting until it is ready", ready)
}

// Start restarts a node that has ended.
func (c *cluster) Start(ctx context.Context, name string) error {
	_, err := c.bringUp(ctx, name, "start")
	return err
}

// Replace replaces a node that has ended by a new one, and waits until a coordinator has its vote.
func (c *cluster) Replace(ctx context.Context, name string) error {
	node, err := c.bringUp(ctx, name, "replace")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, clusterWait)
	defer cancel()
	err = harness.Poll(ctx, func() (bool, error) {
		var m ops.Members
		err := harness.Client{URL: node.OperatorURL, Token: c.operator.Token}.Get(ctx, "/api/v1/cluster", &m)
		return slices.ContainsFunc(m.Nodes, func(n ops.Node) bool { return n.Self && (n.Voter || n.Role == ops.RoleWorker) }), err
	})
	if err != nil {
		return c.explain(fmt.Errorf("benchmark: waiting for a vote: %w", err))
	}
	return nil
}

// Scale runs `netbank scale`.
func (c *cluster) Scale(ctx context.Context, words ...string) (string, error) {
	return c.change(ctx, slices.Concat([]string{"scale"}, words, []string{"--wait", clusterWait.String()})...)
}

// change runs a command of netbank that changes something.
func (c *cluster) change(ctx context.Context, words ...string) (string, error) {
	out, err := lab.Operate(ctx, c.operator.URL, c.tokenFile, append(words, "--reason", "a measurement", "--yes")...)
	return out, c.explain(err)
}

// Scaled asks the leader for the state of the workers.
func (c *cluster) Scaled(ctx context.Context) (scenario.Scaled, error) {
	var s ops.Scale
	if err := c.operator.Get(ctx, "/api/v1/scale", &s); err != nil {
		return scenario.Scaled{}, c.explain(err)
	}
	out := scenario.Scaled{Wished: int(s.Workers.Value), Wanted: -1}
	if s.Provider.Known {
		out.Wanted, out.Running, out.Leaving = s.Provider.Wanted, s.Provider.Running, s.Provider.Leaving
	}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		out.Workers = append(out.Workers, scenario.ScaledWorker{Node: n.Node, Operator: n.Operator, Up: n.State == ops.NodeUp, Ready: n.Ready, Serving: n.Serving})
	}
	return out, nil
}

// Used returns the processor time of each node over all its processes.
func (c *cluster) Used() map[string]machine.Process {
	c.lock.Lock()
	defer c.lock.Unlock()
	all := make(map[string]machine.Process, len(c.last))
	for name, pid := range c.last {
		var p machine.Process
		if pid != 0 {
			p = machine.Used(pid)
		}
		p.CPU += c.ended[name]
		all[name] = p
	}
	return all
}
