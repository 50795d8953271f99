package commands

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"netbank/cluster/phrase"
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
	Force bool   `help:"Go on even if payments stop: no other node can take the customers, or, with --wait, the quorum needs this node."`

	Wait time.Duration `help:"Wait up to this long until the node can be stopped; 0s: do not wait." default:"0s"`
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
partners are closed, none of the node's payments is inside the core, and the other coordinators, if there are any, have a quorum without it.

Exit codes with --wait: 0 the node can be stopped; 75 it cannot yet, or this node cannot know. The node stays drained in both cases.`
}

// Run drains a node, and with --wait waits until it can be stopped.
func (c *nodeDrain) Run(t *terminal) error {
	if c.Wait < 0 {
		return usage("--wait is %v; it must be 0s or more", c.Wait)
	}
	var after func(*ops.Change) error
	if c.Wait > 0 {
		after = func(done *ops.Change) error {
			if !c.Force { // the wait succeeds only once the risk to the quorum is over
				dropWarnings(done)
			}
			done.NoEffect = false // the wait is of use also if the node was drained before
			return c.await(t, time.Now())
		}
	}
	return c.change(t, fmt.Sprintf("/api/v1/cluster/nodes/%d/drain", c.Node), ops.NodeRequest{Force: c.Force, Reason: c.Reason}, after)
}

func dropWarnings(c *ops.Change) {
	for i, sentence := range slices.Backward(c.EffectPhrases) {
		if sentence.Is(phrase.KeyWarning) && i < len(c.Effect) {
			c.Effect = slices.Delete(c.Effect, i, i+1)
			c.EffectPhrases = slices.Delete(c.EffectPhrases, i, i+1)
		}
	}
}

// failureDetectionMax is how long a leader may take to notice that a coordinator has failed.
const failureDetectionMax = 3 * time.Second

// await returns when the node has no connections and payments left, and the quorum does not need it.
func (c *nodeDrain) await(t *terminal, began time.Time) error {
	say := func(format string, args ...any) {
		if !c.JSON {
			t.say("%6.1f s  %s", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
		}
	}
	told := ""
	for {
		m, err := c.fetchMembers()
		if err != nil {
			return err
		}
		left, err := c.left(m)
		if err != nil {
			return err
		}
		progress := told
		obstacle := fmt.Sprintf("node %d still has connections or payments after %v; it stays drained: repeat the command to wait longer", c.Node, c.Wait)
		switch risk := m.QuorumRisk(c.Node); {
		case risk != nil && !c.Force:
			progress = fmt.Sprintf("node %d: waiting until the other coordinators have a quorum without it", c.Node)
			obstacle = fmt.Sprintf("%s The node stays drained: repeat the command to wait longer, or add --force to accept that payments stop", risk)
		case left == nil:
		case *left == 0 && c.dependsOnQuorum(m) && time.Since(began) < failureDetectionMax:
			time.Sleep(scalePollEvery)
			continue // also beyond a short --wait, because another coordinator may have failed just before the command
		case *left == 0:
			say("node %d has no connections and no payments left", c.Node)
			return nil
		default:
			progress = fmt.Sprintf("node %d: %d connections and payments left", c.Node, *left)
		}
		if progress != told {
			say("%s", progress)
			told = progress
		}
		if time.Since(began) > c.Wait {
			return &exit.Error{Code: exitNotNow, Err: errors.New(obstacle)}
		}
		time.Sleep(scalePollEvery)
	}
}

// dependsOnQuorum reports whether the node may be stopped only if the other coordinators are up.
func (c *nodeDrain) dependsOnQuorum(m *ops.Members) bool {
	votes := slices.ContainsFunc(m.Nodes, func(n ops.Node) bool { return n.Node == c.Node && n.Voter })
	return votes && m.Voters > 1 && !c.Force
}

// left returns how many connections and payments the node has left; nil: not known yet.
func (c *nodeDrain) left(m *ops.Members) (*int64, error) {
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
