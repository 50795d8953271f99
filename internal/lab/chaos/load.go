package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"netbank/bench/audit"
	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
)

// Limits of a load.
const (
	underWayMax = 300                    // visits at once; one that comes while so many are under way does not begin
	patience    = 5                      // tries of one step
	retryPause  = 200 * time.Millisecond // before the next try
	callTimeout = 8 * time.Second
	newestKept  = 256 // payments that are looked at beside their visits
)

// The payee of all payments.
const (
	shopAccount = "6228480000000000017"
	shopName    = "Chaos Shop"
)

// load simulates the bank's users. They start at random moments, however slow the bank is (an open load), and record
// what they do and what they are told.
type load struct {
	rig     *rig
	history *History
	rng     *rand.Rand
	name    string // of this load, in its idempotency keys

	endpoints []endpoint
	people    chan *person
	// twice are people who go from page to page by themselves: to sign in a second time while they confirm, or to confirm
	// in a rush. They run no other visits, which would not know which of their codes are used up.
	twice   chan *person
	owners  chan *person // people who pay by passkey; they are few, so that each does so many times
	victims chan *person // people whose accounts are stolen and recovered
	visits  sync.WaitGroup
	session atomic.Int64
	clients atomic.Int64

	cuts                                cuts
	rushes                              rushes
	backlog                             *backlog // nil: no order has a bookBy
	begun, turnedAway, settled, unknown atomic.Int64
	replaced                            atomic.Int64 // sessions ended by a second sign-in
	linked, activated                   atomic.Int64
	recovered                           atomic.Int64
	touched, withheld                   atomic.Int64 // payments settled by passkey; assertions sent although the customer signed in elsewhere
	revoked                             [revokers]atomic.Int64
	inboxes                             *lab.Inboxes

	lock       sync.Mutex
	ids        map[string]string // payment ids by idempotency key
	newest     []string          // keys
	transfers  []*transfer
	requests   []audit.Request
	unexpected []error
}

// endpoint is a node as clients reach it.
type endpoint struct {
	node    *node
	partner *flow.Partner
	site    *flow.Site
}

// person is a customer with a browser at one of the nodes.
type person struct {
	who      demo.Identity
	home     int
	browser  *flow.Customer
	codes    *flow.Authenticator // of one who signs in twice
	enrolled bool                // the bank has said that the passkey was added
}

func newLoad(r *rig, h *History, seed uint64) (*load, error) {
	l := &load{rig: r, history: h, name: fmt.Sprintf("chaos-%x", seed), ids: make(map[string]string)}
	l.rng = rand.New(&lockedSource{source: rand.NewPCG(seed, 0x10ad)})
	options := flow.Options{Timeout: callTimeout}
	for _, n := range r.nodes {
		partner, err := flow.NewPartner(n.demo, options)
		if err != nil {
			return nil, err
		}
		site, err := flow.NewSite(n.demo, options)
		if err != nil {
			return nil, err
		}
		l.endpoints = append(l.endpoints, endpoint{n, partner, site})
	}
	var err error
	if l.inboxes, err = r.dev.OpenInboxes(); err != nil {
		return nil, err
	}
	all := r.nodes[0].demo.Customers
	l.people, l.twice, l.owners = make(chan *person, len(all)), make(chan *person, len(all)), make(chan *person, ownersMax)
	l.victims = make(chan *person, victimsMax)
	for i, who := range all {
		home := i % len(l.endpoints)
		browser, err := l.endpoints[home].site.NewCustomer(who)
		if err != nil {
			return nil, err
		}
		browser.Inbox = l.inboxes.Texts
		p := &person{who: who, home: home, browser: browser}
		if i < ownersMax {
			l.owners <- p
			continue
		}
		if i >= len(all)-victimsMax {
			l.victims <- p
			continue
		}
		if i%6 != 0 {
			l.people <- p
			continue
		}
		if p.codes, err = flow.NewAuthenticator(who.TOTP); err != nil {
			return nil, err
		}
		l.twice <- p
	}
	return l, nil
}

func (l *load) close() {
	l.inboxes.Close()
	for _, d := range l.endpoints {
		d.partner.Close()
		d.site.Close()
	}
}

// run starts rate visits a second until ctx is done, and waits for all of them.
func (l *load) run(ctx context.Context, rate float64) {
	places := make(chan struct{}, underWayMax)
	next := time.Now()
	for {
		next = next.Add(time.Duration(l.rng.ExpFloat64() / rate * float64(time.Second)))
		if !harness.Sleep(ctx, time.Until(next)) {
			break
		}
		select {
		case places <- struct{}{}:
		default:
			l.turnedAway.Add(1)
			continue
		}
		number := l.begun.Add(1)
		l.visits.Go(func() {
			defer func() { <-places }()
			l.runVisit(ctx, number)
		})
	}
	l.visits.Wait()
}

