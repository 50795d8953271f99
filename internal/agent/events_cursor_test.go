package agent

import (
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// laggingNode has applied less than its leader, which has applied less than is committed.
type laggingNode struct {
	applied, leader, committed uint64
	submitErr                  error
}

func (n *laggingNode) LogPosition() cluster.LogPosition {
	return cluster.LogPosition{Applied: n.applied}
}
func (n *laggingNode) Led() bool      { return true }
func (n *laggingNode) Current() error { n.applied = n.leader; return nil }

func (n *laggingNode) Submit(*journal.Command, time.Time) (journal.Result, error) {
	if n.submitErr == nil {
		n.committed++
		n.leader = n.committed
	}
	return journal.Result{Verdict: journal.Done}, n.submitErr
}

func TestALaggingNodeRefusesNoCommittedCursor(t *testing.T) {
	f := func(index uint64, submitErr error, want bool, writes uint64) {
		t.Helper()
		n := &laggingNode{applied: 10, leader: 20, committed: 30, submitErr: submitErr}
		if got := beyondJournal(n, journal.Cursor{Index: index, Position: 1}); got != want || n.committed != 30+writes {
			t.Errorf("entry %d: %v, %+v", index, got, n)
		}
	}
	f(20, nil, false, 0)
	f(30, nil, false, 1)
	f(30, cluster.ErrNoLeader, false, 0)
	f(40, nil, true, 1)
}
