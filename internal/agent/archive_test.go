package agent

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
