package journal

import (
	"encoding/binary"

	"netbank/cluster/journal/command"
)

// noteBackup records that a backup has been sent. It is not an audit event: frequent backups would push operators'
// actions out of the audit log.
func (m *Machine) noteBackup(*command.NoteBackup, *Result) {
	m.needs(VersionStatistics)
	m.emit(&Event{Subject: "journal", Action: "backed-up"})
	m.set([]byte{keyLastBackup}, binary.BigEndian.AppendUint64(nil, uint64(m.now)))
}

// LastBackup returns when any coordinator last sent a complete backup, or 0 if none is recorded.
func (m *Machine) LastBackup() (at Millis) {
	_, err := m.store.Get([]byte{keyLastBackup}, func(value []byte) {
		if len(value) == 8 {
			at = Millis(binary.BigEndian.Uint64(value))
		}
	})
	if err != nil {
		m.fail(err)
	}
	return at
}
