package journal

import (
	"math"

	"netbank/cluster/journal/command"
)

// A confirmation may wait for its seat. That is the bank's doing, so its session and its factor count as of the click: a newer
// sign-in, their expiry and a later use of the factor do not matter. The journal does not know what waits. Instead it keeps,
// for each customer, enough history to tell these three from everything else. That the session was the newest and the factor
// fresh at the click is checked by the node, like the factor itself, after the attempt is committed.

// clickHistory is what a waiting confirmation may still rely on. The zero value allows nothing.
type clickHistory struct {
	// replaced counts the sessions directly before the newest that have only given way to a sign-in.
	replaced uint16
	// skipped has bit i set if the authenticator's code from i+1 steps before the last used one was never used. 16 steps are
	// longer than ClickAgeMax.
	skipped uint16
}

// keepsClickHistory reports whether all coordinators keep a clickHistory. That is so at the latest from the first attempt
// at a payment after the upgrade on, and then in batches of every version.
func (m *Machine) keepsClickHistory() bool { return m.newest >= VersionRush }

// replaceSession puts a new session in force. If the last one was ended, nothing that was clicked until then comes back
// (OutMeansOut).
func (m *Machine) replaceSession(r *accessRecord) {
	if !m.keepsClickHistory() || r.epoch == 0 || r.flags&flagEnded != 0 {
		r.replaced = 0
	} else if r.replaced < math.MaxUint16 {
		r.replaced++
	}
	r.epoch++
	r.signedIn, r.flags = m.now, r.flags&^flagEnded
}

// onlyReplaced reports whether a session has given way to a sign-in, and neither it nor a later one was ended.
func (r *accessRecord) onlyReplaced(epoch Epoch) bool {
	return r.flags&flagEnded == 0 && epoch < r.epoch && r.epoch-epoch <= Epoch(r.replaced)
}

// useStep uses up an authenticator's code, which is newer than the last one or was skipped.
func (m *Machine) useStep(r *accessRecord, step int64) {
	if step <= r.step {
		r.skipped &^= r.stepBit(step)
		return
	}
	if ahead := step - r.step; m.keepsClickHistory() {
		between := uint16(1)<<(ahead-1) - 1
		r.skipped = r.skipped<<ahead | between
	}
	r.step = step
}

// stepBit returns a step's bit in skipped, or 0 if it has none.
func (r *accessRecord) stepBit(step int64) uint16 {
	if step < 1 || step >= r.step {
		return 0
	}
	return 1 << (r.step - step - 1)
}

func (r *accessRecord) wasSkipped(step int64) bool { return r.skipped&r.stepBit(step) != 0 }

// clicked returns the time as of which a confirmation's session and factor count. It is bounded, not refused, since a node's
// clock may differ a little from the journal's.
func (m *Machine) clicked(c *command.Authorise) Millis {
	if m.version < VersionQueue || c.ClickedMs == 0 {
		return m.now
	}
	return min(max(Millis(c.ClickedMs), m.now-ClickAgeMax), m.now)
}

// replacedSince reports whether a sign-in after the click is all that has happened to a confirmation's session.
func (r *accessRecord) replacedSince(c *command.Authorise, clicked Millis) bool {
	return c.ClickedMs != 0 && clicked <= r.signedIn && r.onlyReplaced(Epoch(c.SessionEpoch))
}

// sessionCounts reports whether a confirmation's session was in force at the click, and nobody has ended it since.
func (m *Machine) sessionCounts(slot uint32, c *command.Authorise) bool {
	clicked := m.clicked(c)
	return m.inForce(slot, c.SessionEpoch, c.SessionExpiresMs, clicked) ||
		m.access.cells.at(slot).replacedSince(c, clicked) && clicked < Millis(c.SessionExpiresMs)
}

// factorCounts is provesAt for a confirmation, whose factor may have been used again while it waited.
func (m *Machine) factorCounts(slot uint32, c *command.Authorise, p *Proof) Verdict {
	r, clicked := m.access.cells.at(slot), m.clicked(c)
	verdict := m.provesAt(slot, Subject(c.PaymentId), p, clicked)
	if verdict == Done || c.ClickedMs == 0 || !m.keepsClickHistory() {
		return verdict
	}
	switch p.Factor {
	case command.Factor_FACTOR_TOTP:
		if r.wasSkipped(p.Step) {
			return Done
		}
	case command.Factor_FACTOR_PASSKEY: // its signature is for this payment only
		f := m.factorsOf(r.id)
		if k := f.passkey(p.Credential); k != nil && k.Used >= clicked && k.SignCount > p.SignCount {
			return Done
		}
	}
	return verdict
}

// ClickVerdict returns PartnerLocked if the partner of a waiting confirmation has been locked out since the click, NoSession if
// its session no longer counts, FactorUsed if its authenticator's code has been used, and FactorRefused if its passkey was
// removed. Done promises nothing: the grant makes all checks.
func (m *Machine) ClickVerdict(c *command.Authorise) Verdict {
	var id PaymentID
	copy(id[:], c.PaymentId)
	if slot, open := m.open.index[id]; open && m.stopsClick(m.open.cells.at(slot).partner, Millis(c.ClickedMs)) {
		return PartnerLocked
	}
	slot, known := m.access.index[CustomerID(c.Customer)]
	if !known {
		return Done
	}
	switch r, epoch := m.access.cells.at(slot), Epoch(c.SessionEpoch); {
	case epoch == r.epoch && r.flags&flagEnded != 0, epoch < r.epoch && !r.replacedSince(c, Millis(c.ClickedMs)):
		return NoSession
	case c.Factor == command.Factor_FACTOR_TOTP && c.FactorStep <= r.step && !r.wasSkipped(c.FactorStep):
		return FactorUsed
	case c.Factor == command.Factor_FACTOR_PASSKEY:
		if x, ok := m.customer(r.id); ok && (&factors{passkeys: x.Passkeys}).passkey(c.Credential) == nil {
			return FactorRefused
		}
	}
	return Done
}
