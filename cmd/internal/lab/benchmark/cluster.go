package benchmark

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"netbank/bench/demo"
	"netbank/bench/machine"
	"netbank/bench/scenario"
	"netbank/cmd/internal/agent"
	"netbank/cmd/internal/lab"
	"netbank/cmd/internal/lab/balancer"
	"netbank/frontend/ops"
)

// Settings for watching a cluster under load.
const (
	clusterPoll = 20 * time.Millisecond
	// clusterWait bounds each action on a node.
	clusterWait = 60 * time.Second
	// importEach is how much longer the start may take for each demo customer.
	importEach = time.Millisecond
	answerMax  = 4 << 20
)

// cluster is a demo cluster under load: `netbank-lab dev` with several nodes.
type cluster struct {
	control  string // URL
	operator string // URL of the leader's port
	token    string
	file     string // the token's
	alive    func() error
	client   *http.Client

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
	args := []string{
		"dev", "--data-dir", d.DataDir, "--customer-addr", d.CustomerAddr, "--partner-addr", d.PartnerAddr, "--operator-addr", d.OperatorAddr, "--shop-addr", d.ShopAddr,
		"--notify-addr", d.NotifyAddr, "--core-addr", d.CoreAddr, "--core-admin", d.CoreAdmin, "--control-addr", d.ControlAddr, "--core-model", d.CoreModel,
		"--core-seats", strconv.Itoa(d.CoreSeats), "--customers", strconv.Itoa(d.Customers), "--password-hash", d.PasswordHash, "--admission", d.Admission,
		"--nodes", strconv.Itoa(d.Nodes), "--workers", strconv.Itoa(d.Workers), "--node-port", strconv.Itoa(nodes.First), "--no-phone",
		"--balancer", d.Balancer, "--worker-sign-ins", fmt.Sprint(d.WorkerSignIns), "--totp-max", d.TOTPMax, "--gateway=" + d.Gateway,
		"--scale-auto=" + d.ScaleAuto, "--campaign-lead=" + d.CampaignLead.String(),
	}
	if d.WorkersFirst {
		args = append(args, "--workers-first")
	}
	if d.CoreNoSync {
		args = append(args, "--core-no-sync")
	}
	if d.Tiers {
		args = append(args, "--tiers")
	}
	if d.CoreFixed {
		args = append(args, "--core-fixed")
	}
	if d.NoCache {
		args = append(args, "--no-cache")
	}
	if d.NoLine {
		args = append(args, "--no-line")
	}
	// The shop opens last, after the import.
	limit := lab.ReadyLimit + time.Duration(d.Customers)*importEach
	if err := r.run(ctx, d.DataDir, "balancer", "http://"+d.ShopAddr+"/", limit, args...); err != nil {
		return nil, err
	}
	file, err := demo.Load(d.DataDir)
	if err != nil {
		return nil, err
	}
	token, err := agent.ReadToken(file.Path(file.Operator.TokenFile))
	if err != nil {
		return nil, err
	}
	c := &cluster{
		control: "http://" + d.ControlAddr, operator: file.Operator.URL, token: token, file: file.Path(file.Operator.TokenFile), alive: r.processes[len(r.processes)-1].alive, client: &http.Client{Timeout: 2*ops.ChangeTimeout + 10*time.Second},
		ended: make(map[string]time.Duration), last: make(map[string]int),
	}
	if _, err = c.standing(ctx); err == nil && coreCapacity > 0 {
		_, err = c.change(ctx, "policy", "set", "--core-capacity", strconv.Itoa(coreCapacity))
	}
	return c, err
}

// call makes a request to the demo cluster's control address.
func (c *cluster) call(ctx context.Context, method, path string, into any) error {
	req, err := http.NewRequestWithContext(ctx, method, c.control+path, nil)
	if err != nil {
		return fmt.Errorf("benchmark: %w", err)
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	resp, err := c.client.Do(req)
	if err != nil {
		return errors.Join(c.alive(), fmt.Errorf("benchmark: the demo cluster: %w", err))
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, answerMax))
	switch {
	case err != nil:
		return fmt.Errorf("benchmark: the demo cluster: %w", err)
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("benchmark: the demo cluster answered %d to %s: %s", resp.StatusCode, path, bytes.TrimSpace(text))
	case into == nil:
		return nil
	}
	return json.Unmarshal(text, into)
}

