package ops

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/scaling/expansion"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
	"netbank/internal/health"
)

// Thresholds for warnings on the cluster page.
const (
	// CertificateWarnFor is how long before the end of a node's certificate there is a warning. Nodes renew their
	// certificates when a third of the 30 days is left.
	CertificateWarnFor = 5 * 24 * time.Hour
	// AuthorityWarnFor is how long before the end of the certificate authority there is a warning. All node
	// certificates expire with it.
	AuthorityWarnFor = 90 * 24 * time.Hour
)

type nodesAnswer struct {
	nodes []ClusterNode
	err   error
}

// membersNow lists the cluster as this node knows it. A node that runs alone is a cluster of one. ok is false if the
// node does not answer in time.
func (p *port) membersNow(now Readiness) (m Members, ok bool) {
	if p.Cluster == nil {
		return p.alone(now)
	}
	answer, _, ok := p.nodes.call(func() nodesAnswer {
		nodes, err := p.Cluster.Nodes()
		return nodesAnswer{nodes, err}
	})
	if !ok {
		return Members{}, false
	}
	nodes := slices.Clone(answer.nodes)
	for i := range nodes {
		if nodes[i].Self {
			setReadiness(&nodes[i], now)
		}
	}
	m = assess(nodes, time.Now())
	if answer.err != nil { // the advice is for members; the error says what to do
		setVerdict(&m, false, phrase.New("quorum.no-members", "error", explainError(answer.err)))
		m.Advice = []Advice{}
	}
	p.addMissing(&m)
	m.Cluster = p.Cluster.Name()
	addAuthority(&m, p.Cluster.Authority(), time.Now())
	return m, true
}

// setReadiness fills in what this node's own checks have found.
func setReadiness(self *ClusterNode, r Readiness) {
	self.Ready, self.NotReady = r.Ready, nil
	for _, c := range r.Checks {
		if !c.OK {
			self.NotReady = append(self.NotReady, c.Problem())
		}
	}
}

func setVerdict(m *Members, well bool, verdict *phrase.Phrase) {
	m.Well, m.VerdictPhrase, m.Verdict = well, verdict, verdict.Text
}

// addAdvice adds advice, with a command that may help.
func addAdvice(m *Members, advice *phrase.Phrase, command string) {
	m.Advice = append(m.Advice, Advice{Text: advice.Text, Command: command, Phrase: advice})
}

func (p *port) alone(now Readiness) (Members, bool) {
	s, _, ok := p.statuses.call(func() nodeStatus { return p.statusOf(p.Bank.Status()) })
	if !ok {
		return Members{}, false
	}
	n := ClusterNode{
		Node: journal.NodeID(s.Node), Role: RoleCoordinator, Voter: true, Leader: s.Role == "leader", Self: true, Up: true, Since: p.opened,
		Applied: s.Applied, Known: true, Version: p.Version,
	}
	if p.Levers != nil { // the mean of all nodes is this one's
		if _, f := p.Levers.Watch(); f != nil && f.Nodes > 0 {
			n.Load = &expansion.Pressure{SignIn: f.Busy[expansion.SignIn], Processor: f.Busy[expansion.Processor], Connections: f.Busy[expansion.Connections]}
		}
	}
	setReadiness(&n, now)
	m := assess([]ClusterNode{n}, time.Now())
	m.Alone = true
	if m.Well {
		setVerdict(&m, true, phrase.New("quorum.alone"))
	}
	addAdvice(&m, phrase.New("advice.alone"),
		`netbank cluster token --role coordinator --uses 2 --out coordinators.token --reason "to survive the loss of a node"`)
	return m, true
}

// assess judges the cluster by what a node knows, and says what to do.
func assess(nodes []ClusterNode, now time.Time) Members {
	m := Members{VotersUp: -1, Advice: []Advice{}, Nodes: []Node{}}
	nodes = slices.SortedFunc(slices.Values(nodes), func(a, b ClusterNode) int { return cmp.Compare(a.Node, b.Node) })
	leading, up := false, 0
	for _, n := range nodes {
		line := nodeOf(n)
		m.Nodes = append(m.Nodes, line)
		if n.Self {
			m.Self = line.Node
			leading = n.Leader
		}
		if n.Leader {
			m.Leader = line.Node
		}
		if n.Voter {
			m.Voters++
			if line.State == NodeUp {
				up++
			}
		}
	}
	m.Majority = m.Voters/2 + 1
	if leading {
		m.VotersUp = up
	}
	judgeQuorum(&m)
	adviseCore(&m, nodes)
	for i, n := range m.Nodes {
		advise(&m, n, nodes[i], now)
	}
	adviseVersions(&m)
	return m
}

