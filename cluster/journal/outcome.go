package journal

import (
	"cmp"
	"math"

	"netbank/cluster/journal/command"
)

// notSent rejects a payment that its executor has not sent and never will. Only the executor can know that.
func (m *Machine) notSent(c *command.NotSent, out *Result) {
	if !m.find(c.GetPaymentId(), out) {
		return
	}
	r := &m.found.rec
	sameExecutor := r.reference != 0 && r.executor() == Executor{NodeID(c.Node), c.Incarnation}
	switch {
	case sameExecutor && r.state == StateAuthorised:
		m.move(StateRejected, ReasonNotSent)
		m.answer(Done, out)
	case sameExecutor && r.state == StateRejected && r.reason == ReasonNotSent:
		m.answer(Done, out)
	default:
		m.answer(NotAllowed, out)
	}
}

// settle records what the core answered to a debit.
func (m *Machine) settle(c *command.Settle, out *Result) {
	if !m.find(c.GetPaymentId(), out) {
		return
	}
	r, outcome := &m.found.rec, certain(c)
	if outcome == command.Outcome_OUTCOME_UNSPECIFIED || len(c.ResponseCode) > len(r.response.chars) || len(c.ApprovalCode) > len(r.approval.chars) ||
		!visible(c.ResponseCode, 0, len(r.response.chars)) || !visible(c.ApprovalCode, 0, len(r.approval.chars)) {
		m.answer(BadCommand, out)
		return
	}
	if m.reverseAgain(c) {
		m.answer(Done, out)
		return
	}
	differs := m.version >= VersionDiffers && c.Differs
	switch r.state {
	case StateAuthorised, StateInDoubt:
		if r.reason == ReasonCoreDiffers && !differs && outcome == command.Outcome_OUTCOME_APPROVED && c.Source == command.Source_SOURCE_INQUIRY {
			m.answer(NotAllowed, out) // the inquiry began before this was known, and its answer need not name what was debited
			return
		}
		m.keepAnswer(c.Source, c.CoreCode)
		m.keepHostReference(c)
		m.outcome(c, outcome, differs)
		m.answer(Done, out)
	case StateReversing:
		m.answer(NotAllowed, out) // rule 6: only the reversal's own outcome counts now
	default:
		word := outcomeName(outcome)
		switch {
		case differs && outcome == command.Outcome_OUTCOME_IN_DOUBT:
			word = SaidOtherDebit
		case !contradicts(r.state, outcome):
			m.keepHostReference(c)
			m.answer(Done, out)
			return
		}
		m.reconcile(word, cmp.Or(m.coreCode(c.CoreCode), c.ResponseCode))
		m.answer(NotAllowed, out)
	}
}

// outcome moves a payment that may be inside the core to the state that the core's answer implies.
func (m *Machine) outcome(c *command.Settle, outcome command.Outcome, differs bool) {
	r := &m.found.rec
	if outcome == command.Outcome_OUTCOME_IN_DOUBT {
		reason := ReasonNoAnswer
		switch {
		case differs:
			reason = ReasonCoreDiffers
		case c.ResponseCode != "":
			reason = ReasonCoreUncertain
		}
		if r.state == StateAuthorised || differs && r.reason != reason {
			r.setCodes(c)
			m.move(StateInDoubt, reason)
		}
		return // already in doubt: nothing else changes
	}
	r.setCodes(c)
	switch {
	case outcome == command.Outcome_OUTCOME_APPROVED:
		m.move(StateSettled, ReasonNone)
	case c.ResponseCode == codeUnavailable:
		m.move(StateRejected, ReasonCoreUnavailable)
	default:
		m.move(StateRejected, ReasonDeclined)
	}
}

func (r *paymentRecord) setCodes(c *command.Settle) {
	r.response.length = uint8(copy(r.response.chars[:], c.ResponseCode))
	r.approval.length = uint8(copy(r.approval.chars[:], c.ApprovalCode))
}

// Response codes (field 39) that decide what an outcome means.
const (
	codeUnavailable = "91" // the core did nothing
	codeRunning     = "09" // to an inquiry: still being processed
	codeUnknown     = "25" // to an inquiry: never seen
	codeDuplicate   = "94" // seen before: an inquiry is needed
	codeError       = "96" // the outcome is unknown
)

// certain returns the outcome that the response code allows. A refusal whose code does not say that the money stayed is
// treated as a doubt (UnknownIsNotFailed), so an adapter that maps such a code to "declined" cannot end a payment.
func certain(c *command.Settle) command.Outcome {
	switch c.Outcome {
	case command.Outcome_OUTCOME_APPROVED, command.Outcome_OUTCOME_IN_DOUBT:
		return c.Outcome
	case command.Outcome_OUTCOME_DECLINED:
		switch c.ResponseCode {
		case codeRunning, codeUnknown, codeDuplicate, codeError:
			return command.Outcome_OUTCOME_IN_DOUBT
		}
		return c.Outcome
	}
	return command.Outcome_OUTCOME_UNSPECIFIED
}

// contradicts reports whether the core's answer is incompatible with a final state. A refusal agrees with every state
// in which nothing is charged.
func contradicts(s State, outcome command.Outcome) bool {
	switch outcome {
	case command.Outcome_OUTCOME_APPROVED:
		return s != StateSettled
	case command.Outcome_OUTCOME_DECLINED:
		return s == StateSettled
	}
	return false
}

// markInDoubt records that both the time to send the payment and the core timeout have passed without an answer.
func (m *Machine) markInDoubt(c *command.MarkInDoubt, out *Result) {
	if !m.find(c.GetPaymentId(), out) {
		return
	}
	switch m.found.rec.state {
	case StateAuthorised:
		m.move(StateInDoubt, ReasonNoAnswer)
		m.answer(Done, out)
	case StateInDoubt:
		m.answer(Done, out)
	default:
		m.answer(NotAllowed, out)
	}
}

