package membership

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/peer"
	"netbank/cluster/stream"
)

// versionTimeout is how long a starting node waits for the coordinators' versions. Some may be down or cut off.
const versionTimeout = time.Second

// refuseOldCluster keeps a node from starting in a cluster that runs a release before the previous one, because a majority of its
// coordinators does. It runs before the journal is opened, so that release can be started here again. Fewer old coordinators stop
// no node: they are refused.
func (mb *Member) refuseOldCluster(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	coordinators := mb.id.List.coordinators(0)
	versions, errs := make([]uint32, len(coordinators)), make([]error, len(coordinators))
	var asks sync.WaitGroup
	for i, m := range coordinators {
		if m.Node == mb.ID() {
			versions[i] = journal.VersionNewest
			continue
		}
		asks.Go(func() { versions[i], errs[i] = mb.askVersion(ctx, m.Node) })
	}
	asks.Wait()
	var old []int
	for i := range coordinators {
		if errs[i] == nil && versions[i] < journal.VersionPreviousRelease {
			old = append(old, i)
		}
	}
	if len(old) <= len(coordinators)/2 {
		return nil
	}
	first := coordinators[old[0]]
	return errorf(ErrConfig, "the cluster runs a release that is too old for a rolling upgrade: node %d at %s knows journal version %d, and this node needs %d; "+
		"the journal was not changed, so start the old release here again, or stop all nodes and upgrade them together (docs/upgrade.md)",
		first.Node, first.Addr, versions[old[0]], journal.VersionPreviousRelease)
}

// admitToRaft keeps Raft from a coordinator until that has told a version that is not too old. With the vote of an old one, this
// node would commit entries that stop it for good. A starting coordinator answers Raft a moment before it tells its version.
func (mb *Member) admitToRaft(ctx context.Context, node journal.NodeID) error {
	if _, admitted := mb.raftPeers.Load(node); admitted {
		return nil
	}
	version, err := mb.askVersion(ctx, node)
	if errors.Is(err, stream.ErrElsewhere) || errors.Is(err, peer.ErrBusy) {
		return nil // it has no room for the question, and workers must not crowd out Raft
	}
	if err != nil {
		return fmt.Errorf("%w (%s has not told its version): %w", peer.ErrUnavailable, peer.Name(node), err)
	}
	if version >= journal.VersionPreviousRelease {
		mb.raftPeers.Store(node, struct{}{})
		return nil
	}
	if n := mb.node.Load(); n != nil {
		return n.AdmitVersion(node, version)
	}
	return fmt.Errorf("%w (%s runs a release that is too old)", peer.ErrUnavailable, peer.Name(node))
}

// askVersion returns the newest version of the journal that a coordinator knows. It uses the handshake for lookups, which
// every release answers, also without a leader.
func (mb *Member) askVersion(ctx context.Context, node journal.NodeID) (uint32, error) {
	conn, err := mb.port.Dial(ctx, node, peer.ALPNStream)
	if err != nil {
		return 0, err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	who := stream.Identity{Cluster: mb.config.Cluster, Node: mb.ID(), Role: stream.Role(mb.role), Incarnation: 1, Reads: true, Journal: journal.VersionNewest}
	link, welcomed, err := stream.Knock(conn, who, new(stream.Traffic))
	if err != nil {
		return 0, err
	}
	link.Close(nil)
	link.Wait()
	return welcomed.Journal, nil
}
