package chaos

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/cluster/replica"
	"netbank/internal/archive"
	"netbank/internal/lab/harness"
)

func (r *rig) archiveDir() string { return filepath.Join(r.dir, "archive") }

// digests identify the state of a journal, in memory and in its store.
type digests struct {
	live, stored [32]byte
	err          error
}

func (d *digests) take(m *journal.Machine) {
	d.live = m.Digest()
	d.stored, d.err = m.StoreDigest()
}

// checkArchive restores from the archive, and compares the state with that of the leader after the same entry.
func (r *rig) checkArchive(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settleLimit)
	defer cancel()
	leader, err := r.leader(ctx, settleLimit)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrFound, err)
	}
	var want, got digests
	own, err := r.readBackup(ctx, leader, want.take)
	if err != nil {
		return fmt.Errorf("chaos: back up the leader: %w", err)
	}
	result, err := os.Create(filepath.Join(r.dir, "archive.backup"))
	if err != nil {
		return fmt.Errorf("chaos: %w", err)
	}
	defer result.Close()
	var replayed replica.Replayed
	err = harness.Poll(ctx, func() (_ bool, err error) {
		if err = result.Truncate(0); err == nil {
			replayed, err = r.replayArchive(ctx, own.Header, got.take, io.NewOffsetWriter(result, 0))
		}
		return replayed.Header.Index >= own.Header.Index, err
	})
	if err != nil {
		return fmt.Errorf("%w: the archive does not reach the leader's entry %d: %w", ErrFound, own.Header.Index, err)
	}
	if got != want || got.err != nil {
		return fmt.Errorf("%w: after entry %d, the archive gives the digests %x and %x (%v), but the leader has %x and %x (%v)",
			ErrFound, own.Header.Index, got.live, got.stored, got.err, want.live, want.stored, want.err)
	}
	cfg := replica.RestoreConfig{From: result, Name: "the archive", Dir: filepath.Join(r.dir, "restored"), AcceptClock: true}
	restored, err := replica.Restore(cfg)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrFound, err)
	}
	say("archive: restored from the snapshot at entry %d and the log up to entry %d, with %d finished payments; the state is the leader's",
		replayed.Snapshot, replayed.Header.Index, restored.Finished)
	return nil
}

// readBackup opens the state in a node's backup.
func (r *rig) readBackup(ctx context.Context, n *node, inspect func(*journal.Machine)) (none replica.Replayed, _ error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, n.demo.Operator.URL+"/api/v1/backup", nil)
	if err != nil {
		return none, err
	}
	req.Header.Set("Authorization", "Bearer "+r.cluster.Token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return none, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return none, fmt.Errorf("it answers %s", resp.Status)
	}
	noEntries := func(func(replica.LogEntry, error) bool) {}
	return replica.Replay(ctx, replica.ReplayConfig{Scratch: r.dir, Inspect: inspect}, resp.Body, noEntries, io.Discard)
}

// replayArchive replays the archive up to the end of a backup, or as far as it reaches.
func (r *rig) replayArchive(ctx context.Context, end replica.BackupHeader, inspect func(*journal.Machine), to io.Writer) (none replica.Replayed, _ error) {
	key, err := kek.Load(filepath.Join(r.dir, "kek"))
	if err != nil {
		return none, err
	}
	a, err := archive.Open(r.archiveDir(), archive.S3{}, key)
	if err != nil {
		return none, err
	}
	plan, err := a.Plan(ctx, "", end.Stamp.Time())
	if err != nil {
		return none, err
	}
	snapshot := plan.Snapshot(ctx)
	defer snapshot.Close()
	return replica.Replay(ctx, replica.ReplayConfig{Scratch: r.dir, Inspect: inspect}, snapshot, func(yield func(replica.LogEntry, error) bool) {
		for entry, err := range plan.Entries(ctx) {
			if entry.Index > end.Index || !yield(entry, err) {
				return
			}
		}
	}, to)
}
