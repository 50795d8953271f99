package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/health"
	"netbank/internal/lab/harness"
)

// The faults that last, and the two controls.
const (
	slowDisk      Fault = "slow-disk"
	closedIn      Fault = "closed-in"
	closedOut     Fault = "closed-out"
	blockedLog    Fault = "blocked-log"
	closedLog     Fault = "closed-log"
	slowNames     Fault = "slow-names"
	silentNames   Fault = "silent-names"
	wrongClock    Fault = "wrong-clock"
	pausedSlewed  Fault = "paused-slewed"
	pausedStepped Fault = "paused-stepped"
	clocksBack    Fault = "clocks-back"
	slowDisks     Fault = "slow-disks"
	tenfoldRush   Fault = "rush"
)

// The role of the sick node when its fault begins.
const (
	atLeader   = "leader"
	atFollower = "follower"
	atWorker   = "worker"
	atAll      = "all"
	asControl  = "" // at all nodes, and no payment needs to succeed
)

// sickness is a kind of lasting fault.
type sickness struct {
	fault Fault
	roles []string
	times []time.Duration // those of --sick all; the first is the default
	codes []health.Code   // status must show one of them for the node, if there are any
}

var (
	anyRole    = []string{atLeader, atFollower, atWorker}
	voterRoles = []string{atLeader, atFollower} // a worker has neither a journal nor a port for other nodes
	untimed    = []time.Duration{0}
	cutCodes   = []health.Code{"node-unreachable", "node-behind", "no-leader", "coordinator-down", "coordinator-behind", "worker-down"}
	sicknesses = []sickness{
		{slowDisk, voterRoles, []time.Duration{700 * time.Millisecond, 1500 * time.Millisecond}, []health.Code{"disk-slow"}},
		{closedIn, voterRoles, untimed, cutCodes},
		{closedOut, anyRole, untimed, cutCodes},
		{blockedLog, anyRole, untimed, []health.Code{"log-lines-dropped"}},
		{closedLog, anyRole, untimed, []health.Code{"log-lines-dropped"}},
		{slowNames, anyRole, untimed, []health.Code{"name-server-slow"}},
		{silentNames, anyRole, untimed, []health.Code{"name-server-slow"}},
		{wrongClock, anyRole, []time.Duration{8 * time.Hour, 120 * time.Hour, -8 * time.Hour}, []health.Code{"clock-wrong"}},
		{pausedSlewed, anyRole, []time.Duration{7 * time.Second}, []health.Code{"clock-wrong"}},
		{pausedStepped, []string{atAll}, []time.Duration{7 * time.Second}, nil},
		{clocksBack, []string{atAll}, []time.Duration{20 * time.Second}, []health.Code{"clock-corrected"}},
		{slowDisks, []string{asControl}, []time.Duration{300 * time.Millisecond}, nil},
		{tenfoldRush, []string{asControl}, untimed, nil},
	}
)

// sickCase is one run of --sick.
type sickCase struct {
	sickness
	by   time.Duration // the delay of a sync, the error of a clock, or the length of a pause
	role string
}

func (s sickCase) String() string {
	name := string(s.fault)
	if s.by != 0 {
		name += "=" + s.by.String()
	}
	return strings.TrimSuffix(name+"@"+s.role, "@")
}

// prunes reports whether a journal that took the wrong time would drop new idempotency keys.
func (s sickCase) prunes() bool { return s.fault == wrongClock && s.by >= 24*time.Hour }

// sickCases parses --sick.
func (c *Command) sickCases() (cases []sickCase, err error) {
	misused := c.length() < sickLengthMin || c.Plan || c.Faults != "" || c.Network != byLinks || c.Nodes < 3
	if len(c.Sick) > 0 && misused {
		return nil, fmt.Errorf("--sick needs --seconds %.0f or more, --nodes 3 or 5, --network links, and neither --plan nor --faults", sickLengthMin.Seconds())
	}
	if slices.Equal(c.Sick, []string{string(hardDay)}) {
		if c.length() < dayLengthMin || c.DataDir == "" {
			return nil, fmt.Errorf("--sick day needs --seconds %.0f or more, and a --data-dir for its chart", dayLengthMin.Seconds())
		}
		return []sickCase{{sickness: sickness{fault: hardDay}}}, nil
	}
	var all []sickCase
	for _, s := range sicknesses {
		for _, by := range s.times {
			for _, role := range s.roles {
				all = append(all, sickCase{s, by, role})
			}
		}
	}
	if slices.Equal(c.Sick, []string{"all"}) {
		return all, nil
	}
	for _, text := range c.Sick {
		fault, role, _ := strings.Cut(text, "@")
		fault, by, timed := strings.Cut(fault, "=")
		i := slices.IndexFunc(all, func(s sickCase) bool { return s.fault == Fault(fault) && s.role == role })
		if i < 0 {
			return nil, fmt.Errorf("--sick has %q; write all, day, or some of %v", text, all)
		}
		s := all[i]
		if timed {
			if s.by, err = time.ParseDuration(by); err != nil || all[i].by == 0 {
				return nil, fmt.Errorf("--sick has %q; write it like %v", text, all[i])
			}
		}
		cases = append(cases, s)
	}
	return cases, nil
}

