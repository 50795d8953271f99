package harness

import (
	"path/filepath"
	"strconv"
	"strings"

	"netbank/frontend/ops"
)

// Node is the files and the addresses (host:port) of a node on this machine.
type Node struct {
	Name, Role                  string // the role is ops.RoleCoordinator or ops.RoleWorker
	Dir, Log, JoinTokenFile     string
	Customer, Partner, Operator string
	Peer                        string // empty for a worker, and for a node that runs alone
	Standby                     bool   // a worker that is not ready until an operator needs it
}

// NewNode returns a node whose files are in dir. addrs are for customers, partners, operators and, if there is a fourth,
// other nodes.
func NewNode(dir, name, role string, addrs ...string) *Node {
	path := filepath.Join(dir, name)
	n := &Node{Name: name, Role: role, Dir: path, Log: path + ".log", JoinTokenFile: path + ".token", Customer: addrs[0], Partner: addrs[1], Operator: addrs[2]}
	if len(addrs) > 3 && !n.IsWorker() {
		n.Peer = addrs[3]
	}
	return n
}

// IsWorker reports whether the node has no journal.
func (n *Node) IsWorker() bool { return n.Role == ops.RoleWorker }

// ReadyURL returns the URL that answers 200 when the node can be used.
func (n *Node) ReadyURL() string { return "http://" + n.Operator + "/readyz" }

// Flags returns the flags for the node's directory and addresses.
func (n *Node) Flags() []string {
	flags := []string{"--data-dir", n.Dir, "--customer-addr", n.Customer, "--partner-addr", n.Partner, "--operator-addr", n.Operator}
	if n.Standby {
		flags = append(flags, "--standby")
	}
	if n.Peer != "" {
		flags = append(flags, "--peer-addr", n.Peer)
	}
	return flags
}

// JoinFlags returns the further flags with which the node joins a running cluster.
func (n *Node) JoinFlags() []string {
	return []string{"--role", n.Role, "--join-token-file", n.JoinTokenFile}
}

// BootstrapFlags returns the further flags with which coordinators that reach each other at these addresses found a cluster.
func BootstrapFlags(peers ...string) []string {
	return []string{"--bootstrap-expect", strconv.Itoa(len(peers)), "--join", strings.Join(peers, ",")}
}
