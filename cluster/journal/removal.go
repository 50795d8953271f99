package journal

import (
	"encoding/binary"
	"fmt"
	"strings"

	"netbank/cluster/journal/command"
)

// The audit events of a customer's removal.
const (
	VerbRemoveCustomer = "remove-customer"
	VerbReadmit        = "readmit-customer"
)

// A test customer of `netbank-lab rehearse` and `drive` has two marks: an id in this range, and a user name with this prefix.
const (
	RehearsalCustomerMin    = 8_000_000_000_000_000
	RehearsalCustomerMax    = 9_000_000_000_000_000 // exclusive
	RehearsalUsernamePrefix = "netbank-rehearsal-"
)

// cleanUpDetail ends the detail of the audit event that stands for a whole clean-up. It is in snapshots: never change it.
const cleanUpDetail = ", and the test customers removed right after it"

func isRehearsalID(id uint64) bool { return id >= RehearsalCustomerMin && id < RehearsalCustomerMax }

func appendRemovedKey(to []byte, id CustomerID) []byte {
	return binary.BigEndian.AppendUint64(append(to, keyRemoved), uint64(id))
}

// Removed reports whether the customer with this id was removed and not readmitted, so that imports of the id are refused.
func (m *Machine) Removed(id CustomerID) bool {
	slot, known := m.access.index[id]
	return known && m.access.cells.at(slot).removed() && m.has(appendRemovedKey(nil, id))
}

// removeCustomer erases a customer. The id and its session epoch stay, so that no old session or payment belongs to whoever
// gets the id later. Payments that were authorised go on and can be refunded: they name their accounts themselves.
// KeyConflict means that the id has gone to another person.
func (m *Machine) removeCustomer(c *command.RemoveCustomer, out *Result) {
	id := CustomerID(c.GetCustomer())
	old, known := m.record(id)
	slot := m.access.index[id]
	act := Act{Verb: VerbRemoveCustomer, Operator: strings.Clone(c.GetOperator()), Reason: strings.Clone(c.GetReason()), Detail: fmt.Sprint("customer ", id)}
	switch {
	case !m.signed(act.Reason, act.Operator):
		out.Verdict = BadCommand
	case !known:
		out.Verdict = NotFound
	case !m.access.cells.at(slot).epoch.SamePerson(Epoch(c.SessionEpoch)):
		out.Verdict = KeyConflict
	}
	if out.Verdict != Done || m.awaitApproval(&act, out) {
		return
	}
	act.Detail += fmt.Sprint(", revoked-mandates ", len(m.mandates.of(id)))
	if out.Verdict = m.forgetPerson(slot, "removed"); out.Verdict != Done {
		return
	}
	m.needs(VersionArchive)
	r := m.editAccessAt(slot)
	if r.flags&flagBlocked != 0 {
		m.blocked--
		m.delete(appendBlockKey(nil, id))
	}
	m.delete(blocksKey(id))
	r.flags, m.removed = flagsRemoved, m.removed+1
	out.Access = r.access()
	m.dropResetCode(id)
	m.delete(resetGuardKey(id))
	m.dropRequests("the customer was removed", func(c *Command) bool { return c.GetRecoverCustomer().GetCustomer() == uint64(id) })
	m.countOldHash(old.OldHash, false)
	m.indexIBANs(nil, old.Accounts)
	if m.keepsImportHistory() {
		m.delete(customerHistoryKey(id))
		m.noteFormerAccounts(&old, new(Customer))
	}
	m.delete(appendUsernameKey(nil, old.Username))
	m.tierCounts.replace(&old, &Customer{ID: id})
	m.putRecord(&Customer{ID: id}) // every id in the access table has a record
	m.set(appendRemovedKey(nil, id), nil)
	m.auditRemoval(act, &old)
}

// auditRemoval records test customers whom one operator removes in a row as one audit event, because a rehearsal has enough
// of them to push all others out. The feed of events still has each. What a second operator has approved stands alone.
func (m *Machine) auditRemoval(act Act, removed *Customer) {
	isTest := isRehearsalID(uint64(removed.ID)) && strings.HasPrefix(removed.Username, RehearsalUsernamePrefix)
	if m.version < VersionRevisions || !isTest || act.Approver != "" {
		m.audit(act)
		return
	}
	for _, last := range m.Acts(1) {
		isCleanUp := last.Verb == VerbRemoveCustomer && strings.HasSuffix(last.Detail, cleanUpDetail)
		if isCleanUp && last.Operator == act.Operator && last.Reason == act.Reason {
			act.Number = last.Number
			m.emitAct(&act)
			return
		}
	}
	act.Detail += cleanUpDetail
	m.audit(act)
}

// readmitCustomer lets an import use the id of a removed customer again. It brings nothing back by itself.
func (m *Machine) readmitCustomer(c *command.ReadmitCustomer, out *Result) {
	switch id := CustomerID(c.GetCustomer()); {
	case !m.signed(c.GetReason(), c.GetOperator()):
		out.Verdict = BadCommand
	case !m.Removed(id):
		out.Verdict = NotFound
	default:
		m.delete(appendRemovedKey(nil, id))
		m.audit(Act{Verb: VerbReadmit, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: fmt.Sprint("customer ", id)})
	}
}

// addAccess gives a new customer a sign-in state, or lets one who is readmitted use that of the id.
func (m *Machine) addAccess(id CustomerID) {
	if slot, was := m.access.index[id]; was {
		m.access.cells.edit(slot).flags, m.removed = flagEnded, m.removed-1
	} else {
		m.access.add(&accessRecord{id: id, epoch: m.firstEpoch()})
	}
	m.touchCustomer(PartAccess, id)
}
