package balancer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"netbank/cluster/seldom"
)

// Balancer is a running balancer.
type Balancer struct {
	config Config
	logger *slog.Logger
	fronts []*front
	ctx    context.Context // done when the balancer is closed
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	lock     sync.Mutex
	backends []*backend // in the order of Set; those that are leaving stand last
	leader   string
	turn     int
	changed  chan struct{} // closed at the next change of a backend
	closed   bool
	links    map[*link]struct{}
}

// front is a listener with its counters.
type front struct {
	Front
	listener *net.TCPListener
	refusals atomic.Int64 // under way

	open      atomic.Int64
	accepted  atomic.Uint64
	refused   atomic.Uint64 // beyond the limit
	unserved  atomic.Uint64 // no backend took them in time
	warned    seldom.Line   // of a refusal
	bytesUp   atomic.Uint64 // from clients
	bytesDown atomic.Uint64 // to clients
}

// Listen opens every front and serves until Close. There are no backends yet; connections wait for them.
func Listen(c Config) (*Balancer, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	b := &Balancer{config: c, logger: c.Logger, changed: make(chan struct{}), links: make(map[*link]struct{})}
	for _, f := range c.Fronts {
		l, err := net.Listen("tcp", f.Addr)
		if err != nil {
			for _, open := range b.fronts {
				open.listener.Close()
			}
			return nil, fmt.Errorf("balancer: cannot listen on %s for %s: %w; stop the program that uses the address, or choose another one", f.Addr, f.Name, err)
		}
		b.fronts = append(b.fronts, &front{Front: f, listener: l.(*net.TCPListener)})
	}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	for _, f := range b.fronts {
		b.tasks.Go(func() { b.accept(f) })
	}
	return b, nil
}

// Addr returns the address of a front; nil: there is no such front.
func (b *Balancer) Addr(name string) net.Addr {
	for _, f := range b.fronts {
		if f.Name == name {
			return f.listener.Addr()
		}
	}
	return nil
}

// Set replaces the backends. A backend that is no longer listed gets no new connections, and keeps those that it has.
// If its addresses have changed, it counts as a new backend.
func (b *Balancer) Set(all []Backend) error {
	if err := b.config.checkBackends(all); err != nil {
		return err
	}
	b.lock.Lock()
	defer b.lock.Unlock()
	if b.closed {
		return ErrClosed
	}
	before := b.backends
	b.backends = nil
	for _, want := range all {
		i := slices.IndexFunc(before, func(old *backend) bool { return !old.leaving && old.same(want) })
		if i < 0 {
			b.backends = append(b.backends, b.begin(want))
			continue
		}
		b.backends = append(b.backends, before[i])
		before = slices.Delete(slices.Clone(before), i, i+1)
	}
	for _, old := range before {
		old.leaving = true
		old.end()
		if old.open > 0 {
			b.backends = append(b.backends, old)
		}
	}
	b.tell()
	return nil
}

// begin adds a backend and starts to check it. The lock is held.
func (b *Balancer) begin(want Backend) *backend {
	want.Addrs = maps.Clone(want.Addrs)
	k := &backend{Backend: want, since: time.Now(), heard: time.Now(), look: make(chan struct{}, 1)}
	ctx, end := context.WithCancel(b.ctx)
	k.end = end
	b.tasks.Go(func() { b.watch(ctx, k) })
	return k
}

// Lead sets the backend that leads, by name; empty: none.
func (b *Balancer) Lead(name string) {
	b.lock.Lock()
	defer b.lock.Unlock()
	if b.leader == name {
		return
	}
	b.leader = name
	if !b.closed {
		b.tasks.Go(b.leaveOldLeader)
	}
	b.tell()
}

// leaveOldLeader resets the connections that may not stay, after a moment: one of them may belong to the operator who
// has changed the leader, and the answer is still on its way.
func (b *Balancer) leaveOldLeader() {
	select {
	case <-b.ctx.Done():
		return
	case <-time.After(lastAnswerWait):
	}
	b.lock.Lock()
	defer b.lock.Unlock()
	for l := range b.links {
		if !b.mayStay(l) {
			l.reset()
		}
	}
}

// mayStay reports whether a connection may stay at its backend after the leader has changed. One that came while this
// leader led already is elsewhere because the leader did not take it. The lock is held.
func (b *Balancer) mayStay(l *link) bool {
	return b.leader == "" || l.front.Policy != ToLeader || l.backend.Name == b.leader || l.leader == b.leader
}

// tell wakes everybody who waits for a change. The lock is held.
func (b *Balancer) tell() {
	close(b.changed)
	b.changed = make(chan struct{})
}

// Stop closes the fronts; open connections continue.
func (b *Balancer) Stop() {
	for _, f := range b.fronts {
		f.listener.Close()
	}
}

