package ops

import (
	"net/http"

	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

// denialsMax is how many denials of the risk check are listed.
const denialsMax = 100

// DenialReader is what the port needs of a node for the denials of the risk check. The errors are cluster.ErrWorker.
type DenialReader interface {
	Denial(id journal.PaymentID) (journal.Denial, bool, error)
	LatestDenials(max int) ([]journal.Denial, error)
}

func denialOf(d *journal.Denial) Denial {
	out := Denial{
		ID: d.ID.String(), At: timeOf(d.At), Kind: d.Kind.String(), Customer: uint64(d.Customer), Partner: uint32(d.Partner), Factor: d.Factor, Rule: d.Rule,
	}
	if d.Amount.Currency != "" {
		out.Amount = api.AmountText(d.Amount.Minor, d.Amount.Currency)
	}
	return out
}

func (p *port) denials(w http.ResponseWriter, _ *http.Request) {
	out := api.Denials{Denials: []Denial{}}
	if p.Denials != nil {
		all, err := p.Denials.LatestDenials(denialsMax)
		if err != nil {
			fail(w, p.noJournal("subject.payments"))
			return
		}
		for i := range all {
			out.Denials = append(out.Denials, denialOf(&all[i]))
		}
	}
	answer(w, http.StatusOK, out)
}

// findDenial returns the denial with that number, or nil. A worker has none, and returns cluster.ErrWorker if its payment
// was denied, so that the leader is asked.
func (p *port) findDenial(number string) (*Denial, error) {
	id, err := journal.ParsePaymentID(number)
	if err != nil || p.Denials == nil {
		return nil, nil
	}
	d, ok, err := p.Denials.Denial(id)
	if ok {
		return new(denialOf(&d)), nil
	}
	if err != nil && p.Records != nil {
		if payment, _, _ := p.Records.Payment(id); payment.Reason == journal.ReasonRiskDenied {
			return nil, err
		}
	}
	return nil, nil
}
