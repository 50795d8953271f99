package people

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"netbank/bench/audit"
	"netbank/bench/demo"
	"netbank/bench/load"
)

// Limits of a preparation.
const (
	// PrepareMax limits the time. A bank's sessions end after five idle minutes, so the first customer who signed in
	// must not wait longer than that.
	PrepareMax = 4 * time.Minute
	// SignInsAtOnce is how many customers sign in at a time, over all processes. A bank has 64 places for each
	// processor that checks passwords, and refuses further sign-ins.
	SignInsAtOnce = 64
	// createsAtOnce is how many payments are created at a time, over all processes.
	createsAtOnce = 64
	// shopConnections is how many connections the platform of a job of customers keeps to the bank at most, over all
	// processes. When the bank is slow, further requests wait for one of them.
	shopConnections = 128
	// prepareTries is how often each part is tried.
	prepareTries = 50
	// prepareWait is the wait before the second try. It doubles with each further try, up to prepareWaitMax.
	prepareWait    = 20 * time.Millisecond
	prepareWaitMax = time.Second
)

// Prepared is a job that is ready to run.
type Prepared struct {
	// Start is when Run begins, for processes that share a job. Zero: at once.
	Start time.Time
	// End, if it is closed, ends an open loop early.
	End <-chan struct{}

	job             Job
	maker           *Maker
	device          string // name of the cookie by which a bank recognises a browser
	customers, shop *load.Lines
	phones          *Phones   // nil without Job.Gateway
	provider        *provider // nil: the bank has none
	roster          *roster
	ready           []Checkout // for Confirm, in the order in which this process uses them
	stock           []Order    // the same in all processes; with Job.InAdvance, one for each visit of this process
	from            int64      // number of the run's first request
	index           [steps]int // into CrowdRun.Steps; negative: not recorded
	took            time.Duration
	ran             bool

	buffers       sync.Pool // of *[]byte, for requests
	words         notes[audit.Told]
	unsettled     notes[string]
	confirmations notes[Confirmation]
	signIns       notes[time.Time]
	admissions    notes[Admission]
	waits         notes[Wait]
	requests      atomic.Int64 // to the customer pages
	keptInLine    atomic.Int64 // connections of browsers that wait in the line
	retries       atomic.Int64
	unserved      atomic.Int64
	last          atomic.Int64 // when the last customer left, in nanoseconds since the start of the run
}

// Prepare does everything that must happen before the run: it creates payments and signs customers in. The caller must
// call Run or Close on the result.
//
// The run opens its connections when they are first needed, during the warm-up. A bank closes connections on which no
// request arrives within a few seconds, so if they were opened earlier, requests would fail.
func Prepare(ctx context.Context, d *demo.Demo, j Job) (*Prepared, error) {
	withPartner := *d
	withPartner.Partner = cmp.Or(j.Partner, d.Partner)
	bank, err := DoorsOf(&withPartner)
	if err != nil {
		return nil, err
	}
	return prepareAt(ctx, d, bank, j)
}

func prepareAt(ctx context.Context, d *demo.Demo, bank *Doors, j Job) (_ *Prepared, err error) {
	began := time.Now()
	if err := j.Check(); err != nil {
		return nil, err
	}
	p := &Prepared{job: j}
	defer func() {
		if err != nil {
			p.Close()
		}
	}()
	if j.people() {
		if p.roster, err = newRoster(d, &j); err != nil {
			return nil, err
		}
	}
	if d.Provider.URL != "" {
		p.provider = newProvider(d, j.share(j.Connections))
	}
	if j.Gateway.URL != "" {
		phones, err := j.Gateway.open()
		if err != nil {
			return nil, err
		}
		p.phones = phones
	}
	if err := p.open(bank); err != nil {
		return nil, err
	}
	if err := p.prepare(ctx, bank); err != nil {
		return nil, err
	}
	p.took = time.Since(began)
	return p, nil
}

// open creates the connection pools and the Maker.
func (p *Prepared) open(bank *Doors) (err error) {
	j := &p.job
	p.maker = bank.Maker(j.Seed)
	p.maker.Notify, p.maker.terms = j.Notify, j.Terms
	p.device = p.maker.Cookie + deviceSuffix
	for i := range p.index {
		p.index[i] = -1
	}
	for i, s := range j.steps() {
		p.index[s] = i
	}
	mine := max(1, j.share(j.Connections))
	if p.customers, err = load.NewLines(bank.Customer, mine); err != nil {
		return err
	}
	if ByCustomers(j.Kind) {
		mine = max(1, j.share(min(j.Connections, shopConnections)))
	}
	p.shop, err = load.NewLines(bank.Partner, mine)
	return err
}

