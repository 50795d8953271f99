package journal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"netbank/cluster/journal/command"
)

// Recheck is a payment, reversed or ended by an operator, that the core is to be asked about once more. The schedule is in
// the journal so that it survives the leader. Each such payment has at most one entry, and one more after a late approval.
type Recheck struct {
	Payment PaymentID
	Due     Millis
	// FailingSince is when the reversal was first repeated without an acknowledgement; 0 if the last repeat had one.
	FailingSince Millis
	// Approved says that the core has approved the payment although its reversal was decided.
	Approved bool
}

func appendRecheckKey(to []byte, due Millis, id PaymentID) []byte {
	return append(binary.BigEndian.AppendUint64(append(to, keyRecheck), uint64(due)), id[:]...)
}

func (m *Machine) scheduleRecheck(r Recheck) {
	if r.Due <= 0 || r.Due > stampMax {
		return
	}
	m.needs(VersionCores)
	var value []byte
	if r.FailingSince != 0 || r.Approved {
		m.needs(VersionArchive)
		if value = binary.BigEndian.AppendUint64(nil, uint64(r.FailingSince)); r.Approved {
			value = append(value, 1)
		}
	}
	m.key = appendRecheckKey(m.key[:0], r.Due, r.Payment)
	m.set(m.key, value)
}

// reverseAgain schedules the reversal of the found payment ahead of all other rechecks, if the answer is a late approval and the
// reversal is decided. It reports whether it has: the recheck lists the payment if the money does not come back.
func (m *Machine) reverseAgain(c *command.Settle) bool {
	r := &m.found.rec
	decided := r.state == StateReversing || r.state == StateRejected && r.reason == ReasonReversed
	if m.version < VersionArchive || !c.Late || c.Outcome != command.Outcome_OUTCOME_APPROVED || !decided {
		return false
	}
	m.scheduleRecheck(Recheck{Payment: r.id, Due: 1, Approved: true})
	m.outdateDecision(r.id, "the core has approved the payment late")
	if listed, _ := m.Listed(r.id); listed && r.state.Final() { // whoever has examined the payment did not know this
		m.reconcile(SaidApproved, cmp.Or(m.coreCode(c.CoreCode), c.ResponseCode))
	}
	return true
}

// Listed reports whether the reconciliation list has an entry about a payment that no recheck has closed, and whether one is open.
func (m *Machine) Listed(id PaymentID) (listed, open bool) {
	return slices.ContainsFunc(m.contradictionsOf[id], func(i int) bool { return m.contradictions[i].Operator != byRecheck }), m.Disputed(id)
}

// recheck replaces an entry of the schedule by the next one, if there is to be one. The payment may have been pruned.
func (m *Machine) recheck(c *command.Recheck, out *Result) {
	if len(c.GetPaymentId()) != len(PaymentID{}) {
		out.Verdict = BadCommand
		return
	}
	id := PaymentID(c.PaymentId)
	if m.key = appendRecheckKey(m.key[:0], Millis(c.DueMs), id); !m.get(m.key) {
		out.Verdict = NotFound
		return
	}
	m.delete(m.key)
	next := Recheck{Payment: id, Due: Millis(c.NextMs)}
	if m.version >= VersionArchive {
		next.FailingSince, next.Approved = Millis(c.FailingSinceMs), c.Approved
		if c.Confirmed {
			m.closeReversed(id, c.Undone)
		}
	}
	m.scheduleRecheck(next)
}

var errRecheck = errors.New("an entry of the schedule of rechecks is damaged")

// Rechecks returns at most max rechecks that are due at the given time, the earliest first.
func (m *Machine) Rechecks(now Millis, max int) (due []Recheck) {
	if max <= 0 || m.newest < VersionCores { // nothing was ever scheduled
		return nil
	}
	end := appendRecheckKey(nil, now+1, PaymentID{})
	err := m.store.Scan([]byte{keyRecheck}, end, func(key, value []byte) bool {
		if len(key) != len(end) || len(value) != 0 && len(value) < 8 {
			m.fail(errRecheck)
			return false
		}
		r := Recheck{Payment: PaymentID(key[1+8:]), Due: Millis(binary.BigEndian.Uint64(key[1:])), Approved: len(value) > 8}
		if len(value) > 0 {
			r.FailingSince = Millis(binary.BigEndian.Uint64(value))
		}
		due = append(due, r)
		return len(due) < max
	})
	if err != nil {
		m.fail(err)
	}
	return due
}
