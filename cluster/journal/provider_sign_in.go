package journal

import "netbank/cluster/journal/command"

// signInByProvider starts a session for a customer whom the bank's identity provider has named. Like a passkey's challenge,
// the ticket of the trip is valid once, by its time. NotAllowed means that the customer does not sign in there.
func (m *Machine) signInByProvider(c *command.SignInByProvider, out *Result) {
	r := m.editAccess(c.GetCustomer(), out)
	if r == nil {
		return
	}
	record, ok := m.stored(r.id)
	if !ok {
		return
	}
	out.Access = r.access()
	f := m.factorsOf(r.id)
	issued := Millis(c.IssuedMs)
	switch {
	case !record.ByProvider:
		out.Verdict = NotAllowed
	case out.Access.Blocked:
		out.Verdict = Locked
	case !m.isFresh(r, &f, issued):
		out.Verdict = FactorUsed
	}
	if out.Verdict != Done {
		return
	}
	m.voidChallenges(r.id, &f, issued+1)
	m.replaceSession(r)
	out.Access = r.access()
}

// signsInAtProvider reports whether an existing customer is one of the identity provider's, within Apply. The rules for them
// hold in batches of every version: all coordinators have known them since the first was stored.
func (m *Machine) signsInAtProvider(id CustomerID) bool {
	if m.newest < VersionProvider {
		return false
	}
	record, _ := m.stored(id)
	return record.ByProvider
}
