package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"netbank/cluster/journal/command"
)

// The limits of the code with which a customer sets a new password. They are fixed: changing one changes the algorithm.
const (
	// ResetCodeFor is how long a reset code is valid after the journal has stored it.
	ResetCodeFor = 30 * minute
	// ResetDigestSize is the length of a code's digest: 16 bytes for the first half of the code, and 16 for all of it.
	ResetDigestSize = 32
	// ResetDigestsMax is how many digests of one code, under different root keys, an attempt may carry.
	ResetDigestsMax = 4
)

// resetCode is a customer's one-time code for a new password. There is at most one from a recovery, and one from support.
type resetCode struct {
	digest  [ResetDigestSize]byte
	expires Millis
	session Epoch  // a later one ends the code: the customer has got in, or the id has gone to another person
	epoch   uint16 // a restore ends it: whether it was used after the backup is not known
	guesses uint8  // wrong codes whose first half was right
}

// issueResetCode stores the digest of a recovery's code, of ResetDigestSize bytes, in the place of the earlier one. The code is
// valid for ResetCodeFor, until the session epoch changes. So a command that changes the epoch calls this afterwards.
func (m *Machine) issueResetCode(id CustomerID, digest []byte) {
	m.putResetCode(recoveryCodeKey(id), id, digest)
}

func (m *Machine) putResetCode(key []byte, id CustomerID, digest []byte) {
	m.needs(VersionSecurity)
	access, _ := m.Access(id)
	m.keepResetCode(key, &resetCode{digest: [ResetDigestSize]byte(digest), expires: m.now + ResetCodeFor, session: access.Epoch, epoch: m.epoch})
}

// dropResetCode ends a customer's codes, if there are any.
func (m *Machine) dropResetCode(id CustomerID) {
	m.delete(recoveryCodeKey(id))
	m.delete(supportCodeKey(id))
}

// resetPassword sets a password without the present one, for a reset code or a passkey, which it uses up. It ends the
// session and begins none. Without a password it only checks. A blocked customer's password stays: the block may be the bank's
// answer to a code that it gave to the wrong caller. Only a right code or passkey learns, by NotAllowed, that the customer
// signs in at the identity provider.
func (m *Machine) resetPassword(c *command.ResetPassword, out *Result) {
	if !m.wellFormedReset(c) {
		out.Verdict = BadCommand
		return
	}
	r := m.editAccess(c.Customer, out)
	if r == nil {
		return
	}
	var f factors
	switch {
	case c.Passkey != nil:
		f = m.factorsOf(r.id)
		out.Verdict = m.acceptsAssertion(r, &f, c.Passkey)
	case m.tryResetCode(recoveryCodeKey(r.id), r, c.CodeDigests):
	case m.tryResetCode(supportCodeKey(r.id), r, c.CodeDigests):
		out.Verdict = m.stepOfReset(r, c)
		out.Access = r.access()
	default:
		out.Verdict = FactorRefused
		m.emit(&Event{Subject: "factor", Action: "failed", Factor: "reset-code", Customer: r.id})
	}
	if out.Verdict != Done {
		return
	}
	out.Access = r.access()
	if m.signsInAtProvider(r.id) {
		out.Verdict = NotAllowed
		return
	}
	if out.Access.Blocked || c.Passkey != nil && out.Access.Lanes[LaneOneTimeCode].LockedUntil(m.now) != 0 {
		out.Verdict = Locked
		return
	}
	if len(c.PasswordSealed) == 0 {
		return
	}
	record, ok := m.stored(r.id)
	if !ok {
		return
	}
	if c.Passkey != nil {
		m.useAssertion(r.id, &f, c.Passkey)
	}
	m.dropResetCode(r.id)
	record.PasswordSealed, record.PasswordChanged = c.PasswordSealed, m.now
	record.Stale |= record.Resets & CredentialPassword
	m.newPassword(r, &record, false, "reset", out)
	r.clear(LaneKnownDevice)
	r.flags |= flagEnded
	out.Access = r.access()
}

func (m *Machine) wellFormedReset(c *command.ResetPassword) bool {
	digests, p := c.GetCodeDigests(), proofOf(c.GetProof())
	sends, attempts, finishes := c.GetSendCode() != 0, c.GetAttempt() != command.Factor_FACTOR_UNSPECIFIED, c.GetProof() != nil || len(c.GetPasswordSealed()) > 0
	switch {
	case bit(sends)+bit(attempts)+bit(finishes) > 1, c.GetProof() != nil && !m.wellFormed(&p):
		return false
	case len(c.GetPasswordSealed()) > m.limits.SealedBytes:
		return false
	case c.GetPasskey() != nil:
		return len(digests) == 0 && len(c.Passkey.Subject) == 0 && m.wellFormedAssertion(c.Passkey)
	}
	return len(digests) >= 1 && len(digests) <= ResetDigestsMax && !slices.ContainsFunc(digests, func(d []byte) bool { return len(d) != ResetDigestSize })
}

// tryResetCode counts an attempt and compares the code in one step, so nobody learns of a guess that the log does not have
// (rule 9). It never says why a code is refused.
//
// Only guesses whose first half is right count, and LockAfter of them end the code. So however many guesses there are, at
// most five reach the second half. If all counted, whoever knows the user name could end every code before it is read out.
func (m *Machine) tryResetCode(key []byte, r *accessRecord, digests [][]byte) bool {
	if !m.get(key) {
		return false
	}
	code, ok := readResetCode(m.value)
	if !ok {
		m.fail(errResetCode)
		return false
	}
	at := slices.IndexFunc(digests, func(d []byte) bool { return bytes.HasPrefix(d, code.digest[:ResetDigestSize/2]) })
	switch {
	case at < 0, m.now >= code.expires, code.session != r.epoch, code.epoch != m.epoch, code.guesses >= LockAfter:
	case bytes.Equal(digests[at], code.digest[:]):
		return true
	default:
		code.guesses++
		m.keepResetCode(key, &code)
	}
	return false
}

var errResetCode = errors.New("the record of a customer's reset code is damaged")

// resetCodeFormat is the first byte of every stored record.
const resetCodeFormat = 1

func recoveryCodeKey(id CustomerID) []byte {
	return binary.BigEndian.AppendUint64([]byte{keyResetCode}, uint64(id))
}

func supportCodeKey(id CustomerID) []byte { return append(recoveryCodeKey(id), 's') }

func (m *Machine) keepResetCode(key []byte, c *resetCode) {
	m.value = append(append(m.value[:0], resetCodeFormat), c.digest[:]...)
	for _, v := range [...]uint64{uint64(c.expires), uint64(c.session), uint64(c.epoch), uint64(c.guesses)} {
		m.value = binary.AppendUvarint(m.value, v)
	}
	m.set(key, m.value)
}

func readResetCode(b []byte) (c resetCode, ok bool) {
	p := parser{rest: b}
	ok = p.byte() == resetCodeFormat
	copy(c.digest[:], p.bytes(len(c.digest)))
	c.expires, c.session, c.epoch, c.guesses = p.millis(), Epoch(p.uint()), uint16(p.atMost(math.MaxUint16)), uint8(p.atMost(LockAfter))
	return c, ok && !p.bad && len(p.rest) == 0
}
