package config

import (
	"strings"
	"testing"

	"netbank/cluster/phrase"
	"netbank/internal/health"
)

func TestOnlyWhatBothNodesKnowIsCompared(t *testing.T) {
	f := func(want string, own, leaders map[string]uint32) {
		t.Helper()
		if got := strings.Join(phrase.Texts(health.Phrases(Drift(own, leaders), health.Node)), "\n"); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%q, want %q", got, want)
		}
	}
	f("", map[string]uint32{"--a": 1, "--new": 1}, map[string]uint32{"--a": 1, "--old": 1})
	f("", map[string]uint32{"--a": 1}, nil) // a leader of an earlier version
	f("This node was started with another --a, --b than the leader", map[string]uint32{"--b": 1, "--a": 1}, map[string]uint32{"--a": 2, "--b": 0})
}
