package replica

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// join makes a node a voter of the cluster.
func (c *cluster) join(node journal.NodeID) {
	c.t.Helper()
	c.prepare(node, Joining)
	c.open(node)
	if err := c.leader().AddNonvoter(c.t.Context(), node, addressOf(node)); err != nil {
		c.t.Fatal("add:", err)
	}
	if err := c.leader().Promote(c.t.Context(), node); err != nil {
		c.t.Fatal("promote:", err)
	}
}

func TestNewNodeHasNoVoteUntilItHasCaughtUp(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		s := c.prepare(4, Joining)
		c.open(4)
		wantError(t, s.Waiting(), ErrWaiting, addressOf(4))
		leader := c.leader()
		before := len(leader.Members())
		// The node is not a voter, and not even a member, before it is added.
		wantError(t, leader.Promote(t.Context(), 4), ErrNotMember, "node 4")
		for range 2 { // repeated, it changes nothing
			if err := leader.AddNonvoter(t.Context(), 4, addressOf(4)); err != nil {
				t.Fatal(err)
			}
			if m := findMember(leader.Members(), 4); m == nil || m.Voter || len(leader.Members()) != before+1 {
				t.Fatalf("%+v", leader.Members())
			}
		}
		for range 2 {
			if err := leader.Promote(t.Context(), 4); err != nil {
				t.Fatal(err)
			}
			if m := findMember(leader.Members(), 4); !m.Voter || m.Matched == 0 || time.Since(m.Contact) > time.Second {
				t.Fatalf("%+v", m)
			}
		}
		if err := leader.AddNonvoter(t.Context(), 4, addressOf(4)); err != nil { // it still has its vote
			t.Fatal(err)
		}
		c.acknowledge(1)
		c.same()
		c.await("the node knows that it is a member", func() bool { return s.Waiting() == nil && findMember(s.Members(), 4).Voter })
		for range 2 {
			if err := c.leader().Remove(t.Context(), 4, false); err != nil {
				t.Fatal(err)
			}
			if findMember(c.leader().Members(), 4) != nil {
				t.Fatal("node 4 is still a member")
			}
		}
		c.acknowledge(2)
		c.await("the node knows that it was removed or, because Raft tells it only once, knows no leader", func() bool {
			heard, _ := s.Leader()
			return errors.Is(s.Waiting(), ErrNotMember) || heard == 0
		})
	})
}

func TestOnlyExpectedEmptyNodesAreAdded(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		leader := c.leader()
		other := c.others(leader)[0].cfg.Node
		f := func(node journal.NodeID, address string, want error, says string) {
			t.Helper()
			before := leader.machine.members.Load().index
			wantError(t, leader.AddNonvoter(t.Context(), node, address), want, says)
			if after := leader.machine.members.Load().index; after != before {
				t.Errorf("the list of members was changed: %+v", leader.Members())
			}
		}
		c.prepare(4, Joining)
		c.open(4)
		c.prepare(5, Joining).cfg.Cluster = "other"
		c.open(5)
		c.prepare(6, Alone)
		c.open(6)
		c.prepare(7, Founding).cfg.Founders = []Founder{{7, addressOf(7)}, {8, addressOf(8)}, {9, addressOf(9)}}
		c.open(7)
		f(9, addressOf(9), ErrUnreachable, addressOf(9))
		f(9, addressOf(4), ErrOtherNode, "node 4")
		f(5, addressOf(5), ErrOtherCluster, `"other"`)
		f(6, addressOf(6), ErrMember, "journal of its own")
		f(7, addressOf(7), ErrMember, "found a cluster")
		f(other, addressOf(4), ErrMember, addressOf(other))
		wantError(t, c.nodes[other].AddNonvoter(t.Context(), 4, addressOf(4)), ErrNotLeader)
		wantError(t, c.nodes[other].Promote(t.Context(), 4), ErrNotLeader)
		wantError(t, c.nodes[other].Remove(t.Context(), 4, false), ErrNotLeader)
		wantError(t, c.nodes[other].TransferLeadership(t.Context(), 0), ErrNotLeader)
		// A member whose directory has been lost in the meantime is recognised as a different one.
		if err := leader.AddNonvoter(t.Context(), 4, addressOf(4)); err != nil {
			t.Fatal(err)
		}
		c.stop(4)
		if err := leader.AddNonvoter(t.Context(), 4, addressOf(4)); err != nil {
			t.Error("AddNonvoter repeated while the node is down:", err)
		}
		c.lose(4)
		c.open(4)
		f(4, addressOf(4), ErrOtherDisk, "new number")
	})
}

