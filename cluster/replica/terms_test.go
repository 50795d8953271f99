package replica

import (
	"bytes"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// Nodes lose and win the leadership quickly. Observers must see at most one leader in each term, terms that only
// increase, and a signal after every change.
func TestTerms_HaveAtMostOneLeaderHoweverQuicklyItChanges(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.same()
		stop := make(chan struct{})
		var mu sync.Mutex
		leaders := make(map[uint64]journal.NodeID)
		var watch sync.WaitGroup
		for node, s := range c.nodes {
			r := s.Replica
			watch.Go(func() {
				var before uint64
				for {
					term, leading := r.Leadership()
					if term < before {
						t.Errorf("node %d: term %d was reported after term %d", node, term, before)
					}
					before = term
					if leading {
						mu.Lock()
						if other := leaders[term]; other != 0 && other != node {
							t.Errorf("nodes %d and %d both lead in term %d", other, node, term)
						}
						leaders[term] = node
						mu.Unlock()
					}
					select {
					case <-stop:
						return
					default:
						time.Sleep(100 * time.Microsecond)
					}
				}
			})
		}
		for range 6 {
			leader := c.leader()
			if err := leader.TransferLeadership(t.Context(), 0); err != nil {
				t.Fatal(err)
			}
			// The node is cut off at the moment when it is elected, and learns that it has lost the leadership again.
			next := c.leader()
			c.part(next.cfg.Node)
			c.await("the node no longer leads", func() bool {
				_, leading := next.Leadership()
				return !leading
			})
			if _, err := next.Barrier(time.Second); !errors.Is(err, ErrNotLeader) {
				t.Errorf("a barrier on a node that is cut off: %v", err)
			}
			c.heal()
			select {
			case <-next.LeadershipChanged():
			case <-time.After(10 * time.Second):
				t.Error("no signal after a change of leadership")
			}
		}
		close(stop)
		watch.Wait()
		c.same()
	})
}

func TestNextLeaderHasAllAcknowledgedEntriesAfterItsBarrier(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		for n := range uint64(5) {
			c.acknowledge(n + 1)
			old := c.leader()
			c.part(old.cfg.Node)
			var next *testNode
			c.await("another node leads", func() bool {
				for _, s := range c.others(old) {
					if _, err := s.Barrier(time.Second); err == nil {
						next = s
						return true
					}
				}
				return false
			})
			if !has(next.Replica, n+1) {
				t.Fatalf("node %d has passed a barrier without customer %d", next.cfg.Node, n+1)
			}
			if _, err := old.Barrier(time.Second); !errors.Is(err, ErrNotLeader) {
				t.Errorf("a barrier on the leader that was cut off: %v", err)
			}
			c.heal()
			c.same()
		}
	})
}

func TestVerifyNeedsTheAnswersOfAMajority(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		leader := c.leader()
		term, _ := leader.Leadership()
		last := leader.Stats().LastIndex
		if verified, err := leader.Verify(); err != nil || verified != term {
			t.Errorf("Verify returned term %d, %v; the node leads in term %d", verified, err, term)
		}
		if now := leader.Stats().LastIndex; now != last {
			t.Errorf("Verify wrote %d entries", now-last)
		}
		_, err := c.others(leader)[0].Verify()
		wantError(t, err, ErrNotLeader)
		c.part(leader.cfg.Node)
		// It believes that it leads until its lease ends.
		_, err = leader.Verify()
		wantError(t, err, ErrNotLeader)
	})
}

// Answers that were waiting while a process was suspended say nothing about the time since.
func TestVerifyIgnoresAnswersToEarlierQuestions(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.same()
		leader := c.leader()
		held, release := make(chan raft.ServerID, 100), make(chan struct{})
		hold := func(from raft.ServerID) {
			held <- from
			<-release
		}
		leader.wire.answers.Store(&hold)
		for from := make(map[raft.ServerID]bool); len(from) < 2; {
			from[<-held] = true
		}
		c.part(leader.cfg.Node)
		verified := make(chan error, 1)
		go func() {
			_, err := leader.Verify()
			verified <- err
		}()
		time.Sleep(time.Millisecond) // the answers must arrive later than Verify began
		close(release)
		wantError(t, <-verified, ErrNotLeader)
	})
}

