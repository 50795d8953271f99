package journal

import "netbank/cluster/journal/command"

// authorise is the grant: consent, seat and wire identity in one step.
func (m *Machine) authorise(c *command.Authorise, out *Result) {
	slot, proof, ok := m.checkConfirmation(c, acceptedSums{}, out)
	if !ok {
		return
	}
	m.takeConfirmation(slot, c, &proof, out)
	m.grant(slot, c, m.countsTOTP(c))
	m.answer(Done, out)
}

// checkConfirmation finds the payment of a confirmation, and returns its customer's slot and its proof, or false with the answer
// in out. The order of its checks is the order in which their answers are useful to the proposer. Each check is final, whatever
// was checked before. ahead counts against the limits too.
func (m *Machine) checkConfirmation(c *command.Authorise, ahead acceptedSums, out *Result) (slot uint32, proof Proof, ok bool) {
	customer := CustomerID(c.GetCustomer())
	slot, known := m.access.index[customer]
	if known {
		out.Access = m.access.cells.at(slot).access()
	}
	if !m.find(c.GetPaymentId(), out) {
		return 0, proof, false
	}
	r := &m.found.rec
	proof = Proof{c.GetFactor(), c.GetFactorStep(), c.GetCredential(), c.GetSignCount(), c.GetSentTo(), c.GetSynced()}
	var verdict Verdict
	switch {
	case c.Node == 0 || c.Incarnation == 0 || !m.wellFormed(&proof):
		verdict = BadCommand
	case r.kind != KindRedirect:
		verdict = NotAllowed
	case r.reference != 0 && r.customer == customer && r.sessionEpoch.SamePerson(Epoch(c.SessionEpoch)):
		verdict = Attached // rule 1: the first executor is the only one, and every later request follows its outcome
	case !r.awaitsConfirmation() || r.expires <= m.now || m.references >= referenceMax:
		verdict = NotAllowed
	case !m.termHolds: // rule 3
		verdict = StaleTerm
	case m.stopsClick(r.partner, Millis(c.ClickedMs)):
		verdict = PartnerLocked
	case !known:
		verdict = NotFound
	case !m.sessionCounts(slot, c):
		verdict = NoSession
	case !m.consents(c):
		verdict = ConsentDiffers
	default:
		verdict = m.checkFactorAndLimits(slot, c, &proof, ahead)
	}
	if verdict != Done {
		m.answer(verdict, out)
	}
	return slot, proof, verdict == Done
}

func (m *Machine) checkFactorAndLimits(slot uint32, c *command.Authorise, proof *Proof, ahead acceptedSums) Verdict {
	if verdict := m.factorCounts(slot, c, proof); verdict != Done {
		return verdict
	}
	if m.countsTOTP(c) && m.leftByTOTP(slot, c.Currency, c.TotpMaxMinor) < ahead.byTOTP+c.AmountMinor {
		return TooMany
	}
	customer, r := CustomerID(c.Customer), &m.found.rec
	if _, over := m.exceedsBankLimit(customer, Epoch(c.SessionEpoch), r, ahead.all); over || !m.withinDaily(customer, r, ahead.all) {
		return OverLimit
	}
	return Done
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

// takeConfirmation spends the factor of a checked confirmation, and gives the found payment its payer.
func (m *Machine) takeConfirmation(slot uint32, c *command.Authorise, proof *Proof, out *Result) {
	r := &m.found.rec
	if Epoch(c.SessionEpoch) == m.access.cells.at(slot).epoch {
		m.spend(slot, Subject(r.id), proof)
	} else { // the failed attempts may be the newer session's, which must not gain more guesses
		m.useProof(slot, Subject(r.id), proof)
	}
	out.Access = m.access.cells.at(slot).access()
	r.setPayer(CustomerID(c.Customer), Epoch(c.SessionEpoch), c.DebtorAccount)
}

// grant authorises the found payment, and counts it against the limits of its payer, who has this slot.
func (m *Machine) grant(slot uint32, to Grant, countsTOTP bool) {
	r := &m.found.rec
	m.assignWire(r, to)
	if countsTOTP {
		m.countTOTP(slot, r)
	}
	m.countDaily(r)
	m.countSpent(r)
	m.move(StateAuthorised, ReasonNone)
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
