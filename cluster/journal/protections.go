package journal

import (
	"bytes"
	"fmt"
	"slices"

	"netbank/cluster/journal/command"
)

// A restore that leaves entries out compares two states, and not the commands between them. So it keeps nothing that was
// refused, that still waited for approval, or that was ended again.

// ProtectionKind is a way in which rights are taken away. A faulty mass change is usually of one kind.
type ProtectionKind string

// The kinds of protection.
const (
	ProtectBlock              ProtectionKind = "block"
	ProtectFreeze             ProtectionKind = "freeze"
	ProtectPassword           ProtectionKind = "password" // that the customer has chosen
	ProtectRecovery           ProtectionKind = "recovery" // or an import that has revoked a credential
	ProtectMove               ProtectionKind = "move"     // to the identity provider, or back
	ProtectRemoval            ProtectionKind = "removal"  // or an import that has given the id to another person
	ProtectPasskey            ProtectionKind = "passkey"
	ProtectAccount            ProtectionKind = "account"      // that an import has removed
	ProtectNewCustomer        ProtectionKind = "new-customer" // who has one of the other kinds
	ProtectDailyLimit         ProtectionKind = "daily-limit"
	ProtectLock               ProtectionKind = "lock"
	ProtectCertificate        ProtectionKind = "certificate" // or a webhook secret
	ProtectBankRevocation     ProtectionKind = "bank-revocation"
	ProtectCustomerRevocation ProtectionKind = "customer-revocation"
	ProtectPartnerRevocation  ProtectionKind = "partner-revocation"
	ProtectOperator           ProtectionKind = "operator"
	ProtectApprovals          ProtectionKind = "approvals"
	ProtectBankLimits         ProtectionKind = "bank-limits"
)

// LaterProtection is a protection that only the later of two states has.
type LaterProtection struct {
	Kind     ProtectionKind `json:"kind"`
	Subject  string         `json:"subject"`            // for example "customer 17"
	Customer CustomerID     `json:"customer,omitempty"` // of a mandate
	// Kept is false if its kind was to be undone, or the earlier state lacks its subject or the room.
	Kept bool `json:"kept"`
}

// KeepProtections takes over the protections in force in a later state of the same bank, apart from the kinds in undo. It
// changes the state outside the log, so it is only for a copy that becomes a backup.
func (m *Machine) KeepProtections(later *Machine, undo []ProtectionKind) []LaterProtection {
	k := &keeper{m: m, later: later, undo: undo, descends: later.Generation() == m.Generation() || later.lastRestore().from >= m.now}
	for slot := uint32(1); slot <= later.access.cells.used; slot++ {
		k.keepCustomer(later.access.cells.at(slot))
	}
	for _, p := range later.partners {
		k.keepPartner(p)
	}
	k.keepRevocations()
	k.keepRevokedImports()
	k.keepOperators()
	k.keepBankLimits()
	if k.kept > 0 {
		m.audit(Act{
			Number: later.baseline().lastAct + 1, Verb: "keep-protections", Operator: NameRestore,
			Reason: "they were in force after the restored moment", Detail: fmt.Sprint("protections ", k.kept),
		})
	}
	return k.found
}

// keeper is a call of KeepProtections.
type keeper struct {
	m, later *Machine
	undo     []ProtectionKind
	// descends says that what later lacks was removed, and not lost in another restore.
	descends bool
	found    []LaterProtection
	kept     int
}

// keeps lists a protection, and reports whether the caller is to put it into force.
func (k *keeper) keeps(kind ProtectionKind, subject string, possible bool) bool {
	kept := possible && !slices.Contains(k.undo, kind)
	k.found = append(k.found, LaterProtection{Kind: kind, Subject: subject, Kept: kept})
	if kept {
		if k.m.newest < VersionDecisions { // as in Apply
			k.m.beginResetGuards(true)
		}
		k.m.needs(VersionRestore)
		k.kept++
	}
	return kept
}

