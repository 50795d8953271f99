package membership

import (
	"context"
	"net"

	"netbank/cluster/journal"
	"netbank/cluster/peer"
)

// DialOperator connects to a coordinator, to forward an operator's request.
func (mb *Member) DialOperator(ctx context.Context, node journal.NodeID) (net.Conn, error) {
	return mb.dial(ctx, node, peer.ALPNOperator)
}

// dial returns a nil interface with an error.
func (mb *Member) dial(ctx context.Context, node journal.NodeID, alpn string) (net.Conn, error) {
	conn, err := mb.port.Dial(ctx, node, alpn)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// ServeOperators makes serve the handler of the connections that other nodes make with DialOperator.
func (mb *Member) ServeOperators(serve func(from journal.NodeID, conn net.Conn)) {
	mb.port.ServeOperators(func(who peer.Peer, conn net.Conn) { serve(who.Node, conn) })
}
