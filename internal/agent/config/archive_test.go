package config

import (
	"strings"
	"testing"
	"time"
)

func TestArchiveFlagsAreChecked(t *testing.T) {
	f := func(location string, keep time.Duration, want string) {
		t.Helper()
		c := Config{DataDir: "/var/lib/netbank/journal"}
		c.ArchiveFlags = ArchiveFlags{Archive: location, ArchiveSnapshotEvery: time.Hour, ArchiveKeep: keep, ArchiveEventsKeep: time.Hour}
		if err := c.checkArchive(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", location, err, want)
		}
	}
	f("", 0, "")
	f("/not/mounted/yet", time.Hour, "")
	f("/var/lib/netbank/journal-archive", time.Hour, "")
	f("/var/lib/netbank/journal/archive/", time.Hour, "it is in --data-dir")
	f("/mnt/archive", 0, "--archive-keep is 0s")
	f("nfs://filer/archive", time.Hour, "must be a directory")
}

func TestSnapshotChangeIsAPercentageAndLengthensRetention(t *testing.T) {
	var c Config
	c.ArchiveFlags = ArchiveFlags{Archive: "/mnt/archive", ArchiveSnapshotEvery: time.Hour, ArchiveKeep: 72 * time.Hour, ArchiveEventsKeep: time.Hour}
	for change, want := range map[int]time.Duration{0: time.Hour, 10: 72 * time.Hour} {
		if c.ArchiveSnapshotChange = change; c.SnapshotIntervalMax() != want {
			t.Errorf("at %d%%, snapshots are up to %v apart, want %v", change, c.SnapshotIntervalMax(), want)
		}
	}
	c.ArchiveSnapshotChange = 101
	if err := c.checkArchive(); err == nil || !strings.Contains(err.Error(), "is 101") {
		t.Errorf("the error is %v", err)
	}
}
