package cluster

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream"
)

// refusedShown is how long after its last attempt a refused node is listed. Attempts are more frequent.
const refusedShown = 15 * time.Second

// UpgradeStatus names the nodes whose version is too old. Both lists are ordered by number.
type UpgradeStatus struct {
	// Old are the nodes for which the newest version of the journal waits. A follower knows only whether its leader is one.
	Old []journal.NodeID
	// Refused are the nodes that this node has turned away lately.
	Refused []journal.NodeID
}

// oldNodes is what a node knows of nodes with an older version.
type oldNodes struct {
	mu      sync.Mutex
	awaited []journal.NodeID             // see UpgradeStatus.Old; never modified
	refused map[journal.NodeID]gate.Time // when each tried last; at most GuestsMax
}

// Upgrade returns which nodes are still to be upgraded, as far as this node knows.
func (n *Node) Upgrade() UpgradeStatus {
	o := &n.oldNodes
	o.mu.Lock()
	defer o.mu.Unlock()
	o.expire(n.clock.elapsed())
	return UpgradeStatus{Old: o.awaited, Refused: slices.Sorted(maps.Keys(o.refused))}
}

func (o *oldNodes) await(nodes ...journal.NodeID) {
	slices.Sort(nodes)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.awaited = slices.Compact(nodes)
}

func (o *oldNodes) expire(now gate.Time) {
	maps.DeleteFunc(o.refused, func(_ journal.NodeID, last gate.Time) bool { return now-last > refusedShown })
}

// refuse records an attempt of a node, and reports whether the node is new on the list.
func (o *oldNodes) refuse(node journal.NodeID, now gate.Time) (added bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.expire(now)
	_, listed := o.refused[node]
	if !listed && len(o.refused) >= GuestsMax {
		return false
	}
	if o.refused == nil {
		o.refused = make(map[journal.NodeID]gate.Time)
	}
	o.refused[node] = now
	return !listed
}

func (o *oldNodes) admit(node journal.NodeID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.refused, node)
}

// AdmitVersion returns an error if the newest version of the journal that a peer knows is too old for this node. Such a peer
// is logged once, and listed in UpgradeStatus.Refused.
func (n *Node) AdmitVersion(peer journal.NodeID, newest uint32) error {
	if newest >= journal.VersionNewest || newest >= n.versionInUse() {
		n.oldNodes.admit(peer)
		return nil
	}
	err := fmt.Errorf("cluster: node %d runs a release that is too old: it knows journal version %d, and node %d needs %d; upgrade netbank on node %[1]d (docs/upgrade.md)",
		peer, newest, n.executor.Node, n.versionInUse())
	if n.oldNodes.refuse(peer, n.clock.elapsed()) {
		n.logger.Warn("a node is refused", "error", err)
	}
	return err
}

// knock is stream.Knock at a peer whose version AdmitVersion accepts.
func (n *Node) knock(conn net.Conn, peer journal.NodeID, who stream.Identity) (*stream.Link, stream.Welcomed, error) {
	link, welcomed, err := stream.Knock(conn, who, &n.traffic)
	if err != nil {
		return nil, welcomed, err
	}
	if err := n.AdmitVersion(peer, welcomed.Journal); err != nil {
		link.Close(err)
		link.Wait()
		return nil, welcomed, err
	}
	return link, welcomed, nil
}
