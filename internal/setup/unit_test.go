package setup

import (
	"bytes"
	"io"
	"maps"
	"strings"
	"testing"
)

func TestAUnitNamesADirectoryAboveTheArchive_ButNoSystemDirectory(t *testing.T) {
	f := func(archive, want string, warns bool) {
		t.Helper()
		if got := writableFor(archive); got != want || (mountWarning(archive) != "") != warns {
			t.Errorf("%s: %s is writable, want %s; the warning is %q", archive, got, want, mountWarning(archive))
		}
	}
	f("/mnt/netbank-archive/", "/mnt", false)
	f("/srv/nas/netbank/archive", "/srv", false)
	f("/mnt", "/mnt", true)
	f("/data/archive", "/data", true)
	f("/archive/", "/archive", true)
	f("/var/archive", "/var/archive", true)
	f("/var/lib/archive", "/var/lib/archive", true)
	f("/usr/local/archive", "/usr/local/archive", true)
	newBankFolder(t, threeHosts+" --archive=/archive").has("printed", "Warning: systemd opens /archive")
}

func TestUpgradeRenewsTheUnit_AndKeepsWhatWasAddedToIt(t *testing.T) {
	b := newBankFolder(t, threeHosts)
	const name = "nodes/10.0.0.2/netbank-coordinator.service"
	want := string(b.files[name]) + "# Ours.\nMemoryMax=8G\n"
	b.save(name, strings.Replace(want, "Type=notify", "Type=exec", 1))
	b.save("nodes/10.0.0.2/install.sh", "an earlier release's")
	b.run("--upgrade")
	b.has(name, want)
	b.has("nodes/10.0.0.2/install.sh", "config check")
}

func TestUpgradeRefusesAUnitWithoutADropIn(t *testing.T) {
	b := newBankFolder(t, threeHosts)
	const name = "nodes/10.0.0.2/netbank-coordinator.service"
	b.save(name, strings.Replace(string(b.files[name]), dropInMarker, "", 1))
	b.refusesUpgrade("`netbank init --upgrade` of 0.7.0")
}

// refusesUpgrade expects an error with these words, and no change.
func (b *bankFolder) refusesUpgrade(words string) {
	b.Helper()
	before := filesOf(b.T, b.dir)
	err := Write(options(b.T, "--upgrade", "--dir", b.dir), io.Discard)
	if err == nil || !strings.Contains(err.Error(), words) {
		b.Errorf("the error is %v, want %q", err, words)
	}
	if !maps.EqualFunc(before, filesOf(b.T, b.dir), bytes.Equal) {
		b.Error("the folder has changed")
	}
}
