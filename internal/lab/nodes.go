package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"netbank/bench/demo"
	"netbank/deploy/haproxy"
	"netbank/frontend/ops"
	"netbank/internal/exit"
	"netbank/internal/lab/balancer"
	"netbank/internal/lab/harness"
)

// Settings for watching a cluster.
const (
	watchEvery   = 200 * time.Millisecond
	watchTimeout = 500 * time.Millisecond
	// inviteLifetime is how long a join token is valid. The node uses it at once.
	inviteLifetime = 5 * time.Minute
	// Names of the balancer's fronts.
	customerFront = "customers"
	partnerFront  = "partners"
	operatorFront = "operator"
)

// nodes is a running demo cluster: its processes, the balancer in front of them, and demo.json, which is kept up to
// date.
type nodes struct {
	dev      *Dev
	cluster  harness.Cluster
	balancer *balancer.Balancer
	control  *http.Server
	children []*child      // in the order of the cluster's nodes
	look     chan struct{} // something has changed
	cancel   context.CancelFunc
	tasks    sync.WaitGroup

	scaled *scaled
	routed []*harness.Node // those of its workers that the balancer knows

	lock sync.Mutex
	file *demo.Demo
}

// openNodes opens the balancer and the control address. No node runs yet.
func (d *Dev) openNodes(ctx context.Context) (_ *nodes, err error) {
	if err := d.remember(); err != nil {
		return nil, err
	}
	token, err := d.OperatorToken()
	if err != nil {
		return nil, err
	}
	n := &nodes{dev: d, look: make(chan struct{}, 1), file: d.demoFile(), cluster: harness.Cluster{
		Nodes: d.members(), Token: token, Join: ops.TokenRequest{Uses: 1, LifetimeSeconds: int64(inviteLifetime / time.Second), Reason: "netbank-lab starts"},
	}}
	if n.scaled, err = d.openScaled(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			n.scaled.lives.Close()
		}
	}()
	n.file.Balancer = &demo.Balancer{URL: "http://" + d.ControlAddr}
	fronts := []balancer.Front{{Name: operatorFront, Addr: d.OperatorAddr, Policy: balancer.ToLeader}}
	if !d.behindHAProxy() {
		fronts = append(fronts, balancer.Front{Name: customerFront, Addr: d.CustomerAddr, Refusal: haproxy.Refusal},
			balancer.Front{Name: partnerFront, Addr: d.PartnerAddr})
	}
	n.balancer, err = balancer.Listen(balancer.Config{
		Fronts: fronts,
		Logger: slog.New(slog.NewTextHandler(cmp.Or[io.Writer](d.BalancerLog, os.Stderr), &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	if err != nil {
		return nil, &exit.Error{Code: exit.CodeAddress, Err: err}
	}
	cgroups := filepath.SplitList(d.Cgroups)
	for i, m := range n.cluster.Nodes {
		c := newChild(d.DataDir, m.Name, "", d.memberArgs(m, false)...)
		if i < len(cgroups) {
			c.cgroup = cgroups[i]
		}
		c.kept, c.changed = d.Restart || d.Nodes == 1 && !m.IsWorker(), n.wake
		n.file.Nodes, n.children = append(n.file.Nodes, d.entry(m, 0)), append(n.children, c)
	}
	if err := n.route(nil); err != nil {
		n.balancer.Close()
		return nil, err
	}
	if n.control, err = serve(d.ControlAddr, "--control-addr", n.handler(), controlTimeout, func(error) {}); err != nil {
		n.balancer.Close()
		return nil, err
	}
	watching, cancel := context.WithCancel(context.WithoutCancel(ctx))
	n.cancel = cancel
	n.tasks.Go(func() { n.watch(watching) })
	return n, nil
}

// start starts the coordinators, waits until all are ready and one leads, and then lets the workers join.
func (n *nodes) start(ctx context.Context, failed func() error, run func(*child)) error {
	runNode := func(i int) { run(n.children[i]) }
	if err := n.cluster.Start(ctx, ops.RoleCoordinator, runNode, failed); err != nil {
		return err
	}
	limit := time.Now().Add(harness.ReadyLimit)
	err := harness.Poll(ctx, func() (bool, error) {
		if time.Now().After(limit) {
			return false, fmt.Errorf("lab: no node became the leader; see the logs in %s", n.dev.DataDir)
		}
		return n.balancer.Status().Leader != "", failed()
	})
	if err != nil {
		return err
	}
	if err := n.scaled.removeEnded(ctx, &n.cluster); err != nil {
		say("%v", err)
	}
	if err := n.cluster.Start(ctx, ops.RoleWorker, runNode, failed); err != nil {
		return err
	}
	for _, c := range n.children {
		c.stands.Store(true)
	}
	return nil
}

// route gives the balancer the list of all nodes.
func (n *nodes) route(scaled []*harness.Node) error {
	var backends []balancer.Backend
	for _, m := range slices.Concat(n.cluster.Nodes, scaled) {
		b := balancer.Backend{Name: m.Name, Ready: m.ReadyURL(), Addrs: map[string]string{operatorFront: m.Operator}}
		if !n.dev.behindHAProxy() {
			b.Addrs[customerFront], b.Addrs[partnerFront] = m.Customer, m.Partner
		}
		if n.dev.WorkersFirst && !m.IsWorker() {
			b.Reserve = []string{customerFront}
		}
		backends = append(backends, b)
	}
	return n.balancer.Set(backends)
}

// close stops the nodes, which are among these processes, and all that serves them. It updates demo.json.
func (n *nodes) close(among *processes) {
	endScaled := func() {
		if err := n.scaled.end(); err != nil {
			say("%v", err)
		}
	}
	if err := n.scaled.noteEnding(&n.cluster); err != nil {
		say("%v", err)
	}
	n.balancer.Stop()
	among.stop()
	endScaled()
	among.all.Wait()
	endScaled() // one that a leader had just started again
	n.control.Close()
	n.balancer.Close()
	n.cancel()
	n.tasks.Wait()
	n.see(context.Background()) // nobody runs any more
	n.scaled.lives.Close()
}

// wake makes the watcher look at the nodes soon.
func (n *nodes) wake() {
	select {
	case n.look <- struct{}{}:
	default:
	}
}

// watch keeps demo.json and the balancer's leader up to date.
func (n *nodes) watch(ctx context.Context) {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-n.look:
		}
		n.see(ctx)
	}
}

// see asks every running node for its state, and records changes.
func (n *nodes) see(ctx context.Context) {
	heard := make([]*ops.Status, len(n.children))
	scaled, processes := n.scaled.now(ctx)
	if !slices.EqualFunc(scaled, n.routed, func(a, b *harness.Node) bool { return *a == *b }) {
		n.routed = scaled
		if err := n.route(scaled); err != nil {
			say("%v", err)
		}
	}
	var asking sync.WaitGroup
	for i, m := range n.cluster.Nodes {
		if n.children[i].PID() != 0 {
			asking.Go(func() { heard[i] = n.status(ctx, m) })
		}
	}
	asking.Wait()
	if ctx.Err() != nil {
		return
	}
	leader, term := "", uint64(0)
	for i, s := range heard {
		if s != nil && s.Role == "leader" && s.Term >= term {
			leader, term = n.children[i].Name(), s.Term
		}
	}
	n.lock.Lock()
	before := slices.Clone(n.file.Nodes)
	for i, c := range n.children {
		node := &n.file.Nodes[i]
		node.PID = c.PID()
		if heard[i] != nil {
			node.Number = heard[i].Node
		}
		// A leader that does not answer may still lead; one whose process has ended does not.
		node.Leader = node.PID != 0 && (node.Name == leader || leader == "" && node.Leader && heard[i] == nil)
	}
	now := slices.Clone(n.file.Nodes[:len(n.children)])
	for i, m := range scaled {
		now = append(now, n.dev.entry(m, processes[i]))
	}
	n.file.Nodes = slices.Clone(now)
	n.lock.Unlock()
	i := slices.IndexFunc(now, func(node demo.Node) bool { return node.Leader })
	if i < 0 {
		n.balancer.Lead("")
	} else {
		n.balancer.Lead(now[i].Name)
	}
	if !slices.Equal(before, now) {
		if err := n.file.Write(n.dev.DataDir); err != nil {
			say("%v", err)
		}
	}
}

// status returns a node's status; nil: it does not answer.
func (n *nodes) status(ctx context.Context, m *harness.Node) *ops.Status {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	s := new(ops.Status)
	if n.cluster.At(m).Get(ctx, "/api/v1/status", s) != nil {
		return nil
	}
	return s
}

// Standing is the answer of the control address: the nodes as in demo.json, and the state of the balancer.
type Standing struct {
	Nodes    []demo.Node     `json:"nodes"`
	Balancer balancer.Status `json:"balancer"`
}

// handler serves the control address: GET / returns the state, POST /nodes/{name}/start starts a node that is down, and
// POST /nodes/{name}/replace replaces it by a new one.
func (n *nodes) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		n.lock.Lock()
		s := Standing{Nodes: slices.Clone(n.file.Nodes)}
		n.lock.Unlock()
		s.Balancer = n.balancer.Status()
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(s)
	})
	for verb, do := range map[string]func(context.Context, string) error{"start": n.restart, "replace": n.replace} {
		mux.HandleFunc("POST /nodes/{name}/"+verb, func(w http.ResponseWriter, r *http.Request) {
			if !hasToken(r, n.cluster.Token) {
				http.Error(w, "this request needs the operator token", http.StatusUnauthorized)
				return
			}
			if err := do(r.Context(), r.PathValue("name")); err != nil {
				http.Error(w, err.Error(), http.StatusConflict)
			}
		})
	}
	return mux
}

