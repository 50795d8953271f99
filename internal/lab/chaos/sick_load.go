package chaos

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/internal/lab/harness"
)

// The load of a trial. Rates are per second.
const (
	debitRate       = 10
	linkRate        = 2                // customers who link an account with a code from the gateway, and are then debited
	mandatesPerNode = 4                // linked before the fault
	attemptsMax     = 512              // debits under way at once
	lineTimeMax     = 15 * time.Minute // the default lifetime of a payment
	smallCore       = `{"kind":"servers","servers":3,"debitMillis":40}`
	tenfoldRate     = 750 // of what smallCore can do
	probeEvery      = 500 * time.Millisecond
)

// warmUp links accounts and debits them, at every node.
func (t *trial) warmUp(ctx context.Context, length time.Duration) error {
	debits := t.rate * int(length.Seconds())
	wanted := max(mandatesPerNode*len(t.nodes), 4*debits/bankDebitsMax) // so that no customer reaches the bank's limit
	return harness.Poll(ctx, func() (bool, error) {
		via := len(t.mandates) % len(t.nodes)
		if mandate, _ := t.link(ctx, via); t.debitSettles(ctx, via, mandate) {
			t.mandates = append(t.mandates, mandate)
		}
		return len(t.mandates) == wanted, nil
	})
}

// measure watches the nodes and sends payments, until the fault has lasted for length.
func (t *trial) measure(ctx context.Context, length time.Duration) {
	loading, cancel := context.WithDeadline(ctx, t.began.Add(length))
	defer cancel()
	var all sync.WaitGroup
	for _, n := range t.nodes {
		t.probe(ctx, n)
		all.Go(func() {
			for harness.Sleep(loading, probeEvery) {
				t.probe(ctx, n)
			}
		})
		all.Go(func() {
			for ok := true; ok; ok = harness.Sleep(loading, probeEvery) {
				t.askStatus(loading, n)
			}
		})
	}
	rate := t.rate
	if t.fault == tenfoldRush {
		rate = tenfoldRate
	} else { // in a rush, customers would still stand in line long after its end
		all.Go(func() { t.offer(ctx, length, linkRate, firstDebit, t.linkAndDebit) })
	}
	all.Go(func() { t.offer(ctx, length, rate, plainDebit, t.debitAny) })
	all.Wait()
}

// probe asks a node whether it is ready. It is patient, because a rush also keeps this process busy.
func (t *trial) probe(ctx context.Context, n *sickNode) {
	err := harness.Client{Timeout: paymentTimeMax}.Get(ctx, n.ready, nil)
	if was := n.saysReady.Swap(err == nil); was && err != nil {
		say("  %s is not ready after %.1f s: %.240s", n.Name(), time.Since(t.began).Seconds(), strings.Join(strings.Fields(err.Error()), " "))
	}
}

// lineWait is a customer's time in line. The zero value is none.
type lineWait struct {
	from   time.Duration // like attempt.at
	length time.Duration
}

// payer makes one payment, which it begins at a node.
type payer func(ctx context.Context, via int) (paid bool, waited lineWait)

// offer begins payments at a steady rate, at the ready nodes in turn. None is tried again, which would hide a failure.
func (t *trial) offer(ctx context.Context, until time.Duration, rate int, kind paymentKind, pay payer) {
	var all sync.WaitGroup
	defer all.Wait()
	underWayMax := attemptsMax
	if kind != plainDebit {
		underWayMax = rate * int(lineTimeMax.Seconds())
	}
	places := make(chan struct{}, underWayMax)
	first := time.Since(t.began)
	for i := 0; ; i++ {
		a := attempt{kind: kind, at: first + time.Duration(i)*time.Second/time.Duration(rate)}
		time.Sleep(a.at - time.Since(t.began)) // does not yield when it is late, so that a rush keeps its rate
		if a.at >= until || ctx.Err() != nil {
			return
		}
		ready := t.readyNodes()
		a.noneReady = len(ready) == 0
		if a.noneReady || len(places) == cap(places) {
			t.record(a)
			continue
		}
		places <- struct{}{}
		all.Go(func() {
			paid, waited := pay(ctx, ready[i%len(ready)].number-1)
			a.settled = paid
			a.waited = waited.length
			a.beforeLine = max(waited.from-a.at, 0)
			t.record(a)
			<-places
		})
	}
}

func (t *trial) readyNodes() []*sickNode {
	return slices.DeleteFunc(slices.Clone(t.nodes), func(n *sickNode) bool { return !n.saysReady.Load() })
}

func (t *trial) record(a attempt) {
	a.took = time.Since(t.began) - a.at
	t.lock.Lock()
	defer t.lock.Unlock()
	t.attempts = append(t.attempts, a)
}

func (t *trial) newKey() string { return fmt.Sprintf("%s-%d", t.load.name, t.load.begun.Add(1)) }