// beginReversal commits the decision to reverse a payment before the first reversal is sent (rule 6).
func (m *Machine) beginReversal(c *command.BeginReversal, out *Result) {
	if !m.find(c.GetPaymentId(), out) {
		return
	}
	switch m.found.rec.state {
	case StateInDoubt:
		m.move(StateReversing, m.found.rec.reason)
		m.answer(Done, out)
	case StateReversing:
		m.answer(Done, out)
	default:
		m.answer(NotAllowed, out)
	}
}

// reversed records that the core has acknowledged the reversal, so nothing remains charged.
func (m *Machine) reversed(c *command.Reversed, out *Result) {
	if !m.find(c.GetPaymentId(), out) {
		return
	}
	r := &m.found.rec
	if !visible(c.ResponseCode, 0, len(r.response.chars)) {
		m.answer(BadCommand, out)
		return
	}
	switch {
	case r.state == StateReversing:
		r.setCodes(&command.Settle{ResponseCode: c.ResponseCode})
		m.keepAnswer(command.Source_SOURCE_REVERSAL, c.CoreCode)
		m.move(StateRejected, ReasonReversed)
		if m.version >= VersionCores {
			m.scheduleRecheck(Recheck{Payment: r.id, Due: Millis(c.RecheckMs)})
		}
		m.answer(Done, out)
	case r.state == StateRejected && (r.reason == ReasonReversed || r.reason == ReasonByOperator):
		m.answer(Done, out)
	case r.state == StateSettled:
		m.reconcile(SaidReversed, c.ResponseCode)
		m.answer(NotAllowed, out)
	default:
		m.answer(NotAllowed, out)
	}
}

// contradiction adds to the reconciliation list a contradiction that the proposer found.
func (m *Machine) contradiction(c *command.Contradiction, out *Result) {
	if !m.find(c.GetPaymentId(), out) {
		return
	}
	word, codeMax := outcomeName(c.Outcome), len(m.found.rec.response.chars)
	if m.version >= VersionCores {
		if codeMax = CoreCodeMax; c.Outcome == command.Outcome_OUTCOME_REVERSED {
			word = SaidReversed
		}
	}
	if word == "" || !visible(c.ResponseCode, 0, codeMax) {
		m.answer(BadCommand, out)
		return
	}
	if !m.reconcile(word, c.ResponseCode) {
		m.answer(TooMany, out)
		return
	}
	m.answer(Done, out)
}

// discrepancyKey is the key of an entry of the reconciliation list.
type discrepancyKey struct {
	payment PaymentID
	outcome string
	code    string
	// Of a difference from the core's file.
	reference string
	debited   Money
	file      bool
}

func (c *Contradiction) key() discrepancyKey {
	return discrepancyKey{c.Payment, c.Said, c.ResponseCode, c.Reference, c.Debited, c.FromFile}
}

// Outcomes on the reconciliation list (Contradiction.Said). They are in snapshots: never change one.
const (
	SaidApproved   = "approved"
	SaidDeclined   = "declined"
	SaidInDoubt    = "in-doubt"
	SaidReversed   = "reversed"    // the core has acknowledged or booked a reversal
	SaidOtherDebit = "other-debit" // it has debited another amount, account or currency
	// Only from the core's file.
	SaidDebited = "debited"
	SaidTwice   = "debited-twice"
	SaidMissing = "missing" // the file has no line about a settled payment
	// Only from the core's file, and from VersionMandates on.
	SaidRefunded      = "refunded"
	SaidOtherRefund   = "other-refund"
	SaidRefundedTwice = "refunded-twice"
	SaidRefundDebited = "refund-debited" // the core has booked a refund as a debit
)

func outcomeName(o command.Outcome) string {
	switch o {
	case command.Outcome_OUTCOME_APPROVED:
		return SaidApproved
	case command.Outcome_OUTCOME_DECLINED:
		return SaidDeclined
	case command.Outcome_OUTCOME_IN_DOUBT:
		return SaidInDoubt
	}
	return ""
}

// reconcile records a contradiction about the found payment, and reports whether there was room for it. A full list
// keeps its oldest open entries: people have begun to work on those, and later ones usually have the same cause. Closed
// entries make room.
func (m *Machine) reconcile(word, code string) bool {
	key := discrepancyKey{payment: m.found.rec.id, outcome: word, code: code}
	defer m.enterDispute(key.payment)
	if i, ok := m.contradictionIndex[key]; ok {
		m.repeated(&m.contradictions[i])
		return true
	}
	m.outdateDecision(key.payment, causeDisagreement)
	if len(m.contradictions) >= m.limits.Contradictions {
		m.pruneContradictions(math.MaxInt64)
	}
	if len(m.contradictions) >= m.limits.Contradictions {
		m.dropped++
		return false
	}
	key.code = string(append([]byte(nil), code...)) // the command's memory may be reused
	m.addContradiction(Contradiction{
		Payment: key.payment, State: m.found.rec.state, Said: word, ResponseCode: key.code,
		First: m.now, Last: m.now, Times: 1,
	})
	return true
}

func (t *tables) addContradiction(c Contradiction) {
	if c.Payment != (PaymentID{}) {
		t.contradictionsOf[c.Payment] = append(t.contradictionsOf[c.Payment], len(t.contradictions))
	}
	t.contradictionIndex[c.key()] = len(t.contradictions)
	t.contradictions = append(t.contradictions, c)
}