func (k *keeper) keepCustomer(access *accessRecord) {
	m, id, name := k.m, access.id, fmt.Sprint("customer ", access.id)
	if _, existed := m.access.index[id]; !existed {
		k.keepNewCustomer(access, name)
	}
	old, known := m.customer(id)
	if access.flags&flagBlocked != 0 {
		for _, b := range k.later.Blocks(id) {
			kind, all := ProtectBlock, m.Blocks(id)
			if b.Freeze {
				kind = ProtectFreeze
			}
			if all.Same(b.Operator, b.Reason) == nil && k.keeps(kind, name, known && (b.Freeze || !all.Full())) {
				k.block(id, b)
			}
		}
	}
	switch was, _ := m.Access(id); {
	case !known:
	case was.Epoch.SamePerson(access.epoch):
		if now, ok := k.later.customer(id); ok {
			k.keepMove(&old, &now, name)
			k.keepCredentials(&old, &now, name)
			k.keepAccounts(&old, &now, name)
			k.keepPasskeys(&old, &now, name)
			k.keepDailyLimits(&now, name)
		}
	case was.Epoch < access.epoch && k.keeps(ProtectRemoval, name, true):
		k.blockFor(id, "removed, or replaced by another person, after the restored moment; repeat that")
	}
}

// keepNewCustomer takes over a customer of a later import who has a protection, because that import will be repeated. It may
// have been the fault, so the customer has no account until then.
func (k *keeper) keepNewCustomer(access *accessRecord, name string) {
	m, key := k.m, customerHistoryKey(access.id)
	c, present := k.later.customer(access.id)
	history := k.later.importHistory(key)
	revoked := c.guarded() != 0 || slices.ContainsFunc(history.Former, (*command.FormerCredential).GetRevoked)
	if present && !revoked && access.flags&flagBlocked == 0 && len(c.DailyLimits) == 0 {
		return
	}
	if _, taken := m.usernameHolder(c.Username); !k.keeps(ProtectNewCustomer, name, present && !taken && m.access.len() < m.limits.Customers) {
		return
	}
	c.Accounts = nil
	m.addAccess(c.ID)
	m.editAccessAt(m.access.index[c.ID]).epoch = access.epoch
	m.countOldHash(false, c.OldHash)
	m.tierCounts.replace(new(Customer), &c)
	m.putRecord(&c)
	m.putUsername(&c)
	m.putImportHistory(key, history)
	m.guardReset(c.ID, credentialsAll)
}

func (k *keeper) keepAccounts(old, now *Customer, name string) {
	removed := func(a Account) bool {
		return !slices.ContainsFunc(now.Accounts, func(b Account) bool { return a.Number == b.Number && a.Currency == b.Currency })
	}
	if before := old.Accounts; k.descends && slices.ContainsFunc(before, removed) && k.keeps(ProtectAccount, name, true) {
		old.Accounts = slices.DeleteFunc(slices.Clone(before), removed)
		k.m.matchAccounts(old)
		k.m.indexIBANs(old.Accounts, before)
		k.m.putRecord(old)
	}
}

// addBlock adds a block to a list under its own number, and returns the summary.
func (k *keeper) addBlock(key []byte, before Block, b *command.ListedBlock) Block {
	list := k.m.blockList(key, before)
	list.LastNumber = max(list.LastNumber, b.Number-1)
	k.m.addBlock(list, Block{Millis(b.AtMs), b.Reason, b.Operator})
	encoded, _ := list.MarshalVT() // it cannot fail
	k.m.set(key, encoded)
	return Blocks(list.Blocks).summary()
}

func (k *keeper) block(id CustomerID, b *command.ListedBlock) {
	summary := k.addBlock(blocksKey(id), k.m.Block(id), b)
	k.m.putBlock(k.m.editAccessAt(k.m.access.index[id]), &summary)
}

