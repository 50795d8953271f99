// Netbank-lab is for trying and measuring netbank. It runs a whole bank on one machine, with a simulated core and a
// demo shop. None of it is linked into the product.
package main

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"syscall"

	"github.com/alecthomas/kong"

	"netbank/core-adapter/simulated"
	"netbank/frontend/ops"
	"netbank/internal/agent"
	"netbank/internal/agent/config"
	"netbank/internal/cli"
	"netbank/internal/exit"
	"netbank/internal/lab"
	"netbank/internal/lab/benchmark"
	"netbank/internal/lab/chaos"
	"netbank/internal/lab/harness"
	"netbank/internal/lab/rush"
	"netbank/internal/lab/sandbox"
	"netbank/internal/lab/simulate"
	"netbank/internal/lab/staging"
	"netbank/session"
	"netbank/session/derive"
)

const description = `Try and measure netbank on one machine.

Examples:
  netbank-lab dev                                     # a whole bank on this machine, with a shop to start from
  netbank-lab dev --nodes 3                           # the same as a cluster of three processes behind a balancer
  netbank-lab dev --core postgres                     # the same with a core that keeps its ledger in PostgreSQL
  netbank-lab dev --customers 200000 --password-hash cheap
  netbank-lab up bank                                 # run what 'netbank init' has written to the folder bank
  netbank-lab pay bank --enroll                       # make a test payment there
  netbank-lab rehearse bank --rate 100                # find out whether it stands 100 payments a second
  netbank-lab rush                                    # watch a sale hit a small cluster, with narration
  netbank-lab crowd --people 60                       # send 60 customers to the running demo bank
  netbank-lab core --dir data/core --model ps         # only the simulated core
  netbank-lab core --dir data/core --audit            # check the core's ledger
  netbank-lab bench single --seconds 5                # measure; the report goes to results/`

type program struct {
	Dev   lab.Dev      `cmd:"" group:"Try a demo bank:" help:"Run a whole bank on this machine, with a shop and a phone."`
	Rush  rush.Command `cmd:"" group:"Try a demo bank:" help:"Watch a sale hit a small cluster, in three minutes."`
	Crowd lab.Crowd    `cmd:"" group:"Try a demo bank:" help:"Send customers to the running demo bank."`
	Node  lab.Node     `cmd:"" group:"Try a demo bank:" help:"List, restart or replace nodes of the running demo cluster."`
	Reset reset        `cmd:"" group:"Try a demo bank:" help:"Delete the demo bank's data."`

	Up       lab.Up           `cmd:"" group:"Test an installation:" help:"Run the bank that 'netbank init' has written on this machine."`
	Pay      staging.Pay      `cmd:"" group:"Test an installation:" help:"Make a test payment at any bank, as partner and as customer."`
	Rehearse staging.Rehearse `cmd:"" group:"Test an installation:" help:"Run a sale against a staging bank; say what a rate needs."`
	Drive    staging.Drive    `cmd:"" group:"Test an installation:" help:"Load any bank with JMeter, Locust, k6, vegeta or wrk."`
	Provider lab.Provider     `cmd:"" group:"Test an installation:" help:"Run a simulated identity provider beside a bank."`

	Core     core         `cmd:"" group:"Run a core:" help:"Run the simulated core, or check its ledger."`
	Postgres postgresCore `cmd:"" name:"postgres-core" group:"Run a core:" help:"Run the reference core: JSON over HTTPS, on PostgreSQL."`

	Bench benchmark.Command `cmd:"" group:"Measure:" help:"Measure a bank under load, next to a minimal HTTP server."`
	Chaos chaos.Command     `cmd:"" group:"Measure:" help:"Inflict random faults on a cluster, and check its promises."`
	Sim   simulate.Command  `cmd:"" group:"Measure:" help:"Simulate admission control in virtual time."`

	Completion cli.CompletionCommand `cmd:"" group:"Set up:" help:"Print the script for shell completion."`
	Version    cli.VersionCommand    `cmd:"" group:"Set up:" help:"Print the version."`

	HelpAll     cli.HelpAllFlag  `help:"Show also subcommands, examples and all flags."`
	ShowVersion kong.VersionFlag `name:"version" help:"Print the version."`

	Bank     labBank            `cmd:"" help:"Run a bank with options that only the lab allows." hidden:""`
	Generate benchmark.Generate `cmd:"" help:"Generate a part of a load." hidden:""`
	Hello    benchmark.Hello    `cmd:"" help:"Run the minimal HTTP server that bench uses for comparison." hidden:""`
	Derive   labDerive          `cmd:"" help:"Hash passwords for the bank that started this process." hidden:""`
}

