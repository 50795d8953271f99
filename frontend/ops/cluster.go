package ops

import (
	"context"
	"fmt"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/scaling/expansion"
	"netbank/frontend/ops/internal/api"
)

// Roles of a node.
const (
	RoleCoordinator = "coordinator"
	RoleWorker      = "worker"
)

// Bounds of requests to change the cluster.
const (
	// TokenUsesMax is how many nodes one join token can let in.
	TokenUsesMax = 100
	// TokenLifetimeDefault is how long a join token is valid by default.
	TokenLifetimeDefault = time.Hour
	// TokenLifetimeMax is the longest that a join token can be valid.
	TokenLifetimeMax = 7 * 24 * time.Hour
	// ChangeTimeout bounds a change of the cluster. A promotion waits for the node to catch up, which may take longer.
	// The call then answers that the outcome is unknown, and can be repeated.
	ChangeTimeout = 30 * time.Second
)

// Cluster is what the operator port needs of a node's cluster. Implementations are safe for concurrent use. The reading
// methods answer at once from what this node knows, with or without a leader. The changing methods return when ctx is
// done at the latest; the errors below say what is certain.
type Cluster interface {
	// Name returns the cluster's ID.
	Name() string
	// Nodes lists the members by number, including this node.
	Nodes() ([]ClusterNode, error)
	// NewToken creates a join token of one line. It is valid once its record has been committed. The token is a secret.
	NewToken(ctx context.Context, terms TokenTerms) (line string, err error)
	// RemoveNode removes a node for good; its number is never used again. Without force the call is refused if the
	// remaining coordinators would have no majority. It is idempotent.
	RemoveNode(ctx context.Context, node journal.NodeID, force bool, reason string) error
	// PromoteNode gives a coordinator its vote once its journal has caught up. It is idempotent.
	PromoteNode(ctx context.Context, node journal.NodeID, reason string) error
	// DrainNode drains or undrains a node. It returns once the order has been committed; the node then follows it.
	// operator is who asked. It is idempotent.
	DrainNode(ctx context.Context, node journal.NodeID, on bool, operator, reason string) error
	// Leader returns the leader and the address of its operator port; 0 and empty: not known.
	Leader() (journal.NodeID, string)
	// Authority describes the certificate authority of the nodes.
	Authority() ClusterAuthority
	// RotateAuthority begins to replace the certificate authority; the rotation continues in the background. It has no
	// effect while a rotation is under way.
	RotateAuthority(ctx context.Context, reason string) error
	// TransferLeadership makes node to the leader; 0 chooses the coordinator whose journal is most up to date.
	TransferLeadership(ctx context.Context, to journal.NodeID, reason string) error
}

// ClusterNode is one member, as known to the node that is asked.
type ClusterNode struct {
	Node    journal.NodeID
	Role    string // RoleCoordinator or RoleWorker
	Address string // of its port for other nodes, host:port
	// Operator is the URL of the node's operator port, such as https://10.0.0.2:9090; empty: not known.
	Operator string
	Voter    bool // has a vote in the journal
	Leader   bool // as far as the node that is asked knows
	Self     bool // is the node that is asked
	// Up says whether the node answers, and Since when that last changed. A zero Since means that this node cannot
	// know, because only the leader hears from all nodes; Up is then meaningless.
	Up    bool
	Since time.Time
	// Applied is the last journal entry that the node has applied, and Lag how many entries it is behind the leader.
	// They are valid only if Known is set. Only the leader knows them for other nodes; workers have no journal.
	Applied uint64
	Lag     uint64
	Known   bool
	// Version is the program's version, as in Config.Version; empty: not known.
	Version string
	// Old says that new features wait for this node's upgrade, and Refused that its version is too old for the cluster.
	Old, Refused bool
	// CertificateEnd is when the node's certificate expires; zero: not known, or there is none.
	CertificateEnd time.Time
	// Warnings says what operators must see to at the node: other certificates that expire soon, its disk and its clock.
	Warnings []string
	// RefusedSecret names the node's file with a secret that the core refuses.
	RefusedSecret string
	// Draining is when the node was drained, in the journal's time, and DrainReason why; zero: it is not drained.
	Draining    time.Time
	DrainReason string
	// Left counts what a drained node still has: connections of customers and partners, and payments inside the core.
	// nil: the node is not drained, the number is not known, or balancers may not have noticed yet.
	Left *int64
	// Core is the node's own connection to the core; nil: not known.
	Core *CoreStatus
	Load *expansion.Pressure // nil: not known
	// NotReady lists why customers should not be sent to the node, as in its own /readyz. Ready means that the list is
	// known and empty.
	Ready    bool
	NotReady []string
	// Serving says that the node has answered a customer's request; false: it has not, or that is not known.
	Serving bool
	// Standby is the state of a standby worker; empty: the node is none, or that is not known.
	Standby string
	// These are parallel to NotReady and Warnings; nil: those are shown untranslated.
	NotReadyPhrases, WarningPhrases []*phrase.Phrase
	// Stopping says that the node is being stopped in order, or has been. It may still count as up.
	Stopping bool
	// Host is the name of the node's machine or pod; empty: not known.
	Host string
}

