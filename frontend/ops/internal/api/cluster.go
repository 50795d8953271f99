package api

import (
	"time"

	"netbank/cluster/phrase"
	"netbank/cluster/scaling/expansion"
)

// States of a node, as Node.State.
const (
	NodeUp      = "up"
	NodeDown    = "down"
	NodeUnknown = "unknown" // only the leader hears from all
)

// Members is the answer of GET /api/v1/cluster: the cluster as known to the node that is asked.
type Members struct {
	Cluster  string `json:"cluster,omitempty"` // its id
	Alone    bool   `json:"alone"`             // this node runs without others
	Self     uint32 `json:"self"`              // the node that is asked
	Leader   uint32 `json:"leader"`            // 0: no leader is known
	Well     bool   `json:"well"`
	Verdict  string `json:"verdict"` // in one sentence
	Voters   int    `json:"voters"`
	Majority int    `json:"majority"` // voters that must answer
	// VotersUp counts the voters that answer. Only the leader knows it; -1 elsewhere.
	VotersUp int `json:"votersUp"`
	// Authority is missing on a node that does not know it.
	Authority *Authority `json:"authority,omitempty"`
	Advice    []Advice   `json:"advice"`
	Nodes     []Node     `json:"nodes"`
	Missing   []Missing  `json:"missing,omitempty"` // only while there is no leader

	VerdictPhrase *phrase.Phrase `json:"verdictPhrase,omitempty"`
}

// Authority is the certificate authority of the nodes.
type Authority struct {
	Fingerprint string     `json:"fingerprint"` // SHA-256 of its certificate
	End         *time.Time `json:"end,omitempty"`
	Rotation    string     `json:"rotation,omitempty"` // trust or renew, while another one takes its place
	Waiting     []uint32   `json:"waiting,omitempty"`  // nodes that have not done that; the leader alone knows
}

// Advice is something that needs attention.
type Advice struct {
	Text    string `json:"text"`
	Command string `json:"command,omitempty"` // what may help, as it can be run where the environment says how to reach the port

	Phrase *phrase.Phrase `json:"phrase,omitempty"` // of Text
}

// Node is one member.
type Node struct {
	Node           uint32      `json:"node"`
	Role           string      `json:"role"` // coordinator or worker
	Address        string      `json:"address,omitempty"`
	Operator       string      `json:"operator,omitempty"`
	Voter          bool        `json:"voter"`
	Leader         bool        `json:"leader"`
	Self           bool        `json:"self"`
	State          string      `json:"state"` // up, down or unknown
	Since          *time.Time  `json:"since,omitempty"`
	Applied        *uint64     `json:"applied,omitempty"`
	Lag            *uint64     `json:"lag,omitempty"`
	Version        string      `json:"version,omitempty"`
	Old            bool        `json:"old,omitempty"`     // new features wait for its upgrade
	Refused        bool        `json:"refused,omitempty"` // it is too old for this cluster
	CertificateEnd *time.Time  `json:"certificateEnd,omitempty"`
	Core           *CoreStatus `json:"core,omitempty"`     // its own connection to the core
	Draining       *time.Time  `json:"draining,omitempty"` // since when no customers are to be sent there
	DrainReason    string      `json:"drainReason,omitempty"`
	Left           *int64      `json:"left,omitempty"`     // of a drained node: connections and payments; missing: not known, or balancers may not have noticed yet
	Ready          bool        `json:"ready"`              // false with an empty notReady: idle, or not known
	NotReady       []string    `json:"notReady"`           // why customers should not be sent there
	Serving        bool        `json:"serving"`            // it has answered a request; false: it has not, or that is not known
	Standby        string      `json:"standby,omitempty"`  // of a standby worker: idle, active or down
	Stopping       bool        `json:"stopping,omitempty"` // it is being stopped in order, or has been
	Host           string      `json:"host,omitempty"`     // name of its machine or pod

	Load *expansion.Pressure `json:"load,omitempty"` // missing: not known
}

// StandbyIdle is the state of a standby worker that the target does not need.
const StandbyIdle = "idle"

// NodesOf lists nodes for use in a sentence.
func NodesOf(all []uint32) *phrase.Phrase {
	names := make([]*phrase.Phrase, len(all))
	for i, n := range all {
		names[i] = phrase.New("node", "n", n)
	}
	return phrase.Join("join.items", names...)
}

// Without counts the other nodes that could take a node's customers, and those that could take its leadership.
func Without(m *Members, node uint32) (serve, lead int) {
	for _, other := range m.Nodes {
		if other.Node == node || other.State == NodeDown {
			continue
		}
		if other.Draining != nil || other.Standby == StandbyIdle {
			continue
		}
		if len(other.NotReady) == 0 {
			serve++
		}
		if other.Voter {
			lead++
		}
	}
	return serve, lead
}

// QuorumRisk says why the other coordinators may have no quorum if a node is stopped, or returns nil. A sole coordinator has no
// others that it could wait for, so it is not at risk.
func (m *Members) QuorumRisk(node uint32) *phrase.Phrase {
	needed := false
	others := 0
	for _, n := range m.Nodes {
		lags := n.Lag != nil && *n.Lag > LagWarnEntries
		switch {
		case !n.Voter, n.State == NodeDown:
		case n.Node == node:
			needed = m.Voters > 1
		case n.State == NodeUp && !n.Stopping && !lags:
			others++
		}
	}
	switch {
	case !needed:
		return nil
	case m.VotersUp < 0:
		return phrase.New("effect.quorum-unknown", "n", node)
	case others < m.Majority:
		return phrase.New("effect.quorum-lost", "n", node, "others", others, "voters", m.Voters, "majority", m.Majority)
	}
	return nil
}

// Missing is a coordinator with a vote that does not answer while there is no leader.
type Missing struct {
	Node    uint32 `json:"node"`
	Address string `json:"address"` // of its port for other nodes
}

// TokenRequest is the body of POST /api/v1/cluster/tokens.
type TokenRequest struct {
	Role            string `json:"role"`            // worker or coordinator
	Uses            int    `json:"uses"`            // missing: 1
	LifetimeSeconds int64  `json:"lifetimeSeconds"` // missing: an hour
	Reason          string `json:"reason"`
}

// NodeRequest is the body of the actions on a node.
type NodeRequest struct {
	Force  bool   `json:"force,omitempty"` // of remove and drain: even if payments stop
	Reason string `json:"reason"`
}

// LeadRequest is the body of POST /api/v1/cluster/lead.
type LeadRequest struct {
	Node   uint32 `json:"node,omitempty"` // 0: the best
	Reason string `json:"reason"`
}

// RotateRequest is the body of POST /api/v1/cluster/authority/rotate.
type RotateRequest struct {
	Reason string `json:"reason"`
}