func nodeOf(n ClusterNode) Node {
	line := Node{
		Node: uint32(n.Node), Role: n.Role, Address: n.Address, Operator: n.Operator, Voter: n.Voter, Leader: n.Leader, Self: n.Self,
		State: NodeUnknown, Version: n.Version, Old: n.Old, Refused: n.Refused, Core: n.Core, Ready: n.Ready, Serving: n.Serving, NotReady: append([]string{}, n.NotReady...),
		Since: utcOrNil(n.Since), Draining: utcOrNil(n.Draining), CertificateEnd: utcOrNil(n.CertificateEnd), Standby: n.Standby, Load: n.Load,
		Stopping: n.Stopping, Host: n.Host,
	}
	switch {
	case n.Self:
		line.State = NodeUp
	case n.Since.IsZero():
	case n.Up:
		line.State = NodeUp
	default:
		line.State = NodeDown
	}
	if n.Known {
		line.Applied, line.Lag = &n.Applied, &n.Lag
	}
	if line.Draining != nil {
		line.DrainReason, line.Left = n.DrainReason, n.Left
	}
	return line
}

// judgeQuorum sets the verdict on the journal, in one sentence.
func judgeQuorum(m *Members) {
	switch {
	case m.Leader == 0:
		setVerdict(m, false, phrase.New("quorum.no-leader", "majority", m.Majority, "voters", m.Voters))
		addAdvice(m, phrase.New("advice.start-coordinators"), "")
		return
	case m.VotersUp < 0:
		ask := phrase.New("quorum.ask-leader", "n", m.Leader)
		self := slices.IndexFunc(m.Nodes, func(n Node) bool { return n.Self })
		for _, n := range m.Nodes {
			switch {
			case !n.Leader || n.Operator == "":
			case self >= 0 && n.Operator == m.Nodes[self].Operator: // a loopback address, which leads to this node from here
				ask = phrase.New("quorum.ask-leader-there", "n", m.Leader)
			default:
				ask = phrase.New("quorum.ask-leader-at", "n", m.Leader, "address", n.Operator)
			}
		}
		setVerdict(m, true, ask)
		return
	}
	spare := m.VotersUp - m.Majority
	switch {
	case spare < 0:
		setVerdict(m, false, phrase.New("quorum.too-few", "up", m.VotersUp, "voters", m.Voters, "majority", m.Majority))
	case spare == 0 && m.Voters > 1:
		setVerdict(m, false, phrase.New("quorum.no-spare", "up", m.VotersUp, "voters", m.Voters))
	case m.Voters == 1:
		setVerdict(m, true, phrase.New("quorum.one"))
	default:
		setVerdict(m, true, phrase.New("quorum.spare", "up", m.VotersUp, "voters", m.Voters, "spare", spare))
	}
	if m.Voters%2 == 0 {
		addAdvice(m, phrase.New("advice.even", "voters", m.Voters, "fewer", m.Voters-1),
			`netbank cluster token --role coordinator --out coordinator.token --reason "an odd number of votes"`)
	}
}

// adviseCore says which nodes cannot reach the core. If none can, the core is to blame and not their networks.
func adviseCore(m *Members, nodes []ClusterNode) {
	var cut sentences
	others := false // that can reach it, or may be able to
	for i, n := range m.Nodes {
		switch {
		case n.State == NodeDown:
		case nodes[i].RefusedSecret != "":
			refused := phrase.New("node.secret-refused", "service", phrase.Word("node.secret-refused", "core"), "file", nodes[i].RefusedSecret)
			addAdvice(m, phrase.New(health.KeyNodeWarns, "n", n.Node, "text", refused), "")
			others = true
		case n.Core == nil || n.Core.Reachable:
			others = true
		default:
			cut = append(cut, phrase.New("advice.node-cut-off", "n", n.Node, "time", n.Core.Since, "error", phrase.Untranslated(n.Core.LastError)))
		}
	}
	if len(cut) > 1 && !others {
		cut = sentences{phrase.New("advice.all-cut-off")}
	}
	for _, advice := range cut {
		addAdvice(m, advice, "")
	}
}

