//go:build !race

package system

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/cluster/journal"
	"netbank/internal/banktest"
)

const (
	// The core serves one call at a time, 25 a second. The fault leaves it saleCapacity, which is also stated in the policy.
	saleCoreModel = "servers:1"
	saleCoreFault = `{"capacity":0.24}`
	saleCapacity  = 6                // payments a second
	saleRate      = 2 * saleCapacity // customers a second
	// saleCustomers take turns. Each has a new one-time code when it is needed again.
	saleCustomers = 60 * saleRate
)

// twofoldSale is a sale to which twice as many customers come as the bank can serve.
type twofoldSale struct {
	lasts        time.Duration
	lifetime     time.Duration // of its payments; 0: the bank's default
	bookWithin   time.Duration // 0: no bookBy
	mandateEvery int           // every nth customer has a mandate; 0: nobody
	waitMax      time.Duration // the bank's longest wait; 0: none
	// debitsOverflow says that debits alone exceed their share of the core. The rest gets 503 at once, which the feed cannot prevent.
	debitsOverflow bool
}

// saleCounts say what has become of a sale's customers.
type saleCounts struct {
	sent       atomic.Int64 // to the bank
	turnedAway atomic.Int64 // of those: by the pages, or by a refused debit
	overflow   atomic.Int64 // refused debits in a sale with debitsOverflow
	booked     atomic.Int64 // before the sale's end
}

// add counts a customer who has just been told an outcome.
func (c *saleCounts) add(told flow.Told, end time.Time) {
	c.sent.Add(1)
	switch {
	case told != flow.ToldSettled && told != flow.ToldAccepted:
		c.turnedAway.Add(1)
	case told == flow.ToldSettled && time.Now().Before(end):
		c.booked.Add(1)
	}
}

func (c *saleCounts) turnedAwayShare() float64 {
	return float64(c.turnedAway.Load()) / float64(c.sent.Load())
}

func (c *saleCounts) String() string {
	return fmt.Sprintf("%d sent, %d turned away (%.1f %%), %d debits overflowed, %d booked in time",
		c.sent.Load(), c.turnedAway.Load(), 100*c.turnedAwayShare(), c.overflow.Load(), c.booked.Load())
}

// platform is a partner that holds sales.
type platform struct {
	t         testing.TB
	partner   *flow.Partner
	site      *flow.Site
	customers []demo.Identity
	mandates  []string // by customer
}

// hold runs a sale, and waits for its last customer. With steers, it follows the partner guide: it reads the feed once a second, and
// uses the first of a customer's channels that is not full.
func (p *platform) hold(s twofoldSale, steers bool) *saleCounts {
	counts := new(saleCounts)
	var channels flow.Channels
	var all sync.WaitGroup
	began := time.Now()
	end := began.Add(s.lasts)
	customers := saleRate * int(s.lasts.Seconds())
	accepted := make(chan string, customers) // the IDs of payments that are booked later
	for i := range customers {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / saleRate)))
		if steers && i%saleRate == 0 {
			feed, err := p.partner.Capacity()
			must(p.t, err)
			channels = feed.Channels
		}
		pages := channels.Redirect
		if s.bookWithin > 0 {
			pages = channels.BookLater
		}
		hasMandate := s.mandateEvery > 0 && i%s.mandateEvery == 0
		debits := hasMandate && channels.Express != flow.AdviceFull
		if !debits && pages == flow.AdviceFull {
			continue
		}
		customer := i % len(p.customers)
		key := fmt.Sprint("sale-", i)
		all.Go(func() {
			if debits && p.debit(customer, key+"-debit") {
				counts.add(flow.ToldSettled, end)
				return
			}
			if debits && !s.debitsOverflow {
				counts.add(flow.ToldRefused, end)
				return
			}
			if debits {
				counts.overflow.Add(1)
			}
			if pages == flow.AdviceFull {
				return
			}
			id, told := p.redirect(s, customer, key)
			counts.add(told, end)
			if told == flow.ToldAccepted {
				accepted <- id
			}
		})
	}
	counts.booked.Add(p.countSettled(accepted))
	all.Wait()
	return counts
}

// debit reports whether the bank has made a debit, and not refused it.
func (p *platform) debit(customer int, key string) bool {
	debit, err := p.partner.Debit(p.mandates[customer], &flow.Debit{EndToEndID: key, Amount: "0.01", Currency: "CNY"}, key)
	if problem, ok := errors.AsType[*flow.Problem](err); ok && problem.Refused() {
		return false
	}
	if err != nil || debit.Status.Status != "ACSC" {
		p.t.Errorf("a debit is %+v: %v", debit.Status, err)
	}
	return true
}

