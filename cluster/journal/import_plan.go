package journal

import (
	"bytes"
	"reflect"
	"slices"

	"netbank/cluster/journal/command"
)

// ImportPlan is what a line does. Proposers and the journal compute it alike.
type ImportPlan struct {
	// Verdict is Done, Exists if it is unclear whom the line is about, or FactorRefused if it needs a revoked credential.
	Verdict   Verdict
	Unchanged bool // the line need not be proposed
	Widens    Widenings

	OtherPerson bool
	Replaced    Credentials
	Withheld    Credentials // they differ from the record's, and are not taken
	Revoked     Credentials // those of Withheld that no line can set
	ResetFails  bool        // it asks in vain to replace a credential, and not by a field that was there before the customer's change

	record      Customer
	history     importHistory
	endsSession bool
}

// PlanCustomer compares a customer's line with the base.
func (b *ImportBase) PlanCustomer(put *command.PutCustomer) *ImportPlan {
	old, before := &b.Customer, importHistory{b.History}
	p := &ImportPlan{Verdict: Done, record: customerOf(put, VersionDecisions), history: before.clone()}
	p.record.OldHash, p.record.Resets, p.history.Person = put.OldHash, resetsOf(put), command.Person_PERSON_UNSPECIFIED
	if put.Person != command.Person_PERSON_UNSTATED {
		p.history.Person = put.Person
	}
	switch {
	case old.ID == 0:
		p.Widens.add(put.Line.GetKnownAccount(), "accounts", "is new, with an account that another customer has or had")
		return p
	case old.needsPerson(put, VersionDecisions) || old.dependsOnLeftover(put, before.GetPerson()):
		p.Verdict = Exists
		return p
	case old.ReplacedBy(put):
		p.reassign(old, old.Differs(put))
	default:
		p.chooseCredentials(old, put)
		p.mergeCredentials(old, b.blocked)
	}
	p.Unchanged = p.record.sameAs(old) && p.record.Protection == old.Protection && bytes.Equal(before.bytes(), p.history.bytes())
	if !p.Unchanged {
		p.Widens = p.customerWidenings(old, b.limits)
	}
	return p
}

// sameAs compares two stored records, apart from their Protection.
func (c *Customer) sameAs(other *Customer) bool {
	one := *c
	one.Protection = other.Protection
	return bytes.Equal(appendCustomer(make([]byte, 0, 512), &one), appendCustomer(make([]byte, 0, 512), other))
}

// revokedInLine returns the credentials of the line that the history has as revoked.
func (p *ImportPlan) revokedInLine() (revoked Credentials) {
	for _, c := range p.record.credentials() {
		revoked |= c.kind.only(p.history.isRevoked(*c.sealed))
	}
	return revoked
}

// reassign gives the id to another person. The history stays, because an old file may give the id back.
func (p *ImportPlan) reassign(old *Customer, differs Credentials) {
	// Banks may give everybody the same first password. It is taken unless it was stolen, or may bring its first holder back.
	shared := CredentialPassword.only(!p.history.Reassigned) &^ old.Protected
	if p.Revoked = differs & p.revokedInLine() &^ shared; p.Revoked != 0 {
		p.Verdict = FactorRefused
	}
	p.OtherPerson, p.Replaced, p.history.Reassigned = true, differs, true
	for i, c := range old.credentials() {
		if differs&c.kind != 0 {
			p.history.replace(c.secret, *c.sealed, *p.record.credentials()[i].sealed)
		}
	}
}

// chooseCredentials decides which credentials a line about the same person replaces.
func (p *ImportPlan) chooseCredentials(old *Customer, put *command.PutCustomer) {
	differs, resets := old.Differs(put), resetsOf(put)
	missing := CredentialTOTP.only(len(put.TotpSealed) == 0) | CredentialPhone.only(len(put.PhoneSealed) == 0)

	// Of what was protected before there was a history, only the marks tell. What they refuse is what the file had then.
	untracked := old.guarded() &^ Credentials(p.history.Tracked)
	leftover := old.Resets & CredentialPassword.only(old.PasswordChanged != 0)
	p.Revoked = differs & (p.revokedInLine() | untracked&(old.withholds(put)|leftover)&^missing)
	p.history.Incomplete |= uint32(untracked)

	// The marks also decide where the history cannot. A hash may have a new salt.
	undecided := missing | Credentials(p.history.Incomplete) | CredentialPassword.only(put.Line.GetHashed())
	needsReset := old.guarded() & (CredentialPassword | undecided)
	p.Withheld = p.Revoked | differs&needsReset&^resets | differs&undecided&old.Stale

	keepsNone := CredentialTOTP.only(len(old.TOTPSealed) == 0) | CredentialPhone.only(len(old.PhoneSealed) == 0)
	if p.Withheld&keepsNone != 0 { // the line's other factor is not taken, so this one is the last
		p.Withheld |= differs & missing
	}
	p.Replaced, p.ResetFails = differs&^p.Withheld, p.Withheld&resets&^(leftover|old.Stale) != 0
}

