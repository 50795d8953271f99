package replica

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// smallDisk returns an empty file system of a size such as 160m, or skips the test.
func smallDisk(t *testing.T, size string) string {
	t.Helper()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Skipf("this test mounts a small file system, which only root may do: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	return dir
}

func TestStartOnAFullDiskIsRefusedWithARemedyAndChangesNothing(t *testing.T) {
	cfg, _ := testConfig(t, t.TempDir())
	want := snapshotted(t, cfg, 2)
	work := filepath.Join(cfg.Dir, stateName, "1")
	var full testHooks
	full.wrap = func(l diskLog) diskLog {
		if err := os.Mkdir(work, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := syscall.Mount("tmpfs", work, "tmpfs", 0, "size=4k"); err != nil {
			t.Skipf("this test mounts a small file system, which only root may do: %v", err)
		}
		return l
	}
	r, err := open(cfg, full)
	if err == nil {
		r.Close()
	}
	if err := syscall.Unmount(work, syscall.MNT_DETACH); err != nil {
		t.Fatal(err)
	}
	wantError(t, err, ErrUnwritable, cfg.Dir, "free space")
	wantError(t, err, syscall.ENOSPC)
	if digest(t, start(t, cfg)) != want {
		t.Error("the state is different afterwards")
	}
}

func TestStatsWarnBeforeTheDiskIsFull(t *testing.T) {
	f := func(size string, low bool) {
		t.Helper()
		dir := smallDisk(t, size)
		cfg, _ := testConfig(t, filepath.Join(dir, "data"))
		r := start(t, cfg)
		await(t, "a measurement", func() bool { return r.Stats().DiskLow > 0 })
		if s := r.Stats(); s.DiskFree <= 0 || (s.DiskFree < s.DiskLow) != low || s.DiskNearlyFull() || s.DiskWarn < s.DiskFree/10 || s.DiskWarn > s.DiskFree/8 {
			t.Errorf("%d MB are free of %s, and %d are little", s.DiskFree>>20, size, s.DiskLow>>20)
		}
	}
	f("1g", true)
	f("2g", false)
}

// The backup is refused, and the node continues to serve. It once ended itself in this case.
func TestBackupThatCouldFillTheDiskIsRefused(t *testing.T) {
	dir := smallDisk(t, "160m")
	cfg, _ := testConfig(t, filepath.Join(dir, "data"))
	r := start(t, cfg)
	propose(t, r, partner())
	filler := filepath.Join(dir, "filler")
	f, err := os.Create(filler)
	if err != nil {
		t.Fatal(err)
	}
	for block := make([]byte, 1<<20); err == nil; {
		_, err = f.Write(block)
	}
	f.Close()
	_, err = r.Backup("test", "")
	wantError(t, err, ErrBackupRoom, "MB are free under "+cfg.Dir, "another coordinator")
	propose(t, r, customer(1))
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	b, err := r.Backup("test", "")
	if err != nil {
		t.Fatal(err)
	}
	b.Close()
}

func TestStatsWarnBeforeInodesRunOut(t *testing.T) {
	f := func(inodes string, files int, want bool) {
		t.Helper()
		dir := smallDisk(t, "2g,nr_inodes="+inodes)
		for range files {
			if _, err := os.MkdirTemp(dir, ""); err != nil {
				t.Fatal(err)
			}
		}
		cfg, _ := testConfig(t, filepath.Join(dir, "data"))
		r := start(t, cfg)
		r.measureDisk()
		if s := r.Stats(); (s.InodesFree < s.InodesWarn) != want {
			t.Errorf("%d of %s inodes are free, and %d are few", s.InodesFree, inodes, s.InodesWarn)
		}
	}
	f("1000", 900, true)
	f("1000", 800, false)
	f("0", 900, false) // no limit
}
