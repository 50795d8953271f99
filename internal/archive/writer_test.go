package archive

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
)

func TestNewLeaderGoesOnWithoutGapOrSnapshot(t *testing.T) {
	inBoth(t, func(t *testing.T, a *Archive) {
		b := newBank(t)
		first, second := b.start(t, a, true), b.start(t, a, false)
		first.parts(t, 2)
		second.leads.Store(true) // before the first has noticed
		b.commit(30)
		first.leads.Store(false)
		second.parts(t, 1)
		second.leads.Store(false)
		b.commit(5)
		first.leads.Store(true)
		first.caughtUp(t)
		b.commit(3)
		first.stop() // which writes them
		b.holds(t, a, "")
		if r := must(a.Inspect(t.Context(), "", true)).Generations[0]; r.Snapshots != 1 || r.Problems != nil || r.Verified < 5 {
			t.Errorf("%+v", r)
		}
	})
}

func TestFullOrHangingArchiveCatchesUp(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	store := &faulty{storage: a.store}
	a.store, a.timeout = store, time.Second
	c := b.start(t, a, true)
	c.parts(t, 1)
	for text, fault := range map[string]func() error{
		"no space left":    func() error { return syscall.ENOSPC },
		"has not answered": func() error { <-t.Context().Done(); return syscall.EIO },
	} {
		store.fault.Store(&fault)
		b.commit(5)
		c.fails(t, text)
		b.pass(time.Minute)
		if s := c.writer.Status(); s.Lag < time.Minute {
			t.Errorf("%s: the lag is %v", text, s.Lag)
		}
		store.fault.Store(nil)
		c.caughtUp(t)
		b.holds(t, a, "")
	}
	// The log is compacted meanwhile.
	store.fault.Store(new(func() error { return syscall.ENOSPC }))
	b.commit(5)
	c.fails(t, "no space left")
	b.compacted.Store(b.LogPosition().Applied)
	// A write under way has read its entries before that, and would close the gap if the storage came back now.
	eventually(t, "the writer meets the compaction", func() (met bool) {
		c.writer.locked(func() { met = c.writer.needs != 0 })
		return met
	})
	store.fault.Store(nil)
	c.parts(t, 1)
	b.holds(t, a, "")
	if base, _, _ := replay(a, "", time.Time{}); base < b.compacted.Load() {
		t.Errorf("the snapshot has entry %d, the log begins after %d", base, b.compacted.Load())
	}
}

func TestLostPartIsReplacedByASnapshot(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	first := b.start(t, a, true)
	first.parts(t, 3)
	first.stop()
	log := files(a, "log/*/*")
	os.Remove(log[len(log)-2])
	b.start(t, a, true)
	eventually(t, "a second snapshot", func() bool { return len(files(a, "snapshots/*")) == 2 })
	b.holds(t, a, "")
	if r := must(a.Inspect(t.Context(), "", true)).Generations[0]; len(r.Problems) != 1 {
		t.Errorf("verify does not name the gap: %+v", r)
	}
}

func TestNewEmptyJournalIsRefused(t *testing.T) {
	inBoth(t, func(t *testing.T, a *Archive) {
		b := newBank(t)
		real := b.start(t, a, true)
		real.parts(t, 1)
		real.stop()
		empty := newBank(t)
		empty.pass(1000 * time.Hour)
		empty.start(t, a, true).fails(t, "belongs to another journal")
		if all := must(a.generations(t.Context())); len(all) != 1 {
			t.Errorf("the generations are %v", all)
		}
		b.holds(t, a, "")
	})
}

// mount puts other storage in the place of an archive's, in one step.
func mount(t *testing.T, at *Archive, storage string) {
	t.Helper()
	if err := errors.Join(os.Symlink(storage, at.location+".new"), os.Rename(at.location+".new", at.location)); err != nil {
		t.Fatal(err)
	}
}

func duringEachWrite(t *testing.T, test func(t *testing.T, folder string)) {
	t.Parallel()
	for _, folder := range []string{logName, headsName, eventsName} {
		t.Run(folder, func(t *testing.T) { test(t, folder) })
	}
}

func TestArchiveMountedUnderAnEmptyBankIsLeftAlone(t *testing.T) {
	duringEachWrite(t, mountUnderEmptyBank)
}

func mountUnderEmptyBank(t *testing.T, folder string) {
	a, b := inDirectory(t), newBank(t)
	real := b.start(t, a, true)
	real.parts(t, 1)
	real.stop()
	point := inDirectory(t)
	store := withFaults(point)
	mount(t, point, t.TempDir())
	empty := newBank(t).start(t, point, true)
	empty.parts(t, 1)
	store.duringWrite(t, empty.bank, folder, func() { mount(t, point, a.location) })
	empty.commit(3)
	empty.fails(t, "belongs to another journal")
	eventually(t, "the status promises nothing", func() bool { return empty.writer.Status().Reaches.IsZero() })
	g := empty.writer.Status().Generation
	wantError(t, point.putPart(t.Context(), point.newPart(g+"/"+eventsName, 1, 1, 1), nil), "belongs to another journal")
	empty.stop()
	if written := must(filepath.Glob(a.path(g + "/*/*"))); len(written) > 3 { // a head and two parts were under way
		t.Errorf("the empty bank has written %v", written)
	}
	b.start(t, a, true).parts(t, 1)
	b.holds(t, a, "")
}