// blockFor blocks a customer until an operator has looked.
func (k *keeper) blockFor(id CustomerID, reason string) {
	number := k.later.blockList(blocksKey(id), k.later.Block(id)).LastNumber + 1
	k.block(id, &command.ListedBlock{Number: number, AtMs: int64(k.m.now), Reason: reason, Operator: NameRestore})
}

// revokedIn returns how many credentials of a kind are revoked. Their bytes change when they are sealed anew.
func (h importHistory) revokedIn(secret command.Secret) (n int) {
	for _, f := range h.Former {
		n += int(bit(f.Revoked && f.Secret == secret))
	}
	return n
}

// addRevoked adds the revoked credentials of another history.
func (h importHistory) addRevoked(other importHistory) {
	h.Former = slices.DeleteFunc(h.Former, func(f *command.FormerCredential) bool { return other.isRevoked(f.Value) })
	for _, f := range other.Former {
		if f.Revoked {
			h.Former = append(h.Former, f)
		}
	}
}

// keepMove keeps where the customer signs in, so that neither an erased hash nor the provider lets anybody in again. The
// password of a move back may be the very fault that the restore is to undo, so that customer is also blocked.
func (k *keeper) keepMove(old, now *Customer, name string) {
	key := customerHistoryKey(old.ID)
	history, later := k.m.importHistory(key), k.later.importHistory(key)
	hasMoreMoves := func() bool { return later.changesOf(fieldSignIn) > history.changesOf(fieldSignIn) } // also there and back
	moved := old.ByProvider != now.ByProvider || hasMoreMoves()
	if !k.descends || !moved || !k.keeps(ProtectMove, name, true) {
		return
	}
	for hasMoreMoves() {
		history.countChanges([]string{fieldSignIn})
	}
	k.m.putImportHistory(key, history)
	// keepCredentials finds revoked factors by comparing the histories, so they must still differ.
	later.Former = slices.DeleteFunc(later.Former, func(f *command.FormerCredential) bool { return f.Secret != command.Secret_SECRET_PASSWORD })
	k.takeCredentials(old, now, CredentialPassword, later)
	if !now.ByProvider {
		k.blockFor(old.ID, "left the identity provider after the restored moment; check the new password, or recover the customer")
	}
}

// keepCredentials replaces revoked credentials by their successors. Unless only the customer has acted, the successors may
// be the very fault that the restore is to undo, so the customer is also blocked.
func (k *keeper) keepCredentials(old, now *Customer, name string) {
	key := customerHistoryKey(old.ID)
	history, later := k.m.importHistory(key), k.later.importHistory(key)
	chosen := now.PasswordChanged > old.PasswordChanged
	revoked := CredentialPassword.only(chosen || now.Recovered > old.Recovered)
	for i, c := range old.credentials() {
		reset := k.descends && now.Protected&c.kind != 0 && k.later.newest < VersionDecisions // before there were histories
		replaced := !bytes.Equal(*c.sealed, *now.credentials()[i].sealed)
		presentRevoked := replaced && (reset || later.isRevoked(*c.sealed))
		// A move revokes former passwords too. If it is being undone, they are no reason to keep it.
		onlyMoved := c.kind == CredentialPassword && old.ByProvider != now.ByProvider && !now.guarded().has(c.kind)
		moreRevoked := later.revokedIn(c.secret) > history.revokedIn(c.secret) && !onlyMoved
		revoked.add(c.kind, presentRevoked || moreRevoked)
	}
	kind := ProtectRecovery
	if revoked == CredentialPassword && chosen && later.Revision == history.Revision && now.Protected == old.Protected {
		kind = ProtectPassword
	}
	if revoked == 0 || !k.keeps(kind, name, true) {
		return
	}
	old.Recovered = max(old.Recovered, now.Recovered)
	k.takeCredentials(old, now, revoked, later)
	if kind == ProtectRecovery {
		k.blockFor(old.ID, "credentials were revoked after the restored moment; check the new ones, or recover the customer again")
	}
}

