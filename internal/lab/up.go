package lab

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"

	"netbank/cluster/scaling"
	"netbank/internal/cli"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
	"netbank/internal/setup"
)

const otherPorts = "For other ports, run `netbank init` with --first-port"

// Up is the command that runs on this machine what `netbank init` has written.
type Up struct {
	Dir string `arg:"" help:"Folder that 'netbank init' has written for this machine." default:"bank" type:"path"`
}

// Help is what `netbank-lab up --help` says first.
func (*Up) Help() string {
	return `It does for a trial what systemd does on real machines: it runs 'netbank serve --config' for each node, the simulated core, and HAProxy if init was given --balancer, and restarts what ends. Logs and process IDs are in the folder's directory run.

Customers and partners also reach the workers of 'netbank scale out': through HAProxy, or else through a small balancer that listens in place of the first node. The workers end with the bank.`
}

// Run runs the bank until it is interrupted.
func (u *Up) Run() error {
	bank, err := setup.Load(u.Dir)
	if err != nil {
		return exit.Usage("%w", err)
	}
	if !bank.Local {
		return exit.Usage("the bank in %s is for other machines; start it with `sh %[1]s/deploy.sh`, "+
			"or make one for this machine with `netbank init --nodes 3`", shown(u.Dir))
	}
	logs := filepath.Join(u.Dir, "run")
	if alive := process(logs); alive != "" {
		return &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("the bank in %s is running already (%s); stop it first", shown(u.Dir), shown(filepath.Join(logs, alive)))}
	}
	if err := os.MkdirAll(logs, 0o700); err != nil {
		return &exit.Error{Code: exit.CodeDirectory, Err: err}
	}
	operator, err := MutualTLS(filepath.Join(u.Dir, setup.OperatorCA), filepath.Join(u.Dir, setup.OperatorCert), filepath.Join(u.Dir, setup.OperatorKey))
	if err != nil {
		return exit.Usage("%w", err)
	}
	var routes routing
	defer routes.close()
	if err := routes.open(u.Dir, bank, operator); err != nil {
		return err
	}
	// Workers outlive a coordinator that is killed, in this run or in the one before.
	u.endWorkers()
	defer u.endWorkers()
	ctx, cancel := harness.Interruptible()
	defer cancel()
	go routes.follow(ctx)
	r := newDemoBank(ctx, nil)
	defer r.close()
	if err := u.start(r, bank, logs, routes.flags); err != nil {
		return err
	}
	if err := u.await(ctx, r, bank, operator); errors.Is(err, context.Canceled) {
		return nil
	} else if err != nil {
		return fmt.Errorf("%w\nThe logs are in %s. %s", err, shown(logs), otherPorts)
	}
	fmt.Printf("The bank is running at %s; its logs are in %s.\nTo pay: %s pay %s --enroll. To stop: Ctrl-C, or kill %d.\n", bank.CustomerURL, shown(logs), cli.Program("netbank-lab"), shown(u.Dir), os.Getpid())
	select {
	case <-ctx.Done():
		cancel() // a second interrupt ends this process at once
		return nil
	case err := <-r.failures:
		return err
	}
}

func (u *Up) endWorkers() {
	if err := endWorkers(&scaling.Local{Dir: filepath.Join(u.Dir, setup.ScaleFolder)}); err != nil {
		say("%v", err)
	}
}

// start starts all processes. flags has further ones for each coordinator.
func (u *Up) start(r *demoBank, bank *setup.Bank, logs string, flags [][]string) error {
	netbank, err := Netbank()
	if err != nil {
		return err
	}
	if bank.HAProxy {
		program, err := haproxyProgram()
		if err != nil {
			return exit.Usage("%w", err)
		}
		r.start(&r.bank, newChild(logs, haproxyName, program, "-db", "-C", filepath.Join(u.Dir, setup.HAProxyFolder), "-f", "haproxy.cfg"))
	}
	if home := filepath.Join(u.Dir, setup.CoreFolder); bank.SimulatedCore != "" {
		r.start(&r.core, newChild(logs, "core", "", setup.CoreArgs(home, filepath.Join(home, "data"), bank.SimulatedCore)...))
	}
	serve := func(n setup.Node) []string {
		return []string{"serve", "--config", filepath.Join(u.Dir, n.Folder, setup.NodeFile)}
	}
	for i, n := range bank.Nodes {
		r.start(&r.bank, newChild(logs, filepath.Base(n.Folder), netbank, append(serve(n), flags[i]...)...))
	}
	for _, n := range bank.Standbys {
		r.start(&r.bank, newChild(logs, "standby-"+filepath.Base(n.Folder), netbank, serve(n)...))
	}
	return nil
}

// await waits until all coordinators are ready.
func (u *Up) await(ctx context.Context, r *demoBank, bank *setup.Bank, config *tls.Config) error {
	transport := &http.Transport{TLSClientConfig: config}
	defer transport.CloseIdleConnections()
	for _, n := range bank.Nodes {
		if err := r.await(ctx, transport, n.OperatorURL+"/readyz"); err != nil {
			return err
		}
	}
	return nil
}
