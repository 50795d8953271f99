package membership

import (
	"context"
	"net"

	"netbank/cluster/journal"
	"netbank/cluster/peer"
)

// OtherCoordinators returns the members that have a journal, except this node.
func (mb *Member) OtherCoordinators() (all []journal.NodeID) {
	for _, n := range mb.node.Load().Membership().Nodes {
		if n.Member() && n.Role == journal.RoleCoordinator && n.ID != mb.ID() {
			all = append(all, n.ID)
		}
	}
	return all
}

// DialEvents connects to a coordinator, to read its feed of events.
func (mb *Member) DialEvents(ctx context.Context, node journal.NodeID) (net.Conn, error) {
	return mb.dial(ctx, node, peer.ALPNEvents)
}

// ServeEvents makes serve the handler of the connections that other coordinators make with DialEvents.
func (mb *Member) ServeEvents(serve func(net.Conn)) {
	mb.port.ServeEvents(func(_ peer.Peer, conn net.Conn) { serve(conn) })
}
