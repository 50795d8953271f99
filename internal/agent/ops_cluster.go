package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/membership"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/frontend/edge"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
)

// opsCluster adapts the node's membership to the operator port.
type opsCluster struct {
	member *membership.Member
	node   *cluster.Node
	config *config.Config
}

var _ ops.Cluster = opsCluster{}

func (a *Agent) opsCluster() opsCluster { return opsCluster{a.member, a.node, &a.config} }

// Name implements ops.Cluster.
func (o opsCluster) Name() string { return o.config.Cluster }

// Nodes implements ops.Cluster.
func (o opsCluster) Nodes() ([]ops.ClusterNode, error) {
	nodes, err := o.member.Nodes()
	var all []ops.ClusterNode
	upgrade := o.node.Upgrade()
	for i := range nodes {
		n := clusterNodeOf(&nodes[i])
		n.Old, n.Refused = slices.Contains(upgrade.Old, n.Node), slices.Contains(upgrade.Refused, n.Node)
		n.Standby = o.standbyState(&nodes[i])
		all = append(all, n)
	}
	return all, err
}

// standbyState returns ops.ClusterNode.Standby. Of a worker that has been down for a while, the leader has no report.
func (o opsCluster) standbyState(n *membership.NodeStatus) string {
	presumed := n.Role == peer.Worker && n.Core == nil && o.config.Scale == config.ScaleStandby
	switch down := !n.Up && !n.Since.IsZero(); {
	case down && (n.Standby || presumed):
		return ops.StandbyDown
	case n.Idle:
		return ops.StandbyIdle
	case n.Standby:
		return ops.StandbyActive
	}
	return ""
}

func clusterNodeOf(n *membership.NodeStatus) ops.ClusterNode {
	node := ops.ClusterNode{
		Node: n.Node, Role: n.Role.String(), Address: n.Address, Host: n.Host, Operator: n.Operator, Voter: n.Voter, Leader: n.Leader, Self: n.Self,
		Up: n.Up, Since: n.Since, Applied: n.Applied, Lag: n.Lag, Known: n.Known,
		Version: n.Version, CertificateEnd: n.CertificateEnd, Warnings: n.Warnings,
		Draining: n.Draining, DrainReason: n.DrainReason, Left: n.Left, Ready: n.Ready, NotReady: n.NotReady, Serving: n.Serving,
		NotReadyPhrases: n.NotReadyPhrases, WarningPhrases: n.WarningPhrases, Load: n.Pressure, Stopping: n.Stopping,
	}
	if n.Activity != nil {
		node.RefusedSecret = n.Activity.RefusedSecret
	}
	if n.Core != nil {
		core := ops.CoreStatusOf(*n.Core)
		node.Core = &core
	}
	return node
}

// Leader implements ops.Cluster.
func (o opsCluster) Leader() (journal.NodeID, string) {
	if o.node.Leading() {
		return o.member.ID(), o.config.OperatorURL()
	}
	to := o.notLeader()
	return to.Leader, to.Operator
}

// notLeader names the leader and its operator port, as far as this node knows them.
func (o opsCluster) notLeader() *ops.NotLeader {
	leader := o.member.Leader()
	if leader == o.member.ID() {
		return &ops.NotLeader{} // elected, and not yet ready
	}
	return &ops.NotLeader{Leader: leader, Operator: o.member.LeaderReport().Operator}
}

// Authority implements ops.Cluster.
func (o opsCluster) Authority() ops.ClusterAuthority {
	s := o.member.Authority()
	authority := ops.ClusterAuthority{Fingerprint: s.Fingerprint, End: s.End, Waiting: s.Waiting, Known: s.Known}
	switch {
	case s.NewIssues:
		authority.Rotation = ops.RotationRenew
	case s.Rotating:
		authority.Rotation = ops.RotationTrust
	}
	return authority
}

// NewToken implements ops.Cluster.
func (o opsCluster) NewToken(_ context.Context, terms ops.TokenTerms) (string, error) {
	role, err := peer.ParseRole(terms.Role)
	if err != nil {
		return "", err
	}
	if role == peer.Worker && o.config.Drill {
		return "", fmt.Errorf("%w: %w", ops.ErrNotAllowed, phrase.Error("node.drill-workers"))
	}
	token, err := o.member.NewToken(role, terms.Uses, terms.Lifetime)
	return token, o.opsError(err)
}

// RemoveNode implements ops.Cluster.
func (o opsCluster) RemoveNode(ctx context.Context, node journal.NodeID, force bool, reason string) error {
	return o.opsError(o.member.RemoveNode(ctx, node, force, reason))
}

// PromoteNode implements ops.Cluster.
func (o opsCluster) PromoteNode(ctx context.Context, node journal.NodeID, _ string) error {
	return o.opsError(o.member.PromoteNode(ctx, node))
}

// DrainNode implements ops.Cluster.
func (o opsCluster) DrainNode(_ context.Context, node journal.NodeID, on bool, operator, reason string) error {
	return o.opsError(o.member.DrainNode(node, on, operator, reason))
}

// RotateAuthority implements ops.Cluster.
func (o opsCluster) RotateAuthority(_ context.Context, reason string) error {
	return o.opsError(o.member.RotateAuthority(reason))
}

// TransferLeadership implements ops.Cluster.
func (o opsCluster) TransferLeadership(ctx context.Context, to journal.NodeID, _ string) error {
	return o.opsError(o.member.TransferLeadership(ctx, to))
}

// opsError converts an error of package membership to one that the operator port knows.
func (o opsCluster) opsError(err error) error {
	switch {
	case errors.Is(err, membership.ErrNotLeader):
		return o.notLeader()
	case errors.Is(err, membership.ErrUnknownNode):
		return fmt.Errorf("%w: %w", ops.ErrUnknownNode, err)
	case errors.Is(err, membership.ErrNotAllowed):
		return fmt.Errorf("%w: %w", ops.ErrNotAllowed, err)
	case errors.Is(err, membership.ErrOutcomeUnknown):
		return fmt.Errorf("%w: %w", ops.ErrOutcomeUnknown, err)
	}
	return err
}

// nodeOfReference returns an *ops.Elsewhere if another node has answered with the reference.
func (o opsCluster) nodeOfReference(reference string) error {
	answered, ok := edge.NodeIn(reference)
	if !ok || uint32(o.member.ID())%edge.NodesKnown == answered {
		return nil
	}
	nodes, _ := o.Nodes() // the error is about this node's place in the cluster
	for i := range nodes {
		if uint32(nodes[i].Node)%edge.NodesKnown == answered {
			return &ops.Elsewhere{Reference: reference, Node: nodes[i].Node, Operator: nodes[i].Operator}
		}
	}
	return nil
}
