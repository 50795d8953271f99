package membership

import (
	"context"
	"errors"
	"fmt"
	"net"

	"netbank/cluster/journal"
	"netbank/cluster/peer"
)

// DialOperator connects to a coordinator, to forward an operator's request. The error is errors.ErrUnsupported if the
// coordinator runs a version that takes none.
func (mb *Member) DialOperator(ctx context.Context, node journal.NodeID) (net.Conn, error) {
	// An old leader would log each attempt as a connection from a stranger.
	if a, _ := mb.leaderReport(); a.Led != nil && !a.Led.Operators && node == mb.Leader() {
		return nil, errors.ErrUnsupported
	}
	return mb.dialOptional(ctx, node, peer.ALPNOperator)
}

// dialOptional connects for a protocol that earlier versions lack.
func (mb *Member) dialOptional(ctx context.Context, node journal.NodeID, alpn string) (net.Conn, error) {
	conn, err := mb.port.Dial(ctx, node, alpn)
	switch {
	case errors.Is(err, peer.ErrALPN):
		return nil, fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	case err != nil:
		return nil, err
	}
	return conn, nil
}

// ServeOperators makes serve the handler of the connections that other nodes make with DialOperator.
func (mb *Member) ServeOperators(serve func(from journal.NodeID, conn net.Conn)) {
	mb.port.ServeOperators(func(who peer.Peer, conn net.Conn) { serve(who.Node, conn) })
}
