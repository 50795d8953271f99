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

// LogPosition returns the position of this coordinator. It is zero on a worker.
func (n *Node) LogPosition() (p LogPosition) {
	applied := n.log.Stats().AppliedIndex
	_ = n.View(func(m *journal.Machine) { p = LogPosition{m.ArchiveNote(), m.Generation(), applied, m.Now()} })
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
