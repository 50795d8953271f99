package system

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/internal/banktest"
	"netbank/session/passkeytest"
)

const inTheQueue = "Your payment is in the queue"

// withSlowCore simulates a bank whose core makes one debit in three seconds. After crowd, confirmations wait for about 20 s.
// Customer 0 is the test's.
func withSlowCore(t *testing.T, test func(b *banktest.Bank, crowd func())) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		b := banktest.Prepare(m, 9)
		b.SetSeats(1) // so that confirmations queue
		b.Dev.CoreModel = "fixed:3s"
		b.Dev.CoreFixed = true
		b.AllowPasskeys()
		b.OpenGateway()
		b.Open()
		b.Operate(0, []string{"policy", "set", "--core-capacity", "500", "--reason", "no line", "--yes"})
		test(b, func() {
			var ahead []*queuer
			for i := 1; i < len(b.Demo.Customers); i++ {
				ahead = append(ahead, reachCode(b, i, b.Site))
			}
			var clicks sync.WaitGroup
			for _, q := range ahead {
				clicks.Go(func() { q.sendsCode() })
			}
			clicks.Wait()
		})
	})
}

// queueByCode has customer 0 confirm a payment behind the crowd, by authenticator.
func queueByCode(b *banktest.Bank, crowd func()) *queuer {
	q := reachCode(b, 0, b.Site)
	crowd()
	q.sendsCode()
	q.reads(inTheQueue)
	if q.says(notAnswering) {
		b.T.Error("the page takes a slow core for an outage")
	}
	return q
}

// tab opens a page in a browser.
func tab(b *banktest.Bank, browser *flow.Customer, address string) *queuer {
	browser.Language = "en"
	q := &queuer{t: b.T, name: browser.Username(), browser: browser}
	q.shows(browser.Open(address))
	return q
}

// signInElsewhere signs a customer in at another device, which then shows My payments. It goes by My mandates, where there is no line.
func signInElsewhere(b *banktest.Bank, i int) *queuer {
	q, who := tab(b, b.Customer(i), b.Demo.Customer.URL+"/mandates"), b.Demo.Customers[i]
	q.submit("/sign-in", map[string]string{"username": who.Username, "password": who.Password})
	q = tab(b, q.browser, b.Demo.Customer.URL+"/payments")
	q.reads("/sign-out")
	return q
}

// endsAs wants a payment that has no seat yet to have a status once the queue is empty.
func (q *queuer) endsAs(b *banktest.Bank, want string) {
	b.T.Helper()
	before, _ := b.Partner.Status(q.payment)
	time.Sleep(time.Minute)
	if after, err := b.Partner.Status(q.payment); before.Status != "RCVD" || after.Status != want {
		b.T.Errorf("the payment went from %s to %s (%v), want from RCVD to %s", before.Status, after.Status, err, want)
	}
}

func TestQueued_TwoOneTouchPurchasesAreBothPaid(t *testing.T) {
	withSlowCore(t, func(b *banktest.Bank, crowd func()) {
		// A flow.Customer keeps the line's pass for one payment only, so each tab is one.
		first, second, device := b.Customer(0), b.Customer(0), passkeytest.New(b.Demo.Customer.URL)
		device.Counts = true
		must(b.T, first.AddPasskey(device))
		second.Passkey = device
		b.Pay(second, "earlier", flow.ToldSettled)
		var purchases []*queuer
		for i, browser := range []*flow.Customer{first, second} {
			key := fmt.Sprint("touch-", i)
			created, err := b.Partner.Create(banktest.Order(key), key)
			must(b.T, err)
			purchases = append(purchases, tab(b, browser, created.Link))
		}
		crowd()
		for _, q := range purchases {
			q.shows(q.browser.Open(q.page.URL))
			form, err := q.page.SignedBy(device.Get)
			must(b.T, err)
			q.shows(q.browser.Submit(q.page, form))
			q.reads(inTheQueue)
		}
		for _, q := range purchases {
			q.follows(">Paid<")
		}
	})
}

