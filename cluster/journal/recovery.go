package journal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// recoverCustomer takes an account back from a thief in one step, so that nothing of the thief's is granted after it. The
// command names only what stays: whatever the thief has added since the operator looked is ended too. Payments that were
// authorised before go on. A customer of the identity provider gets no code, and stays blocked until an operator unblocks.
func (m *Machine) recoverCustomer(c *command.RecoverCustomer, out *Result) {
	if out.Verdict = m.checkRecovery(c); out.Verdict != Done {
		return
	}
	if c.PhoneOnly {
		m.decidePhone(c, out)
		return
	}
	id, replaces := CustomerID(c.Customer), Credentials(c.Replaces)|CredentialPassword
	act := Act{Verb: VerbRecover, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason)}
	record, ok := m.stored(id)
	act.Detail = fmt.Sprintf("customer %d, replaced %s", id, cmp.Or(record.reportable(replaces).String(), "nothing"))
	if !ok || m.awaitApproval(&act, out) {
		return
	}
	if record.ByProvider { // others are told by the change of their password
		m.emitNotice(&Event{Subject: "customer", Action: "recovered", Customer: id}, "")
	}
	m.replaceFactors(&record, c, replaces)
	m.countOldHash(record.OldHash, false)
	record.PasswordSealed, record.PasswordChanged, record.OldHash, record.RehashedFrom = c.PasswordSealed, 0, false, nil
	if record.ByProvider {
		record.Recovered = max(m.now, record.Recovered+1)
	}
	m.putRecord(&record)

	r := m.editAccess(c.Customer, out)
	passkeys, revoked := m.dropFactors(r, "recovery"), m.revokeAll(id, c.KeepMandates...)
	act.Detail += fmt.Sprintf(", removed-passkeys %d, revoked-mandates %d, kept-mandates %d", passkeys, revoked, len(m.mandates.of(id)))
	m.audit(act)
	switch {
	case !record.ByProvider:
		m.issueResetCode(id, c.CodeDigest)
		m.unblockRecovered(c, out)
	case m.needsRecoveryBlock(id):
		m.blockCustomer(&command.BlockCustomer{Customer: c.Customer, On: true, Reason: recoveredReason, Operator: c.Operator}, out)
	}
	out.Access = r.access()
}

// needsRecoveryBlock reports whether a recovery must block a customer of the provider, where the thief may still know the password.
// Any other block may be ended for reasons of its own.
func (m *Machine) needsRecoveryBlock(id CustomerID) bool {
	if m.version < VersionIdentity {
		access, _ := m.Access(id)
		return !access.Blocked
	}
	return !m.Blocks(id).hasRecovery()
}

// unblockRecovered ends the block that a recovery names, if there is one.
func (m *Machine) unblockRecovered(c *command.RecoverCustomer, out *Result) {
	id := CustomerID(c.Customer)
	unblock := &command.BlockCustomer{Customer: c.Customer, Number: m.Blocks(id).EndedBy(c).GetNumber(), Reason: c.Reason, Operator: c.Operator}
	if unblock.Number != 0 || !m.listsBlocks() && c.UnblockMs != 0 && m.Block(id).At == Millis(c.UnblockMs) {
		m.blockCustomer(unblock, out)
	}
}

// reportable leaves out the password of the provider's customer. A recovery only protects it, against an old file that moves
// the customer back.
func (c *Customer) reportable(replaced Credentials) Credentials {
	return replaced &^ CredentialPassword.only(c.ByProvider)
}

// replaceFactors revokes what a recovery replaces, and puts its factors into the record, which the caller stores.
func (m *Machine) replaceFactors(record *Customer, c *command.RecoverCustomer, replaces Credentials) {
	m.revokeRecovered(record, replaces)
	if replaces&CredentialTOTP != 0 {
		record.TOTPSealed = c.TotpSealed
	}
	if replaces&CredentialPhone != 0 {
		record.PhoneSealed = c.PhoneSealed
		m.endPhoneDoubt(record.ID)
	}
	record.Protected |= replaces
	record.Stale |= record.Resets & replaces
	m.emitCredentials(record.ID, record.reportable(replaces), "recovery")
}

// checkRecovery returns Done, or why the command is refused. KeyConflict means that the id has gone to another person, or
// that the customer has moved to or from the identity provider.
func (m *Machine) checkRecovery(c *command.RecoverCustomer) Verdict {
	l := &m.limits
	setsPassword := len(c.GetCodeDigest()) == ResetDigestSize && len(c.PasswordSealed) > 0
	complete := setsPassword || c.GetPhoneOnly()
	if c.GetByProvider() {
		complete = len(c.CodeDigest) == 0 && len(c.PasswordSealed) == 0
	}
	if !m.signed(c.GetReason(), c.GetOperator()) || !complete || c.Replaces > uint32(credentialsAll) ||
		max(len(c.PasswordSealed), len(c.TotpSealed), len(c.PhoneSealed)) > l.SealedBytes ||
		len(c.KeepMandates) > l.MandatesOfOne || slices.ContainsFunc(c.KeepMandates, func(id []byte) bool { return len(id) != len(MandateID{}) }) {
		return BadCommand
	}
	switch access, known := m.Access(CustomerID(c.Customer)); {
	case !known || m.access.cells.at(m.access.index[CustomerID(c.Customer)]).removed():
		return NotFound
	case !access.Epoch.SamePerson(Epoch(c.SessionEpoch)):
		return KeyConflict
	case !c.PhoneOnly && c.ByProvider != m.signsInAtProvider(CustomerID(c.Customer)):
		return KeyConflict
	}
	return Done
}

// dropRecoveries drops those that wait for approval, when the key-encryption key is being replaced: nobody seals their
// secrets anew.
func (m *Machine) dropRecoveries() {
	m.dropRequests("the key-encryption key is being replaced", func(c *Command) bool { return c.GetRecoverCustomer() != nil })
}