// advise adds advice about one node.
func advise(m *Members, line Node, n ClusterNode, now time.Time) {
	switch {
	case n.Refused:
		addAdvice(m, phrase.New("advice.worker-old", "n", n.Node), "")
	case line.State == NodeDown && n.Role == RoleCoordinator:
		addAdvice(m, phrase.New("advice.coordinator-down", "n", n.Node, "time", n.Since),
			fmt.Sprintf(`netbank cluster remove %d --reason "disk failed"`, line.Node))
	case n.Standby == StandbyDown:
		addAdvice(m, phrase.New("advice.standby-down", "n", n.Node, "time", n.Since), "")
	case line.State == NodeDown:
		addAdvice(m, phrase.New("advice.worker-down", "n", n.Node, "time", n.Since), "")
	case line.State == NodeUp && n.Role == RoleCoordinator && !n.Voter:
		addAdvice(m, phrase.New("advice.no-vote", "n", n.Node), fmt.Sprintf(`netbank cluster promote %d --reason "it has caught up"`, line.Node))
	}
	if n.Known && n.Lag > LagWarnEntries && line.State == NodeUp {
		addAdvice(m, phrase.New("advice.lag", "n", n.Node, "entries", money.Grouped(int64(n.Lag))), "")
	}
	if end := n.CertificateEnd; !end.IsZero() && end.Sub(now) < CertificateWarnFor {
		key := "advice.certificate-expires"
		if end.Before(now) {
			key = "advice.certificate-expired"
		}
		addAdvice(m, phrase.New(key, "n", n.Node, "time", end), "")
	}
	if !n.Self { // its own status says it already
		for _, text := range phrase.Or(n.WarningPhrases, n.Warnings) {
			addAdvice(m, phrase.New(health.KeyNodeWarns, "n", n.Node, "text", text), "")
		}
	}
	if !n.Draining.IsZero() {
		addAdvice(m, phrase.New("advice.node-drained", "n", n.Node, "time", n.Draining, "reason", strings.TrimSuffix(n.DrainReason, ".")),
			fmt.Sprintf(`netbank node undrain %d --reason "maintenance done"`, line.Node))
	} else if len(n.NotReady) > 0 && !n.Self {
		addAdvice(m, phrase.New(health.KeyNodeNotReady, "n", n.Node, "text", phrase.Join("join.clauses", phrase.Or(n.NotReadyPhrases, n.NotReady)...)), "")
	}
}

// addAuthority adds the certificate authority, and the progress of its rotation.
func addAuthority(m *Members, a ClusterAuthority, now time.Time) {
	if a.Fingerprint == "" {
		return
	}
	m.Authority = &Authority{Fingerprint: a.Fingerprint, End: utcOrNil(a.End), Rotation: a.Rotation}
	for _, n := range a.Waiting {
		m.Authority.Waiting = append(m.Authority.Waiting, uint32(n))
	}
	var step *phrase.Phrase
	switch a.Rotation {
	case RotationTrust:
		step = phrase.New("advice.rotation-trust")
	case RotationRenew:
		step = phrase.New("advice.rotation-renew")
	default:
		if !a.End.IsZero() && a.End.Sub(now) < AuthorityWarnFor {
			addAdvice(m, phrase.New("advice.authority-expires", "time", a.End), `netbank cluster rotate-authority --reason "the old one expires"`)
		}
		return
	}
	switch {
	case len(a.Waiting) > 0:
		addAdvice(m, phrase.New("advice.rotation-waits", "step", step, "nodes", api.NodesOf(m.Authority.Waiting)), "")
	case a.Known:
		addAdvice(m, phrase.New("advice.rotation-done", "step", step), "")
	default:
		addAdvice(m, phrase.New("advice.rotation", "step", step), "")
	}
}

// stamp writes a time for the audit log, whose records programs read. Flags take this form too.
func stamp(at time.Time) string { return at.UTC().Format(time.DateTime) + " UTC" }

func adviseVersions(m *Members) {
	var (
		versions []string
		old      []uint32
	)
	for _, n := range m.Nodes {
		if n.Old {
			old = append(old, n.Node)
		}
		if n.Version != "" && !slices.Contains(versions, n.Version) {
			versions = append(versions, n.Version)
		}
	}
	if len(old) > 0 {
		addAdvice(m, phrase.New("advice.upgrade", "nodes", api.NodesOf(old)), "")
	}
	if len(versions) > 1 {
		addAdvice(m, phrase.New("advice.versions", "n", len(versions), "versions", strings.Join(versions, "; ")), "")
	}
}
