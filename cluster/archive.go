package cluster

import (
	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// LogPosition says which history a coordinator's log belongs to, and how far it has been applied.
type LogPosition struct {
	journal.ArchiveNote
	Generation journal.Millis
	Applied    uint64
	Stamp      journal.Millis // the journal's time after that entry, or after a later one
}

// LogPosition returns the position of this coordinator.
func (n *Node) LogPosition() (p LogPosition) {
	if n.Worker() {
		return p
	}
	p.Applied = n.log.Stats().AppliedIndex
	n.log.View(func(m *journal.Machine) {
		p.ArchiveNote, p.Generation, p.Stamp = m.ArchiveNote(), m.Generation(), m.Now()
	})
	return p
}

// Committed reads entries from the leader's log: see replica.Replica.Committed.
func (n *Node) Committed(after uint64, bytesMax int) ([]replica.LogEntry, error) {
	log, ok := n.log.(interface {
		Committed(after uint64, bytesMax int) ([]replica.LogEntry, error)
	})
	if !ok {
		return nil, ErrWorker
	}
	return log.Committed(after, bytesMax)
}
