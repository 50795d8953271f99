package commands

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
	"netbank/internal/archive"
	"netbank/internal/feed"
	"netbank/internal/notices"
)

// replayWithEvents replays a plan, and keeps the events for the restored node's feed, so that notices and readers go on.
func (r *restore) replayWithEvents(ctx context.Context, cfg replica.ReplayConfig, p *archive.Plan, to io.Writer) (_ replica.Replayed, err error) {
	if r.events, err = os.MkdirTemp(cfg.Scratch, "netbank-replay-events-"); err != nil {
		return replica.Replayed{}, fmt.Errorf("%w: %w", replica.ErrScratch, err)
	}
	first, sent, inspect := p.FirstEvent(), false, cfg.Inspect
	cfg.Inspect = func(m *journal.Machine) {
		inspect(m)
		sent = notices.SentBefore(m, first)
	}
	replayed, err := replayInto(ctx, cfg, p, math.MaxUint64, filepath.Join(r.events, "log"), to)
	if err != nil || sent {
		return replayed, err
	}
	// Notices may have waited since before the snapshot. The bank matters more than they do, so a failure ends no restore.
	if earlier, err := p.Earlier(ctx); err == nil {
		cfg.Inspect, cfg.Later = nil, nil
		if _, err := replayInto(ctx, cfg, earlier, replayed.Snapshot, filepath.Join(r.events, "earlier"), io.Discard); err != nil {
			cfg.Logger.Warn("notices that waited since before the snapshot may not be sent", "error", err)
		}
	}
	return replayed, ctx.Err()
}

// replayInto replays a plan up to an entry, and writes the events into a directory.
func replayInto(ctx context.Context, cfg replica.ReplayConfig, p *archive.Plan, last uint64, dir string, to io.Writer) (replica.Replayed, error) {
	events := feed.New(feed.Config{Keep: math.MaxInt64, KeepBytes: math.MaxInt64, Logger: slog.New(slog.DiscardHandler)}) // the node prunes them
	if err := events.Open(dir); err != nil {
		return replica.Replayed{}, fmt.Errorf("%w: %w", replica.ErrScratch, err)
	}
	cfg.Events = events.Append
	snapshot := p.Snapshot(ctx)
	defer snapshot.Close()
	replayed, err := replica.Replay(ctx, cfg, snapshot, func(yield func(replica.LogEntry, error) bool) {
		for entry, err := range p.Entries(ctx) {
			if !yield(entry, err) || entry.Index >= last {
				return
			}
		}
	}, to)
	if failed := events.Close(); failed != nil && err == nil {
		err = fmt.Errorf("%w: %w", replica.ErrScratch, failed)
	}
	return replayed, err
}
