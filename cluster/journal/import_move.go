package journal

import "netbank/cluster/journal/command"

// A move changes where a customer signs in: from a password to the bank's identity provider, or back. The provider's customer
// has no hash, but keeps the password's marks. So a move back needs whatever replacing the password would have needed.

// fieldSignIn names a move among the widenings and the revisions.
const fieldSignIn = "signIn"

// ByProviderAfter reports whether put asks that this customer, who may be a new one, sign in at the identity provider.
func (c *Customer) ByProviderAfter(put *command.PutCustomer) bool {
	switch put.SignIn {
	case command.SignInWay_SIGN_IN_WAY_PROVIDER:
		return true
	case command.SignInWay_SIGN_IN_WAY_PASSWORD:
		return false
	}
	return c.ByProvider
}

// followSignIn gives the record of put what it keeps of the old one in any case, and takes the password from the provider's customer.
func (c *Customer) followSignIn(old *Customer, put *command.PutCustomer) {
	c.Recovered = old.Recovered
	c.ByProvider = old.ByProviderAfter(put)
	if c.ByProvider {
		c.erasePassword()
	}
}

func (c *Customer) erasePassword() {
	c.PasswordSealed = nil
	c.OldHash = false
	c.RehashedFrom = nil
}

// moveToProvider erases the hash, and revokes the former ones. The hash itself is kept as revoked only if it may have been
// stolen, or an old file has a reset field for it. Any other leaves no trace, so that a bank can take a move back.
func (p *ImportPlan) moveToProvider(old *Customer, blocked bool) {
	imported := old.PasswordChanged == 0
	suspect := blocked || old.Protected.has(CredentialPassword)
	if imported && suspect {
		p.history.replace(command.Secret_SECRET_PASSWORD, old.PasswordSealed, nil)
	}
	p.history.revoke(command.Secret_SECRET_PASSWORD)
	p.record.erasePassword()
}

// checkMove returns Done, or BadCommand for a move back without a password, and for a move whose proposer has not compared
// the line with the history.
func (m *Machine) checkMove(old *Customer, put *command.PutCustomer) Verdict {
	if old.ID == 0 || old.ByProviderAfter(put) == old.ByProvider {
		return Done
	}
	lacksPassword := old.ByProvider && len(put.PasswordSealed) == 0
	if lacksPassword || !m.takesLine(put.Line) {
		return BadCommand
	}
	return Done
}

// endFormerSignIn voids the reset codes, challenges and tickets from before a move.
func (m *Machine) endFormerSignIn(id CustomerID) {
	m.dropResetCode(id)
	f := m.factorsOf(id)
	m.voidChallenges(id, &f, m.now)
}
