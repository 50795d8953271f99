package cluster

import (
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
)

// negotiateVersion finds the newest version of a batch that all coordinators understand. A coordinator that gets a
// newer one stops. While a cluster is upgraded, any coordinator can become the leader, and if it then wrote what only
// new versions understand, those that are still to be upgraded would stop and payments with them.
//
// A coordinator that is disconnected counts as it was when this node last heard from it, until it is removed. The new
// version may not start there, and its operators must be able to start the old one again. If this node has never heard
// from it, it is waited for only for a while, because an absence must not switch off what the newer versions are for.
// What this node has applied, the others must be able to apply, too.
//
// Workers apply nothing, and count only for VersionRush, VersionLanes, and the versions that unknownToWorker names.
// An old one counts until its session is dropped, and a new leader waits a while for the workers that it has not heard from. Otherwise
// a change of the leader or a broken stream would lock the old workers out in the middle of an upgrade.
func (l *leader) negotiateVersion() {
	version := uint32(journal.VersionNewest)
	var old []journal.NodeID
	understands := func(node journal.NodeID, v uint32) {
		if version = min(version, max(v, journal.Version)); v < journal.VersionMandates {
			old = append(old, node)
		}
	}
	for _, fs := range l.sessions {
		if fs.peer.Role == stream.Coordinator {
			l.peerVersions[fs.peer.Node] = fs.peer.Journal
			understands(fs.peer.Node, fs.peer.Journal)
		} else if fs.peer.Journal < journal.VersionMandates {
			understands(fs.peer.Node, journal.VersionMandates-1)
		} else if fs.peer.Journal < journal.VersionRush { // it would not commit the sign-out of a replaced session
			understands(fs.peer.Node, journal.VersionRush-1)
		} else if fs.peer.Journal < journal.VersionLanes { // it would turn a small partner's customers away because of a sale
			understands(fs.peer.Node, journal.VersionLanes-1)
		} else if fs.peer.Journal < journal.VersionProvider { // the provider's first customer would lock it out
			understands(fs.peer.Node, journal.VersionProvider-1)
		} else if fs.peer.Journal < journal.VersionBacklog { // it would offer to pay an accepted payment again
			understands(fs.peer.Node, journal.VersionBacklog-1)
		}
	}
	early := l.now-l.started < l.n.cfg.sessionTTL()
	for _, m := range l.n.Membership().Nodes {
		v, known := l.peerVersions[m.ID]
		switch {
		case !m.Member() || m.ID == l.n.executor.Node:
		case m.Role != journal.RoleCoordinator:
			if early && l.sessions[m.ID] == nil && slices.Contains(l.earlierWorkers, m.ID) {
				version = min(version, journal.VersionMandates-1)
			}
		case known:
			understands(m.ID, v)
		case early:
			version = journal.Version
		}
	}
	if l.version = max(version, l.n.versionInUse()); l.version >= journal.VersionMandates {
		old = nil
	}
	l.n.commonVersion.Store(l.version)
	l.n.oldNodes.await(old...)
	l.n.log.View(func(m *journal.Machine) {
		l.manyCustomers = m.Counts().Customers > l.n.cfg.Replica.Limits.CustomersV5-customersV5Margin
	})
}

// Upgraded reports whether all coordinators understand a version of the journal. Only the leader knows.
func (n *Node) Upgraded(version uint32) bool { return n.commonVersion.Load() >= version }

// versionInUse returns the newest version of a batch that this node's copy of the journal has seen the effects of.
func (n *Node) versionInUse() uint32 { return max(n.versionStored(), uint32(n.appliedVersion.Load())) }

// versionStored is journal.Machine.Needs.
func (n *Node) versionStored() (version uint32) {
	n.log.View(func(m *journal.Machine) { version = m.Needs() })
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
