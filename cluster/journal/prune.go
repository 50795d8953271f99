package journal

import (
	"bytes"
	"encoding/binary"

	"netbank/cluster/journal/command"
)

// prune drops records whose retention period is over, at most PruneRecords of each kind. TooMany means that there are
// more: propose another Prune, with a new id.
//
// Every period counts uptime only, because idempotency keys go on four paths: pruneKeys drops those of creates, pruneLost
// those of lost payments, and reduceToReceipts and prunePayments those of debits and refunds.
func (m *Machine) prune(c *command.Prune, out *Result) {
	up := m.countUptime(c)
	// byUptime moves a time of the command back by the downtime since.
	byUptime := func(ms int64) Millis { return up.before(m.now - max(Millis(ms), 0)) }
	latest := up.before(PruneAfter)
	finished := min(byUptime(c.GetFinishedBeforeMs()), latest)
	var more bool
	if m.version >= VersionMandates && c.GetByRetention() {
		kept := m.Retention()
		finished = up.before(kept.Payments)
		more = m.reduceToReceipts(finished)
		more = m.prunePayments(up.before(kept.Receipts)) || more
	} else {
		more = m.prunePayments(finished)
	}
	more = m.pruneContradictions(finished) || more
	more = m.pruneLost(finished) || more
	m.pruneDenials(finished)
	more = m.pruneKeys(min(byUptime(c.GetIdempotencyBeforeMs()), latest)) || more
	more = m.pruneOutbox(byUptime(c.GetOutboxBeforeMs())) || more
	if more {
		out.Verdict = TooMany
	}
}

// prunePayments drops finished payments that have not changed since the given time. Their keys are ordered by creation,
// and a payment does not change before its creation, so the scan ends at the first payment created after that time.
func (m *Machine) prunePayments(before Millis) (more bool) {
	if before <= 0 {
		return false
	}
	var doomed []paymentRecord
	var runs [][2]PaymentID // the first and the last of doomed payments with no other payment between them
	visited, follows := 0, false
	m.scanFinished([]byte{keyPayment}, func(r *paymentRecord, _ []byte) bool {
		if r.id.Made() >= before+m.limits.ClockSlack {
			return false
		}
		if m.keepsDoubts() && r.awaitsOutcome() {
			follows = false
			return true
		}
		if visited++; visited > m.limits.PruneRecords {
			more = len(doomed) > 0 // if nothing can be dropped, another Prune would not help
			return false
		}
		if r.changed >= before {
			follows = false
			return true
		}
		if !follows {
			runs = append(runs, [2]PaymentID{r.id})
		}
		runs[len(runs)-1][1], follows = r.id, true
		doomed = append(doomed, *r)
		return true
	})
	// A store keeps the marks of deleted keys for a while, and every scan steps over them. One mark for each run keeps
	// the next Prune short; no other command is applied meanwhile.
	for _, run := range runs {
		from := bytes.Clone(m.paymentKey(run[0]))
		if err := m.store.DeleteRange(from, append(m.paymentKey(run[1]), 0)); err != nil {
			m.fail(err)
		}
	}
	for i := range doomed {
		m.unindex(&doomed[i])
	}
	return more
}

// unindex removes what refers to a finished payment that has been deleted.
func (m *Machine) unindex(r *paymentRecord) {
	if r.reference != 0 {
		m.key = appendHistoryKey(m.key[:0], r.customer, r.grantNumber())
		m.delete(m.key)
		m.dropHostKey(r)
		m.notePruned(r)
	}
	m.dropExpressKey(r)
	m.forgetDispute(r)
	if r.kind == KindMandate {
		m.mandates.requests[r.state]--
	}
	m.finished[r.state]--
}

// pruneKeys drops idempotency keys older than the given time.
func (m *Machine) pruneKeys(before Millis) (more bool) {
	if before <= 0 {
		return false
	}
	to := binary.BigEndian.AppendUint64([]byte{keyTime}, uint64(before))
	var doomed [][]byte
	err := m.store.Scan([]byte{keyTime}, to, func(key, _ []byte) bool {
		if more = len(doomed) == m.limits.PruneRecords; more {
			return false
		}
		doomed = append(doomed, append([]byte(nil), key...))
		return true
	})
	if err != nil {
		m.fail(err)
	}
	if len(doomed) == 0 {
		return false
	}
	for _, key := range doomed {
		if !m.renewKey(key[1+8:]) {
			m.key = append(append(m.key[:0], keyIdempotency), key[1+8:]...)
			m.delete(m.key)
			m.idempotency--
		}
	}
	last := append(doomed[len(doomed)-1], 0) // the first key after it
	if err := m.store.DeleteRange([]byte{keyTime}, last); err != nil {
		m.fail(err)
	}
	return more
}

// renewKey begins a new retention period for the idempotency key of a payment that has not ended, and reports whether it
// did. Without the key, a partner's repeat would create a second payment while the first may have been debited.
func (m *Machine) renewKey(key []byte) bool {
	doubtsWithoutRestore := m.newest >= VersionBacklog && m.doubts > 0 // see endReceived
	nothingPending := m.open.granted == 0 && m.reconciliation.generation == 0 && !doubtsWithoutRestore
	if m.version < VersionCores || nothingPending {
		return false
	}
	m.key = append(append(m.key[:0], keyIdempotency), key...)
	if !m.get(m.key) || len(m.value) != idempotencyValue {
		return false
	}
	_, pending := m.open.index[PaymentID(m.value)]
	mayBeInDoubt := doubtsWithoutRestore || PaymentID(m.value).Made() <= m.reconciliation.generation
	if !pending && m.keepsDoubts() && mayBeInDoubt {
		m.takeFinished(PaymentID(m.value), func(r *paymentRecord, _ []byte) { pending = r.awaitsOutcome() })
	}
	if !pending {
		return false
	}
	binary.BigEndian.PutUint64(m.value[32:], uint64(m.now))
	m.set(m.key, m.value)
	m.key = appendTimeKey(m.key[:0], m.now, key)
	m.set(m.key, nil)
	return true
}

// pruneOutbox drops notices older than the given time. A partner's notices are stored in the order of their times.
func (m *Machine) pruneOutbox(before Millis) (more bool) {
	left := m.limits.PruneRecords
	for _, p := range m.partners {
		if p.outbox == 0 {
			continue
		}
		n := 0
		var end []byte
		from, to := noticeRange(p.ID, 0)
		err := m.store.Scan(from, to, func(key, value []byte) bool {
			notice, ok := readNotice(key, value)
			if !ok {
				m.fail(errNotice)
				return false
			}
			if notice.At >= before {
				return false
			}
			if n == left {
				more = true
				return false
			}
			n++
			end = append(append(end[:0], key...), 0)
			return true
		})
		if err != nil {
			m.fail(err)
		}
		if n == 0 {
			continue
		}
		if err := m.store.DeleteRange(from, end); err != nil {
			m.fail(err)
		}
		p.outbox -= uint64(n)
		m.outbox -= uint64(n)
		left -= n
	}
	return more
}
