package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"netbank/bench/demo"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// pageViews measures what the session cache saves.
func pageViews() *Scenario {
	return &Scenario{
		Name:     "page-views",
		Help:     "hit rate of the session cache, and the cost of a page view with and without it, at a coordinator and at a worker",
		Defaults: Options{Seconds: 5, Nodes: 3, Workers: 1, Customers: 24_000, CoreSeats: 256, CoreFixed: true},
		Short:    Options{Seconds: 1, Customers: 6_000},
		cluster:  true,
		run:      func(ctx context.Context, b *bench) error { return b.pageViews(ctx) },
	}
}

// viewRoles are the roles of the nodes at which pages are viewed.
var viewRoles = []string{"coordinator", "worker"}

// viewed is what was measured at one node.
type viewed struct {
	hitRate float64 // per cent, in whole payments
	micros  float64 // of all nodes' processors, for one view
	lookups float64 // at a coordinator, for one view
}

func (b *bench) pageViews(ctx context.Context) error {
	b.result.Asked = "What does the session cache save? Signed-in customers open their pages at a coordinator and at a worker, first in a bank with the cache and then in one without."
	b.Plan(4*(b.measure()+b.warmUp()) + time.Minute)
	with, err := b.viewsAtBank(ctx, "cached", false)
	if err != nil {
		return err
	}
	without, err := b.viewsAtBank(ctx, "uncached", true)
	if err != nil {
		return err
	}
	for i, role := range viewRoles {
		b.headline(report.Headline{
			Name: "hit rate at a " + role, Value: with[i].hitRate, Unit: "%",
			Text: "Lookups that the cache answered in whole payments, from the sign-in to the result, each page once. The lookups that fill the cache count as misses.",
		})
		b.headline(report.Headline{
			Name: "a page view at a " + role, Value: with[i].micros, Unit: "µs", Against: "the same without the cache", Baseline: without[i].micros,
			Text: fmt.Sprintf("Processor time of all nodes for a confirm, code or result page. A view took %.2f lookups at another node with the cache, and %.2f without.", with[i].lookups, without[i].lookups),
		})
	}
	b.leftOut("The balancer, thinking times, style sheets; password hashes as strong as the product's.")
	return nil
}

// viewsAtBank starts a bank, and measures one node of each of viewRoles.
func (b *bench) viewsAtBank(ctx context.Context, arm string, noCache bool) (all []viewed, err error) {
	b.Do(arm + ": starting a bank")
	if err := b.raise(ctx, Bank{PasswordHash: "cheap", NoCache: noCache, Hello: true}); err != nil {
		return nil, err
	}
	defer b.lower()
	s := &oneNode{bench: b}
	if err := s.open(ctx); err != nil {
		return nil, err
	}
	defer s.pools.close()
	nodes, err := b.target.Cluster.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	for _, role := range viewRoles {
		at := slices.IndexFunc(nodes, func(n demo.Node) bool { return n.Role == role && (n.Leader || role == "worker") })
		if at < 0 {
			return nil, fmt.Errorf("the bank has no %s to measure", role)
		}
		b.Do(arm + ": pages at a " + role)
		v, err := s.viewsAt(ctx, role+"-"+arm, nodes, &nodes[at])
		if err != nil {
			return nil, fmt.Errorf("%s, %s: %w", role, arm, err)
		}
		all = append(all, v)
	}
	return all, b.audit(ctx, arm)
}