// redirect sends a customer to the bank's pages.
func (p *platform) redirect(s twofoldSale, customer int, key string) (id string, told flow.Told) {
	order := banktest.Order(key)
	order.Amount = "0.01"
	if s.lifetime > 0 {
		order.ExpiresAt = time.Now().Add(s.lifetime)
	}
	if s.bookWithin > 0 {
		order.BookBy = time.Now().Add(s.bookWithin)
	}
	created, errCreate := p.partner.Create(order, key)
	browser, errBrowser := p.site.NewCustomer(p.customers[customer])
	if err := cmp.Or(errCreate, errBrowser); err != nil {
		p.t.Error(err)
		return "", flow.ToldOther
	}
	told, err := browser.Pay(created.Link, false)
	for told == flow.ToldInDoubt && err == nil { // the page of a long queue, which ends with the payment's lifetime at the latest
		time.Sleep(2 * time.Second)
		told, err = browser.Pay(created.Link, false)
	}
	if err != nil {
		p.t.Errorf("at %s: %v", browser.Last, err)
	}
	return created.PaymentID, told
}

// countSettled asks for the status of the payments that are in a channel now. Several ask at once, so that little time passes.
func (p *platform) countSettled(ids chan string) int64 {
	now := make(chan string, cap(ids))
	for range len(ids) {
		now <- <-ids
	}
	close(now)
	var settled atomic.Int64
	var all sync.WaitGroup
	for range 16 {
		all.Go(func() {
			for id := range now {
				status, err := p.partner.Status(id)
				if err != nil {
					p.t.Error(err)
				}
				if status.Status == "ACSC" {
					settled.Add(1)
				}
			}
		})
	}
	all.Wait()
	return settled.Load()
}

// judgeSteering compares a sale that was steered by the feed with the same sale unsteered.
func judgeSteering(t *testing.T, steered, unsteered *saleCounts) {
	t.Helper()
	kept := float64(steered.booked.Load()) / float64(unsteered.booked.Load())
	t.Logf("steered: %v; unsteered: %v; %.1f %% of the throughput is kept", steered, unsteered, 100*kept)
	if unsteered.turnedAwayShare() < 0.05 {
		t.Error("the sale proves nothing, since it turns away less than 5 % without steering")
	}
	if steered.turnedAwayShare() >= 0.01 || kept < 0.95 {
		t.Error("want under 1 % turned away, and 95 % of the throughput")
	}
}

// simulateSale holds a sale at a new bank, in virtual time.
func simulateSale(t *testing.T, s twofoldSale, steers bool) (counts *saleCounts) {
	banktest.Simulate(t, func(m banktest.Machine) {
		b := banktest.Prepare(m, saleCustomers)
		b.Flags = []string{"--book-later=4h"}
		b.Dev.CoreModel = saleCoreModel
		b.Open()
		b.Faults(saleCoreFault)
		b.Operate(0, []string{"policy", "set", fmt.Sprint("--core-capacity=", saleCapacity), fmt.Sprint("--line-wait-max=", s.waitMax), "--reason=sale", "--yes"})
		p := platform{t: m, partner: b.Partner, site: b.Site, customers: b.Demo.Customers}
		var table string
		table, p.mandates = saleMandates(2, p.customers) // of the demo partner
		b.Import("mandates", table)
		time.Sleep(3 * time.Second) // until the archive is current
		counts = p.hold(s, steers)
	})
	return counts
}

func compareSales(t *testing.T, s twofoldSale) {
	t.Helper()
	judgeSteering(t, simulateSale(t, s, true), simulateSale(t, s, false))
}

// saleMandates returns a table for `netbank mandates import`, and the IDs of its mandates. The customers have the IDs 1, 2 and so on.
func saleMandates(partner uint32, customers []demo.Identity) (table string, ids []string) {
	lines := []string{"customer,account,agreement,partner,creditorAccount,creditorName,currency,debitMax,dayLimit,validTo"}
	validTo := time.Now().AddDate(0, 1, 0).Format(time.DateOnly)
	for i, customer := range customers {
		agreement := fmt.Sprint("SALE", i+1)
		lines = append(lines, fmt.Sprintf("%d,%s,%s,%d,6228480000000000017,System Shop,CNY,1.00,100.00,%s", i+1, customer.Accounts[0], agreement, partner, validTo))
		ids = append(ids, journal.ImportedID(agreement).String())
	}
	return strings.Join(lines, "\n"), ids
}
