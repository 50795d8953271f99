package commands

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/exit"
)

type nodeCommand struct {
	Drain   nodeDrain   `cmd:"" help:"Send customers to other nodes, without failing a request."`
	Undrain nodeUndrain `cmd:"" help:"Send customers to the node again."`
}

// Help is what `netbank node --help` says first.
func (*nodeCommand) Help() string {
	return `Examples:
  netbank node drain 2 --reason "kernel upgrade"
  netbank node undrain 2 --reason "kernel upgrade done"

Any node of the cluster can be asked. Exit code 75 means that the outcome is not known yet: repeat the command. All exit codes: "netbank --help-all".`
}

type nodeDrain struct {
	changeCommand
	Node  uint32 `arg:"" help:"Number of the node."`
	Force bool   `help:"Drain the node even if no other node can take its customers and payments stop."`

	Wait time.Duration `help:"Wait up to this long until the node has no connections and no payments left; 0s: do not wait." default:"0s"`
}

// Help is what `netbank node drain --help` says first.
func (*nodeDrain) Help() string {
	return `Examples:
  netbank node drain 2 --reason "kernel upgrade" --dry-run
  netbank node drain 2 --reason "kernel upgrade" --yes --wait 1m && ssh node2 systemctl stop netbank-coordinator
  netbank node drain 2 --reason "kernel upgrade" --yes --wait 1m --json

The node reports that it is not ready, so balancers send customers to other nodes. It still answers the requests that it has, and if it leads, it hands
over to another coordinator. It stays drained, even after a restart, until "netbank node undrain". Its /readyz shows how many connections are left.

With --wait the command returns when the node can be stopped: balancers have had time to notice (--drain-notice), all connections of customers and
partners are closed, and none of the node's payments is inside the core.

Exit codes with --wait: 0 nothing is left; 75 something is still left, or this node cannot know. The node stays drained in both cases.`
}

// Run drains a node, and with --wait waits until it has no connections and payments left.
func (c *nodeDrain) Run(t *terminal) error {
	if c.Wait < 0 {
		return usage("--wait is %v; it must be 0s or more", c.Wait)
	}
	var after func(*ops.Change) error
	if c.Wait > 0 {
		after = func(*ops.Change) error { return c.await(t, time.Now()) }
	}
	return c.change(t, fmt.Sprintf("/api/v1/cluster/nodes/%d/drain", c.Node), ops.NodeRequest{Force: c.Force, Reason: c.Reason}, after)
}

// await returns when the node has no connections and payments left.
func (c *nodeDrain) await(t *terminal, began time.Time) error {
	say := func(format string, args ...any) {
		if !c.JSON {
			t.say("%6.1f s  %s", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
		}
	}
	var told *int64
	for {
		left, err := c.left()
		switch {
		case err != nil:
			return err
		case left != nil && *left == 0:
			say("node %d has no connections and no payments left", c.Node)
			return nil
		case left != nil && (told == nil || *told != *left):
			say("node %d: %d connections and payments left", c.Node, *left)
			told = left
		}
		if time.Since(began) > c.Wait {
			return &exit.Error{Code: exitNotNow, Err: fmt.Errorf("node %d still has connections or payments after %v; it stays drained: repeat the command to wait longer", c.Node, c.Wait)}
		}
		time.Sleep(scalePollEvery)
	}
}

// left returns how many connections and payments the node has left; nil: not known yet.
func (c *nodeDrain) left() (*int64, error) {
	text, err := c.call(http.MethodGet, "/api/v1/cluster", nil)
	if err != nil {
		return nil, err
	}
	var m ops.Members
	if err := decodeAnswer(text, &m); err != nil {
		return nil, err
	}
	leader := ""
	for i := range m.Nodes {
		if n := &m.Nodes[i]; n.Leader {
			leader = n.Operator
		}
	}
	i := slices.IndexFunc(m.Nodes, func(n ops.Node) bool { return n.Node == c.Node })
	switch {
	case i < 0:
		return nil, fmt.Errorf("node %d is no longer in the cluster", c.Node)
	case m.Nodes[i].State == ops.NodeDown:
		return new(int64), nil // it does not run
	case m.Leader != 0 && m.VotersUp < 0 && c.Node != m.Self:
		err := fmt.Errorf("node %d is drained, but node %d does not know how many connections it has left", c.Node, m.Self)
		if leader != "" {
			err = &notLeaderError{err: err, node: m.Leader, operator: leader}
		}
		return nil, &exit.Error{Code: exitNotNow, Err: err}
	}
	return m.Nodes[i].Left, nil
}

type nodeUndrain struct {
	changeCommand
	Node uint32 `arg:"" help:"Number of the node."`
}

// Help is what `netbank node undrain --help` says first.
func (*nodeUndrain) Help() string {
	return `Examples:
  netbank node undrain 2 --reason "kernel upgrade done"

Balancers send customers to the node as soon as it reports that it is ready.`
}

// Run undrains a node.
func (c *nodeUndrain) Run(t *terminal) error {
	return c.change(t, fmt.Sprintf("/api/v1/cluster/nodes/%d/undrain", c.Node), ops.NodeRequest{Reason: c.Reason}, nil)
}
