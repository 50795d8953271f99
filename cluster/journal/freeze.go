package journal

import (
	"crypto/sha256"
	"strconv"
	"strings"

	"netbank/cluster/journal/command"
)

// FrozenBy stands in the place of the operator in a Block, and in the audit event, of a customer's own making.
const FrozenBy = "customer"

// frozenReason begins the reason of such a block.
const frozenReason = "frozen by the customer"

// freeze blocks a customer's online access at the customer's own request. One factor is enough, because it only takes rights
// away. Like any block, it lasts until an operator ends it.
//
// An operator's block keeps its reason, or a thief could replace it. The freeze is added to that once, so that whoever ends the
// block knows of it, and so that repeating it cannot fill the audit log.
func (m *Machine) freeze(c *command.Freeze, out *Result) {
	bySession := c.GetSessionEpoch() != 0
	if ways := bit(bySession) + bit(len(c.GetCredential()) > 0) + bit(c.GetTotpStep() != 0); ways > 1 || !bySession && len(c.GetChecked()) != sha256.Size {
		out.Verdict = BadCommand
		return
	}
	r := m.editAccess(c.Customer, out)
	if r == nil {
		return
	}
	var way string
	way, out.Verdict = m.mayFreeze(r, c)
	if out.Access = r.access(); out.Verdict != Done {
		return
	}
	reason := frozenReason + ", " + way
	block := Block{max(m.now, 1), reason, FrozenBy}
	if old := m.Block(r.id); strings.Contains(old.Reason, frozenReason) {
		return
	} else if out.Access.Blocked {
		block.Reason, block.Operator = old.Reason+"; "+reason, old.Operator
	}
	m.putBlock(r, &block)
	m.emitCustomer(r.id, "frozen")
	m.audit(Act{Verb: VerbFreeze, Operator: FrozenBy, Reason: reason, Detail: "customer " + strconv.FormatUint(uint64(r.id), 10)})
	out.Access = r.access()
}

// mayFreeze checks that the factor of a freeze is still the customer's, and names it. A passkey's counter, the time of its
// challenge and locks do not count here: a thief who is in the account controls them all.
func (m *Machine) mayFreeze(r *accessRecord, c *command.Freeze) (way string, v Verdict) {
	if c.SessionEpoch != 0 {
		if !r.access().InForce(Epoch(c.SessionEpoch), m.now) {
			return "", NoSession
		}
		return "in a session", Done
	}
	if len(c.Credential) > 0 {
		f := m.factorsOf(r.id)
		if k := f.passkey(c.Credential); k == nil || !k.hasKey(c.Checked) {
			return "", FactorRefused
		}
		return "with a passkey", Done
	}
	record, _ := m.stored(r.id)
	switch {
	case c.TotpStep == 0 && record.hasPassword(c.Checked):
		r.clear(passwordLane(c.KnownDevice))
		return "with the password", Done
	case c.TotpStep == 0 || sha256.Sum256(record.TOTPSealed) != [sha256.Size]byte(c.Checked):
		return "", FactorRefused
	case c.TotpStep <= r.step:
		return "", FactorUsed
	}
	m.useStep(r, c.TotpStep) // the attempt stays counted, or an authenticator would buy any number of guesses at the password
	return "with the authenticator", Done
}
