package lab

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"netbank/cluster/scaling"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
)

const (
	// scaledDir is where the coordinators of a demo cluster keep the state of the workers started by `netbank scale`.
	scaledDir = "scaled"
	// livesFile is locked while the demo cluster runs. The workers started by `netbank scale` are not its child
	// processes; they stop when the lock is gone.
	livesFile = "lives"
	// endedFile has the node numbers of those that ran when the demo was stopped.
	endedFile = "ended-workers"
	// leaderWait is how long a demo that is being stopped looks for a leader to ask for them.
	leaderWait = 2 * time.Second
)

// scaled handles the workers that `netbank scale` adds and removes. Those of --workers belong to the demo itself, as if
// they had been started by hand.
type scaled struct {
	dev   *Dev
	local *scaling.Local // as the leader has them
	lives *os.File       // locked
}

// scaleArgs returns the flags with which a coordinator can start workers.
func (d *Dev) scaleArgs() []string {
	args := []string{
		"--scale", "local", "--scale-dir", d.path(scaledDir), "--scale-port", strconv.Itoa(d.scalePort()), "--while-locked", d.path(livesFile),
	}
	if d.Standby {
		args = []string{"--scale", config.ScaleStandby}
	}
	if d.CoreSeats != 0 {
		args = append(args, "--core-seats-reserve", strconv.Itoa(d.CoreSeats*5/4), "--core-seats-emergency", strconv.Itoa(d.CoreSeats*3/2))
	}
	if d.ScaleAuto != "" {
		args = append(args, "--scale-auto", d.ScaleAuto)
	}
	if d.CampaignLead != 0 {
		args = append(args, "--campaign-lead="+d.CampaignLead.String())
	}
	if d.behindHAProxy() {
		return append(args, "--traffic", "haproxy=unix:"+d.haproxySocket())
	}
	// The lab's balancer finds the workers by itself. Without any --traffic, the leader would warn that none knows them.
	return append(args, "--traffic", "hook=true")
}

// scalePort is the first port for these workers, after all those that --workers may use.
func (d *Dev) scalePort() int { return d.NodePort + (d.Nodes+workersMax)*NodePorts }

// openScaled stops workers left over from a demo cluster that was killed.
func (d *Dev) openScaled() (*scaled, error) {
	s := &scaled{dev: d, local: &scaling.Local{Dir: d.path(scaledDir)}}
	var err error
	if s.lives, err = lockLives(d.path(livesFile)); err != nil {
		return nil, err
	}
	if err := s.end(); err != nil {
		s.lives.Close()
		return nil, err
	}
	return s, nil
}

// lockLives locks livesFile.
func lockLives(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lab: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil, &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("another demo cluster is using this data directory (%s is locked); stop it, or choose another --data-dir", path)}
	}
	return f, nil
}

// WhileLocked calls end once nobody holds the lock on the file any more, which means that the demo cluster is gone.
func WhileLocked(path string, end func()) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("lab: %w", err)
	}
	go func() {
		defer f.Close()
		for errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_SH), syscall.EINTR) {
		}
		end()
	}()
	return nil
}

// now lists the running workers, including those that are stopping. Behind HAProxy a worker has the host address of the
// leader that has started it. With several coordinators that is not known here, so it lists none.
func (s *scaled) now(ctx context.Context) (all []*harness.Node, processes []int) {
	if s.dev.behindHAProxy() && s.dev.Nodes > 1 {
		return nil, nil
	}
	standing, err := s.local.Status(ctx)
	if err != nil {
		return nil, nil
	}
	for _, i := range standing.Instances {
		if slot, err := strconv.Atoi(strings.TrimPrefix(i.Name, "worker-")); err == nil {
			all, processes = append(all, s.dev.scaledAt(slot)), append(processes, i.Process)
		}
	}
	return all, processes
}

// scaledAt returns the worker in a place, as its coordinator starts it.
func (d *Dev) scaledAt(slot int) *harness.Node {
	host := "127.0.0.1"
	if d.behindHAProxy() {
		host = haproxyHost(0)
	}
	addrs := nodeAddrs(host, d.scalePort()+(slot-1)*config.WorkerPorts)
	n := harness.NewNode(d.path(scaledDir), fmt.Sprintf("worker-%d", slot), ops.RoleWorker, addrs...)
	n.Name = fmt.Sprintf("scaled-%d", slot) // the demo's own workers have the other names
	return n
}

// noteEnding records the numbers of these workers, which end with their processes. A leader that stops together with them
// cannot remove them, and the next one would report them as down for days.
func (s *scaled) noteEnding(cluster *harness.Cluster) error {
	ctx, cancel := context.WithTimeout(context.Background(), leaderWait)
	defer cancel()
	leader, err := cluster.Leader(ctx)
	if err != nil {
		return nil // nobody knows the numbers
	}
	members, err := cluster.Members(ctx, leader)
	var numbers []byte
	for _, n := range members.Nodes {
		addr, _ := netip.ParseAddrPort(strings.TrimPrefix(n.Operator, "http://"))
		if offset := int(addr.Port()) - s.dev.scalePort(); offset >= 0 && offset < scaling.SlotsMax*config.WorkerPorts {
			numbers = fmt.Appendln(numbers, n.Node)
		}
	}
	if len(numbers) == 0 {
		return err
	}
	return os.WriteFile(s.dev.path(endedFile), numbers, 0o600)
}

// removeEnded removes from the cluster what noteEnding has recorded.
func (s *scaled) removeEnded(ctx context.Context, cluster *harness.Cluster) error {
	numbers, _ := os.ReadFile(s.dev.path(endedFile)) // usually there is no such file
	for text := range strings.FieldsSeq(string(numbers)) {
		if number, err := strconv.ParseUint(text, 10, 32); err == nil {
			if err := cluster.Remove(ctx, uint32(number), "it ended with the demo"); err != nil {
				return err
			}
		}
	}
	return os.RemoveAll(s.dev.path(endedFile))
}

// end stops all of them.
func (s *scaled) end() error { return endWorkers(s.local) }

func endWorkers(local *scaling.Local) error {
	ctx, cancel := context.WithTimeout(context.Background(), harness.StopLimit)
	defer cancel()
	return local.EndAll(ctx)
}
