package journal

import (
	"cmp"
	"errors"

	"netbank/cluster/journal/command"
)

// Seats is what a leader has recorded about the seats. The zero value means that none has.
type Seats struct {
	Latency Millis // for how long a debit holds its seat while the core has no load
	Max     uint32 // the most seats that the leader's configuration gives to the normal level
}

// recordSeats ignores a deposed leader, since the present one knows better.
func (m *Machine) recordSeats(c *command.RecordSeats, out *Result) {
	switch {
	case c.GetLatencyMs() < 1 || Millis(c.LatencyMs) > hour || c.Max < 1 || c.Max > LimitMax:
		out.Verdict = BadCommand
	case !m.termHolds:
		out.Verdict = StaleTerm
	default:
		encoded, _ := (&command.RecordSeats{LatencyMs: c.LatencyMs, Max: c.Max}).MarshalVT() // it cannot fail
		m.needs(VersionRush)
		m.set([]byte{keySeats}, encoded)
	}
}

// Seats returns the last record.
func (m *Machine) Seats() Seats {
	var c command.RecordSeats
	var damaged error
	_, err := m.store.Get([]byte{keySeats}, func(value []byte) { damaged = c.UnmarshalVT(value) })
	if err = errors.Join(err, damaged); err != nil {
		m.fail(err)
	}
	return Seats{Latency: Millis(c.LatencyMs), Max: c.Max}
}

// UsableCapacity returns CoreCapacity, or the payments a second that the seats of the normal level can carry if that is less.
func (m *Machine) UsableCapacity() uint32 {
	capacity, s := m.CoreCapacity(), m.Seats()
	if s.Latency == 0 {
		return capacity
	}
	return min(capacity, max(cmp.Or(m.policy.Seats, s.Max)*1000/uint32(s.Latency), 1))
}