func TestOlderCopyOfTheArchiveIsNoticedAtOnce(t *testing.T) { duringEachWrite(t, mountOlderCopy) }

func mountOlderCopy(t *testing.T, folder string) {
	a, b, older := inDirectory(t), newBank(t), t.TempDir()
	store := withFaults(a)
	mount(t, a, t.TempDir())
	c := b.start(t, a, true)
	c.parts(t, 1)
	c.stop()
	if err := os.CopyFS(older, os.DirFS(a.location)); err != nil {
		t.Fatal(err)
	}
	c = b.start(t, a, true)
	c.parts(t, 2)
	c.eventParts(t, a, 2)
	store.duringWrite(t, b, folder, func() { mount(t, a, older) })
	c.parts(t, 1)
	eventually(t, "all events", func() bool {
		got, err := archivedEvents(a, journal.Cursor{})
		return err == nil && got == b.feedFrom(1)
	})
	eventually(t, "it is whole", func() bool { _, _, err := replay(a, "", time.Time{}); return err == nil })
	b.holds(t, a, "")
}

func TestStrayGenerationStopsNobodyButItself(t *testing.T) {
	for _, snapshot := range []bool{false, true} {
		a, b, elsewhere, other := inDirectory(t), newBank(t), inDirectory(t), newBank(t)
		for archive, bank := range map[*Archive]*bank{a: b, elsewhere: other} {
			c := bank.start(t, archive, true)
			c.parts(t, 1)
			c.stop()
		}
		if !snapshot {
			os.Remove(files(elsewhere, "snapshots/*")[0])
		}
		stray := filepath.Dir(files(elsewhere, headsName)[0])
		if err := os.CopyFS(a.path(filepath.Base(stray)), os.DirFS(stray)); err != nil {
			t.Fatal(err)
		}
		b.pass(time.Second)
		c := b.start(t, a, true)
		c.parts(t, 1)
		if !snapshot {
			other.start(t, a, true).fails(t, "belongs to another journal")
			b.holds(t, a, "")
		}
	}
}

func TestRunningClusterIsSeenFromEveryGeneration(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	old := b.start(t, a, true)
	old.parts(t, 1)
	next, gap := b.restored(t), b.LogPosition().Stamp
	old.parts(t, 1)
	old.stop()
	c := next.start(t, a, true)
	c.parts(t, 1)
	p := must(a.Plan(t.Context(), "0", time.Time{}))
	eventually(t, "it is seen", func() bool { return must(p.Running(t.Context(), 100*time.Millisecond)) == c.writer.Status().Generation })
	c.stop()
	time.Sleep(100 * time.Millisecond) // a call that was under way
	if name := must(p.Running(t.Context(), 100*time.Millisecond)); name != "" {
		t.Errorf("%s is said to be running", name)
	}
	newest := must(a.Plan(t.Context(), c.writer.Status().Generation, time.Time{}))
	if got := must(newest.LeftBehind(t.Context(), gap)); !slices.Equal(got, []string{p.Generation}) {
		t.Errorf("what the restore has left out is said to be in %v", got)
	}
	if got := must(newest.LeftBehind(t.Context(), b.LogPosition().Stamp)); got != nil {
		t.Errorf("after its last entry, %v is said to have more", got)
	}
}

func TestOlderCopyOfTheDisksIsRefused(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	c := b.start(t, a, true)
	c.parts(t, 1)
	c.stop()
	b.Close()
	copied := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(copied, os.DirFS(b.dir)); err != nil {
		t.Fatal(err)
	}
	b = openBank(t, b.dir)
	c = b.start(t, a, true)
	c.parts(t, 2)
	c.stop()
	older := openBank(t, copied)
	c = older.start(t, a, true)
	c.fails(t, "an older copy")
	c.stop()
	older.commit(20) // its log gets as long
	older.start(t, a, true).fails(t, "an older copy")
	b.holds(t, a, "")
}

func TestUnmountedDirectoryIsNotANewArchive(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	c := b.start(t, a, true)
	c.parts(t, 1)
	if !c.writer.Status().SharesDisk {
		t.Error("the status does not say that the archive is on the node's disk")
	}
	os.Rename(a.location, a.location+".away")
	os.Mkdir(a.location, 0o700)
	b.commit(1)
	c.fails(t, "mount the archive's storage")
	c.stop()
	c = b.start(t, a, true)
	c.fails(t, "mount the archive's storage")
	if left := must(os.ReadDir(a.location)); len(left) > 0 {
		t.Fatalf("the mount point has %v", left)
	}
	os.WriteFile(a.path(markName), nil, 0o600) // it was emptied on purpose
	c.parts(t, 1)
	b.holds(t, a, "")
}