// States of a standby worker.
const (
	StandbyIdle   = api.StandbyIdle // the target does not need it, so it is not ready
	StandbyActive = "active"
	StandbyDown   = "down"
)

// Steps of a rotation of the certificate authority, as in ClusterAuthority.Rotation.
const (
	RotationTrust = "trust" // nodes learn to trust the new authority in addition to the old one
	RotationRenew = "renew" // nodes get certificates from the new authority
)

// ClusterAuthority is the certificate authority of the nodes.
type ClusterAuthority struct {
	Fingerprint string    // SHA-256 of the certificate of the one that issues, in hexadecimal digits; empty: not known
	End         time.Time // of its certificate; zero: not known
	Rotation    string    // RotationTrust or RotationRenew while another one takes its place; empty: none does
	// Waiting lists the nodes that have not completed the present step. It is valid only if Known is set, which is so
	// on the leader.
	Waiting []journal.NodeID
	Known   bool
}

// TokenTerms says what kind of join token to make.
type TokenTerms struct {
	Role     string        // RoleCoordinator or RoleWorker
	Uses     int           // 1 to TokenUsesMax
	Lifetime time.Duration // 1 s to TokenLifetimeMax
	Reason   string
}

// Errors of a Cluster. Wrap them with what happened and what to do: the operator reads the whole text. Any other error
// is reported as a failure of this node.
var (
	// ErrUnknownNode means that the cluster has no member with that number. Nothing was changed.
	ErrUnknownNode = fmt.Errorf("ops: %w", phrase.Error("error.unknown-node"))
	// ErrNotAllowed means that the change was refused, for example because the majority would be lost. Nothing was
	// changed.
	ErrNotAllowed = fmt.Errorf("ops: %w", phrase.Error("error.not-allowed"))
	// ErrOutcomeUnknown means that the change may have been made or may still be made. The caller can look, or repeat
	// it.
	ErrOutcomeUnknown = fmt.Errorf("ops: %w", phrase.Error("error.outcome-unknown"))
	// ErrAlone is the answer of a node that does not belong to a cluster.
	ErrAlone = fmt.Errorf("ops: %w", phrase.Error("error.alone"))
)

// NotLeader is the error of a change that only the leader can make. Nothing was changed.
type NotLeader struct {
	Leader   journal.NodeID // 0: no leader is known
	Operator string         // the leader's operator's port; empty: not known
}

func (e *NotLeader) Error() string { return "ops: " + e.Explain().String() }

// Explain implements phrase.Explainer.
func (e *NotLeader) Explain() *phrase.Phrase {
	switch {
	case e.Leader == 0:
		return phrase.New("error.no-leader-now")
	case e.Operator == "":
		return phrase.New("error.not-leader", "node", phrase.New("node", "n", e.Leader))
	}
	return phrase.New("error.not-leader", "node", phrase.New("node-at", "n", e.Leader, "address", e.Operator))
}

func (e *NotLeader) remedy() *phrase.Phrase {
	switch {
	case e.Operator != "":
		return phrase.New("remedy.ask-at", "address", e.Operator)
	case e.Leader != 0:
		return phrase.New("remedy.ask-node", "n", e.Leader)
	}
	return phrase.New("remedy.leaderless")
}
