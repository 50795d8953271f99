//go:build compat

package compat

import (
	"regexp"
	"slices"
	"testing"
)

// intendedBreaks has, for each interface, patterns of the previous release's lines that may be gone or changed. Each has its
// upgrade step in the changelog. Stored data has no such list.
var intendedBreaks = map[string][]string{
	"netbank":     {removedSwitches, newDefault, `^(scale|plan|payments) approve:`},
	"netbank-lab": {removedSwitches, newDefault, `^bench: --waiting `, `^dev: --(core-limit|core-seats|no-cache) `, `^generate: --yield `, `^raw-raft:`},
	"pages":       {`/add-passkey$`},
}

const (
	removedSwitches = `: --(hold-payments|confirm-freeze|prefix-cookies|fair-line|core-seats-auto) `
	newDefault      = `: --archive-snapshot-change defaults `
)

// withoutBreaks returns the lines of an interface that must still hold.
func withoutBreaks(t *testing.T, name string, released []string) []string {
	t.Helper()
	kept := slices.Clone(released)
	for _, pattern := range intendedBreaks[name] {
		broken := regexp.MustCompile(pattern).MatchString
		if !slices.ContainsFunc(released, broken) {
			t.Errorf("the release's %s has nothing that matches %q; remove it from intendedBreaks", name, pattern)
		}
		kept = slices.DeleteFunc(kept, broken)
	}
	return kept
}