// Close closes the fronts, resets every connection, and returns when all goroutines have ended.
func (b *Balancer) Close() {
	b.Stop()
	b.lock.Lock()
	b.closed = true
	b.cancel()
	for l := range b.links {
		l.reset()
	}
	b.lock.Unlock()
	b.tasks.Wait()
}

// accept accepts a front's connections until it is closed.
func (b *Balancer) accept(f *front) {
	backoff := 5 * time.Millisecond
	for {
		c, err := f.listener.AcceptTCP()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			b.logger.Warn("balancer: cannot accept a connection now; trying again", "front", f.Name, "error", err, "in", backoff)
			select {
			case <-b.ctx.Done():
				return
			case <-time.After(backoff):
			}
			backoff = min(2*backoff, acceptBackoffMax)
			continue
		}
		backoff = 5 * time.Millisecond
		f.accepted.Add(1)
		if f.open.Add(1) > int64(b.config.ConnectionsMax) {
			f.open.Add(-1)
			f.refused.Add(1)
			b.refuse(f, c, "too many connections are open")
			continue
		}
		b.tasks.Go(func() {
			defer f.open.Add(-1)
			b.serve(f, c)
		})
	}
}

// serve finds a backend for a connection and forwards the bytes.
func (b *Balancer) serve(f *front, client *net.TCPConn) {
	k, server, leader, err := b.connect(f)
	if err != nil {
		f.unserved.Add(1)
		b.refuse(f, client, "no backend took the connection")
		return
	}
	l := &link{front: f, backend: k, leader: leader, client: client, server: server, lost: func() { b.doubt(k) }}
	if !b.join(l) {
		l.reset()
		b.release(k)
		return
	}
	l.carry()
	b.lock.Lock()
	delete(b.links, l)
	b.lock.Unlock()
	b.release(k)
}

// join registers a link, so that it can be reset. It returns false if the link would have been reset already, because
// the balancer has been closed or the leader has changed since the backend was chosen.
func (b *Balancer) join(l *link) bool {
	b.lock.Lock()
	defer b.lock.Unlock()
	if b.closed || !b.mayStay(l) {
		return false
	}
	b.links[l] = struct{}{}
	l.backend.taken++
	return true
}

// errNobody means that no backend accepted a connection in time.
var errNobody = errors.New("balancer: no backend took the connection in time")

// connect opens a connection to the best backend that accepts it, and returns the leader at the moment of the choice.
// It tries each backend once, then waits for a change.
func (b *Balancer) connect(f *front) (*backend, *net.TCPConn, string, error) {
	limit := time.NewTimer(b.config.hold)
	defer limit.Stop()
	dialer := net.Dialer{Timeout: b.config.connectWait}
	var tried []*backend
	for {
		k, leader, changed := b.take(f, tried)
		if k != nil {
			c, err := dialer.DialContext(b.ctx, "tcp", k.Addrs[f.Name])
			if err == nil {
				return k, c.(*net.TCPConn), leader, nil
			}
			b.failed(k, err)
			tried = append(tried, k)
			select {
			case <-limit.C:
				return nil, nil, "", errNobody
			default:
			}
			continue
		}
		select {
		case <-changed:
			tried = tried[:0]
		case <-limit.C:
			return nil, nil, "", errNobody
		case <-b.ctx.Done():
			return nil, nil, "", ErrClosed
		}
	}
}

// refuse sends the front's refusal to a client, or resets the connection if there is none.
func (b *Balancer) refuse(f *front, c *net.TCPConn, why string) {
	now := time.Now()
	if _, due := f.warned.Due(now, time.Second); due {
		b.logger.Warn("balancer: a connection was refused (logged at most once a second)", "front", f.Name, "why", why, "refused", f.refused.Load(), "unserved", f.unserved.Load())
	}
	if len(f.Refusal) == 0 || f.refusals.Add(1) > refusalsMax || b.ctx.Err() != nil {
		if len(f.Refusal) > 0 {
			f.refusals.Add(-1)
		}
		abort(c)
		return
	}
	b.tasks.Go(func() {
		defer f.refusals.Add(-1)
		defer c.Close()
		// Closing with unread bytes would reset the connection, and the refusal could be lost.
		_ = c.SetDeadline(now.Add(refusalLimit))
		if _, err := c.Write(f.Refusal); err != nil {
			return
		}
		_ = c.CloseWrite()
		var waste [512]byte
		for {
			if _, err := c.Read(waste[:]); err != nil {
				return
			}
		}
	})
}

// abort closes a connection with a reset.
func abort(c *net.TCPConn) {
	_ = c.SetLinger(0)
	c.Close()
}

// refusedNow reports whether an error means that nobody listens or that the process is gone, so that a second try is
// pointless.
func refusedNow(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET)
}
