package cluster

import (
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
)

// negotiateVersion finds the newest version of a batch that all nodes know. While a cluster is upgraded, any coordinator can
// become the leader. If it then wrote a newer version, the old coordinators would stop, and the old workers would be refused.
//
// A coordinator that is disconnected counts as it was when this node last heard from it, until it is removed. The new
// version may not start there, and its operators must be able to start the old one again. A worker counts until its session is
// dropped. A node that this leader has never heard from counts as old only for a while, because an absence must not switch off
// what the newer versions are for.
func (l *leader) negotiateVersion() {
	version := uint32(journal.VersionNewest)
	var old []journal.NodeID
	knows := func(node journal.NodeID, newest uint32) {
		version = min(version, newest)
		if newest < journal.VersionNewest {
			old = append(old, node)
		}
	}
	for _, fs := range l.sessions {
		if fs.peer.Role == stream.Coordinator {
			l.peerVersions[fs.peer.Node] = fs.peer.Journal
		}
		knows(fs.peer.Node, fs.peer.Journal)
	}
	early := l.now-l.started < l.n.cfg.sessionTTL()
	for _, m := range l.n.Membership().Nodes {
		if !m.Member() || m.ID == l.n.executor.Node || l.sessions[m.ID] != nil {
			continue
		}
		expected := m.Role == journal.RoleCoordinator || slices.Contains(l.earlierWorkers, m.ID)
		if newest, heard := l.peerVersions[m.ID]; heard {
			knows(m.ID, newest)
		} else if early && expected {
			version = min(version, l.n.cfg.previousVersion)
		}
	}
	l.version = max(version, l.n.versionInUse())
	l.n.oldNodes.await(old...)
}

// versionInUse returns the version of a batch that a peer must know: that of the previous release, or a newer one whose
// effects this node's copy of the journal has seen.
func (n *Node) versionInUse() uint32 {
	version := max(n.cfg.previousVersion, uint32(n.appliedVersion.Load()))
	if !n.Worker() {
		n.log.View(func(m *journal.Machine) { version = max(version, m.Needs()) })
	}
	return version
}

// workers returns the members that are workers.
func (n *Node) workers() (all []journal.NodeID) {
	for _, m := range n.Membership().Nodes {
		if m.Member() && m.Role == journal.RoleWorker {
			all = append(all, m.ID)
		}
	}
	return all
}
