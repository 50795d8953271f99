package journal

import "netbank/cluster/journal/command"

// A customer of the bank's identity provider has no password here, and no command gives one. These rules go by the record,
// and so hold in batches of every version: all coordinators have known them since the first such record was stored.

// recoveredReason is the reason of the block that a recovery leaves. It is stored: never change it.
const recoveredReason = "recovered; reset the password at the identity provider before you unblock"

// signInByProvider starts a session for a customer whom the provider has named. NotAllowed means that the customer does not
// sign in there. The attempts in the password's lanes neither count nor are cleared: they are guesses at the authenticator
// on the page for freezing, and the provider's password must not buy more of them.
func (m *Machine) signInByProvider(c *command.SignInByProvider, out *Result) {
	r := m.editAccess(c.GetCustomer(), out)
	if r == nil {
		return
	}
	out.Access = r.access()
	f := m.factorsOf(r.id)
	issued := Millis(c.IssuedMs)
	switch {
	case !m.signsInAtProvider(r.id):
		m.emitSignIn(r.id, "provider", "refused", "password")
		out.Verdict = NotAllowed
	case out.Access.Blocked:
		m.emitSignIn(r.id, "provider", "refused", "blocked")
		out.Verdict = Locked
	case !m.isFresh(r, &f, issued), m.precedesRestore(issued):
		m.emitSignIn(r.id, "provider", "refused", "outdated")
		out.Verdict = FactorUsed
	default:
		m.voidChallenges(r.id, &f, issued+1) // a node whose clock is ahead may have dated it later than this sign-in
		m.replaceSession(r)
		m.emitSignIn(r.id, "provider", "succeeded", "")
		out.Access = r.access()
	}
}

// precedesRestore reports whether a ticket is from before the latest restore, which has forgotten whether it was used or
// voided. The time of a restore under a clock that was far ahead does not count, or nobody could sign in until then.
func (m *Machine) precedesRestore(issued Millis) bool {
	at := m.lastRestore().at
	return issued < at && at <= m.now+m.limits.ClockSlack
}

// voidTickets keeps the trips that have begun so far from signing in a customer of the provider (OutMeansOut). A block, a
// freeze and a recovery need not call it, because the unblock does.
func (m *Machine) voidTickets(id CustomerID) {
	if m.signsInAtProvider(id) {
		f := m.factorsOf(id)
		m.voidChallenges(id, &f, m.now)
	}
}

// signsInAtProvider reports whether there is a stored record, and it is that of one of the provider's customers, within Apply.
func (m *Machine) signsInAtProvider(id CustomerID) bool {
	if m.newest < VersionProvider || !m.get(appendCustomerKey(nil, id)) {
		return false
	}
	record, ok := readCustomer(m.value)
	if !ok {
		m.fail(errCustomer)
	}
	return record.ByProvider
}

// ProviderCustomers returns how many customers sign in at the identity provider. It reads at most one key of the Store.
func (m *Machine) ProviderCustomers() (n uint64) {
	if m.newest >= VersionProvider {
		m.parseStored([]byte{keyProviderCustomers}, func(p *parser) { n = p.uint() })
	}
	return n
}

// countProviderCustomer keeps that number. Call it before the record is stored.
func (m *Machine) countProviderCustomer(c *Customer) {
	before := m.signsInAtProvider(c.ID)
	switch {
	case c.ByProvider && !before:
		m.needs(VersionProvider)
		m.set([]byte{keyProviderCustomers}, appendUints(nil, m.ProviderCustomers()+1))
	case before && !c.ByProvider:
		m.set([]byte{keyProviderCustomers}, appendUints(nil, m.ProviderCustomers()-1))
	}
}