// A leader that is cut off accepts entries until its lease ends. The fate of those that it appended is unknown: the
// next leader may commit them, or nobody. Those that it did not append never take effect, and this is certain.
func TestDeposedLeaderTellsUnknownEntriesFromThoseNeverAppended(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.same()
		n := uint64(0)
		for range 4 {
			old := c.leader()
			c.part(old.cfg.Node)
			last := old.Stats().LastIndex
			var never, unknown []uint64
			for never == nil || unknown == nil && len(never) < 100 {
				n++
				_, err := old.Propose(encode(t, customer(n))).Wait()
				switch {
				case errors.Is(err, ErrUnknown):
					unknown = append(unknown, n)
				case errors.Is(err, ErrNotLeader):
					never = append(never, n)
				default:
					t.Fatalf("an entry at a leader that is cut off ended with %v", err)
				}
			}
			if appended := old.Stats().LastIndex - last; appended < uint64(len(unknown)) {
				t.Errorf("%d entries are unknown, but only %d were appended", len(unknown), appended)
			}
			n++
			c.await("the others acknowledge", func() bool {
				for _, s := range c.others(old) {
					if _, err := s.Propose(encode(t, customer(n))).Wait(); err == nil {
						return true
					}
				}
				return false
			})
			c.heal()
			c.same()
			for _, s := range c.others(nil) {
				for _, x := range never {
					if has(s.Replica, x) {
						t.Errorf("customer %d was reported as never appended, but node %d has it", x, s.cfg.Node)
					}
				}
				if !has(s.Replica, n) {
					t.Errorf("customer %d was acknowledged, but node %d has lost it", n, s.cfg.Node)
				}
			}
		}
	})
}

// A deposed leader comes back with an entry that nobody else has. The next leader has committed another one in its
// place, and says so in a message that was prepared before: it has no entries, and ends where the logs still agree. The
// node applied its own entry, and from then on its state differed from that of the others.
func TestDeposedLeaderAppliesNothingThatWasNeverCommitted(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.same()
		old := c.leader()
		agreed := old.Stats().LastIndex
		var entry raft.Log
		if err := old.failStop.GetLog(agreed, &entry); err != nil {
			t.Fatal(err)
		}
		c.part(old.cfg.Node)
		if _, err := old.Propose(encode(t, customer(1))).Wait(); !errors.Is(err, ErrUnknown) {
			t.Fatal(err)
		}
		var next *testNode
		c.await("another node leads", func() bool {
			for _, s := range c.others(old) {
				if _, err := s.Propose(encode(t, customer(2))).Wait(); err == nil {
					next = s
					return true
				}
			}
			return false
		})
		_, transport := raft.NewInmemTransport("")
		transport.Connect(old.at, old.wire.InmemTransport)
		var answer raft.AppendEntriesResponse
		err := transport.AppendEntries(serverID(old.cfg.Node), old.at, &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{
				ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(serverID(next.cfg.Node)),
				Addr: append(bytes.Clone(old.fenced.mine), next.at...),
			},
			Term: next.raft.CurrentTerm(), PrevLogEntry: agreed, PrevLogTerm: entry.Term, LeaderCommitIndex: next.Stats().CommitIndex,
		}, &answer)
		if err != nil || !answer.Success {
			t.Fatalf("%+v, %v", answer, err)
		}
		c.heal()
		c.acknowledge(3)
		c.await("the node has caught up", func() bool { return has(old.Replica, 3) })
		if has(old.Replica, 1) {
			t.Error("the node has applied an entry that was never committed")
		}
		c.same()
	})
}
