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
	"netbank/frontend/ops"
	"netbank/internal/cli"
	"netbank/internal/lab/harness"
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
func (d *Dev) members() (all []*harness.Node) {
	if !d.clustered() {
		return nil
	}
	for i := range d.Nodes + d.Workers {
		name, role, addrs := fmt.Sprintf("node-%d", i+1), ops.RoleCoordinator, nodeAddrs("127.0.0.1", d.NodePort+i*NodePorts)
		if i >= d.Nodes {
			name, role = fmt.Sprintf("worker-%d", i-d.Nodes+1), ops.RoleWorker
		}
		if d.behindHAProxy() {
			addrs = nodeAddrs(haproxyHost(i), d.NodePort)
		}
		n := harness.NewNode(d.DataDir, name, role, addrs...)
		n.Standby = d.Standby && n.IsWorker()
		all = append(all, n)
	}
	return all
}

// nodeAddrs returns the four addresses of a node, from a port on.
func nodeAddrs(host string, port int) (addrs []string) {
	for i := range 4 {
		addrs = append(addrs, net.JoinHostPort(host, strconv.Itoa(port+i)))
	}
	return addrs
}

// memberArgs returns the command line of a node of a cluster, which founds it unless it is a worker or a replacement.
func (d *Dev) memberArgs(m *harness.Node, replacement bool) []string {
	args, notice := d.NodeArgs(m), memberNotice
	if d.behindHAProxy() {
		args, notice = append(args, "--proxy-from", haproxyFrom), haproxyNotice
	}
	args = append(args, "--drain-notice", notice.String())
	if !m.IsWorker() {
		args = append(args, d.scaleArgs()...)
	}
	if m.IsWorker() || replacement {
		return append(args, m.JoinFlags()...)
	}
	var peers []string
	for _, founder := range d.members()[:d.Nodes] {
		peers = append(peers, founder.Peer)
	}
	return append(args, harness.BootstrapFlags(peers...)...)
}

// entry returns a node as an entry of demo.json.
func (d *Dev) entry(m *harness.Node, pid int) demo.Node {
	dir, _ := filepath.Rel(d.DataDir, m.Dir)
	return demo.Node{
		Name: m.Name, Role: m.Role, PID: pid, CustomerURL: d.customerURL(m.Customer), PartnerURL: "https://" + m.Partner, OperatorURL: "http://" + m.Operator,
		PeerAddr: m.Peer, DataDir: dir, Log: dir + ".log",
	}
}

// asCluster and aboutNodes return the parts of the welcome text about a cluster.
func (d *Dev) asCluster() string {
	if !d.clustered() || d.Nodes+d.Workers == 1 {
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

`, cli.Program("netbank"), shown(d.OperatorTokenFile()), operator)
	if d.Nodes+d.Workers == 1 {
		return expand
	}
	return fmt.Sprintf(`  Each node is a process. Kill one, even the leader, and payments go on:

    %[1]s node list --data-dir %[2]s
    kill -9 <process id>
    %[1]s node start <name> --data-dir %[2]s

`, cli.Program("netbank-lab"), shown(d.DataDir)) + expand
}
