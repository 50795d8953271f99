package dialer

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"
)

// lookup is a hedged request: while the first attempt waits, further ones pass over the servers that have not answered.
// Each is a whole lookup by package net, which so keeps /etc/hosts, search domains and options to itself.
type lookup struct {
	resolver *Resolver
	system   *net.Resolver
	host     string
	name     *name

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
			if ips, err := l.ask(ctx, attempt); err == nil {
				mu.Lock()
				defer mu.Unlock()
				l.finish(ips, nil)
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
	ips, err := l.ask(ctx, 0)
	mu.Lock()
	defer mu.Unlock()
	l.name.slowAt = time.Now()
	if slow.Stop() && answered(err) {
		l.name.slowAt = time.Time{}
	}
	l.finish(ips, err)
}

// answered reports whether a name server has given addresses, or said that there are none.
func answered(err error) bool {
	if failure, ok := errors.AsType[*net.DNSError](err); ok {
		return failure.IsNotFound
	}
	return err == nil
}

// finish gives the first result to the dials that wait. The caller holds resolver.mu.
func (l *lookup) finish(ips []net.IPAddr, err error) {
	if l.finished {
		return
	}
	l.finished = true
	if answered(err) {
		l.name.ips = ips
	}
	l.name.err = err
	close(l.name.pending)
	l.name.pending = nil
}

func (l *lookup) ask(ctx context.Context, attempt int) ([]net.IPAddr, error) {
	dial := l.system.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	// The C library's resolver cannot pass over a server. Without StrictErrors, a hedge that has no server left
	// would go on to the next search domain.
	hedged := attempt > 0
	r := &net.Resolver{PreferGo: l.system.PreferGo || hedged, StrictErrors: l.system.StrictErrors || hedged}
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
		return conn, err
	}
	if query := l.resolver.query; query != nil {
		return query(r, ctx, l.host)
	}
	ips, err := r.LookupIPAddr(ctx, l.host)
	if err == nil && len(ips) == 0 {
		err = &net.DNSError{Name: l.host, Err: "the name server has given no address"}
	}
	return ips, err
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
