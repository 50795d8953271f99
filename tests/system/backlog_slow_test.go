//go:build slow

package system

import (
	"testing"
	"time"

	"netbank/cluster"
	"netbank/internal/banktest"
)

func TestBacklog_ALeaderThatAloneLacksTheArchiveHandsOver(t *testing.T) {
	t.Parallel()
	banktest.Simulate(t, func(t banktest.Machine) {
		c := newBacklogCluster(t)
		first := c.leader()
		c.unmountArchive(first)
		c.Await("another leader", func() bool { return c.leader() != first }, first.process)
		c.openConfirmations()
		c.awaitBooked()
	})
}

func TestBacklog_WhileAllLackTheArchiveItStandsAndNobodyHandsOver(t *testing.T) {
	t.Parallel()
	banktest.Simulate(t, func(t banktest.Machine) {
		c := newBacklogCluster(t)
		first := c.leader()
		c.unmountArchive(c.nodes...)
		staysFor := func(d time.Duration) {
			t.Helper()
			for until := time.Now().Add(d); time.Now().Before(until); time.Sleep(time.Second) {
				if leader := c.leader(); leader != first {
					t.Fatalf("%s has handed over to %s", first.Name, leader.Name)
				}
			}
		}
		staysFor(cluster.ArchiveAgeMax)
		c.openConfirmations()
		staysFor(4 * cluster.ArchiveAgeMax)
		if !c.allAre("ACCP") {
			t.Errorf("without an archive, the payments have become %v", c.statuses(c.waiting))
		}
		c.mountArchive(c.nodes...)
		c.awaitBooked()
	})
}

func TestBacklog_TheLeadersDeathCausesNoDoubtAndNoHold(t *testing.T) {
	t.Parallel()
	banktest.Simulate(t, func(t banktest.Machine) {
		c := newBacklogCluster(t)
		c.leader().Kill()
		// After a restart of the whole bank, so early a cancellation would end in doubt.
		cancelled := c.waiting[0]
		c.waiting = c.waiting[1:]
		c.Await("a cancellation", func() bool {
			certain, err := c.Partner.Cancel(cancelled)
			return err == nil && certain
		})
		c.Await("the status CANC", func() bool { return c.statuses([]string{cancelled})[0] == "CANC" })
		c.openConfirmations()
		c.awaitBooked()
	})
}