// takeCredentials stores the later state's credentials of these kinds. Where the customer signs in goes with the password.
func (k *keeper) takeCredentials(old, now *Customer, revoked Credentials, later importHistory) {
	m, key := k.m, customerHistoryKey(old.ID)
	history := m.importHistory(key)
	for i, c := range old.credentials() {
		if revoked&c.kind != 0 {
			*c.sealed = *now.credentials()[i].sealed
		}
	}
	if revoked&CredentialPassword != 0 {
		m.countOldHash(old.OldHash, now.OldHash)
		old.PasswordChanged, old.OldHash, old.RehashedFrom = now.PasswordChanged, now.OldHash, now.RehashedFrom
		old.ByProvider = now.ByProvider
	}
	old.Protection = Protection{old.Protected | now.Protected&revoked, old.Resets | now.Resets&revoked, old.Stale | now.Stale&revoked}
	history.Tracked, history.Incomplete = history.Tracked|later.Tracked&uint32(revoked), history.Incomplete|later.Incomplete
	history.addRevoked(later)
	m.putImportHistory(key, history)
	m.putRecord(old)
	m.guardReset(old.ID, revoked)
}

func (k *keeper) keepPasskeys(old, now *Customer, name string) {
	removed := func(p Passkey) bool { return (&factors{passkeys: now.Passkeys}).passkey(p.ID) == nil }
	if k.descends && slices.ContainsFunc(old.Passkeys, removed) && k.keeps(ProtectPasskey, name, true) {
		f := k.m.factorsOf(old.ID)
		f.passkeys = slices.DeleteFunc(f.passkeys, removed)
		k.m.keepFactors(old.ID, &f)
		k.m.guardReset(old.ID, CredentialPhone) // as in resetFactors
	}
}

func (k *keeper) keepDailyLimits(now *Customer, name string) {
	for _, l := range now.DailyLimits {
		t, currency := &k.m.dailyLimits, [3]byte([]byte(l.Currency))
		if slot := t.find(now.ID, currency); (slot == 0 || l.Minor < t.cells.at(slot).minor) && k.keeps(ProtectDailyLimit, name, true) {
			today := k.m.today(l.Offset)
			used := k.m.paidSince(now.ID, l.Currency, today.start).Paid
			t.drop(now.ID, currency)
			t.add(dailyLimitRecord{customer: now.ID, currency: currency, minor: l.Minor, offset: l.Offset, day: today.date, used: used})
		}
	}
}

func (k *keeper) keepPartner(now *partnerRecord) {
	m, name, key := k.m, fmt.Sprint("partner ", now.ID), partnerHistoryKey(now.ID)
	for _, b := range k.later.Locks(now.ID) {
		p, all := m.partnerIndex[now.ID], m.Locks(now.ID)
		if all.Same(b.Operator, b.Reason) == nil && k.keeps(ProtectLock, name, p != nil && !all.Full()) {
			p.Lock = k.addBlock(locksKey(p.ID), p.Lock, b)
		}
	}
	p, known := m.Partner(now.ID)
	history, later := m.importHistory(key), k.later.importHistory(key)
	revoked := func(s command.Secret) bool { return later.revokedIn(s) > history.revokedIn(s) }
	removed := func(f [32]byte) bool {
		return later.isRevoked(f[:]) || k.descends && !slices.Contains(now.Fingerprints, f)
	}
	loses, leaked := slices.ContainsFunc(p.Fingerprints, removed), revoked(command.Secret_SECRET_WEBHOOK)
	if !loses && !leaked && !revoked(secretFingerprint) || !k.keeps(ProtectCertificate, name, known) {
		return
	}
	if leaked {
		p.WebhookSecretSealed, p.SymmetricWebhooks = now.WebhookSecretSealed, now.SymmetricWebhooks
	}
	p.Fingerprints = slices.DeleteFunc(p.Fingerprints, removed)
	if record := m.setPartner(p); loses {
		record.withdrawn = len(p.Fingerprints) == 0
	}
	history.addRevoked(later)
	m.putImportHistory(key, history)
}

