package journal

import "netbank/cluster/journal/command"

// Act is an audit event: an action of an operator, or the automatic end of a target.
type Act struct {
	Number   uint64 // from 1, without gaps; the oldest entries are dropped
	At       Millis
	Verb     string
	Operator string // empty if it happened automatically
	Approver string
	Reason   string
	Detail   string
	Node     NodeID // the node that was drained; 0 if the event is not about a node
	From, To uint32 // the setting's values before and after
	Until    Millis
}

// The actions (Act.Verb) of the audit events that the journal itself records. They are in snapshots: never change one.
// Verbs that begin with a hyphen are appended to the name of the setting, or to VerbResolve.
const (
	VerbDrain          = "drain"
	VerbUndrain        = "undrain"
	VerbPolicy         = "policy"
	VerbReset          = "reset-factors"
	VerbClose          = "close-disagreement"
	VerbBlock          = "block"
	VerbUnblock        = "unblock"
	VerbFreeze         = "freeze" // a block by the customer
	VerbRecover        = "recover"
	VerbReconcile      = "reconcile"
	VerbResolve        = "resolve"
	VerbRevoke         = "revoke-mandate"
	VerbRetention      = "retention"
	VerbPlan           = "plan" // it is in force from now on
	VerbPlanPut        = "plan-put"
	VerbPlanDelete     = "plan-delete"
	VerbPlanSchedule   = "plan-scheduled"
	VerbPlanEnd        = "plan-deactivate"
	VerbNoticePublish  = "notice-publish"
	VerbNoticeWithdraw = "notice-withdraw"
	VerbCampaignGrant  = "campaign-grant"
	VerbCampaignCancel = "campaign-cancel"
	VerbWorkersFloor   = "workers-floor" // plans and campaigns need another number of workers

	VerbOperatorAdd    = "operator-add"
	VerbOperatorRemove = "operator-remove"
	VerbApprovalOn     = "approval-on"
	VerbApprovalOff    = "approval-off"
	VerbRequestApprove = "request-approve"
	VerbRequestReject  = "request-reject"

	VerbProposed = "-proposed" // waits for a second operator
	VerbDropped  = "-dropped"  // it was outdated, or no second operator agreed in time
	VerbLapsed   = "-lapsed"   // its time is over, and the setting went back to its base
)

func auditEventOf(lever Lever, verb string, from uint32, wish *Wish) Act {
	return Act{
		Verb: lever.String() + verb, Operator: wish.Operator, Approver: wish.Approver, Reason: wish.Reason,
		From: from, To: wish.Value, Until: wish.Until,
	}
}

// audit adds an event to the audit log. Readers may hold a part of the slice, so existing entries are never modified: the
// slice only grows at its end and is cut at its beginning.
func (m *Machine) audit(a Act) {
	a.Number = max(a.Number, m.lastRestore().floor*floorFast+1, m.lastAct()+1)
	a.At = m.now
	m.emitAct(&a)
	m.auditLog = append(m.auditLog, a)
	if most := max(m.limits.Acts, 1); len(m.auditLog) > most {
		m.auditLog = m.auditLog[len(m.auditLog)-most:]
	}
}

// lastAct returns the number of the newest audit event, or 0.
func (m *Machine) lastAct() uint64 {
	if n := len(m.auditLog); n > 0 {
		return m.auditLog[n-1].Number
	}
	return 0
}

func (m *Machine) note(c *command.Note, out *Result) {
	if !visible(c.GetVerb(), 1, m.limits.VerbBytes) || !m.signed(c.Reason, c.Operator) || !readable(c.Detail, 0, m.limits.ReasonRunes) {
		out.Verdict = BadCommand
		return
	}
	m.audit(Act{Verb: string([]byte(c.Verb)), Operator: string([]byte(c.Operator)), Reason: string([]byte(c.Reason)), Detail: string([]byte(c.Detail))})
}

// Acts returns the newest max audit events, oldest first. The caller must not modify them.
func (m *Machine) Acts(max int) []Act {
	from := len(m.auditLog) - max
	if from < 0 {
		from = 0
	}
	if max <= 0 {
		return nil
	}
	return m.auditLog[from:len(m.auditLog):len(m.auditLog)]
}
