package journal

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// createMandate adds a mandate and its request for consent, at most one for each idempotency key. NotAllowed means that
// the partner may not have a mandate in this currency, or none with so large a debit.
func (m *Machine) createMandate(c *command.CreateMandate, out *Result) {
	var request paymentRecord
	partner := m.checkCreate(c.GetRequest(), KindMandate, &request, out)
	if partner == nil {
		return
	}
	terms, ok := m.termsOf(c)
	switch {
	case !ok:
		out.Verdict = BadCommand
	case terms.DebitMax > partner.DebitMaxIn(c.Request.Currency):
		out.Verdict = NotAllowed
	case len(m.mandates.index) >= m.limits.Mandates:
		out.Verdict = Full
	default:
		m.needs(VersionMandates)
		activation := c.Activation && m.version >= VersionSecurity || partner.RequireActivation
		if activation {
			m.needs(VersionSecurity)
		}
		request.expires = min(request.expires, terms.End())
		m.receive(c.Request, &request, partner, out)
		m.mandates.requests[StateReceived]++
		m.text = appendText(appendText(appendText(m.text[:0], c.Request.CreditorAccount), c.Request.CreditorName), c.Request.NotificationUri)
		m.mandates.insert(&mandateRecord{
			id: request.id, Terms: terms, partner: partner.ID, status: MandateAwaiting, version: 1, created: m.now, changed: m.now,
			currency: request.currency, debtor: request.debtor, activation: activation,
		}, m.text)
		m.changes = append(m.changes, Change{Payment: request.id, To: StateReceived, Version: 1, Kind: KindMandate, Mandate: MandateAwaiting})
		m.emitMandate(m.mandates.cells.at(m.mandates.index[request.id]), MandateAwaiting.String())
	}
}

// termsOf returns the terms of a new mandate, and reports whether every field is within its range.
func (m *Machine) termsOf(c *command.CreateMandate) (Terms, bool) {
	t := Terms{DebitMax: c.Request.AmountMinor, ValidFrom: Day(c.ValidFrom), ValidTo: Day(c.ValidTo), Offset: UTCOffset(c.UtcOffsetS)}
	for _, limit := range c.Limits {
		if limit.GetPeriod() >= Periods || limit.GetMinor() < 1 || limit.Minor > m.limits.AmountMinorMax || t.Limits[limit.Period].Minor != 0 {
			return t, false
		}
		t.Limits[limit.Period] = PeriodicLimit{Minor: limit.Minor, Calendar: limit.Calendar}
	}
	today := DayOf(m.now, t.Offset)
	return t, t.Offset.valid() && t.Limits[PeriodDay].Minor != 0 && 0 <= t.ValidFrom && t.ValidFrom <= t.ValidTo &&
		today <= t.ValidTo && t.ValidTo <= min(today.AddMonths(MandateMonthsMax), dayMax-2)
}

// consentMandate puts a mandate into force, or lets it await activation. It checks what authorise checks of a confirmation, and
// the Result has the request for consent. An authenticator's code is refused, because the debits would bypass the limit on such codes.
func (m *Machine) consentMandate(c *command.ConsentMandate, out *Result) {
	customer, proof := CustomerID(c.GetCustomer()), proofOf(c.GetProof())
	access, known := m.access.index[customer]
	if known {
		out.Access = m.access.cells.at(access).access()
	}
	if !m.find(c.GetMandateId(), out) {
		return
	}
	r, offset := &m.found.rec, UTCOffset(c.UtcOffsetS)
	slot := m.mandates.index[r.id]
	var verdict Verdict
	switch {
	case !m.wellFormed(&proof) || !offset.valid():
		verdict = BadCommand
	case r.kind == KindMandate && r.state == StateSettled && r.customer == customer && r.sessionEpoch.SamePerson(Epoch(c.SessionEpoch)):
		verdict = Attached
	case r.kind != KindMandate || r.state != StateReceived || r.expires <= m.now || DayOf(m.now, offset) > m.mandates.cells.at(slot).ValidTo:
		verdict = NotAllowed
	case m.partnerIndex[r.partner].locked():
		verdict = PartnerLocked
	case m.needsActivation(m.mandates.cells.at(slot)) && len(c.CodeDigest) != len(Key16{}):
		verdict = BadCommand // the pages of an earlier version would give the browser no code
	case !known:
		verdict = NotFound
	case !m.inForce(access, c.SessionEpoch, c.SessionExpiresMs, m.now):
		verdict = NoSession
	case !m.consentsTo(slot, c):
		verdict = ConsentDiffers
	case proof.Factor == command.Factor_FACTOR_TOTP:
		verdict = FactorRefused
	case len(m.mandates.of(customer)) >= m.limits.MandatesOfOne:
		verdict = TooMany
	default:
		verdict = m.proves(access, Subject(r.id), &proof)
	}
	if verdict == Done {
		m.spend(access, Subject(r.id), &proof)
		out.Access = m.access.cells.at(access).access()
		r.granted, r.customer, r.sessionEpoch = m.now, customer, Epoch(c.SessionEpoch)
		r.debtor.length = uint8(copy(r.debtor.chars[:], c.DebtorAccount))
		mandate := m.mandates.cells.edit(slot)
		if mandate.Offset = offset; m.needsActivation(mandate) {
			mandate.activation, mandate.codeDigest = true, Key16(c.CodeDigest)
		}
		m.move(StateSettled, ReasonNone)
	}
	m.answer(verdict, out)
}

