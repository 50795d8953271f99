package lab

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"netbank/bench/demo"
	"netbank/cmd/internal/cli"
	"netbank/frontend/ops"
)

// Limits and file names of a demo cluster.
const (
	nodesMax   = 5
	workersMax = 8
	// workerSignInsMax is more than any machine can check.
	workerSignInsMax = 1_000_000
	// NodePorts is the number of ports reserved for each node.
	NodePorts = 10
	// ClusterPorts is the number of ports that a cluster may use from --node-port on, for its own nodes and a dozen
	// further workers.
	ClusterPorts = (nodesMax + workersMax + 12) * NodePorts
	// memberNotice is how long the balancer needs to notice that a node leaves. It asks ten times a second, and a busy
	// machine answers late.
	memberNotice = 500 * time.Millisecond
	// Default data directories. Banks of different kinds never share one, because each has its own journal, and a core
	// that has seen only the references of that journal.
	oneDir     = "data/dev"
	aloneDir   = "data/dev-alone"
	clusterDir = "data/dev-cluster"
	// postgresSuffix follows each of them with --core postgres.
	postgresSuffix = "-postgres"
	// clusterFile records the flags with which the cluster was created.
	clusterFile = "cluster.json"
)

// member is a node of the demo cluster with its addresses. A worker has no address for other nodes.
type member struct {
	worker                            bool
	name, dir                         string
	customer, partner, operator, peer string
}

// founded has the flags with which a cluster was created. The first coordinators know each other by their addresses,
// which therefore cannot change.
type founded struct {
	Nodes    int    `json:"nodes"`
	NodePort int    `json:"nodePort"`
	Balancer string `json:"balancer,omitempty"` // behind HAProxy nodes have other addresses; empty: the lab's own
}

func (d *Dev) founding() founded {
	f := founded{Nodes: d.Nodes, NodePort: d.NodePort}
	if d.behindHAProxy() {
		f.Balancer = d.Balancer
	}
	return f
}

// clustered reports whether workers can join the demo bank, which then has a balancer in front of it.
func (d *Dev) clustered() bool { return !d.Alone }

// checkNodes refuses invalid flags and sets the data directory.
func (d *Dev) checkNodes() error {
	if d.Nodes != 1 && d.Nodes != 3 && d.Nodes != nodesMax {
		return fmt.Errorf("--nodes is %d; it must be 1, 3 or %d, because an even number survives no more failures than one fewer", d.Nodes, nodesMax)
	}
	if d.Workers < 0 || d.Workers > workersMax {
		return fmt.Errorf("--workers is %d; it must be 0 to %d", d.Workers, workersMax)
	}
	if d.WorkerSignIns < 0 || d.WorkerSignIns > workerSignInsMax {
		return fmt.Errorf("--worker-sign-ins is %v; it must be 0 to %d", d.WorkerSignIns, workerSignInsMax)
	}
	if d.Alone && (d.Nodes > 1 || d.Workers > 0 || d.WorkersFirst || d.behindHAProxy()) {
		return errors.New("--alone runs a single process; leave out --nodes, --workers, --workers-first and --balancer")
	}
	room := (d.Nodes + d.Workers) * NodePorts
	if last := 1 << 16; d.clustered() && (d.NodePort < 1 || d.NodePort+room > last) {
		return fmt.Errorf("--node-port is %d; it must be 1 to %d", d.NodePort, last-room)
	}
	if d.DataDir == "" {
		switch {
		case d.Alone:
			d.DataDir = aloneDir
		case d.Nodes > 1 || d.Workers > 0:
			d.DataDir = clusterDir
		default:
			d.DataDir = oneDir
		}
		if d.onPostgres() {
			d.DataDir += postgresSuffix
		}
	}
	dir, err := filepath.Abs(d.DataDir)
	if err != nil {
		return fmt.Errorf("--data-dir is %s: %w", d.DataDir, err)
	}
	d.DataDir = dir
	if err := d.checkHAProxy(); err != nil {
		return err
	}
	return d.checkFounded()
}

// checkFounded refuses a data directory that belongs to another kind of bank.
func (d *Dev) checkFounded() error {
	var was founded
	text, err := os.ReadFile(d.path(clusterFile))
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR): // whoever makes the directory will say what is wrong with it
		if _, err := os.Stat(d.path("bank")); err == nil && d.clustered() {
			return fmt.Errorf("%s has the data of a bank with one process; add --alone, choose another --data-dir, or delete the data with `%s`", d.DataDir, d.resetCommand())
		}
		return nil
	case err != nil:
		return fmt.Errorf("cannot read with which flags the cluster was created: %w", rootCause(err))
	case d.Alone:
		return fmt.Errorf("%s has the data of a cluster; leave out --alone, choose another --data-dir, or delete the data with `%s`", d.DataDir, d.resetCommand())
	}
	if err := json.Unmarshal(text, &was); err != nil {
		return fmt.Errorf("%s: %w; delete the data with `%s`", d.path(clusterFile), err, d.resetCommand())
	}
	if was != d.founding() {
		return fmt.Errorf("%s has the data of a cluster created with --nodes %d --node-port %d%s; use these flags, choose another --data-dir, or delete the data with `%s`",
			d.DataDir, was.Nodes, was.NodePort, strings.TrimSuffix(" --balancer "+was.Balancer, " --balancer "), d.resetCommand())
	}
	return nil
}

