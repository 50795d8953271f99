package replica

import (
	"context"
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

// stuck is a cluster of five nodes. The leader has an entry that only one other node has received, so it is not
// committed. That node would win an election without the others.
type stuck struct {
	*cluster
	leader, target *testNode
	term           uint64
	entry          Future
	release        func()
}

func newStuck(t *testing.T) *stuck {
	c := newCluster(t, 5)
	for node := range c.nodes {
		c.open(node)
	}
	propose(t, c.leader().Replica, partner())
	c.same()
	s := &stuck{cluster: c, leader: c.leader()}
	s.target = c.others(s.leader)[0]
	s.term, _ = s.leader.Leadership()
	gate := make(chan struct{})
	s.release = func() { close(gate) }
	hold := func(to raft.ServerID) {
		if to != serverID(s.target.cfg.Node) {
			<-gate
		}
	}
	s.leader.wire.entries.Store(&hold)
	t.Cleanup(func() {
		select {
		case <-gate:
		default: // the test has failed
			close(gate)
		}
	})
	s.entry = s.leader.Propose(encode(t, customer(1)))
	c.await("the transfer target has the entry", func() bool {
		return s.target.Stats().LastIndex == s.leader.Stats().LastIndex && s.leader.Stats().LastIndex > s.leader.Stats().CommitIndex
	})
	return s
}

// transfer starts a transfer of the leadership, and returns when the transfer is waiting for the entry.
func (s *stuck) transfer(ctx context.Context) <-chan error {
	s.t.Helper()
	over := make(chan error, 1)
	go func() { over <- s.leader.TransferLeadership(ctx, s.target.cfg.Node) }()
	s.await("the transfer waits for the unfinished entry", func() bool {
		select {
		case err := <-over:
			s.t.Fatalf("the transfer did not wait for the unfinished entry: %v", err)
		default:
		}
		p := s.leader.proposer
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.idle != nil
	})
	return over
}

// If the leadership moves while an entry is appended but not committed, only the next leader can commit it, and its
// proposer gets ErrUnknown. So a transfer waits for such entries.
func TestTransferLeavesNoEntryUnknown(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		s := newStuck(t)
		over := s.transfer(t.Context())
		// New proposals are refused at once, and this is certain.
		_, err := s.leader.Propose(encode(t, customer(2))).Wait()
		wantError(t, err, ErrNotLeader, "handing the leadership over")
		if errors.Is(err, ErrUnknown) {
			t.Error("the refusal leaves open whether the entry was appended")
		}
		if term, leading := s.leader.Leadership(); !leading || term != s.term {
			t.Error("the leadership moved while an entry was unfinished")
		}
		s.release()
		if _, err := s.entry.Wait(); err != nil {
			t.Errorf("the unfinished entry: %v", err)
		}
		if err := <-over; err != nil {
			t.Fatal("transfer:", err)
		}
		if node, term := s.leader.Leader(); node != s.target.cfg.Node || term <= s.term {
			t.Errorf("node %d leads in term %d", node, term)
		}
		s.acknowledge(3)
		s.same()
		for _, r := range s.others(nil) {
			for customer, want := range map[uint64]bool{1: true, 2: false, 3: true} {
				if has(r.Replica, customer) != want {
					t.Errorf("node %d has customer %d: %t", r.cfg.Node, customer, !want)
				}
			}
		}
	})
}

// If a transfer cannot wait any longer, nothing changes: the leadership stays, and entries are accepted again.
func TestFailedTransferChangesNothing(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		s := newStuck(t)
		ctx, cancel := context.WithCancel(t.Context())
		over := s.transfer(ctx)
		cancel()
		wantError(t, <-over, ErrBusy, "1 entries are still under way", "stays here")
		next := s.leader.Propose(encode(t, customer(2)))
		s.release()
		for n, f := range map[int]Future{1: s.entry, 2: next} {
			if _, err := f.Wait(); err != nil {
				t.Errorf("customer %d: %v", n, err)
			}
		}
		if term, leading := s.leader.Leadership(); !leading || term != s.term {
			t.Error("the leadership moved although the transfer had failed")
		}
		if err := s.leader.TransferLeadership(t.Context(), s.target.cfg.Node); err != nil {
			t.Error("the second transfer:", err)
		}
	})
}
