package commands

import (
	"strings"
	"testing"

	"netbank/core-adapter/dialect"
	"netbank/internal/cli"
	"netbank/internal/configfile"
	"netbank/internal/exit"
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
}

func TestARemovedSettingIsRefusedByName_WhateverItsValue(t *testing.T) {
	n, _ := newNodeFiles(t)
	for _, key := range configfile.RemovedKeys() {
		want := key + " is not a setting any more"
		n.check(key+": false", "error .*line [0-9]+: "+want+".*netbank init --upgrade")
		if _, err := parseServe(t, t.TempDir(), requiredKeys+key+": true"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("serve with the key %s: %v", key, err)
		}
		for _, args := range [][]string{{"serve", "--" + key}, {"config", "check", "--" + key + "=false"}} {
			_, err := cli.Parse(cli.Parser(new(Program), "netbank", ""), args)
			if cli.Code(err) != exit.CodeUsage || !strings.Contains(err.Error(), "--"+want) {
				t.Errorf("%v: %v", args, err)
			}
		}
	}
}

func TestConfigCheck_WarnsOfBookLaterWithoutAnArchive(t *testing.T) {
	n, _ := newNodeFiles(t)
	n.check("book-later: 1h", "warning .* book-later has no effect")
}
