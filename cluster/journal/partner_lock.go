package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"netbank/cluster/journal/command"
)

// The audit events of a partner's lock.
const (
	VerbLockPartner   = "lock-partner"
	VerbUnlockPartner = "unlock-partner"
	VerbLockOutEnded  = "lock-out-ended" // an import has given a certificate to a partner whose last one was taken away
)

// lockPartner locks a partner and cancels its campaigns, or ends one lock. Its open payments and its mandates stay as they
// are, so that a lock made in error costs its customers nothing.
func (m *Machine) lockPartner(c *command.LockPartner, out *Result) {
	switch p := m.partnerIndex[PartnerID(c.GetPartner())]; {
	case !m.signed(c.GetReason(), c.GetOperator()):
		out.Verdict = BadCommand
	case p == nil:
		out.Verdict = NotFound
	case c.On, p.Lock.At != 0:
		m.changeLocks(p, c, out)
	}
}

func (m *Machine) changeLocks(p *partnerRecord, c *command.LockPartner, out *Result) {
	var detail string
	if p.Lock, detail, out.Verdict = m.changeBlocks(locksKey(p.ID), p.Lock, c); out.Verdict != Done {
		return
	}
	act := Act{Verb: VerbUnlockPartner, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: fmt.Sprint("partner ", c.Partner, detail)}
	if !c.On {
		m.noteUnlock(p.ID)
		m.audit(act)
		return
	}
	m.needs(VersionSecurity)
	m.revokeFormerOf(p.ID)
	act.Verb = VerbLockPartner
	m.audit(act)
	for _, campaign := range m.schedule.Campaigns {
		if campaign.Partner == p.ID {
			m.cancelCampaign(&command.CancelCampaign{CampaignId: campaign.ID[:], Reason: c.Reason, Operator: c.Operator}, out)
		}
	}
}

// locked reports whether nothing new of the partner may be created or granted. Commands ask only after they have looked for
// an earlier request with the same key, so that a repeat gets its true outcome.
func (p *partnerRecord) locked() bool { return p.Lock.At != 0 || p.withdrawn }

func unlockKey(id PartnerID) []byte {
	return binary.BigEndian.AppendUint32([]byte{keyBlockList, 'u'}, uint32(id))
}

// noteUnlock stores that a lock-out of a partner ends now. From then on, stopsClick holds in batches of every version.
func (m *Machine) noteUnlock(id PartnerID) {
	if max(m.version, m.newest) >= VersionRevisions {
		m.needs(VersionRevisions)
		m.set(unlockKey(id), binary.BigEndian.AppendUint64(nil, uint64(m.now)))
	}
}

var errUnlock = errors.New("the time of a partner's unlock is damaged")

// stopsClick reports whether a partner is locked, or has been since a confirmation began to wait. Its customer may have been
// told that the payment cannot be made, so an unlock must not bring the confirmation back.
func (m *Machine) stopsClick(id PartnerID, clicked Millis) bool {
	if m.partnerIndex[id].locked() {
		return true
	}
	if clicked == 0 {
		return false
	}
	var unlocked int64
	_, err := m.store.Get(unlockKey(id), func(value []byte) {
		if len(value) != 8 {
			m.fail(errUnlock)
			return
		}
		unlocked = int64(binary.BigEndian.Uint64(value))
	})
	if err != nil {
		m.fail(err)
	}
	return unlocked != 0 && clicked < Millis(unlocked)
}

// LockedOut reports whether operators have locked the partner, or it has no certificate.
func (p *Partner) LockedOut() bool { return p.Lock.At != 0 || len(p.Fingerprints) == 0 }

// LockedOut reports whether there is such a partner, and it is locked out.
func (m *Machine) LockedOut(id PartnerID) bool {
	record := m.partnerIndex[id]
	return record != nil && record.LockedOut()
}
