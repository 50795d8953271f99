package peer

import (
	"container/list"
	"net"
	"sync"

	"netbank/cluster/journal"
)

// pendingConns holds the accepted connections that have not identified themselves, oldest first. It never holds more than
// size.
type pendingConns struct {
	size int

	mu     sync.Mutex
	conns  list.List // of *pendingConn
	closed bool
}

// pendingConn is a connection that has not identified itself. The lock of pendingConns guards its fields.
type pendingConn struct {
	conn    net.Conn
	element *list.Element // nil after it has left
	evicted bool          // closed to make room for a later connection
}

// add adds a connection. If the list is full, it closes the oldest one. It returns nil after shut.
func (r *pendingConns) add(c net.Conn) *pendingConn {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil
	}
	for r.conns.Len() >= r.size {
		oldest := r.conns.Remove(r.conns.Front()).(*pendingConn)
		oldest.element, oldest.evicted = nil, true
		oldest.conn.Close()
	}
	g := &pendingConn{conn: c}
	g.element = r.conns.PushBack(g)
	return g
}

// remove removes a connection, and reports whether it was still pending.
func (r *pendingConns) remove(g *pendingConn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if g.element == nil {
		return false
	}
	r.conns.Remove(g.element)
	g.element = nil
	return true
}

// wasEvicted reports whether a later connection has evicted g.
func (r *pendingConns) wasEvicted(g *pendingConn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return g.evicted
}

// shut closes every pending connection and accepts no more.
func (r *pendingConns) shut() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for e := r.conns.Front(); e != nil; e = e.Next() {
		e.Value.(*pendingConn).conn.Close()
	}
}

// connQuota counts the connections that have identified themselves, and keeps them so that they can be cut.
type connQuota struct {
	limits Limits

	mu      sync.Mutex
	open    map[*Conn]struct{}
	kinds   [kinds]int // accepted connections
	nodes   map[nodeSide]int
	metered *metrics
	closed  bool
}

// nodeSide identifies the connections with a node that were accepted, or those that were dialled.
type nodeSide struct {
	node     journal.NodeID
	accepted bool
	operator bool // so that operators cannot crowd out Raft and streams
}

func (p *connQuota) limitOf(k kind) int {
	switch k {
	case kindRaft:
		return p.limits.Raft
	case kindStream:
		return p.limits.Streams
	case kindOperator, kindEvents:
		return operatorConnsMax
	}
	return p.limits.Exchanges
}

// acquire registers a connection. It returns ErrBusy if a limit is reached, and ErrClosed if the port is closing.
func (p *connQuota) acquire(c *Conn) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	side := nodeSide{c.peer.Node, c.accepted, c.kind >= kindOperator}
	switch {
	case p.closed:
		return ErrClosed
	case c.accepted && p.kinds[c.kind] >= p.limitOf(c.kind):
		return ErrBusy
	// A node that joins has no number yet.
	case c.peer.Node != 0 && p.nodes[side] >= p.limits.PerNode:
		return ErrBusy
	}
	if c.accepted {
		p.kinds[c.kind]++
	}
	p.nodes[side]++
	p.open[c] = struct{}{}
	p.metered.connections[c.kind][c.peer.Role].Inc()
	return nil
}

// release unregisters a connection. Further calls have no effect.
func (p *connQuota) release(c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, ok := p.open[c]; !ok {
		return
	}
	delete(p.open, c)
	if c.accepted {
		p.kinds[c.kind]--
	}
	side := nodeSide{c.peer.Node, c.accepted, c.kind >= kindOperator}
	if p.nodes[side]--; p.nodes[side] == 0 {
		delete(p.nodes, side)
	}
	p.metered.connections[c.kind][c.peer.Role].Dec()
}

// cut closes all connections that which selects, without a TLS close notification.
func (p *connQuota) cut(which func(*Conn) bool) {
	p.mu.Lock()
	var chosen []*Conn
	for c := range p.open {
		if which(c) {
			chosen = append(chosen, c)
		}
	}
	p.mu.Unlock()
	for _, c := range chosen {
		c.cut()
	}
}

// shut cuts all connections and admits no more.
func (p *connQuota) shut() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.cut(func(*Conn) bool { return true })
}