func TestDeadCoordinatorIsReplacedUnderANewNumber(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.acknowledge(1)
		dead := c.others(c.leader())[0].cfg.Node
		c.stop(dead)
		if err := c.leader().Remove(t.Context(), dead, false); err != nil {
			t.Fatal(err)
		}
		c.join(4)
		c.acknowledge(2)
		c.same()
		// The new node counts as a voter: the cluster continues when one of the old ones is down.
		c.stop(c.others(c.leader())[0].cfg.Node)
		c.acknowledge(3)
		// The dead node comes back much later. It is in no node's list of members, and disturbs nobody.
		delete(c.nodes, dead)
		if voters(c.leader().Members()) != 3 {
			t.Errorf("%+v", c.leader().Members())
		}
	})
}

func TestRemoveRefusesToLoseTheMajority(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.same()
		leader := c.leader()
		others := c.others(leader)
		if err := leader.Remove(t.Context(), leader.cfg.Node, true); err == nil || !containsText(err.Error(), "transfer the leadership") {
			t.Errorf("the leader removed itself: %v", err)
		}
		down, up := others[0].cfg.Node, others[1].cfg.Node
		c.stop(down)
		c.await("the leader has lost contact with the node", func() bool {
			return time.Since(findMember(leader.Members(), down).Contact) > quick.heartbeat
		})
		before := leader.machine.members.Load().index
		wantError(t, leader.Remove(t.Context(), up, false), ErrMajority, "nothing could be committed")
		if leader.machine.members.Load().index != before {
			t.Fatal("the list of members was changed")
		}
		c.acknowledge(1)
		// The node that is down may be removed. After that, the other one may not.
		if err := c.leader().Remove(t.Context(), down, false); err != nil {
			t.Fatal(err)
		}
		c.acknowledge(2)
		// With force, Raft accepts the change and, because the node is alive, commits it.
		if err := c.leader().Remove(t.Context(), up, true); err != nil {
			t.Fatal(err)
		}
		if n := voters(leader.Members()); n != 1 {
			t.Fatalf("%d voters", n)
		}
		propose(t, leader.Replica, customer(3))
	})
}

func TestForcedRemovalThatLosesTheMajorityIsReportedAsUnknown(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.same()
		leader := c.leader()
		others := c.others(leader)
		c.stop(others[0].cfg.Node)
		// Raft sends a change just before it switches to the new quorum, so a quick answer of the removed node would commit it.
		released := make(chan struct{})
		leader.wire.answers.Store(new(func(raft.ServerID) {
			var last raft.Log
			err := leader.failStop.GetLog(leader.raft.LastIndex(), &last)
			if err == nil && last.Type == raft.LogConfiguration {
				<-released
			}
		}))
		err := leader.Remove(t.Context(), others[1].cfg.Node, true)
		close(released)
		wantError(t, err, ErrUnknown, "do it again")
		// The node that was down comes back, and everything is decided in one way or the other.
		c.open(others[0].cfg.Node)
		c.acknowledge(1)
	})
}

func TestPromoteWaitsForALaggingNodeAndReportsItsLag(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.prepare(4, Joining)
		c.open(4)
		leader := c.leader()
		if err := leader.AddNonvoter(t.Context(), 4, addressOf(4)); err != nil {
			t.Fatal(err)
		}
		c.part(4)
		c.acknowledge(1)
		err := leader.Promote(short(t), 4)
		wantError(t, err, ErrBehind, "node 4", "do it again")
		wantError(t, err, context.DeadlineExceeded)
		if findMember(leader.Members(), 4).Voter {
			t.Fatal("the node was promoted")
		}
		promoted := make(chan error, 1)
		go func() { promoted <- leader.Promote(t.Context(), 4) }()
		c.heal()
		if err := <-promoted; err != nil {
			t.Fatal(err)
		}
		if matched := findMember(leader.Members(), 4).Matched; matched == 0 {
			t.Error("the node was promoted, but its log is not known")
		}
	})
}

func TestEverythingIsBounded_VotersAndMembers(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.join(4)
		c.join(5)
		c.prepare(6, Joining)
		c.open(6)
		if err := c.leader().AddNonvoter(t.Context(), 6, addressOf(6)); err != nil {
			t.Fatal(err)
		}
		wantError(t, c.leader().Promote(t.Context(), 6), ErrTooMany, "5 voters")
		leader := c.leader()
		for n := len(leader.Members()); n < MembersMax; n++ { // members that do not exist
			if err := leader.raft.AddNonvoter(serverID(journal.NodeID(100+n)), raft.ServerAddress(addressOf(journal.NodeID(100+n))), 0, time.Second).Error(); err != nil {
				t.Fatal(err)
			}
		}
		c.prepare(7, Joining)
		c.open(7)
		wantError(t, leader.AddNonvoter(t.Context(), 7, addressOf(7)), ErrTooMany, "16 members")
	})
}

