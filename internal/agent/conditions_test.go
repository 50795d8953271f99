package agent

import (
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/phrase"
	"netbank/cluster/replica"
)

func TestTheLeaderIsToldOfANodesDiskAndClock(t *testing.T) {
	s := cluster.Status{Replica: replica.Stats{DiskFree: 1 << 20, DiskLow: 1 << 30}, Clock: cluster.ClockStatus{Remedy: "set the clock right"}}
	all := strings.Join(phrase.Texts(reportedWarnings(nil, &s)), "\n")
	if !strings.Contains(all, "nearly full: 1 MB are free") || !strings.Contains(all, "set the clock right") {
		t.Errorf("the leader is told %q", all)
	}
}
