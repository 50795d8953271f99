package replica

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// withLifelike runs a test in virtual time, on three nodes with the real timeouts.
func withLifelike(t *testing.T, test func(t *testing.T, c *cluster, leader *testNode)) {
	inVirtualTime(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.lifelike = true
		for node, s := range c.nodes {
			s.seam.timing = usualTiming
			c.open(node)
		}
		c.acknowledge(1)
		c.same()
		leader := c.leader()
		time.Sleep(time.Second)
		test(t, c, leader)
	})
}

// holdEntries keeps a leader's entries, but not its heartbeats, from some nodes.
func holdEntries(leader *testNode, from ...*testNode) (release func()) {
	released := make(chan struct{})
	leader.wire.entries.Store(new(func(to raft.ServerID) {
		for _, s := range from {
			if to == serverID(s.cfg.Node) {
				<-released
			}
		}
	}))
	return sync.OnceFunc(func() { close(released) })
}

// The old leader first hears of the new one by a heartbeat, and then gets a proposal (hashicorp/raft#695).
func TestANewLeadersHeartbeatLeavesTheJournalsEqual(t *testing.T) {
	withLifelike(t, func(t *testing.T, c *cluster, old *testNode) {
		heir := c.others(old)[0]
		term, _ := old.Leadership()
		mended := make(chan struct{})
		old.wire.answers.Store(new(func(raft.ServerID) { <-mended }))
		heir.wire.heartbeatsOnly.Store(new(serverID(old.cfg.Node)))
		order := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, Addr: []byte(old.fenced.LocalAddr())}}
		if err := old.fenced.TimeoutNow(serverID(heir.cfg.Node), heir.fenced.LocalAddr(), order, nil); err != nil {
			t.Fatal(err)
		}
		c.await("the heartbeat has come", func() bool { return old.raft.CurrentTerm() > term })
		_, err := old.Propose(encode(t, customer(2))).Wait()
		wantError(t, err, ErrNotLeader)
		close(mended)
		heir.wire.heartbeatsOnly.Store(nil)
		c.acknowledge(3)
		c.same()
	})
}

// Two such transfers leave Raft in a transfer for good (hashicorp/raft#696).
func TestTransferToANodeThatIsBehindHoldsNoEntryUp(t *testing.T) {
	withLifelike(t, func(t *testing.T, c *cluster, leader *testNode) {
		behind := c.others(leader)[0]
		release := holdEntries(leader, behind)
		defer release()
		c.acknowledge(2)
		for n := range uint64(3) {
			refused := make(chan error)
			go func() { refused <- leader.TransferLeadership(t.Context(), behind.cfg.Node) }()
			synctest.Wait()
			propose(t, leader.Replica, customer(3+n))
			wantError(t, <-refused, ErrBehind, "stays here")
		}
		time.Sleep(2 * TransferTimeout)
		propose(t, leader.Replica, customer(9))
		release()
		if err := leader.TransferLeadership(t.Context(), behind.cfg.Node); err != nil {
			t.Error("after it has caught up:", err)
		}
	})
}

func TestALeaderThatRaftKeepsInATransferEnds(t *testing.T) {
	withLifelike(t, func(t *testing.T, c *cluster, leader *testNode) {
		behind := c.others(leader)[0]
		defer time.Sleep(time.Second)
		defer holdEntries(leader, behind)()
		c.acknowledge(2)
		for range 2 {
			_ = leader.transfer(*findMember(leader.Members(), behind.cfg.Node)) // without the guard; it times out
			synctest.Wait()
		}
		_, err := leader.Propose(encode(t, customer(3))).Wait()
		wantError(t, err, ErrNotLeader, "transfer in progress")
		select {
		case <-leader.fatal.failed:
			t.Fatal("it has ended although the transfer might still finish")
		case <-time.After(TransferTimeout + time.Second):
		}
		leader.Propose(encode(t, customer(3)))
		if err := leader.log.told(t); !containsText(err.Error(), "leadership transfer") {
			t.Error(err)
		}
	})
}

func TestResign_NeedsNoEntryToGetThrough(t *testing.T) {
	withLifelike(t, func(t *testing.T, c *cluster, leader *testNode) {
		defer holdEntries(leader, c.others(leader)...)()
		stuck := leader.Propose(encode(t, customer(2))) // with the longest log, it would win the next election
		if err := leader.Resign(t.Context()); err != nil {
			t.Fatal(err)
		}
		_, err := stuck.Wait()
		wantError(t, err, ErrUnknown)
		if c.leader() == leader {
			t.Error("it leads again")
		}
	})
}

func TestResign_ChangesNothingUnlessAnotherNodeCanLead(t *testing.T) {
	f := func(impair func(c *cluster, one, other journal.NodeID)) {
		withLifelike(t, func(t *testing.T, c *cluster, leader *testNode) {
			term, _ := leader.Leadership()
			others := c.others(leader)
			impair(c, others[0].cfg.Node, others[1].cfg.Node)
			wantError(t, leader.Resign(t.Context()), ErrUnreachable)
			time.Sleep(TransferTimeout)
			if now, leading := leader.Leadership(); !leading || now != term {
				t.Errorf("it leads: %t, in term %d after %d", leading, now, term)
			}
		})
	}
	f(func(c *cluster, one, _ journal.NodeID) { c.stop(one) })
	f(func(c *cluster, one, other journal.NodeID) {
		c.cut[[2]journal.NodeID{one, other}] = true
		c.cut[[2]journal.NodeID{other, one}] = true
		c.connect()
	})
	f(func(c *cluster, one, other journal.NodeID) {
		c.nodes[one].SetUnfit([]journal.NodeID{one})
		c.nodes[other].SetUnfit([]journal.NodeID{other})
	})
}

func TestAnUnfitNodeLeadsIfNoOtherCan(t *testing.T) {
	withLifelike(t, func(t *testing.T, c *cluster, leader *testNode) {
		others := c.others(leader)
		unfit := others[0]
		unfit.SetUnfit([]journal.NodeID{unfit.cfg.Node})
		leader.wire.heartbeatsOnly.Store(new(serverID(others[1].cfg.Node)))
		c.acknowledge(2)
		lost := time.Now()
		c.stop(leader.cfg.Node)
		if next := c.leader(); next != unfit || time.Since(lost) < abstainFor {
			t.Errorf("node %d leads after %v", next.cfg.Node, time.Since(lost))
		}
	})
}
