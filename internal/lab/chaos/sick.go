package chaos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
)

const (
	recoveryMax   = 15 * time.Second // of OneSickNodeClosesNothing
	sickLengthMin = recoveryMax + 10*time.Second
	pruneLength   = 70 * time.Second // a leader whose disk is short prunes after a minute, not after an hour
	handoversMax  = 1                // in a control
)

// trial is a bank that lives through one case.
type trial struct {
	sickCase
	rig        *rig
	links      *links
	load       *load
	nodes      []*sickNode
	background sync.WaitGroup
	rate       int // of debits, per second
	mandates   []string
	began      time.Time // of the fault

	lock       sync.Mutex
	attempts   []attempt
	told       []audit.Told
	withBookBy []string // payments
	seen       observed
}

// sickNode is a node with the means to make it sick.
type sickNode struct {
	*node
	syncFile   string
	logReader  *os.File
	names      nameServer
	saysReady  atomic.Bool
	logBlocked bool
}

// runSick runs each case on a bank of its own.
func (c *Command) runSick(ctx context.Context, cases []sickCase) error {
	say("slow syncs, name servers and clocks are simulated")
	var failed []string
	for i, s := range cases {
		one := *c
		one.DataDir = filepath.Join(c.DataDir, fmt.Sprintf("%d-%s", i+1, s.fault))
		one.Workers = 1
		if s.role == asControl && s.fault != hardDay {
			one.Workers = 0
		}
		if !slices.Contains([]Fault{closedIn, closedOut, wrongClock, hardDay}, s.fault) {
			one.Network = direct
		}
		say("%s", s)
		err := (&trial{sickCase: s}).run(ctx, &one)
		if ctx.Err() != nil {
			return fmt.Errorf("chaos: interrupted in %s", s)
		}
		if err != nil {
			say("  FAILED: %s", strings.ReplaceAll(err.Error(), "\n", "; "))
			failed = append(failed, s.String())
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("%w: --sick %s", ErrFound, strings.Join(failed, ","))
	}
	return nil
}

func (t *trial) run(ctx context.Context, c *Command) (err error) {
	t.rate = debitRate
	if t.fault == hardDay {
		t.rate = c.debitRate()
	}
	if t.rig, err = newRig(c); err != nil {
		return err
	}
	defer t.close()
	t.links = t.rig.net.(*links)
	authority := filepath.Join(c.DataDir, "gateway-ca.pem")
	gateway, err := nameGateway(t.rig.dev.ShopAddr, authority)
	if err != nil {
		return err
	}
	defer gateway.Close()
	if err := t.equip(strings.Replace(gateway.URL, "127.0.0.1", gatewayName, 1), authority); err != nil {
		return err
	}
	starting, cancel := context.WithTimeout(ctx, settleLimit)
	defer cancel()
	if err := t.rig.start(starting); err != nil {
		return err
	}
	if t.load, err = newLoad(t.rig, NewHistory(), c.Seed); err != nil {
		return err
	}
	defer t.load.close()
	receiver, err := flow.Listen(t.nodes[0].demo.Partner.NotificationURI, t.load.endpoints[0].partner.Keys, func(flow.Notification) {})
	if err != nil {
		return err
	}
	defer receiver.Close()
	if err := t.warmUp(starting, c.length()); err != nil {
		return fmt.Errorf("payments fail before the fault: %w", err)
	}
	earlier := slices.Clone(t.load.requests)
	if t.fault == hardDay {
		return errors.Join(t.runDay(ctx, c.length()), t.audit(ctx, earlier), t.rig.crashes())
	}
	if err := t.begin(starting); err != nil {
		return fmt.Errorf("the fault could not be inflicted: %w", err)
	}
	length := c.length()
	if t.prunes() {
		length = max(length, pruneLength)
	}
	t.measure(ctx, length)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errors.Join(t.judge(), t.audit(ctx, earlier), t.rig.crashes())
}

// equip prepares every node, because it is not known yet which will lead.
func (t *trial) equip(gatewayURL, authorityFile string) (err error) {
	for _, plain := range t.rig.nodes {
		n := &sickNode{node: plain, syncFile: plain.member.Dir + ".sync"}
		if n.names.conn, err = net.ListenPacket("udp", "127.0.0.1:0"); err != nil {
			return err
		}
		t.nodes = append(t.nodes, n)
		if n.logReader, n.Output, err = os.Pipe(); err != nil {
			return err
		}
		t.background.Go(n.names.serve)
		t.background.Go(n.copyLog)
		n.Env = append(os.Environ(), "SSL_CERT_FILE="+authorityFile)
		n.Args = append(n.Args, "--sync-file", n.syncFile, "--name-server", n.names.conn.LocalAddr().String(),
			"--message-gateway", gatewayURL, fmt.Sprint("--disk-short=", t.prunes()))
	}
	return nil
}

func (t *trial) close() {
	for _, n := range t.nodes {
		n.powerOff()
		n.names.conn.Close()
		n.logReader.Close()
		n.Output.Close()
	}
	t.rig.stop()
	t.rig.services.Wait()
	t.rig.close()
	t.background.Wait()
}

// choose returns a node that has the role, and the leader.
func (t *trial) choose(ctx context.Context, role string) (chosen, leader *sickNode, err error) {
	found, err := t.rig.leader(ctx, settleLimit)
	if err != nil {
		return nil, nil, err
	}
	leader = t.nodes[found.number-1]
	switch role {
	case atFollower:
		return t.nodes[leader.number%t.rig.coordinators], leader, nil
	case atWorker:
		return t.nodes[t.rig.coordinators], leader, nil
	}
	return leader, leader, nil
}

// begin makes a node sick.
func (t *trial) begin(ctx context.Context) error {
	sick, leader, err := t.choose(ctx, t.role)
	if err != nil {
		return err
	}
	members, err := t.rig.cluster.Members(ctx, sick.member)
	if err != nil {
		return err
	}
	t.seen = observed{sick: members.Self, codes: t.codes}
	if t.fault == blockedLog || t.fault == closedLog || t.fault == wrongClock {
		t.seen.coreWellFrom = recoveryMax // the core or the nodes are restarted, and connect again
	}
	t.began = time.Now()
	t.askStatus(ctx, leader)
	return t.sicken(ctx, t.sickCase, sick, leader)
}

// audit repeats the debits from before the fault, and audits the bank. First it heals what could keep a bank that has
// failed from coming to rest.
func (t *trial) audit(ctx context.Context, earlier []audit.Request) error {
	ctx, cancel := context.WithTimeout(ctx, settleLimit)
	defer cancel()
	if err := t.heal(); err != nil {
		return err
	}
	repeated := t.repeat(ctx, earlier)
	leader, err := t.rig.leader(ctx, settleLimit)
	if err != nil {
		return errors.Join(repeated, err)
	}
	auditor, err := audit.NewBank(leader.demo)
	if err != nil {
		return err
	}
	if err := auditor.Await(ctx, false); err != nil {
		return errors.Join(repeated, err)
	}
	if err := t.askForUnpaid(ctx, auditor, t.load.endpoints[leader.number-1].partner); err != nil {
		return errors.Join(repeated, err)
	}
	report, err := auditor.CollectExpress(ctx, t.told, t.load.express(), false)
	if err != nil {
		return errors.Join(repeated, err)
	}
	say("  %s", report)
	if !report.OK() {
		err = fmt.Errorf("the audit found %d disagreements", report.FindingsCount)
	}
	return errors.Join(repeated, err)
}
