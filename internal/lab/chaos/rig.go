package chaos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"netbank/bench/demo"
	"netbank/bench/ports"
	"netbank/frontend/ops"
	"netbank/internal/exit"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
)

// Limits of a rig.
const (
	diskBytes  = 512 << 20        // of a node's file system: a segment of the log is 64 MiB and allocated whole
	stopLimit  = 30 * time.Second // until a process that is asked to end is killed
	askTimeout = 2 * time.Second
	customers  = 3000
	coreLimit  = 2 * time.Second // of the nodes: what is in doubt is asked for soon
)

// rig is a bank of several processes, with its core.
type rig struct {
	ports   *ports.Block // of all processes, which may be restarted
	dir     string
	program string // a copy of netbank-lab with a planted bug; empty: this program
	dev     lab.Dev
	flags   []string // of every node, besides those of dev
	cluster harness.Cluster
	core    *node
	nodes   []*node     // in the cluster's order: the coordinators, then the workers
	net     network     // between them; nil: there is one
	spaces  *namespaces // the net, if it is made of them
	delays  bool        // the net can make bytes late
	// coordinators is how many of the nodes have a journal.
	coordinators int
	suspectAddr  string // receives the webhooks of the partner that is locked

	services sync.WaitGroup
	stop     context.CancelFunc // ends the services
	done     sync.Once

	lock sync.Mutex
	bad  []string // how processes have ended that no fault explains
}

// node is a node of the bank, or its core.
type node struct {
	harness.Service
	member *harness.Node // nil: the core
	number int           // 0: the core
	demo   *demo.Demo    // how clients reach this node
	ready  string        // URL that answers 200 when it can be used
	clock  string        // file of its wrong clock
	drift  drift
	disk   *disk // nil: it shares the machine's
}

