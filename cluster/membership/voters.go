package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/cluster/replica"
)

// reconcile is one round of the leader: it finishes the bootstrap, continues a rotation, expires workers, and makes
// Raft's voters match the coordinators in the journal.
func (mb *Member) reconcile(ctx context.Context) error {
	if err := mb.recordBootstrap(); err != nil {
		return err
	}
	r := mb.node.Load().Replica()
	m := mb.node.Load().Membership()
	members := r.Members()
	errs := []error{mb.rotate(m), mb.expireWorkers(m)}
	within := func(f func(ctx context.Context) error) {
		limited, cancel := context.WithTimeout(ctx, reconcileTimeout)
		defer cancel()
		errs = append(errs, f(limited))
	}
	voters := 0
	for _, member := range members {
		n := m.Node(member.Node)
		if gone := n == nil && member.Node < m.NextNode || n != nil && !n.Member(); gone && !member.Self {
			within(func(ctx context.Context) error { return r.Remove(ctx, member.Node, false) })
			mb.port.Disconnect(member.Node)
		} else if member.Voter {
			voters++
		}
	}
	for i := range m.Nodes {
		n := &m.Nodes[i]
		at := slices.IndexFunc(members, func(member replica.Member) bool { return member.Node == n.ID })
		if !n.Member() || n.Role != journal.RoleCoordinator || at >= 0 && members[at].Voter {
			continue
		}
		if at < 0 {
			within(func(ctx context.Context) error { return r.AddNonvoter(ctx, n.ID, peer.Name(n.ID)) })
		}
		if at >= 0 || errs[len(errs)-1] == nil {
			if voters >= replica.VotersMax {
				continue
			}
			within(func(ctx context.Context) error { return r.Promote(ctx, n.ID) })
			if errs[len(errs)-1] == nil {
				voters++
				mb.logger.Info("a coordinator has got its vote", "node", n.ID)
			}
		}
	}
	return errors.Join(errs...)
}

// requireLeader returns ErrNotLeader unless this node leads.
func (mb *Member) requireLeader() error {
	if mb.node.Load().Leading() {
		return nil
	}
	return ErrNotLeader
}

// RemoveNode removes a node for good; without force, only if a quorum remains. Only the leader can.
// It first takes the node's vote away, which may be refused, and then removes it in
// the journal, after which no node admits it. If it fails in between, it can be repeated.
func (mb *Member) RemoveNode(ctx context.Context, node journal.NodeID, force bool, reason string) error {
	if err := mb.requireLeader(); err != nil {
		return err
	}
	r := mb.node.Load().Replica()
	n := mb.node.Load().Membership().Node(node)
	votes := slices.ContainsFunc(r.Members(), func(m replica.Member) bool { return m.Node == node })
	switch {
	case n == nil && !votes:
		return classify(ErrUnknownNode, phrase.Error("node", "n", node))
	case node == mb.ID():
		return errorf(ErrNotAllowed, "node %d is the leader and cannot remove itself; make another node the leader first, and ask that one", node)
	}
	if votes {
		if err := r.Remove(ctx, node, force); err != nil {
			return mb.classifyReplicaError(err)
		}
	}
	if n == nil || !n.Member() {
		return nil
	}
	if err := mb.mustCommit(&journal.Command{Body: &command.Command_RemoveNode{RemoveNode: &command.RemoveNode{Node: uint32(node)}}}); err != nil {
		return fmt.Errorf("bank: removing node %d: %w", node, err)
	}
	mb.port.Disconnect(node)
	mb.logger.Info("a node was removed from the cluster", "node", node, "reason", reason, "forced", force)
	return nil
}

// PromoteNode gives a coordinator its vote once it has caught up. Only the leader can.
// The leader also promotes coordinators by itself; this call says why it has not.
func (mb *Member) PromoteNode(ctx context.Context, node journal.NodeID) error {
	if err := mb.requireLeader(); err != nil {
		return err
	}
	n := mb.node.Load().Membership().Node(node)
	if n == nil || !n.Member() {
		return classify(ErrUnknownNode, phrase.Error("node", "n", node))
	}
	if n.Role != journal.RoleCoordinator {
		return errorf(ErrNotAllowed, "node %d is a %s, and only coordinators vote", node, n.Role)
	}
	r := mb.node.Load().Replica()
	if !slices.ContainsFunc(r.Members(), func(m replica.Member) bool { return m.Node == node }) {
		if err := r.AddNonvoter(ctx, node, peer.Name(node)); err != nil {
			return mb.classifyReplicaError(err)
		}
	}
	return mb.classifyReplicaError(r.Promote(ctx, node))
}

// DrainNode drains or undrains a node.
// Any node can be asked: the leader commits the order, and the drained node follows it.
func (mb *Member) DrainNode(node journal.NodeID, on bool, operator, reason string) error {
	verdict, err := mb.commit(&journal.Command{Body: &command.Command_DrainNode{DrainNode: &command.DrainNode{Node: uint32(node), On: on, Reason: reason, Operator: operator}}})
	switch {
	case err != nil:
		return err
	case verdict == journal.NotFound:
		return classify(ErrUnknownNode, phrase.Error("node", "n", node))
	case verdict != journal.Done:
		return fmt.Errorf("bank: %w", phrase.Error("node.journal-refused", "verdict", verdict))
	}
	return nil
}
