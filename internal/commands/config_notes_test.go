package commands

import (
	"strings"
	"testing"

	"netbank/core-adapter/dialect"
)

func TestConfigCheck_NotesTheSafeguardsThatAreOff(t *testing.T) {
	n, _ := newNodeFiles(t)
	f := func(setting, note string, want bool) {
		t.Helper()
		if said := n.check(setting); strings.Contains(said, "note     "+note) != want {
			t.Errorf("with %q, want %q: %v\n%s", setting, note, want, said)
		}
	}
	for _, preset := range dialect.Presets() {
		f("core-dialect: "+preset, "The dialect sends the core no payment ID", preset != dialect.DefaultName)
	}
	f("", "New payments are not held", true)
	f("", "One partner's sale", true)
	f("hold-payments: true\nfair-line: true", "", false)
}

func TestConfigCheck_WarnsOfBookLaterWithoutAnArchive(t *testing.T) {
	n, _ := newNodeFiles(t)
	n.check("book-later: 1h", "warning .* book-later has no effect")
}
