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

	"netbank/bench/audit"
	"netbank/bench/demo"
	"netbank/bench/flow"
)

// developer is a partner's developer at the demo bank, who knows demo.json and docs/partner-guide.md.
type developer struct {
	*rig
	keys *atomic.Int64
}

func (d developer) in(t testing.TB) developer {
	r, bank := *d.rig, *d.Bank
	r.Bank, bank.T = &bank, processes{t}
	return developer{&r, d.keys}
}

func (d developer) key() string { return fmt.Sprint("key-", d.keys.Add(1)) }

func (d developer) check(err error) {
	d.T.Helper()
	must(d.T, err)
}

func (d developer) create(amount string) (flow.Created, error) {
	order := flow.Order{Amount: amount, Currency: "CNY", CreditorAccount: "6228480000000000017", CreditorName: "Shop", EndToEndID: "x"}
	return d.Partner.Create(&order, d.key())
}

type sandboxAnswer struct {
	Status                              int
	Customer, Outcome, Redirect, Detail string
}

func (d developer) post(body string) (a sandboxAnswer) {
	d.T.Helper()
	answer, err := d.HTTP.Post(d.Demo.Sandbox.URL+"confirm", "application/json", strings.NewReader(body))
	d.check(err)
	defer answer.Body.Close()
	d.check(json.NewDecoder(answer.Body).Decode(&a))
	a.Status = answer.StatusCode
	return a
}

func (d developer) confirm(link string) sandboxAnswer {
	d.T.Helper()
	return d.post(fmt.Sprintf(`{"link":%q}`, link))
}

// pay creates a payment and confirms it.
func (d developer) pay(amount string) (flow.Created, sandboxAnswer) {
	d.T.Helper()
	created, err := d.create(amount)
	d.check(err)
	return created, d.confirm(created.Link)
}

// ends waits for a payment's final status and reason.
func (d developer) ends(id string) string {
	d.T.Helper()
	var s flow.Status
	d.Await("the end of the payment", func() bool {
		s, _ = d.Partner.Status(id)
		return s.Final()
	}, d.Node)
	return strings.TrimSpace(s.Status + " " + s.Reason)
}

func TestTheSandboxDoesWhatItsPageSays(t *testing.T) {
	t.Parallel()
	r := newDemo(t, 40, "API reference, sandbox", "--sandbox", "--core-timeout=5s")
	r.Receiver.Close()
	d := developer{r, new(atomic.Int64)}
	var err error
	r.Demo, err = demo.Load(r.Dev.DataDir)
	d.check(err)
	t.Run("the official library verifies a webhook", func(t *testing.T) { d.in(t).verifiesWebhook() })
	t.Run("the partner in Python", func(t *testing.T) { d.in(t).runsPython() })
	t.Run("return addresses", func(t *testing.T) { d.in(t).returnsToLocalhost() })
	t.Run("the call that confirms", func(t *testing.T) { d.in(t).confirms() })
	t.Run("amounts", func(t *testing.T) { d.in(t).triesAmounts() })
}

func (d developer) verifiesWebhook() {
	library, err := standardwebhooks.NewWebhook(d.Demo.Partner.WebhookSecret)
	d.check(err)
	var l net.Listener
	d.Await("the receiver's port", func() bool { // a child of another test can hold a closed listener until it runs its program
		l, err = net.Listen("tcp", d.Dev.NotifyAddr)
		return err == nil
	})
	var settled atomic.Bool
	server := http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if err := library.Verify(body, r.Header); err != nil {
			d.T.Errorf("%s: %v", body, err)
		}
		settled.CompareAndSwap(false, strings.Contains(string(body), "payment.settled"))
	})}
	go server.Serve(l)
	defer server.Shutdown(d.T.Context())
	d.pay("1.00")
	d.Await("the webhook", settled.Load, d.Node)
}

func (d developer) runsPython() {
	out, err := exec.Command(tool(d.T, "python3"), "-I", "../../docs/partner.py", "12.50", d.Dev.DataDir).CombinedOutput()
	for _, want := range []string{"payment: ACSC (from the webhook)", "refund: ACSC", "mandate: AUTH", "debit: ACSC", "mandate: CANC"} {
		if err != nil || !strings.Contains(string(out), want) {
			d.T.Fatalf("%v; want %q in:\n%s", err, want, out)
		}
	}
}

