package journal

import (
	"encoding/binary"

	"netbank/cluster/journal/command"
)

// ArchiveNote is what the journal knows of its archive. It is zero until a leader has opened one.
type ArchiveNote struct {
	// Journal is a random id, which restores keep. It tells this journal from a new one with the same configuration.
	Journal uint64
	// Location is a digest of where the archive is. If that place is found empty, its storage is not mounted.
	Location uint64
}

func (m *Machine) noteArchive(c *command.NoteArchive, out *Result) {
	if c.GetJournalId() == 0 || c.GetLocation() == 0 {
		out.Verdict = BadCommand
		return
	}
	id := m.ArchiveNote().Journal
	if id == 0 {
		id = c.JournalId
	}
	m.needs(VersionArchive)
	m.set([]byte{keyArchive}, binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, id), c.Location))
}

// ArchiveNote returns what the journal knows of its archive.
func (m *Machine) ArchiveNote() (note ArchiveNote) {
	_, err := m.store.Get([]byte{keyArchive}, func(value []byte) {
		if len(value) == 16 {
			note = ArchiveNote{binary.BigEndian.Uint64(value), binary.BigEndian.Uint64(value[8:])}
		}
	})
	if err != nil {
		m.fail(err)
	}
	return note
}
