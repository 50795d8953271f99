package benchmark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/bench/generator"
	"netbank/bench/ports"
	"netbank/bench/scenario"
	"netbank/frontend/ops"
	"netbank/internal/exit"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
	"netbank/session/passkeytest"
)

// rig starts banks, each with its core and a minimal HTTP server for comparison, and the processes that generate the
// load.
type rig struct {
	dir        string             // of all data; each bank has a folder of its own in it
	hashKinds  []string           // the password hashes of each bank
	processes  []*harness.Process // of the running bank, in the order of their start
	ports      []*ports.Block     // of the same
	cgroups    []*cgroup          // of the same
	env        []string           // of the same; nil: that of this process
	generators *generator.Processes

	peers        map[string]string // their programs, by name
	processors   []int             // that this process could use at its start
	coreLauncher []string          // what precedes the command of the PostgreSQL core
}

// newRig starts the processes that generate the load; this process is one of them.
func newRig(dir string, generators int) (*rig, error) {
	r := &rig{dir: dir, processors: allowedProcessors()}
	if generators == 1 {
		return r, nil
	}
	var err error
	r.generators, err = generate(generators)
	return r, err
}

// generate starts further processes that generate load.
func generate(n int) (*generator.Processes, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("benchmark: %w", err)
	}
	return generator.Start(n, func() *exec.Cmd {
		cmd := exec.Command(self, "generate")
		cmd.Stderr, cmd.SysProcAttr = os.Stderr, harness.ChildAttributes()
		return cmd
	})
}

// Generators returns the processes that generate the load.
func (r *rig) Generators() scenario.Generators {
	if r.generators == nil {
		return generator.Local{}
	}
	return r.generators
}

func (r *rig) lower() {
	for _, p := range slices.Backward(r.processes) {
		p.Stop(harness.StopLimit)
	}
	for _, reserved := range r.ports {
		reserved.Release()
	}
	for _, group := range r.cgroups {
		group.remove()
	}
	r.processes, r.ports = nil, nil
	r.cgroups = nil
	r.env = nil
}

// reserve reserves consecutive ports until the bank is stopped.
func (r *rig) reserve(n int) (*ports.Block, error) {
	reserved, err := ports.Reserve(n)
	if err == nil {
		r.ports = append(r.ports, reserved)
	}
	return reserved, err
}

// close stops all processes.
func (r *rig) close() {
	r.lower()
	if r.generators != nil {
		r.generators.Close()
	}
}

// Alive returns an error that names the processes that have ended, and why.
func (r *rig) Alive() error {
	var errs []error
	for _, p := range r.processes {
		errs = append(errs, p.Err())
	}
	return errors.Join(errs...)
}

// Raise starts core, bank and comparison server and imports the demo data. They replace those that ran before, unless b.Beside is set.
func (r *rig) Raise(ctx context.Context, b scenario.Bank) (_ *scenario.Target, err error) {
	if !b.Beside {
		r.lower()
	}
	r.hashKinds = append(r.hashKinds, b.PasswordHash)
	dir := filepath.Join(r.dir, fmt.Sprintf("bank-%d", len(r.hashKinds)))
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("cannot use %s: %w; choose another directory with --data-dir", r.dir, err)}
	}
	d, err := r.bank(dir, b)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			r.lower()
		}
	}()
	t := &scenario.Target{Gateway: d.Gateway, NewAuthenticator: newAuthenticator, Processes: map[string]int{"generator": os.Getpid()}}
	switch {
	case len(b.NodePercents) > 0:
		t.Cluster, err = r.raiseLimited(ctx, d, b)
	case b.Pinned:
		t.Cluster, err = r.raisePinned(ctx, d, b.CoreCapacity)
	case b.Nodes > 1 || b.Workers > 0:
		if t.Cluster, err = r.raiseCluster(ctx, d, b.CoreCapacity); err == nil && b.Hello {
			err = r.raiseHello(ctx, d, t)
		}
	default:
		err = r.raiseOne(ctx, d, t, b)
	}
	if err != nil {
		return nil, err
	}
	if t.Demo, err = demo.Load(dir); err != nil {
		return nil, err
	}
	if b.OtherPartner {
		t.OtherPartner = lab.AsHospital(t.Demo.Partner)
	}
	if _, err := lab.Netbank(); err == nil {
		t.ImportMandates = d.ImportMandates
	}
	for _, p := range r.processes {
		t.Processes[p.Name()] = p.PID
	}
	if r.generators != nil {
		for i, pid := range r.generators.PIDs() {
			t.Processes[fmt.Sprintf("generator-%d", i+1)] = pid
		}
	}
	return t, nil
}

