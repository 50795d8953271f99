package chaos

import (
	"errors"
	"net/http"
	"sync"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/internal/lab/harness"
)

// A status that is not final is polled for long enough to learn that a request has done nothing, which takes 15 s.
const (
	pollPause = 500 * time.Millisecond
	pollsMax  = 40
)

// transfer is one debit or refund: an idempotency key, and all calls with it.
type transfer struct {
	visit   *visit
	request Operation // its kind, parent, amount and limits

	lock sync.Mutex
	last flow.Express // the answer with the highest version
}

// transfer requests a debit or a refund until it has an answer, sometimes at several nodes at once, and sometimes once
// more afterwards.
func (e *visit) transfer(name string, request Operation) *transfer {
	x := &transfer{visit: e.load.newVisit(e.ctx, e.key+"-"+name), request: request}
	e.load.lock.Lock()
	e.load.transfers = append(e.load.transfers, x)
	e.load.lock.Unlock()
	var copies sync.WaitGroup
	if e.load.rng.IntN(4) == 0 {
		copies.Go(func() { x.call() })
		copies.Go(func() { x.call() })
	}
	for try := 0; try < patience && !x.call() && harness.Sleep(e.ctx, retryPause); try++ {
	}
	copies.Wait()
	if e.load.rng.IntN(8) == 0 {
		x.call()
	}
	return x
}

// call sends the request to one node, and polls a status that is not final. It reports whether the payment is known.
func (x *transfer) call() bool {
	e, via := x.visit, x.visit.anyEndpoint()
	o := e.begin(x.request.Kind, via)
	o.Parent, o.Minor, o.Max, o.Limit = x.request.Parent, x.request.Minor, x.request.Max, x.request.Limit
	o.Debtor = x.request.Debtor
	var answer flow.Express
	var err error
	if partner := e.load.endpoints[via].partner; o.Kind == Debit {
		answer, err = partner.Debit(o.Parent, &flow.Debit{EndToEndID: "order", Amount: decimal(o.Minor), Currency: "CNY"}, e.key)
	} else {
		answer, err = partner.Refund(o.Parent, &flow.Refund{Amount: decimal(o.Minor), Currency: "CNY"}, e.key)
	}
	e.load.expect(err)
	if o.Return = Never; answer.Version > 0 {
		x.answered(&o, answer)
	}
	nothingDone, known := refused(err), answer.Version > 0
	// Half of the partners repeat the request instead of asking for its status.
	if err == nil && !answer.Final() && (known || e.load.rng.IntN(2) == 0) {
		known, nothingDone = x.poll(answer.PaymentID, known)
	}
	if !nothingDone {
		e.load.note(o)
	}
	e.load.lock.Lock()
	defer e.load.lock.Unlock()
	e.load.requests = append(e.load.requests, audit.Request{Parent: o.Parent, Key: e.key, Minor: o.Minor, Sent: o.Call, Payment: o.Payment, Refused: nothingDone})
	return known
}

// poll asks for the status until it is final, or the bank says that the request with this id has done nothing.
func (x *transfer) poll(id string, known bool) (_, nothingDone bool) {
	for polls := 0; polls < pollsMax && harness.Sleep(x.visit.ctx, pollPause); polls++ {
		s, missing := x.read(id, known)
		if known = known || s.Version > 0; missing || s.Final() {
			return known, !known
		}
	}
	return known, false
}

// read asks one node for the status. That the payment is missing is recorded only if the bank has shown it before.
func (x *transfer) read(id string, known bool) (s flow.Express, missing bool) {
	e, via := x.visit, x.visit.anyEndpoint()
	o, d := e.begin(Read, via), e.load.endpoints[via]
	o.Parent = x.request.Parent
	status := d.partner.DebitStatus
	if x.request.Kind == Refund {
		status = d.partner.RefundStatus
	}
	s, err := status(o.Parent, id)
	problem := new(flow.Problem)
	switch missing = errors.As(err, &problem) && problem.HTTP == http.StatusNotFound; {
	case s.Version > 0:
		x.answered(&o, s)
	case missing && known:
		o.Status = NotFound
	case missing:
		return s, true
	default:
		e.load.expect(err)
		return s, false
	}
	if d.node.Starts() != o.Life {
		o.Life = -1 // which of the lives has answered is not known
	}
	e.load.note(o)
	return s, missing
}

// answered completes an operation with an answer that has a version.
func (x *transfer) answered(o *Operation, a flow.Express) {
	o.Return, o.Payment, o.Status, o.Version, o.Reason = x.visit.load.history.Now(), a.PaymentID, a.Status.Status, a.Version, a.Reason
	x.lock.Lock()
	defer x.lock.Unlock()
	if a.Version > x.last.Version {
		x.last = a
	}
}

// express returns what the partner knows, for the audit. Call it when the load has ended.
func (l *load) express() audit.Express {
	e := audit.Express{Requests: l.requests}
	for _, o := range l.history.Operations() {
		if o.Kind == Revoke && o.Return != Never {
			e.Revocations = append(e.Revocations, audit.Revocation{Mandate: o.Parent, Confirmed: o.Return})
		}
	}
	return e
}