// mergeCredentials completes the record and the history after chooseCredentials.
func (p *ImportPlan) mergeCredentials(old *Customer, blocked bool) {
	record := &p.record
	reset := record.Resets &^ p.Withheld & (p.Replaced | ^old.Resets)
	for i, c := range record.credentials() {
		stored := *old.credentials()[i].sealed
		revokes := reset&c.kind != 0
		assumed := func(f *command.FormerCredential) bool { return f.Assumed && f.Secret == c.secret }
		switch {
		case p.Replaced&c.kind != 0:
			p.history.replace(c.secret, stored, *c.sealed)
			revokes, stored = revokes || blocked, *c.sealed
		case p.Revoked&c.kind != 0 && !p.history.isRevoked(*c.sealed):
			p.history.Former = append(p.history.Former, &command.FormerCredential{Secret: c.secret, Value: *c.sealed, Revoked: true, Assumed: true})
		}
		if p.Withheld&c.kind == 0 && slices.ContainsFunc(p.history.Former, assumed) { // the file has been corrected
			p.history.Incomplete &^= uint32(c.kind)
		}
		*c.sealed = stored
		if revokes {
			p.history.revoke(c.secret)
		}
	}
	// Of a hash that is still the file's, the import knows best whether it is an old one.
	imported := p.Withheld&CredentialPassword == 0 && old.PasswordChanged == 0 && len(old.RehashedFrom) == 0
	if p.Replaced&CredentialPassword == 0 && !imported {
		record.PasswordChanged, record.OldHash, record.RehashedFrom = old.PasswordChanged, old.OldHash, old.RehashedFrom
	}
	// A factor follows the file again once a line agrees with it.
	incomplete := Credentials(p.history.Incomplete)
	record.Protected = old.Protected&(CredentialPassword|p.Withheld|record.Resets|incomplete) | reset
	record.Stale = old.Stale & (record.Resets | incomplete)
	p.history.Tracked |= uint32(old.guarded() | reset)
	p.endsSession = p.Replaced|reset != 0
}

// PlanPartner compares a partner's line, which Limits.Importable has accepted, with the base.
func (b *ImportBase) PlanPartner(put *command.PutPartner) *ImportPlan {
	old := &b.Partner
	p, next := &ImportPlan{Verdict: Done, history: importHistory{b.History}.clone()}, partnerOf(put, old, VersionDecisions)
	if old.ID == 0 {
		return p
	}
	replace := func(secret command.Secret, from, to []byte) {
		if p.history.isRevoked(to) {
			p.Verdict = FactorRefused
		}
		p.history.replace(secret, from, to)
	}
	for _, f := range missingFrom(old.Fingerprints, next.Fingerprints) {
		replace(secretFingerprint, nil, f[:])
	}
	for _, f := range missingFrom(next.Fingerprints, old.Fingerprints) {
		replace(secretFingerprint, f[:], nil)
	}
	if !bytes.Equal(old.WebhookSecretSealed, next.WebhookSecretSealed) {
		replace(command.Secret_SECRET_WEBHOOK, old.WebhookSecretSealed, next.WebhookSecretSealed)
	}
	if old.Lock.At != 0 {
		p.history.revoke(secretFingerprint, command.Secret_SECRET_WEBHOOK)
	}
	p.Unchanged, p.Widens = reflect.DeepEqual(*old, next), partnerWidenings(old, &next)
	return p
}

// missingFrom returns those of the wanted values that the list lacks.
func missingFrom[T comparable](list, wanted []T) []T {
	return slices.DeleteFunc(slices.Clone(wanted), func(v T) bool { return slices.Contains(list, v) })
}

// takesLine reports whether a command is applied by its ImportPlan. Others come from earlier versions, or from proposers that
// cannot compare secrets.
func (m *Machine) takesLine(line *command.ImportLine) bool {
	return m.version >= VersionDecisions && line != nil
}

// checkLine returns Done, or why a line is refused: the plan's verdict, ConsentDiffers if the base has changed since the
// proposer read it, or NoSession if the line needs an approval that it lacks.
func (m *Machine) checkLine(line *command.ImportLine, base *ImportBase, plan *ImportPlan) Verdict {
	planned, widens := m.takesLine(line), len(plan.Widens) > 0
	switch {
	case planned && !bytes.Equal(line.Base, base.Digest()):
		return ConsentDiffers
	case planned && widens && !m.signed(line.Reason, line.Operator):
		return BadCommand
	case planned && plan.Verdict != Done, plan.Verdict == FactorRefused:
		return plan.Verdict
	case (widens || plan.Verdict != Done) && m.ImportsNeedApproval() && m.WideningApprover(line.GetApproval(), m.now) == "":
		return NoSession
	}
	return Done
}

// inheritByPlan is inherit for a line that checkLine has accepted.
func (m *Machine) inheritByPlan(plan *ImportPlan, old *Customer, slot uint32) Verdict {
	if plan.OtherPerson {
		if verdict := m.forgetPerson(slot, "replaced"); verdict != Done {
			return verdict
		}
	}
	m.emitCredentials(old.ID, plan.Replaced, "import")
	m.noteFormerAccounts(old, &plan.record)
	if plan.endsSession {
		m.editAccessAt(slot).flags |= flagEnded
	}
	return Done
}

// recordLine stores the history after a line was applied, and audits what it has widened.
func (m *Machine) recordLine(line *command.ImportLine, plan *ImportPlan, key []byte, known bool) {
	if m.takesLine(line) {
		if known {
			plan.history.Revision++
			m.outdateWidenings(key, "an import")
		}
		m.putImportHistory(key, plan.history)
		m.auditWidening(line, plan.Widens, key)
	}
}
