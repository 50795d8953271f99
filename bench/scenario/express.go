package scenario

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// mandatesPerSecond estimates how fast customers and their mandates are imported, for the progress line.
const mandatesPerSecond = 5000

// throughputExpress measures debits under mandates.
func throughputExpress() *Scenario {
	return &Scenario{
		Name:     "throughput-express",
		Help:     "debits under mandates at one node or three, compared with a hello world server",
		Defaults: Options{Seconds: 10, Customers: 100_000, Connections: 256, CoreFixed: true},
		Short:    Options{Seconds: 2, Customers: 5000},
		anyNodes: true,
		run:      func(ctx context.Context, b *bench) error { return b.express(ctx) },
	}
}

// mandated is the other side of a bank with mandates: the customers' telephones.
type mandated struct {
	ids    []string
	phones *people.Phones
}

func (m *mandated) close() { m.phones.Close() }

// mandates gives the first customers of the current bank a mandate each, and waits until the partner has been told of all.
// The caller must close the result.
func (b *bench) mandates(ctx context.Context, customers int) (_ *mandated, err error) {
	b.Do(fmt.Sprintf("%d customers consent to a mandate", customers))
	d, m := b.target.Demo, new(mandated)
	if m.phones, err = people.NewPhones(b.target.Gateway); err != nil {
		return nil, err
	}
	began := time.Now()
	if m.ids, err = people.Consents(ctx, d, d.Customers[:customers], m.phones, b.Seed); err == nil {
		waiting, cancel := context.WithTimeout(ctx, people.PrepareMax)
		defer cancel()
		err = b.auditor.Await(waiting, true)
	}
	if err != nil {
		m.close()
		return nil, err
	}
	b.Say("  %d mandates in %.0f s", len(m.ids), time.Since(began).Seconds())
	return m, nil
}

// importMandates is like mandates for all customers, but imports the mandates if the bank can.
func (b *bench) importMandates(ctx context.Context) (_ *mandated, err error) {
	if b.target.ImportMandates == nil {
		b.note("The mandates were made over the partner API and the consent pages.")
		return b.mandates(ctx, b.Customers)
	}
	b.Do(fmt.Sprintf("importing %d mandates", b.Customers))
	m, began := new(mandated), time.Now()
	if m.ids, err = b.target.ImportMandates(ctx); err != nil {
		return nil, err
	}
	b.Say("  %d mandates in %.0f s", len(m.ids), time.Since(began).Seconds())
	b.note("The mandates were imported with netbank mandates import.")
	if m.phones, err = people.NewPhones(b.target.Gateway); err != nil {
		return nil, err
	}
	return m, nil
}

// route is a way to divide a partner's connections among the nodes.
type route struct {
	phase, headline, where string
	urls                   []string
}