// newAuthenticator returns a device for passkeys that keeps no counter, like most.
func newAuthenticator(origin string) flow.PasskeyDevice {
	a := passkeytest.New(origin)
	a.Counts = false
	return a
}

// bank returns the demo bank that a scenario needs, on its own addresses.
func (r *rig) bank(dir string, b scenario.Bank) (*lab.Dev, error) {
	reserved, err := r.reserve(11)
	if err != nil {
		return nil, err
	}
	addrs := reserved.Addrs
	d := &lab.Dev{
		DataDir: dir, CustomerAddr: addrs[0], PartnerAddr: addrs[1], OperatorAddr: addrs[2], ShopAddr: addrs[3], NotifyAddr: addrs[4],
		CoreAddr: addrs[5], CoreAdmin: addrs[6], ControlAddr: addrs[7], CoreModel: b.CoreModel, CoreSeats: b.CoreSeats, CoreFixed: b.CoreFixed, NoLine: !b.Line, Customers: b.Customers,
		PasswordHash: b.PasswordHash, Admission: "on", Nodes: max(b.Nodes, 1), Workers: b.Workers, NoPhone: true, CoreNoSync: !b.CoreSync,
		Balancer: cmp.Or(b.Balancer, "own"), WorkersFirst: b.WorkersFirst, WorkerSignIns: b.WorkerSignIns, TOTPMax: lab.TOTPMaxForLoads, Tiers: b.Tiers,
		RecommendedWebhooks: b.RecommendedWebhooks, Core: "simulated", CustomerTLS: b.CustomerTLS,
		Hospital: b.OtherPartner, IdlePartners: b.IdlePartners, SignIn: lab.SignInPassword, BookLater: b.BookLater,
	}
	if lab.MeasuresInitSettings() {
		d.UseInitSettings()
	}
	if b.ProviderCapacity > 0 {
		d.SignIn = lab.SignInProvider
		d.ProviderAddr = addrs[10]
		d.ProviderCapacity = b.ProviderCapacity
		d.ProviderUnstated = !b.ProviderStated
	}
	if b.Passkeys {
		d.CustomerAddr = fmt.Sprint("localhost:", reserved.First)
	}
	if b.AdmissionOff {
		d.Admission = "off"
	}
	if b.HistoryRows > 0 {
		d.Core, d.CoreModel, d.CoreNoSync = "postgres", "", false
	}
	if len(b.Front) > 0 || b.Proxy.Peer != "" || b.Nginx != "" {
		d.BehindAddr = addrs[8]
	}
	if b.Messages {
		d.TOTPMax, d.NoLimits = "CNY=0.01", true
	}
	if b.Mandates || b.Passkeys || b.Messages {
		d.Gateway = "http://" + addrs[9] + "/messages"
	}
	if err := d.Prepare(); err != nil {
		return nil, &exit.Error{Code: exit.CodeDirectory, Err: err}
	}
	return d, nil
}

// run starts a program, and waits until a URL answers. An empty program is this one.
func (r *rig) run(ctx context.Context, dir, name, ready string, limit time.Duration, program string, args ...string) error {
	p, err := harness.Start(harness.Command{Program: program, Args: args, Env: r.env, Log: filepath.Join(dir, name+".log")})
	if err != nil {
		return err
	}
	r.processes = append(r.processes, p)
	return p.Await(ctx, ready, limit)
}

// runLab is run for a command of this program.
func (r *rig) runLab(ctx context.Context, dir, name, ready string, args ...string) error {
	return r.run(ctx, dir, name, ready, harness.ReadyLimit, "", args...)
}

