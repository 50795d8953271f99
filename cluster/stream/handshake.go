package stream

import (
	"errors"
	"fmt"
	"net"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
)

// The versions of the protocol that this node speaks.
const (
	versionOldest = 1
	versionNewest = 1
)

var (
	// ErrElsewhere means "not the leader": the dialled node accepts no calls, because it does not lead, or not yet.
	ErrElsewhere = errors.New("stream: the node does not lead")
	// ErrHandshake means that two nodes do not belong to the same cluster or speak no common version of the protocol.
	ErrHandshake = errors.New("stream: the nodes do not belong together")
)

// Role is what a node does in the cluster.
type Role uint8

// The roles.
const (
	Coordinator Role = iota + 1 // keeps the journal and votes
	Worker                      // serves customers only
)

func (r Role) String() string {
	switch r {
	case Coordinator:
		return "coordinator"
	case Worker:
		return "worker"
	}
	return "unknown"
}

// Identity is how a node introduces itself.
type Identity struct {
	Cluster     string // the cluster's id; empty where there is only one
	Node        journal.NodeID
	Role        Role
	Incarnation uint64
	HighestTerm uint64
	Reads       bool // it looks things up instead of sending calls
	// Journal is the newest version of a batch (journal.VersionNewest) that the node understands.
	Journal uint32
}

// Welcomed is the handshake's response: a leader's answer to a node whose calls it accepts.
type Welcomed struct {
	Term    uint64
	Levels  []uint64 // the load shedding state, one value for each class of calls
	Journal uint32   // as in Identity
	// WallMillis is the clock of the answering machine, in ms since 1970, for a node that reads.
	WallMillis int64
}

// Knock is the client's side of the handshake: it introduces a node to the node that it has dialled, and waits for the
// answer. It returns a link after a Welcome, and closes the connection after any error. The error is ErrElsewhere,
// ErrHandshake, or one of the connection.
func Knock(conn net.Conn, who Identity, traffic *Traffic) (*Link, Welcomed, error) {
	l := NewLink(conn, traffic)
	l.Send(&wire.Message{Body: &wire.Message_Hello{Hello: &wire.Hello{
		VersionMin: versionOldest, VersionMax: versionNewest, Cluster: who.Cluster, Node: uint32(who.Node),
		Role: wire.Role(who.Role), Incarnation: who.Incarnation, HighestTerm: who.HighestTerm, Reads: who.Reads,
		Journal: who.Journal,
	}}})
	first, err := l.first()
	if err != nil {
		return nil, Welcomed{}, err
	}
	switch body := first.GetBody().(type) {
	case *wire.Message_Welcome:
		w := body.Welcome
		if w.Version < versionOldest || w.Version > versionNewest {
			err = fmt.Errorf("%w: the leader has chosen version %d of the protocol, this node supports %d to %d", ErrHandshake, w.Version, versionOldest, versionNewest)
			break
		}
		if w.Term == 0 && !who.Reads {
			err = fmt.Errorf("%w: the leader did not send its term", ErrHandshake)
			break
		}
		return l, Welcomed{Term: w.Term, Levels: w.Levels.GetWords(), Journal: w.Journal, WallMillis: w.WallMs}, nil
	case *wire.Message_Elsewhere:
		err = fmt.Errorf("%w: %s", ErrElsewhere, body.Elsewhere.Why)
	default:
		err = fmt.Errorf("%w: the answer to Hello is neither Welcome nor Elsewhere", ErrHandshake)
	}
	l.Close(err)
	l.Wait()
	return nil, Welcomed{}, err
}

// Receive is the server's side of the handshake: it reads the introduction of a node that has dialled. The caller must
// answer with Welcome or Turn. node is the node for which the connection was authenticated.
func Receive(conn net.Conn, cluster string, node journal.NodeID, traffic *Traffic) (*Link, Identity, error) {
	return receive(conn, cluster, node, traffic, versionOldest, versionNewest)
}

// receive is Receive for a node that supports these versions of the protocol. The link uses the newest one that both
// nodes support.
func receive(conn net.Conn, cluster string, node journal.NodeID, traffic *Traffic, oldest, newest uint32) (*Link, Identity, error) {
	l := NewLink(conn, traffic)
	first, err := l.first()
	if err != nil {
		return nil, Identity{}, err
	}
	h := first.GetHello()
	switch {
	case h == nil:
		err = fmt.Errorf("%w: the first message is not a Hello", ErrHandshake)
	case h.VersionMin > newest || h.VersionMax < oldest:
		err = fmt.Errorf("%w: node %d supports versions %d to %d of the protocol, this node %d to %d; upgrade the older one", ErrHandshake, h.Node, h.VersionMin, h.VersionMax, oldest, newest)
	case h.Cluster != cluster:
		err = fmt.Errorf("%w: node %d belongs to another cluster", ErrHandshake, h.Node)
	case journal.NodeID(h.Node) != node:
		err = fmt.Errorf("%w: node %d claims to be node %d", ErrHandshake, node, h.Node)
	case h.Incarnation == 0:
		err = fmt.Errorf("%w: node %d did not send the number of its process", ErrHandshake, h.Node)
	}
	if err != nil {
		l.Turn(0, 0, err.Error())
		l.Wait()
		return nil, Identity{}, err
	}
	l.version = min(h.VersionMax, newest)
	return l, Identity{
		Cluster: h.Cluster, Node: node, Role: Role(h.Role), Incarnation: h.Incarnation, HighestTerm: h.HighestTerm, Reads: h.Reads,
		Journal: h.Journal,
	}, nil
}

func (l *Link) first() (*wire.Message, error) {
	all, err := l.read(HandshakeTimeout)
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("%w: the first frame is empty", ErrHandshake)
		l.Close(err)
	}
	if err != nil {
		l.Wait()
		return nil, err
	}
	l.rest = all[1:]
	return all[0], nil
}

// Welcome accepts a node.
func (l *Link) Welcome(w Welcomed) error {
	return l.Send(&wire.Message{Body: &wire.Message_Welcome{Welcome: &wire.Welcome{
		Version: l.version, Term: w.Term, Levels: &wire.Levels{Words: w.Levels}, Journal: w.Journal, WallMs: w.WallMillis,
	}}})
}

// Turn rejects a node, names the leader if it is known, and closes the link once this is written.
func (l *Link) Turn(leader journal.NodeID, term uint64, why string) {
	l.Send(&wire.Message{Body: &wire.Message_Elsewhere{Elsewhere: &wire.Elsewhere{Node: uint32(leader), Term: term, Why: why}}})
	l.Drain()
}
