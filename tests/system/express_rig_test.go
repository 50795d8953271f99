//go:build system

package system

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/frontend/ops"
)

// began is the origin of the clients' clock.
var began = time.Now()

func decimal(minor int64) string { return fmt.Sprintf("%d.%02d", minor/100, minor%100) }

// transfer is a request for a debit or a refund.
type transfer struct {
	parent, key string
	minor       int64
	refund      bool
}

// request sends the request once, and records it and its answer for the audit. It is safe for concurrent use.
func (r *rig) request(p *flow.Partner, x transfer) (a flow.Express, err error) {
	q := audit.Request{Parent: x.parent, Key: x.key, Minor: x.minor, Sent: int64(time.Since(began))}
	if x.refund {
		a, err = p.Refund(x.parent, &flow.Refund{Amount: decimal(x.minor), Currency: "CNY"}, x.key)
	} else {
		a, err = p.Debit(x.parent, &flow.Debit{EndToEndID: x.key, Amount: decimal(x.minor), Currency: "CNY"}, x.key)
	}
	if problem := new(flow.Problem); errors.As(err, &problem) {
		if q.Refused = problem.Refused() || problem.HTTP == http.StatusRequestTimeout; !q.Refused {
			r.t.Errorf("%+v: %v", x, err)
		}
	}
	if a.Version > 0 {
		q.Payment = a.PaymentID
		r.told.add(audit.Told{Payment: a.PaymentID, Source: audit.ByAPI, Status: a.Status.Status, Version: a.Version})
	}
	r.told.lock.Lock()
	defer r.told.lock.Unlock()
	r.told.express.Requests = append(r.told.express.Requests, q)
	return a, err
}

// outcome repeats a request until its payment is final.
func (r *rig) outcome(x transfer) (a flow.Express) {
	r.t.Helper()
	r.await("the end of "+x.key, func() bool {
		a, _ = r.request(r.partner, x)
		return a.Final()
	})
	return a
}

// decided is outcome for a payment that the core is to decide or the journal to reject. If a busy machine kept it from
// the core, or its answer from the bank, it orders the payment again.
func (r *rig) decided(x transfer) (a flow.Express) {
	r.t.Helper()
	r.await("a decision on "+x.key, func() bool {
		a = r.outcome(x)
		x.key += "."
		return !slices.Contains([]string{"not-sent", "reversed", "core-unavailable"}, a.Reason)
	})
	return a
}

// mustEnd wants a payment to be settled, or, if there is a reason, rejected for it.
func (r *rig) mustEnd(x transfer, reason string) flow.Express {
	r.t.Helper()
	a := r.decided(x)
	if a.Reason != reason || (a.Status.Status == "ACSC") != (reason == "") {
		r.t.Fatalf("%+v ended as %+v, want the reason %q", x, a, reason)
	}
	return a
}

func (r *rig) listing() []ops.Payment {
	r.t.Helper()
	return readLines[ops.Payment](r, r.demo.Operator.URL+"/api/v1/payments")
}

// refundsWork refunds one settled payment in two parts and another in full, and audits.
func (r *rig) refundsWork() {
	r.t.Helper()
	paid := slices.DeleteFunc(r.listing(), func(p ops.Payment) bool { return p.Status != "ACSC" || p.Minor < 2 })
	if len(paid) < 2 {
		r.t.Fatalf("%d payments are settled, want two to refund", len(paid))
	}
	refund := func(p ops.Payment, key string, minor int64, reason string) {
		r.t.Helper()
		r.mustEnd(transfer{parent: p.ID, key: key, minor: minor, refund: true}, reason)
	}
	part := paid[0].Minor / 2
	refund(paid[0], "part", part, "")
	refund(paid[0], "too-much", paid[0].Minor-part+1, "refund-limit")
	refund(paid[0], "rest", paid[0].Minor-part, "")
	refund(paid[1], "all", paid[1].Minor, "")
	if report := r.audit(); report.Refunds != 3 || report.Credited != 3 {
		r.t.Errorf("%d refunds are settled and %d credited, want 3", report.Refunds, report.Credited)
	}
}