// remember saves the flags with which the cluster is created.
func (d *Dev) remember() error {
	text, err := json.Marshal(d.founding())
	if err != nil {
		return fmt.Errorf("lab: %w", err)
	}
	if err := os.WriteFile(d.path(clusterFile), append(text, '\n'), 0o600); err != nil {
		return fmt.Errorf("lab: %w", err)
	}
	return nil
}

// members returns the nodes of a cluster; nil for a single process.
func (d *Dev) members() []member {
	if !d.clustered() {
		return nil
	}
	var all []member
	for i := range d.Nodes + d.Workers {
		addr := func(door int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(d.NodePort+i*NodePorts+door)) }
		if d.behindHAProxy() {
			addr = func(door int) string { return net.JoinHostPort(haproxyHost(i), strconv.Itoa(d.NodePort+door)) }
		}
		m := member{name: fmt.Sprintf("node-%d", i+1), customer: addr(0), partner: addr(1), operator: addr(2), peer: addr(3)}
		if i >= d.Nodes {
			m.worker, m.name, m.peer = true, fmt.Sprintf("worker-%d", i-d.Nodes+1), ""
		}
		m.dir = d.path(m.name)
		all = append(all, m)
	}
	return all
}

// memberArgs returns the command line of a node of a cluster.
func (d *Dev) memberArgs(m member) []string {
	if m.worker {
		return d.joinArgs(m)
	}
	var founders []string
	for _, other := range d.members() {
		if !other.worker {
			founders = append(founders, other.peer)
		}
	}
	args := append(d.nodeArgs(m), "--peer-addr", m.peer, "--bootstrap-expect", strconv.Itoa(d.Nodes), "--join", strings.Join(founders, ","))
	return append(args, d.scaleArgs()...)
}

// nodeArgs returns the flags that all nodes have in common.
func (d *Dev) nodeArgs(m member) []string {
	notice := memberNotice
	args := d.bankArgs(m.dir, m.customer, m.partner, m.operator)
	if d.behindHAProxy() {
		notice, args = haproxyNotice, append(args, "--proxy-from", haproxyFrom)
	}
	return append(args, "--drain-notice", notice.String())
}

// joinArgs returns the command line of a node that joins an existing cluster with a token.
func (d *Dev) joinArgs(m member) []string {
	args := append(d.nodeArgs(m), "--role", m.role(), "--join-token-file", d.tokenFile(m))
	if m.worker {
		return args
	}
	return append(append(args, "--peer-addr", m.peer), d.scaleArgs()...)
}

func (m member) role() string {
	if m.worker {
		return ops.RoleWorker
	}
	return ops.RoleCoordinator
}

// tokenFile is the file with a worker's join token.
func (d *Dev) tokenFile(m member) string { return d.path(m.name + ".token") }

// entry returns a member as an entry of demo.json.
func (m member) entry() demo.Node {
	return demo.Node{
		Name: m.name, Role: m.role(), CustomerURL: "http://" + m.customer, PartnerURL: "https://" + m.partner, OperatorURL: "http://" + m.operator,
		PeerAddr: m.peer, DataDir: m.name, Log: m.name + ".log",
	}
}

// asCluster and aboutNodes return the parts of the welcome text about a cluster.
func (d *Dev) asCluster() string {
	if !d.clustered() {
		return ""
	}
	if d.Nodes+d.Workers == 1 {
		return ""
	}
	return fmt.Sprintf(", as a cluster of %d nodes behind a balancer", d.Nodes+d.Workers)
}

func (d *Dev) aboutNodes() string {
	if !d.clustered() {
		return ""
	}
	operator := ""
	if d.OperatorAddr != "127.0.0.1:9090" { // which is where the program asks by itself
		operator = " --operator http://" + d.OperatorAddr
	}
	expand := fmt.Sprintf(`  Add three workers while customers pay; they are removed after ten minutes:

    %s scale out 3 --reason "to see it" --for 10m \
      --operator-token-file %s%s

`, cli.Program("netbank"), shown(d.path("operator.token")), operator)
	if d.Nodes+d.Workers == 1 {
		return expand
	}
	return fmt.Sprintf(`  Each node is a process. Kill one, even the leader, and payments go on:

    %[1]s node list --data-dir %[2]s
    kill -9 <process id>
    %[1]s node start <name> --data-dir %[2]s

`, cli.Program("netbank-lab"), shown(d.DataDir)) + expand
}
