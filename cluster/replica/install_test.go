package replica

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
)

// compacted makes the logs of all running nodes begin after a snapshot, so that a node that is behind needs a snapshot.
func (c *cluster) compacted(n *uint64) {
	c.t.Helper()
	for range 2 {
		for range 10 {
			*n++
			c.acknowledge(*n)
		}
		c.same()
		for _, s := range c.others(nil) {
			if err := s.raft.ReloadConfig(withoutTrailingLogs(s.Replica)); err != nil {
				c.t.Fatal(err)
			}
			if err := s.Snapshot(); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

// smallSegments makes the log really begin after the snapshot: raft-wal continues to serve deleted entries that are in
// its newest segment.
func smallSegments(c *cluster) *cluster {
	for _, s := range c.nodes {
		s.cfg.SegmentBytes = 4 << 10
	}
	return c
}

// newBusyCluster is a cluster of three nodes with small segments and compacted logs.
func newBusyCluster(t *testing.T, n *uint64) *cluster {
	c := smallSegments(newCluster(t, 3))
	for node := range c.nodes {
		c.open(node)
	}
	propose(t, c.leader().Replica, partner())
	c.compacted(n)
	return c
}

// fromAnother reports whether the newest snapshot came from another node.
func fromAnother(r *Replica) bool {
	newest, _, local := r.snapshots.floor()
	return newest > 0 && !local
}

func TestSnapshotIsInstalledOnAnEmptyNodeUnderLoad(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var n uint64
		c := newBusyCluster(t, &n)
		stop := make(chan struct{})
		var acknowledged []uint64
		var load sync.WaitGroup
		load.Go(func() { acknowledged, _ = c.proposers(stop, 1_000_000) })
		c.join(4)
		close(stop)
		load.Wait()
		if !fromAnother(c.nodes[4].Replica) {
			t.Fatal("node 4 received no snapshot")
		}
		c.same()
		for _, n := range acknowledged {
			if !has(c.nodes[4].Replica, n) {
				t.Errorf("customer %d is missing", n)
			}
		}
		c.stop(4)
		c.open(4)
		c.same()
	})
}

func TestSnapshotIsInstalledOnALaggingNodeUnderLoad(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var n uint64
		c := smallSegments(newCluster(t, 3))
		for node := range c.nodes {
			c.open(node)
		}
		propose(t, c.leader().Replica, partner())
		c.same()
		lagging := c.others(c.leader())[0]
		node := lagging.cfg.Node
		c.stop(node)
		c.compacted(&n)
		stop := make(chan struct{})
		var load sync.WaitGroup
		load.Go(func() { c.proposers(stop, 1_000_000) })
		var installed atomic.Int64
		lagging.cfg.OnInstalled = func() { installed.Add(1) }
		c.open(node)
		c.await("the node has received a snapshot", func() bool { return fromAnother(lagging.Replica) })
		c.await("OnInstalled is called", func() bool { return installed.Load() > 0 })
		close(stop)
		load.Wait()
		c.same()
		// The node is a full member again: it takes its own snapshots, restarts from them, and votes.
		c.acknowledge(2_000_000)
		c.same()
		if err := lagging.Snapshot(); err != nil {
			t.Fatal(err)
		}
		c.stop(node)
		c.open(node)
		c.stop(c.others(c.leader())[0].cfg.Node)
		c.acknowledge(2_000_001)
		c.same()
	})
}

// joinSlowly lets node 4 join. It returns when the leader has begun to send it a snapshot, which does not arrive until release
// is closed. sent counts the snapshots that are sent.
func (c *cluster) joinSlowly(leader *testNode) (release chan struct{}, sent *atomic.Int32) {
	c.t.Helper()
	reached := make(chan struct{})
	release, sent = make(chan struct{}), new(atomic.Int32)
	through := func(r io.Reader) io.Reader {
		if sent.Add(1) == 1 {
			close(reached)
			<-release
		}
		return r
	}
	for _, s := range c.nodes {
		s.wire.snapshot.Store(&through)
	}
	c.prepare(4, Joining)
	c.open(4)
	if err := leader.AddNonvoter(c.t.Context(), 4, addressOf(4)); err != nil {
		c.t.Fatal(err)
	}
	<-reached
	return release, sent
}

// acknowledgeAndSnapshot makes the leader take a snapshot after ten more entries.
func (c *cluster) acknowledgeAndSnapshot(leader *testNode, n *uint64) {
	c.t.Helper()
	for range 10 {
		*n++
		c.acknowledge(*n)
	}
	if err := leader.Snapshot(); err != nil {
		c.t.Fatal(err)
	}
}

