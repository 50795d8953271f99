package commands

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/internal/cli"
	"netbank/internal/exit"
)

type status struct {
	operator
	JSON  bool `name:"json" help:"Print JSON."`
	Watch bool `xor:"mode" help:"Show the status every second, until interrupted."`
	Check bool `xor:"mode" help:"Exit by the verdict: 0 good, 1 degraded, 2 failing, 3 unknown."`
}

// Help is what `netbank status --help` says first.
func (*status) Help() string {
	return `Examples:
  netbank status --operator-token-file /etc/netbank/operator.token
  netbank status --watch
  netbank status --check || echo "payments are in trouble"
  netbank status --json | jq .health
  netbank status --operator https://node2.bank.example:9090 --operator-ca ca.pem --operator-cert me.pem --operator-key me-key.pem

Exit codes: 0 the node is ready for customers; 75 it is not, and the output says why; 69 it does not answer; 77 it refused the token or the
certificate; 64 a flag or a file is wrong. With --check, the verdict takes the place of 0 and 75.`
}

// Run prints the node's state on one screen.
func (s *status) Run(t *terminal) error {
	if s.Watch {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		context.AfterFunc(ctx, stop) // a second signal ends a request that hangs
		ticker := time.NewTicker(watchEvery)
		defer ticker.Stop()
		return s.watch(ctx, t, ticker.C)
	}
	v, text, err := s.ask()
	if code := cli.Code(err); s.Check && (code == cli.ExitFailure || code == exitNotNow) { // 1 would mean degraded
		return &exit.Error{Code: checkCodes[verdict.Unknown], Err: err}
	}
	if err != nil {
		return err
	}
	if err := t.print(s.JSON, text, func() { t.printStatus(v, &s.operator) }); err != nil {
		return err
	}
	if s.Check {
		return check(v)
	}
	if !v.Ready {
		return &exit.Error{Code: exitNotNow, Err: fmt.Errorf("the node is not ready for customers")}
	}
	return nil
}

// ask returns the node's status, and its JSON.
func (s *status) ask() (*ops.Status, []byte, error) {
	text, err := s.call(http.MethodGet, "/api/v1/status", nil)
	if err != nil {
		return nil, nil, err
	}
	v := new(ops.Status)
	return v, text, decodeAnswer(text, v)
}

func (t *terminal) printStatus(v *ops.Status, asked *operator) {
	t.printVerdict(v, asked)
	t.say("")
	if v.Health != nil {
		t.printFigures(v.Health)
	}
	if v.Role == ops.RoleWorker {
		t.say("node      %d, a worker: it has no journal, and the gate is at the leader", v.Node)
	} else {
		t.say("node      %d, %s in term %d, journal entry %d at %s", v.Node, v.Role, v.Term, v.Applied, local(v.Stamp))
	}
	if v.Version != "" {
		t.say("version   %s", v.Version)
	}
	if v.Role == "leader" || v.FiguresFrom != 0 {
		t.say("gate      %d of %d seats in use", v.Seats, v.Limit)
		if v.LimitReason != "" {
			t.say("seats     reason of their last change: %s", v.LimitReason)
		}
		t.printQueue(v.Classes)
	}
	if v.Role != ops.RoleWorker {
		t.say("journal   %d open payments, %d of them in doubt; %d webhooks to deliver", v.Open, v.InDoubt, v.Outbox)
	}
	if v.Backlog != nil {
		t.printBacklog(v.Backlog)
	}
	if v.OutboxLagSeconds > 0 {
		t.say("webhooks  %v behind", time.Duration(v.OutboxLagSeconds)*time.Second)
	}
	if v.Storage != nil {
		t.say("mandates  %d in force", v.Mandates)
		t.say("stored    %s", v.Storage.Usage())
	}
	if v.NoLimits {
		t.say("limits    none")
	}
	if v.NoImportApproval {
		t.say("imports   one operator can widen access")
	} else if v.NoNewRecordApproval {
		t.say("imports   one operator can add customers and partners")
	}
	if v.ReferenceRange > 0 {
		t.say("range     %d: references at the core begin with %s", v.ReferenceRange, strings.ToUpper(strconv.FormatInt(int64(v.ReferenceRange), 36)))
	}
	if v.OldHashes > 0 {
		t.say("passwords %d with the hash of another system, which the customer's next sign-in replaces", v.OldHashes)
	}
	if v.Disk != nil {
		t.say("disk      %s free", v.Disk.Free())
	}
	if v.Archive != nil {
		t.printArchive(v.Archive)
	} else if v.Drill {
		t.say("archive   none: this is a drill")
	} else if v.Role != ops.RoleWorker || v.FiguresFrom != 0 {
		t.say("archive   none")
	}
	for _, e := range v.Expiring {
		t.say("expires   %s  %s", local(e.Expires), strings.TrimSpace(fmt.Sprintf("%s %q %s", e.Kind, e.Name, e.File)))
	}
	if l := v.Line; l != nil {
		t.printLine(l)
	}
	t.printRefusals(v)
	if v.Drill && v.Core.Reachable {
		t.say("core      none, unless --drill-core names a simulated one")
	} else if v.Core.Reachable {
		t.say("core      reachable from this node since %s", local(v.Core.Since))
	} else {
		t.say("core      not reachable from this node since %s: %s", local(v.Core.Since), v.Core.LastError)
	}
	if r := v.Reads; r != nil && r.Node != 0 {
		t.say("reads     from node %d since %s", r.Node, local(r.Since))
	} else if r != nil {
		t.say("reads     impossible since %s: no coordinator can be reached", local(r.Since))
	}
	for _, c := range v.Checks {
		if c.OK {
			t.say("check     [+] %s", c.Name)
		} else {
			t.say("check     [-] %s", c.Name)
		}
	}
	if v.Cluster != nil {
		members := *v.Cluster
		members.Advice = nil // the conditions include it
		t.say("")
		t.printMembers(&members, asked)
	}
}