func TestFollowerSaysThatItDoesNotSeeTheArchive(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	leader := b.start(t, a, true)
	leader.caughtUp(t)
	shares, own := b.start(t, a, false), b.start(t, inDirectory(t), false)
	own.fails(t, "it sees nothing in")
	eventually(t, "the follower sees it", func() bool { s := shares.writer.Status(); return s.Err == nil && !s.Reaches.IsZero() })
	leader.stop()
	b.pass(2 * SeenAgeMax)
	shares.fails(t, "the newest that it sees")
}

func TestIdleBankWritesNoPartsAndReachesThePresent(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	c := b.start(t, a, true)
	c.parts(t, 1)
	last := func() uint64 { return must(a.lastPart(t.Context(), c.writer.generation.file(logName))).last }
	before := last()
	b.pass(time.Hour)
	now := b.Now().Time()
	eventually(t, "the head follows", func() bool { return !must(a.Plan(t.Context(), "", time.Time{})).Reaches.Before(now) })
	if after := last(); after != before {
		t.Errorf("the parts ended at entry %d, and now at %d", before, after)
	}
}

// age lets a day pass, with the snapshot that is then due.
func (c *coordinator) age(t *testing.T, a *Archive) {
	t.Helper()
	c.pass(24 * time.Hour)
	c.commit(1)
	at := c.LogPosition()
	eventually(t, "a snapshot", func() bool {
		all := must(a.snapshots(t.Context(), generationAt(at)))
		return all[len(all)-1].to+millis(time.Hour) > c.Now()
	})
	c.parts(t, 1)
}

func TestRestoredBankBeginsAGeneration(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	old := b.start(t, a, true)
	old.parts(t, 1)
	old.age(t, a)
	old.stop()
	before := b.Now().Time()
	next := b.restored(t)
	c := next.start(t, a, true, func(c *Config) { c.Keep = time.Hour })
	c.parts(t, 1)
	next.holds(t, a, "")
	if p := must(a.Plan(t.Context(), "", before)); p.Generation != old.writer.Status().Generation {
		t.Errorf("a moment before the restore is taken from generation %s", p.Generation)
	}
	c.age(t, a)
	eventually(t, "the old generation is pruned", func() bool { return len(must(a.snapshots(t.Context(), old.writer.generation))) == 1 })
	b.holds(t, a, "0")
}

func TestDrillBesideProductionNeedsAChoice(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	production := b.start(t, a, true)
	production.parts(t, 1)
	production.age(t, a)
	drill := b.restored(t).start(t, a, true, func(c *Config) { c.Keep = time.Millisecond })
	drill.parts(t, 1)
	drill.stop()
	b.pass(time.Minute) // production is idle
	production.caughtUp(t)
	eventually(t, "production's head", func() bool { _, _, err := replay(a, "", time.Time{}); return err != nil })
	_, _, err := replay(a, "", time.Time{})
	wantError(t, err, "--generation", production.writer.Status().Generation, drill.writer.Status().Generation)
	b.holds(t, a, production.writer.Status().Generation)
	drill.holds(t, a, drill.writer.Status().Generation)
	if r := must(a.Inspect(t.Context(), "", false)); r.Chosen != "" || r.Generations[0].Snapshots != 2 {
		t.Errorf("%+v", r)
	}
}

func TestOldKeyIsNeededUntilItsPartsArePruned(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "kek")
	if err := kek.Generate(file); err != nil {
		t.Fatal(err)
	}
	newID := must(kek.Add(file))
	key := must(kek.Load(file))
	oldID := key.Seals()
	a, b := must(Open(t.TempDir(), S3{}, key)), newBank(t)
	c := b.start(t, a, true, func(c *Config) { c.Keep, c.KeepEvents = time.Hour, time.Hour })
	c.parts(t, 1)
	if node, place := c.writer.Status().Keys, must(a.Inspect(t.Context(), "", false)).Generations[0].Keys; len(node) != 2 || len(place) != 2 {
		t.Errorf("the log may have a secret under the next key, but the keys are %v and %v", node, place)
	}
	key.Follow("root", key.SealNewest("root", nil))
	c.parts(t, 1)
	if keys := c.writer.Status().Keys; len(keys) != 2 {
		t.Errorf("the keys are %v", keys)
	}
	b.holds(t, a, "")
	os.WriteFile(file, must(os.ReadFile(file))[2*kek.Size+1:], 0o600)
	onlyNew := must(Open(a.location, S3{}, must(kek.Load(file))))
	_, _, err := replay(onlyNew, "", time.Time{})
	wantError(t, err, oldID, "not in the key file")
	c.age(t, a)
	c.age(t, a)
	eventually(t, "the old key is free", func() bool { return slices.Equal(c.writer.Status().Keys, []string{newID}) })
	b.holds(t, onlyNew, "")
}

func TestEndedGenerationThatNeedsAnOldKeyIsNamed(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	old := b.start(t, a, true)
	old.parts(t, 1)
	old.stop()
	c := b.restored(t).start(t, must(Open(a.location, S3{}, must(kek.New(make([]byte, kek.Size))))), true)
	c.caughtUp(t)
	if got := c.writer.Status().Ended; !slices.Equal(got, []string{a.path(old.writer.Status().Generation)}) {
		t.Errorf("the folders to delete are %v", got)
	}
}
