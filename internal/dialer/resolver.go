package dialer

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"time"
)

// RefreshEvery is how often a node calls Refresh for each name that it may have to dial.
const RefreshEvery = 5 * time.Second

const (
	nextServerAfter = 100 * time.Millisecond
	lastAnswerAfter = 150 * time.Millisecond // time for the second server, and half of a risk check's default
	slowAfter       = time.Second
	lookupTimeout   = 30 * time.Second
	slowFor         = 2 * lookupTimeout // for a name that is not looked up again
	serversMax      = 3                 // of resolv.conf(5)
	namesMax        = 1024
)

// Default has the bank's own names. Like the name servers, it belongs to the whole process.
var Default = new(Resolver)

// Resolver looks names up with the settings of net.DefaultResolver, and keeps the last answers. Its zero value is
// ready for concurrent use.
type Resolver struct {
	query func(*net.Resolver, context.Context, string) ([]net.IPAddr, error) // nil, except in tests

	mu    sync.Mutex // guards names and their fields
	names map[string]*name
}

type answer struct {
	ips  []net.IPAddr
	fqdn string // the name with the search domain that has it; empty: no server was asked by UDP
}

type name struct {
	answer                // the last one
	err     error         // of the last lookup
	pending chan struct{} // closed when the lookup has a result; nil: none is awaited
	asked   time.Time     // when the last lookup began
	slowAt  time.Time     // zero: the first name server has answered in time
	dialled bool
}

// Host returns the host of a URL or of HOST:PORT.
func Host(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return u.Hostname()
	}
	host, _, _ := net.SplitHostPort(address)
	return host
}

// LookupFailed reports whether err is about a name, and not about the server that bears it.
func LookupFailed(err error) bool { return errors.As(err, new(*net.DNSError)) }

func needsNameServer(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != "" && host != "localhost"
}

// Refresh begins a lookup, so that there is an answer before the first dial, and Slow is up to date without dials.
func (r *Resolver) Refresh(host string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if needsNameServer(host) {
		r.begin(host)
	}
}

// Slow returns the names for which a name server has lately been slow or has failed, sorted.
func (r *Resolver) Slow() (hosts []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for host, n := range r.names {
		needed := n.dialled || len(n.ips) > 0 // or perhaps only a proxy can resolve it
		if needed && time.Since(n.slowAt) < slowFor {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// Explain returns err, unless that is a timeout while the host of an address still has no address: then it names the name server.
// net/http does not say what a request was waiting for.
func (r *Resolver) Explain(address string, err error) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	host := Host(address)
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.names[host]; n != nil && n.dialled && n.pending != nil && len(n.ips) == 0 {
		return unanswered(host, err)
	}
	return err
}

func unanswered(host string, cause error) error {
	return dialError(&net.DNSError{Name: host, Err: "the name server has not answered", UnwrapErr: cause, IsTimeout: !errors.Is(cause, context.Canceled)})
}

// dialError has the form by which callers know that nothing was sent.
func dialError(err error) error { return &net.OpError{Op: "dial", Net: "tcp", Err: err} }

// resolve returns at least one address, or an error.
func (r *Resolver) resolve(ctx context.Context, host string) ([]net.IPAddr, error) {
	r.mu.Lock()
	n := r.begin(host)
	n.dialled = true
	pending := n.pending
	var late <-chan time.Time
	if len(n.ips) > 0 {
		late = time.After(lastAnswerAfter - time.Since(n.asked))
	}
	r.mu.Unlock()
	select {
	case <-ctx.Done():
		return nil, unanswered(host, ctx.Err())
	case <-pending:
	case <-late:
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(n.ips) == 0 {
		return nil, dialError(n.err)
	}
	return n.ips, nil
}

// begin starts a lookup unless one is awaited. The caller holds mu.
func (r *Resolver) begin(host string) *name {
	if r.names == nil {
		r.names = map[string]*name{}
	}
	n := r.names[host]
	if n == nil {
		if len(r.names) >= namesMax {
			byAge := func(a, b string) int { return r.names[a].asked.Compare(r.names[b].asked) }
			delete(r.names, slices.MinFunc(slices.Collect(maps.Keys(r.names)), byAge))
		}
		n = new(name)
		r.names[host] = n
	}
	if n.pending == nil {
		n.pending = make(chan struct{})
		n.asked = time.Now()
		l := &lookup{resolver: r, system: net.DefaultResolver, host: host, name: n, known: n.answer}
		go l.run()
	}
	return n
}
