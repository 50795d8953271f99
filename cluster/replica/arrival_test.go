package replica

import (
	"testing"
	"time"
)

// Rule 2 counts from LastArrival, so it must never be before a command that the replica has.
func TestRule2_LastArrivalFollowsCommandsAndRestartsButNotElections(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		proposed := time.Now()
		c.acknowledge(1)
		c.same()
		applied := time.Now()
		first := c.leader().cfg.Node
		c.stop(first)
		if _, err := c.leader().Barrier(10 * time.Second); err != nil {
			t.Fatal(err)
		}
		for _, s := range c.others(nil) {
			if at := s.LastArrival(); at.Before(proposed) || at.After(applied) {
				t.Errorf("the last arrival was %v after the proposal, which was applied after %v", at.Sub(proposed), applied.Sub(proposed))
			}
		}
		restarted := time.Now()
		if at := c.open(first).LastArrival(); at.Before(restarted) {
			t.Errorf("the last arrival was %v before the restart", restarted.Sub(at))
		}
	})
}

func TestRule2_LastArrivalFollowsASnapshot(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var n uint64
		c := newBusyCluster(t, &n)
		behind := c.others(c.leader())[0]
		c.part(behind.cfg.Node)
		for range 2 {
			for range 50 {
				n++
				c.acknowledge(n)
			}
			for _, s := range c.others(behind) {
				c.await("the last entry", func() bool { return has(s.Replica, n) })
				if err := s.Snapshot(); err != nil {
					t.Fatal(err)
				}
			}
		}
		healed := time.Now()
		c.heal()
		c.same()
		if at := behind.LastArrival(); !fromAnother(behind.Replica) || at.Before(healed) {
			t.Errorf("the last arrival was %v before the node came back; it got a snapshot: %v", healed.Sub(at), fromAnother(behind.Replica))
		}
	})
}
