package dialer

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// lookup is a hedged request: while the first attempt waits, further ones pass over the servers that have not answered.
// Each is a whole lookup by package net, which so keeps /etc/hosts, search domains and options to itself.
type lookup struct {
	resolver *Resolver
	system   *net.Resolver
	host     string
	name     *name
	known    answer // when the lookup began

	// Guarded by resolver.mu.
	exchanges []exchange
	finished  bool
}

// exchange is one question to a name server.
type exchange struct {
	attempt int
	server  string
	ctx     context.Context // package net cancels it when the exchange ends
}

func (l *lookup) run() {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	mu := &l.resolver.mu
	for attempt := 1; attempt <= serversMax; attempt++ {
		hedge := time.AfterFunc(time.Duration(attempt)*nextServerAfter, func() {
			// Errors do not count: a fallback server may not know the bank's internal names.
			// Without strict errors, a hedge that has no server left would go on to the next search domain.
			if found, err := l.ask(ctx, attempt, l.host, true); err == nil {
				mu.Lock()
				defer mu.Unlock()
				l.finish(found, nil)
			}
		})
		defer hedge.Stop()
	}
	// Even if it has lost, the first attempt goes on until it is known whether its server is slow.
	slow := time.AfterFunc(slowAfter, func() {
		mu.Lock()
		defer mu.Unlock()
		l.name.slowAt = time.Now()
		if l.finished {
			cancel()
		}
	})
	found, err := l.ask(ctx, 0, l.host, false)
	if err != nil && answered(err) && len(l.known.ips) > 0 {
		// Package net also says "not found" if one search domain has failed and the others lack the name. StrictErrors would
		// give up at a failing domain that never had it, and does not cover refusals. So the full name decides.
		found, err = l.ask(ctx, 0, cmp.Or(l.known.fqdn, l.host), true)
	}
	mu.Lock()
	defer mu.Unlock()
	l.name.slowAt = time.Now()
	if slow.Stop() && answered(err) {
		l.name.slowAt = time.Time{}
	}
	l.finish(found, err)
}

// answered reports whether a name server has given addresses, or said that there are none.
func answered(err error) bool {
	if failure, ok := errors.AsType[*net.DNSError](err); ok {
		return failure.IsNotFound
	}
	return err == nil
}

// finish gives the first result to the dials that wait. The caller holds resolver.mu.
func (l *lookup) finish(found answer, err error) {
	if l.finished {
		return
	}
	l.finished = true
	if answered(err) {
		l.name.answer = found
	}
	l.name.err = err
	close(l.name.pending)
	l.name.pending = nil
}

func (l *lookup) ask(ctx context.Context, attempt int, host string, strictErrors bool) (found answer, err error) {
	dial := l.system.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	// The C library's resolver cannot pass over a server.
	r := &net.Resolver{PreferGo: l.system.PreferGo || attempt > 0, StrictErrors: l.system.StrictErrors || strictErrors}
	var fqdn atomic.Pointer[string] // of the last question: the search ends at the domain that has the name
	fqdn.Store(new(string))
	r.Dial = func(ctx context.Context, network, server string) (net.Conn, error) {
		if !l.admit(exchange{attempt, server, ctx}) {
			return nil, dialError(errors.New("this name server is passed over"))
		}
		conn, err := dial(ctx, network, server)
		if err == nil { // package net would keep the socket of a cancelled lookup until its timeout
			context.AfterFunc(ctx, func() {
				if errors.Is(ctx.Err(), context.Canceled) {
					conn.Close()
				}
			})
		}
		if udp, ok := conn.(*net.UDPConn); ok {
			return questionRecorder{udp, &fqdn}, err
		}
		return conn, err
	}
	query := l.resolver.query
	if query == nil {
		query = (*net.Resolver).LookupIPAddr
	}
	if found.ips, err = query(r, ctx, host); len(found.ips) > 0 {
		found.fqdn = *fqdn.Load()
	} else if err == nil {
		err = &net.DNSError{Name: l.host, Err: "the name server has given no address"}
	}
	return found, err
}

// questionRecorder notes the name that a server is asked for, which package net does not tell.
type questionRecorder struct {
	*net.UDPConn
	fqdn *atomic.Pointer[string]
}

func (c questionRecorder) Write(packet []byte) (int, error) {
	var m dnsmessage.Message
	if m.Unpack(packet) == nil && len(m.Questions) == 1 {
		c.fqdn.Store(new(m.Questions[0].Name.String()))
	}
	return c.UDPConn.Write(packet)
}

// admit records an exchange, unless an earlier attempt still waits for its server. The last attempt may ask any
// server, because a packet may have been lost.
func (l *lookup) admit(e exchange) bool {
	l.resolver.mu.Lock()
	defer l.resolver.mu.Unlock()
	needless := l.finished && e.attempt > 0
	passedOver := e.attempt < serversMax && slices.ContainsFunc(l.exchanges, func(other exchange) bool {
		return other.attempt < e.attempt && other.server == e.server && other.ctx.Err() == nil
	})
	if needless || passedOver {
		return false
	}
	l.exchanges = append(l.exchanges, e)
	return true
}