// down returns a node that is not running.
func (n *nodes) down(name string) (int, error) {
	i := slices.IndexFunc(n.children, func(c *child) bool { return c.Name() == name })
	if i < 0 {
		return 0, fmt.Errorf("the cluster has no such node: %.64q", name)
	}
	if pid := n.children[i].PID(); pid != 0 {
		return 0, fmt.Errorf("the node is already running: %s is process %d", name, pid)
	}
	return i, nil
}

// restart starts a node that is down.
func (n *nodes) restart(_ context.Context, name string) error {
	i, err := n.down(name)
	if err == nil && !n.children[i].Hold(false) {
		err = fmt.Errorf("%s is already starting, or the demo bank is stopping", name)
	}
	return err
}

// replace removes a node that is down from the cluster, deletes its data, and lets a new node join at its addresses.
func (n *nodes) replace(ctx context.Context, name string) error {
	i, err := n.down(name)
	if err != nil {
		return err
	}
	m := n.cluster.Nodes[i]
	n.lock.Lock()
	number := n.file.Nodes[i].Number
	n.lock.Unlock()
	if number != 0 {
		if err := n.cluster.Remove(ctx, number, name+" is replaced"); err != nil {
			return fmt.Errorf("removing node %d: %w", number, err)
		}
	}
	if err := os.RemoveAll(m.Dir); err != nil {
		return fmt.Errorf("lab: %w", err)
	}
	if err := n.cluster.Invite(ctx, m); err != nil {
		return err
	}
	// The child reads its arguments when it is told to start. Later starts find the identity saved by this one and
	// ignore the join token.
	n.children[i].Args = n.dev.memberArgs(m, true)
	return n.restart(ctx, name)
}