// consentsTo reports whether the customer saw exactly these terms, and may debit the account (BoundConsent).
func (m *Machine) consentsTo(slot uint32, c *command.ConsentMandate) bool {
	mandate := m.mandates.mandate(slot)
	hash := mandate.TermsHash()
	return bytes.Equal(hash[:], c.TermsHash) && (mandate.DebtorAccount == "" || mandate.DebtorAccount == c.DebtorAccount) &&
		m.hasAccount(CustomerID(c.Customer), c.DebtorAccount, mandate.Currency)
}

// requestEnded gives a mandate the status that follows from the end of its request for consent.
func (m *Machine) requestEnded(request *paymentRecord) {
	m.mandates.requests[StateReceived]--
	m.mandates.requests[request.state]++
	slot := m.mandates.index[request.id]
	switch {
	case request.state == StateSettled:
		r := m.mandates.cells.edit(slot)
		r.consented, r.customer, r.sessionEpoch, r.debtor = m.now, request.customer, request.sessionEpoch, request.debtor
		r.FirstDay = max(DayOf(m.now, r.Offset), r.ValidFrom)
		m.set(m.dueKey(r.expires(), r.id), nil)
		m.mandates.chain(slot)
		if r.activation { // only the request changes: the partner learns nothing
			change := Change{Payment: r.id, From: StateReceived, To: StateSettled, Version: request.version, Kind: KindMandate, Mandate: r.status}
			m.changes = append(m.changes, change)
			m.emitMandate(r, "consented")
		} else {
			m.moveMandate(slot, MandateInForce, ByNobody)
		}
	case request.state == StateExpired:
		m.moveMandate(slot, MandateExpired, ByNobody)
	case request.reason == ReasonByCustomer:
		m.moveMandate(slot, MandateDeclined, ByCustomer)
	case request.reason == ReasonRestored, request.reason == ReasonRiskDenied:
		m.moveMandate(slot, MandateDeclined, ByBank)
	case request.reason == ReasonByPartner:
		m.moveMandate(slot, MandateRevoked, ByPartner)
	default:
		m.moveMandate(slot, MandateRevoked, ByBank)
	}
}

// moveMandate changes a mandate's status, records the Change and the Notice, and moves the mandate to the Store if the
// status is final.
func (m *Machine) moveMandate(slot uint32, to MandateStatus, by Party) {
	r := m.mandates.cells.edit(slot)
	change := Change{Payment: r.id, From: r.status.asState(), To: to.asState(), Version: r.version + 1, Kind: KindMandate, Mandate: to}
	if r.awaitsActivation() {
		change.From = StateSettled
		m.mandates.toActivate--
	}
	r.status, r.endedBy, r.changed, r.version = to, by, m.now, change.Version
	m.changes = append(m.changes, change)
	m.emitMandate(r, to.String())
	m.text = m.mandates.text(m.text[:0], r)
	if _, _, uri := mandateTexts(m.text); len(uri) > 0 {
		m.addNotice(Notice{Partner: r.partner, Payment: r.id, Version: r.version, Mandate: to})
	}
	if !to.Final() {
		return
	}
	kept := m.Retention().Payments
	if r.customer != 0 {
		kept = m.Retention().Receipts
		m.delete(m.dueKey(r.expires(), r.id))
	}
	m.set(m.dueKey(m.now+kept, r.id), nil)
	m.key, m.value = appendMandateKey(m.key[:0], r.id), appendMandate(m.value[:0], r, m.text)
	m.set(m.key, m.value)
	m.mandates.ended++
	m.mandates.remove(slot)
}

// asState returns the state that the request for consent has when the mandate gets this status.
func (s MandateStatus) asState() State {
	return [...]State{StateNone, StateReceived, StateSettled, StateCancelled, StateCancelled, StateExpired}[s]
}

