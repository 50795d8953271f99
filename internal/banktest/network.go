package banktest

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

// sockets are the listeners and connections of one program, on a network in memory.
type sockets struct {
	listeners *sync.Map       // of all programs: *listener by address
	alive     context.Context // its end closes them all
	latency   time.Duration   // of each write to a connection that this program has dialled
	filters   *sync.Map       // of the connections that this program dials: Filter by address
}

// Filter reports whether a write of so many bytes is lost; a dial counts as 0 bytes. It may sleep, to delay the write.
type Filter func(size int) (lost bool)

// filter returns what applies, at any time, to the connections that this program has dialled to an address.
func (s sockets) filter(addr string) Filter {
	return func(size int) bool {
		f, ok := s.filters.Load(addr)
		return ok && f.(Filter)(size)
	}
}

// Listen opens an address such as 127.0.0.1:8080 or localhost:8080.
func (s sockets) Listen(addr string) (net.Listener, error) {
	at, err := parseAddr(addr)
	if err != nil {
		return nil, err
	}
	l := &listener{owner: s, addr: at, accepted: make(chan net.Conn, backlog)}
	l.open, l.close = context.WithCancel(s.alive)
	if old, ok := s.listeners.Load(at); ok && old.(*listener).open.Err() == nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: l.Addr(), Err: syscall.EADDRINUSE}
	}
	s.listeners.Store(at, l)
	return l, nil
}

// DialContext connects to a listener, or is refused at once.
func (s sockets) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	at, _ := parseAddr(addr) // nobody listens at a wrong one
	time.Sleep(s.latency)
	lost := s.filter(addr)
	if lost(0) {
		<-ctx.Done()
		return nil, &net.OpError{Op: "dial", Net: network, Addr: net.TCPAddrFromAddrPort(at), Err: os.ErrDeadlineExceeded}
	}
	found, _ := s.listeners.Load(at)
	l, ok := found.(*listener)
	if !ok || l.open.Err() != nil || s.alive.Err() != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: net.TCPAddrFromAddrPort(at), Err: syscall.ECONNREFUSED}
	}
	there, back := newPipe(), newPipe()
	client := s.adopt(&conn{in: back, out: there, addr: l.Addr(), latency: s.latency, lost: lost})
	l.accepted <- l.owner.adopt(&conn{in: there, out: back, addr: l.Addr(), lost: lost})
	return client, nil
}

func (s sockets) adopt(c *conn) *conn {
	c.disown = context.AfterFunc(s.alive, c.shut)
	return c
}

func parseAddr(addr string) (netip.AddrPort, error) {
	return netip.ParseAddrPort(strings.Replace(addr, "localhost", "127.0.0.1", 1))
}

// backlog is how many connections can wait for Accept, as on Linux.
const backlog = 4096

type listener struct {
	owner    sockets
	addr     netip.AddrPort
	accepted chan net.Conn
	open     context.Context
	close    context.CancelFunc
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }
func (l *listener) Close() error   { l.close(); return nil }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

// pipe is one direction of a connection. Unlike with net.Pipe a write never waits, so both ends can write at once, as TLS does.
type pipe struct {
	changed                    *sync.Cond // its lock guards the other fields
	unread                     bytes.Buffer
	deadline                   time.Time // of reads
	readerClosed, writerClosed bool
}

func newPipe() *pipe { return &pipe{changed: sync.NewCond(new(sync.Mutex))} }

func (p *pipe) update(change func()) {
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	change()
	p.changed.Broadcast()
}

type conn struct {
	in, out *pipe
	addr    net.Addr
	latency time.Duration
	lost    Filter
	disown  func() bool
}

func (c *conn) Read(b []byte) (int, error) {
	p := c.in
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	for {
		switch {
		case p.readerClosed:
			return 0, &net.OpError{Op: "read", Net: "tcp", Err: net.ErrClosed}
		case !p.deadline.IsZero() && time.Until(p.deadline) <= 0:
			return 0, &net.OpError{Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded}
		case p.unread.Len() > 0:
			return p.unread.Read(b)
		case p.writerClosed:
			return 0, io.EOF
		case !p.deadline.IsZero():
			defer time.AfterFunc(time.Until(p.deadline), func() { p.update(func() {}) }).Stop()
		}
		p.changed.Wait()
	}
}

func (c *conn) Write(b []byte) (n int, err error) {
	time.Sleep(c.latency)
	if c.lost(len(b)) {
		return len(b), nil
	}
	p := c.out
	p.update(func() {
		if p.writerClosed {
			err = &net.OpError{Op: "write", Net: "tcp", Err: syscall.EPIPE}
			return
		}
		n, err = p.unread.Write(b)
		p.writerClosed = p.readerClosed // as with TCP, the first write after the other end's close succeeds
	})
	return n, err
}

func (c *conn) shut() {
	c.in.update(func() { c.in.readerClosed = true })
	c.out.update(func() { c.out.writerClosed = true })
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.update(func() { c.in.deadline = t })
	return nil
}

func (c *conn) Close() error                     { c.disown(); c.shut(); return nil }
func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return c.addr }
func (c *conn) RemoteAddr() net.Addr             { return c.addr }
