package journal

import (
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

func keptKeys(m *Machine) []Key {
	return slices.DeleteFunc(m.Keys(), func(k Key) bool { return !k.Kept })
}

func TestKeptKey_OutlivesRotationResealAndRestore(t *testing.T) {
	limits := DefaultLimits()
	limits.Keys = 3
	b := newBank(t, limits)
	b.must(Done, &command.PutKey{Id: 100, Sealed: []byte("older")})
	b.must(Done, &command.PutKey{Id: 101, Sealed: []byte("kept"), PerPartner: true})
	for id := uint32(102); id < 110; id++ {
		b.must(Done, &command.KeepKey{})
		b.must(Done, &command.PutKey{Id: id, Sealed: []byte("newer")})
	}
	b.must(Done, resealing(command.Secret_SECRET_ROOT_KEY, 101, "kept", "resealed"))
	b.m, b.store = restored(t, b.m, b.store, limits)
	b.must(Done, &command.BumpEpoch{Restored: true})
	keys, kept := b.m.Keys(), keptKeys(b.m)
	if len(kept) != 1 || string(kept[0].Sealed) != "resealed" || !kept[0].PerPartner || len(keys) != 3 || keys[1].ID != 108 {
		t.Errorf("the keys are %+v", keys)
	}
}

const fixtureKeptKey = "testdata/journal-v20-kept-key"

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithAKeptKey(t *testing.T) {
	if *record {
		recordOn(t, fixtureBlock, fixtureKeptKey, func(_ *bank, apply func(body any)) {
			for id := uint32(100); id < 103; id++ {
				apply(&command.PutKey{Id: id, Sealed: []byte("sealed")})
				apply(&command.KeepKey{})
			}
		})
	}
	m := replayed(t, fixtureKeptKey)
	if kept := keptKeys(m); len(kept) != 1 || kept[0].ID != 100 || m.Needs() != VersionArchive {
		t.Errorf("%+v are kept, and the journal needs version %d", kept, m.Needs())
	}
}
