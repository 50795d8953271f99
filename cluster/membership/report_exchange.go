package membership

import (
	"slices"
	"time"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/expiry"
	"netbank/cluster/journal"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/verdict"
	"netbank/internal/outlier"
)

// LocalStatus is what a node reports about itself besides its membership.
type LocalStatus struct {
	Version  string
	Operator string // URL of its operator port
	Host     string // name of its machine or pod
	// Customers and Partners are the addresses of its listeners. One without a specific host is not reported.
	Customers, Partners string
	NotReady            []string // why customers should not be sent here; empty: the node is ready
	Warnings            []string // what needs an operator's attention
	Serving             bool     // it has answered a customer's request
	Left                *int64   // connections and payments that a drained node still has; nil: not drained, or not known
	Standby, Idle       bool     // it is a standby worker; it is not needed now, and so not ready, whatever NotReady says

	NotReadyPhrases, WarningPhrases []*phrase.Phrase // one for each text of NotReady and Warnings, or none

	Pressure *expansion.Pressure // its load; nil: not known yet
	Activity *verdict.NodeReport // what has come to its listeners
	Expiring []expiry.Item       // what ends soon; while the node leads, in the whole cluster

	Outlier map[outlier.Cause]outlier.Report // how it fares with what it needs in order to serve

	// The following are reported only while the node leads.
	CoreSilent bool                    // the core does not answer the calls that it gets
	Checksums  map[string]uint32       // of the settings that must be the same on all nodes, by name
	Verdict    *verdict.Report         // on the whole cluster; nil: none has been made yet
	Capacity   *capacity.Report        // plans, grants and the load; nil: the same
	Standbys   map[journal.NodeID]bool // which standby workers are to be active; one that is missing stays as it is

	PassedOver map[journal.NodeID]outlier.Cause // the nodes that are not to be ready, and why
}

// LeaderReport is what the leader has last reported to this follower.
type LeaderReport struct {
	Operator   string // URL of its operator port
	Ready      bool
	CoreShut   bool // no node can reach the core
	CoreSilent bool // see LocalStatus
	Checksums  map[string]uint32
	Verdict    *verdict.Report
	Capacity   *capacity.Report
	Standbys   map[journal.NodeID]bool
	PassedOver map[journal.NodeID]outlier.Cause
}

// FollowerReport is what a follower has last reported to this leader; see LocalStatus.
type FollowerReport struct {
	Ready, Serving                bool
	Customers, Partners, Operator string
	Pressure                      *expansion.Pressure
}

// updateReport encodes this node's report, and stores it if it has changed.
func (mb *Member) updateReport(localStatus func(*cluster.Status) LocalStatus) {
	n := mb.node.Load()
	status := n.Status()
	local := localStatus(&status)
	credentials, stored := mb.port.Identity(), mb.stored.Load()
	a := report{
		Version: local.Version, Operator: local.Operator, Host: local.Host, CertificateEnd: credentials.NotAfter().UTC(),
		Core:      coreStatus{Reachable: status.Core.Reachable, Since: status.Core.Since.UTC(), LastError: status.Core.LastError},
		Authority: stored.Authority().String(), Keys: mb.key.IDs(), Memory: mb.config.DataDir == "", Stopping: mb.stopping.Load(),
		Pressure: local.Pressure, Serving: local.Serving && !local.Idle, Customers: reachableAddr(local.Customers), Partners: reachableAddr(local.Partners),
		Ready: len(local.NotReady) == 0 && !local.Idle, Standby: local.Standby, Idle: local.Idle,
		Expiring: local.Expiring, DiskFull: status.Replica.DiskNearlyFull(),
		Left: local.Left, Warnings: local.Warnings, Activity: local.Activity, Outlier: local.Outlier,
		NotReadyPhrases: encodePhrases(local.NotReadyPhrases), WarningPhrases: encodePhrases(local.WarningPhrases),
	}
	for _, f := range stored.Fingerprints() {
		a.Trusts = append(a.Trusts, f.String())
	}
	a.Seals, _ = mb.sealedBy.Load().(string)
	for _, why := range local.NotReady {
		a.NotReady = append(a.NotReady, sanitize(why))
	}
	if n.Leading() {
		a.Led = mb.leaderState(n.Membership(), &status, &local)
	}
	text, err := a.encode()
	if err != nil {
		mb.logger.Error("this node's status report cannot be encoded", "error", err)
		return
	}
	if old := mb.encoded.Load(); old == nil || !slices.Equal(*old, text) {
		mb.encoded.Store(&text)
	}
}

func (mb *Member) leaderState(m *journal.Membership, s *cluster.Status, local *LocalStatus) *leaderState {
	certificates, err := mb.certificates(m)
	issuer := m.Authority(m.Issuer)
	if err != nil || issuer == nil {
		return nil
	}
	return &leaderState{
		Authorities: certificates, Issuer: peer.Fingerprint(issuer.Fingerprint).String(), Verdict: local.Verdict, Capacity: local.Capacity,
		Coordinators: mb.members.Load().updatedBy(m).coordinators(0), CoreShut: s.CoreShut, CoreSilent: local.CoreSilent, Checksums: local.Checksums,
		Operators: true, Standbys: local.Standbys, PassedOver: local.PassedOver, Journal: journal.VersionNewest,
	}
}

