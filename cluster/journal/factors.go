package journal

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"math"
	"strconv"

	"netbank/cluster/journal/command"
)

// Proof is a second factor that a node has checked, with the value that makes it valid only once. The journal decides
// whether it was spent: a time step, code or signature counter that was used before is refused, even if several nodes
// checked it at the same time.
type Proof struct {
	Factor     command.Factor
	Step       int64  // TOTP: the time step; message: the number of the one-time code that was sent
	Credential []byte // passkey: its credential id
	SignCount  uint32 // passkey: the signature counter of the assertion
	SentTo     []byte // message: SHA-256 of the sealed telephone number to which the code was sent; empty in earlier versions
	Synced     bool   // passkey: it may be on several devices (the flag "backup eligible" of the assertion)
}

// TOTP returns the proof of a one-time code from the customer's own authenticator.
func TOTP(step int64) Proof { return Proof{Factor: command.Factor_FACTOR_TOTP, Step: step} }

// Subject is what a one-time code that was sent is valid for: a payment's id, or 16 bytes that identify a change of the
// customer's factors.
type Subject [16]byte

// Passkey is a copy of a passkey's record.
type Passkey struct {
	ID        []byte // WebAuthn credential id
	PublicKey []byte // COSE_Key
	SignCount uint32 // of the last assertion; always 0 if the authenticator keeps no counter
	Name      string
	Added     Millis
	Used      Millis // when it was last used; 0 if never
}

// factors is what the Store holds of a customer's second factors. It is separate from the customer's record, so that an
// import that replaces the record does not remove them.
type factors struct {
	sent     sentCode // the last one; those for other subjects are in otherCodes
	since    Millis   // start of the hour that hourly counts
	hourly   uint64   // messages sent in that hour, without those whose code was right
	passkeys []Passkey

	challengesFrom Millis // no challenge that was made earlier signs in; see signInByPasskey
}

// Command encodes the proof for a command.
func (p *Proof) Command() *command.Proof {
	return &command.Proof{Factor: p.Factor, Step: p.Step, Credential: p.Credential, SignCount: p.SignCount, SentTo: p.SentTo, Synced: p.Synced}
}

// proofOf decodes the proof that a command carries.
func proofOf(p *command.Proof) Proof {
	return Proof{p.GetFactor(), p.GetStep(), p.GetCredential(), p.GetSignCount(), p.GetSentTo(), p.GetSynced()}
}

// wellFormed reports whether a proof has exactly the fields that its factor requires.
func (m *Machine) wellFormed(p *Proof) bool {
	if m.version < VersionSentTo {
		p.SentTo = nil
	}
	if n := len(p.SentTo); n != 0 && (n != sha256.Size || p.Factor != command.Factor_FACTOR_MESSAGE) {
		return false
	}
	switch p.Factor {
	case command.Factor_FACTOR_TOTP, command.Factor_FACTOR_MESSAGE:
		return p.Step >= 1 && len(p.Credential) == 0 && p.SignCount == 0
	case command.Factor_FACTOR_PASSKEY:
		return p.Step == 0 && m.validCredential(p.Credential)
	}
	return false
}

// The sizes of a passkey's id and key that batches before VersionSignIn allow.
const (
	credentialBytesV16 = 255
	publicKeyBytesV16  = 320
)

func (m *Machine) validCredential(id []byte) bool {
	return len(id) >= 1 && len(id) <= m.limits.CredentialBytes && (m.version >= VersionSignIn || len(id) <= credentialBytesV16)
}

func (m *Machine) validPublicKey(key []byte) bool {
	return len(key) >= 1 && len(key) <= m.limits.PublicKeyBytes && (m.version >= VersionSignIn || len(key) <= publicKeyBytesV16)
}

// isLargePasskey reports whether only batches from VersionSignIn on can enrol the passkey.
func isLargePasskey(c *command.PutPasskey) bool {
	return len(c.GetCredential()) > credentialBytesV16 || len(c.GetPublicKey()) > publicKeyBytesV16
}

