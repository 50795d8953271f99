package replica

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

func newestSnapshot(r *Replica) (id, dir string) {
	list, _ := r.snapshots.List()
	return list[0].ID, filepath.Join(r.snapshots.path, list[0].ID)
}

// sendNewest reads at most so many bytes of the newest snapshot, as Raft does for another node.
func sendNewest(r *Replica, bytes int64) error {
	id, _ := newestSnapshot(r)
	_, stream, err := r.snapshots.Open(id)
	if err != nil {
		return err
	}
	defer stream.Close()
	_, err = io.Copy(io.Discard, io.LimitReader(stream, bytes))
	return err
}

func TestSnapshotRepair_ANodeJoinsALeaderWithADamagedSnapshot(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var n uint64
		c := newBusyCluster(t, &n)
		leader := c.leader()
		_, dir := newestSnapshot(leader.Replica)
		spoil(t, filepath.Join(dir, liveName))
		c.join(4)
		c.same()
		c.await("the damage is forgotten", func() bool { return leader.Stats().SnapshotDamage == nil })
	})
}

// idleAfterSnapshot returns a node that has applied nothing since its newest snapshot, and that snapshot's directory.
func idleAfterSnapshot(t *testing.T) (r *Replica, log *lines, dir string) {
	t.Helper()
	cfg, log := testConfig(t, t.TempDir())
	r = start(t, cfg)
	propose(t, r, partner(), customer(1), create(1), cancel(1))
	if err := r.Snapshot(); err != nil {
		t.Fatal(err)
	}
	_, dir = newestSnapshot(r)
	return r, log, dir
}

func TestSnapshotRepair_NeedsNoNewEntry(t *testing.T) {
	f := func(damage func(dir string) error) {
		t.Helper()
		r, _, dir := idleAfterSnapshot(t)
		want := digest(t, r)
		if err := damage(dir); err != nil {
			t.Fatal(err)
		}
		if sendNewest(r, 1<<30) == nil {
			t.Fatal("the damage was not noticed")
		}
		await(t, "a sound snapshot", func() bool { return r.Stats().SnapshotDamage == nil && sendNewest(r, 1<<30) == nil })
		r.Close()
		cfg, _ := testConfig(t, r.cfg.Dir)
		if digest(t, start(t, cfg)) != want {
			t.Error("the state is different after a start")
		}
	}
	f(func(dir string) error { spoil(t, tableOf(t, dir)); return nil })
	f(func(dir string) error { return os.Remove(tableOf(t, dir)) })
	f(func(dir string) error { return os.Truncate(filepath.Join(dir, liveName), 1) })
}

func TestSnapshotRepair_DamageThatTheStoreSharesIsNamedAndNeverHidden(t *testing.T) {
	r, log, dir := idleAfterSnapshot(t)
	table := tableOf(t, dir)
	await(t, "the store has read its new tables", func() bool { return r.machine.store.db.Metrics().Table.PendingStatsCollectionCount == 0 })
	if err := os.Truncate(table, 10); err != nil {
		t.Fatal(err)
	}
	wantError(t, sendNewest(r, 1<<30), errStream)
	await(t, "an attempt", func() bool { return contains(log, "cannot be replaced") })
	wantError(t, r.Stats().SnapshotDamage, errStream, filepath.Base(table))
	if sendNewest(r, 0) == nil || r.Stats().Snapshots != 1 {
		t.Error("the snapshot is sent again, or another one was taken")
	}
	if err := r.takeSnapshot(); err != nil {
		t.Fatal(err)
	}
	if sendNewest(r, 1<<30) == nil {
		t.Error("the next snapshot passes the damaged table on as sound")
	}
}

func TestSnapshotRepair_AnInterruptedTransferIsNoDamage(t *testing.T) {
	r, _, _ := idleAfterSnapshot(t)
	for _, bytes := range []int64{50, 1 << 30} {
		if err := sendNewest(r, bytes); err != nil || r.Stats().SnapshotDamage != nil || r.Stats().Snapshots != 1 {
			t.Errorf("after %d bytes: %v, %+v", bytes, err, r.Stats())
		}
	}
}
