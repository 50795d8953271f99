package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

const fixtureArchive = "testdata/journal-v20-archive"

func TestJournalKeepsItsFirstID(t *testing.T) {
	b := newBankOfVersion(t, DefaultLimits(), VersionArchive)
	b.must(BadCommand, &command.NoteArchive{Location: 1})
	b.must(BadCommand, &command.NoteArchive{JournalId: 1})
	b.must(Done, &command.NoteArchive{JournalId: 7, Location: 1})
	b.must(Done, &command.NoteArchive{JournalId: 8, Location: 2})
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	if got := b.m.ArchiveNote(); got != (ArchiveNote{Journal: 7, Location: 2}) || b.m.Needs() != VersionArchive {
		t.Errorf("the note is %+v, and the journal needs version %d", got, b.m.Needs())
	}
}

func TestRecordedArchiveNoteReplays(t *testing.T) {
	if *record {
		recordOn(t, fixtureBlock, fixtureArchive, func(_ *bank, apply func(body any)) {
			apply(&command.NoteArchive{JournalId: 7, Location: 1})
			apply(&command.NoteArchive{JournalId: 8, Location: 2})
		})
	}
	if got := replayed(t, fixtureArchive).ArchiveNote(); got != (ArchiveNote{Journal: 7, Location: 2}) {
		t.Errorf("the note is %+v", got)
	}
}
