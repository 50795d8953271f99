package edge

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"netbank/cluster/seldom"
	"netbank/session/places"
)

// Waits before Accept tries again while the process is short of file descriptors or memory.
const (
	acceptBackoffMin = 5 * time.Millisecond // the first wait
	acceptBackoffMax = time.Second          // the longest wait before Accept tries again
)

// Listen opens a TCP listener for NewServer. Its error names the address.
func Listen(addr string, limits Limits, logger *slog.Logger) (*Listener, error) {
	// No keep-alive probes: a silent client is disconnected after IdleTimeout, and enabling probes takes four system
	// calls for each connection.
	config := net.ListenConfig{KeepAlive: -1}
	ln, err := config.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("edge: %w", err)
	}
	return NewListener(ln, limits, logger), nil
}

// Listener keeps at most Limits.Connections connections open. A newcomer beyond that replaces one that waits for its
// client, so nobody can keep others out by holding connections. Accept tries again after a temporary error, because a
// shortage of file descriptors would otherwise end the server for good. The listener can be drained, and it can let named
// balancers tell it the addresses of their clients.
type Listener struct {
	net.Listener
	logger        *slog.Logger
	max           int64
	readTimeout   time.Duration // of a request; a connection with a later deadline is idle
	proxies       Proxies
	anonymous     bool // balancers need not tell who their clients are
	untrusted     untrustedProxy
	ready         func() bool // nil: /readyz is the handler's business
	readsAhead    bool
	node          uint32
	config        *tls.Config // nil: plain HTTP, or TLS that a wrapper of this listener adds
	busiest       int64       // requests that can be handled at once
	open          atomic.Int64
	handling      atomic.Int64 // connections whose request is being handled
	unfinished    atomic.Int64 // connections that hold a shared buffer and wait for the rest of a request
	unfinishedMax int64
	shed          atomic.Uint64
	unannounced   atomic.Uint64
	warned        seldom.Line // of an unannounced connection
	complained    seldom.Line // of a failed handshake
	draining      atomic.Bool
	handshakes    *places.Places // one is taken by each handshake that is being computed
	closed        chan struct{}
	once          sync.Once

	lock       sync.Mutex
	conns      map[*conn]struct{} // the open connections
	mismatches Mismatches
}

// NewListener returns a Listener that accepts the connections of ln.
func NewListener(ln net.Listener, limits Limits, logger *slog.Logger) *Listener {
	limits = limits.withDefaults()
	return &Listener{
		Listener: ln, logger: logger, max: int64(limits.Connections), busiest: int64(min(limits.Connections, limits.RequestsInFlight)), readTimeout: limits.ReadTimeout,
		readsAhead: limits.sharesBuffers(), unfinishedMax: unfinishedMax,
		handshakes: places.New(runtime.GOMAXPROCS(0)), closed: make(chan struct{}), conns: make(map[*conn]struct{}),
	}
}

// Open returns the number of open connections.
func (l *Listener) Open() int64 { return l.open.Load() }

// Full returns how many of the requests that the listener can handle at once it is handling, from 0 to 1. Connections that
// wait for their clients do not count: newcomers replace them, and anybody could hold them to make a node look busy.
func (l *Listener) Full() float64 { return min(1, float64(l.handling.Load())/float64(l.busiest)) }

// Shed returns how many connections were closed because too many were open or too many began at the same time. Those
// that were replaced by a newcomer count too.
func (l *Listener) Shed() uint64 { return l.shed.Load() }

// Close stops Accept.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// Encrypt makes all connections use TLS. It must be called before the first Accept.
func (l *Listener) Encrypt(config *tls.Config) { l.config = config }

// Accept waits for a connection. It returns an error only if the listener is closed or broken. The server's worker
// performs the handshake, if there is one.
func (l *Listener) Accept() (net.Conn, error) {
	c, err := l.accept()
	if err != nil || l.config == nil {
		return c, err
	}
	return l.Secure(c, l.config), nil
}

func (l *Listener) accept() (net.Conn, error) {
	backoff := acceptBackoffMin
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			if !passes(err) {
				return nil, err
			}
			l.logger.Warn("edge: cannot accept a connection now; trying again", "error", err, "in", backoff)
			select {
			case <-l.closed:
				return nil, net.ErrClosed
			case <-time.After(backoff):
			}
			backoff = min(2*backoff, acceptBackoffMax)
			continue
		}
		backoff = acceptBackoffMin
		if l.open.Add(1) > l.max {
			l.shed.Add(1)
			if !l.evictIdle(false) {
				l.open.Add(-1)
				c.Close()
				continue
			}
		}
		return l.adopt(c), nil
	}
}

