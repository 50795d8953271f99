package membership

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/cluster/replica"
)

// commitTimeout is how long a change of the members may take to commit.
const commitTimeout = 8 * time.Second

// Config says how a node becomes a member. Errors name its fields by the flags of `netbank serve`.
type Config struct {
	Cluster string // the cluster's ID (--cluster)
	// Role is "coordinator" or "worker" (--role); empty: that of the stored identity or the join token, else coordinator.
	Role string
	// DataDir holds the node's identity (--data-dir). Only a worker may have none; it then joins at each start.
	DataDir       string
	PeerAddr      string // on which a coordinator listens for other nodes (--peer-addr)
	PeerAdvertise string // host:port at which they reach it (--peer-advertise)
	// Founders are the sorted, distinct addresses of the first coordinators (--join); empty: the node joins, or
	// bootstraps a cluster of one. A founder's number is its position in this list, from 1.
	Founders []string
	// JoinToken reads the join token (--join-token-file). It is called only if the node must join; nil: there is none.
	JoinToken func() (string, error)
	// JoinByKey (--join-by-key) makes a coordinator admit workers that prove Key. With the Role "worker", the node joins
	// in that way, at Coordinators (--join), and ignores JoinToken.
	JoinByKey    bool
	Coordinators []string
	// BeforeJoin is called when Open has found nothing wrong on this machine, and is about to wait for coordinators. It may be nil.
	BeforeJoin func()
	// Key is the key-encryption key. It seals the identity, and the first certificate authority is derived from it.
	Key *kek.Key
	// CheckKey returns an error if the secrets in the node's journal are sealed under another key than Key. The first
	// certificate authority is recorded only after it has passed. It is required.
	CheckKey func(*cluster.Node) error
	// WorkerExpiry is how long any worker may be down before it is removed; zero: 72 hours, or 15 minutes for a worker
	// without a data directory.
	WorkerExpiry time.Duration
	Network      peer.Network // nil: TCP

	Registerer prometheus.Registerer
	Logger     *slog.Logger // required
}

// Member is this node's membership in its cluster: its identity, its listener for other nodes, the list of members, and
// the leader's tasks. Apart from ID and Close, its methods may be called only after OpenNode; they are then safe for
// concurrent use.
type Member struct {
	config *Config
	key    *kek.Key
	logger *slog.Logger

	role     peer.Role // never changes
	port     *peer.Port
	members  atomic.Pointer[memberList]
	stored   atomic.Pointer[peer.Identity] // what the next start would begin with
	encoded  atomic.Pointer[[]byte]        // this node's status report; nil: none yet
	node     atomic.Pointer[cluster.Node]  // nil until the journal is open
	lookups  chan struct{}                 // bounds the lookups of unknown join tokens
	current  atomic.Bool                   // the last of them caught up with the leader
	removed  atomic.Bool                   // another node has refused this one because it is no longer a member
	sealedBy atomic.Value                  // ID of the key-encryption key of the stored identity; nil: not known
	stopping atomic.Bool

	raftPeers sync.Map // the coordinators that have told admitToRaft a version that it admits, as journal.NodeID

	writing  sync.Mutex // guards id
	id       *identity
	liveness liveness
	renewed  time.Time // when this worker last asked for a certificate from the issuing authority; owned by watchLeader
}

// Open determines this node's identity, which may mean bootstrapping or joining a cluster, and opens its listener for
// other nodes. While no coordinator answers a request to join, it waits until ctx is done.
func Open(ctx context.Context, c Config) (*Member, error) {
	if c.BeforeJoin == nil {
		c.BeforeJoin = func() {}
	}
	mb := &Member{config: &c, key: c.Key, logger: c.Logger, lookups: make(chan struct{}, tokenLookupsMax)}
	if err := mb.identify(ctx); err != nil {
		return nil, err
	}
	mb.role = mb.id.credentials.Subject().Role
	mb.members.Store(mb.id.List)
	mb.stored.Store(mb.id.credentials)
	if err := mb.refuseCopy(ctx); err != nil {
		return nil, err
	}
	var err error
	addr := c.PeerAddr
	if mb.Worker() {
		addr = ""
	}
	mb.port, err = peer.Listen(addr, peer.Config{
		Network:   mb.config.Network,
		Identity:  mb.id.credentials,
		Admitted:  func(who peer.Peer) error { return mb.members.Load().admitted(who) },
		AddressOf: func(node journal.NodeID) (string, error) { return mb.members.Load().addressOf(node) },
		Stream:    mb.serveStream, Token: mb.lookupToken, TokensCurrent: mb.current.Load, Enrol: mb.enrol, ByKey: mb.keyAdmission(), Renew: mb.renew,
		Told:   func(coordinators []peer.Member) { mb.setCoordinators(coordinators) },
		Addr:   c.PeerAdvertise,
		Logger: c.Logger, Registerer: c.Registerer,
	})
	if err != nil {
		return nil, classify(ErrListen, err)
	}
	if err := mb.refuseOldCluster(ctx); err != nil {
		mb.port.Close()
		return nil, err
	}
	c.Logger.Info("this node belongs to a cluster", "cluster", c.Cluster, "node", mb.ID(), "role", mb.id.credentials.Subject().Role.String(), "peer", c.PeerAdvertise, "members", len(mb.id.List.Members))
	return mb, nil
}

// CheckStandalone returns ErrConfig if the data directory belongs to a member of a cluster, which must not run alone.
func CheckStandalone(dir string, key *kek.Key) error {
	if id, err := readIdentity(dir, key); err == nil && id != nil {
		s := id.credentials.Subject()
		return errorf(ErrConfig, "the data directory belongs to node %d of cluster %s; give --cluster %s and --peer-addr (for a worker: --role worker)", s.Node, s.Cluster, s.Cluster)
	}
	return nil
}