// proves checks whether a proof is still valid, and valid for this subject. It returns Done, or the reason why it is
// not.
func (m *Machine) proves(slot uint32, subject Subject, p *Proof) Verdict {
	return m.provesAt(slot, subject, p, m.now)
}

// provesAt is proves for a proof that was given at an earlier time. Only the age of a code counts as of then: what has been
// used, replaced or dropped since is refused.
func (m *Machine) provesAt(slot uint32, subject Subject, p *Proof, at Millis) Verdict {
	access := m.access.cells.at(slot)
	if p.Factor == command.Factor_FACTOR_TOTP {
		if p.Step <= access.step {
			return FactorUsed
		}
		return Done
	}
	f := m.factorsOf(access.id)
	if p.Factor == command.Factor_FACTOR_MESSAGE {
		if s := m.codeFor(access.id, subject, &f); !s.isValid(p.Step, at) {
			return FactorUsed
		}
		if len(p.SentTo) > 0 && !m.hasPhone(access.id, p.SentTo) {
			return FactorUsed
		}
		return Done
	}
	k := f.passkey(p.Credential)
	if k == nil || !m.counterFits(k, p.SignCount, p.Synced) {
		return FactorRefused
	}
	return Done
}

// hasPhone reports whether the customer's sealed telephone number has this SHA-256.
func (m *Machine) hasPhone(id CustomerID, sentTo []byte) bool {
	record, _ := m.stored(id)
	sum := sha256.Sum256(record.PhoneSealed)
	return bytes.Equal(sum[:], sentTo)
}

// CounterAdvanced reports whether an assertion's signature counter is above the last one. Authenticators without a counter
// always report 0.
func (k *Passkey) CounterAdvanced(now uint32) bool {
	return now > k.SignCount || now == 0 && k.SignCount == 0
}

// counterFits refuses a counter that has not advanced, because the key was then probably copied (WebAuthn level 3, 6.1.1).
// A synced passkey is copied on purpose, and each of its devices may count by itself.
func (m *Machine) counterFits(k *Passkey, now uint32, synced bool) bool {
	return k.CounterAdvanced(now) || synced && m.version >= VersionArchive
}

// spend marks a valid proof of a subject as used and clears the failed attempts at one-time codes.
func (m *Machine) spend(slot uint32, subject Subject, p *Proof) {
	m.clearCodes(m.editAccessAt(slot), p.Factor)
	m.useProof(slot, subject, p)
}

func (m *Machine) useProof(slot uint32, subject Subject, p *Proof) {
	access := m.editAccessAt(slot)
	if p.Factor == command.Factor_FACTOR_TOTP {
		m.useStep(access, p.Step)
		return
	}
	id := access.id
	f := m.factorsOf(id)
	if p.Factor == command.Factor_FACTOR_MESSAGE {
		m.useCode(id, subject, &f)
	} else if k := f.passkey(p.Credential); k != nil {
		if k.Used = m.now; m.counterFits(k, p.SignCount, p.Synced) { // not if a later assertion has overtaken this one
			k.SignCount = p.SignCount
		}
	}
	m.keepFactors(id, &f)
}

// clearCodes clears the failed attempts at one-time codes after a right one. A code by message confirms more than that of an
// authenticator. So whoever has only the authenticator must not make up with it for wrong guesses at a code by message.
func (m *Machine) clearCodes(r *accessRecord, right command.Factor) {
	guesses, last := r.flags/flagGuess, r.last[LaneOneTimeCode]
	r.clear(LaneOneTimeCode)
	if right == command.Factor_FACTOR_TOTP && guesses > 0 && m.awaitsCode(r.id) {
		r.failures[LaneOneTimeCode], r.last[LaneOneTimeCode] = guesses, last
		r.flags += guesses * flagGuess
	}
}

func (f *factors) passkey(id []byte) *Passkey {
	for i := range f.passkeys {
		if string(f.passkeys[i].ID) == string(id) {
			return &f.passkeys[i]
		}
	}
	return nil
}

