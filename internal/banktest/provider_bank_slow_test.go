//go:build slow

package banktest

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestWhileTheProviderIsDownAllOthersGoOnUnslowed(t *testing.T) {
	const waiting, passwords = 40, 20
	runWithProvider(t, 2+passwords+waiting, 2, func(b *Bank) { b.Dev.KeepPasswords = passwords }, func(b *Bank) {
		signedIn := b.Customer(0)
		mandate := b.Link(signedIn, "mandate")
		b.Provider.SetDown(true)
		b.Restart()
		var paid atomic.Int64
		for i := range waiting {
			created, err := b.Partner.Create(Order("held"), fmt.Sprint("held-", i))
			must(b.T, err)
			c := b.Customer(2 + passwords + i)
			go func() {
				if told, _ := c.Pay(created.Link, false); told == flow.ToldSettled {
					paid.Add(1)
				}
			}()
		}
		time.Sleep(30 * time.Second)

		quickly := func(what string, do func()) {
			b.T.Helper()
			began := time.Now()
			if do(); time.Since(began) > time.Second || !b.Answers(b.Demo.Operator.URL+"/readyz") {
				b.T.Errorf("%s took %v, or the node is not ready", what, time.Since(began))
			}
		}
		quickly("a payment in a session", func() { b.Pay(signedIn, "session", flow.ToldSettled) })
		quickly("a debit", func() {
			debit, err := b.Partner.Debit(mandate, &flow.Debit{EndToEndID: "debit", Amount: "1.00", Currency: "CNY"}, "debit")
			if err != nil || debit.Status.Status != "ACSC" {
				b.T.Errorf("the debit: %+v, %v", debit, err)
			}
		})
		for i := range passwords { // faster than the provider's rate
			quickly("a payment with a password", func() { b.Pay(b.Customer(2+i), fmt.Sprint("password-", i), flow.ToldSettled) })
		}

		if paid.Load() > 0 {
			b.T.Error("the provider's customers have paid without it")
		}
		b.Provider.SetDown(false)
		time.Sleep(2 * time.Minute)
		if paid.Load() != waiting {
			b.T.Errorf("%d of %d who waited have paid after the provider came back", paid.Load(), waiting)
		}
	})
}
