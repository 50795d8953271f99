package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/cluster/replica"
	"netbank/internal/agent"
	"netbank/internal/archive"
)

// archiveSource says what was read from an archive.
type archiveSource struct {
	Location   string    `json:"location"`
	Generation string    `json:"generation"`
	Snapshot   uint64    `json:"snapshotIndex"`  // the entry after which the log was replayed
	Reaches    time.Time `json:"reaches"`        // the archive has everything up to then, or up to --until
	Until      time.Time `json:"until,omitzero"` // with the offset in which it was understood
	// LeftBehind are the generations with entries from the gap of an earlier restore, whose hold has not ended.
	LeftBehind []string `json:"leftBehind,omitempty"`

	plan *archive.Plan
}

// replayArchive makes a backup from the archive's snapshot and log.
func (r *restore) replayArchive(to io.Writer) error {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	cfg, err := r.config(r.DataDir, r.Verbose)
	if err != nil {
		return err
	}
	// The archive's reader stops at that time, and knows how to get around a damaged part.
	until, _ := timeFlag("--until", r.Until) // config has checked it
	cfg.Until = 0
	if r.KEKFile == "" {
		return usage("--from %s names an archive, which is encrypted; add --kek-file with the cluster's key-encryption key", r.From)
	}
	key, err := kek.Load(r.KEKFile)
	if err != nil {
		return usage("%w", err)
	}
	a, err := archive.Open(r.From, r.S3, key)
	if err != nil {
		return usage("--from: %w", err)
	}
	p, err := a.Plan(ctx, r.Generation, until)
	for i := uint(0); err == nil && i < r.SkipSnapshots; i++ {
		p, err = p.Earlier(ctx)
	}
	if err == nil {
		err = p.Missing // before the long work
	}
	if err == nil && !r.DryRun && !r.Drill {
		err = refuseRunning(ctx, p)
	}
	if err != nil {
		return usage("%w. Nothing was written", err)
	}
	r.source = &archiveSource{Location: a.String(), Generation: p.Generation, Reaches: p.Reaches, Until: until, plan: p}
	cfg.Inspect = r.inspector(ctx, key)
	replayed, err := r.replayWithEvents(ctx, cfg, p, to)
	if broken, ok := errors.AsType[*replica.BrokenLogError](err); ok {
		err = broken.Err
	}
	if errors.Is(err, archive.ErrDamaged) || errors.Is(err, replica.ErrBackup) {
		return &agent.Error{Code: agent.ExitUsage, Err: fmt.Errorf("%w. Nothing was written", err)}
	}
	if r.source.Snapshot = replayed.Snapshot; err == nil && r.heldSince != 0 {
		r.source.LeftBehind, err = p.LeftBehind(ctx, r.heldSince)
	}
	return explainReplay(err)
}

// refuseRunning keeps a second bank from being made while the first one runs.
func refuseRunning(ctx context.Context, p *archive.Plan) error {
	name, err := p.Running(ctx, archive.WatchFor)
	if err == nil && name != "" {
		err = fmt.Errorf("generation %s is still being written, so its cluster is running; stop all its nodes, or to practise, add --dry-run or --drill", name)
	}
	return err
}

// inspector notes what only a replay shows, because it has the customers too.
func (r *restore) inspector(ctx context.Context, key *kek.Key) func(*journal.Machine) {
	return func(m *journal.Machine) {
		sealing, _ := agent.SealingOf(ctx, m, key) // fails only with ctx, and then the replay does
		r.sealing, r.heldSince = &sealing, m.Counts().Restored
	}
}

// inspectBackup unpacks a backup to look at its secrets.
func (r *restore) inspectBackup(backup io.ReadSeeker, key *kek.Key) error {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	cfg, err := r.config(r.DataDir, r.Verbose)
	if err == nil {
		_, err = backup.Seek(0, io.SeekStart)
	}
	if err != nil {
		return err
	}
	cfg.Inspect = r.inspector(ctx, key)
	if _, err = replica.Replay(ctx, cfg, backup, func(func(replica.LogEntry, error) bool) {}, io.Discard); errors.Is(err, replica.ErrBackup) {
		return withExitCode(fmt.Errorf("%s: %w", r.name(), err))
	}
	return explainReplay(err)
}
