package replica

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// slowLog is on a disk on which every sync takes some time more. In these tests, time is virtual.
type slowLog struct {
	diskLog
	sync *atomic.Int64
}

func (l slowLog) wait(syncs int64) { time.Sleep(time.Duration(syncs * l.sync.Load())) }

func (l slowLog) StoreLogs(entries []*raft.Log) error {
	l.wait(1)
	return l.diskLog.StoreLogs(entries)
}

// Set writes to a file of bbolt, which syncs its pages and then their root.
func (l slowLog) Set(key, value []byte) error {
	l.wait(2)
	return l.diskLog.Set(key, value)
}

func (l slowLog) SetUint64(key []byte, value uint64) error {
	l.wait(2)
	return l.diskLog.SetUint64(key, value)
}

// A cluster of three loses its leader while the disks of the others are slow. Without longer elections, there would be
// no leader until the disks are fast again. If candidates encouraged each other, there would be many more elections.
func TestElection_BringsALeaderOnSlowDisks(t *testing.T) {
	f := func(one, other time.Duration, most uint64) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3)
			c.lifelike = true
			syncs := make(map[*testNode]*atomic.Int64)
			for node, s := range c.nodes {
				sync := new(atomic.Int64)
				syncs[s] = sync
				s.seam.timing = usualTiming
				s.seam.wrap = func(real diskLog) diskLog { return slowLog{real, sync} }
				c.open(node)
			}
			propose(t, c.leader().Replica, partner())
			c.same()
			lost := c.leader()
			before, _ := lost.Leadership()
			left := c.others(lost)
			syncs[left[0]].Store(int64(one))
			syncs[left[1]].Store(int64(other))
			c.stop(lost.cfg.Node)
			term, _ := c.leader().Leadership()
			if elections := term - before; elections > most {
				t.Errorf("with syncs of %v and %v, the leader was found in election %d, want %d at most", one, other, elections, most)
			}
			for _, s := range left {
				c.await("elections are short again", func() bool {
					return s.raft.ReloadableConfig().ElectionTimeout < 2*electionTimeout
				})
			}
		})
	}
	f(0, 0, 1)
	f(150*time.Millisecond, 150*time.Millisecond, 2)
	f(250*time.Millisecond, 250*time.Millisecond, 3)
	f(0, 250*time.Millisecond, 2)
	f(250*time.Millisecond, 0, 2)
}

// crashingLog is on a disk that fails after some more writes of terms and votes, which ends the process.
type crashingLog struct {
	diskLog
	left *atomic.Int64
}

func (l crashingLog) Set(key, value []byte) error {
	if l.left.Add(-1) < 0 {
		return errDisk
	}
	return l.diskLog.Set(key, value)
}

func (l crashingLog) SetUint64(key []byte, value uint64) error {
	if l.left.Add(-1) < 0 {
		return errDisk
	}
	return l.diskLog.SetUint64(key, value)
}

// A node that ended while it wrote a vote once voted in the same term for the candidate of its vote before, although
// that one lacked entries that this node had acknowledged.
func TestNothingAcknowledgedIsLost_HalfAVoteIsNone(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		const always, whole = 1 << 30, 3 // a vote in a new term takes three writes
		for written := range int64(whole + 1) {
			c := newCluster(t, 3)
			var left atomic.Int64
			left.Store(always)
			for node, s := range c.nodes {
				if node == 3 {
					s.seam.wrap = func(real diskLog) diskLog { return crashingLog{real, &left} }
				}
				c.open(node)
			}
			propose(t, c.leader().Replica, partner())
			c.same()
			voter := c.nodes[3]
			mine, term := voter.fenced.mine, voter.raft.CurrentTerm()
			c.stop(1)
			c.stop(2)
			ask := func(candidate journal.NodeID, term, last uint64) bool {
				_, transport := raft.NewInmemTransportWithTimeout("", time.Second)
				transport.Connect(voter.at, voter.wire.InmemTransport)
				header := raft.RPCHeader{
					ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(serverID(candidate)),
					Addr: append(bytes.Clone(mine), addressOf(candidate)...),
				}
				var answer raft.RequestVoteResponse
				// It fails if the voter ends.
				_ = transport.RequestVote(serverID(3), voter.at, &raft.RequestVoteRequest{
					RPCHeader: header, Term: term, LastLogIndex: last, LastLogTerm: last, LeadershipTransfer: true,
				}, &answer)
				return answer.Granted
			}
			if !ask(1, term+1, always) {
				t.Fatal("node 3 does not vote for node 1, whose log is complete")
			}
			left.Store(written)
			if voted := ask(2, term+2, always); voted != (written == whole) {
				t.Fatalf("after %d writes, node 3 has voted: %t", written, voted)
			}
			if written < whole {
				wantError(t, voter.log.told(t), errDisk)
			}
			c.stop(3)
			left.Store(always)
			c.open(3)
			if ask(1, term+2, 0) {
				t.Errorf("after %d writes and a restart, node 3 votes for node 1, whose log is empty", written)
			}
		}
	})
}
