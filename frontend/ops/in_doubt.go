package ops

import (
	"errors"
	"net/http"
	"slices"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

// InDoubtListedMax is how many of the oldest payments in doubt are listed.
const InDoubtListedMax = 200

func countInDoubt(c *journal.Counts) uint64 {
	return c.ByState[journal.StateInDoubt] + c.ByState[journal.StateReversing] + uint64(c.LeftInDoubt)
}

// inDoubt does not wait for a leader: the list matters most when something has failed.
func (p *port) inDoubt(w http.ResponseWriter, r *http.Request) {
	var oldest []journal.Payment
	err := cluster.ErrWorker
	if p.InDoubt != nil {
		oldest, err = p.InDoubt(InDoubtListedMax)
	}
	if err != nil {
		fail(w, p.noJournal("subject.payments"))
		return
	}
	for _, id := range p.idsLeftInDoubt(InDoubtListedMax - len(oldest)) {
		if left, ok := p.paymentLeftInDoubt(id); ok {
			oldest = append(oldest, left)
		}
	}
	status, proposals := p.Bank.Status(), p.Records.Proposals()
	out := InDoubt{
		Payments: []Payment{}, Proposals: []Proposal{}, Approval: p.Levers != nil && p.Levers.Approval(), Obstacle: status.Obstacle, Leading: status.Role == "leader",
		ObstaclePhrase: status.ObstaclePhrase, All: countInDoubt(&status.Counts),
	}
	listed, err := p.listInDoubt(r.URL.Query().Get("payment"), proposals, oldest)
	if err != nil {
		failWith(w, err)
		return
	}
	for i := range listed {
		out.Payments = append(out.Payments, paymentOf(&listed[i]))
	}
	out.Proposals = p.appendProposals(out.Proposals, proposals)
	answer(w, http.StatusOK, out)
}

// listInDoubt returns the payment that is asked for, or else those of the proposals and the oldest.
func (p *port) listInDoubt(asked string, proposals []journal.Proposal, oldest []journal.Payment) (listed []journal.Payment, err error) {
	var named []journal.PaymentID
	if asked != "" {
		id, err := journal.ParsePaymentID(asked)
		if err != nil {
			return nil, api.Invalid("problem.payment-id", "value", api.Quote(asked))
		}
		named, oldest = append(named, id), nil
	} else {
		for _, proposal := range proposals {
			named = append(named, proposal.Payment)
		}
	}
	for _, id := range named {
		payment, found, err := p.Records.Payment(id)
		if err != nil && !errors.Is(err, cluster.ErrStale) {
			return nil, readFailed(err)
		}
		if found && payment.State.Resolvable() {
			listed = append(listed, payment)
		} else if left, ok := p.paymentLeftInDoubt(id); ok {
			listed = append(listed, left)
		}
	}
	return append(listed, slices.DeleteFunc(oldest, func(q journal.Payment) bool { return slices.Contains(named, q.ID) })...), nil
}
