package journal

import (
	"crypto/sha256"

	"netbank/cluster/journal/command"
)

// ActivateWithin is how long after the consent a partner can activate a mandate (RFC 6749, 4.1.2).
const ActivateWithin = 10 * minute

// VerbActivationOptional is the audit event of an import that says that a partner's mandates no longer need activation.
const VerbActivationOptional = "activation-optional"

// ActivationDigest returns what the journal gets and keeps in the place of an activation code. A code has 128 random
// bits, so guesses are not counted.
func ActivationDigest(code string) []byte {
	sum := sha256.Sum256([]byte("netbank activation code v1" + code))
	return sum[:len(Key16{})]
}

// AwaitsActivation reports whether the customer has consented, and the partner has yet to send the code. That lasts until the
// expiry is recorded: a copy cannot know that no activation came in time.
func (m *Mandate) AwaitsActivation() bool { return m.Status == MandateAwaiting && m.Consented != 0 }

func (r *mandateRecord) awaitsActivation() bool {
	return r.status == MandateAwaiting && r.activation && r.consented != 0
}

// expires returns when a mandate to which a customer has consented expires, unless it is activated or revoked before.
func (r *mandateRecord) expires() Millis {
	if r.activation && r.activated == 0 {
		return min(r.consented+ActivateWithin, r.End())
	}
	return r.End()
}

// needsActivation reports whether a consent now would have to be activated. The partner's setting also covers the requests
// that were open when it was made.
func (m *Machine) needsActivation(r *mandateRecord) bool {
	return r.activation || m.partnerIndex[r.partner].RequireActivation
}

// activateMandate puts a mandate into force that awaits activation. The right code is Done again, however the mandate
// stands by then. ConsentDiffers means any other code, also before the consent. NotAllowed means that the mandate needs no
// activation, or has ended without one.
func (m *Machine) activateMandate(c *command.ActivateMandate, out *Result) {
	if len(c.GetMandateId()) != len(MandateID{}) || len(c.GetCodeDigest()) != len(Key16{}) {
		out.Verdict = BadCommand
		return
	}
	var r *mandateRecord
	slot, live := m.mandates.index[MandateID(c.MandateId)]
	if live {
		r = m.mandates.cells.at(slot)
	} else {
		r = m.endedMandate(MandateID(c.MandateId))
	}
	switch {
	case r == nil || r.partner != PartnerID(c.Partner):
		out.Verdict = NotFound
	case !r.activation, r.activated == 0 && (!live || r.consented != 0 && m.now >= r.expires()):
		out.Verdict = NotAllowed
	case r.consented == 0 || r.codeDigest != Key16(c.CodeDigest):
		out.Verdict = ConsentDiffers
	case r.activated != 0:
	case m.partnerIndex[r.partner].locked():
		out.Verdict = PartnerLocked
	default:
		m.delete(m.dueKey(r.expires(), r.id))
		m.set(m.dueKey(r.End(), r.id), nil)
		m.mandates.cells.edit(slot).activated = m.now
		m.moveMandate(slot, MandateInForce, ByNobody)
	}
}
