//go:build slow

package cluster

import (
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/waiting"
)

func TestBacklog_ASickCoreDoesNotUseItUp(t *testing.T) {
	f := func(name string, sick script, lostMax int) {
		t.Run(name, func(t *testing.T) {
			withBacklog(t, func(t *testing.T, r *backlogRig) {
				all := r.accept(1, 100)
				r.answerWith(sick)
				time.Sleep(2 * time.Minute)
				all = append(all, r.accept(1, 5)...)
				r.answerWith(script{work: 100 * time.Millisecond})
				time.Sleep(80 * time.Second)
				settled, rejected := r.count(all, journal.StateSettled), r.count(all, journal.StateRejected)
				if settled+rejected != len(all) || rejected == 0 || rejected > lostMax {
					t.Errorf("%d are settled and %d rejected; want at most %d rejected", settled, rejected, lostMax)
				}
			})
		})
	}
	const seats, tries = 2, 7 // in two minutes
	f("it answers 91", script{work: time.Millisecond, decline: "91"}, waiting.FailuresMax+seats+tries)
	f("it is silent", script{lose: true}, 2*seats+tries)
}