// routes returns the ways to the current bank that are measured. They leave out a cluster's balancer, which would run on
// another machine, and which the hello world server does not have either.
func (b *bench) routes(ctx context.Context) ([]route, error) {
	if b.target.Cluster == nil {
		return []route{{"express", "debits under mandates", "one node", []string{b.target.Demo.Partner.URL}}}, nil
	}
	leader, err := b.leader(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := b.target.Cluster.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	all := []route{
		{phase: "express", headline: "debits under mandates", where: "all nodes in equal parts, as behind a balancer"},
		{phase: "express-leader", headline: "the same, all sent to the leader", where: "the leader alone, so that none is forwarded"},
	}
	for _, n := range nodes {
		all[0].urls = append(all[0].urls, n.PartnerURL)
		if n.Name == leader {
			all[1].urls = []string{n.PartnerURL}
		}
	}
	return all, nil
}

// open opens connections to the route's nodes in turn.
func (r *route) open(ctx context.Context, partner load.Dialer, connections int) (*load.Pool, error) {
	dialers := make([]load.Dialer, len(r.urls))
	for i, address := range r.urls {
		u, err := url.Parse(address)
		if err != nil {
			return nil, fmt.Errorf("a node's partner port: %w", err)
		}
		dialers[i] = load.Dialer{Addr: u.Host, TLS: partner.TLS}
	}
	return load.NewPoolOf(ctx, dialers, connections)
}

// raiseMandated starts a bank whose customers have a mandate each.
func (b *bench) raiseMandated(ctx context.Context) (*mandated, []route, error) {
	b.Do("starting a bank")
	if err := b.raise(ctx, Bank{PasswordHash: "cheap", Mandates: true, Hello: true}); err != nil {
		return nil, nil, err
	}
	m, err := b.importMandates(ctx)
	if err != nil {
		return nil, nil, err
	}
	b.phones = m.phones
	routes, err := b.routes(ctx)
	if err != nil {
		m.close()
	}
	return m, routes, err
}

func (b *bench) express(ctx context.Context) error {
	b.result.Asked = "How many debits under mandates can the bank make per second? A partner sends each over mutual TLS, for a random mandate and with a random idempotency key, and waits for the core's answer. " +
		"Before and after, a hello world server takes the same requests over the same kind of connections."
	b.Plan(time.Duration(min(b.Nodes, 2))*3*b.measure() + time.Duration(b.Customers/mandatesPerSecond+10)*time.Second)
	m, routes, err := b.raiseMandated(ctx)
	if err != nil {
		return err
	}
	defer b.lower()
	defer m.close()
	webhooks, messages := b.webhooks.Received(), m.phones.Received()
	for i := range routes {
		r := &routes[i]
		if _, err := b.debits(ctx, r, m.ids, load.Run{WarmUp: b.warmUp(), Measure: b.measure()}); err != nil {
			return err
		}
		p := b.result.Phase(r.phase)
		b.headline(report.Headline{
			Name: r.headline, Value: p.PerSecond, Unit: "payments/s", Against: "a hello world server with the same requests, right before and after", Baseline: p.Baseline.PerSecond,
			Text: "Sent to " + r.where + ". Before it answers, the bank checks the mandate's limits, writes the payment to disk, sends the debit to the core, and writes the core's answer to disk.",
		})
		b.sustainedHeadline(r.phase, r.headline)
	}
	b.note("%d customers had one mandate each. For the %d debits, warm-up included, "+
		"the generator received %d webhooks for the partner and %d messages for customers. "+
		"A final answer needs no webhook, and the bank sends most notices after the burst.",
		len(m.ids), b.number, b.webhooks.Received()-webhooks, m.phones.Received()-messages)
	b.leftOut("The network; a balancer; a store that holds days of payments.")
	return b.audit(ctx, "")
}

// debits measures a closed loop of debits on one route. run says for how long.
func (b *bench) debits(ctx context.Context, r *route, mandates []string, run load.Run) (*load.Result, error) {
	b.Do("debits at " + r.where)
	bank, err := people.DoorsOf(b.target.Demo)
	if err != nil {
		return nil, err
	}
	b.pools = new(pools)
	defer b.pools.close()
	if b.pools.helloTLS, err = load.NewPool(ctx, load.Dialer{Addr: b.target.HelloTLS, TLS: bank.Partner.TLS}, b.Connections); err != nil {
		return nil, err
	}
	if b.pools.partner, err = r.open(ctx, bank.Partner, b.Connections); err != nil {
		return nil, err
	}
	b.pools.partner.Close() // the run opens it again: the bank does not wait for a first request as long as the hello world runs
	m, said := bank.Maker(b.Seed), people.NewWords(b.Connections)
	run.Pool, run.From = b.pools.partner, b.number
	var repeats people.Repeats
	run.Work = func(c *load.Client, n int64) load.Verdict {
		return m.ChargeUntilFinal(ctx, c, mandates, n, said, &repeats)
	}
	result, err := b.beside(ctx, report.Phase{
		Name: r.phase, What: "debits under mandates, settled by the core, at " + r.where, Server: "bank", TLS: true, Unit: "payments", RequestsEach: 1,
	}, func(into []byte, n int64) []byte { return m.Debit(into, mandates, n) }, run)
	if err != nil {
		return nil, err
	}
	b.number, b.told = result.Next, append(b.told, said.All()...)
	if repeated := repeats.Take(); len(repeated) > 0 {
		b.Say("  repeated: %s", byReason(repeated))
		b.note("%s: the partner repeated requests with their keys, for these reasons: %s.", r.phase, byReason(repeated))
	}
	if result.Failed > 0 {
		b.fail("%s: %d debits failed: %v", r.phase, result.Failed, result.Reasons)
	}
	return result, nil
}
