package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/seldom"
)

const (
	// SilenceTimeout is how long a connection may last without a sign of life from the other machine, while sent bytes
	// or keep-alive probes are not acknowledged. It is above the 15 s after which a stalled disk ends a follower.
	SilenceTimeout = 20 * time.Second
	// probeEvery is the time between keep-alive probes on a silent connection.
	probeEvery = 5 * time.Second
	// refusalLogEvery is the shortest time between two log lines about refused connections.
	refusalLogEvery = time.Second
	// acceptBackoffMax is the longest pause after an accept has failed, for example because there are no more file
	// descriptors.
	acceptBackoffMax = time.Second
)

var keepAlive = net.KeepAliveConfig{Enable: true, Idle: probeEvery, Interval: probeEvery, Count: int(SilenceTimeout/probeEvery) - 1}

// Port is a node's end of its connections to the other nodes. It is safe for concurrent use.
type Port struct {
	cfg      Config
	log      *slog.Logger
	listener net.Listener // nil if the port only dials
	metrics  *metrics
	pending  pendingConns
	quota    connQuota
	raft     atomic.Pointer[raftLayer]
	renewal  chan struct{} // receives the signal of RenewNow
	ctx      context.Context
	cancel   context.CancelFunc
	serving  sync.WaitGroup
	close    func() error

	operators atomic.Pointer[func(Peer, net.Conn)] // see ServeOperators
	events    atomic.Pointer[func(Peer, net.Conn)] // see ServeEvents

	changing sync.Mutex // held while shown is replaced
	shown    atomic.Pointer[tlsIdentity]

	refusalLog seldom.Line
}

// tlsIdentity is an identity together with its TLS settings.
type tlsIdentity struct {
	id     *Identity
	member *tls.Config // for connections that show a certificate
	joiner *tls.Config // for new nodes, which have none yet
}

// Listen opens the port. addr is host:port on this machine; port 0 means any free port. An empty addr is for a node
// that only dials.
func Listen(addr string, cfg Config) (*Port, error) {
	cfg, err := cfg.complete()
	if err != nil {
		return nil, err
	}
	p := &Port{cfg: cfg, log: cfg.Logger.With("from", "peer"), renewal: make(chan struct{}, 1)}
	p.metrics = newMetrics(p)
	p.pending.size = cfg.Limits.Handshakes
	p.quota = connQuota{limits: cfg.Limits, open: make(map[*Conn]struct{}), nodes: make(map[nodeSide]int), metered: p.metrics}
	p.shown.Store(p.newTLSIdentity(cfg.Identity))
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.close = sync.OnceValue(p.shut)
	if err := p.metrics.register(cfg.Registerer); err != nil {
		p.cancel()
		return nil, err
	}
	if addr == "" {
		return p, nil
	}
	p.listener, err = cmp.Or[Network](cfg.Network, tcp{}).Listen(addr)
	if err != nil {
		p.metrics.unregister(cfg.Registerer)
		p.cancel()
		return nil, fmt.Errorf("peer: cannot listen on %s: %w; choose another address or stop the process that has it", addr, err)
	}
	p.serving.Go(p.accept)
	return p, nil
}

// Addr returns the address on which the port listens, or nil if it only dials.
func (p *Port) Addr() net.Addr {
	if p.listener == nil {
		return nil
	}
	return p.listener.Addr()
}

// Identity returns what the port shows and trusts now.
func (p *Port) Identity() *Identity { return p.shown.Load().id }

// SetIdentity changes what new connections show and trust. Existing connections continue. Cluster, node and role must
// stay the same.
func (p *Port) SetIdentity(next *Identity) error {
	p.changing.Lock()
	defer p.changing.Unlock()
	return p.set(next)
}

// set replaces the identity. The caller holds p.changing.
func (p *Port) set(next *Identity) error {
	if err := p.Identity().replaces(next); err != nil {
		return err
	}
	p.shown.Store(p.newTLSIdentity(next))
	return nil
}

// Trust changes the authorities that new connections trust, as Identity.Trusting does, and returns the new identity for
// the caller to store.
func (p *Port) Trust(authorities ...[]byte) (*Identity, error) {
	p.changing.Lock()
	defer p.changing.Unlock()
	next, err := p.Identity().Trusting(authorities...)
	if err != nil {
		return nil, err
	}
	return next, p.set(next)
}

// Disconnect closes every connection with a node, for example after its removal. Unless Admitted refuses the node, it
// may come back at once.
func (p *Port) Disconnect(node journal.NodeID) {
	p.quota.cut(func(c *Conn) bool { return c.peer.Node == node })
}

// Close closes every connection, and waits up to Limits.CloseTimeout for the handlers. Close Raft first.
func (p *Port) Close() error { return p.close() }

func (p *Port) shut() error {
	p.cancel()
	if p.listener != nil {
		p.listener.Close()
	}
	p.pending.shut()
	p.quota.shut()
	p.metrics.unregister(p.cfg.Registerer)
	done := make(chan struct{})
	go func() {
		p.serving.Wait()
		close(done)
	}()
	t := time.NewTimer(p.cfg.Limits.CloseTimeout)
	defer t.Stop()
	select {
	case <-done:
		return nil
	case <-t.C:
		return fmt.Errorf("peer: a handler has not returned %v after its connection was cut", p.cfg.Limits.CloseTimeout)
	}
}

func (p *Port) accept() {
	pause := time.Duration(0)
	for {
		raw, err := p.listener.Accept()
		if err != nil {
			if p.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			pause = min(max(2*pause, 5*time.Millisecond), acceptBackoffMax)
			p.logRefusal(fmt.Errorf("peer: cannot accept connections: %w; raise the limit of open files if it is reached", err), "")
			select {
			case <-p.ctx.Done():
				return
			case <-time.After(pause):
			}
			continue
		}
		pause = 0
		setUserTimeout(raw, SilenceTimeout)
		g := p.pending.add(raw)
		if g == nil {
			raw.Close()
			return
		}
		p.serving.Go(func() { p.serve(raw, g) })
	}
}

// serve serves a connection until its handler returns.
func (p *Port) serve(raw net.Conn, g *pendingConn) {
	handle, err := p.receive(raw, g)
	if !p.pending.remove(g) && p.pending.wasEvicted(g) {
		err = errEvicted
	}
	if p.ctx.Err() != nil && err != nil {
		raw.Close()
		return
	}
	if err != nil {
		raw.Close()
		p.logRefusal(err, raw.RemoteAddr().String())
	}
	p.metrics.handshakes[resultOf(err)].Inc() // last, so that whoever sees the count also finds the log line
	if err == nil {
		handle()
	}
}

// logRefusal logs that a connection was refused, at most once a second, so that unauthenticated clients cannot fill the
// disk.
func (p *Port) logRefusal(err error, from string) {
	if leftOut, due := p.refusalLog.Due(p.cfg.Now(), refusalLogEvery); due {
		p.log.Warn("refused a connection", "remote", from, "error", err, "left_out", leftOut)
	}
}

// Conn is a connection to another node that both sides have admitted.
type Conn struct {
	*tls.Conn
	peer     Peer
	kind     kind
	accepted bool
	port     *Port
}

// Peer returns the node at the other end.
func (c *Conn) Peer() Peer { return c.peer }

// Close closes the connection after sending a TLS close notification.
func (c *Conn) Close() error {
	c.port.quota.release(c)
	return c.Conn.Close()
}

// cut closes the connection at once, without a TLS close notification, which could block if the peer does not read.
func (c *Conn) cut() {
	c.port.quota.release(c)
	c.NetConn().Close()
}