// runVisit runs what one customer or partner comes for.
func (l *load) runVisit(ctx context.Context, number int64) {
	e := l.newVisit(ctx, fmt.Sprintf("%s-%d", l.name, number))
	switch kind := l.rng.IntN(100); {
	case kind < 12:
		e.look()
	case kind < 20:
		if e.create() {
			e.cancel()
			e.read()
		}
	case kind < 35:
		e.signInTwice()
	case kind < 45:
		e.useMandate()
	case kind < 50:
		e.withholdAssertion()
	case kind < 65:
		e.buy(l.owners, kind < 55)
	case kind >= 96:
		e.steal()
	default:
		e.buy(l.people, kind < 78)
	}
}

func (l *load) newVisit(ctx context.Context, key string) *visit {
	return &visit{load: l, ctx: ctx, client: int(l.clients.Add(1)), key: key}
}

// visit is one client and one payment.
type visit struct {
	load   *load
	ctx    context.Context
	client int
	key    string
	id     string // of the payment or mandate
	minor  int64
	limit  int64  // of the mandate
	debtor string // who is asked to consent to it
	link   string
}

func (e *visit) anyEndpoint() int { return e.load.rng.IntN(len(e.load.endpoints)) }

// begin returns an operation that is about to start.
func (e *visit) begin(kind Kind, via int) Operation {
	n := e.load.endpoints[via].node
	return Operation{Client: e.client, Kind: kind, Key: e.key, Call: e.load.history.Now(), Node: n.number, Life: n.Starts()}
}

// create creates the payment, sometimes at two nodes at once, and reports whether the bank has accepted it.
func (e *visit) create() bool {
	order := e.order()
	if e.load.rng.IntN(10) == 0 {
		second := *e
		e.load.visits.Go(func() { second.submit(&order, second.anyEndpoint()) })
	}
	for range patience {
		if e.submit(&order, e.anyEndpoint()) {
			return true
		}
		if !harness.Sleep(e.ctx, retryPause) {
			return false
		}
	}
	return false
}

func (e *visit) order() flow.Order {
	n := e.load.rng.IntN(9000)
	e.minor = int64(100 + n)
	order := flow.Order{
		EndToEndID: fmt.Sprintf("order-%d", n), Amount: decimal(e.minor), Currency: "CNY",
		CreditorAccount: shopAccount, CreditorName: shopName, State: fmt.Sprint(n),
	}
	if e.load.backlog != nil && e.load.rng.IntN(100) < bookByPercent {
		order.BookBy = time.Now().Add(bookLater)
	}
	return order
}

func (e *visit) submit(order *flow.Order, via int) bool {
	o := e.begin(Create, via)
	created, err := e.load.endpoints[via].partner.Create(order, e.key)
	switch {
	case refused(err):
		return false
	case err != nil, created.Link == "":
		o.Return = Never
	default:
		o.Payment, o.Status, o.Version = created.PaymentID, created.Status.Status, created.Version
		e.id, e.link = created.PaymentID, created.Link
		e.load.know(e.key, e.id)
	}
	e.load.note(o)
	return o.Payment != ""
}

// refused reports whether the bank promises that nothing was done.
func refused(err error) bool {
	problem := new(flow.Problem)
	return errors.As(err, &problem) && problem.Refused()
}

// at returns the payment's link at another node.
func (e *visit) at(via int) string { return e.load.endpoints[via].address(e.link) }

// buy creates a payment and pays. Some payments are then refunded.
func (e *visit) buy(among chan *person, twice bool) {
	if !e.create() {
		return
	}
	var p *person
	select {
	case p = <-among:
	default:
		return // all of them are busy
	}
	defer func() { among <- p }()
	if among == e.load.owners {
		e.enrol(p)
	}
	if !harness.Sleep(e.ctx, p.browser.CodeWait(time.Now())) {
		return
	}
	if e.load.rng.IntN(3) == 0 {
		p.browser.Forget()
	}
	for try := range patience {
		o := e.begin(Confirm, p.home)
		told, err := p.browser.Pay(e.at(p.home), twice && try == 0)
		again := false
		switch {
		case errors.Is(err, flow.ErrNoCode), errors.Is(err, flow.ErrSignIn):
			o.Status = Refused
		case err != nil:
			p.browser.Forget()
			o.Return, again = Never, true
		case told == flow.ToldSettled:
			o.Status = Settled
			if e.load.settled.Add(1); p.enrolled {
				e.load.touched.Add(1)
			}
		case told == flow.ToldAccepted:
			o.Status = Accepted
		case told == flow.ToldRejected, told == flow.ToldExpired:
			o.Status = Rejected
		case told == flow.ToldCancelled:
			o.Status = Cancelled
		case told == flow.ToldRefused && !(twice && try == 0):
			o.Status, again = Refused, true
		default:
			o.Return, again = Never, told == flow.ToldRefused
		}
		e.load.note(o)
		if !again || !harness.Sleep(e.ctx, retryPause) {
			break
		}
	}
	e.read()
	if s, err := e.readAt(e.anyEndpoint()); err == nil && s.Final() && e.load.rng.IntN(10) == 0 {
		e.refunds(e.id, e.minor, s.Status == settled)
	}
}

