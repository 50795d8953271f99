package feed

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"slices"
	"time"

	"netbank/cluster/journal"
)

const (
	// PeerTimeout is how long another coordinator may take to send events that this node lacks.
	PeerTimeout = 3 * time.Second

	requestBytesMax = 128
	chunkBytesMax   = 64 << 20 // a page ends with a whole entry, which may expire thousands of payments
)

// Peers connects the feeds of a cluster. One connection carries a Cursor and, in return, a chunk.
type Peers interface {
	// OtherCoordinators returns the members that have a journal, except this node.
	OtherCoordinators() []journal.NodeID
	// DialEvents connects to a coordinator's Serve.
	DialEvents(ctx context.Context, node journal.NodeID) (net.Conn, error)
}

// Serve answers another coordinator from this node's files.
func (f *Feed) Serve(conn net.Conn) {
	_ = conn.SetDeadline(time.Now().Add(PeerTimeout))
	var after Cursor
	if json.NewDecoder(io.LimitReader(conn, requestBytesMax)).Decode(&after) != nil {
		return
	}
	if c, err := f.readOwn(after); err == nil {
		_ = json.NewEncoder(conn).Encode(c) // without an answer, this node counts as silent
	}
}

// readOthers asks all other coordinators for what this node lacks between two cursors, and takes the first that has some.
func (f *Feed) readOthers(ctx context.Context, after, next Cursor) (chunk, error) {
	gap := &GapError{Next: next}
	peers := f.config.Peers
	if peers == nil {
		return chunk{}, gap
	}
	ctx, cancel := context.WithTimeout(ctx, PeerTimeout)
	defer cancel()
	type answer struct {
		node journal.NodeID
		chunk
		err error
	}
	nodes := peers.OtherCoordinators()
	answers := make(chan answer, len(nodes))
	for _, node := range nodes {
		go func() {
			c, err := ask(ctx, peers, node, after)
			answers <- answer{node, c, err}
		}()
	}
	for range nodes {
		switch a := <-answers; {
		case a.err != nil, a.Next.Compare(after) <= 0:
			gap.Silent = append(gap.Silent, a.node)
		case !a.Missing:
			return a.chunk, nil
		case a.Next.Compare(gap.Next) < 0:
			gap.Next = a.Next
		}
	}
	slices.Sort(gap.Silent)
	return chunk{}, gap
}

func ask(ctx context.Context, peers Peers, node journal.NodeID, after Cursor) (c chunk, err error) {
	conn, err := peers.DialEvents(ctx, node)
	if err != nil {
		return c, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	if err := json.NewEncoder(conn).Encode(after); err != nil {
		return c, err
	}
	err = json.NewDecoder(io.LimitReader(conn, chunkBytesMax)).Decode(&c)
	return c, err
}
