package cluster

import (
	"strings"
	"testing"
	"time"

	"netbank/cluster/replica"
)

func TestOneSickNodeClosesNothing_OnlyALastingSymptomCounts(t *testing.T) {
	f := func(ticks string, want bool) {
		t.Helper()
		var s symptom
		for _, tick := range ticks {
			s.observe(tick == 'x', coarseTick)
		}
		if s.lasting != want {
			t.Errorf("%s: lasting is %t", ticks, s.lasting)
		}
	}
	f("xxxxxxx", false)
	f("xxxxxxxx", true)
	f(strings.Repeat("xxxx....", 4), true)
	f(strings.Repeat("xxxx............", 100), false)
	f(strings.Repeat("x", 1000)+strings.Repeat(".", 23), true)
	f(strings.Repeat("x", 1000)+strings.Repeat(".", 24), false)
}

func TestOneSickNodeClosesNothing_ALeaderResignsOnlyForABetterQuorum(t *testing.T) {
	const ms = time.Millisecond
	// f judges a leader whose entry has been in flight for a time, and may have been committed then.
	f := func(want bool, own replica.Stats, commit time.Duration, committed bool, others voterHealth) {
		t.Helper()
		l := &leader{now: time.Hour + commit, resignation: resignation{wellAt: time.Hour}}
		l.commits.start(time.Hour)
		if committed {
			l.commits.stop(l.now, true)
		}
		if why, proven := l.shortcoming(own, &others); proven != want {
			t.Errorf("it resigns: %t (%s)", proven, why)
		}
	}
	writing := func(writes ...time.Duration) voterHealth { return voterHealth{quorum: 2, writes: writes} }
	fast := writing(ms, ms)
	afterResignation := fast
	afterResignation.anyResigned = true
	slowDisk := replica.Stats{WriteDelay: 1500 * ms}
	snapshot := replica.Stats{Snapshotting: true}

	f(true, slowDisk, 1500*ms, true, fast)
	f(true, slowDisk, 1500*ms, true, afterResignation)
	f(false, slowDisk, 1500*ms, false, fast) // the others have not had to write yet
	f(false, slowDisk, 1500*ms, true, writing(ms, 700*ms))
	f(false, slowDisk, 1500*ms, true, writing(ms))
	f(false, slowDisk, 1500*ms, true, voterHealth{quorum: 1}) // a single node

	f(true, replica.Stats{}, 3000*ms, false, fast)
	f(false, replica.Stats{}, 900*ms, true, fast)
	f(false, replica.Stats{}, 3000*ms, true, afterResignation)
	f(false, replica.Stats{}, 3000*ms, true, writing(1000*ms, 1000*ms))
	f(false, snapshot, 5000*ms, false, fast)
	f(true, snapshot, stalledCommit, false, fast)

	f(true, replica.Stats{}, ms, true, voterHealth{quorum: 2, disconnected: 2})
	f(false, replica.Stats{}, ms, true, voterHealth{quorum: 2, disconnected: 1})
	f(false, replica.Stats{}, ms, true, voterHealth{quorum: 3, disconnected: 2})
}
