package ops

import (
	"bufio"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

// Archive is what the port needs of a node for stored payments, beyond Bank.
type Archive interface {
	PaymentsIn(r cluster.PaymentRange, f func(journal.Payment) bool) error
	Retention() journal.Retention
}

func paymentOf(q *journal.Payment) Payment {
	out := Payment{
		ID: q.ID.String(), Partner: uint32(q.Partner), State: q.State.String(), Status: q.State.CodeWith(q.Reason), Reason: q.Reason.String(),
		Version: q.Version, Minor: q.Amount.Minor, Currency: q.Amount.Currency, Created: int64(q.Created),
		Granted: int64(q.Granted), Changed: int64(q.Changed), RRN: q.Wire.RRN, STAN: q.Wire.STAN, ResponseCode: q.ResponseCode,
		Kind: q.Kind.String(), RefundedMinor: q.Refunded, Receipt: q.Receipt, HostReference: q.HostReference,
		Accepted: int64(q.Acceptance.At), BookBy: int64(q.BookBy),
	}
	out.Mandate, out.Original = parentOf(q)
	return out
}

// parentOf returns the mandate of a debit, or the original of a refund.
func parentOf(q *journal.Payment) (mandate, original string) {
	if q.Lost() {
		return "", ""
	}
	switch q.Kind {
	case journal.KindDebit:
		return q.Parent.String(), ""
	case journal.KindRefund:
		return "", q.Parent.String()
	}
	return "", ""
}

// paymentKinds are the kinds that move money.
var paymentKinds = []journal.Kind{journal.KindRedirect, journal.KindDebit, journal.KindRefund}

// paymentFilter is the query of GET /api/v1/payments.
type paymentFilter struct {
	cluster.PaymentRange
	kinds []journal.Kind
	// leftInDoubt adds what a restore has left in doubt. Reconciliation must not take a lost payment for a known one.
	leftInDoubt bool
}

func paymentFilterOf(r *http.Request) (f paymentFilter, err error) {
	if f.From, err = timeParameter(r, "since"); err != nil {
		return f, err
	}
	if f.To, err = timeParameter(r, "until"); err != nil {
		return f, err
	}
	if f.To != 0 && f.To <= f.From {
		return f, api.Invalid("problem.until", "until", timeOf(f.To), "since", timeOf(f.From))
	}
	for _, name := range r.URL.Query()["kind"] {
		i := slices.IndexFunc(paymentKinds, func(k journal.Kind) bool { return k.String() == name })
		if i < 0 {
			return f, api.Invalid("problem.kind", "value", api.Quote(name))
		}
		f.kinds = append(f.kinds, paymentKinds[i])
	}
	if f.kinds == nil {
		f.kinds = paymentKinds
	}
	if f.leftInDoubt, err = boolParameter(r, "leftInDoubt"); err != nil {
		return f, err
	}
	f.EarlierOpen, err = boolParameter(r, "earlierOpen")
	return f, err
}

// listPayments calls f with the payments of a range.
func (p *port) listPayments(r cluster.PaymentRange, f func(journal.Payment) bool) error {
	if p.Archive != nil {
		return p.Archive.PaymentsIn(r, f)
	}
	return p.Bank.Payments(func(q journal.Payment) bool { return !r.Contains(&q) || f(q) })
}

// listWithLeftInDoubt is listPayments, but begins with the payments of the range that a restore has left in doubt.
func (p *port) listWithLeftInDoubt(r cluster.PaymentRange, f func(journal.Payment) bool) error {
	listed := map[journal.PaymentID]bool{}
	for _, id := range p.idsLeftInDoubt(p.Bank.Status().Counts.LeftInDoubt) {
		q, inDoubt := p.paymentLeftInDoubt(id)
		listed[id] = inDoubt && r.Contains(&q)
		if listed[id] && !f(q) {
			return nil
		}
	}
	return p.listPayments(r, func(q journal.Payment) bool { return listed[q.ID] || f(q) })
}

// payments streams the journal line by line, so that a slow reader holds up neither the node nor its memory.
func (p *port) payments(w http.ResponseWriter, r *http.Request) {
	filter, err := paymentFilterOf(r)
	if err != nil {
		failWith(w, err)
		return
	}
	out := bufio.NewWriterSize(newDeadlineWriter(w), 64<<10)
	lines := json.NewEncoder(out)
	w.Header().Set("Content-Type", "application/x-ndjson")
	list := p.listPayments
	if filter.leftInDoubt {
		list = p.listWithLeftInDoubt
	}
	err = list(filter.PaymentRange, func(q journal.Payment) bool {
		return r.Context().Err() == nil && (!slices.Contains(filter.kinds, q.Kind) || lines.Encode(new(paymentOf(&q))) == nil)
	})
	if errors.Is(err, cluster.ErrWorker) {
		fail(w, p.noJournal("subject.payments"))
		return
	}
	_ = out.Flush()
}
