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
	linkRate        = 2   // customers who link an account with a code from the gateway, and are then debited
	mandatesPerNode = 4   // linked before the fault
	attemptsMax     = 512 // of one kind, under way at once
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
		if mandate := t.link(via); mandate != "" && t.debit(ctx, via, mandate, t.newKey()).Status.Status == settled {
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
		all.Go(func() { t.offer(ctx, length, linkRate, t.link) })
	}
	all.Go(func() {
		t.offer(ctx, length, rate, func(int) string { return t.mandates[t.load.rng.IntN(len(t.mandates))] })
	})
	all.Wait()
}

// probe asks a node whether it is ready. It is patient, because a rush also keeps this process busy.
func (t *trial) probe(ctx context.Context, n *sickNode) {
	err := harness.Client{Timeout: paymentTimeMax}.Get(ctx, n.ready, nil)
	if was := n.saysReady.Swap(err == nil); was && err != nil {
		say("  %s is not ready after %.1f s: %.240s", n.Name(), time.Since(t.began).Seconds(), strings.Join(strings.Fields(err.Error()), " "))
	}
}

// offer begins payments at a steady rate, at the ready nodes in turn. None is tried again, which would hide a failure.
func (t *trial) offer(ctx context.Context, length time.Duration, rate int, mandateAt func(via int) string) {
	var all sync.WaitGroup
	defer all.Wait()
	places := make(chan struct{}, attemptsMax)
	first := time.Since(t.began)
	for i := 0; ; i++ {
		a := attempt{at: first + time.Duration(i)*time.Second/time.Duration(rate)}
		time.Sleep(a.at - time.Since(t.began)) // does not yield when it is late, so that a rush keeps its rate
		if a.at >= length || ctx.Err() != nil {
			return
		}
		ready := slices.DeleteFunc(slices.Clone(t.nodes), func(n *sickNode) bool { return !n.saysReady.Load() })
		a.noneReady = len(ready) == 0
		if a.noneReady || len(places) == attemptsMax {
			t.record(a)
			continue
		}
		places <- struct{}{}
		all.Go(func() {
			via := ready[i%len(ready)].number - 1
			mandate := mandateAt(via)
			a.settled = mandate != "" && t.debit(ctx, via, mandate, t.newKey()).Status.Status == settled
			t.record(a)
			<-places
		})
	}
}

func (t *trial) record(a attempt) {
	a.took = time.Since(t.began) - a.at
	t.lock.Lock()
	defer t.lock.Unlock()
	t.attempts = append(t.attempts, a)
}

func (t *trial) newKey() string { return fmt.Sprintf("%s-%d", t.load.name, t.load.begun.Add(1)) }

// link returns the mandate of a further customer; "": it has failed.
func (t *trial) link(via int) string {
	at := &t.load.endpoints[via]
	m, err := at.partner.CreateMandate(mandateTerms(generousLimit, false), t.newKey())
	if err != nil || m.Link == "" {
		return ""
	}
	browser, err := at.site.NewCustomer(at.node.demo.Customers[t.load.clients.Add(1)%customers])
	if err != nil {
		return ""
	}
	browser.Inbox = t.load.inboxes.Texts
	if told, err := browser.Consent(at.address(m.Link)); err != nil || told != flow.ToldSettled {
		return ""
	}
	return m.MandateID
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
