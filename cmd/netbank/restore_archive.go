package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"netbank/cluster/kek"
	"netbank/cluster/replica"
	"netbank/cmd/internal/agent"
	"netbank/cmd/internal/archive"
)

// archiveSource says what was read from an archive.
type archiveSource struct {
	Location   string    `json:"location"`
	Generation string    `json:"generation"`
	Snapshot   uint64    `json:"snapshotIndex"` // the entry after which the log was replayed
	Reaches    time.Time `json:"reaches"`       // the archive has everything up to then, or up to --until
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
	var until time.Time
	if cfg.Until != 0 {
		until, cfg.Until = cfg.Until.Time(), 0
	}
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
	if err != nil {
		return usage("%w. Nothing was written", err)
	}
	replayed, err := r.replayWithEvents(ctx, cfg, p, to)
	if broken, ok := errors.AsType[*replica.BrokenLogError](err); ok {
		err = broken.Err
	}
	if errors.Is(err, archive.ErrDamaged) || errors.Is(err, replica.ErrBackup) {
		return &agent.Error{Code: agent.ExitUsage, Err: fmt.Errorf("%w. Nothing was written", err)}
	}
	r.source = &archiveSource{Location: a.String(), Generation: p.Generation, Snapshot: replayed.Snapshot, Reaches: p.Reaches}
	return explainReplay(err)
}
