package replica

import "testing"

// Nodes wait until they have applied as much as another one. If one counted entries that the others leave out, they would
// wait until somebody writes the next command, which at night can take an hour.
func TestNodesThatHaveTheSameEntriesHaveAppliedTheSameIndex(t *testing.T) {
	for what, last := range map[string]func(t *testing.T, leader *testNode){
		"a new leader's barrier": func(t *testing.T, leader *testNode) {
			if _, err := leader.Barrier(enqueueTimeout); err != nil {
				t.Fatal(err)
			}
		},
		"a change of the members": func(t *testing.T, leader *testNode) {
			if err := leader.Remove(t.Context(), (leader.cfg.Node+1)%3+1, false); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(what, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := newThreeNodes(t)
				leader := c.leader()
				last(t, leader)
				node := leader.cfg.Node%3 + 1
				c.await("another node has the entry", func() bool { return c.nodes[node].raft.AppliedIndex() == leader.raft.AppliedIndex() })
				same := func() bool { return c.nodes[node].Stats().AppliedIndex == leader.Stats().AppliedIndex }
				c.await("it has applied the entry", same) // Raft counts an entry when it queues it for the state machine
				if err := c.nodes[node].Snapshot(); err != nil {
					t.Fatal(err)
				}
				c.stop(node)
				c.open(node)
				c.await("both have applied the same", same)
			})
		})
	}
}