// newRig prepares a bank and starts nothing.
func newRig(c *Command) (_ *rig, err error) {
	dir, coordinators := c.DataDir, c.Nodes
	reserved, err := ports.Reserve(6 + 5*coordinators + 3*c.Workers)
	if err != nil {
		return nil, err
	}
	addr := reserved.Addrs
	r := &rig{ports: reserved, dir: dir, program: c.Program, stop: func() {}, coordinators: coordinators}
	defer func() {
		if err != nil {
			r.close()
		}
	}()
	take := func() string {
		next := addr[0]
		addr = addr[1:]
		return next
	}
	r.dev = lab.Dev{
		DataDir: dir, ShopAddr: take(), NotifyAddr: take(), CoreAddr: take(), CoreAdmin: take(),
		CoreModel: c.CoreModel, CoreSeats: 32, Customers: customers, PasswordHash: "cheap", TOTPMax: lab.TOTPMaxForLoads,
		CoreLimit: coreLimit, NoPhone: true, // the demo phone would hold every customer in each node's memory
	}
	r.flags = []string{"--snapshot-bytes", "1048576"}
	if len(c.Sick) > 0 {
		r.flags = nil
		r.dev.CoreLimit = 0
		r.dev.UseInitSettings()
	}
	if slices.Contains(c.Sick, string(hardDay)) {
		r.dev.PasswordHash = "standard"
		r.dev.Hospital = true
		r.dev.CoreModel = fmt.Sprint("servers:", dayServers(c.debitRate()))
	}
	r.suspectAddr = take()
	r.core = r.newNode("core", r.dev.CoreArgs())
	r.core.ready = "http://" + r.dev.CoreAdmin + "/status"
	peers, founders, err := r.lay(c, take)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(r.dev.Prepare(), os.Mkdir(r.archiveDir(), 0o700)); err != nil {
		return nil, err
	}
	r.cluster = harness.Cluster{Timeout: askTimeout, Join: ops.TokenRequest{Uses: inviteUses, LifetimeSeconds: inviteSeconds, Reason: "chaos starts"}}
	if r.cluster.Token, err = r.dev.OperatorToken(); err != nil {
		return nil, err
	}
	for i := range coordinators + c.Workers {
		name, role := fmt.Sprintf("node-%d", i+1), ops.RoleCoordinator
		if i >= coordinators {
			name, role = fmt.Sprintf("worker-%d", i+1-coordinators), ops.RoleWorker
		}
		m, flags := harness.NewNode(dir, name, role, take(), take(), take()), []string(nil)
		if m.IsWorker() {
			flags = m.JoinFlags()
		} else if r.net != nil {
			m.Peer, flags = peers[i], append(harness.BootstrapFlags(founders...), "--peer-advertise", founders[i])
		}
		if !m.IsWorker() {
			flags = append(flags, "--archive", r.archiveDir())
		}
		if !m.IsWorker() && c.Backlog {
			flags = append(flags, "--book-later", bookLater.String())
		}
		if err := r.add(m, flags); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// devAt returns the bank as clients reach it at one node. Passkeys need a host name.
func (r *rig) devAt(m *harness.Node) *lab.Dev {
	d := r.dev
	d.CustomerAddr, d.PartnerAddr, d.OperatorAddr = strings.Replace(m.Customer, "127.0.0.1", "localhost", 1), m.Partner, m.Operator
	return &d
}

// add prepares a node of the bank.
func (r *rig) add(m *harness.Node, flags []string) (err error) {
	d, clock := r.devAt(m), m.Dir+".clock"
	driftFile := m.Dir + ".drift"
	n := r.newNode(m.Name, slices.Concat(d.NodeArgs(m), flags, r.flags, []string{"--clock-file", clock, "--drift-file", driftFile}))
	n.drift.file = driftFile
	n.member, n.number, n.ready, n.clock = m, len(r.nodes)+1, m.ReadyURL(), clock
	r.nodes, r.cluster.Nodes = append(r.nodes, n), append(r.cluster.Nodes, m)
	if _, err := d.WriteDemo(); err != nil {
		return err
	}
	if n.demo, err = demo.Load(d.DataDir); err != nil {
		return err
	}
	return r.connect(n)
}

func (r *rig) newNode(name string, args []string) *node {
	n := new(node)
	n.Command = harness.Command{Program: r.program, Args: args, Log: filepath.Join(r.dir, name+".log")}
	n.Ended = func(p *harness.Process) error {
		if code := p.Wait().ExitCode(); code != -1 {
			// A failing or hanging disk ends a node, and a full one may prevent its start.
			r.ended(n, fmt.Sprintf("by itself, with code %d: %s", code, lastPlain(n.Log)), code != exit.CodeFatal && code != exit.CodeDirectory)
		}
		return nil
	}
	return n
}

// opener returns which node has opened a connection.
func (r *rig) opener(client, server net.Addr) int {
	var pids []int
	for _, n := range r.nodes {
		pids = append(pids, n.PID())
	}
	owner := ownerOf(client, server, pids)
	if owner == 0 {
		return 0
	}
	return slices.Index(pids, owner) + 1
}

// leader waits until a node says that it leads, for the limit at most.
func (r *rig) leader(ctx context.Context, limit time.Duration) (*node, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	m, err := r.cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	return r.nodes[slices.Index(r.cluster.Nodes, m)], nil
}

// operate makes a request to a node's operator port. It is not cut short when the load ends.
func (r *rig) operate(n *node, method, path string, request, into any) error {
	return r.cluster.At(n.member).Call(context.Background(), method, path, request, into)
}

// mountDisks gives each coordinator its own file system. Workers need none; their directories hold only their
// identities.
func (r *rig) mountDisks() error {
	for _, n := range r.nodes[:r.coordinators] {
		d, err := newDisk(n.member.Dir+".image", n.member.Dir)
		if err != nil {
			return err
		}
		n.disk = d
		// The node refuses a directory that is not empty, so remove what mkfs has created.
		_ = os.Remove(filepath.Join(d.dir, "lost+found"))
	}
	return nil
}

// start starts core and nodes and waits until all can be used.
func (r *rig) start(ctx context.Context) error {
	var running context.Context
	running, r.stop = context.WithCancel(context.WithoutCancel(ctx))
	run := func(n *node) {
		r.services.Go(func() {
			if err := n.Run(running); err != nil {
				r.ended(n, err.Error(), true)
			}
		})
	}
	runNode := func(i int) { run(r.nodes[i]) }
	run(r.core)
	if err := r.core.await(ctx); err != nil {
		return err
	}
	if err := r.cluster.Start(ctx, ops.RoleCoordinator, runNode, ctx.Err); err != nil {
		return err
	}
	leader, err := r.cluster.Leader(ctx)
	if err != nil {
		return err
	}
	if err := r.devAt(leader).Seed(ctx); err != nil {
		return err
	}
	limits := ops.BankLimitsRequest{MandateDay: map[string]string{"CNY": decimal(bankDebitsMax)}, Reason: "chaos"}
	if err := lab.SetLimits(ctx, r.cluster.At(leader), &limits); err != nil {
		return err
	}
	return r.cluster.Start(ctx, ops.RoleWorker, runNode, ctx.Err)
}

// await waits until a node can be used.
func (n *node) await(ctx context.Context) error {
	if err := harness.Poll(ctx, func() (bool, error) { return n.isReady(ctx), nil }); err != nil {
		return fmt.Errorf("chaos: %s cannot be used: %w; its last line: %s", n.Name(), err, harness.LastLine(n.Log))
	}
	return nil
}

func (n *node) isReady(ctx context.Context) bool {
	return harness.Client{Timeout: askTimeout}.Get(ctx, n.ready, nil) == nil
}

// diagnose makes an unusable process write its goroutines' stacks to its log, and returns the status that it reports.
func (n *node) diagnose() string {
	status, err := harness.Client{Timeout: askTimeout}.Send(context.Background(), http.MethodGet, n.ready+"?verbose", "", nil)
	n.Hold(true)
	n.signal(syscall.SIGQUIT)
	if len(status) == 0 {
		return fmt.Sprint(err)
	}
	return strings.Join(strings.Fields(string(status)), " ")
}

// close stops all processes and unmounts the disks.
func (r *rig) close() { r.done.Do(r.finish) }

func (r *rig) finish() {
	all := append(slices.Clone(r.nodes), r.core)
	for _, n := range all {
		n.Hold(true)
	}
	for _, n := range all {
		if n.disk != nil {
			_ = n.disk.thaw()
		}
		if p := n.Process(); p != nil {
			if p.Stop(stopLimit); !p.Wait().Success() {
				r.ended(n, fmt.Sprintf("when it was asked to, with code %d: %s", p.Wait().ExitCode(), lastPlain(n.Log)), true)
			}
		}
	}
	r.stop()
	r.services.Wait()
	if r.net != nil {
		r.net.close()
	}
	r.ports.Release()
	for _, n := range r.nodes {
		if n.disk != nil {
			n.disk.close()
		}
	}
}

func lastPlain(log string) string {
	line := harness.LastLine(log)
	return strings.ToValidUTF8(line[:min(len(line), 300)], "")
}

func (r *rig) ended(n *node, how string, bad bool) {
	text := fmt.Sprintf("%s ended %s", n.Name(), how)
	say("%s", text)
	r.lock.Lock()
	defer r.lock.Unlock()
	if bad && len(r.bad) < 1000 {
		r.bad = append(r.bad, text)
	}
}

func (n *node) signal(s syscall.Signal) {
	if p := n.Process(); p != nil {
		p.Signal(s)
	}
}

// putClock sets the error of a node's clock.
func (n *node) putClock(off time.Duration) error { return putDuration(n.clock, off) }

func putDuration(file string, d time.Duration) error { return replaceFile(file, []byte(d.String())) }

// replaceFile replaces a file that a node may be reading.
func replaceFile(file string, text []byte) error {
	if err := os.WriteFile(file+".new", text, 0o600); err != nil {
		return fmt.Errorf("chaos: %w", err)
	}
	return os.Rename(file+".new", file)
}

// coreAdmin makes a request to the core's admin port.
func (r *rig) coreAdmin(method, path, body string) error {
	_, err := harness.Client{URL: "http://" + r.dev.CoreAdmin, Timeout: askTimeout}.Send(context.Background(), method, path, "", strings.NewReader(body))
	return err
}

// coreFaults sets the core's faults; "{}" ends them.
func (r *rig) coreFaults(json string) error { return r.coreAdmin(http.MethodPut, "/faults", json) }