func TestQueued_SurvivesASignInAtAnotherDevice(t *testing.T) {
	withSlowCore(t, func(b *banktest.Bank, crowd func()) {
		phone := queueByCode(b, crowd)
		signInElsewhere(b, 0)
		phone.follows(">Paid<")
	})
}

func TestQueued_SurvivesAUseOfTheNextCode(t *testing.T)  { raiseLimitWhileQueued(t, false) }
func TestQueued_ItsCodeConfirmsNothingElse(t *testing.T) { raiseLimitWhileQueued(t, true) }

func raiseLimitWhileQueued(t *testing.T, sameFirst bool) {
	withSlowCore(t, func(b *banktest.Bank, crowd func()) {
		who := b.Demo.Customers[0]
		// Without a phone, the authenticator confirms changes too.
		b.Import("customers", fmt.Sprintf(`{"id":1,"username":%q,"name":"Wang","password":%q,"totp":%q,"tier":1,"accounts":[{"number":%q,"currency":"CNY"}]}`,
			who.Username, who.Password, who.TOTP, who.Accounts[0]))
		q := queueByCode(b, crowd)
		limit := tab(b, q.browser, b.Demo.Customer.URL+"/security")
		limit.submit("/security/limit", map[string]string{"amount": "100"})
		limit.submit("/security/limit", map[string]string{"amount": "200"})
		raise := func(code, answer string) {
			limit.submit("/factors/code", map[string]string{"code": code})
			if !strings.Contains(limit.page.URL, answer) {
				b.T.Fatalf("the code leads to %s, want %s", limit.page.URL, answer)
			}
		}
		if sameFirst {
			raise(q.code, "code-used")
		}
		codes, err := flow.NewAuthenticator(who.TOTP)
		must(b.T, err)
		next := q.code
		for next == q.code {
			next, _, _ = codes.Next(time.Now())
		}
		raise(next, "limit-changed")
		q.endsAs(b, "ACSC")
	})
}

func TestQueued_EveryViewKnowsThatItWaits(t *testing.T) {
	withSlowCore(t, func(b *banktest.Bank, crowd func()) {
		q, list := queueByCode(b, crowd), b.Demo.Customer.URL+"/payments"
		tab(b, q.browser, list).reads("In the queue")
		tab(b, q.browser, list+"/"+q.payment).reads(inTheQueue)
		b.Operate(0, []string{"why", q.payment}, "The customer has confirmed")
		other := signInElsewhere(b, 1).browser
		if tab(b, other, list).says(q.payment) || tab(b, other, list+"/"+q.payment).says(inTheQueue) {
			b.T.Error("another customer sees the payment")
		}
		q.endsAs(b, "ACSC")
		if page := tab(b, q.browser, list); page.says("In the queue") || !page.says("Charged") {
			b.T.Errorf("after its turn, the list says:\n%s", page.page.Body)
		}
	})
}

func TestOutMeansOut_QueuedPaymentStaysStoppedAfterANewSignIn(t *testing.T) {
	for name, stop := range map[string]func(b *banktest.Bank, older, newer *queuer){
		"its session signs out":   func(_ *banktest.Bank, older, _ *queuer) { older.submit("/sign-out", nil) },
		"the newer one signs out": func(_ *banktest.Bank, _, newer *queuer) { newer.submit("/sign-out", nil) },
		"block": func(b *banktest.Bank, older, _ *queuer) {
			b.Operate(0, []string{"customers", "block", older.name, "--reason", "stolen", "--yes"})
			b.Operate(0, []string{"customers", "unblock", older.name, "--reason", "found", "--yes"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSlowCore(t, func(b *banktest.Bank, crowd func()) {
				older, newer := queueByCode(b, crowd), signInElsewhere(b, 0)
				newer.reads("In the queue")
				stop(b, older, newer)
				if signInElsewhere(b, 0).says("In the queue") {
					b.T.Error("My payments says that it still waits")
				}
				older.endsAs(b, "RCVD")
			})
		})
	}
}