// keepRevocations gives each mandate the version that its partner has seen. Requests for consent are left to the restore,
// which ends them all.
func (k *keeper) keepRevocations() {
	t := &k.m.mandates
	for slot := uint32(1); slot <= t.cells.used; slot++ {
		if r := t.cells.at(slot); r.customer != 0 {
			if ended, kept := k.keepsRevocation(r.id); kept {
				t.cells.edit(slot).version = ended.Version - 1
				k.m.moveMandate(slot, MandateRevoked, ended.EndedBy)
			}
		}
	}
}

// keepRevokedImports marks the revoked mandates of a later import as ended, because that import will be repeated.
func (k *keeper) keepRevokedImports() {
	var lacking []MandateID
	err := k.later.store.Scan([]byte{keyAgreement}, []byte{keyAgreement + 1}, func(key, _ []byte) bool {
		id := MandateID(key[1:])
		if _, live := k.later.mandates.index[id]; !live && !k.m.has(key) {
			lacking = append(lacking, id)
		}
		return true
	})
	if err != nil {
		k.later.fail(err)
	}
	for _, id := range lacking {
		if _, kept := k.keepsRevocation(id); kept {
			k.m.set(appendAgreementKey(nil, id), nil)
		}
	}
}

var revocationKinds = map[Party]ProtectionKind{ByBank: ProtectBankRevocation, ByCustomer: ProtectCustomerRevocation, ByPartner: ProtectPartnerRevocation}

// keepsRevocation is keeps for a mandate, if the later state has it as revoked.
func (k *keeper) keepsRevocation(id MandateID) (ended Mandate, kept bool) {
	if _, live := k.later.mandates.index[id]; live {
		return ended, false
	}
	if ended, _ = k.later.Mandate(id); ended.Status == MandateRevoked {
		kept = k.keeps(revocationKinds[ended.EndedBy], "mandate "+id.String(), true)
		k.found[len(k.found)-1].Customer = ended.Customer
	}
	return ended, kept
}

func (k *keeper) keepOperators() {
	o, later, before := k.m.Operators(), k.later.Operators(), k.kept
	o.All = slices.DeleteFunc(o.All, func(one Operator) bool {
		return k.descends && later.Holding(fmt.Sprintf("%x", one.Digest)) == nil && k.keeps(ProtectOperator, "operator "+one.Name, true)
	})
	imports := k.later.ImportsNeedApproval() && !k.m.ImportsNeedApproval()
	newRecords := k.later.NewRecordsNeedApproval() && !k.m.NewRecordsNeedApproval()
	turnedOn := later.Rule == ApprovalOn && o.Rule != ApprovalOn
	if stricter := turnedOn || imports || newRecords; stricter && k.keeps(ProtectApprovals, "the bank", true) {
		o.Rule = ApprovalOn
		if imports || newRecords {
			k.m.requireImportApproval(newRecords)
		}
	}
	if k.kept > before {
		o.GuardedUntil = max(o.GuardedUntil, later.GuardedUntil)
		k.m.putOperators(o)
	}
}

// keepBankLimits gives each tier the lower of its two limits.
func (k *keeper) keepBankLimits() {
	m, next := k.m, k.later.bankLimits
	if !next.RaisedBy(m.bankLimits) {
		return
	}
	for _, l := range m.bankLimits {
		for tier := range Tiers {
			if most := m.bankLimits.For(tier, l.Currency)[l.Kind]; most < next.For(tier, l.Currency)[l.Kind] {
				lower := &command.BankLimit{Kind: uint32(l.Kind), Currency: l.Currency, Minor: most}
				next = next.After(&command.SetBankLimits{Tier: new(uint32(tier)), Changes: []*command.BankLimit{lower}})
			}
		}
	}
	if k.keeps(ProtectBankLimits, "the bank", len(next.Currencies()) <= LimitCurrenciesMax) {
		m.bankLimits = next
		m.turnDay(m.now)
	}
}
