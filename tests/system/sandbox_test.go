//go:build system

package system

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"netbank/bench/demo"
	"netbank/bench/flow"
)

// developer is a partner's developer at the demo bank, who knows demo.json and docs/sandbox.md.
type developer struct {
	*rig
	keys *atomic.Int64
}

func (d developer) in(t *testing.T) developer {
	r := *d.rig
	r.t = t
	return developer{&r, d.keys}
}

func (d developer) key() string { return fmt.Sprint("key-", d.keys.Add(1)) }

func (d developer) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d developer) create(amount string) (flow.Created, error) {
	order := flow.Order{Amount: amount, Currency: "CNY", CreditorAccount: "6228480000000000017", CreditorName: "Shop", EndToEndID: "x"}
	return d.partner.Create(&order, d.key())
}

type sandboxAnswer struct {
	Status                              int
	Customer, Outcome, Redirect, Detail string
}

func (d developer) post(body string) (a sandboxAnswer) {
	d.t.Helper()
	answer, err := d.client.Post(d.demo.Sandbox.URL+"confirm", "application/json", strings.NewReader(body))
	d.check(err)
	defer answer.Body.Close()
	d.check(json.NewDecoder(answer.Body).Decode(&a))
	a.Status = answer.StatusCode
	return a
}

func (d developer) confirm(link string) sandboxAnswer {
	d.t.Helper()
	return d.post(fmt.Sprintf(`{"link":%q}`, link))
}

// pay creates a payment and confirms it.
func (d developer) pay(amount string) (flow.Created, sandboxAnswer) {
	d.t.Helper()
	created, err := d.create(amount)
	d.check(err)
	return created, d.confirm(created.Link)
}

// ends waits for a payment's final status and reason.
func (d developer) ends(id string) string {
	d.t.Helper()
	var s flow.Status
	d.await("the end of the payment", func() bool {
		s, _ = d.partner.Status(id)
		return s.Final()
	}, d.bank)
	return strings.TrimSpace(s.Status + " " + s.Reason)
}

func TestTheSandboxDoesWhatItsPageSays(t *testing.T) {
	t.Parallel()
	r := newDemo(t, 40, "API reference, sandbox", "--sandbox", "--core-timeout=5s")
	r.receiver.Close()
	d := developer{r, new(atomic.Int64)}
	var err error
	r.demo, err = demo.Load(r.dev.DataDir)
	d.check(err)
	t.Run("the official library verifies a webhook", func(t *testing.T) { d.in(t).verifiesWebhook() })
	t.Run("the partner in Python", func(t *testing.T) { d.in(t).runsPython() })
	t.Run("return addresses", func(t *testing.T) { d.in(t).returnsToLocalhost() })
	t.Run("the call that confirms", func(t *testing.T) { d.in(t).confirms() })
	t.Run("amounts", func(t *testing.T) { d.in(t).triesAmounts() })
}

func (d developer) verifiesWebhook() {
	library, err := standardwebhooks.NewWebhook(d.demo.Partner.WebhookSecret)
	d.check(err)
	var l net.Listener
	d.await("the receiver's port", func() bool { // a child of another test can hold a closed listener until it runs its program
		l, err = net.Listen("tcp", d.dev.NotifyAddr)
		return err == nil
	})
	var settled atomic.Bool
	server := http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if err := library.Verify(body, r.Header); err != nil {
			d.t.Errorf("%s: %v", body, err)
		}
		settled.CompareAndSwap(false, strings.Contains(string(body), "payment.settled"))
	})}
	go server.Serve(l)
	defer server.Shutdown(d.t.Context())
	d.pay("1.00")
	d.await("the webhook", settled.Load, d.bank)
}

func (d developer) runsPython() {
	out, err := exec.Command(tool(d.t, "python3"), "-I", "../../docs/partner.py", "12.50", d.dev.DataDir).CombinedOutput()
	for _, want := range []string{"payment: ACSC (from the webhook)", "refund: ACSC", "mandate: AUTH", "debit: ACSC", "mandate: CANC"} {
		if err != nil || !strings.Contains(string(out), want) {
			d.t.Fatalf("%v; want %q in:\n%s", err, want, out)
		}
	}
}

func (d developer) returnsToLocalhost() {
	f := func(address string, accepted bool) {
		d.t.Helper()
		file := *d.demo
		file.Partner.RedirectURI, file.Partner.NotificationURI = address, ""
		own := d.in(d.t)
		var err error
		own.partner, err = flow.NewPartner(&file, flow.Options{})
		d.check(err)
		defer own.partner.Close()
		created, err := own.create("1.00")
		if (err == nil) != accepted {
			d.t.Fatalf("%s: %v", address, err)
		}
		if accepted {
			if got, want := d.confirm(created.Link).Redirect, address+"?paymentId="+created.PaymentID; got != want {
				d.t.Errorf("led back to %q, want %q", got, want)
			}
		}
	}
	f("http://localhost:5173/shop/back", true)
	f("https://127.0.0.1/", true)
	f("http://[::1]:61234/back", true)
	f("https://localhost.example/back", false)
}