func (e *visit) cancel() {
	for range patience {
		via := e.anyEndpoint()
		o := e.begin(Cancel, via)
		certain, err := e.load.endpoints[via].partner.Cancel(e.id)
		problem := new(flow.Problem)
		switch {
		case err == nil && certain:
			o.Status = cancelled
			e.load.note(o)
			return
		case refused(err):
		case errors.As(err, &problem) && problem.HTTP/100 == 4:
			return // it cannot be cancelled any more
		default:
			o.Return = Never
			e.load.note(o)
		}
		if !harness.Sleep(e.ctx, retryPause) {
			return
		}
	}
}

// read asks for the status.
func (e *visit) read() { _, _ = e.readAt(e.anyEndpoint()) }

func (e *visit) readAt(via int) (flow.Status, error) { return e.finishRead(e.begin(Read, via)) }

// readFresh returns a status that is no older than the call, or "". A coordinator's copy of the journal may be behind, but
// not once it shows another payment that was created meanwhile.
func (e *visit) readFresh() string {
	via := e.load.rng.IntN(e.load.rig.coordinators)
	o := e.begin(Read, via)
	o.Fresh = true
	marker := e.load.newVisit(e.ctx, fmt.Sprintf("%s-after-%d", e.key, o.Call))
	if order := marker.order(); !marker.submit(&order, e.anyEndpoint()) {
		return ""
	}
	if s, err := marker.readAt(via); err != nil || s.Version == 0 {
		return ""
	}
	s, err := e.finishRead(o)
	if err != nil {
		return ""
	}
	return s.Status
}

func (e *visit) finishRead(o Operation) (flow.Status, error) {
	via := o.Node - 1
	s, err := e.load.endpoints[via].partner.Status(e.id)
	problem := new(flow.Problem)
	switch {
	case err == nil && s.Version > 0:
		o.Status, o.Version = s.Status, s.Version
	case err == nil, errors.As(err, &problem) && problem.HTTP == http.StatusNotFound:
		o.Status = NotFound // also with version 0: the node does not know the payment, but thinks that it may still be created
	default:
		return s, err
	}
	if e.load.endpoints[via].node.Starts() != o.Life {
		o.Life, o.Fresh = -1, false // which of the lives has answered is not known
	}
	e.load.note(o)
	return s, err
}

// look reads payments of other visits.
func (e *visit) look() {
	for range 3 {
		e.load.lock.Lock()
		if len(e.load.newest) > 0 {
			e.key = e.load.newest[e.load.rng.IntN(len(e.load.newest))]
			e.id = e.load.ids[e.key]
		}
		e.load.lock.Unlock()
		if e.id != "" {
			e.read()
		}
	}
}

func (l *load) know(key, id string) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.ids[key] = id
	l.newest = append(l.newest, key)
	if len(l.newest) > newestKept {
		l.newest = l.newest[1:]
	}
}

// note records an operation for the history and the audit.
func (l *load) note(o Operation) {
	if o.Return == Never {
		l.unknown.Add(1)
	}
	l.history.Add(o)
}

// everything lists all payments by their keys.
func (l *load) everything() (keys []string, ids map[string]string) {
	l.lock.Lock()
	defer l.lock.Unlock()
	ids = maps.Clone(l.ids)
	return slices.Sorted(maps.Keys(ids)), ids
}

// readAll asks for the status of every payment once, when the bank is at rest.
func (l *load) readAll() {
	keys, ids := l.everything()
	work := make(chan func())
	var readers sync.WaitGroup
	for range 8 {
		readers.Go(func() {
			for read := range work {
				read()
			}
		})
	}
	for _, key := range keys {
		e := &visit{load: l, client: int(l.clients.Add(1)), key: key, id: ids[key]}
		work <- e.read
	}
	for _, x := range l.transfers {
		if id := x.last.PaymentID; id != "" {
			work <- func() { x.read(id, true) }
		}
	}
	close(work)
	readers.Wait()
}