type core struct {
	Addr    string `help:"Address for ISO 8583. Nodes on other machines can reach the core only with --cert." default:"127.0.0.1:8583"`
	Cert    string `help:"Certificate of the core (PEM file), which the nodes name in --core-pin. Default: none, plain TCP." type:"path"`
	Key     string `help:"Private key of --cert (PEM file)." type:"path"`
	Admin   string `help:"Address of the admin port; empty: none." default:"127.0.0.1:8584"`
	Dir     string `help:"Directory for the ledger." required:"" type:"path"`
	Model   string `help:"Behaviour under load: ps[:SIGMA,KAPPA] (slower with each call), servers:K (K calls at once) or fixed:LATENCY." default:"ps"`
	NoSync  bool   `help:"Answer before the record is on disk. For measurements only; mention it with the results."`
	Audit   bool   `help:"Print a summary of the ledger; exit with 1 if it has errors."`
	Verbose bool   `help:"Also log debug messages."`

	Accounts string `help:"Open these accounts at the start, unless they exist: lines with number, currency and balanceMinor, in JSON." type:"path" placeholder:"FILE"`
	EndOfDay string `help:"Write the end-of-day file for 'netbank reconcile', and exit. The core may be running." type:"path" placeholder:"FILE"`
}

func (c *core) Run() error {
	if c.EndOfDay != "" {
		err := writeEndOfDay(c.EndOfDay, func(w io.Writer) error { return simulated.WriteEndOfDay(c.Dir, w) })
		if err != nil || !c.Audit {
			return err
		}
	}
	if c.Audit {
		report, err := simulated.Audit(c.Dir)
		if err != nil {
			return err
		}
		text, err := json.MarshalIndent(report, "", "  ")
		if err != nil {
			return err
		}
		fmt.Println(string(text))
		if !report.OK() {
			return fmt.Errorf("the ledger has %d errors, listed above", report.ViolationCount)
		}
		return nil
	}
	model, err := simulated.ParseModel(c.Model)
	if err != nil {
		return exit.Usage("%w", err)
	}
	var secured *tls.Config
	if c.Cert != "" || c.Key != "" {
		pair, err := tls.LoadX509KeyPair(c.Cert, c.Key)
		if err != nil {
			return exit.Usage("--cert and --key: %w", err)
		}
		secured = &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS13}
	}
	var accounts io.Reader
	if c.Accounts != "" {
		file, err := os.Open(c.Accounts)
		if err != nil {
			return exit.Usage("--accounts: %w", err)
		}
		defer file.Close()
		accounts = file
	}
	logger := cli.Logger(c.Verbose)
	ctx, cancel := harness.Interruptible()
	defer cancel()
	err = simulated.Run(ctx, simulated.Config{
		Addr: c.Addr, AdminAddr: c.Admin, Dir: c.Dir, Model: model, Sync: !c.NoSync, TLS: secured, Logger: logger, Accounts: accounts,
		Ready: func(wire, admin net.Addr) {
			logger.Info("the simulated core is ready", "wire", wire, "admin", admin, "model", c.Model, "sync", !c.NoSync)
			if started := cli.StartNotifier(logger); started != nil {
				started()
			}
		},
	})
	if errors.Is(err, syscall.EADDRINUSE) {
		return &exit.Error{Code: exit.CodeAddress, Err: err}
	}
	return err
}