// sicken begins the fault at a node.
func (t *trial) sicken(ctx context.Context, s sickCase, n, leader *sickNode) error {
	switch s.fault {
	case slowDisk:
		return putDuration(n.syncFile, s.by)
	case slowDisks:
		return t.delaySyncs(s.by)
	case tenfoldRush:
		return t.rig.coreAdmin(http.MethodPut, "/model", smallCore)
	case closedIn:
		t.links.block(func(r route) bool { return r.listener == n.number })
	case closedOut:
		t.links.block(func(r route) bool { return r.opener == n.number })
	case slowNames:
		n.names.slow.Store(true)
	case silentNames:
		n.names.silent.Store(true)
	case blockedLog:
		n.logBlocked = true
		err := n.logReader.SetReadDeadline(time.Now())
		t.background.Go(func() { _, _ = n.Output.WriteString(strings.Repeat("\n", pipeBytesMax)) })
		return errors.Join(err, restart(ctx, t.rig.core)) // so that the node has something to log
	case closedLog:
		return errors.Join(n.logReader.Close(), restart(ctx, t.rig.core))
	case wrongClock:
		return t.startCold(ctx, n, leader)
	case pausedSlewed:
		return t.pauseAndSlew(ctx, n.node, s.by)
	case pausedStepped:
		return t.pauseAndStep(ctx, s.by)
	case clocksBack:
		return t.putClocks(-s.by)
	}
	return nil
}

// heal ends the faults of links, name servers, blocked logs and disks.
func (t *trial) heal() error {
	t.links.heal()
	for _, n := range t.nodes {
		n.names.slow.Store(false)
		n.names.silent.Store(false)
		if n.logBlocked && n.logReader.SetReadDeadline(time.Time{}) == nil {
			n.logBlocked = false
			t.background.Go(n.copyLog)
		}
	}
	return t.delaySyncs(0)
}

func (t *trial) delaySyncs(by time.Duration) (err error) {
	for _, n := range t.nodes {
		err = errors.Join(err, putDuration(n.syncFile, by))
	}
	return err
}

// powerOff kills a process, and keeps it down.
func (n *node) powerOff() {
	n.Hold(true)
	if p := n.Process(); p != nil {
		p.Kill()
	}
}

func restart(ctx context.Context, n *node) error {
	n.powerOff()
	n.Hold(false)
	return n.await(ctx)
}

// startCold restarts all nodes, one with a wrong clock. The leader is elected again: its log is the longest, and until it
// has won no other node can ask for votes.
func (t *trial) startCold(ctx context.Context, wrong, leader *sickNode) error {
	t.links.block(func(r route) bool { return r.opener != leader.number })
	defer t.links.heal()
	for _, n := range t.nodes {
		n.powerOff()
	}
	if err := wrong.putClock(t.by); err != nil {
		return err
	}
	for _, n := range t.nodes {
		n.Hold(false)
	}
	return harness.Poll(ctx, func() (bool, error) {
		var s ops.Status
		elected := t.rig.cluster.Leads(ctx, leader.member) && t.rig.cluster.At(leader.member).Get(ctx, "/api/v1/status", &s) == nil
		t.seen.term = s.Term // this election is no handover
		return elected, nil
	})
}

// pipeBytesMax is more than a pipe holds.
const pipeBytesMax = 2 << 20

// copyLog copies a node's pipe to its file, until the pipe is blocked or closed.
func (n *sickNode) copyLog() {
	file, err := os.OpenFile(n.Log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return // the node's start fails for the same reason
	}
	defer file.Close()
	_, _ = io.Copy(file, n.logReader)
}
