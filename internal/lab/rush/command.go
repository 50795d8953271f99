package rush

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"netbank/bench/demo"
	"netbank/bench/ports"
	"netbank/internal/cli"
	"netbank/internal/exit"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
)

// Command is `netbank-lab rush`.
type Command struct {
	OperatorAddr string        `help:"Address of the console and the operator port. All other addresses are chosen from the free ones." default:"127.0.0.1:9090"`
	Pause        time.Duration `help:"Time to open the console before the first customers come, up to 1h." default:"10s"`
	Keep         bool          `help:"Keep the bank running afterwards, until Ctrl-C."`
}

// The demo bank.
const (
	coordinators = 3
	customers    = 6000
	// The simulated core takes coreSeats calls at once, and answers each after coreLatency.
	coreSeats    = 16
	coreLatency  = 80 * time.Millisecond
	coreCapacity = int(coreSeats * time.Second / coreLatency)
	pauseMax     = time.Hour
)

// Run gives the tour. A step that does not come is no error; a finding of the audit is.
func (c *Command) Run() error {
	if err := c.check(); err != nil {
		return err
	}
	ctx, cancel := harness.Interruptible()
	defer cancel()
	reserved, err := ports.Reserve(lab.NodePorts + lab.ClusterPorts)
	if err != nil {
		return &exit.Error{Code: exit.CodeAddress, Err: err}
	}
	defer reserved.Release()
	dir, err := os.MkdirTemp("", "netbank-rush-")
	if err != nil {
		return &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("cannot create a directory for the bank: %w; choose another place with TMPDIR", err)}
	}
	defer os.RemoveAll(dir)
	// The bank checks passwords at a low priority, and would lose them to a visitor's browser.
	if err := os.Setenv("NETBANK_LAB_SAME_PRIORITY", "true"); err != nil {
		return err
	}
	addrs := reserved.Addrs
	d := &lab.Dev{
		DataDir: dir, OperatorAddr: c.OperatorAddr, CustomerAddr: fmt.Sprint("localhost:", reserved.First), PartnerAddr: addrs[1], ShopAddr: addrs[2], NotifyAddr: addrs[3],
		CoreAddr: addrs[4], CoreAdmin: addrs[5], ControlAddr: addrs[6], NodePort: reserved.First + lab.NodePorts, Nodes: coordinators, Balancer: "own", Restart: true,
		CoreModel: "fixed:" + coreLatency.String(), CoreSeats: coreSeats, CoreFixed: true, CoreNoSync: true, Admission: "on", Hospital: true,
		Customers: customers, PasswordHash: "cheap", TOTPMax: lab.TOTPMaxForLoads, WorkersFirst: true, WorkerSignIns: workerSignIns, CampaignLead: campaignLead,
		BookLater:   bookWithin,
		BalancerLog: io.Discard, // on a busy machine its warnings would bury the narration
	}
	fmt.Printf("\n  The console will be at  http://%s/\n\nStarting a bank of %d coordinators and a worker. Ctrl-C stops it and deletes its data.\n", c.OperatorAddr, coordinators)
	err = d.Serve(ctx, func(ctx context.Context, people []demo.Identity) error {
		defer fmt.Println("\nStopping the bank.")
		return c.show(ctx, d, people)
	})
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// check finds what would fail later.
func (c *Command) check() error {
	if c.Pause < 0 || c.Pause > pauseMax {
		return exit.Usage("--pause is %v; it must be 0s to 1h", c.Pause)
	}
	if _, port, err := net.SplitHostPort(c.OperatorAddr); err != nil || port == "" || port == "0" {
		return exit.Usage("--operator-addr is %q; write host:port, such as 127.0.0.1:9091", c.OperatorAddr)
	}
	l, err := net.Listen("tcp", c.OperatorAddr)
	if err != nil {
		remedy := "choose another address: " + cli.Program("netbank-lab") + " rush --operator-addr HOST:PORT"
		if errors.Is(err, syscall.EADDRINUSE) {
			remedy = "stop the program that uses it (another demo bank?), or " + remedy
		}
		return &exit.Error{Code: exit.CodeAddress, Err: fmt.Errorf("the console cannot have its address: %w; %s", err, remedy)}
	}
	l.Close()
	_, err = lab.Netbank()
	return err
}

// show gives the tour at a running bank.
func (c *Command) show(ctx context.Context, d *lab.Dev, people []demo.Identity) error {
	b, err := openBank(ctx, d.DataDir)
	if err != nil {
		return err
	}
	defer b.close()
	fmt.Printf("\n  Open the console now:   http://%s/\n\nThe first customers come in %v.\n", c.OperatorAddr, c.Pause)
	if !harness.Sleep(ctx, c.Pause) {
		return ctx.Err()
	}
	t := &tour{bank: b, out: os.Stdout, began: time.Now()}
	if err := t.run(ctx); err != nil {
		return err
	}
	if !c.Keep {
		t.say("To look around at leisure, keep the bank running: `make rush KEEP=1`.")
		return nil
	}
	fmt.Printf(`
The bank keeps running until Ctrl-C, which deletes its data.

  Console, signed in   %s
  Shop                 http://%s (%s or %s, password %s)
  Codes and messages   http://%s/demo-phone
  Commands             %[8]s status --operator http://%[6]s --operator-token-file %[7]s
`, d.SignInLink(), d.ShopAddr, people[0].Username, people[1].Username, lab.Password, c.OperatorAddr, cli.Quoted(b.tokenFile), cli.Program("netbank"))
	<-ctx.Done()
	return nil
}
