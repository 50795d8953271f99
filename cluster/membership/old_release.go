package membership

import (
	"context"
	"slices"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/peer"
	"netbank/cluster/stream"
)

// versionTimeout is how long a coordinator has to tell its version. One that is down or cut off must hold up nobody for long.
const versionTimeout = time.Second

// refuseOldCluster keeps a node from starting if all coordinators that answer are older than the previous release. It runs
// before the journal is opened, so their release can be started here again. One old coordinator beside a newer one stops
// nothing: the cluster has been upgraded, and refuses it.
func (mb *Member) refuseOldCluster(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	others := slices.DeleteFunc(mb.id.List.coordinators(0), func(m peer.Member) bool { return m.Node == mb.ID() })
	versions := make([]uint32, len(others))
	answered := make([]bool, len(others))
	var asks sync.WaitGroup
	for i, m := range others {
		asks.Go(func() {
			versions[i], answered[i] = mb.askVersion(ctx, m.Node)
			if versions[i] >= journal.VersionPreviousRelease {
				cancel()
			}
		})
	}
	asks.Wait()
	old := slices.Index(answered, true)
	if old < 0 || slices.Max(versions) >= journal.VersionPreviousRelease {
		return nil
	}
	return errorf(ErrConfig, "node %d at %s runs a release that is too old for a rolling upgrade: it knows journal version %d, and this one needs %d; "+
		"the journal was not changed, so start the old release here again, or stop all nodes and upgrade them together (docs/upgrade.md)",
		others[old].Node, others[old].Addr, versions[old], journal.VersionPreviousRelease)
}

// admitToRaft keeps Raft from a coordinator that is too old. With its vote, this node would commit entries that stop it for good.
func (mb *Member) admitToRaft(ctx context.Context, node journal.NodeID) error {
	n := mb.node.Load()
	if n == nil {
		return nil // refuseOldCluster has just passed
	}
	if version, answered := mb.askVersion(ctx, node); answered {
		return n.AdmitVersion(node, version)
	}
	return nil
}

// askVersion returns the newest version of the journal that a coordinator knows. It uses the handshake for lookups, which
// every release answers, also without a leader.
func (mb *Member) askVersion(ctx context.Context, node journal.NodeID) (version uint32, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	conn, err := mb.port.Dial(ctx, node, peer.ALPNStream)
	if err != nil {
		return 0, false
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	who := stream.Identity{Cluster: mb.config.Cluster, Node: mb.ID(), Role: stream.Role(mb.role), Incarnation: 1, Reads: true, Journal: journal.VersionNewest}
	link, welcomed, err := stream.Knock(conn, who, new(stream.Traffic))
	if err != nil {
		return 0, false
	}
	link.Close(nil)
	link.Wait()
	return welcomed.Journal, true
}
