package system

import (
	"errors"
	"net/http"

	"netbank/bench/flow"
)

// link has the next customer consent to a new mandate.
func (r *rig) link(key string) (mandate string, payer *flow.Customer) {
	r.T.Helper()
	payer = r.people.take(r.T.Context())
	return r.Link(payer, key), payer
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
	r.T.Helper()
	var x flow.Express
	r.Await("the end of a debit or refund", func() bool {
		var err error
		if x, err = call(); err != nil {
			r.T.Fatal(err)
		}
		return x.Status.Status == "ACSC" || x.Status.Status == "RJCT"
	})
	if x.Status.Status != status {
		r.T.Fatalf("it ended as %+v, want %s", x, status)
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
	r.T.Helper()
	for i, call := range calls {
		if x, err := call(); !unavailableFor(reason, err) {
			r.T.Fatalf("call %d got %+v (%v), want 503 %s", i+1, x, err, reason)
		}
	}
}