// viewsAt lets some customers pay at a node, and others stop before that. Then they all open their last pages in turn.
func (s *oneNode) viewsAt(ctx context.Context, name string, nodes []demo.Node, at *demo.Node) (v viewed, err error) {
	pool, err := load.NewPool(ctx, load.Dialer{Addr: strings.TrimPrefix(at.CustomerURL, "http://")}, s.Connections)
	if err != nil {
		return v, err
	}
	defer pool.Close()
	balanced := s.pools.customer
	s.pools.customer = pool
	defer func() { s.pools.customer = balanced }()

	before, err := cacheCountsAt(ctx, at.OperatorURL)
	if err != nil {
		return v, err
	}
	pages, err := s.payOnce(ctx, len(s.people)/6)
	if err != nil {
		return v, err
	}
	paid, err := cacheCountsAt(ctx, at.OperatorURL)
	if err != nil {
		return v, err
	}
	v.hitRate = 100 * (paid.hits - before.hits) / max(paid.hits-before.hits+paid.misses-before.misses, 1)

	unpaid, err := s.arrivals(ctx, "", len(s.people)/6)
	if err != nil {
		return v, err
	}
	for _, visit := range unpaid {
		confirm, _, _ := strings.Cut(strings.Replace(visit.Code, "/code?", "/confirm?", 1), "&")
		pages = append(pages, pageOf{confirm, visit.Cookie}, pageOf{visit.Code, visit.Cookie})
	}
	if before, err = cacheCountsAt(ctx, at.OperatorURL); err != nil {
		return v, err
	}
	r, phase, err := s.run(ctx, report.Phase{
		Name: "views-" + name, What: "confirm, code and result pages of signed-in customers", Server: "bank", Unit: "pages", RequestsEach: 1,
	}, load.Run{Pool: pool, Measure: s.measure(), Work: func(c *load.Client, n int64) load.Verdict {
		return pages[load.Mix(s.Seed, uint64(n))%uint64(len(pages))].open(people.Browser{Maker: s.m, Client: c})
	}}, nil)
	if err != nil {
		return v, err
	}
	if r.Completed == 0 || r.Failed > 0 {
		return v, fmt.Errorf("%d pages were shown, and %d failed: %v", r.Completed, r.Failed, r.Reasons)
	}
	after, err := cacheCountsAt(ctx, at.OperatorURL)
	for _, n := range nodes {
		v.micros += 1e6 * phase.Processes[n.Name].CPUSeconds / float64(r.Completed)
	}
	v.lookups = (after.lookups - before.lookups) / float64(r.Completed)
	return v, err
}

// pageOf is a page of a signed-in customer.
type pageOf struct{ path, cookie string }

func (p pageOf) open(b people.Browser) load.Verdict {
	if _, bad := b.Open(p.path, &p.cookie); bad != nil {
		return *bad
	}
	return load.Verdict{}
}

// payOnce takes customers from the sign-in to the result, and returns their result pages.
func (s *oneNode) payOnce(ctx context.Context, customers int) ([]pageOf, error) {
	visits, err := s.arrivals(ctx, "", customers)
	if err != nil {
		return nil, err
	}
	results := make([]pageOf, len(visits))
	pool := s.pools.customer
	r, err := load.Closed(ctx, load.Run{Pool: pool, Measure: prepareMax, Limit: int64(len(visits)), Work: func(c *load.Client, n int64) load.Verdict {
		b, v := people.Browser{Maker: s.m, Client: c}, &visits[n]
		if _, bad := b.Open(v.Code, &v.Cookie); bad != nil {
			return *bad
		}
		result, bad := b.Send(v.Code, &v.Cookie, "result", "csrf", v.CSRF, "code", people.Code(v.Who.Seed, time.Now()))
		if bad != nil {
			return *bad
		}
		results[n] = pageOf{result, v.Cookie}
		return results[n].open(b)
	}})
	if err != nil {
		return nil, err
	}
	if r.Completed == 0 {
		return nil, fmt.Errorf("no customer has paid: %v", r.Reasons)
	}
	if len(r.Reasons) > 0 {
		s.note("Only %d of %d customers have paid: %v.", r.Completed, len(visits), r.Reasons)
	}
	return slices.DeleteFunc(results, func(p pageOf) bool { return p.path == "" }), nil
}

// cacheCounts are a node's counters of its caches, and of its lookups at a coordinator.
type cacheCounts struct{ hits, misses, lookups float64 }

func cacheCountsAt(ctx context.Context, operator string) (c cacheCounts, err error) {
	families, err := metricsAt(ctx, operator)
	for _, m := range slices.Concat(families["netbank_session_cache_total"].GetMetric(), families["netbank_page_cache_total"].GetMetric()) {
		for _, label := range m.GetLabel() {
			switch label.GetValue() {
			case "hit":
				c.hits += m.GetCounter().GetValue()
			case "miss":
				c.misses += m.GetCounter().GetValue()
			}
		}
	}
	for _, m := range families["netbank_stream_lookups_total"].GetMetric() {
		c.lookups += m.GetCounter().GetValue()
	}
	return c, err
}