// adopt adds an accepted connection to the listener's open ones.
func (l *Listener) adopt(c net.Conn) *conn {
	own := &conn{raw: inspectedConn{Conn: c, listener: l}, listener: l, opened: time.Now(), closed: make(chan struct{})}
	if l.readsAhead {
		own.ahead.start = make([]byte, 0, readAheadBytes)
	}
	own.Conn = l.withProxyHeader(&own.raw)
	if tcp, ok := c.RemoteAddr().(*net.TCPAddr); ok {
		address := tcp.AddrPort().Addr().Unmap()
		own.from, _ = address.Prefix(min(address.BitLen(), 64))
	}
	own.since.Store(own.opened.UnixNano())
	l.lock.Lock()
	l.conns[own] = struct{}{}
	l.lock.Unlock()
	return own
}

// evictIdle closes a connection that waits for its client, and reports false if it finds none. No address has a limit of
// its own, because thousands of customers can share a carrier's or a balancer's. But if most of a sample comes from one
// network, one of these connections is closed: a client that connects thousands of times a second replaces only itself.
// Otherwise it may be any. In both cases it is the one that has waited for longest. With unfinished, only those
// count that wait for the rest of a request.
func (l *Listener) evictIdle(unfinished bool) bool {
	for {
		sample := l.sampleIdle(unfinished)
		if len(sample) == 0 {
			return false
		}
		slices.SortFunc(sample, func(a, b idleConn) int { return cmp.Compare(a.at, b.at) })
		of := make(map[netip.Prefix]int, len(sample))
		for _, w := range sample {
			of[w.from]++
		}
		chosen := max(0, slices.IndexFunc(sample, func(w idleConn) bool { return 2*of[w.from] > len(sample) }))
		if w := sample[chosen]; w.since.CompareAndSwap(w.at, replaced) { // otherwise its request has just arrived
			w.Close()
			return true
		}
	}
}

// idleConn is a connection that waits for its client, and the value of since when it was looked at.
type idleConn struct {
	*conn
	at int64
}

// sampleIdle returns those that wait for their clients among a few connections that the map happens to return first.
func (l *Listener) sampleIdle(unfinished bool) (sample []idleConn) {
	seen := 0
	l.lock.Lock()
	defer l.lock.Unlock()
	for c := range l.conns {
		if unfinished && !c.unfinished.Load() {
			continue
		}
		if at := c.since.Load(); at > 0 {
			sample = append(sample, idleConn{c, at})
		}
		if seen++; seen == 16 {
			break
		}
	}
	return sample
}

func passes(err error) bool {
	for _, errno := range []syscall.Errno{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.ECONNABORTED, syscall.EINTR} {
		if errors.Is(err, errno) {
			return true
		}
	}
	return false
}

// conn is a connection that counts as open until it is closed for the first time.
type conn struct {
	net.Conn
	raw        inspectedConn // under the PROXY protocol
	listener   *Listener
	from       netip.Prefix // an address, or with IPv6 the network that each customer has (RFC 6177)
	until      atomic.Int64 // the read deadline that the server has set, in nanoseconds since 1970
	since      atomic.Int64 // when it began to wait for its client, in nanoseconds since 1970; or handled, or replaced
	opened     time.Time
	ahead      readAhead
	secured    bool        // TLS is above it
	unfinished atomic.Bool // it counts in the listener's unfinished
	unread     atomic.Bool // the client may still be sending a request that has been refused
	once       sync.Once
	closed     chan struct{}
}

// Values of conn.since that are no times.
const (
	handled  = 0  // the server works on a request
	replaced = -1 // closed to make room
)

// begin is called before a request is handled. It reports false if the connection has been replaced: then nothing may be
// done for the request, because its client sees the connection end.
func (c *conn) begin() bool {
	if c.since.Swap(handled) != replaced {
		c.listener.handling.Add(1)
		return true
	}
	c.Close() // evictIdle may not have come to it yet, and no answer may be sent
	return false
}

// end is called after that.
func (c *conn) end() {
	c.listener.handling.Add(-1)
	c.ahead.begun = false
	c.since.Store(time.Now().UnixNano())
}

// accepted is a connection of a Listener, encrypted or not.
type accepted interface{ accepted() *conn }

func (c *conn) accepted() *conn { return c }

func (s *Secured) accepted() *conn { return s.turns.Conn.(*conn) }

func (c *conn) Close() error {
	if c.unread.Swap(false) && c.since.Load() != replaced {
		c.linger()
	}
	c.once.Do(func() {
		close(c.closed)
		l := c.listener
		l.lock.Lock()
		delete(l.conns, c)
		l.lock.Unlock()
		l.open.Add(-1)
	})
	return c.Conn.Close()
}
