package membership

import (
	"slices"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/cluster/replica"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/verdict"
	"netbank/internal/outlier"
)

// NodeStatus is one member, as far as this node knows it. Zero values mean that something is not known.
type NodeStatus struct {
	Node                journal.NodeID
	Role                peer.Role
	Address             string // of its listener for other nodes, host:port
	Voter, Leader, Self bool
	// Up says whether the node answers, and Since when that last changed. Only the leader knows.
	Up    bool
	Since time.Time
	// Applied is the node's last journal entry, and Lag how many it is behind the leader. They are valid if Known is set.
	Applied, Lag uint64
	Known        bool
	// Draining is when the node was drained, in the journal's time, and DrainReason why.
	Draining    time.Time
	DrainReason string

	// The following come from the node's report; see LocalStatus.
	Version, Operator  string
	Host               string
	CertificateEnd     time.Time
	Core               *cluster.CoreStatus // its own connection to the core
	Ready, Serving     bool
	Standby, Idle      bool
	NotReady, Warnings []string
	Left               *int64
	Pressure           *expansion.Pressure
	Activity           *verdict.NodeReport
	Outlier            map[outlier.Cause]outlier.Report
	Stopping           bool // it is being stopped in order, or has been

	NotReadyPhrases, WarningPhrases []*phrase.Phrase // one for each text of NotReady and Warnings
}

// Nodes lists the members, including this node. The list is valid with an error too, which says what this coordinator
// waits for before it takes part in the cluster.
func (mb *Member) Nodes() ([]NodeStatus, error) {
	if mb.Worker() {
		return mb.nodesKnownToWorker(), nil
	}
	r := mb.node.Load().Replica()
	stats := r.Stats()
	var all []NodeStatus
	coordinators := r.Members()
	for _, m := range coordinators {
		all = append(all, mb.coordinatorStatus(m, stats))
	}
	for _, m := range mb.members.Load().Members {
		if slices.ContainsFunc(all, func(n NodeStatus) bool { return n.Node == m.Node }) {
			continue
		}
		n := NodeStatus{Node: m.Node, Role: m.Role, Address: m.Addr, Self: m.Node == mb.ID()}
		if h, ok := mb.liveness.of(m.Node); ok {
			n.Up, n.Since, n.Stopping = h.up, h.since, h.stopping
		}
		all = append(all, n)
	}
	m := mb.node.Load().Membership()
	for i := range all {
		if n := m.Node(all[i].Node); n != nil && n.Draining > 0 {
			all[i].Draining, all[i].DrainReason = n.Draining.Time(), n.DrainReason
		}
	}
	mb.addReports(all)
	for i, m := range coordinators {
		mb.addOneWayFault(&all[i], m)
	}
	if mb.isRemoved() {
		return all, classify(replica.ErrNotMember, ErrRemoved)
	}
	return all, r.Waiting()
}

// addOneWayFault adds what a leader sees of a coordinator with which connections succeed in only one direction. That node may be
// unable to report it.
func (mb *Member) addOneWayFault(n *NodeStatus, m replica.Member) {
	h, known := mb.liveness.of(n.Node)
	campaigns := m.Campaigned.Sub(h.since) >= livenessTimeout && time.Since(m.Campaigned) < 2*replica.ElectionTimeoutMax
	switch {
	case !known, n.Self, h.stopping:
	case !h.up && campaigns:
		n.WarningPhrases = append(n.WarningPhrases, phrase.New("node.unreachable", "address", n.Address))
		n.Warnings = phrase.Texts(n.WarningPhrases)
	case h.up && time.Since(h.connected) >= 2*livenessTimeout:
		n.Ready = false
		n.NotReadyPhrases = []*phrase.Phrase{phrase.New("node.cannot-connect", "n", uint32(mb.ID()))}
		n.NotReady = phrase.Texts(n.NotReadyPhrases)
	}
}

// nodesKnownToWorker lists the nodes that a worker knows: the coordinators and itself.
func (mb *Member) nodesKnownToWorker() (all []NodeStatus) {
	leader := mb.Leader()
	for _, m := range mb.members.Load().Members {
		all = append(all, NodeStatus{Node: m.Node, Role: m.Role, Address: m.Addr, Voter: true, Leader: m.Node == leader})
	}
	self := NodeStatus{Node: mb.ID(), Role: peer.Worker, Self: true}
	if since, reason := mb.node.Load().Draining(); since > 0 {
		self.Draining, self.DrainReason = since.Time(), reason
	}
	all = append(all, self)
	mb.addReports(all)
	return all
}

// addReports adds what the nodes report about themselves: this one, its followers, and the leader that it follows.
func (mb *Member) addReports(all []NodeStatus) {
	reports := mb.allReports()
	if leader, ok := mb.leaderReport(); ok {
		reports[mb.Leader()] = leader
	}
	for i := range all {
		n := &all[i]
		a, ok := reports[n.Node]
		if !ok {
			continue
		}
		core := cluster.CoreStatus{Reachable: a.Core.Reachable, Since: a.Core.Since, LastError: a.Core.LastError}
		n.Version, n.Operator, n.CertificateEnd, n.Warnings, n.Core = a.Version, a.Operator, a.CertificateEnd, a.Warnings, &core
		n.Activity, n.Stopping, n.WarningPhrases = a.Activity, a.Stopping, decodePhrases(a.WarningPhrases, a.Warnings)
		n.Standby, n.Idle = a.Standby, a.Idle
		n.Outlier = a.Outlier
		n.Host = a.Host
		if n.Up || n.Since.IsZero() { // the last report of a node that is down is out of date
			n.Ready, n.NotReady, n.Serving, n.Left, n.Pressure = a.Ready, a.NotReady, a.Serving, a.Left, a.Pressure
			n.NotReadyPhrases = decodePhrases(a.NotReadyPhrases, a.NotReady)
		}
	}
}

func (mb *Member) coordinatorStatus(m replica.Member, stats replica.Stats) NodeStatus {
	n := NodeStatus{Node: m.Node, Role: peer.Coordinator, Voter: m.Voter, Leader: m.Leader, Self: m.Self}
	n.Address, _ = mb.members.Load().addressOf(m.Node)
	if h, ok := mb.liveness.of(m.Node); ok {
		n.Up, n.Since = h.up, h.since
	}
	if stats.Leading && !m.Contact.IsZero() {
		n.Known, n.Applied = true, m.Matched
		n.Lag = stats.LastIndex - min(m.Matched, stats.LastIndex)
	}
	return n
}