// prepare does what the job's kind needs. The payments that it creates have numbers before those of the run, except for
// Confirm and Flow, where they are the run's payments.
func (p *Prepared) prepare(ctx context.Context, bank *Doors) error {
	j := &p.job
	p.from = j.Number
	createsPayments := j.Kind == Flow || j.Kind == Debit
	if createsPayments && !j.InAdvance {
		return nil
	}
	shop, err := p.pool(ctx, bank.Partner, createsAtOnce)
	if err != nil {
		return err
	}
	defer shop.Close()
	switch j.Kind {
	case SignIn:
		stock := cmp.Or(j.Stock, StockDefault)
		p.from += int64(stock)
		// Each process creates the whole stock with the same keys and therefore gets the same payments. So the payment
		// that a request is about does not depend on the number of processes.
		if p.stock, err = p.creates(ctx, shop, stock, func(i int) int64 { return j.Number + int64(i) }); err != nil {
			return err
		}
	case Confirm, Flow:
		turns, err := p.turns()
		if err != nil {
			return err
		}
		if j.Kind == Confirm && turns > len(p.roster.members) {
			return fmt.Errorf("people: %s: %d confirmations for %d customers in this process; seed more customers or offer less", j.Name, turns, len(p.roster.members))
		}
		if p.stock, err = p.creates(ctx, shop, turns, func(i int) int64 { return j.Number + p.place(i) }); err != nil {
			return err
		}
	}
	if j.Kind != Confirm {
		return nil
	}
	site, err := p.pool(ctx, bank.Customer, SignInsAtOnce)
	if err != nil {
		return err
	}
	defer site.Close()
	return p.toCodePage(ctx, site)
}

// turns returns the maximum number of flows that this process will start: those of the schedule, or one per customer.
func (p *Prepared) turns() (int, error) {
	if p.job.AtOnce > 0 {
		return len(p.roster.members), nil
	}
	arrivals, err := p.job.Arrivals()
	return p.job.share(int(arrivals)), err
}

// pool opens this process's share of a number of connections for the preparation.
func (p *Prepared) pool(ctx context.Context, d load.Dialer, most int) (*load.Pool, error) {
	return load.NewPool(ctx, d, max(1, p.job.share(min(most, p.job.Connections))))
}

// each calls do for each of a number of things, several at a time, and repeats calls that were refused or failed.
func each(ctx context.Context, pool *load.Pool, all int, do func(c *load.Client, i int) load.Verdict) error {
	if all == 0 {
		return nil
	}
	work := func(c *load.Client, n int64) load.Verdict {
		for tries := 1; ; tries++ {
			v := do(c, int(n))
			if v.Outcome == load.Completed || tries >= prepareTries || ctx.Err() != nil {
				return v
			}
			select {
			case <-ctx.Done():
			case <-time.After(min(time.Duration(tries)*prepareWait, prepareWaitMax)):
			}
		}
	}
	r, err := load.Closed(ctx, load.Run{Pool: pool, Work: work, Measure: PrepareMax, Limit: int64(all)})
	if err != nil {
		return err
	}
	if r.Completed < int64(all) {
		return fmt.Errorf("only %d of %d were ready after %v: %v", r.Completed, all, r.Elapsed.Round(time.Millisecond), r.Reasons)
	}
	return nil
}

// place converts an index in this process's share to the index over all processes.
func (p *Prepared) place(i int) int64 { return int64(i)*int64(p.job.of()) + int64(p.job.Share) }

// creates creates payments with the given numbers.
func (p *Prepared) creates(ctx context.Context, shop *load.Pool, all int, number func(i int) int64) ([]Order, error) {
	orders := make([]Order, all)
	err := each(ctx, shop, all, func(c *load.Client, i int) (v load.Verdict) {
		n := number(i)
		if orders[i], v = p.maker.Place(c, n); v.Outcome == load.Completed {
			p.words.add(n, audit.Told{Payment: orders[i].ID, Source: audit.ByAPI, Status: "RCVD", Version: 1})
		}
		return v
	})
	if err != nil {
		return nil, fmt.Errorf("people: %s: creating payments: %w", p.job.Name, err)
	}
	return orders, nil
}

// toCodePage takes each customer to the code page of a separate payment.
func (p *Prepared) toCodePage(ctx context.Context, site *load.Pool) error {
	p.ready = make([]Checkout, len(p.stock))
	err := each(ctx, site, len(p.ready), func(c *load.Client, i int) load.Verdict {
		way := &p.ready[i]
		*way = Checkout{Order: p.stock[i], Who: p.roster.members[i].Person}
		w := Browser{p.maker, c}
		var bad *load.Verdict
		if way.SignIn, bad = w.enter(way.Order.Link, &way.Cookie); bad != nil {
			return *bad
		}
		return w.Arrive(way, func(int) {})
	})
	if err != nil {
		return fmt.Errorf("people: %s: customers at the code page: %w", p.job.Name, err)
	}
	p.stock = nil
	for i := range p.ready {
		p.ready[i].Who = Person{} // the roster has it
		p.roster.members[i].cookies.session = p.ready[i].Cookie
	}
	return nil
}

// Close closes the connections.
func (p *Prepared) Close() {
	if p.phones != nil {
		p.phones.Close()
	}
	if p.provider != nil {
		p.provider.transport.CloseIdleConnections()
	}
	for _, l := range []*load.Lines{p.customers, p.shop} {
		if l != nil {
			l.Close()
		}
	}
}

// errRun means that Run was called twice.
var errRun = errors.New("people: a job runs once; prepare it again")