// A large snapshot takes longer to send than the log after it would last, and the node would need another one each time.
func TestSnapshotIsSentOnce_HoweverManyTheLeaderTakesMeanwhile(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var n uint64
		c := newBusyCluster(t, &n)
		leader := c.leader()
		term, _ := leader.Leadership()
		release, sent := c.joinSlowly(leader)
		for range 3 {
			c.acknowledgeAndSnapshot(leader, &n)
		}
		close(release)
		c.same()
		if now, leading := leader.Leadership(); sent.Load() != 1 && leading && now == term {
			t.Errorf("%d snapshots were sent", sent.Load())
		}
		// Then the log becomes short again.
		before, _ := leader.disk.FirstIndex()
		c.compacted(&n)
		if after, _ := leader.disk.FirstIndex(); after <= before {
			t.Errorf("the log still begins at entry %d", after)
		}
	})
}

// A member that had always been too slow made the leader's log grow until the disk was nearly full.
func TestEverythingIsBounded_TheLogForAMemberThatIsBehind(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var n uint64
		c := newBusyCluster(t, &n)
		leader := c.leader()
		release, _ := c.joinSlowly(leader)
		large, err := os.Create(filepath.Join(leader.cfg.Dir, logName, "large"))
		if err != nil {
			t.Fatal(err)
		}
		defer large.Close()
		// The file has holes, and takes no space.
		begins := func(size int64) uint64 {
			if err := large.Truncate(size); err != nil {
				t.Fatal(err)
			}
			leader.measureDisk()
			for range 2 { // the log reaches back to the older of two snapshots
				c.acknowledgeAndSnapshot(leader, &n)
			}
			first, err := leader.disk.FirstIndex()
			if err != nil {
				t.Fatal(err)
			}
			return first
		}
		before := begins(logBehindMax / 2)
		if now := begins(logBehindMax / 2); now != before {
			t.Errorf("the log begins at entry %d instead of %d, although a member needs it", now, before)
		}
		if now := begins(2 * logBehindMax); now <= before {
			t.Errorf("the log still begins at entry %d", now)
		}
		close(release)
		c.same() // the node gets another snapshot
	})
}

// broken truncates a stream, or changes a byte of it.
type broken struct {
	from  io.Reader
	after int // bytes that are passed on unchanged
	spoil bool
}

func (b *broken) Read(p []byte) (int, error) {
	if b.after == 0 && !b.spoil {
		return 0, io.ErrUnexpectedEOF
	}
	if b.after > 0 {
		p = p[:min(len(p), b.after)]
	}
	k, err := b.from.Read(p)
	if b.spoil && b.after == 0 && k > 0 {
		p[0] ^= 1
		b.spoil, b.after = false, -1
	} else if b.after > 0 {
		b.after -= k
	}
	return k, err
}

func TestInterruptedOrDamagedSnapshotIsSentAgain(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		f := func(what string, fault func(io.Reader) io.Reader) {
			t.Helper()
			var n uint64
			c := newBusyCluster(t, &n)
			var faults atomic.Int32
			for _, s := range c.nodes {
				through := func(r io.Reader) io.Reader {
					if faults.Add(1) > 2 {
						return r
					}
					return fault(r)
				}
				s.wire.snapshot.Store(&through)
			}
			s := c.prepare(4, Joining)
			c.open(4)
			if err := c.leader().AddNonvoter(t.Context(), 4, addressOf(4)); err != nil {
				t.Fatal(err)
			}
			c.await("the snapshot was tried three times", func() bool { return faults.Load() > 2 && fromAnother(s.Replica) })
			c.same()
			entries, err := os.ReadDir(filepath.Join(s.cfg.Dir, snapshotsName))
			if err != nil || len(entries) != 1 {
				t.Errorf("%s: want one snapshot, found %v, %v", what, entries, err)
			}
		}
		f("no data", func(r io.Reader) io.Reader { return &broken{from: r} })
		f("it is cut off", func(r io.Reader) io.Reader { return &broken{from: r, after: 500} })
		f("a byte is damaged", func(r io.Reader) io.Reader { return &broken{from: r, after: 500, spoil: true} })
	})
}

// paused passes on some bytes, reports this, and holds the rest back until it is released.
type paused struct {
	from    io.Reader
	after   int
	reached func()
	release <-chan struct{}
}

func (p *paused) Read(b []byte) (int, error) {
	if p.after <= 0 {
		p.reached()
		<-p.release
		return 0, io.ErrUnexpectedEOF
	}
	k, err := p.from.Read(b[:min(len(b), p.after)])
	p.after -= k
	return k, err
}

