package journal

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// An approval covers one change of one field, so it is bound to the record's ApprovalScope and to the field's revision. The
// stored bytes would not do: a rehash or a new key changes them, and a field can come back to an earlier value.

// FieldRecord stands for all fields of a new person or partner, who is approved as a whole.
const FieldRecord = "record"

// ApprovalScope returns a number that changes with all that ends the approvals for a customer or a partner: a block, freeze or
// lock, a recovery, a removal, an import that widens access, and a restore, which may have lost one of those.
func (m *Machine) ApprovalScope(partner bool, id uint64) uint64 {
	var lastBlock, person uint64
	if partner {
		p, _ := m.Partner(PartnerID(id))
		lastBlock = m.blockList(locksKey(PartnerID(id)), p.Lock).LastNumber
	} else if slot, known := m.access.index[CustomerID(id)]; known {
		lastBlock = m.blockList(blocksKey(CustomerID(id)), m.Block(CustomerID(id))).LastNumber
		person = uint64(m.access.cells.at(slot).epoch / epochsPerPerson)
	}
	lastBlock = max(lastBlock, m.lastRestore().floor) // to which even a repeated block raises it
	revision := m.importHistory(historyKey(partner, id)).Revision
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %d %d", revision, lastBlock, person, m.Generation()))
	return binary.BigEndian.Uint64(sum[:])
}

// Revision returns a number that changes with the record's ApprovalScope, and with each change of a field. For a field that has
// never changed it is the scope, to which the approvals from before VersionRevisions are bound.
func (b *ImportBase) Revision(scope uint64, field string) uint64 {
	revision := scope
	for _, f := range b.History.GetFields() {
		if f.Field == field || field == FieldRecord {
			revision += f.Changes
		}
	}
	if field == CredentialPassword.String() || field == FieldRecord {
		revision += uint64(b.Customer.PasswordChanged) // the history counts only what imports change
	}
	return revision
}

// isCurrent reports whether nothing has ended a change since it was listed.
func (m *Machine) isCurrent(c *command.ListedChange) bool {
	var base *ImportBase
	if c.Partner {
		base = m.PartnerBase(PartnerID(c.Id))
	} else {
		base = m.CustomerBase(CustomerID(c.Id))
	}
	return base.Revision(m.ApprovalScope(c.Partner, c.Id), c.Field) == c.Revision
}

// countChanges raises the revisions of fields.
func (h importHistory) countChanges(fields []string) {
	byName := func(f *command.FieldRevision, name string) int { return strings.Compare(f.Field, name) }
	for _, field := range fields {
		at, found := slices.BinarySearchFunc(h.Fields, field, byName)
		if !found {
			h.Fields = slices.Insert(h.Fields, at, &command.FieldRevision{Field: field})
		}
		h.Fields[at].Changes++
	}
}

// changesOf returns how often imports have changed a field.
func (h importHistory) changesOf(field string) uint64 {
	for _, f := range h.Fields {
		if f.Field == field {
			return f.Changes
		}
	}
	return 0
}

// noteChange adds a field to those that the line changes, if the condition holds.
func (p *ImportPlan) noteChange(field string, when bool) {
	if when {
		p.changed = append(p.changed, field)
	}
}

func (p *ImportPlan) noteCustomerChanges(old *Customer) {
	next := &p.record
	for _, c := range next.credentials() {
		p.noteChange(c.kind.String(), p.Replaced.has(c.kind))
	}
	p.noteChange("name", old.Name != next.Name || old.Username != next.Username)
	p.noteChange("accounts", !sameSet(accountsOf(old), accountsOf(next)))
	p.noteChange(fieldSignIn, p.Moves)
	p.noteChange("tier", old.Tier != next.Tier)
}

func (p *ImportPlan) notePartnerChanges(old, next *Partner) {
	p.noteChange("fingerprints", !sameSet(old.Fingerprints, next.Fingerprints))
	p.noteChange("redirectURIs", !sameSet(old.RedirectURIs, next.RedirectURIs))
	p.noteChange("notificationURIs", !sameSet(old.NotificationURIs, next.NotificationURIs))
	p.noteChange("debitMax", !sameSet(old.DebitMax, next.DebitMax))
	for _, q := range compareQuotas(old, next) {
		p.noteChange(q.field, q.from != q.to)
	}
	p.noteChange("requireActivation", old.RequireActivation != next.RequireActivation)
	p.noteChange("webhookSecret", !bytes.Equal(old.WebhookSecretSealed, next.WebhookSecretSealed))
	p.noteChange("webhookSignatures", old.SymmetricWebhooks != next.SymmetricWebhooks)
}

func sameSet[T comparable](a, b []T) bool {
	return len(missingFrom(a, b)) == 0 && len(missingFrom(b, a)) == 0
}