func (d developer) confirms() {
	f := func(got sandboxAnswer, status int, want string) {
		d.t.Helper()
		if got.Status != status || !strings.Contains(got.Customer+" "+got.Outcome+got.Detail, want) {
			d.t.Errorf("%+v, want %d and %q", got, status, want)
		}
	}
	large, answer := d.pay("1500.00") // needs a code by message
	f(answer, 200, "settled")
	f(d.confirm(large.Link), 200, "settled")
	open, err := d.create("1.00")
	d.check(err)
	f(d.post(`{"url":"x"}`), 400, `"link"`)
	f(d.confirm(d.demo.Shop.URL), 400, "scaRedirect")
	f(d.post(fmt.Sprintf(`{"link":%q,"customer":"nobody"}`, open.Link)), 400, "demo.json")
	f(d.confirm(open.Link[:len(open.Link)-4]), 409, "404")
	f(d.post(fmt.Sprintf(`{"link":%q,"customer":"smith"}`, open.Link)), 200, "smith settled")
	cancelled, err := d.create("1.00")
	d.check(err)
	_, err = d.partner.Cancel(cancelled.PaymentID)
	d.check(err)
	f(d.confirm(cancelled.Link), 200, "cancelled")
}

// triesAmounts tries each amount as a payment, a debit and a refund. The doubts run out while the slow one is under way.
func (d developer) triesAmounts() {
	original, _ := d.pay("100.00")
	mandate, err := d.partner.CreateMandate(&flow.Terms{
		CreditorAccount: "6228480000000000017", CreditorName: "Shop", ValidTo: time.Now().AddDate(1, 0, 0).Format(time.DateOnly),
		Currency: "CNY", DebitMax: "100.00", Limits: []flow.Limit{{Period: "day", Amount: "100.00"}}, Activation: true,
	}, d.key())
	d.check(err)
	back, err := url.Parse(d.confirm(mandate.Link).Redirect)
	d.check(err)
	_, err = d.partner.Activate(mandate.MandateID, back.Query().Get("code"))
	d.check(err)
	debit := func(amount string) (flow.Express, error) {
		return d.partner.Debit(mandate.MandateID, &flow.Debit{Amount: amount, Currency: "CNY"}, d.key())
	}
	refund := func(amount string) (flow.Express, error) {
		return d.partner.Refund(original.PaymentID, &flow.Refund{Amount: amount, Currency: "CNY"}, d.key())
	}
	ends := map[string]string{}
	f := func(amount, told, first, end string) {
		d.t.Helper()
		created, answer := d.pay(amount)
		// On a busy machine, the short doubt may be over when the page is shown.
		if ends[created.PaymentID] = end; !slices.Contains(strings.Fields(told), answer.Outcome) {
			d.t.Errorf("a payment of %s: %+v, want %s", amount, answer, told)
		}
		for _, call := range []func(string) (flow.Express, error){debit, refund} {
			x, err := call(amount)
			if ends[x.PaymentID] = end; err != nil || x.Status.Status != first {
				d.t.Errorf("a debit or refund of %s: %+v, %v; want %s", amount, x, err, first)
			}
		}
	}
	f("5.05", "in-doubt", "PDNG", "RJCT reversed")
	f("5.04", "in-doubt settled", "PDNG", "ACSC")
	f("5.01", "rejected", "RJCT", "RJCT declined")

	_, ofCreate := d.create("5.03")
	_, ofDebit := debit("5.03")
	_, ofRefund := refund("5.03")
	for _, err := range []error{ofCreate, ofDebit, ofRefund} {
		if p := new(flow.Problem); !errors.As(err, &p) || p.HTTP != http.StatusServiceUnavailable || p.RetryAfter == 0 {
			d.t.Errorf("5.03: %v", err)
		}
	}
	began := time.Now()
	if x, err := debit("5.02"); err != nil || x.Status.Status != "ACSC" || time.Since(began) < 4*time.Second {
		d.t.Errorf("5.02 after %v: %+v, %v", time.Since(began), x, err)
	}
	for id, want := range ends {
		if got := d.ends(id); got != want {
			d.t.Errorf("%s has ended as %s, want %s", id, got, want)
		}
	}
	// The core's book must agree with all of it.
	report, err := d.auditor.Collect(d.t.Context(), nil, false)
	if err != nil || !report.OK() {
		d.t.Errorf("%v: %v", report, err)
	}
}
