package cluster

import (
	"testing"
	"time"

	"netbank/cluster/journal"
)

// Refusals are most frequent while there is no leader to commit them.
func TestStatistics_RefusalsOfAnOutageAreCountedOnceWhenItEnds(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.cfg.Statistics = true
		r.boot()
		counted := func(refusals uint64) {
			t.Helper()
			time.Sleep(5 * RefusalsEvery)
			var all journal.ByChannel
			err := r.node.Statistics(func(s journal.Statistics) { all = s.Total() })
			if got := all.Sum(); err != nil || got.Refusals() != refusals {
				t.Errorf("%d refusals, want %d: %v", got.Refusals(), refusals, err)
			}
		}
		r.node.CountRefusal(0, journal.KindRedirect, journal.RefusedBusy, journal.PaymentID{})
		counted(1)
		if h, err := r.node.StatementHeadSeen(1, 0); err != nil || h.Since == 0 {
			t.Errorf("the leader has not begun the statements: %v", err)
		}
		r.log.depose(vanishes)
		for i := range 3000 { // more payments than one command holds
			r.node.CountRefusal(1, journal.KindRedirect, journal.RefusedUnavailable, journal.PaymentID{1, byte(i), byte(i >> 8)})
		}
		counted(1)
		r.log.elect()
		counted(3001)
	})
}