// revokeMandate ends a mandate. Debits that were granted before go on. A mandate that was revoked before is Done again,
// and one that has ended otherwise is NotAllowed.
func (m *Machine) revokeMandate(c *command.RevokeMandate, out *Result) {
	by := m.revoker(c)
	if by == ByNobody {
		out.Verdict = BadCommand
		return
	}
	if by == ByCustomer {
		if _, ok := m.signedIn(c.Customer, c.SessionEpoch, out); !ok {
			return
		}
	}
	mandate, ok := m.Mandate(MandateID(c.MandateId))
	switch {
	case !ok, by == ByPartner && mandate.Partner != PartnerID(c.Partner),
		by == ByCustomer && (mandate.Customer != CustomerID(c.Customer) || !mandate.SessionEpoch.SamePerson(Epoch(c.SessionEpoch))):
		out.Verdict = NotFound // do not reveal somebody else's mandate
		return
	case mandate.Status == MandateRevoked:
		return
	case mandate.Status.Final():
		out.Verdict = NotAllowed
		return
	case mandate.Status == MandateInForce, mandate.AwaitsActivation():
		m.moveMandate(m.mandates.index[mandate.ID], MandateRevoked, by)
	case !m.find(c.MandateId, out):
		return
	case by == ByPartner:
		m.move(StateCancelled, ReasonByPartner)
	default:
		m.move(StateCancelled, ReasonByOperator)
	}
	if by == ByBank {
		m.audit(Act{Verb: VerbRevoke, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: "mandate " + mandate.ID.String()})
	}
}

// revoker returns who revokes, or ByNobody if the command is malformed.
func (m *Machine) revoker(c *command.RevokeMandate) Party {
	switch partner, customer, operator := c.GetPartner() != 0, c.GetCustomer() != 0, c.GetOperator() != ""; {
	case len(c.GetMandateId()) != len(MandateID{}) || bit(partner)+bit(customer)+bit(operator) != 1:
	case partner:
		return ByPartner
	case customer:
		return ByCustomer
	case m.signed(c.Reason, c.Operator):
		return ByBank
	}
	return ByNobody
}

// revokeAll ends a customer's mandates, apart from those with the ids in keep, and returns how many it has ended.
func (m *Machine) revokeAll(customer CustomerID, keep ...[]byte) (revoked int) {
	for _, slot := range m.mandates.of(customer) {
		if id := m.mandates.cells.at(slot).id; !slices.ContainsFunc(keep, func(kept []byte) bool { return MandateID(kept) == id }) {
			m.moveMandate(slot, MandateRevoked, ByBank)
			revoked++
		}
	}
	return revoked
}

// matchAccounts notes in a customer's mandates whether the new record has their accounts, so that a debit need not read it.
func (m *Machine) matchAccounts(c *Customer) {
	for _, slot := range m.mandates.of(c.ID) {
		r := m.mandates.cells.edit(slot)
		r.noAccount = !slices.ContainsFunc(c.Accounts, func(a Account) bool {
			return a.Number == string(r.debtor.chars[:r.debtor.length]) && a.Currency == string(r.currency[:])
		})
	}
}

func appendDueKey(to []byte, at Millis, id MandateID) []byte {
	return append(binary.BigEndian.AppendUint64(append(to, keyMandateDue), uint64(at)), id[:]...)
}

func (m *Machine) dueKey(at Millis, id MandateID) []byte {
	m.key = appendDueKey(m.key[:0], at, id)
	return m.key
}

// dueMandates returns the keys of at most max mandates that are to expire, or to be dropped, by the given time.
func (m *Machine) dueMandates(now Millis, max int) (keys [][]byte) {
	if len(m.mandates.index) == 0 && m.mandates.ended == 0 {
		return nil
	}
	end := appendDueKey(nil, now+1, MandateID{})
	err := m.store.Scan([]byte{keyMandateDue}, end, func(key, _ []byte) bool {
		if len(key) != len(end) {
			m.fail(errMandate)
			return false
		}
		keys = append(keys, bytes.Clone(key))
		return len(keys) < max
	})
	if err != nil {
		m.fail(err)
	}
	return keys
}

// MandatesDue reports whether an ExpireMandates at the given time would have anything to do.
func (m *Machine) MandatesDue(now Millis) bool { return len(m.dueMandates(now, 1)) > 0 }

// expireMandates handles at most Limits.ExpireIDs mandates whose time has come.
func (m *Machine) expireMandates(*command.ExpireMandates, *Result) {
	keys := m.dueMandates(m.now, m.limits.ExpireIDs)
	if len(keys) == 0 {
		return
	}
	keysFrom := m.storedUptime().before(PaymentsKeptMin)
	for _, key := range keys {
		id := MandateID(key[1+8:])
		if slot, live := m.mandates.index[id]; live {
			m.moveMandate(slot, MandateExpired, ByNobody)
			continue
		}
		if m.version >= VersionUptime && id.Made() >= keysFrom && m.idTaken(id) { // after downtime, a repeated create still needs it
			m.set(m.dueKey(m.now+day, id), nil)
			continue
		}
		m.key = appendMandateKey(m.key[:0], id)
		m.delete(m.key)
		m.mandates.ended--
	}
	if err := m.store.DeleteRange([]byte{keyMandateDue}, append(keys[len(keys)-1], 0)); err != nil {
		m.fail(err)
	}
}