func TestNodeKilledDuringASnapshotTransferContinuesFromItsLastCompleteState(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		f := func(what string, keeps bool) {
			t.Helper()
			var n uint64
			c := newBusyCluster(t, &n)
			lagging := c.others(c.leader())[0]
			node := lagging.cfg.Node
			c.stop(node)
			had := n
			c.compacted(&n)
			if !keeps {
				lagging = c.prepare(4, Joining)
				lagging.cfg.SegmentBytes = 4 << 10
				node = 4
			}
			reached, release := make(chan struct{}), make(chan struct{})
			var once sync.Once
			var again atomic.Bool
			for _, s := range c.nodes {
				if s.Replica == nil {
					continue
				}
				through := func(r io.Reader) io.Reader {
					if again.Load() {
						return r
					}
					return &paused{from: r, after: 700, reached: func() { once.Do(func() { close(reached) }) }, release: release}
				}
				s.wire.snapshot.Store(&through)
			}
			c.open(node)
			if !keeps {
				if err := c.leader().AddNonvoter(t.Context(), 4, addressOf(4)); err != nil {
					t.Fatal(err)
				}
			}
			<-reached
			crashed := t.TempDir()
			copyTree(t, lagging.cfg.Dir, crashed)
			again.Store(true)
			close(release)
			c.stop(node)
			lagging.cfg.Dir = crashed
			half, err := filepath.Glob(filepath.Join(crashed, snapshotsName, "*"+unfinished))
			if err != nil || len(half) != 1 {
				t.Fatalf("%s: want one unfinished snapshot, found %v", what, half)
			}
			c.part(node)
			c.open(node)
			if has(lagging.Replica, had+1) {
				t.Errorf("%s: the node has customer %d, which is only in the unfinished snapshot", what, had+1)
			}
			c.heal()
			c.same()
			if !fromAnother(lagging.Replica) {
				t.Errorf("%s: the node received no snapshot in the end", what)
			}
		}
		f("a lagging node", true)
		f("an empty node", false)
	})
}

// The node crashes after it has received a snapshot and before it has emptied its log.
func TestNodeWithASnapshotAheadOfItsLogCatchesUp(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var n uint64
		c := newBusyCluster(t, &n)
		lagging := c.others(c.leader())[0]
		node := lagging.cfg.Node
		c.stop(node)
		before := filepath.Join(t.TempDir(), "log")
		copyTree(t, filepath.Join(lagging.cfg.Dir, logName), before)
		c.compacted(&n)
		c.open(node)
		c.await("the node has received a snapshot", func() bool { return fromAnother(lagging.Replica) })
		c.same()
		c.stop(node)
		if err := os.RemoveAll(filepath.Join(lagging.cfg.Dir, logName)); err != nil {
			t.Fatal(err)
		}
		copyTree(t, before, filepath.Join(lagging.cfg.Dir, logName))
		c.acknowledge(1_000_000)
		c.open(node)
		if !contains(lagging.log, "past the log's end") {
			t.Error("the log was not behind the snapshot, so this test checks nothing")
		}
		c.same()
		c.stop(c.others(c.leader())[0].cfg.Node)
		c.acknowledge(1_000_001)
	})
}

func TestFailStop_FullDiskDuringASnapshotTransferEndsOnlyThatNode(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var n uint64
		c := newBusyCluster(t, &n)
		s := c.prepare(4, Joining)
		c.open(4)
		s.snapshots.sync = func(*os.File) error { return syscall.ENOSPC }
		if err := c.leader().AddNonvoter(t.Context(), 4, addressOf(4)); err != nil {
			t.Fatal(err)
		}
		fatal := s.log.told(t)
		wantError(t, fatal, syscall.ENOSPC, "free or replace the disk", "start this node again")
		c.acknowledge(1_000_000)
		c.stop(4)
		if left, _ := os.ReadDir(filepath.Join(s.cfg.Dir, snapshotsName)); len(left) != 0 {
			t.Errorf("unfinished files were left: %v", left)
		}
		c.open(4) // the disk has room again
		c.same()
	})
}

func TestFailStop_NodeEndsIfItCannotLoadASnapshot(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var n uint64
		c := newBusyCluster(t, &n)
		s := c.prepare(4, Joining)
		c.open(4)
		s.machine.dir = filepath.Join(s.cfg.Dir, versionName) // a file, so no directory can be created in it
		if err := c.leader().AddNonvoter(t.Context(), 4, addressOf(4)); err != nil {
			t.Fatal(err)
		}
		wantError(t, s.log.told(t), syscall.ENOTDIR, "could not be loaded")
		c.stop(4)
		c.open(4)
		if s.Stats().AppliedIndex == 0 {
			t.Error("the node did not start from its complete snapshot")
		}
		c.same()
	})
}

func TestSnapshotSinkTellsDiskErrorsFromStreamErrors(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip("this machine has no /dev/full:", err)
	}
	defer full.Close()
	_, err = received{full}.Write([]byte("x"))
	wantError(t, err, errReceive)
	wantError(t, err, syscall.ENOSPC)
	f := func(stream string, sync func(*os.File) error, want error) {
		t.Helper()
		_, err := readStream(strings.NewReader(stream), t.TempDir(), sync)
		wantError(t, err, want)
		if errors.Is(err, errReceive) == errors.Is(err, errStream) {
			t.Errorf("%v must be either a disk error or a stream error", err)
		}
	}
	whole := string(streamOf(t, sample))
	f(whole[:len(whole)/2], notDurable, errStream)
	f(whole, func(*os.File) error { return syscall.EIO }, errReceive)
}
