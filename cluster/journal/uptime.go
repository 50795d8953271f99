package journal

import (
	"encoding/binary"
	"errors"
	"slices"

	"netbank/cluster/journal/command"
)

const (
	// uptimeSpansMax is how many spans are kept apart; all time before them counts as uptime. Even with a new leader every
	// five minutes, they cover PaymentsKeptMax. Like Limits, it is part of the algorithm.
	uptimeSpansMax  = 10_000
	uptimeSpanBytes = 8 + 8
)

var errUptime = errors.New("the record of the uptime is damaged")

// uptime lists the spans of the journal's time in which the bank is known to have run, in order. Only they count against
// a retention. Otherwise a start with a clock that is days ahead would drop idempotency keys that are minutes old.
//
// It lists uptime and not downtime, so that a report that a crash has prevented keeps records longer, never shorter.
type uptime []Span

// before returns the latest time since which the bank has run for d, or 0.
func (u uptime) before(d Millis) Millis {
	for _, s := range slices.Backward(u) {
		if d <= s.To-s.From {
			return s.To - d
		}
		d -= s.To - s.From
	}
	return 0
}

// with adds the part of s that lies after all of u, which must not be empty.
func (u uptime) with(s Span) uptime {
	last := &u[len(u)-1]
	switch {
	case s.From <= last.To:
		last.To = max(last.To, s.To)
	case s.From < s.To:
		u = append(u, s)
	}
	if len(u) > uptimeSpansMax {
		u = u[1:]
		u[0].From = 0
	}
	return u
}

// countUptime adds the span that a Prune reports, and returns the uptime by which to prune.
func (m *Machine) countUptime(c *command.Prune) uptime {
	reported := m.version >= VersionUptime && c.GetUpToMs() != 0
	if !reported && m.newest < VersionUptime {
		return uptime{{To: m.now}}
	}
	u := m.storedUptime().with(Span{Millis(c.GetUpFromMs()), min(Millis(c.GetUpToMs()), m.now)})
	m.value = m.value[:0]
	for _, s := range u {
		m.value = binary.BigEndian.AppendUint64(m.value, uint64(s.From))
		m.value = binary.BigEndian.AppendUint64(m.value, uint64(s.To))
	}
	m.needs(VersionUptime)
	m.set([]byte{keyUptime}, m.value)
	return u
}

// storedUptime returns at least one span.
func (m *Machine) storedUptime() (u uptime) {
	if !m.get([]byte{keyUptime}) {
		return uptime{{To: m.lastPruned()}}
	}
	if len(m.value) == 0 || len(m.value)%uptimeSpanBytes != 0 {
		m.fail(errUptime)
		return uptime{{}}
	}
	for b := range slices.Chunk(m.value, uptimeSpanBytes) {
		u = append(u, Span{Millis(binary.BigEndian.Uint64(b)), Millis(binary.BigEndian.Uint64(b[8:]))})
	}
	return u
}

// lastPruned infers up to when earlier versions have counted the time, so that pruning goes on after an upgrade.
func (m *Machine) lastPruned() Millis {
	if m.retention.reduced == (PaymentID{}) {
		return 0
	}
	if at := m.retention.reduced.Made() + m.Retention().Payments; at <= m.now {
		return at
	}
	return m.retention.reduced.Made() + PaymentsKeptMin // the retention was shorter then
}
