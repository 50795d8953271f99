package journal

import (
	"encoding/binary"

	"netbank/cluster/journal/command"
)

// CapacityMax is the highest capacity of a core that the journal accepts, in payments a second.
const CapacityMax = 1_000_000

// TypingMax is the longest CoreProfile.Typing that the journal accepts, in milliseconds.
const TypingMax = uint32(SessionMax)

// CoreProfile is what a leader has measured of the core, for its successors. Rates are in thousandths of a debit a second.
// The zero value means that nothing was recorded.
type CoreProfile struct {
	Alone  uint32 // the rate with one call inside at a time; at least 1, because earlier versions begin with it
	Calls  uint32 // the seats with which Rate was measured
	Rate   uint32 // the core's capacity
	Typing uint32 // milliseconds from a customer's admission to the confirmation; 0 if unknown
}

func (b CoreProfile) valid() bool {
	const most = 1000 * CapacityMax
	return b.Alone >= 1 && b.Alone <= most && b.Calls >= 1 && b.Calls <= LimitMax && b.Rate >= 1 && b.Rate <= most && b.Typing <= TypingMax
}

// CoreProfile returns the last one that a leader has recorded.
func (m *Machine) CoreProfile() CoreProfile { return m.profile }

// StatedCapacity returns how many payments a second the core can do according to an operator, or 0 if none says.
func (m *Machine) StatedCapacity() uint32 { return m.policy.CoreCapacity }

// recordCoreProfile ignores a deposed leader, since the present one knows better.
func (m *Machine) recordCoreProfile(c *command.RecordCoreProfile, out *Result) {
	b := CoreProfile{Alone: c.GetAlone(), Calls: c.GetCalls(), Rate: c.GetRate()}
	if m.version >= VersionQueue {
		b.Typing = c.GetTypingMs()
	}
	switch {
	case !b.valid():
		out.Verdict = BadCommand
	case !m.termHolds:
		out.Verdict = StaleTerm
	default:
		m.profile = b
		m.needs(VersionStatistics)
		if b.Typing != 0 {
			m.needs(VersionQueue)
		}
	}
}

// statedBy returns the stated capacity after a change of the policy. Batches of earlier versions do not have the field.
func (m *Machine) statedBy(c *command.PutPolicy) uint32 {
	if c.CoreCapacity == nil || m.version < VersionStatistics {
		return m.policy.CoreCapacity
	}
	return *c.CoreCapacity
}

// writeCapacity writes nothing if nothing is known, so that earlier versions can read the snapshot.
func writeCapacity(w *snapshotWriter, stated uint32, b CoreProfile) {
	if stated == 0 && b == (CoreProfile{}) {
		return
	}
	var record []byte
	for _, v := range [...]uint32{stated, b.Alone, b.Calls, b.Rate} {
		record = binary.AppendUvarint(record, uint64(v))
	}
	if b.Typing != 0 {
		record = binary.AppendUvarint(record, uint64(b.Typing))
	}
	w.record(kindCapacity, record)
}

func (t *tables) readCapacity(p *parser) bool {
	once := t.policy.CoreCapacity == 0 && t.profile == CoreProfile{}
	stated := uint32(p.atMost(CapacityMax))
	b := CoreProfile{Alone: uint32(p.atMost(1000 * CapacityMax)), Calls: uint32(p.atMost(LimitMax)), Rate: uint32(p.atMost(1000 * CapacityMax))}
	if len(p.rest) > 0 {
		if b.Typing = uint32(p.atMost(uint64(TypingMax))); b.Typing == 0 || t.newest < VersionQueue {
			return false
		}
	}
	if stated > 0 && t.policy.Version == 0 || !b.valid() && (stated == 0 || b != CoreProfile{}) {
		return false
	}
	if t.profile = b; stated > 0 {
		t.policy.CoreCapacity = stated
	}
	return once && t.newest >= VersionStatistics
}
