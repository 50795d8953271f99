package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"netbank/cluster/phrase"
)

func TestCoreLimitIsAnAliasOfCoreTimeout(t *testing.T) {
	for _, flag := range []string{"--core-timeout=3s", "--core-limit=3s"} {
		var c CoreConnection
		if _, err := kong.Must(&c).Parse([]string{flag}); err != nil || c.CoreLimit != 3*time.Second {
			t.Errorf("%s: %v, %v", flag, c.CoreLimit, err)
		}
	}
}

// Version 0.1.0 sends its checksum under the name --core-limit.
func TestCoreTimeoutIsComparedWithAnOlderLeader(t *testing.T) {
	got := phrase.Texts(configDrift(new(Config).settingChecksums(), map[string]uint32{"--core-limit": 1}))
	if len(got) != 1 || !strings.Contains(got[0], "another --core-timeout than the leader") {
		t.Errorf("%q", got)
	}
}