// labBank runs a node with options that only the lab allows.
type labBank struct {
	config.Config
	PasswordHash  string  `help:"standard or cheap." enum:"standard,cheap" default:"standard"`
	Admission     string  `help:"on, or off to send every confirmation to the core at once." enum:"on,off" default:"on"`
	DemoFile      string  `help:"File with the customers whose codes the demo phone shows." type:"path"`
	ClockFile     string  `help:"File with the error of the bank's clock, such as 8s; it can be changed at any time." type:"path"`
	DriftFile     string  `help:"File with the simulated pauses and slews of both of the bank's clocks, as chaos writes it." type:"path"`
	SyncFile      string  `help:"File with a simulated delay of each sync of the journal's log, such as 700ms; it can be changed at any time." type:"path"`
	DiskShort     bool    `help:"Pretend that only a twentieth of the disk is free."`
	NameServer    string  `help:"Address of the name server (UDP) to ask instead of this machine's."`
	WorkerSignIns float64 `help:"The most passwords that a worker checks per second, to simulate separate machines. 0: no limit."`
	Sandbox       bool    `help:"Give the sandbox's amounts their special meaning, and accept return addresses on localhost."`
	WhileLocked   string  `help:"Stop this node when nobody holds the lock on this file any more." type:"path"`
	Verbose       bool    `help:"Also log debug messages."`
}

func (b *labBank) Run() error {
	if b.WhileLocked != "" {
		if err := lab.WhileLocked(b.WhileLocked, func() { _ = syscall.Kill(os.Getpid(), syscall.SIGTERM) }); err != nil {
			return err
		}
	}
	if b.ClockFile != "" {
		b.Lab.Wall = lab.WrongClock(b.ClockFile)
	}
	if b.DriftFile != "" {
		drift := &lab.Drift{File: b.DriftFile}
		b.Lab.Wall = drift.Wall(lab.WrongClock(b.ClockFile))
		b.Lab.Drift = drift.Monotonic
	}
	if b.SyncFile != "" {
		b.Lab.SyncDelay = lab.DurationIn(b.SyncFile)
	}
	if b.DiskShort {
		b.Lab.DiskSpace = func() (free, size int64, err error) { return 5 << 30, 100 << 30, nil }
	}
	if b.NameServer != "" {
		net.DefaultResolver = chaos.Resolver(b.NameServer)
	}
	if b.PasswordHash == "cheap" {
		b.Lab.Params, b.Lab.AllowCheapHash = session.Cheap, true
	}
	if b.Role == ops.RoleWorker {
		b.Lab.SignInsPerSecond = b.WorkerSignIns
	}
	b.Lab.AdmissionOff = b.Admission == "off"
	b.Lab.Operator = map[string]http.Handler{benchmark.ProfilesPath: benchmark.Profiles()}
	if b.DemoFile != "" {
		phone, err := lab.Phone(b.DemoFile, b.MessageGateway, b.MessageGatewayTokenFile)
		if err != nil {
			return exit.Usage("%w", err)
		}
		b.Lab.Operator["/demo-phone"] = phone
	}
	again := []string{"bank", "--password-hash=" + b.PasswordHash, "--admission=" + b.Admission, fmt.Sprintf("--verbose=%v", b.Verbose), fmt.Sprintf("--worker-sign-ins=%v", b.WorkerSignIns)}
	if b.Sandbox {
		sandbox.Configure(&b.Lab)
		again = append(again, "--sandbox")
	}
	for flag, file := range map[string]string{"--demo-file": b.DemoFile, "--clock-file": b.ClockFile, "--while-locked": b.WhileLocked} {
		if file != "" {
			again = append(again, flag+"="+file)
		}
	}
	return cli.RunNode(b.Config, b.Verbose, again...)
}

// labDerive is agent.Derive with an option that only the lab allows.
type labDerive struct {
	SamePriority bool `help:"Keep the priority of the bank, so that other programs on the machine cannot starve sign-ins." env:"NETBANK_LAB_SAME_PRIORITY"`
}

func (d *labDerive) Run() error {
	if d.SamePriority {
		return derive.ServeAtSamePriority(os.Stdin, os.Stdout)
	}
	return agent.Derive{}.Run()
}

type reset struct {
	DataDir string `help:"Data directory of the demo bank." default:"data/dev" type:"path"`
	DryRun  bool   `help:"Show what would be deleted; change nothing."`
}

func (r *reset) Run() error { return lab.Reset(r.DataDir, r.DryRun, os.Stdout) }

func main() {
	ctx, err := cli.Parse(cli.Parser(&program{}, "netbank-lab", description), os.Args[1:])
	if err != nil {
		os.Exit(cli.Exit("netbank-lab", err, os.Stderr))
	}
	os.Exit(cli.Exit("netbank-lab", ctx.Run(), os.Stderr))
}
