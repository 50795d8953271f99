package replica

import (
	"errors"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

// snapshotted returns the state of a replica that has taken count snapshots and has entries after them, and was closed.
func snapshotted(t *testing.T, cfg Config, count int) [64]byte {
	t.Helper()
	r := start(t, cfg)
	rng := rand.New(rand.NewPCG(7, 7))
	var n uint64
	propose(t, r, partner())
	for range count {
		steps(t, r, rng, &n, 3)
		if err := r.raft.ReloadConfig(withoutTrailingLogs(r)); err != nil {
			t.Fatal(err)
		}
		if err := r.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	steps(t, r, rng, &n, 3)
	sum := digest(t, r)
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	return sum
}

// finished lists the finished snapshots, newest first.
func finished(t *testing.T, dir string) []string {
	t.Helper()
	s, unreadable, err := openSnapshots(filepath.Join(dir, snapshotsName), testLogger())
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, m := range append(s.kept, unreadable...) {
		names = append(names, filepath.Join(dir, snapshotsName, m.Meta.ID))
	}
	return names
}

// spoil changes one byte in the middle of a file.
func spoil(t *testing.T, path string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	text[len(text)/2] ^= 1
	// Replace the file instead of changing it: tables are linked into other directories, but a disk damages only one
	// copy.
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// tableOf returns the path of one table of a snapshot.
func tableOf(t *testing.T, snapshot string) string {
	t.Helper()
	tables, err := filepath.Glob(filepath.Join(snapshot, pebbleName, "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatal("no table in", snapshot, err)
	}
	return tables[len(tables)-1]
}

// The log continues the newest snapshot, and may begin after the previous one. Starting from the previous one would
// lose the entries between them.
func TestOnlyTheNewestSnapshotIsLoadedAtTheStart(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	want := snapshotted(t, cfg, 2)
	var blocked testHooks
	blocked.wrap = func(l diskLog) diskLog { // before the snapshot is restored
		if err := os.WriteFile(filepath.Join(cfg.Dir, stateName, "1"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		return l
	}
	r, err := open(cfg, blocked)
	if err == nil {
		r.Close()
		t.Fatal("the node started from an older snapshot")
	}
	wantError(t, err, syscall.ENOTDIR, "newest snapshot", "check the disk")
	if digest(t, start(t, cfg)) != want {
		t.Error("the state is different afterwards")
	}
}

// A node with the old version that comes back after an upgrade must not be started again and again, as after a failure of
// its disk.
func TestSnapshotOfANewerVersionIsToldFromADamagedOne(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	snapshotted(t, cfg, 1)
	s, _, err := openSnapshots(filepath.Join(cfg.Dir, snapshotsName), testLogger())
	if err != nil {
		t.Fatal(err)
	}
	m := s.kept[0]
	at := filepath.Join(cfg.Dir, snapshotsName, m.Meta.ID)
	live, err := os.ReadFile(filepath.Join(at, liveName))
	if err != nil {
		t.Fatal(err)
	}
	live[len("NBJRNL")] = 99 // the version of the journal's snapshots
	for i, f := range m.Files {
		if f.Name == liveName {
			m.Files[i].CRC = crc32.Update(crc32.Checksum(f.frameHead(), castagnoli), castagnoli, live)
		}
	}
	list, err := m.encode()
	if err = errors.Join(err, os.WriteFile(filepath.Join(at, liveName), live, 0o600), os.WriteFile(filepath.Join(at, manifestName), list, 0o600)); err != nil {
		t.Fatal(err)
	}
	r, err := Open(cfg)
	if err == nil {
		r.Close()
		t.Fatal("the node started")
	}
	wantError(t, err, ErrNewer, "run that version or a later one")
	if containsText(err.Error(), "check the disk") {
		t.Errorf("%q blames the disk", err)
	}
}

func TestTheNewestTwoSnapshotsAreKeptAndTheLogReachesTheOlder(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	snapshotted(t, cfg, 4)
	if names := finished(t, cfg.Dir); len(names) != SnapshotsKept {
		t.Fatalf("%d snapshots were kept: %v", len(names), names)
	}
	s, _, err := openSnapshots(filepath.Join(cfg.Dir, snapshotsName), testLogger())
	if err != nil {
		t.Fatal(err)
	}
	log := openTestLog(t, cfg.Dir)
	defer log.Close()
	first, err := log.FirstIndex()
	if err != nil {
		t.Fatal(err)
	}
	if older := s.kept[1].Meta.Index; first != older+1 || first == 1 {
		t.Fatalf("the older snapshot ends at entry %d, the log begins at %d", older, first)
	}
	entries, err := os.ReadDir(filepath.Join(cfg.Dir, snapshotsName))
	if err != nil || len(entries) != SnapshotsKept {
		t.Fatalf("unfinished files were left: %v, %v", entries, err)
	}
}

// A busy node replaces its snapshots every minute or so, and sending a large one takes longer. The files were removed
// in the middle, and the other node got one half of a snapshot after the other.
func TestSnapshotIsSentWholeAlthoughNewerOnesReplaceIt(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	r := start(t, cfg)
	next := func(n uint64) {
		t.Helper()
		propose(t, r, customer(n))
		if err := r.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	next(1)
	meta, stream, err := r.snapshots.Open(r.snapshots.kept[0].Meta.ID)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.CopyN(io.Discard, stream, 100); err != nil {
		t.Fatal(err)
	}
	for n := range uint64(SnapshotsKept + 1) {
		next(n + 2)
	}
	if n, err := io.Copy(io.Discard, stream); err != nil || n+100 != meta.Size {
		t.Errorf("%d of %d bytes could be read: %v", n+100, meta.Size, err)
	}
	if err := errors.Join(stream.Close(), stream.Close()); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(filepath.Join(cfg.Dir, snapshotsName)); err != nil || len(left) != SnapshotsKept {
		t.Errorf("%d snapshots are left, want %d: %v", len(left), SnapshotsKept, err)
	}
}

func TestDamagedNewestSnapshotIsSetAsideAndTheNodeStarts(t *testing.T) {
	t.Parallel()
	f := func(what string, count int, damage func(snapshot string)) {
		t.Helper()
		cfg, log := testConfig(t, t.TempDir())
		want := snapshotted(t, cfg, count)
		newest := finished(t, cfg.Dir)[0]
		damage(newest)
		r := start(t, cfg)
		if digest(t, r) != want {
			t.Errorf("%s: the state is different", what)
		}
		if !contains(log, "level=ERROR") || !contains(log, filepath.Base(newest)) {
			t.Errorf("%s: no error about %s in the log:\n%s", what, filepath.Base(newest), log)
		}
		if aside, _ := filepath.Glob(filepath.Join(cfg.Dir, snapshotsName, damagedPrefix+"*")); len(aside) != 1 {
			t.Errorf("%s: want one snapshot set aside, found %v", what, aside)
		}
		propose(t, r, customer(1_000_000))
		if err := r.Snapshot(); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
	f("a table", 3, func(s string) { spoil(t, tableOf(t, s)) })
	f("the live set", 3, func(s string) { spoil(t, filepath.Join(s, liveName)) })
	f("the manifest", 3, func(s string) { spoil(t, filepath.Join(s, manifestName)) })
	f("a missing table", 3, func(s string) { os.Remove(tableOf(t, s)) })
	f("a missing manifest", 3, func(s string) { os.Remove(filepath.Join(s, manifestName)) })
	f("an extra file", 3, func(s string) {
		if err := os.WriteFile(filepath.Join(s, pebbleName, "000999.sst"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	})
	f("the only one", 1, func(s string) { spoil(t, filepath.Join(s, liveName)) })
}

func TestGapBetweenSnapshotAndLogIsRefused(t *testing.T) {
	t.Parallel()
	f := func(what string, damage func(dir string)) {
		t.Helper()
		cfg, _ := testConfig(t, t.TempDir())
		snapshotted(t, cfg, 3)
		damage(cfg.Dir)
		before := tree(t, cfg.Dir)
		r, err := Open(cfg)
		if err == nil {
			r.Close()
		}
		if !errors.Is(err, ErrDamaged) || !containsText(err.Error(), "restore") {
			t.Errorf("%s: %v, want %v and a remedy", what, err, ErrDamaged)
		}
		if after := tree(t, cfg.Dir); after != before {
			t.Errorf("%s: the directory was changed:\n%s\nwas\n%s", what, after, before)
		}
	}
	f("both snapshots damaged", func(dir string) {
		for _, s := range finished(t, dir) {
			spoil(t, filepath.Join(s, liveName))
		}
	})
	f("all snapshots missing", func(dir string) {
		for _, s := range finished(t, dir) {
			if err := os.RemoveAll(s); err != nil {
				t.Fatal(err)
			}
		}
	})
	f("the newest damaged, and the log ends before it", func(dir string) {
		spoil(t, filepath.Join(finished(t, dir)[0], liveName))
		log := openTestLog(t, dir)
		first, _ := log.FirstIndex()
		last, _ := log.LastIndex()
		if err := log.DeleteRange(first+1, last); err != nil {
			t.Fatal(err)
		}
		log.Close()
	})
}

// tree lists the snapshots with their sizes.
func tree(t *testing.T, dir string) (list string) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join(dir, snapshotsName), func(path string, entry os.DirEntry, err error) error {
		list += path + "\n"
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func TestStatsTellThatNoSnapshotCanBeTaken(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	r := start(t, cfg)
	propose(t, r, partner())
	dir := filepath.Join(cfg.Dir, snapshotsName)
	if err := errors.Join(os.Rename(dir, dir+"-away"), os.WriteFile(dir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := r.Snapshot(); err == nil || r.Stats().SnapshotError == nil {
		t.Errorf("%v; %v", err, r.Stats().SnapshotError)
	}
	if err := errors.Join(os.Remove(dir), os.Rename(dir+"-away", dir)); err != nil {
		t.Fatal(err)
	}
	if err := r.Snapshot(); err != nil || r.Stats().SnapshotError != nil {
		t.Errorf("%v; %v", err, r.Stats().SnapshotError)
	}
}

func TestSnapshotsAreTakenAfterAGivenSizeOfLog(t *testing.T) {
	t.Parallel()
	cfg, _ := testConfig(t, t.TempDir())
	cfg.SnapshotBytes = 1 << 20
	r := start(t, cfg)
	var written int64
	var n uint64
	for r.Stats().Snapshots == 0 {
		if written > 8<<20 {
			t.Fatalf("no snapshot after %d bytes of log", written)
		}
		var batch []byte
		for len(batch) < EntryBytesMax-4096 {
			n++
			batch = append(batch, encodeMore(t, customer(n))...)
		}
		batch = append(encode(t), batch...)
		if _, err := r.Propose(batch).Wait(); err != nil {
			t.Fatal(err)
		}
		written += int64(len(batch))
	}
	if written < cfg.SnapshotBytes {
		t.Fatalf("a snapshot after %d bytes, the limit is %d", written, cfg.SnapshotBytes)
	}
	if err := r.Snapshot(); err != nil {
		t.Fatal(err)
	}
	if left := r.Stats().LogBytes; left >= cfg.SnapshotBytes {
		t.Fatalf("%d bytes still count after the snapshot", left)
	}
}

func TestSnapshotsCopyNoMoreThanIsWrittenToTheLog(t *testing.T) {
	r := &Replica{cfg: Config{SnapshotBytes: 1 << 20}, due: make(chan struct{}, 1), snapshots: new(snapshots)}
	f := func(copied, written int64, want int) {
		t.Helper()
		r.snapshots.kept = []manifest{{Files: []file{{Name: liveName, Size: copied}}}}
		r.grown(written)
		if len(r.due) != want {
			t.Errorf("with %d bytes copied by the last snapshot and %d in the log since, %d snapshots are due, want %d", copied, written, len(r.due), want)
		}
	}
	f(300<<20, 300<<20-1, 0)
	f(100, 1<<20-1, 0)
	f(300<<20, 300<<20, 1)
	<-r.due
	f(100, 1<<20, 1)
}

func TestFailedSnapshotKeepsTheOlderOnes(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	r := start(t, cfg)
	propose(t, r, partner(), customer(1))
	if err := r.Snapshot(); err != nil {
		t.Fatal(err)
	}
	kept := r.Stats().SnapshotIndex
	propose(t, r, customer(2))
	want := digest(t, r)
	// A stream that ends early, as when the other node dies.
	s, err := r.snapshots.Create(raft.SnapshotVersionMax, 1000, 9, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Write(streamOf(t, sample)[:50]); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); !errors.Is(err, errStream) {
		t.Fatalf("%v, want %v", err, errStream)
	}
	// A stream that Raft cancels.
	s, err = r.snapshots.Create(raft.SnapshotVersionMax, 1001, 9, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Write(streamOf(t, sample)); err != nil {
		t.Fatal(err)
	}
	if err := s.Cancel(); err != nil {
		t.Fatal(err)
	}
	if got := r.Stats().SnapshotIndex; got != kept {
		t.Fatalf("the newest snapshot ends at %d, not %d", got, kept)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	r = start(t, cfg)
	if digest(t, r) != want {
		t.Fatal("the state is different")
	}
}
