package journal

import (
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

// lockPartner locks a partner and cancels its campaigns, or ends the lock. Its open payments and its mandates stay as they
// are, so that a lock made in error costs its customers nothing. A second lock replaces the reason of the first.
func (m *Machine) lockPartner(c *command.LockPartner, out *Result) {
	switch p := m.partnerIndex[PartnerID(c.GetPartner())]; {
	case !m.signed(c.GetReason(), c.GetOperator()):
		out.Verdict = BadCommand
	case p == nil:
		out.Verdict = NotFound
	case c.On:
		m.needs(VersionSecurity)
		p.Lock = Block{max(m.now, 1), strings.Clone(c.Reason), strings.Clone(c.Operator)}
		m.auditLock(VerbLockPartner, c)
		for _, campaign := range m.schedule.Campaigns {
			if campaign.Partner == p.ID {
				m.cancelCampaign(&command.CancelCampaign{CampaignId: campaign.ID[:], Reason: c.Reason, Operator: c.Operator}, out)
			}
		}
	case p.Lock.At != 0:
		p.Lock = Block{}
		m.auditLock(VerbUnlockPartner, c)
	}
}

func (m *Machine) auditLock(verb string, c *command.LockPartner) {
	m.audit(Act{Verb: verb, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: fmt.Sprintf("partner %d", c.Partner)})
}

// locked reports whether nothing new of the partner may be created or granted. Commands ask only after they have looked for
// an earlier request with the same key, so that a repeat gets its true outcome.
func (p *partnerRecord) locked() bool { return p.Lock.At != 0 || p.withdrawn }

// LockedOut reports whether operators have locked the partner, or it has no certificate.
func (p *Partner) LockedOut() bool { return p.Lock.At != 0 || len(p.Fingerprints) == 0 }

// LockedOut reports whether there is such a partner, and it is locked out.
func (m *Machine) LockedOut(id PartnerID) bool {
	record := m.partnerIndex[id]
	return record != nil && record.LockedOut()
}
