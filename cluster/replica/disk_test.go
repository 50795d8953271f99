package replica

import (
	"errors"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// disks adds a fault to every node's log that can be switched on: no fault, an error, or a hang until the end of the
// test.
type disks struct {
	fault map[journal.NodeID]*atomic.Pointer[error]
	hang  chan struct{}
}

var errHang = errors.New("hang")

func withDisks(t *testing.T, c *cluster) *disks {
	d := &disks{fault: make(map[journal.NodeID]*atomic.Pointer[error]), hang: make(chan struct{})}
	for node, s := range c.nodes {
		fault := new(atomic.Pointer[error])
		d.fault[node] = fault
		s.seam.wrap = func(real diskLog) diskLog {
			return faultyLog{real, func(string) error {
				err := fault.Load()
				switch {
				case err == nil:
					return nil
				case *err == errHang:
					<-d.hang
					return nil
				}
				return *err
			}}
		}
		c.open(node)
	}
	t.Cleanup(func() { // before the nodes are closed
		select {
		case <-d.hang:
		default:
			close(d.hang)
		}
	})
	return d
}

// The leader continues to send heartbeats while its disk hangs, so no other leader is elected until its process ends.
func TestFailStop_LeaderWithAHungDiskEndsAndAnotherIsElected(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newCluster(t, 3)
		d := withDisks(t, c)
		propose(t, c.leader().Replica, partner())
		c.same()
		leader := c.leader()
		term, _ := leader.Leadership()
		d.fault[leader.cfg.Node].Store(&errHang)
		began := time.Now()
		waiting := leader.Propose(encode(t, customer(1)))
		fatal := leader.log.told(t)
		wantError(t, fatal, fatal, "has not returned for", "the leader may wait 3s", "check the disk")
		if took := time.Since(began); took < SilenceLeaderMax {
			t.Errorf("the process ended after %v, too early", took)
		}
		for _, s := range c.others(leader) {
			if _, leading := s.Leadership(); leading {
				t.Error("another node led while the process was alive, so failStopLog is not needed")
			}
		}
		// The process has ended, so nothing more is heard of it.
		c.part(leader.cfg.Node)
		next := c.others(leader)
		c.await("another node leads", func() bool {
			for _, s := range next {
				if now, leading := s.Leadership(); leading && now > term {
					return true
				}
			}
			return false
		})
		close(d.hang)
		c.stop(leader.cfg.Node)
		if _, err := waiting.Wait(); !errors.Is(err, ErrUnknown) {
			t.Errorf("the entry that was being written: %v", err)
		}
		c.acknowledge(2)
		d.fault[leader.cfg.Node].Store(nil)
		c.heal()
		c.open(leader.cfg.Node)
		c.same()
	})
}

// No other node could lead instead of a single node.
func TestFailStop_SingleNodeWaitsForASlowDisk(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newCluster(t, 1)
		d := withDisks(t, c)
		propose(t, c.leader().Replica, partner())
		alone := c.leader()
		d.fault[alone.cfg.Node].Store(&errHang)
		waiting := alone.Propose(encode(t, customer(1)))
		select {
		case err := <-alone.log.fatal:
			t.Fatalf("the node ended: %v", err)
		case <-time.After(SilenceFollowerMax + time.Second):
		}
		close(d.hang)
		if _, err := waiting.Wait(); err != nil {
			t.Error(err)
		}
	})
}

func TestFailStop_LeaderWaitsForItsDiskUntilOthersCanReplaceIt(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newCluster(t, 3)
		d := withDisks(t, c)
		propose(t, c.leader().Replica, partner())
		c.same()
		leader := c.leader()
		down := c.others(leader)[0].cfg.Node
		c.stop(down)
		d.fault[leader.cfg.Node].Store(&errHang)
		leader.Propose(encode(t, customer(1)))
		select {
		case err := <-leader.log.fatal:
			t.Errorf("the leader ended, although one voter cannot elect another: %v", err)
		case <-time.After(SilenceFollowerMax + time.Second):
			c.open(down)
			fatal := leader.log.told(t)
			wantError(t, fatal, fatal, "the leader may wait 3s")
		}
		close(d.hang)
	})
}

func TestFailStop_FollowerWithAFailedDiskEndsAndTheOthersContinue(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newCluster(t, 3)
		d := withDisks(t, c)
		propose(t, c.leader().Replica, partner())
		c.same()
		leader := c.leader()
		term, _ := leader.Leadership()
		follower := c.others(leader)[0]
		d.fault[follower.cfg.Node].Store(&errDisk)
		propose(t, leader.Replica, customer(1))
		wantError(t, follower.log.told(t), errDisk, "free or replace the disk")
		propose(t, leader.Replica, customer(2))
		for _, s := range c.others(follower) {
			select {
			case err := <-s.log.fatal:
				t.Errorf("node %d ended as well: %v", s.cfg.Node, err)
			default:
			}
		}
		if now, leading := leader.Leadership(); !leading || now != term {
			t.Errorf("the leader lost its leadership of term %d: term %d, leading %t", term, now, leading)
		}
		c.stop(follower.cfg.Node)
		d.fault[follower.cfg.Node].Store(nil)
		c.open(follower.cfg.Node)
		c.same()
	})
}

func TestFollowerWithAHungDiskDoesNotDelayTheOthers(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newCluster(t, 3)
		d := withDisks(t, c)
		propose(t, c.leader().Replica, partner())
		c.same()
		leader := c.leader()
		follower := c.others(leader)[0]
		d.fault[follower.cfg.Node].Store(&errHang)
		for n := range uint64(20) {
			propose(t, leader.Replica, customer(n+1))
		}
		if has(follower.Replica, 20) {
			t.Error("the disk did not hang, so this test checks nothing")
		}
		close(d.hang)
		c.same()
	})
}

// damagedLog returns other contents than were stored for the entries up to an index.
type damagedLog struct {
	diskLog
	upTo *atomic.Uint64
}

func (l damagedLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.diskLog.GetLog(index, entry)
	if index <= l.upTo.Load() {
		entry.Data = append(entry.Data, 'x')
	}
	return err
}

// With the third node gone, the two that are left could otherwise never go on: the leader ended whenever the other one
// asked for the entry.
func TestFollowerGetsASnapshotInPlaceOfADamagedEntry(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newCluster(t, 3)
		var damaged atomic.Uint64
		for node, s := range c.nodes {
			s.seam.wrap = func(real diskLog) diskLog { return damagedLog{real, &damaged} }
			c.open(node)
		}
		propose(t, c.leader().Replica, partner())
		c.same()
		behind := c.others(c.leader())[0]
		c.stop(behind.cfg.Node)
		behind.seam.wrap = nil // its own disk is sound
		c.acknowledge(1)
		c.acknowledge(2)
		c.same()
		rest, covered := c.others(nil), uint64(math.MaxUint64)
		for _, s := range rest {
			if err := s.Snapshot(); err != nil {
				t.Fatal(err)
			}
			covered = min(covered, s.snapshots.newest())
		}
		c.acknowledge(3)
		c.same()
		for _, s := range rest { // afterwards, no entry is in memory
			c.stop(s.cfg.Node)
		}
		damaged.Store(covered)
		for _, s := range rest {
			c.open(s.cfg.Node)
		}
		c.acknowledge(4)
		c.stop(c.others(c.leader())[0].cfg.Node)
		c.open(behind.cfg.Node)
		c.await("the node has received a snapshot", func() bool { return fromAnother(behind.Replica) })
		c.acknowledge(5)
		c.same()
	})
}
