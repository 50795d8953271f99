package membership

import (
	"context"
	"fmt"

	"netbank/cluster/peer"
)

// refuseCopy keeps a coordinator from starting at a new address while its original answers at the old one. It must run
// before the node listens, because both addresses may lead to this process.
func (mb *Member) refuseCopy(ctx context.Context) error {
	list := mb.id.List
	own := list.find(mb.id.credentials.Subject().Node)
	if mb.Worker() || own == nil || own.Addr == mb.config.PeerAdvertise {
		return nil
	}
	port, err := peer.Listen("", peer.Config{Network: mb.config.Network, Identity: mb.id.credentials, Admitted: list.admitted, AddressOf: list.addressOf, Logger: mb.logger})
	if err != nil {
		return err
	}
	defer port.Close()
	if _, err := probe(ctx, port, own.Node); err == nil {
		return errorf(ErrConfig, "node %d already runs at %s, and a copy of its data directory must never be started; to add a node, give it a join token and an empty --data-dir; to move the node, stop it first and then move its directory", own.Node, own.Addr)
	}
	return nil
}

// refuseTakeover keeps a coordinator's address while another process answers there, such as when the old machine of a node
// that has moved is started again. A move renews the certificate, so the two show different ones.
func (mb *Member) refuseTakeover(ctx context.Context, asking peer.Peer) error {
	if answering, err := probe(ctx, mb.port, asking.Node); err == nil && answering.Serial != asking.Serial {
		return fmt.Errorf("%w: node %d answers at its recorded address; stop this copy of it, and delete the copy's data directory", peer.ErrRefused, asking.Node)
	}
	return nil
}
