package lab

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"netbank/cmd/internal/agent"
	"netbank/cmd/internal/cli"
	"netbank/cmd/internal/setup"
)

// Up is the command that runs on this machine what `netbank init` has written.
type Up struct {
	Dir string `arg:"" help:"Folder that 'netbank init' has written for this machine." default:"bank" type:"path"`
}

// Help is what `netbank-lab up --help` says first.
func (*Up) Help() string {
	return `It does for a trial what systemd does on real machines: it runs 'netbank serve --config' for each node, the simulated core, and HAProxy if init was given --balancer, and restarts what ends. Logs and process IDs are in the folder's directory run.`
}

// Run runs the bank until it is interrupted.
func (u *Up) Run() error {
	bank, err := setup.Load(u.Dir)
	if err != nil {
		return &agent.Error{Code: agent.ExitUsage, Err: err}
	}
	if !bank.Local {
		return &agent.Error{Code: agent.ExitUsage, Err: fmt.Errorf("the bank in %s is for other machines; start it with `sh %[1]s/deploy.sh`, or make one for this machine with `netbank init --nodes 3`", shown(u.Dir))}
	}
	logs := filepath.Join(u.Dir, "run")
	if alive := process(logs); alive != "" {
		return &agent.Error{Code: agent.ExitDirectory, Err: fmt.Errorf("the bank in %s is running already (%s); stop it first", shown(u.Dir), shown(filepath.Join(logs, alive)))}
	}
	if err := os.MkdirAll(logs, 0o700); err != nil {
		return &agent.Error{Code: agent.ExitDirectory, Err: err}
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	r := newDemoBank(ctx, nil)
	defer r.close()
	if err := u.start(r, bank, logs); err != nil {
		return err
	}
	if err := u.await(ctx, bank, r.failures); errors.Is(err, context.Canceled) {
		return nil
	} else if err != nil {
		return fmt.Errorf("%w\nThe logs are in %s. For other ports, run `netbank init` with --first-port", err, shown(logs))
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

func (u *Up) start(r *demoBank, bank *setup.Bank, logs string) error {
	netbank, err := Netbank()
	if err != nil {
		return err
	}
	var all []*child
	if bank.HAProxy {
		program, err := haproxyProgram()
		if err != nil {
			return &agent.Error{Code: agent.ExitUsage, Err: err}
		}
		all = append(all, &child{name: haproxyName, program: program, args: []string{"-db", "-C", filepath.Join(u.Dir, setup.HAProxyFolder), "-f", "haproxy.cfg"}})
	}
	for _, n := range bank.Nodes {
		all = append(all, &child{name: filepath.Base(n.Folder), program: netbank, env: os.Environ(), args: []string{"serve", "--config", filepath.Join(u.Dir, n.Folder, setup.NodeFile)}})
	}
	if home := filepath.Join(u.Dir, setup.CoreFolder); bank.SimulatedCore != "" {
		if err := r.start(&r.core, &child{name: "core", args: setup.CoreArgs(home, filepath.Join(home, "data"), bank.SimulatedCore), dir: logs, note: say}); err != nil {
			return err
		}
	}
	for _, c := range all {
		c.dir, c.note = logs, say
		if err := r.start(&r.bank, c); err != nil {
			return err
		}
	}
	return nil
}

// await waits until all nodes are ready.
func (u *Up) await(ctx context.Context, bank *setup.Bank, failures chan error) error {
	config, err := clientTLS(filepath.Join(u.Dir, setup.OperatorCA), filepath.Join(u.Dir, setup.OperatorCert), filepath.Join(u.Dir, setup.OperatorKey))
	if err != nil {
		return &agent.Error{Code: agent.ExitUsage, Err: err}
	}
	transport := &http.Transport{TLSClientConfig: config}
	defer transport.CloseIdleConnections()
	for _, n := range bank.Nodes {
		if err := awaitOver(ctx, transport, n.OperatorURL+"/readyz", ReadyLimit, firstOf(failures)); err != nil {
			return err
		}
	}
	return nil
}