func (d developer) returnsToLocalhost() {
	f := func(address string, accepted bool) {
		d.T.Helper()
		file := *d.Demo
		file.Partner.RedirectURI, file.Partner.NotificationURI = address, ""
		own := d.in(d.T)
		var err error
		own.Partner, err = flow.NewPartner(&file, flow.Options{})
		d.check(err)
		defer own.Partner.Close()
		created, err := own.create("1.00")
		if (err == nil) != accepted {
			d.T.Fatalf("%s: %v", address, err)
		}
		if accepted {
			if got, want := d.confirm(created.Link).Redirect, address+"?paymentId="+created.PaymentID; got != want {
				d.T.Errorf("led back to %q, want %q", got, want)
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
		d.T.Helper()
		if got.Status != status || !strings.Contains(got.Customer+" "+got.Outcome+got.Detail, want) {
			d.T.Errorf("%+v, want %d and %q", got, status, want)
		}
	}
	large, answer := d.pay("1500.00") // needs a code by message
	f(answer, 200, "settled")
	f(d.confirm(large.Link), 200, "settled")
	open, err := d.create("1.00")
	d.check(err)
	f(d.post(`{"url":"x"}`), 400, `"link"`)
	f(d.confirm(d.Demo.Shop.URL), 400, "scaRedirect")
	f(d.post(fmt.Sprintf(`{"link":%q,"customer":"nobody"}`, open.Link)), 400, "demo.json")
	f(d.confirm(open.Link[:len(open.Link)-4]), 409, "404")
	f(d.post(fmt.Sprintf(`{"link":%q,"customer":"smith"}`, open.Link)), 200, "smith settled")
	cancelled, err := d.create("1.00")
	d.check(err)
	_, err = d.Partner.Cancel(cancelled.PaymentID)
	d.check(err)
	f(d.confirm(cancelled.Link), 200, "cancelled")
}

// triesLateAmounts pays with bookBy, and returns the final statuses, without which the audit would object.
func (d developer) triesLateAmounts() (told []audit.Told) {
	pay := func(amount string) (id, outcome string) {
		d.T.Helper()
		order := flow.Order{
			Amount: amount, Currency: "CNY", CreditorAccount: "6228480000000000017", CreditorName: "Shop", EndToEndID: "x", BookBy: time.Now().Add(time.Hour),
		}
		created, err := d.Partner.Create(&order, d.key())
		d.check(err)
		return created.PaymentID, d.confirm(created.Link).Outcome
	}
	staysAccepted := func(amount string) string {
		d.T.Helper()
		id, outcome := pay(amount)
		state, err := d.Partner.Status(id)
		if err != nil || outcome != "accepted" || state.Status != "ACCP" {
			d.T.Fatalf("%s: the page says %s, and the status is %s: %v", amount, outcome, state.Status, err)
		}
		return id
	}
	f := func(id, want string) {
		d.T.Helper()
		if got := d.ends(id); got != want {
			d.T.Errorf("%s has ended as %s, want %s", id, got, want)
		}
		state, err := d.Partner.Status(id)
		d.check(err)
		told = append(told, audit.Told{Payment: id, Source: audit.ByAPI, Status: state.Status, Version: state.Version})
	}
	paid := staysAccepted("5.06")
	declined := staysAccepted("5.07")
	cancelled := staysAccepted("5.06")
	younger, _ := pay("5.08")
	f(younger, "ACSC") // it has not waited for the others, if one of them can still be cancelled
	_, err := d.Partner.Cancel(cancelled)
	d.check(err)
	f(paid, "ACSC")
	f(declined, "RJCT declined")
	f(cancelled, "CANC cancelled-by-partner")
	return told
}

// triesAmounts tries each amount as a payment, a debit and a refund. The doubts run out while the slow one is under way.
func (d developer) triesAmounts() {
	late := d.triesLateAmounts()
	original, _ := d.pay("100.00")
	mandate, err := d.Partner.CreateMandate(&flow.Terms{
		CreditorAccount: "6228480000000000017", CreditorName: "Shop", ValidTo: time.Now().AddDate(1, 0, 0).Format(time.DateOnly),
		Currency: "CNY", DebitMax: "100.00", Limits: []flow.Limit{{Period: "day", Amount: "100.00"}}, Activation: true,
	}, d.key())
	d.check(err)
	back, err := url.Parse(d.confirm(mandate.Link).Redirect)
	d.check(err)
	_, err = d.Partner.Activate(mandate.MandateID, back.Query().Get("code"))
	d.check(err)
	debit := func(amount string) (flow.Express, error) {
		return d.Partner.Debit(mandate.MandateID, &flow.Debit{Amount: amount, Currency: "CNY"}, d.key())
	}
	refund := func(amount string) (flow.Express, error) {
		return d.Partner.Refund(original.PaymentID, &flow.Refund{Amount: amount, Currency: "CNY"}, d.key())
	}
	ends := map[string]string{}
	f := func(amount, told, first, end string) {
		d.T.Helper()
		created, answer := d.pay(amount)
		// On a busy machine, the short doubt may be over when the page is shown.
		if ends[created.PaymentID] = end; !slices.Contains(strings.Fields(told), answer.Outcome) {
			d.T.Errorf("a payment of %s: %+v, want %s", amount, answer, told)
		}
		for _, call := range []func(string) (flow.Express, error){debit, refund} {
			x, err := call(amount)
			if ends[x.PaymentID] = end; err != nil || x.Status.Status != first {
				d.T.Errorf("a debit or refund of %s: %+v, %v; want %s", amount, x, err, first)
			}
		}
	}
	f("5.05", "in-doubt", "PDNG", "RJCT reversed")
	f("5.04", "in-doubt settled", "PDNG", "ACSC")
	f("5.01", "rejected", "RJCT", "RJCT declined")
	f("5.06", "settled", "ACSC", "ACSC") // without bookBy
	f("5.07", "rejected", "RJCT", "RJCT declined")

	_, ofCreate := d.create("5.03")
	_, ofDebit := debit("5.03")
	_, ofRefund := refund("5.03")
	for _, err := range []error{ofCreate, ofDebit, ofRefund} {
		if p := new(flow.Problem); !errors.As(err, &p) || p.HTTP != http.StatusServiceUnavailable || p.RetryAfter == 0 {
			d.T.Errorf("5.03: %v", err)
		}
	}
	began := time.Now()
	if x, err := debit("5.02"); err != nil || x.Status.Status != "ACSC" || time.Since(began) < 4*time.Second {
		d.T.Errorf("5.02 after %v: %+v, %v", time.Since(began), x, err)
	}
	for id, want := range ends {
		if got := d.ends(id); got != want {
			d.T.Errorf("%s has ended as %s, want %s", id, got, want)
		}
	}
	// The core's book must agree with all of it.
	report, err := d.Auditor.Collect(d.T.Context(), late, false)
	if err != nil || !report.OK() {
		d.T.Errorf("%v: %v", report, err)
	}
}
