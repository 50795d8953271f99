package cluster

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// Follower is another node that sends its calls to this leader. After its stream has ended, it is still listed for a
// while.
type Follower struct {
	Node journal.NodeID
	Up   bool // there is a stream from it
	// CutOff says that the node cannot reach the core, judging by its calls.
	CutOff bool
	// About is the node's status report: what its Config.About returned last; nil if nothing was received yet. It must
	// not be modified.
	About []byte
	// SignIns is how many passwords the node can check per second; 0 if that is not known.
	SignIns float64
}

// Followers lists the nodes that follow this one, ordered by number, at most 250 ms old. It returns nil if this node
// does not lead.
func (n *Node) Followers() []Follower {
	if all := n.followers.Load(); all != nil {
		return *all
	}
	return nil
}

// LeaderSays returns the leader's status report: what its Config.About returned last, or nil if there is no stream to a
// leader or nothing was received yet.
func (n *Node) LeaderSays() []byte {
	if text := n.leaderReport.Load(); text != nil {
		return *text
	}
	return nil
}

func (l *leader) listFollowers() {
	all := make([]Follower, 0, len(l.sessions))
	for _, fs := range l.sessions {
		all = append(all, Follower{Node: fs.peer.Node, Up: fs.link != nil, CutOff: fs.breaker.open, About: fs.report, SignIns: fs.signIns})
	}
	slices.SortFunc(all, func(a, b Follower) int { return cmp.Compare(a.Node, b.Node) })
	l.n.followers.Store(&all)
}

// heartbeatWithReport returns the heartbeat of a stream. Whenever the result of Config.About has changed, the heartbeat
// also sends that.
func (n *Node) heartbeatWithReport(link *stream.Link, term uint64) func() *wire.Message {
	beat := n.heartbeat(term)
	if n.cfg.About == nil {
		return beat
	}
	var sent []byte
	return func() *wire.Message {
		if text := n.cfg.About(); len(text) <= AboutBytesMax && !bytes.Equal(text, sent) {
			sent = text
			// On an error, the link ends.
			_ = link.Send(&wire.Message{Body: &wire.Message_About{About: &wire.About{Text: text}}})
		}
		return beat()
	}
}

func decodeReport(a *wire.About) ([]byte, error) {
	if len(a.GetText()) > AboutBytesMax {
		return nil, fmt.Errorf("%w: a node sent %d bytes about itself, the limit is %d", stream.ErrFrame, len(a.Text), AboutBytesMax)
	}
	return a.GetText(), nil
}