// standing returns the state of the nodes, and records their process IDs.
func (c *cluster) standing(ctx context.Context) (s lab.Standing, err error) {
	if err = c.call(ctx, http.MethodGet, "/", &s); err != nil {
		return s, err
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

// await waits until a node has the wanted state.
func (c *cluster) await(ctx context.Context, name, what string, ok func(n *demo.Node, k *balancer.BackendStatus) bool) error {
	ctx, cancel := context.WithTimeout(ctx, clusterWait)
	defer cancel()
	for {
		s, err := c.standing(ctx)
		if err != nil {
			return err
		}
		for i := range s.Nodes {
			for j := range s.Balancer.Backends {
				n, k := &s.Nodes[i], &s.Balancer.Backends[j]
				if n.Name == name && k.Name == name && !k.Leaving && ok(n, k) {
					return nil
				}
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("benchmark: %s: %s: %w", name, what, ctx.Err())
		case <-time.After(clusterPoll):
		}
	}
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
	return c.await(ctx, name, "waiting for its end", func(n *demo.Node, _ *balancer.BackendStatus) bool { return n.PID == 0 })
}

func ready(n *demo.Node, k *balancer.BackendStatus) bool {
	return n.PID != 0 && k.State == balancer.Ready
}

// Start restarts a node that has ended.
func (c *cluster) Start(ctx context.Context, name string) error {
	if err := c.call(ctx, http.MethodPost, "/nodes/"+name+"/start", nil); err != nil {
		return err
	}
	return c.await(ctx, name, "waiting until it is ready", ready)
}

// Replace replaces a node that has ended by a new one.
func (c *cluster) Replace(ctx context.Context, name string) error {
	if err := c.call(ctx, http.MethodPost, "/nodes/"+name+"/replace", nil); err != nil {
		return err
	}
	if err := c.await(ctx, name, "waiting until it is ready", ready); err != nil {
		return err
	}
	var at string
	err := c.await(ctx, name, "", func(n *demo.Node, _ *balancer.BackendStatus) bool { at = n.OperatorURL; return true })
	if err != nil {
		return err
	}
	return c.voter(ctx, at)
}

// voter waits until a coordinator has its vote.
func (c *cluster) voter(ctx context.Context, operator string) error {
	ctx, cancel := context.WithTimeout(ctx, clusterWait)
	defer cancel()
	for {
		var m ops.Members
		one := &cluster{control: operator, token: c.token, alive: c.alive, client: c.client}
		if err := one.call(ctx, http.MethodGet, "/api/v1/cluster", &m); err != nil {
			return err
		}
		for _, n := range m.Nodes {
			if n.Self && (n.Voter || n.Role == ops.RoleWorker) {
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("benchmark: waiting for a vote: %w", ctx.Err())
		case <-time.After(clusterPoll):
		}
	}
}

// Scale runs `netbank scale`.
func (c *cluster) Scale(ctx context.Context, words ...string) (string, error) {
	return c.change(ctx, slices.Concat([]string{"scale"}, words, []string{"--wait", clusterWait.String()})...)
}

// change runs a command of netbank that changes something.
func (c *cluster) change(ctx context.Context, words ...string) (string, error) {
	out, err := lab.Operate(ctx, c.operator, c.file, append(words, "--reason", "a measurement", "--yes")...)
	if err != nil {
		return out, errors.Join(c.alive(), err)
	}
	return out, nil
}

// Scaled asks the leader for the state of the workers.
func (c *cluster) Scaled(ctx context.Context) (scenario.Scaled, error) {
	var s ops.Scale
	leader := &cluster{control: c.operator, token: c.token, alive: c.alive, client: c.client}
	if err := leader.call(ctx, http.MethodGet, "/api/v1/scale", &s); err != nil {
		return scenario.Scaled{}, err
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

// bareNodes is the number of nodes in a plain Raft group.
const bareNodes = 3

// BareRaft measures commits through a group of plain Raft nodes, which replaces the bank that was running.
func (r *rig) BareRaft(ctx context.Context, entryBytes, inFlight int, during time.Duration) (float64, error) {
	r.lower()
	defer r.lower()
	reserved, err := r.reserve(2 * bareNodes)
	if err != nil {
		return 0, err
	}
	peers, admins := reserved.Addrs[:bareNodes], reserved.Addrs[bareNodes:]
	for i, addr := range peers {
		name := fmt.Sprintf("raft-%d", i+1)
		err := r.run(ctx, r.dir, name, "http://"+admins[i]+"/", lab.ReadyLimit, "raw-raft", "--dir", filepath.Join(r.dir, name), "--addr", addr, "--peers", strings.Join(peers, ","), "--admin", admins[i])
		if err != nil {
			return 0, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, clusterWait+during)
	defer cancel()
	for {
		for _, admin := range admins {
			one := &cluster{control: "http://" + admin, alive: r.Alive, client: http.DefaultClient}
			if one.call(ctx, http.MethodGet, "/leader", nil) != nil {
				continue
			}
			var done rawDone
			err := one.call(ctx, http.MethodPost, fmt.Sprintf("/load?bytes=%d&inFlight=%d&ms=%d", entryBytes, inFlight, during.Milliseconds()), &done)
			if err != nil || done.Seconds <= 0 {
				return 0, err
			}
			return float64(done.Entries) / done.Seconds, nil
		}
		select {
		case <-ctx.Done():
			return 0, errors.Join(r.Alive(), fmt.Errorf("benchmark: no bare Raft node leads: %w", ctx.Err()))
		case <-time.After(clusterPoll):
		}
	}
}
