package replica

import (
	"os"
	"path/filepath"
	"testing"
)

func TestClose_TakesASnapshotOnlyAfterMuchLog(t *testing.T) {
	t.Parallel()
	f := func(logBytes int64, snapshot bool) {
		t.Helper()
		cfg, _ := testConfig(t, t.TempDir())
		r := start(t, cfg)
		last, want := propose(t, r, partner(), customer(1)).Index, digest(t, r)
		r.machine.bytes.Store(logBytes)
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		if r = start(t, cfg); digest(t, r) != want || (r.Stats().SnapshotIndex == last) != snapshot {
			t.Errorf("after %d bytes of log: %+v", logBytes, r.Stats())
		}
	}
	f(closeSnapshotBytes-1, false)
	f(closeSnapshotBytes, true)
}

func TestClose_ALeaderOfOthersDoesNotWaitForASnapshot(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newThreeNodes(t)
		c.acknowledge(1)
		c.same()
		leader := c.leader()
		for _, n := range []*testNode{c.others(leader)[0], leader} {
			n.machine.bytes.Store(closeSnapshotBytes)
			if n.snapshotAtClose(); (n.Stats().Snapshots == 0) != (n == leader) {
				t.Errorf("%+v", n.Stats())
			}
		}
	})
}

func TestClose_AnAbandonedSnapshotLeavesNothing(t *testing.T) {
	t.Parallel()
	cfg, _ := testConfig(t, t.TempDir())
	r, stopped := start(t, cfg), make(chan struct{})
	propose(t, r, customer(1))
	close(stopped)
	r.snapshots.stop = stopped
	err := r.Snapshot()
	if left, _ := os.ReadDir(r.snapshots.path); err == nil || len(left) > 0 {
		t.Errorf("left %v (%v)", left, err)
	}
}

func TestClose_TakesNoSnapshotThatCouldFillTheDisk(t *testing.T) {
	dir := smallDisk(t, "160m")
	cfg, _ := testConfig(t, filepath.Join(dir, "data"))
	r := start(t, cfg)
	propose(t, r, customer(1))
	r.machine.bytes.Store(160 << 20)
	if err := r.Close(); err != nil || r.snapshots.newest() != 0 || !has(start(t, cfg), 1) {
		t.Errorf("snapshot %d (%v)", r.snapshots.newest(), err)
	}
}
