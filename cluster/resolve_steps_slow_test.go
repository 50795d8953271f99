//go:build slow

package cluster

import (
	"testing"
	"time"

	"netbank/cluster/journal"
)

func TestResolver_AFirstInquiryWaitsForNoRepeats(t *testing.T) {
	for _, limit := range []int{1, 64} {
		for _, after := range []time.Duration{0, 14 * time.Second, 47 * time.Second, 10 * time.Minute} {
			withNode(t, func(t *testing.T, r *testNode) {
				r.cfg.Gate.Limit = limit
				r.inDoubt(40)
				r.boot()
				time.Sleep(after)
				r.within(15*time.Second, r.orphan(), journal.StateSettled)
			})
		}
	}
}