func (t *trial) debitAny(ctx context.Context, via int) (paid bool, waited lineWait) {
	return t.debitSettles(ctx, via, t.mandates[t.load.rng.IntN(len(t.mandates))]), lineWait{}
}

func (t *trial) linkAndDebit(ctx context.Context, via int) (paid bool, waited lineWait) {
	mandate, waited := t.link(ctx, via)
	if ready := t.readyNodes(); waited.length > 0 && len(ready) > 0 { // the first node may have failed meanwhile
		via = ready[via%len(ready)].number - 1
	}
	return t.debitSettles(ctx, via, mandate), waited
}

func (t *trial) debitSettles(ctx context.Context, via int, mandate string) bool {
	return mandate != "" && t.debit(ctx, via, mandate, t.newKey()).Status.Status == settled
}

// link returns the mandate of a further customer; "": it has failed.
func (t *trial) link(ctx context.Context, via int) (mandate string, waited lineWait) {
	m, err := t.load.endpoints[via].partner.CreateMandate(mandateTerms(generousLimit, false), t.newKey())
	if err != nil || m.Link == "" {
		return "", lineWait{}
	}
	browser, address, waited := t.awaitTurn(ctx, via, m.Link)
	if browser == nil {
		return "", waited
	}
	browser.Inbox = t.load.inboxes.Texts
	if told, err := browser.Consent(address); err != nil || told != flow.ToldSettled {
		return "", waited
	}
	return m.MandateID, waited
}

// awaitTurn opens a link, and follows the waiting page as long as it is shown. Like that page behind a balancer, it goes on at any
// ready node, also after a failed poll. It returns a customer, or nil if the link did not open, and the link at the last node.
func (t *trial) awaitTurn(ctx context.Context, via int, link string) (browser *flow.Customer, address string, waited lineWait) {
	came := time.Now()
	next := link
	for looks := 0; time.Since(came) < lineTimeMax; looks++ {
		at := &t.load.endpoints[via]
		page, err := at.open(next)
		pause := time.Second
		switch {
		case err != nil && looks == 0:
			return nil, "", lineWait{}
		case err != nil:
		case leadsTo(page.Again, "wait"):
			next = page.Again
			pause = page.In
		default:
			// Chosen only now, so that nobody has two turns at once, and one session ends the other.
			browser, _ = at.site.NewCustomer(at.node.demo.Customers[t.load.clients.Add(1)%customers])
			return browser, at.address(link), waited
		}
		if !harness.Sleep(ctx, pause) {
			break
		}
		waited = lineWait{from: came.Sub(t.began), length: time.Since(came)}
		if ready := t.readyNodes(); len(ready) > 0 {
			via = ready[t.load.rng.IntN(len(ready))].number - 1
		}
	}
	return nil, "", waited
}

// open loads a page in a browser without cookies.
func (d *endpoint) open(link string) (*flow.Page, error) {
	browser, err := d.site.NewCustomer(d.node.demo.Customers[0])
	if err != nil {
		return nil, err
	}
	return browser.Open(d.address(link))
}

// debit returns the last answer to a debit. It polls one that is not final for up to callTimeout.
func (t *trial) debit(ctx context.Context, via int, mandate, key string) flow.Express {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	partner := t.load.endpoints[via].partner
	request := audit.Request{Parent: mandate, Key: key, Minor: 1, Sent: t.load.history.Now()}
	answer, err := partner.Debit(mandate, &flow.Debit{EndToEndID: "order", Amount: decimal(1), Currency: "CNY"}, key)
	request.Refused = refused(err)
	for err == nil && !answer.Final() && harness.Sleep(ctx, pollPause) {
		if next, err := partner.DebitStatus(mandate, answer.PaymentID); err == nil {
			answer = next
		}
	}
	t.lock.Lock()
	defer t.lock.Unlock()
	if answer.Version > 0 {
		request.Payment = answer.PaymentID
		t.told = append(t.told, audit.Told{Payment: answer.PaymentID, Source: audit.ByPage, Status: answer.Status.Status, Version: answer.Version})
	}
	t.load.requests = append(t.load.requests, request)
	return answer
}

// repeat sends debits again with their idempotency keys. Each must be answered with the payment that it was.
func (t *trial) repeat(ctx context.Context, earlier []audit.Request) error {
	twice := 0
	for via, request := range earlier {
		var answer flow.Express
		for ; request.Payment != "" && answer.Version == 0; via++ {
			if !harness.Sleep(ctx, 10*time.Millisecond) {
				return fmt.Errorf("no node answers a repeated debit: %w", ctx.Err())
			}
			if n := t.nodes[via%len(t.nodes)]; n.isReady(ctx) {
				answer = t.debit(ctx, n.number-1, request.Parent, request.Key)
			}
		}
		if answer.PaymentID != request.Payment {
			twice++
		}
	}
	if twice > 0 {
		return fmt.Errorf("%d of %d repeated debits became new payments", twice, len(earlier))
	}
	return nil
}
