package journal

import (
	"bytes"
	"crypto/sha256"

	"netbank/cluster/journal/command"
)

// ChallengeFor is how long after it was made a challenge can sign in. It is fixed: changing it changes the algorithm.
const ChallengeFor = 10 * minute

// signInByPasskey starts a session for an assertion that a node has verified. No attempt precedes it: a signature cannot be
// guessed, and counting failures would let anybody lock a customer out. Wrong passwords do not keep a passkey out, but a
// lock on second factors does. NotAllowed means that the customer must sign in at the identity provider.
func (m *Machine) signInByPasskey(c *command.SignInByPasskey, out *Result) {
	if !m.wellFormedAssertion(c) {
		out.Verdict = BadCommand
		return
	}
	r := m.editAccess(c.Customer, out)
	if r == nil {
		return
	}
	out.Access = r.access()
	f := m.factorsOf(r.id)
	if out.Verdict = m.acceptsAssertion(r, &f, c); out.Verdict != Done {
		m.emitSignIn(r.id, "passkey", "failed", "")
		return
	}
	if !c.BesideProvider && m.signsInAtProvider(r.id) {
		m.emitSignIn(r.id, "passkey", "refused", "provider")
		out.Verdict = NotAllowed
		return
	}
	if out.Access.Blocked || out.Access.Lanes[LaneOneTimeCode].LockedUntil(m.now) != 0 {
		reason := "locked"
		if out.Access.Blocked {
			reason = "blocked"
		}
		m.emitSignIn(r.id, "passkey", "refused", reason)
		out.Verdict = Locked
		return
	}
	m.useAssertion(r.id, &f, c)
	m.awaitConfirmation(c.Subject, Executor{NodeID(c.Node), c.Incarnation})
	m.replaceSession(r)
	m.emitSignIn(r.id, "passkey", "succeeded", "")
	out.Access = r.access()
}

func (m *Machine) wellFormedAssertion(c *command.SignInByPasskey) bool {
	return m.validCredential(c.GetCredential()) && len(c.Checked) == sha256.Size && (len(c.Subject) == 0 || len(c.Subject) == len(PaymentID{}))
}

// acceptsAssertion returns Done if an assertion is by one of the customer's passkeys and has not been used.
//
// Many authenticators keep no counter, so the time of the challenge makes an assertion valid only once. A challenge must
// be newer than the customer's last sign-in and sign-out, and than the last challenge that was used, which a node whose
// clock is ahead may have dated later than its sign-in. A challenge that names the newest session is void after the next
// sign-in, whatever the clocks say.
func (m *Machine) acceptsAssertion(r *accessRecord, f *factors, c *command.SignInByPasskey) Verdict {
	switch k, issued := f.passkey(c.Credential), Millis(c.IssuedMs); {
	case k == nil || !k.hasKey(c.Checked):
		return FactorRefused
	case !m.isFresh(r, f, issued), c.AfterEpoch != 0 && r.epoch > Epoch(c.AfterEpoch):
		return FactorUsed
	case !m.counterFits(k, c.SignCount, c.Synced):
		return FactorRefused
	}
	return Done
}

// isFresh reports whether a passkey's challenge or the ticket of a trip to the identity provider can still sign in.
func (m *Machine) isFresh(r *accessRecord, f *factors, issued Millis) bool {
	return issued >= max(r.signedIn, f.challengesFrom) && issued > m.now-ChallengeFor && issued <= m.now+m.limits.ClockSlack
}

// useAssertion uses up an assertion that was accepted.
func (m *Machine) useAssertion(id CustomerID, f *factors, c *command.SignInByPasskey) {
	k := f.passkey(c.Credential)
	if k.Used = m.now; len(c.Subject) == 0 { // otherwise the grant checks the same counter, and records it
		k.SignCount = c.SignCount
	}
	m.voidChallenges(id, f, Millis(c.IssuedMs)+1)
}

func (k *Passkey) hasKey(checked []byte) bool {
	sum := sha256.Sum256(k.PublicKey)
	return bytes.Equal(sum[:], checked)
}

// voidChallenges stores a customer's factors, with which no challenge from before a time signs in any more.
func (m *Machine) voidChallenges(id CustomerID, f *factors, before Millis) {
	f.challengesFrom = max(f.challengesFrom, before)
	m.needs(VersionSignIn)
	m.keepFactors(id, f)
}

// signedOut keeps assertions and tickets that were made before a sign-out from signing in after it (OutMeansOut).
func (m *Machine) signedOut(id CustomerID) {
	m.voidTickets(id)
	if m.version < VersionSignIn {
		return
	}
	if f := m.factorsOf(id); len(f.passkeys) > 0 {
		m.voidChallenges(id, &f, m.now)
	}
}