// signedIn returns the slot of the customer of a command that requires a session in force.
func (m *Machine) signedIn(customer, epoch uint64, out *Result) (slot uint32, ok bool) {
	slot, ok = m.access.index[CustomerID(customer)]
	if !ok {
		out.Verdict = NotFound
		return 0, false
	}
	out.Access = m.access.cells.at(slot).access()
	if !out.Access.InForce(Epoch(epoch), m.now) {
		out.Verdict = NoSession
		return 0, false
	}
	return slot, true
}

// putPasskey enrols a passkey. The proof is checked and spent in the same step.
func (m *Machine) putPasskey(c *command.PutPasskey, out *Result) {
	p := proofOf(c.GetProof())
	if len(c.GetSubject()) != len(Subject{}) || !m.wellFormed(&p) || !readable(c.Name, 1, m.limits.LabelRunes) ||
		!m.validCredential(c.Credential) || !m.validPublicKey(c.PublicKey) {
		out.Verdict = BadCommand
		return
	}
	slot, ok := m.signedIn(c.Customer, c.SessionEpoch, out)
	if !ok {
		return
	}
	if out.Verdict = m.proves(slot, Subject(c.Subject), &p); out.Verdict != Done {
		return
	}
	id := m.access.cells.at(slot).id
	f := m.factorsOf(id)
	switch {
	case f.passkey(c.Credential) != nil:
		out.Verdict = Exists
		return
	case len(f.passkeys) >= m.limits.Passkeys:
		out.Verdict = TooMany
		return
	}
	if isLargePasskey(c) {
		m.needs(VersionSignIn)
	}
	m.spend(slot, Subject(c.Subject), &p)
	f = m.factorsOf(id)
	f.passkeys = append(f.passkeys, Passkey{ID: c.Credential, PublicKey: c.PublicKey, SignCount: c.SignCount, Name: c.Name, Added: m.now})
	m.emitNotice(passkeyEvent(id, "added", "customer"), "")
	m.keepFactors(id, &f)
	out.Access = m.access.cells.at(slot).access()
}

// dropPasskey removes a passkey, unless it is the customer's last factor. Only customer support can remove that
// (ResetFactors).
func (m *Machine) dropPasskey(c *command.DropPasskey, out *Result) {
	p := proofOf(c.GetProof())
	if len(c.GetSubject()) != len(Subject{}) || !m.wellFormed(&p) || !m.validCredential(c.Credential) {
		out.Verdict = BadCommand
		return
	}
	slot, ok := m.signedIn(c.Customer, c.SessionEpoch, out)
	if !ok {
		return
	}
	if out.Verdict = m.proves(slot, Subject(c.Subject), &p); out.Verdict != Done {
		return
	}
	id := m.access.cells.at(slot).id
	f := m.factorsOf(id)
	if f.passkey(c.Credential) == nil {
		out.Verdict = NotFound
		return
	}
	if record, ok := m.customer(id); ok && len(f.passkeys) == 1 && len(record.TOTPSealed) == 0 && len(record.PhoneSealed) == 0 {
		out.Verdict = NotAllowed
		return
	}
	m.spend(slot, Subject(c.Subject), &p)
	f = m.factorsOf(id)
	m.emitNotice(passkeyEvent(id, "removed", "customer"), f.passkey(c.Credential).Name)
	kept := f.passkeys[:0]
	for i := range f.passkeys {
		if string(f.passkeys[i].ID) != string(c.Credential) {
			kept = append(kept, f.passkeys[i])
		}
	}
	f.passkeys = kept
	m.stopAccepted(id)
	m.keepFactors(id, &f)
	out.Access = m.access.cells.at(slot).access()
}

// resetFactors removes a customer's passkeys, clears all locks and ends the session. Support uses it for customers who
// have lost a passkey or fear that somebody else has it.
func (m *Machine) resetFactors(c *command.ResetFactors, out *Result) {
	if !m.signed(c.GetReason(), c.GetOperator()) {
		out.Verdict = BadCommand
		return
	}
	r := m.editAccess(c.Customer, out)
	if r == nil {
		return
	}
	m.dropFactors(r, "operator")
	m.voidTickets(r.id)
	m.guardReset(r.id, CredentialPhone) // the lost device may also get the codes
	out.Access = r.access()
	detail := "customer " + strconv.FormatUint(c.Customer, 10)
	m.audit(Act{Verb: VerbReset, Operator: string([]byte(c.Operator)), Reason: string([]byte(c.Reason)), Detail: detail})
}