// raiseOne starts a bank of one process, and another limiter in front of it if one was given.
func (r *rig) raiseOne(ctx context.Context, d *lab.Dev, t *scenario.Target, b scenario.Bank) (err error) {
	if b.HistoryRows > 0 {
		err = r.raisePostgres(ctx, d, b.HistoryRows)
	} else {
		err = r.runLab(ctx, d.DataDir, "core", "http://"+d.CoreAdmin+"/status", d.CoreArgs()...)
	}
	if err != nil {
		return err
	}
	if d.HasProvider() {
		if err := r.raiseProvider(ctx, d, t); err != nil {
			return err
		}
	}
	if err := r.runLab(ctx, d.DataDir, "bank", "http://"+d.OperatorAddr+"/readyz", d.BankArgs()...); err != nil {
		return err
	}
	if d.BehindAddr != "" {
		front := append(slices.Clone(b.Front), "--listen", d.CustomerAddr, "--bank", d.BehindAddr)
		if b.Proxy.Peer != "" {
			if front, err = r.proxyCommand(d, b.Proxy); err != nil {
				return err
			}
		}
		if err := r.run(ctx, d.DataDir, "front", "http://"+d.CustomerAddr+"/sign-in", harness.ReadyLimit, front[0], front[1:]...); err != nil {
			return err
		}
	}
	if err := r.raiseHello(ctx, d, t); err != nil {
		return err
	}
	t.Operate = func(ctx context.Context, words ...string) error {
		_, err := lab.Operate(ctx, "http://"+d.OperatorAddr, d.OperatorTokenFile(), append(words, "--reason", "a measurement", "--yes")...)
		return err
	}
	if err := d.Seed(ctx); err != nil {
		return err
	}
	if _, err = d.WriteDemo(); err == nil && b.CoreCapacity > 0 {
		err = t.Operate(ctx, "policy", "set", "--core-capacity", fmt.Sprint(b.CoreCapacity))
	}
	return err
}

// raiseProvider starts the simulated identity provider.
func (r *rig) raiseProvider(ctx context.Context, d *lab.Dev, t *scenario.Target) error {
	token, err := d.OperatorToken()
	if err != nil {
		return err
	}
	p := d.Provider()
	t.SetProviderCapacity = func(ctx context.Context, perSecond int) error {
		return harness.Client{URL: p.URL()}.Call(ctx, http.MethodPut, lab.SimulationPath, lab.Simulation{Capacity: new(uint32(perSecond))}, nil)
	}
	t.Bottleneck = func(ctx context.Context) (string, error) {
		var status ops.Status
		err := harness.Client{URL: "http://" + d.OperatorAddr, Token: token}.Get(ctx, "/api/v1/status", &status)
		if err != nil || status.Bottleneck == nil {
			return "", err
		}
		return status.Bottleneck.What, nil
	}
	return r.runLab(ctx, d.DataDir, "provider", p.ReadyURL(), p.Args()...)
}

// raiseHello starts the comparison server, with the bank's certificates.
func (r *rig) raiseHello(ctx context.Context, d *lab.Dev, t *scenario.Target) error {
	hello, err := r.reserve(2)
	if err != nil {
		return err
	}
	t.Hello, t.HelloTLS = hello.Addrs[0], hello.Addrs[1]
	cert, key, ca := d.ServerFiles()
	return r.runLab(ctx, d.DataDir, "hello", "http://"+t.Hello+"/",
		"hello", "--addr", t.Hello, "--tls-addr", t.HelloTLS, "--cert", cert, "--key", key, "--ca", ca)
}

// kinds lists the kinds of processes in a run.
func (r *rig) kinds(o scenario.Options, generators int) []string {
	load := fmt.Sprintf("generator ×%d", generators)
	runs := func(name string) bool {
		return slices.ContainsFunc(r.processes, func(p *harness.Process) bool { return p.Name() == name })
	}
	if o.Nodes > 1 || o.Workers > 0 || runs("balancer") {
		workers := fmt.Sprintf("worker ×%d", max(o.Workers, len(r.cgroups)-1))
		if o.WorkersAfter > 0 {
			workers += fmt.Sprintf(" to %d", o.WorkersAfter)
		}
		all := []string{fmt.Sprintf("coordinator ×%d", o.Nodes), workers, "core", "balancer and shop", load}
		if runs("hello") {
			all = append(all, "hello world")
		}
		return all
	}
	all := []string{"bank", "core", "hello world", load}
	if runs("provider") {
		all = append(all, "simulated identity provider")
	}
	if len(o.Fronts) > 0 {
		all = append(all, "what stands before the bank")
	}
	return append(all, o.Peers...)
}

// Generate is the hidden command of a process that generates a part of the load.
type Generate struct{}

// Run executes the jobs from standard input.
func (Generate) Run() error {
	return generator.Serve(context.Background(), os.Stdin, os.Stdout)
}