// ID returns this node's number.
func (mb *Member) ID() journal.NodeID { return mb.port.Identity().Subject().Node }

// Worker reports whether this node has no journal.
func (mb *Member) Worker() bool { return mb.role == peer.Worker }

// Leader returns the leader as known to this node; 0: none.
func (mb *Member) Leader() journal.NodeID {
	if mb.Worker() {
		return mb.node.Load().Status().Reads.Leader
	}
	leader, _ := mb.node.Load().Replica().Leader()
	return leader
}

// OpenNode opens the node with what a member needs added to c: with a journal for a coordinator, without for a worker.
// The caller closes the node, before it closes the Member.
func (mb *Member) OpenNode(c cluster.Config) (*cluster.Node, error) {
	if err := mb.configure(&c); err != nil {
		return nil, err
	}
	open := cluster.Open
	if mb.Worker() {
		open = cluster.NewWorker
	}
	n, err := open(c)
	if err != nil {
		return nil, err
	}
	mb.node.Store(n)
	return n, nil
}

// configure sets the parts of the configuration that a node in a cluster needs.
func (mb *Member) configure(c *cluster.Config) error {
	c.ClusterID, c.Replica.Node = mb.config.Cluster, mb.ID()
	c.Dial = func(ctx context.Context, node journal.NodeID) (net.Conn, error) {
		conn, err := mb.port.Dial(ctx, node, peer.ALPNStream)
		mb.noteDialResult(err)
		if err != nil {
			return nil, err // not a nil *peer.Conn, which would be a net.Conn
		}
		return conn, nil
	}
	c.About = mb.ownReport
	if mb.Worker() {
		c.Coordinators = func() []journal.NodeID { return mb.members.Load().ids() }
		return nil
	}
	transport, err := mb.port.RaftTransport(peer.RaftConfig{Admit: mb.admitToRaft})
	if err != nil {
		return err
	}
	c.Replica.Cluster, c.Replica.Transport = mb.config.Cluster, transport
	c.Replica.Beginning = bootstrapModes[mb.id.Beginning]
	if mb.id.List.Version > 0 {
		// The node has had a journal. If that is lost, the node must never start a new one.
		c.Replica.Beginning = replica.Joining
	}
	if c.Replica.Beginning == replica.Founding {
		for _, m := range mb.id.List.Members {
			if int(m.Node) <= mb.id.Founders {
				c.Replica.Founders = append(c.Replica.Founders, replica.Founder{Node: m.Node, Address: peer.Name(m.Node)})
			}
		}
	}
	c.Leader = func() (journal.NodeID, uint64) {
		if n := mb.node.Load(); n != nil {
			return n.Replica().Leader()
		}
		return 0, 0
	}
	c.Members = func() []journal.NodeID { return mb.members.Load().ids() }
	return nil
}

// noteDialResult records whether this node is still a member. A coordinator that cannot be reached says nothing about that.
func (mb *Member) noteDialResult(err error) {
	if err == nil || errors.Is(err, peer.ErrRemoved) {
		mb.removed.Store(err != nil)
	}
}

// probe connects to a coordinator only to learn who answers, and whether it admits this node.
func probe(ctx context.Context, from *peer.Port, node journal.NodeID) (peer.Peer, error) {
	conn, err := from.Dial(ctx, node, peer.ALPNStream)
	if err != nil {
		return peer.Peer{}, err
	}
	defer conn.Close()
	return conn.Peer(), nil
}

// isRemoved reports whether the others refuse this node because it is no longer a member.
func (mb *Member) isRemoved() bool { return mb.removed.Load() && !mb.node.Load().Led() }

// serveStream serves a connection from another node.
func (mb *Member) serveStream(who peer.Peer, conn net.Conn) {
	n := mb.node.Load()
	if n == nil {
		return
	}
	if err := n.Serve(conn, who.Node); err != nil {
		mb.logger.Debug("a connection from another node was refused", "node", who.Node, "error", err)
	}
}

// commit commits a change of the members, here or at the leader.
func (mb *Member) commit(c *journal.Command) (journal.Verdict, error) {
	n := mb.node.Load()
	if n == nil {
		return 0, cluster.ErrNoLeader
	}
	result, err := n.Submit(c, time.Now().Add(commitTimeout))
	if result.Verdict == journal.Repeated {
		result.Verdict = journal.Done
	}
	return result.Verdict, err
}

// mustCommit commits a command that the journal has no reason to refuse.
func (mb *Member) mustCommit(c *journal.Command) error {
	verdict, err := mb.commit(c)
	if err == nil && verdict != journal.Done {
		err = phrase.Error("node.journal-refused", "verdict", verdict)
	}
	return err
}

// CheckJoined returns why this node does not belong to its cluster yet, or not any more; nil: it does.
func (mb *Member) CheckJoined() error {
	n := mb.node.Load()
	if n == nil {
		return phrase.Error("node.opening")
	}
	if mb.isRemoved() {
		return ErrRemoved
	}
	if mb.Worker() {
		if !n.Joined() {
			return phrase.Error("node.not-joined")
		}
		return nil
	}
	if err := n.Replica().Waiting(); err != nil {
		return err
	}
	if n.Led() && n.Membership().Issuer == 0 {
		return phrase.Error("node.creating")
	}
	return nil
}

// Close closes the listener and the connections to other nodes.
func (mb *Member) Close() error { return mb.port.Close() }
