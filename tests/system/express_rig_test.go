package system

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/frontend/ops"
)

const (
	payeeName    = "示例商店"
	payeeAccount = "6228480000000000017"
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
			r.T.Errorf("%+v: %v", x, err)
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
	r.T.Helper()
	r.Await("the end of "+x.key, func() bool {
		a, _ = r.request(r.Partner, x)
		return a.Final()
	})
	return a
}

// decided is outcome for a payment that the core is to decide or the journal to reject. If a busy machine kept it from
// the core, or its answer from the bank, it orders the payment again.
func (r *rig) decided(x transfer) (a flow.Express) {
	r.T.Helper()
	r.Await("a decision on "+x.key, func() bool {
		a = r.outcome(x)
		x.key += "."
		return !slices.Contains([]string{"not-sent", "reversed", "core-unavailable"}, a.Reason)
	})
	return a
}

// mustEnd wants a payment to be settled, or, if there is a reason, rejected for it.
func (r *rig) mustEnd(x transfer, reason string) flow.Express {
	r.T.Helper()
	a := r.decided(x)
	if a.Reason != reason || (a.Status.Status == "ACSC") != (reason == "") {
		r.T.Fatalf("%+v ended as %+v, want the reason %q", x, a, reason)
	}
	return a
}

func (r *rig) listing() []ops.Payment {
	r.T.Helper()
	return readLines[ops.Payment](r, r.Demo.Operator.URL+"/api/v1/payments")
}

// connsPerNode bounds the partner's connections; more calls wait for one. A thousand TLS handshakes at once would starve
// the other tests of this process.
const connsPerNode = 50

// expressRig is three coordinators and a worker, with a partner's client for each.
type expressRig struct {
	*testCluster
	partners map[*testNode]*flow.Partner
	worker   *testNode
	linked   int // customers
}

func newExpressRig(t testing.TB) *expressRig {
	r := &expressRig{testCluster: prepareCluster(t, 20), partners: make(map[*testNode]*flow.Partner)}
	r.Dev.CoreLimit = 2 * time.Second
	r.OpenGateway()
	r.open(r.addFounders()...)
	r.worker = r.works("worker")
	r.Options.Conns, r.Options.Timeout = connsPerNode, callWait
	for _, n := range r.nodes {
		r.partners[n] = r.partnerAt(n)
	}
	return r
}

// link returns a new customer's mandate. Its limit is for the week from the consent, so no period ends during the test.
func (r *expressRig) link(limitMinor int64) string {
	t := r.T
	t.Helper()
	r.linked++
	customer := r.Customer(r.linked)
	limit := decimal(limitMinor)
	terms := &flow.Terms{
		CreditorAccount: payeeAccount, CreditorName: payeeName, ValidTo: time.Now().AddDate(0, 1, 0).Format(time.DateOnly), Currency: "CNY",
		DebitMax: limit, Limits: []flow.Limit{{Period: "day", Amount: limit}, {Period: "week", Alignment: "consent", Amount: limit}},
	}
	var m flow.Mandate
	r.Await("a mandate", func() bool {
		m, _ = r.Partner.CreateMandate(terms, fmt.Sprint("mandate-", r.linked))
		return m.Link != ""
	})
	r.Await("the consent", func() bool {
		told, err := customer.Consent(m.Link)
		if told != flow.ToldSettled {
			t.Logf("the customer is told %v at %s: %v", told, customer.Last, err)
		}
		return told == flow.ToldSettled
	})
	return m.MandateID
}
