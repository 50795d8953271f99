package journal

import "netbank/cluster/journal/command"

// authorise is the grant: consent, seat and wire identity in one step. The order of its checks is the order in which
// their answers are useful to the proposer. Each check is final, whatever was checked before.
func (m *Machine) authorise(c *command.Authorise, out *Result) {
	customer := CustomerID(c.GetCustomer())
	slot, known := m.access.index[customer]
	if known {
		out.Access = m.access.cells.at(slot).access()
	}
	if !m.find(c.GetPaymentId(), out) {
		return
	}
	r := &m.found.rec
	proof := Proof{c.GetFactor(), c.GetFactorStep(), c.GetCredential(), c.GetSignCount(), c.GetSentTo(), c.GetSynced()}
	if c.Node == 0 || c.Incarnation == 0 || !m.wellFormed(&proof) {
		m.answer(BadCommand, out)
		return
	}
	if r.kind != KindRedirect {
		m.answer(NotAllowed, out)
		return
	}
	if r.state != StateReceived {
		// Rule 1: the first executor is the only one. Every later request follows its outcome.
		if r.reference != 0 && r.customer == customer && r.sessionEpoch.SamePerson(Epoch(c.SessionEpoch)) {
			m.answer(Attached, out)
		} else {
			m.answer(NotAllowed, out)
		}
		return
	}
	switch {
	case r.expires <= m.now || m.references >= referenceMax:
		m.answer(NotAllowed, out)
	case !m.termHolds: // rule 3
		m.answer(StaleTerm, out)
	case m.stopsClick(r.partner, c):
		m.answer(PartnerLocked, out)
	case !known:
		m.answer(NotFound, out)
	case !m.sessionCounts(slot, c):
		m.answer(NoSession, out)
	case !m.consents(c):
		m.answer(ConsentDiffers, out)
	default:
		if verdict := m.factorCounts(slot, c, &proof); verdict != Done {
			m.answer(verdict, out)
			return
		}
		if m.countsTOTP(c) && m.leftByTOTP(slot, c.Currency, c.TotpMaxMinor) < c.AmountMinor {
			m.answer(TooMany, out)
			return
		}
		if _, over := m.exceedsBankLimit(customer, Epoch(c.SessionEpoch), r); over || !m.withinDaily(customer, r) {
			m.answer(OverLimit, out)
			return
		}
		m.grant(slot, c, &proof, out)
	}
}

// inForce reports whether the confirming session is the customer's newest, has not been ended (OutMeansOut), and had not
// expired at the given time.
func (m *Machine) inForce(slot uint32, epoch uint64, expiresMs int64, at Millis) bool {
	a := m.access.cells.at(slot).access()
	return a.InForce(Epoch(epoch), at) && at < Millis(expiresMs)
}

// consents reports whether the customer agreed to exactly this payment, and may debit the account (BoundConsent).
func (m *Machine) consents(c *command.Authorise) bool {
	f := &m.found
	texts := splitTexts(f.text)
	if c.AmountMinor != f.rec.minor || c.Currency != string(f.rec.currency[:]) ||
		c.CreditorAccount != string(texts[textCreditorAccount]) || c.CreditorName != string(texts[textCreditorName]) {
		return false
	}
	if asked := f.rec.debtor.chars[:f.rec.debtor.length]; len(asked) > 0 && string(asked) != c.DebtorAccount {
		return false
	}
	return len(c.DebtorAccount) <= len(f.rec.debtor.chars) &&
		m.hasAccount(CustomerID(c.Customer), c.DebtorAccount, c.Currency)
}

// grant authorises the found payment for the customer who has confirmed it.
func (m *Machine) grant(slot uint32, c *command.Authorise, proof *Proof, out *Result) {
	r := &m.found.rec
	if Epoch(c.SessionEpoch) == m.access.cells.at(slot).epoch {
		m.spend(slot, Subject(r.id), proof)
	} else { // the failed attempts may be the newer session's, which must not gain more guesses
		m.useProof(slot, Subject(r.id), proof)
	}
	out.Access = m.access.cells.at(slot).access()

	m.assignWire(r, c)
	r.customer, r.sessionEpoch = CustomerID(c.Customer), Epoch(c.SessionEpoch)
	r.debtor.length = uint8(copy(r.debtor.chars[:], c.DebtorAccount))
	if m.countsTOTP(c) {
		m.countTOTP(slot, r)
	}
	m.countDaily(r)
	m.countSpent(r)
	m.move(StateAuthorised, ReasonNone)
	m.answer(Done, out)
}

// assignWire assigns the wire identity and the executor (rules 1 and 5). A payment is never granted again, and no
// reference is ever assigned twice.
func (m *Machine) assignWire(r *paymentRecord, to Grant) {
	m.stan = m.stan%stanMax + 1
	m.references++
	r.stan, r.reference, r.epoch = m.stan, m.references, m.epoch
	r.granted = m.now
	r.setExecutor(Executor{NodeID(to.GetNode()), to.GetIncarnation()})
}