// ownReport returns this node's report: cluster.Config.About.
func (mb *Member) ownReport() []byte {
	if text := mb.encoded.Load(); text != nil {
		return *text
	}
	return nil
}

// leaderReport returns the report of the leader that this node follows.
func (mb *Member) leaderReport() (report, bool) {
	text := mb.node.Load().LeaderSays()
	if text == nil {
		return report{}, false
	}
	a, err := decodeReport(text)
	return a, err == nil
}

// followerReports returns the reports of the nodes that follow this leader.
func (mb *Member) followerReports() map[journal.NodeID]report {
	all := make(map[journal.NodeID]report)
	for _, f := range mb.node.Load().Followers() {
		if f.About == nil {
			continue
		}
		if a, err := decodeReport(f.About); err == nil {
			all[f.Node] = a
		}
	}
	return all
}

// allReports returns the followers' reports and this node's own.
func (mb *Member) allReports() map[journal.NodeID]report {
	reports := mb.followerReports()
	if own, err := decodeReport(mb.ownReport()); err == nil {
		reports[mb.ID()] = own
	}
	return reports
}

// LeaderReport returns the report of the leader that this node follows, or the zero value if there is none.
func (mb *Member) LeaderReport() LeaderReport {
	a, _ := mb.leaderReport()
	r := LeaderReport{Operator: a.Operator, Ready: a.Ready}
	if l := a.Led; l != nil {
		r.CoreShut, r.CoreSilent, r.Checksums, r.Verdict = l.CoreShut, l.CoreSilent, l.Checksums, l.Verdict
		r.Capacity, r.Standbys = l.Capacity, l.Standbys
		r.PassedOver = l.PassedOver
	}
	return r
}

// FollowerReports returns the reports of the nodes that follow this leader, including those that are down now.
func (mb *Member) FollowerReports() map[journal.NodeID]FollowerReport {
	all := make(map[journal.NodeID]FollowerReport)
	for node, a := range mb.followerReports() {
		all[node] = FollowerReport{Ready: a.Ready, Serving: a.Serving, Customers: a.Customers, Partners: a.Partners, Operator: a.Operator, Pressure: a.Pressure}
	}
	return all
}

// liveReports returns the reports of this leader's followers that are members and up. The others' would never change.
func (mb *Member) liveReports() map[journal.NodeID]report {
	m, reports := mb.node.Load().Membership(), mb.followerReports()
	for id := range reports {
		if h, known := mb.liveness.of(id); known && !h.up || m.Node(id) == nil || !m.Node(id).Member() {
			delete(reports, id)
		}
	}
	return reports
}

// Expiring returns what ends soon according to this node's leader, or to its followers if it leads.
func (mb *Member) Expiring() (all []expiry.Item) {
	if !mb.node.Load().Leading() {
		leader, _ := mb.leaderReport()
		return leader.Expiring
	}
	for _, a := range mb.liveReports() {
		all = append(all, a.Expiring...)
	}
	return expiry.Merge(all)
}

// FullDisks lists this leader's followers that have no room for imports.
func (mb *Member) FullDisks() (nodes []journal.NodeID) {
	for id, a := range mb.liveReports() {
		if a.DiskFull {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

// CertificateEnd returns when the certificate expires that this node shows to the others.
func (mb *Member) CertificateEnd() time.Time { return mb.port.Identity().NotAfter() }

// MissingKey lists the members that have not reported to this leader that they have a key-encryption key.
func (mb *Member) MissingKey(id string) []journal.NodeID {
	return lagging(mb.node.Load().Membership(), mb.allReports(), func(a report) bool { return slices.Contains(a.Keys, id) })
}

// NotSealingWith lists the members that have not reported to this leader that they seal under a key-encryption key.
func (mb *Member) NotSealingWith(id string) []journal.NodeID {
	return lagging(mb.node.Load().Membership(), mb.allReports(), func(a report) bool { return a.Seals == id })
}

// lagging lists the members that have sent no report, or one of which done is false.
func lagging(m *journal.Membership, reports map[journal.NodeID]report, done func(report) bool) (late []journal.NodeID) {
	for _, n := range m.Nodes {
		if a, ok := reports[n.ID]; n.Member() && (!ok || !done(a)) {
			late = append(late, n.ID)
		}
	}
	return late
}

// UnusedWorkers lists the workers that are ready, as far as this leader knows, and have answered no customer yet.
func (mb *Member) UnusedWorkers() (nodes []journal.NodeID) {
	m := mb.node.Load().Membership()
	reports := mb.allReports()
	for i := range m.Nodes {
		w := &m.Nodes[i]
		if a := reports[w.ID]; w.Member() && w.Role == journal.RoleWorker && a.Ready && !a.Serving {
			if h, ok := mb.liveness.of(w.ID); !ok || h.up {
				nodes = append(nodes, w.ID)
			}
		}
	}
	return nodes
}
