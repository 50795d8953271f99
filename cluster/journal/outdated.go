package journal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// A request is dropped when an operator's act or new evidence changes what its approver is shown. Nothing that a customer
// does counts, because the session may be a thief's.

// tracksRequests reports whether that rule holds, and all kinds of request have numbers. Once it does, it holds in batches of
// every version, because evidence arrives in any of them.
func (m *Machine) tracksRequests() bool { return max(m.version, m.newest) >= VersionDecisions }

// waiting returns the requests that the present command can decide or drop.
func (m *Machine) waiting() []Request {
	if m.tracksRequests() {
		return m.AllRequests(m.now)
	}
	return m.Requests(m.now)
}

func (m *Machine) drop(r *Request, cause string) {
	m.withdraw(r)
	m.audit(Act{Verb: r.Verb + VerbDropped, Reason: cause, Detail: requestDetail(r.Number, r.Detail)})
}

// Dropped returns the audit event that has dropped a request, as long as the audit log has it. Its Reason is the cause.
func (m *Machine) Dropped(number uint64) (Act, bool) {
	name := requestDetail(number, "")
	for _, a := range slices.Backward(m.auditLog) {
		if about, _, _ := strings.Cut(a.Detail, ":"); about == name && strings.HasSuffix(a.Verb, VerbDropped) {
			return a, true
		}
	}
	return Act{}, false
}

// baseline is what dropOutdated needs of the state before a command. Every command takes one, so it must be cheap.
type baseline struct {
	lastAct  uint64
	limits   BankLimits
	policy   *Policy
	findings holdFindings
}

// holdFindings is what reconciliation has found during a hold.
type holdFindings struct {
	open, lostKeys uint64
	covered        Millis
	unidentified   bool
}

func (m *Machine) baseline() baseline {
	b := baseline{lastAct: m.lastAct(), limits: m.bankLimits, policy: m.policy}
	if r := &m.reconciliation; r.restored != 0 {
		b.findings = holdFindings{open: uint64(len(m.contradictions)-m.closed) + m.dropped, lostKeys: r.lostKeys, unidentified: r.unidentified}
		for _, s := range r.covered {
			b.findings.covered += s.To - s.From
		}
	}
	return b
}

// dropOutdated runs after each command. Operators' acts are the audit events that the command has written.
func (m *Machine) dropOutdated(before *baseline) {
	if !m.tracksRequests() {
		return
	}
	after := m.baseline()
	for _, a := range m.Acts(int(after.lastAct - before.lastAct)) {
		for _, r := range m.waiting() {
			if a.Number > before.lastAct && m.outdates(&a, &r, before) { // a restore skips numbers
				m.drop(&r, fmt.Sprintf("outdated by a later act of %s: %s", cmp.Or(a.Operator, "a node"), a.Verb))
			}
		}
	}
	if after.findings != before.findings {
		m.dropRequests("the findings of reconciliation have changed", func(c *Command) bool { return c.GetReleaseHold() != nil })
	}
}

// outdates reports whether an act has changed what the approver of a request is shown.
func (m *Machine) outdates(a *Act, r *Request, before *baseline) bool {
	switch body := r.Command.Body.(type) {
	case *command.Command_RecoverCustomer:
		blocksWhileWaiting := a.Verb == VerbBlock && a.Operator == r.Operator // as the manual advises
		return m.customerChangedBy(a) == CustomerID(body.RecoverCustomer.Customer) && !blocksWhileWaiting
	case *command.Command_RemoveCustomer:
		return m.customerChangedBy(a) == CustomerID(body.RemoveCustomer.Customer)
	case *command.Command_AllowWidening:
		return m.noRecordLeft(body.AllowWidening)
	case *command.Command_SetBankLimits:
		return a.Verb == VerbLimits && before.limits.differIn(m.bankLimits, body.SetBankLimits)
	case *command.Command_AddOperator:
		return a.Verb == VerbOperatorAdd && m.Operators().Named(body.AddOperator.Name) != nil
	case *command.Command_SetApprovalRule:
		return a.Verb == VerbApprovalOn || a.Verb == VerbApprovalOff
	case *command.Command_PutPolicy:
		return a.Verb == VerbPolicy
	case *command.Command_ApproveWish:
		otherSeats := before.policy.Seats != m.policy.Seats || before.policy.CoreCapacity != m.policy.CoreCapacity
		return Lever(body.ApproveWish.Lever) == LeverLevel && otherSeats
	case *command.Command_ApprovePlan:
		asked := &m.schedule.Pending.Plan
		redefined := a.Verb == VerbPlanDelete || a.Verb == VerbPlanPut && !slices.ContainsFunc(m.schedule.Plans, asked.equal)
		return redefined && a.Detail == asked.Name || a.Verb == VerbPolicy // a plan inherits from the policy
	case *command.Command_ResolveLost:
		return a.Verb == VerbReconcile && m.isNewEvidence(a, PaymentID(body.ResolveLost.PaymentIds[0]))
	case *command.Command_ApproveResolution:
		id := PaymentID(body.ApproveResolution.PaymentId)
		return a.Verb == VerbClose && m.eventOf(a).Payment == id || a.Verb == VerbReconcile && m.isNewEvidence(a, id)
	}
	return false
}

// isNewEvidence reports whether a reconciled file is new, and ends after a payment in doubt was granted. What the file says
// of such a payment does not reach the journal.
func (m *Machine) isNewEvidence(file *Act, id PaymentID) bool {
	payment, _ := m.Payment(id)
	readBefore := slices.ContainsFunc(m.auditLog, func(a Act) bool { return a.Number < file.Number && a.Verb == file.Verb && a.Detail == file.Detail })
	return !readBefore && Millis(m.command.GetReconciled().GetUntilMs()) >= payment.Granted
}

// customerChangedBy returns whose blocks, factors or mandates an operator's act has changed, or 0. An unlock and a reset
// code change none of them, and a thief can ask the hotline for both.
func (m *Machine) customerChangedBy(a *Act) CustomerID {
	switch a.Verb {
	case VerbBlock:
		id := m.eventOf(a).Customer
		if added := m.Blocks(id).Same(a.Operator, a.Reason).GetAtMs() == int64(a.At); added {
			return id
		}
	case VerbUnblock, VerbReset, VerbRecover:
		return m.eventOf(a).Customer
	case VerbRevoke:
		mandate, _ := m.Mandate(m.eventOf(a).Mandate)
		return mandate.Customer
	}
	return 0
}

// outdateCustomer is for an import that changes a customer, which has no audit event of its own.
func (m *Machine) outdateCustomer(id CustomerID) {
	if !m.tracksRequests() {
		return
	}
	for _, r := range m.Requests(m.now) {
		if r.Command.GetRecoverCustomer().GetCustomer() == uint64(id) || r.Command.GetRemoveCustomer().GetCustomer() == uint64(id) {
			m.drop(&r, "an import has changed the customer")
		}
	}
}

const (
	causeReplaced     = "a newer command has replaced it"
	causeDisagreement = "there is a new disagreement with the core about the payment"
)

// outdateDecision drops the decision that waits about a payment, and forgets the number of an expired one.
func (m *Machine) outdateDecision(id PaymentID, cause string) {
	if _, open := m.open.index[id]; !open || !m.tracksRequests() {
		return
	}
	if i := slices.IndexFunc(m.proposals, func(p Proposal) bool { return p.Payment == id && m.now < p.Expires }); i >= 0 {
		m.drop(new(m.decisionRequest(&m.proposals[i])), cause)
	}
	if key := numberKey(id.String()); m.has(key) {
		m.delete(key)
	}
}
