//go:build slow

package system

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/internal/banktest"
)

// Four times as many customers come as the core can serve, for four lifetimes of their payments.
func TestALineLongerThanItsPaymentsLiveKeepsTheCoreBusy(t *testing.T) {
	banktest.Simulate(t, overloadForLong)
}

func overloadForLong(t banktest.Machine) {
	const (
		peak      = 10 // payments a second
		lifetime  = 30 * time.Second
		lasts     = 4 * lifetime
		customers = 4 * peak * int(lasts/time.Second)
	)
	b := banktest.Prepare(t, 45*peak) // each has a new one-time code when it is needed again
	b.Dev.CoreModel = "fixed:200ms"
	b.SetSeats(peak / 5) // this core has no peak of its own
	b.Open()
	var letIn, inVain, lostPlace, settled atomic.Int64
	var all sync.WaitGroup
	end := time.Now().Add(lasts)
	for i := range customers {
		time.Sleep(lasts / time.Duration(customers))
		all.Go(func() {
			order := banktest.Order(fmt.Sprint("order-", i))
			order.ExpiresAt = time.Now().Add(lifetime)
			created, err := b.Partner.Create(order, order.EndToEndID)
			if err != nil {
				t.Error(err)
				return
			}
			browser, waited := b.Customer(0), false
			page, err := browser.Open(created.Link)
			for ; err == nil && strings.Contains(page.Again, "/wait"); waited = true {
				time.Sleep(page.In)
				page, err = browser.Open(b.Demo.Customer.URL + page.Again)
			}
			switch {
			case err != nil:
				t.Error(err)
			case page.Asks("current-password") == nil:
				if waited && time.Until(end) < lasts/2 {
					lostPlace.Add(1)
				}
			case !payWithPauses(b, browser, page, int(letIn.Add(1))):
				inVain.Add(1)
			case time.Now().Before(end) && time.Until(end) <= lifetime:
				settled.Add(1)
			}
		})
	}
	all.Wait()
	used := float64(settled.Load()) / lifetime.Seconds() / peak
	t.Logf("%.0f %% of the peak in the last %v; %d of %d typed in vain; %d lost a place in the second half", 100*used, lifetime, inVain.Load(), letIn.Load(), lostPlace.Load())
	if used < 0.9 || 200*inVain.Load() > letIn.Load() || 100*lostPlace.Load() > letIn.Load() {
		t.Error("want 90 % of the peak; of those let in, at most 0.5 % may type in vain, and places may be lost for 1 %")
	}
}

// payWithPauses goes on from the sign-in page as the nth customer, with two seconds for each page, and reports whether the payment
// was settled at the first try.
func payWithPauses(b *banktest.Bank, browser *flow.Customer, page *flow.Page, n int) bool {
	who := b.Demo.Customers[n%len(b.Demo.Customers)]
	codes, err := flow.NewAuthenticator(who.TOTP)
	if err != nil {
		return false
	}
	code, _, _ := codes.Next(time.Now())
	typed := map[string]string{"username": who.Username, "password": who.Password, "code": code}
	for range 3 {
		form := cmp.Or(page.Asks("current-password"), page.Asks("one-time-code"), page.Offers())
		if form == nil {
			return false
		}
		for i := range form.Fields {
			field := &form.Fields[i]
			field.Value = cmp.Or(typed[field.Name], field.Value)
		}
		time.Sleep(2 * time.Second)
		if page, err = browser.Submit(page, form); err != nil {
			return false
		}
	}
	for err == nil && strings.Contains(page.Again, "/result") {
		time.Sleep(page.In)
		page, err = browser.Open(b.Demo.Customer.URL + page.Again)
	}
	return err == nil && strings.Contains(string(page.Body), `class="state good"`)
}
