package scenario

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/bench/flow"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

const (
	// devicesEach is how many customers with a passkey take turns at each connection. A customer may sign in twenty times
	// a second.
	devicesEach = 8
	// enrolAtOnce is how many of them enrol at a time: so few that not even a busy machine refuses their sign-ins.
	enrolAtOnce = 2
	// passwordsAtOnce is how many customers pay by password at a time: enough to keep every hash worker busy, and too few
	// to be refused.
	passwordsAtOnce = 16
)

// oneTouch compares the two ways to pay after a redirect.
func oneTouch() *Scenario {
	return &Scenario{
		Name:     "one-touch",
		Help:     "whole payments by passkey, against those by password with the product's hash",
		Defaults: Options{Seconds: 15, Connections: 64, Customers: 20_000},
		Short:    Options{Seconds: 3, Connections: 32, Customers: 5000},
		run:      func(ctx context.Context, b *bench) error { return b.oneTouch(ctx) },
	}
}

func (b *bench) oneTouch(ctx context.Context) (err error) {
	b.result.Asked = "How many more whole payments can one node handle if customers use a passkey? Nobody is signed in at the start of a payment. " +
		"With a password, the customer signs in, chooses an account and sends a one-time code. With a passkey on a known device, one signature signs in and confirms."
	b.Plan(2*(b.measure()+b.warmUp()) + 20*time.Second)
	if err := b.raise(ctx, Bank{PasswordHash: "standard", Passkeys: true}); err != nil {
		return err
	}
	defer b.lower()
	all, err := people.Of(b.target.Demo)
	if err != nil {
		return err
	}
	owners := min(devicesEach, len(all)/2/b.Connections) * b.Connections
	if owners == 0 {
		return fmt.Errorf("%d customers are too few for %d connections; create at least twice as many with --customers", len(all), b.Connections)
	}
	phones, err := people.NewPhones(b.target.Gateway)
	if err != nil {
		return err
	}
	defer phones.Close()
	b.Do(fmt.Sprintf("%d customers add a passkey", owners))
	devices, err := b.enrol(ctx, phones, owners)
	if err != nil {
		return err
	}
	bank, err := people.DoorsOf(b.target.Demo)
	if err != nil {
		return err
	}
	if b.pools, err = b.target.open(ctx, b.Connections); err != nil {
		return err
	}
	defer b.pools.close()
	m, rest := bank.Maker(b.Seed), all[owners:]
	m.Notify = b.notify()
	byPassword, err := b.wholePayments(ctx, m, "password", people.FlowSteps, load.Run{Pool: b.pools.customer.First(passwordsAtOnce), Limit: int64(len(rest))},
		func(w people.Browser, shop *load.Client, n int64, said people.Words, seen func(int)) load.Verdict {
			return w.Whole(shop, n, rest[n], said, seen)
		})
	if err != nil {
		return err
	}
	turns := make([]int, b.Connections) // a device belongs to one connection, so nobody pays twice at once
	byPasskey, err := b.wholePayments(ctx, m, "passkey", people.OneTouchSteps, load.Run{Pool: b.pools.customer},
		func(w people.Browser, shop *load.Client, n int64, said people.Words, seen func(int)) load.Verdict {
			i := w.Client.Index
			turns[i]++
			return w.OneTouch(shop, n, devices[(i+turns[i]*b.Connections)%owners], said, seen)
		})
	if err != nil {
		return err
	}
	b.Say("  %-26s %9.1f times as many by passkey", "", byPasskey/byPassword)
	b.headline(report.Headline{
		Name: "whole payments by passkey", Value: byPasskey, Unit: "payments/s", Against: "by password and one-time code", Baseline: byPassword,
		Text: "The highest rates of one node on this machine. The load generator used the same processors, also to sign for the passkeys.",
	})
	b.leftOut("Style sheet, script and icon, which a browser caches for a year; TLS between customers and the bank's balancer; thinking times.")
	return b.audit(ctx, "")
}

// enrol has the first n customers add a passkey on the bank's pages.
func (b *bench) enrol(ctx context.Context, phones *people.Phones, n int) ([]people.Device, error) {
	d := b.target.Demo
	site, err := flow.NewSite(d, flow.Options{})
	if err != nil {
		return nil, err
	}
	defer site.Close()
	devices := make([]people.Device, n)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(enrolAtOnce)
	for i := 0; i < n && ctx.Err() == nil; i++ {
		group.Go(func() error {
			customer, err := site.NewCustomer(d.Customers[i])
			if err != nil {
				return err
			}
			inbox, stop := phones.Inbox(d.Customers[i].Phone)
			defer stop()
			customer.Inbox = inbox
			key := b.target.NewAuthenticator(d.Customer.URL)
			err = customer.AddPasskey(key)
			devices[i] = people.Device{Cookie: customer.Cookie(people.PasskeyCookie), Sign: key.Get}
			return err
		})
	}
	return devices, group.Wait()
}

// wholePayment makes payment n in one of the ways, as people.Browser.Whole does.
type wholePayment func(w people.Browser, shop *load.Client, n int64, said people.Words, seen func(step int)) load.Verdict

// wholePayments measures one way in a closed loop, and returns its payments per second.
func (b *bench) wholePayments(ctx context.Context, m *people.Maker, way string, names []string, run load.Run, pay wholePayment) (float64, error) {
	b.Do("payments by " + way)
	if err := b.pools.partner.Open(ctx); err != nil {
		return 0, err
	}
	said, times := people.NewWords(b.Connections), newSteps(names...)
	run.From, run.WarmUp, run.Measure = b.number, b.warmUp(), b.measure()
	run.Work = func(c *load.Client, n int64) load.Verdict {
		return pay(people.Browser{Maker: m, Client: c}, b.pools.partner.Clients[c.Index], n, said, times.from(c.Index))
	}
	r, phase, err := b.profiled(ctx, report.Phase{
		Name: way, What: "the whole way by " + way + ": created by the shop, opened, paid, result shown", Server: "bank", Unit: "payments", RequestsEach: len(names),
	}, run)
	if err != nil {
		return 0, err
	}
	if r.Completed == 0 {
		return 0, fmt.Errorf("%s: nothing was completed: %v", way, r.Reasons)
	}
	phase.Steps, b.number, b.told = times.report(), r.Next, append(b.told, said.All()...)
	return r.PerSecond(), nil
}
