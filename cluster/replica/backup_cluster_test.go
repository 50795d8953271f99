package replica

import (
	"testing"
	"time"

	"netbank/cluster/journal"
)

// The disks of a quorum are lost. A backup that the last node writes, without a leader, has everything and becomes a
// single node, which the others join with empty directories.
func TestRule5_ClusterCanBeFoundedFromABackup(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		time.Sleep(time.Until(epoch.Time())) // a restore refuses a clock that is behind the journal
		old := newThreeNodes(t)
		leader := old.leader()
		propose(t, leader.Replica, customer(1), create(1), create(2), cancel(2))
		old.same()
		last := old.others(leader)[0]
		for node := range old.nodes {
			if node != last.cfg.Node {
				old.stop(node)
			}
		}
		backup := take(t, last.Replica)
		old.stop(last.cfg.Node)

		c := newCluster(t, 0)
		first := last.cfg.Node
		cfg := restoring(t, backup)
		cfg.Dir = c.prepare(first, Alone).cfg.Dir
		restored, err := Restore(cfg)
		if err != nil || restored.Header.Node != first || restored.Header.Cluster != "test" {
			t.Fatalf("%+v, %v", restored, err)
		}
		c.open(first)
		lead(t, c.nodes[first].Replica)
		for _, node := range []journal.NodeID{8, 9} {
			c.join(node)
		}
		c.acknowledge(2)
		c.same()
		for node := range c.nodes {
			c.nodes[node].View(func(m *journal.Machine) {
				counts := m.Counts()
				if counts.ReferenceEpoch != 1 || counts.References != restored.ReferencesAbove || counts.Customers != 2 || counts.Open != 0 {
					t.Errorf("node %d: %+v", node, counts)
				}
			})
		}
		// The cluster continues without the restored node.
		c.stop(first)
		c.acknowledge(3)
		// A node of the old cluster has another disk than any member, so its messages are ignored.
		if members := c.leader().Members(); len(members) != 3 {
			t.Errorf("%+v", members)
		}
	})
}
