package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

const (
	// RaftTimeoutDefault is the time limit for one exchange of Raft over the network. For snapshots, the limit grows
	// with their size.
	RaftTimeoutDefault = 5 * time.Second
	// RaftPoolMax is the number of idle connections that Raft keeps to each other coordinator.
	RaftPoolMax = 3
	// raftRetry is the pause between two attempts to connect to a coordinator that is down.
	raftRetry = 100 * time.Millisecond
)

// RaftConfig configures Raft's use of the port.
type RaftConfig struct {
	// Timeout is the time limit for an exchange. 0 means RaftTimeoutDefault.
	Timeout time.Duration
	// Logger receives Raft's messages about its connections. nil means that those of level Warn and above go to
	// Config.Logger.
	Logger hclog.Logger
	// Admit is called for each connection that Raft has dialled, before it is used. An error fails the dial. It may be nil.
	Admit func(context.Context, journal.NodeID) error
}

// RaftTransport returns the transport with which Raft reaches the other coordinators. There can be only one at a time;
// close it before creating the next. A server's address in Raft is the node's name (Name), and Config.AddressOf
// determines at every dial where the node is, so a node may move without a change of Raft's configuration. Closing the
// transport (raft.WithClose) closes Raft's connections, but leaves the port open.
func (p *Port) RaftTransport(cfg RaftConfig) (raft.Transport, error) {
	self := p.Identity().subject
	if self.Role != Coordinator {
		return nil, fmt.Errorf("%w (%s is a %s)", ErrRole, Name(self.Node), self.Role)
	}
	if cfg.Timeout == 0 {
		cfg.Timeout = RaftTimeoutDefault
	}
	if cfg.Logger == nil {
		cfg.Logger = hclog.New(&hclog.LoggerOptions{Name: "raft-net", Level: hclog.Warn, Output: logLines{p.log}, DisableTime: true})
	}
	layer := &raftLayer{port: p, name: nodeAddr(Name(self.Node)), conns: make(chan net.Conn), admit: cfg.Admit}
	layer.open, layer.close = context.WithCancel(context.Background())
	old := p.raft.Load()
	if old != nil && !old.isClosed() || !p.raft.CompareAndSwap(old, layer) {
		return nil, fmt.Errorf("peer: this port already serves a Raft transport; close that one first")
	}
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: layer, MaxPool: RaftPoolMax, Timeout: cfg.Timeout, Logger: cfg.Logger,
		MaxRPCsInFlight: 2, // one travels while the other one is answered; more would make the entries smaller
	}), nil
}

// raftLayer is Raft's part of a port.
type raftLayer struct {
	port  *Port
	name  nodeAddr
	conns chan net.Conn
	admit func(context.Context, journal.NodeID) error // may be nil
	open  context.Context                             // until Close
	close context.CancelFunc
}

var _ raft.StreamLayer = (*raftLayer)(nil)

// Accept implements net.Listener.
func (l *raftLayer) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener. It returns Raft's name for this node.
func (l *raftLayer) Addr() net.Addr { return l.name }

// Close implements net.Listener. It also closes the connections, which Raft would leave open.
func (l *raftLayer) Close() error {
	l.close()
	l.port.quota.cut(func(c *Conn) bool { return c.kind == kindRaft })
	return nil
}

func (l *raftLayer) isClosed() bool { return l.open.Err() != nil }

// offer passes an accepted connection to Raft. If Raft does not take it in time, it no longer accepts connections.
func (l *raftLayer) offer(c *Conn) {
	t := time.NewTimer(l.port.cfg.Limits.HandshakeTimeout)
	defer t.Stop()
	select {
	case l.conns <- c:
		// Close may have cut the open connections just before this one was added.
		if !l.isClosed() {
			return
		}
	case <-l.open.Done():
	case <-l.port.ctx.Done():
	case <-t.C:
	}
	c.cut()
}

// Dial implements raft.StreamLayer. The address is a node's name. If the node is down, Dial goes on trying until timeout.
// After each failure, Raft itself pauses for twice as long, up to ten seconds, and a node that had come back would wait for
// the end of that pause.
func (l *raftLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	node, err := ParseName(string(address))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(l.port.ctx, timeout)
	defer cancel()
	defer context.AfterFunc(l.open, cancel)()
	for !l.isClosed() {
		c, err := l.dialAdmitted(ctx, node)
		switch {
		case err == nil && l.isClosed(): // nobody else would close a connection that was dialled during Close
			c.cut()
		case err == nil:
			return c, nil
		case !errors.Is(err, ErrUnreachable) && !errors.Is(err, ErrUnavailable):
			return nil, err
		}
		select {
		case <-time.After(raftRetry):
		case <-ctx.Done():
			if !l.isClosed() {
				return nil, err
			}
		}
	}
	return nil, ErrClosed
}

func (l *raftLayer) dialAdmitted(ctx context.Context, node journal.NodeID) (*Conn, error) {
	c, err := l.port.Dial(ctx, node, ALPNRaft)
	if err != nil || l.admit == nil {
		return c, err
	}
	if err := l.admit(ctx, node); err != nil {
		c.cut()
		return nil, err
	}
	return c, nil
}

// nodeAddr is a node's name as a net.Addr.
type nodeAddr string

// Network implements net.Addr.
func (nodeAddr) Network() string { return "netbank" }

// String implements net.Addr.
func (a nodeAddr) String() string { return string(a) }

// logLines logs each line of another logger as a warning.
type logLines struct{ to *slog.Logger }

// Write implements io.Writer.
func (l logLines) Write(line []byte) (int, error) {
	l.to.Warn(strings.TrimSpace(string(line)))
	return len(line), nil
}

var _ io.Writer = logLines{}
