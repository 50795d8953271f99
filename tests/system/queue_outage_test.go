package system

import (
	"bytes"
	"net/http"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/cluster"
	"netbank/internal/banktest"
	"netbank/session/passkeytest"
)

const (
	notAnswering = "Our account system is not answering"
	unavailable  = "We cannot take payments right now"
)

// withOneSeat simulates a bank in which one call at a time tries a silent core.
func withOneSeat(t *testing.T, test func(b *banktest.Bank), flags ...string) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		b := banktest.Prepare(m, 8)
		b.SetSeats(1)
		b.Flags = append(b.Flags, flags...)
		b.AllowPasskeys()
		b.OpenGateway()
		b.Open()
		test(b)
	})
}

func (q *queuer) sendsCode() { q.submit("/code?", map[string]string{"code": q.code}) }

// openNew opens a new payment in a browser.
func openNew(b *banktest.Bank, browser *flow.Customer) *queuer {
	created, err := b.Partner.Create(banktest.Order(browser.Username()), browser.Username())
	must(b.T, err)
	return tab(b, browser, created.Link)
}

func (q *queuer) signsIn(b *banktest.Bank, i int) {
	q.submit("/sign-in?", map[string]string{"username": q.name, "password": b.Demo.Customers[i].Password})
}

func TestOutage_CostsThoseWhoWereLetInOnlyTime(t *testing.T) {
	for name, begin := range map[string]func(*banktest.Bank){
		"killed": func(b *banktest.Bank) { b.Core.Kill() },
		"frozen": func(b *banktest.Bank) { b.Faults(`{"freeze":true}`) },
		"refusing": func(b *banktest.Bank) {
			b.Faults(`{"refuseConnections":true}`)
			b.Send(http.MethodDelete, b.Demo.Core.Admin+"/connections", "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withOneSeat(t, func(b *banktest.Bank) {
				mandate := b.Link(b.Customer(4), "mandate")
				phone, device := b.Customer(3), passkeytest.New(b.Demo.Customer.URL)
				must(b.T, phone.AddPasskey(device))
				stays, cancels := reachCode(b, 0, b.Site), reachCode(b, 1, b.Site)
				types, touches := openNew(b, b.Customer(2)), openNew(b, phone)
				begin(b)
				time.Sleep(17 * time.Second)

				stays.sendsCode()
				cancels.sendsCode()
				form, err := touches.page.SignedBy(device.Get)
				must(b.T, err)
				touches.shows(phone.Submit(touches.page, form))
				for _, q := range []*queuer{stays, cancels, touches} {
					q.reads(notAnswering)
				}
				cancels.submit("/cancel?", nil)
				cancels.reads("Payment cancelled")
				types.signsIn(b, 2)
				types.submit("/confirm?", nil)
				types.reads("one-time-code")
				openNew(b, b.Customer(5)).reads(unavailable)
				asked := time.Now()
				_, err = b.Partner.Debit(mandate, &flow.Debit{EndToEndID: "debit", Amount: "1.00", Currency: "CNY"}, "debit")
				if took := time.Since(asked); err == nil || took >= 2*cluster.ReconnectWait {
					b.T.Errorf("a debit has ended with %v after %v, want a refusal at once", err, took)
				}
				b.Operate(0, []string{"status"}, "Payments are not getting through")

				if b.Core.Ended() {
					b.StartCore()
				}
				b.Faults(`{}`)
				stays.follows(">Paid<")
				touches.follows(">Paid<")
				if got := b.Send(http.MethodGet, b.Demo.Core.Admin+"/ledger", ""); !bytes.Contains(got, []byte(`"debited":2,`)) {
					b.T.Errorf("want two debits in the ledger: %s", got)
				}
			})
		})
	}
}

func TestOutage_ALongOneEndsTheWaitAndRefusesFromThenOn(t *testing.T) {
	withOneSeat(t, func(b *banktest.Bank) {
		early, late := reachCode(b, 0, b.Site), reachCode(b, 1, b.Site)
		b.Core.Kill()
		time.Sleep(3 * time.Second)
		early.sendsCode()
		early.reads(notAnswering)
		early.follows("We could not carry out your confirmation, and nothing was charged")
		late.sendsCode()
		late.reads(unavailable)
		late.reads("Nothing was charged")
		b.StartCore()
		early.endsAs(b, "RCVD")
		late.endsAs(b, "RCVD")
	}, "--confirm-wait=10s")
}

func TestOutage_NobodyWaitsWithoutAQueueOrAgainstThePolicy(t *testing.T) {
	f := func(name, closed string, flags ...string) {
		t.Run(name, func(t *testing.T) {
			withOneSeat(t, func(b *banktest.Bank) {
				confirms, types := reachCode(b, 0, b.Site), openNew(b, b.Customer(1))
				b.Operate(0, []string{"policy", "set", "--close", closed, "--reason", "test", "--yes"})
				b.Core.Kill()
				time.Sleep(3 * time.Second)
				confirms.sendsCode()
				confirms.reads(unavailable)
				types.signsIn(b, 1)
				types.reads(unavailable)
			}, flags...)
		})
	}
	f("no queue", "inquiry", "--confirm-wait=0")
	f("no line", "inquiry", "--no-line")
	f("closed", "confirm,sign-in")
}