func TestLeadershipGoesToTheNamedOrTheMostCurrentVoter(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.same()
		for range 3 {
			leader := c.leader()
			term, _ := leader.Leadership()
			to := c.others(leader)[1].cfg.Node
			var err error
			c.await("the new leader has heard from the named node", func() bool {
				err = leader.TransferLeadership(t.Context(), to)
				return !errors.Is(err, ErrUnreachable)
			})
			if err != nil {
				t.Fatal(err)
			}
			if node, now := leader.Leader(); node != to || now <= term {
				t.Fatalf("node %d leads in term %d, want node %d after term %d", node, now, to, term)
			}
		}
		leader := c.leader()
		others := c.others(leader)
		c.part(others[0].cfg.Node)
		c.acknowledge(1)
		c.await("the leader has lost contact with the node", func() bool {
			return time.Since(findMember(leader.Members(), others[0].cfg.Node).Contact) > quick.heartbeat
		})
		wantError(t, leader.TransferLeadership(t.Context(), others[0].cfg.Node), ErrUnreachable)
		wantError(t, leader.TransferLeadership(t.Context(), 9), ErrNotMember)
		wantError(t, leader.TransferLeadership(t.Context(), leader.cfg.Node), ErrMember)
		propose(t, leader.Replica, customer(2)) // a failed transfer does not block proposals
		if err := leader.TransferLeadership(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		if node, _ := leader.Leader(); node != others[1].cfg.Node {
			t.Errorf("node %d leads", node)
		}
		c.part(others[1].cfg.Node)
		c.part(leader.cfg.Node)
		c.await("no node leads", func() bool {
			_, leading := others[1].Leadership()
			return !leading
		})
		c.heal()
		c.acknowledge(3)
		c.same()
	})
}

// proposers propose entries at the leading node, and repeat those that were certainly refused. It returns the numbers
// of the acknowledged entries, and of those whose fate was never learnt.
func (c *cluster) proposers(stop <-chan struct{}, first uint64) (acknowledged, unknown []uint64) {
	var mu sync.Mutex
	var group sync.WaitGroup
	for lane := range uint64(2) {
		group.Go(func() {
			for n := first + lane; ; n += 2 {
				err := c.proposeUntilTaken(stop, n)
				mu.Lock()
				switch {
				case err == nil:
					acknowledged = append(acknowledged, n)
				case errors.Is(err, ErrUnknown):
					unknown = append(unknown, n)
				}
				mu.Unlock()
				select {
				case <-stop:
					return
				default:
				}
			}
		})
	}
	group.Wait()
	return acknowledged, unknown
}

func (c *cluster) proposeUntilTaken(stop <-chan struct{}, n uint64) error {
	for {
		for _, s := range c.running() {
			if _, leading := s.Leadership(); !leading {
				continue
			}
			_, err := s.Propose(encode(c.t, customer(n))).Wait()
			if err == nil || errors.Is(err, ErrUnknown) {
				return err
			}
		}
		select {
		case <-stop:
			return ErrNotLeader
		case <-time.After(time.Millisecond):
		}
	}
}

// Every node is restarted once under load, and the leader hands over before its restart. No proposal must end with an
// unknown fate.
func TestRollingRestartLeavesNoEntryUnknown(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		stop := make(chan struct{})
		var acknowledged, unknown []uint64
		var load sync.WaitGroup
		load.Go(func() { acknowledged, unknown = c.proposers(stop, 1) })
		for node := range journal.NodeID(3) {
			s := c.nodes[node+1]
			leader := c.leader()
			if leader == s {
				if err := leader.TransferLeadership(t.Context(), 0); err != nil {
					t.Fatal(err)
				}
			}
			c.stop(node + 1)
			c.open(node + 1)
			c.await("the node has caught up", func() bool {
				leader := c.leader()
				m := findMember(leader.Members(), node+1)
				return leader.cfg.Node == node+1 || m.Matched > 0 && m.Matched+10 > leader.Stats().CommitIndex
			})
		}
		close(stop)
		load.Wait()
		if len(unknown) > 0 {
			t.Errorf("%d of %d entries are unknown: %v", len(unknown), len(acknowledged), unknown)
		}
		t.Logf("%d entries were acknowledged", len(acknowledged))
		c.same()
		for _, n := range acknowledged {
			if !has(c.leader().Replica, n) {
				t.Errorf("customer %d was acknowledged, but is lost", n)
			}
		}
	})
}
