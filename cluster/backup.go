package cluster

import "netbank/cluster/replica"

// Errors of Backup after which the caller can try again later.
var (
	ErrBackupRuns = replica.ErrBackupRuns
	ErrBackupRoom = replica.ErrBackupRoom
	ErrNoJournal  = replica.ErrNoJournal
	ErrNotApplied = replica.ErrNotApplied
)

// Backup creates a backup of this node's copy of the journal: see replica.Backup. The caller must close it.
func (n *Node) Backup(writer, kekID string) (*replica.Backup, error) {
	log, ok := n.log.(interface {
		Backup(writer, kekID string) (*replica.Backup, error)
	})
	if !ok {
		return nil, ErrWorker
	}
	return log.Backup(writer, kekID)
}
