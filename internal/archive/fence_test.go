package archive

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/cluster/replica"
)

// elected is a Leader.
type elected struct {
	*bank
	keys    []journal.Key
	epoch   uint16
	deposed bool // it has not noticed yet
	Takeover
}

func (e elected) Keys() []journal.Key       { return e.keys }
func (e elected) GrantedSinceRestore() bool { return false }
func (e elected) Epoch() uint16             { return e.epoch }

func (e elected) Barrier(timeout time.Duration) (uint64, error) {
	if e.deposed {
		return 0, replica.ErrNotLeader
	}
	return e.bank.Barrier(timeout)
}

// finds wants a proof with a text, or none if that is empty.
func (e elected) finds(t *testing.T, a *Archive, text string) {
	t.Helper()
	if a.watch == WatchFor {
		a.watch = time.Millisecond
	}
	err := a.CheckLeader(t.Context(), e, e.Takeover)
	if proof := errors.Is(err, ErrSuperseded); proof != (text != "") || proof && !strings.Contains(err.Error(), text) {
		t.Fatalf("the check says %v, want the proof %q", err, text)
	}
}

func (b *bank) writeTo(t *testing.T, a *Archive) *bank {
	c := b.start(t, a, true)
	c.parts(t, 1)
	c.stop()
	return b
}

func withOtherKey(a *Archive) *Archive {
	return must(Open(a.location, S3{}, must(kek.New(make([]byte, kek.Size)))))
}

func TestFence_ARestoreIsProvedBeforeItsFirstSnapshot(t *testing.T) {
	inBoth(t, func(t *testing.T, a *Archive) {
		old := newBank(t).writeTo(t, a)
		next := elected{bank: old.restored(t)}
		elected{bank: old}.finds(t, a, "")
		next.finds(t, a, "")
		elected{bank: old}.finds(t, a, "was restored at")
		wantError(t, a.CheckGeneration(t.Context(), GenerationName(old.LogPosition())), "was restored at")
		next.finds(t, a, "")
		elected{bank: old.restored(t)}.finds(t, a, "")
		next.finds(t, a, "was restored at")
	})
}

func TestFence_DrillsOfVersion030AndForgedRecordsProveNothing(t *testing.T) {
	t.Parallel()
	a := inDirectory(t)
	b := newBank(t).writeTo(t, a)
	drill := b.restored(t).writeTo(t, a)
	elected{bank: drill, epoch: journal.ReferenceRanges * journal.EpochsPerRange}.finds(t, a, "")
	elected{bank: drill}.finds(t, withOtherKey(a), "")
	if records := must(a.list(t.Context(), restoresName)); len(records) != 1 {
		t.Fatalf("the records are %v", records)
	}
	elected{bank: b}.finds(t, a, "")
}

func TestFence_EachKeyOfTheRestoredBankReadsTheProof(t *testing.T) {
	t.Parallel()
	file, place := filepath.Join(t.TempDir(), "kek"), t.TempDir()
	open := func() *Archive { return must(Open(place, S3{}, must(kek.Load(file)))) }
	must(0, kek.Generate(file))
	onlyOld := open()
	old := newBank(t).writeTo(t, onlyOld)
	must(kek.Add(file))
	elected{bank: old.restored(t)}.finds(t, open(), "")
	must(0, os.WriteFile(file, must(os.ReadFile(file))[2*kek.Size+1:], 0o600))
	elected{bank: old}.finds(t, onlyOld, "was restored at")
	elected{bank: old}.finds(t, open(), "was restored at")
}

func TestFence_RecordsKeepTheirNames(t *testing.T) {
	if got := inDirectory(t).recordNames(generation{1776160800000, 0xabc}); got[0] != "1776160800000-0000000000000abc-2d584089ae1a678e550e32c6fdc2f5b9" {
		t.Errorf("the name is %v, so the records in existing archives would prove nothing", got)
	}
}

func TestFence_OnlyAConfirmedLeaderLacksAuthenticEntries(t *testing.T) {
	t.Parallel()
	a, copied := inDirectory(t), filepath.Join(t.TempDir(), "copy")
	b := newBank(t).writeTo(t, a)
	b.Close()
	must(0, os.CopyFS(copied, os.DirFS(b.dir)))
	b = openBank(t, b.dir)
	b.commit(10)
	elected{bank: b.writeTo(t, a)}.finds(t, a, "")
	older := openBank(t, copied)
	elected{bank: older, deposed: true}.finds(t, a, "")
	elected{bank: older}.finds(t, withOtherKey(a), "")
	elected{bank: older}.finds(t, a, "an older copy")

	// Only a snapshot has the entries.
	onlySnapshot := inDirectory(t)
	b.writeTo(t, onlySnapshot)
	must(0, os.RemoveAll(files(onlySnapshot, logName)[0]))
	elected{bank: older}.finds(t, onlySnapshot, "an older copy")

	older.commit(30) // its log overtakes the archive's
	elected{bank: older}.finds(t, a, "an older copy")

	// The node's wait ends after the head, but before the log has been read.
	wait, end := context.WithTimeout(t.Context(), time.Hour)
	defer end()
	slow := must(Open(a.location, S3{}, testKey()))
	slow.store = slowLog{slow.store, end}
	wantError(t, slow.CheckLeader(wait, elected{bank: older}, Takeover{}), "an older copy")
}

// slowLog uses up a wait when the log is listed.
type slowLog struct {
	storage
	endWait func()
}

func (s slowLog) list(ctx context.Context, folder string, only listRange, progress func()) ([]object, error) {
	if filepath.Base(folder) == logName {
		s.endWait()
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return s.storage.list(ctx, folder, only, progress)
}

func TestFence_OnlyAnEarlierHistoryUnderTheSameKeyStopsAJournal(t *testing.T) {
	t.Parallel()
	a, other := inDirectory(t), newBank(t)
	before := other.LogPosition().Stamp - 1
	after := other.writeTo(t, a).Now() + 1
	b := newBank(t)
	elected{bank: b}.finds(t, a, "before this one was founded")
	elected{bank: b}.finds(t, withOtherKey(a), "")
	elected{bank: b, keys: []journal.Key{{ID: 1, Created: after}}}.finds(t, a, "before this one was founded")
	elected{bank: b, keys: []journal.Key{{ID: 1, Created: before}}}.finds(t, a, "")
	elected{bank: b, keys: []journal.Key{{ID: 200, Created: after}}}.finds(t, a, "")

	// The earlier history is copied into this journal's own archive, and restored there.
	own := inDirectory(t)
	b.writeTo(t, own)
	must(0, os.CopyFS(own.path(GenerationName(other.LogPosition())), os.DirFS(a.path(GenerationName(other.LogPosition())))))
	elected{bank: other.restored(t)}.finds(t, own, "")
	elected{bank: b}.finds(t, own, "")

	snapshot := files(a, "snapshots/*")[0]
	must(0, os.Rename(snapshot, filepath.Join(filepath.Dir(snapshot), "000000000001-1-1-"+a.key.Seals())))
	elected{bank: b}.finds(t, a, "")
}