// dropFactors ends the session, clears all locks, voids the codes that were sent, and removes the passkeys, whose number
// it returns.
func (m *Machine) dropFactors(r *accessRecord, reason string) (passkeys int) {
	m.revokeSession(r)
	for lane := range r.failures {
		r.clear(lane)
	}
	m.dropResetCode(r.id)
	f := m.factorsOf(r.id)
	passkeys, f.passkeys, f.sent.number = len(f.passkeys), nil, 0
	m.keepFactors(r.id, &f)
	m.keepOtherCodes(r.id, nil)
	for range passkeys {
		m.emit(passkeyEvent(r.id, "removed", reason))
	}
	return passkeys
}

func appendFactorsKey(to []byte, id CustomerID) []byte {
	return binary.BigEndian.AppendUint64(append(to, keyFactors), uint64(id))
}

var errFactors = errors.New("the record of a customer's factors is damaged")

// The format is the first byte of every stored record.
const (
	factorsFormat           = 1
	factorsFormatChallenges = 2 // adds challengesFrom at the end
	factorsFormatResend     = 3 // adds first and counted to the code
)

func (m *Machine) keepFactors(id CustomerID, f *factors) {
	m.touchCustomer(PartFactors, id)
	m.key = appendFactorsKey(m.key[:0], id)
	m.value = appendFactors(m.value[:0], f)
	m.set(m.key, m.value)
}

// factorsOf reads a customer's factors, within Apply.
func (m *Machine) factorsOf(id CustomerID) (f factors) {
	m.key = appendFactorsKey(m.key[:0], id)
	if !m.get(m.key) {
		return f
	}
	f, ok := readFactors(m.value)
	if !ok {
		m.fail(errFactors)
	}
	return f
}

func appendFactors(to []byte, f *factors) []byte {
	format := byte(factorsFormat)
	if f.challengesFrom != 0 {
		format = factorsFormatChallenges
	}
	if f.sent.first != 0 {
		format = factorsFormatResend
	}
	to = appendSentCode(append(to, format), &f.sent, format >= factorsFormatResend)
	for _, v := range [...]uint64{uint64(f.since), f.hourly, uint64(len(f.passkeys))} {
		to = binary.AppendUvarint(to, v)
	}
	for i := range f.passkeys {
		k := &f.passkeys[i]
		to = appendText(appendText(appendText(to, k.ID), k.PublicKey), k.Name)
		for _, v := range [...]uint64{uint64(k.SignCount), uint64(k.Added), uint64(k.Used)} {
			to = binary.AppendUvarint(to, v)
		}
	}
	if format >= factorsFormatChallenges {
		to = binary.AppendUvarint(to, uint64(f.challengesFrom))
	}
	return to
}

// readFactors decodes what appendFactors wrote. The result shares no memory with b.
func readFactors(b []byte) (f factors, ok bool) {
	p := parser{rest: b}
	format := p.byte()
	if format < factorsFormat || format > factorsFormatResend {
		return f, false
	}
	f.sent, f.since, f.hourly = p.sentCode(format >= factorsFormatResend), p.millis(), p.uint()
	for n := p.atMost(uint64(len(b))); n > 0 && !p.bad; n-- {
		k := Passkey{ID: append([]byte(nil), p.text(storedTextMax)...), PublicKey: append([]byte(nil), p.text(storedTextMax)...), Name: string(p.text(storedTextMax))}
		k.SignCount, k.Added, k.Used = uint32(p.atMost(math.MaxUint32)), p.millis(), p.millis()
		f.passkeys = append(f.passkeys, k)
	}
	if format >= factorsFormatChallenges {
		f.challengesFrom = p.millis()
	}
	return f, !p.bad && len(p.rest) == 0
}
