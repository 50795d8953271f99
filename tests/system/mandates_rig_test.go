//go:build system

package system

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"netbank/bench/flow"
)

// openGateway gives the banks that are started afterwards a simulated message gateway, and returns what it has received.
func (r *rig) openGateway() flow.Inbox {
	var (
		lock  sync.Mutex
		texts = map[string][]string{}
	)
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		var m struct{ To, Text string }
		if err := json.NewDecoder(req.Body).Decode(&m); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		lock.Lock()
		defer lock.Unlock()
		texts[m.To] = append([]string{m.Text}, texts[m.To]...)
	}))
	r.t.Cleanup(gateway.Close)
	r.dev.Gateway = gateway.URL
	return func(phone string) ([]string, error) {
		lock.Lock()
		defer lock.Unlock()
		return slices.Clone(texts[phone]), nil
	}
}

func usualTerms() *flow.Terms {
	return &flow.Terms{
		CreditorAccount: "6228480000000000017", CreditorName: "System Shop", ValidTo: time.Now().AddDate(1, 0, 0).Format(time.DateOnly),
		Currency: "CNY", DebitMax: "200.00", Limits: []flow.Limit{{Period: "day", Amount: "500.00"}},
	}
}

// link has the next customer consent to a new mandate.
func (r *rig) link(key string, inbox flow.Inbox) (mandate string, payer *flow.Customer) {
	r.t.Helper()
	m, err := r.partner.CreateMandate(usualTerms(), key)
	if err != nil {
		r.t.Fatal(err)
	}
	payer = r.people.take(r.t.Context())
	payer.Inbox = inbox
	if told, err := payer.Consent(m.Link); err != nil || told != flow.ToldSettled {
		r.t.Fatalf("the consent ended with %q at %s: %v", told, payer.Last, err)
	}
	return m.MandateID, payer
}

func debitOf(p *flow.Partner, mandate, amount, key string) func() (flow.Express, error) {
	return func() (flow.Express, error) {
		return p.Debit(mandate, &flow.Debit{EndToEndID: key, Amount: amount, Currency: "CNY"}, key)
	}
}

func refundOf(p *flow.Partner, payment, amount, key string) func() (flow.Express, error) {
	return func() (flow.Express, error) {
		return p.Refund(payment, &flow.Refund{Amount: amount, Currency: "CNY"}, key)
	}
}

// ends makes a debit or refund, follows it to its end with the same key, and returns its ID.
func (r *rig) ends(status string, call func() (flow.Express, error)) string {
	r.t.Helper()
	var x flow.Express
	r.await("the end of a debit or refund", func() bool {
		var err error
		if x, err = call(); err != nil {
			r.t.Fatal(err)
		}
		return x.Status.Status == "ACSC" || x.Status.Status == "RJCT"
	})
	if x.Status.Status != status {
		r.t.Fatalf("it ended as %+v, want %s", x, status)
	}
	return x.PaymentID
}

// unavailableFor reports whether the bank has answered 503 with the reason.
func unavailableFor(reason string, err error) bool {
	p, ok := errors.AsType[*flow.Problem](err)
	return ok && p.HTTP == http.StatusServiceUnavailable && p.Reason == reason
}

// refusesFor wants 503 with the reason for each of the calls.
func (r *rig) refusesFor(reason string, calls ...func() (flow.Express, error)) {
	r.t.Helper()
	for i, call := range calls {
		if x, err := call(); !unavailableFor(reason, err) {
			r.t.Fatalf("call %d got %+v (%v), want 503 %s", i+1, x, err, reason)
		}
	}
}
