package banktest

import (
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/lab"
)

// runWithProvider is Run with a provider of a capacity, at which all customers but the second sign in.
func runWithProvider(t *testing.T, customers, capacity int, prepare, test func(*Bank)) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, customers)
		b.OpenGateway()
		prepare(b)
		b.UseProvider(capacity)
		b.Open()
		test(b)
	})
}

func asItIs(*Bank) {}

func TestDemoCustomersMoveToTheProviderAndBack(t *testing.T) {
	runWithProvider(t, 4, 20, asItIs, func(b *Bank) {
		f := func(key string, signedIn uint64, rate int) {
			b.T.Helper()
			b.Pay(b.Customer(0), key+"-wang", flow.ToldSettled)
			b.Pay(b.Customer(1), key+"-smith", flow.ToldSettled)
			b.Pay(b.Customer(3), key+"-last", flow.ToldSettled)
			var policy ops.Policy
			must(b.T, b.Client(b.Token).Get(b.T.Context(), b.Demo.Operator.URL+"/api/v1/policy", &policy))
			if got := b.Provider.Counts().SignedIn; got != signedIn || policy.ProviderRate != rate || b.Site.OffersProvider() != (rate > 0) {
				b.T.Errorf("%s: %d sign-ins at the provider, with a rate of %d; want %d and %d", key, got, policy.ProviderRate, signedIn, rate)
			}
		}
		restartWith := func(signIn string) {
			time.Sleep(time.Minute) // for unused codes
			b.Dev.SignIn = signIn
			b.Dev.Customers = 4
			b.writeDemo()
			b.Dev.Customers = 3 // those of an earlier start move too
			b.Restart()
			b.Seed()
		}
		f("first", 2, 20)
		restartWith(lab.SignInPassword)
		f("second", 2, 0)
		restartWith(lab.SignInProvider)
		f("third", 4, 20)
	})
}

func TestDemoHasTheSeatsOfItsFlagsAfterARunWithTheProvider(t *testing.T) {
	runWithProvider(t, 2, 20, func(b *Bank) { b.SetSeats(64) }, func(b *Bank) {
		f := func(signIn string, seats int) {
			b.T.Helper()
			b.Dev.SignIn = signIn
			b.SetSeats(seats)
			b.writeDemo()
			b.Restart()
			b.Seed()
			var policy ops.Policy
			must(b.T, b.Client(b.Token).Get(b.T.Context(), b.Demo.Operator.URL+"/api/v1/policy", &policy))
			if policy.Seats != seats {
				b.T.Errorf("with sign-in by %s: %d seats, want %d", signIn, policy.Seats, seats)
			}
		}
		f(lab.SignInPassword, 1)
		f(lab.SignInPassword, 64)
		f(lab.SignInProvider, 64)
		f(lab.SignInProvider, 8)
		f(lab.SignInProvider, 0)
		f(lab.SignInPassword, 2)
	})
}
