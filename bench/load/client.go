package load

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Timeouts of a client.
const (
	// DefaultTimeout is how long a request may take before its connection is closed.
	DefaultTimeout = 20 * time.Second
	// idleMax is how long a connection may be idle before it is opened anew. Servers close idle connections, and a
	// request at that moment would look like a failure of the server.
	idleMax = 8 * time.Second
	// lookAfter is how long a connection may be idle before the client checks whether the server has closed it, as
	// browsers do. A server may close an idle connection, so this must not count as a failure.
	lookAfter = 10 * time.Millisecond
	// dialsAtOnce is how many connections are opened at the same time when a pool is opened.
	dialsAtOnce = 64
	dialTimeout = 10 * time.Second
)

// Dialer says how connections to one server are made.
type Dialer struct {
	Addr    string
	TLS     *tls.Config   // nil: plain
	Timeout time.Duration // of a request; 0: DefaultTimeout
	// Dial replaces net.Dialer and TLS in tests.
	Dial func(ctx context.Context) (net.Conn, error)
	// NextAddr chooses the address of each connection; nil: Addr.
	NextAddr func() string
}

// ErrUnreached means that no connection could be made, so the server has not seen the request.
var ErrUnreached = errors.New("load: no connection")

func (d *Dialer) dial(ctx context.Context, sessions tls.ClientSessionCache) (c net.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	addr := d.Addr
	if d.NextAddr != nil {
		addr = d.NextAddr()
	}
	if d.Dial != nil {
		c, err = d.Dial(ctx)
	} else {
		c, err = new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	switch {
	case noHandle(err):
		return nil, fmt.Errorf("%w: %w; allow more open files (ulimit -n), or share the load among more processes", ErrUnreached, err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrUnreached, err)
	}
	if d.TLS == nil || d.Dial != nil {
		return c, nil
	}
	config := d.TLS
	if sessions != nil {
		config = config.Clone()
		config.ClientSessionCache = sessions
	}
	secured := tls.Client(c, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		c.Close()
		return nil, fmt.Errorf("%w: %s: %w", ErrUnreached, addr, err)
	}
	return secured, nil
}

// Client is one kept-alive connection, which is opened anew after a failure. Only one goroutine at a time may use it.
type Client struct {
	// Index is the client's place in its pool. Work can use it to keep something for each connection.
	Index int
	// Scratch is a buffer in which work can build requests.
	Scratch []byte
	// Sessions has the TLS sessions that new connections resume; nil: those of the dialer.
	Sessions tls.ClientSessionCache

	dialer   *Dialer
	conn     net.Conn
	in       []byte
	response Response
	used     time.Time // when the connection was last used
	until    time.Time // its present deadline
	opened   atomic.Int64
	// A lean client waits for an answer with a buffer of only fewBytes, and takes a larger one when the answer comes.
	// So thousands of waiting requests need little memory, but longer answers cost one more system call.
	lean bool
	few  [fewBytes]byte
}

const (
	// firstBuffer is large enough for most pages.
	firstBuffer = 16 << 10
	// fewBytes is large enough for a redirect or the status of a payment.
	fewBytes = 512
)

// buffers are the clients' read buffers. A client in a pool keeps its buffer between requests.
var buffers = sync.Pool{New: func() any { return new([firstBuffer]byte) }}

func newClient(d *Dialer, index int) *Client { return &Client{dialer: d, Index: index} }

func (c *Client) open(ctx context.Context) error {
	conn, err := c.dialer.dial(ctx, c.Sessions)
	if err != nil {
		return err
	}
	c.conn, c.used, c.until = conn, time.Now(), time.Time{}
	c.opened.Add(1)
	return nil
}

// Connect opens the connection if it is closed. Otherwise the next request does.
func (c *Client) Connect(ctx context.Context) error {
	if c.conn != nil {
		return nil
	}
	return c.open(ctx)
}

// Close closes the connection; the next request opens it again.
func (c *Client) Close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// rest releases the memory that an idle client does not need.
func (c *Client) rest() {
	c.buffer(nil)
	c.Scratch, c.response = nil, Response{}
}

// buffer replaces the read buffer, and releases the old one.
func (c *Client) buffer(in []byte) {
	if len(c.in) == firstBuffer {
		buffers.Put((*[firstBuffer]byte)(c.in))
	}
	c.in = in
}

// grow makes room for an answer of size bytes, of which n have been read.
func (c *Client) grow(n, size int) {
	var grown []byte
	if size <= firstBuffer {
		grown = buffers.Get().(*[firstBuffer]byte)[:]
	} else {
		grown = make([]byte, size)
	}
	copy(grown, c.in[:n])
	c.buffer(grown)
}

// Do sends a request, which is one complete HTTP/1.1 message, and reads the answer. After an error the connection is
// closed, and it is not known whether the server has acted on the request, unless the error is ErrUnreached.
func (c *Client) Do(request []byte) (*Response, error) { return c.do(request, 0) }

// DoWithin is like Do, but with its own timeout instead of the dialer's. When the time is over, the connection is
// closed, as when a customer reloads a page; the server may continue with the request.
func (c *Client) DoWithin(request []byte, patience time.Duration) (*Response, error) {
	if patience <= 0 {
		return nil, fmt.Errorf("load: a patience of %v; let it be longer", patience)
	}
	return c.do(request, patience)
}

func (c *Client) do(request []byte, patience time.Duration) (*Response, error) {
	now := time.Now()
	if idle := now.Sub(c.used); c.conn != nil && (idle > idleMax || idle > lookAfter && hungUp(c.conn)) {
		c.Close()
	}
	if c.conn == nil {
		ctx, cancel := context.Background(), func() {}
		if patience > 0 {
			ctx, cancel = context.WithDeadline(ctx, now.Add(patience))
		}
		err := c.open(ctx)
		cancel()
		if err != nil {
			return nil, err
		}
	}
	r, err := c.exchange(request, now, patience)
	if err != nil {
		c.Close()
		return nil, err
	}
	return r, nil
}

// deadline updates the connection's deadline. Setting it costs as much as parsing a small request. So the old one is
// kept if it shortens the dialer's timeout by no more than an eighth and a second. The timeouts of DoWithin are exact.
func (c *Client) deadline(now time.Time, patience time.Duration) error {
	var until time.Time
	if patience > 0 {
		if until = now.Add(patience); until.Equal(c.until) {
			return nil
		}
	} else {
		timeout := c.dialer.Timeout
		if timeout == 0 {
			timeout = DefaultTimeout
		}
		if until = now.Add(timeout); !until.Before(c.until) && until.Sub(c.until) <= min(timeout/8, time.Second) {
			return nil
		}
	}
	if err := c.conn.SetDeadline(until); err != nil {
		return fmt.Errorf("load: %w", err)
	}
	c.until = until
	return nil
}

func (c *Client) exchange(request []byte, now time.Time, patience time.Duration) (*Response, error) {
	if err := c.deadline(now, patience); err != nil {
		return nil, err
	}
	switch {
	case c.lean:
		c.buffer(c.few[:])
	case c.in == nil:
		c.grow(0, firstBuffer)
	}
	if _, err := c.conn.Write(request); err != nil {
		return nil, fmt.Errorf("load: sending: %w", err)
	}
	r, keep, err := c.read()
	if err != nil {
		return nil, err
	}
	c.used = time.Now() // an answer may take longer than idleMax
	if !keep {
		c.Close()
	}
	return r, nil
}

// read reads one answer. It refuses further bytes, because no request is sent before the last one is answered.
func (c *Client) read() (r *Response, keep bool, err error) {
	n := 0
	var h head
	for ok := false; !ok; {
		if n == len(c.in) {
			c.grow(n, max(2*len(c.in), firstBuffer))
		}
		got, err := c.conn.Read(c.in[n:])
		if n += got; got > 0 {
			if h, ok, err = readHead(c.in[:n]); err != nil {
				return nil, false, err
			}
			continue
		}
		if err != nil {
			return nil, false, fmt.Errorf("load: receiving: %w", err)
		}
	}
	total := h.size + h.body
	if total > len(c.in) {
		c.grow(n, total)
		end := h.size - len(headEnd) + 2
		h.lines = c.in[end-len(h.lines) : end]
	}
	for n < total {
		got, err := c.conn.Read(c.in[n:total])
		if n += got; got == 0 && err != nil {
			return nil, false, fmt.Errorf("load: receiving: %w", err)
		}
	}
	if n > total {
		return nil, false, fmt.Errorf("%w: %d bytes follow the answer", ErrMalformed, n-total)
	}
	c.response = Response{Status: h.status, Body: c.in[h.size:total], head: h.lines}
	return &c.response, !h.close, nil
}

// Pool is a set of clients of one server, or of several that do the same.
type Pool struct {
	Clients []*Client
}

// Bounds of a pool.
const ConnectionsMax = 100_000

// NewPool returns a pool of connections to a server. All of them are open when it returns, so that no handshake is
// measured.
func NewPool(ctx context.Context, d Dialer, connections int) (*Pool, error) {
	return NewPoolOf(ctx, []Dialer{d}, connections)
}

// NewPoolOf is like NewPool, but deals the connections out to several servers in turn.
func NewPoolOf(ctx context.Context, servers []Dialer, connections int) (*Pool, error) {
	if len(servers) == 0 {
		return nil, errors.New("load: a pool needs a server")
	}
	if connections < 1 || connections > ConnectionsMax {
		return nil, fmt.Errorf("load: %d connections; 1 to %d can be opened", connections, ConnectionsMax)
	}
	p, dialers := new(Pool), slices.Clone(servers)
	for i := range connections {
		p.Clients = append(p.Clients, newClient(&dialers[i%len(dialers)], i))
	}
	if err := p.Open(ctx); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// First returns a pool of the first clients of this one, for work of which the server would refuse more at once. The
// two pools must not be used at the same time.
func (p *Pool) First(connections int) *Pool {
	return &Pool{Clients: p.Clients[:min(max(connections, 1), len(p.Clients))]}
}

// Open opens the connections that are closed or have been idle for too long.
func (p *Pool) Open(ctx context.Context) error { return openAll(ctx, p.Clients) }

// openAll opens several clients at the same time.
func openAll(ctx context.Context, clients []*Client) error {
	var (
		wait sync.WaitGroup
		lock sync.Mutex
		errs []error
	)
	next := make(chan *Client)
	for range min(dialsAtOnce, len(clients)) {
		wait.Go(func() {
			for c := range next {
				if c.conn != nil && time.Since(c.used) > idleMax {
					c.Close()
				}
				if c.conn != nil {
					continue
				}
				if err := c.open(ctx); err != nil {
					lock.Lock()
					errs = append(errs, err)
					lock.Unlock()
				}
			}
		})
	}
	for _, c := range clients {
		next <- c
	}
	close(next)
	wait.Wait()
	if len(errs) > 0 {
		return fmt.Errorf("load: %d of %d connections cannot be opened: %w", len(errs), len(clients), errs[0])
	}
	return nil
}

// Reopened returns how many connections had to be opened again since the pool was created.
func (p *Pool) Reopened() int {
	n := 0
	for _, c := range p.Clients {
		n += max(0, int(c.opened.Load())-1)
	}
	return n
}

// Close closes the connections.
func (p *Pool) Close() {
	for _, c := range p.Clients {
		c.Close()
	}
}

// noHandle reports whether the process or the system has no file descriptors left.
func noHandle(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// Reason describes an error in a few words that are the same for all requests, so that errors can be counted.
func Reason(err error) string {
	var timed net.Error
	switch {
	case errors.Is(err, ErrBalancer):
		return "the balancer's error page"
	case errors.Is(err, ErrMalformed):
		return "malformed answer"
	case errors.Is(err, ErrTooLarge):
		return "answer too large"
	case noHandle(err):
		return "no file handle left for a connection (ulimit -n)"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return "no local port left for a connection"
	case errors.Is(err, ErrLinesClosed):
		return "closed"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timed) && timed.Timeout():
		return "timeout"
	case errors.Is(err, net.ErrClosed):
		return "closed"
	}
	var op *net.OpError
	if errors.As(err, &op) {
		return "connection: " + op.Op
	}
	if errors.Is(err, ErrUnreached) {
		return "no connection"
	}
	return "connection ended"
}
