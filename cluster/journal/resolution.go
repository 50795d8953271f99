package journal

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// RecheckResolvedAfter is how long after an operator has ended a payment the core is asked about it again.
const RecheckResolvedAfter = 30 * second

// Proposal is an operator's decision about a payment that waits for a second operator.
type Proposal struct {
	Payment  PaymentID
	Paid     bool // otherwise not charged
	Expires  Millis
	Reason   string
	Operator string
}

// Resolvable reports whether an operator may end a payment in this state. An authorised one may be on its way to the core.
func (s State) Resolvable() bool { return s == StateInDoubt || s == StateReversing }

// Proposals returns the decisions that can be approved at the given time, oldest first.
func (m *Machine) Proposals(now Millis) []Proposal {
	return slices.DeleteFunc(slices.Clone(m.proposals), func(p Proposal) bool {
		_, open := m.open.index[p.Payment]
		return !open || p.Expires <= now
	})
}

// resolvable loads the payment, and reports whether it is still as the operator saw it, and can be ended. So nobody calls
// a payment paid without knowing that its reversal has been decided (rule 6).
func (m *Machine) resolvable(id []byte, version uint32, out *Result) bool {
	if !m.find(id, out) {
		return false
	}
	if r := &m.found.rec; !r.state.Resolvable() || r.version != version {
		m.answer(NotAllowed, out)
		return false
	}
	return true
}

// resolve ends a payment by an operator's decision, or keeps the decision for a second operator in the place of an
// earlier one about the same payment.
func (m *Machine) resolve(c *command.Resolve, out *Result) {
	if !m.signed(c.GetReason(), c.GetOperator()) {
		out.Verdict = BadCommand
		return
	}
	if !m.resolvable(c.PaymentId, c.Version, out) {
		return
	}
	p := Proposal{m.found.rec.id, c.Paid, min(m.now+m.limits.WishPending, stampMax), strings.Clone(c.Reason), strings.Clone(c.Operator)}
	if !m.needsApproval(c.Approval) {
		m.outdateDecision(p.Payment, causeReplaced)
		m.decide(&p, "", out)
		return
	}
	others := slices.DeleteFunc(m.Proposals(m.now), func(other Proposal) bool { return other.Payment == p.Payment })
	if len(others) >= m.limits.Proposals {
		m.answer(TooMany, out)
		return
	}
	m.needs(VersionCores)
	m.outdateDecision(p.Payment, causeReplaced)
	m.proposals = append(others, p)
	m.assignNumber(p.Payment.String())
	m.audit(p.auditEvent(VerbResolve+VerbProposed, m.found.rec.state, ""))
	m.answer(Done, out)
}

// approveResolution answers NotFound unless this outcome has been proposed, and NotAllowed to the proposer.
func (m *Machine) approveResolution(c *command.ApproveResolution, out *Result) {
	if !readable(c.GetOperator(), 1, m.limits.OperatorRunes) {
		out.Verdict = BadCommand
		return
	}
	if !m.resolvable(c.PaymentId, c.Version, out) {
		return
	}
	waiting := m.Proposals(m.now)
	switch i := slices.IndexFunc(waiting, func(p Proposal) bool { return p.Payment == m.found.rec.id && p.Paid == c.Paid }); {
	case i < 0:
		m.answer(NotFound, out)
	case !m.mayApprove(waiting[i].Operator, waiting[i].Expires-m.limits.WishPending, c.Operator):
		m.answer(NotAllowed, out)
	default:
		m.decide(&waiting[i], strings.Clone(c.Operator), out)
	}
}

// decide ends the found payment. Whatever the core says against that later is a contradiction like any other.
func (m *Machine) decide(p *Proposal, approver string, out *Result) {
	m.needs(VersionCores)
	m.audit(p.auditEvent(VerbResolve, m.found.rec.state, approver))
	m.forgetProposal(p.Payment)
	if p.Paid {
		m.move(StateSettled, ReasonByOperator)
	} else {
		m.move(StateRejected, ReasonByOperator)
	}
	m.scheduleRecheck(Recheck{Payment: p.Payment, Due: m.now + RecheckResolvedAfter})
	m.answer(Done, out)
}

// Outcome returns the decision in words: "paid" or "not charged".
func (p *Proposal) Outcome() string {
	if p.Paid {
		return "paid"
	}
	return "not charged"
}

func (p *Proposal) auditEvent(verb string, from State, approver string) Act {
	return Act{
		Verb: verb, Operator: p.Operator, Approver: approver, Reason: p.Reason,
		Detail: fmt.Sprintf("payment %v, %v: %s", p.Payment, from, p.Outcome()),
	}
}

func writeProposals(w *snapshotWriter, all []Proposal) {
	var b []byte
	for i := range all {
		p, paid := &all[i], byte(0)
		if p.Paid {
			paid = 1
		}
		b = binary.AppendUvarint(append(append(b[:0], p.Payment[:]...), paid), uint64(p.Expires))
		w.record(kindProposal, appendText(appendText(b, p.Reason), p.Operator))
	}
}

func (t *tables) readProposal(p *parser) bool {
	var read Proposal
	copy(read.Payment[:], p.bytes(len(read.Payment)))
	read.Paid, read.Expires = p.atMost(1) == 1, p.millis()
	read.Reason, read.Operator = p.string(), p.string()
	t.proposals = append(t.proposals, read)
	return t.newest != 0
}
