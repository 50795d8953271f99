package journal

import (
	"encoding/binary"
	"errors"
	"math"

	"netbank/cluster/journal/command"
)

// announce adds the notice of a payment's change, if the partner takes notices of it.
func (m *Machine) announce(r *paymentRecord, from State) {
	if !r.notify || r.state == from { // a new reason alone is not announced: the outbox has no room reserved for it (noticesMax)
		return
	}
	wanted := !(r.kind.Express() && from <= StateAuthorised && r.state.Final() && m.now < r.id.Made()+AnsweredWithin)
	if p := m.partnerIndex[r.partner]; p != nil && p.FinalWebhooks {
		wanted = r.state.Final()
	}
	if wanted {
		m.addNotice(Notice{Partner: r.partner, Payment: r.id, Version: r.version, State: r.state, Reason: r.reason.Shown(r.kind)})
	}
}

// addNotice adds a change to the outbox in the same step in which the change is made. So a committed change is reported
// at least once, and an uncommitted one never (ToldOnceCommitted).
func (m *Machine) addNotice(n Notice) {
	p := m.partnerIndex[n.Partner]
	if p == nil || p.WebhooksDisabled {
		return
	}
	m.noticeSequence++
	m.outbox++
	p.outbox++
	m.value = append(m.value[:0], n.Payment[:]...)
	m.value = binary.BigEndian.AppendUint32(m.value, n.Version)
	m.value = append(m.value, byte(n.State), byte(n.Reason))
	m.value = binary.BigEndian.AppendUint64(m.value, uint64(m.now))
	if n.Mandate != 0 {
		m.value = append(m.value, byte(n.Mandate))
	}
	m.key = appendNoticeKey(m.key[:0], n.Partner, m.noticeSequence)
	m.set(m.key, m.value)
}

// noticeBytes is the size of a payment's notice. That of a mandate has one byte more.
const noticeBytes = 16 + 4 + 1 + 1 + 8

func appendNoticeKey(to []byte, p PartnerID, sequence uint64) []byte {
	to = binary.BigEndian.AppendUint32(append(to, keyNotice), uint32(p))
	return binary.BigEndian.AppendUint64(to, sequence)
}

// noticeRange returns the range of keys of a partner's notices after a sequence number.
func noticeRange(p PartnerID, after uint64) (from, to []byte) {
	if after == math.MaxUint64 {
		after--
	}
	from = appendNoticeKey(nil, p, after+1)
	if p == math.MaxUint32 {
		return from, []byte{keyNotice + 1}
	}
	return from, binary.BigEndian.AppendUint32([]byte{keyNotice}, uint32(p)+1)
}

func readNotice(key, value []byte) (n Notice, ok bool) {
	if len(value) == noticeBytes+1 && MandateStatus(value[noticeBytes]).Code() != "" {
		n.Mandate, value = MandateStatus(value[noticeBytes]), value[:noticeBytes]
	}
	if len(key) != 1+4+8 || len(value) != noticeBytes {
		return n, false
	}
	n.Partner = PartnerID(binary.BigEndian.Uint32(key[1:]))
	n.Sequence = binary.BigEndian.Uint64(key[5:])
	n.Payment = PaymentID(value[:16])
	n.Version = binary.BigEndian.Uint32(value[16:])
	n.State, n.Reason = State(value[20]), Reason(value[21])
	n.At = Millis(binary.BigEndian.Uint64(value[22:]))
	return n, true
}

var errNotice = errors.New("a notice of the outbox is damaged")

// Notices returns at most max notices of a partner whose sequence numbers are above after, in order.
func (m *Machine) Notices(partner PartnerID, after uint64, max int) []Notice {
	var notices []Notice
	record := m.partnerIndex[partner]
	if record == nil || record.outbox == 0 || max <= 0 {
		return nil
	}
	from, to := noticeRange(partner, after)
	err := m.store.Scan(from, to, func(key, value []byte) bool {
		n, ok := readNotice(key, value)
		if !ok {
			m.fail(errNotice)
			return false
		}
		notices = append(notices, n)
		return len(notices) < max
	})
	if err != nil {
		m.fail(err)
	}
	return notices
}

// SurplusNotices returns how many of a partner's oldest notices must be dropped to leave room for other partners. A
// partner may have at most half as many notices waiting as there is room left for. So however many partners cannot be
// reached for hours, no other partner's payment is refused because the outbox is full (dynamic thresholds: Choudhury
// and Hahne, IEEE/ACM Trans. Networking 1998).
func (m *Machine) SurplusNotices(partner PartnerID) int {
	p := m.partnerIndex[partner]
	if p == nil {
		return 0
	}
	room := m.limits.Notices - int(m.outbox) - noticesMax*m.open.len()
	return max(0, (2*int(p.outbox)-room+2)/3) // each dropped notice also makes room
}

// outboxDone removes notices that were accepted or given up.
func (m *Machine) outboxDone(c *command.OutboxDone, out *Result) {
	p := m.partnerIndex[PartnerID(c.GetPartner())]
	if p == nil {
		out.Verdict = NotFound
		return
	}
	if c.Delivery < command.Delivery_DELIVERY_ACCEPTED || c.Delivery > command.Delivery_DELIVERY_GIVEN_UP || len(c.Sequences) > m.limits.OutboxIDs {
		out.Verdict = BadCommand
		return
	}
	if c.Delivery == command.Delivery_DELIVERY_GONE {
		p.WebhooksDisabled = true
		from, to := noticeRange(p.ID, 0)
		if err := m.store.DeleteRange(from, to); err != nil {
			m.fail(err)
		}
		m.outbox -= p.outbox
		p.outbox = 0
		return
	}
	for _, sequence := range c.Sequences {
		m.key = appendNoticeKey(m.key[:0], p.ID, sequence)
		if !m.get(m.key) {
			continue // already removed
		}
		m.delete(m.key)
		m.outbox--
		p.outbox--
	}
}
