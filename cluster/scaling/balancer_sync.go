package scaling

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/internal/ticks"
)

// Intervals with which a leader tells balancers about workers.
const (
	// balancerPollEvery is the time between two checks for changes.
	balancerPollEvery = 100 * time.Millisecond
	// balancerResendEvery is how often balancers are told even if nothing has changed, because a restarted balancer has
	// lost the list.
	balancerResendEvery = 5 * time.Second
	// balancerGracePeriod is how long a worker may be disconnected before it is removed from balancers, and how long a new
	// leader waits for the workers that were there before. Balancers themselves notice sooner whether a worker answers.
	balancerGracePeriod = 3 * time.Second
	// balancerTimeout bounds each update of a balancer.
	balancerTimeout = 5 * time.Second
)

// BalancerSync sends the list of workers to load balancers while its node leads.
type BalancerSync struct {
	node      *cluster.Node
	followers func() map[journal.NodeID]Report
	balancers []Traffic
	logger    *slog.Logger
	failure   atomic.Pointer[error]
}

// NewBalancerSync creates a BalancerSync for a coordinator, which does nothing until Run is called. followers returns the
// followers' reports.
func NewBalancerSync(node *cluster.Node, followers func() map[journal.NodeID]Report, balancers []Traffic, logger *slog.Logger) *BalancerSync {
	return &BalancerSync{node: node, followers: followers, balancers: balancers, logger: logger}
}

// Err returns why a balancer does not have the list of workers; nil: nothing is known to be wrong.
func (b *BalancerSync) Err() error {
	if err := b.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Run keeps balancers informed about the workers while this node leads, until ctx is done.
func (b *BalancerSync) Run(ctx context.Context) {
	var (
		known routeTable
		sent  []Route
		at    time.Time
	)
	for range ticks.Every(ctx.Done(), balancerPollEvery) {
		n := b.node
		if !n.Leading() {
			known, sent, at = routeTable{}, nil, time.Time{}
			b.failure.Store(nil)
			continue
		}
		m := n.Membership()
		up := make(map[journal.NodeID]bool)
		for _, f := range n.Followers() {
			up[f.Node] = f.Up
		}
		next, ready := known.update(time.Now(), b.followers(), func(node journal.NodeID) bool { return up[node] }, func(node journal.NodeID) bool {
			of := m.Node(node)
			return of != nil && of.Member() && of.Role == journal.RoleWorker
		})
		if !ready || slices.Equal(next, sent) && time.Since(at) < balancerResendEvery {
			continue
		}
		err, before := sendRoutes(ctx, b.balancers, next), b.failure.Load()
		sent, at = next, time.Now()
		switch {
		case err == nil:
			if before != nil {
				b.logger.Info("all balancers have the list of workers again", "workers", len(next))
			}
			b.failure.Store(nil)
		case before == nil || err.Error() != (*before).Error():
			b.failure.Store(&err)
			b.logger.Warn("the list of workers could not be sent to a balancer; trying again", "workers", len(next), "error", err)
		}
	}
}

// sendRoutes sends the list of workers to all balancers at once: one that hangs must not keep it from the others.
func sendRoutes(ctx context.Context, all []Traffic, routes []Route) error {
	ctx, cancel := context.WithTimeout(ctx, balancerTimeout)
	defer cancel()
	errs := make([]error, len(all))
	var sending sync.WaitGroup
	for i, t := range all {
		sending.Go(func() { errs[i] = t.Steer(ctx, routes) })
	}
	sending.Wait()
	return errors.Join(errs...)
}

// routeTable records the workers while this node leads.
type routeTable struct {
	since time.Time // when this node began to lead
	seen  map[journal.NodeID]seenRoute
}

type seenRoute struct {
	route Route
	at    time.Time // when the worker was last up
}

// update applies the followers' reports. ready is false while a new leader waits for the workers that were there before.
func (r *routeTable) update(now time.Time, reports map[journal.NodeID]Report, up func(journal.NodeID) bool, worker func(journal.NodeID) bool) (all []Route, ready bool) {
	if r.since.IsZero() {
		r.since, r.seen = now, make(map[journal.NodeID]seenRoute)
	}
	for node, a := range reports {
		if !worker(node) {
			continue
		}
		if up(node) {
			r.seen[node] = seenRoute{routeOf(node, &a), now}
		}
	}
	for node, s := range r.seen {
		if now.Sub(s.at) > balancerGracePeriod || !worker(node) {
			delete(r.seen, node)
			continue
		}
		all = append(all, s.route)
	}
	slices.SortFunc(all, func(a, b Route) int { return cmp.Compare(a.Node, b.Node) })
	return all, now.Sub(r.since) > balancerGracePeriod
}

// routeOf returns where balancers reach a worker. A worker that is not ready gets no new connections: it may not serve
// yet, or it is being drained.
func routeOf(node journal.NodeID, a *Report) Route {
	route := Route{Node: node, Customer: a.Customers, Partner: a.Partners, Draining: !a.Ready}
	if u, err := url.Parse(a.Operator); err == nil {
		// Only an IP address is set. For a host name the balancer's own configuration is better.
		if addr, err := netip.ParseAddrPort(u.Host); err == nil && !addr.Addr().IsUnspecified() {
			route.Operator = u.Host
		}
	}
	return route
}