func (t *terminal) printRefusals(v *ops.Status) {
	accepts := v.Health != nil && v.Health.Accepts
	for _, c := range v.Classes {
		paying := c.Class == gate.Confirm.String() || c.Class == gate.SignIn.String()
		switch {
		case c.Refused == "":
		case accepts && paying && c.Refused != gate.Plan.String():
			t.say("          refused now: %s (%s), except for payments with bookBy", c.Class, c.Refused)
		default:
			t.say("          refused now: %s (%s)", c.Class, c.Refused)
		}
	}
}

// printQueue prints the queue of confirmations.
func (t *terminal) printQueue(classes []ops.ClassStatus) {
	for _, c := range classes {
		switch {
		case c.Class != gate.Confirm.String():
		case c.WaitMillis == 0:
			t.say("queue     %d confirmations wait for a seat", c.Queued)
		default:
			t.say("queue     %d confirmations wait for a seat, for about %s", c.Queued, verdict.Latency(c.WaitMillis))
		}
	}
}

// printLine prints the state of the waiting line.
func (t *terminal) printLine(l *ops.LineStatus) {
	carried := ""
	if pace := l.Pace(); pace != "" {
		carried = "; capacity " + pace
	}
	if l.Closed {
		t.say("line      active: %d waiting%s, %.3g admitted a second; everybody who came before %s has been called%s", l.Waiting, l.Staying(), l.PerSecond, local(*l.Watermark), carried)
	} else {
		t.say("line      inactive: customers are served at once%s", carried)
	}
	if l.Lanes != nil {
		for _, lane := range *l.Lanes {
			t.printLane(lane)
		}
	}
	if l.WaitMaxSeconds > 0 {
		t.say("          newcomers get no place if they would wait for more than %d s", l.WaitMaxSeconds)
	}
	t.say("          %s", l.Waits.Told())
}

func (t *terminal) printLane(lane ops.LaneStatus) {
	who := "everybody else"
	if lane.Partner != 0 {
		who = fmt.Sprintf("partner %d (%s)", lane.Partner, lane.Name)
	}
	if lane.Preferred {
		who += ", better tiers"
	}
	wait := "the wait is not known"
	if lane.WaitSeconds != nil {
		wait = fmt.Sprintf("about %d s at the present pace", *lane.WaitSeconds)
	}
	t.say("          %s: %d waiting, %s", who, lane.Waiting, wait)
}
