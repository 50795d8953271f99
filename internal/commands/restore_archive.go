package commands

import (
	"cmp"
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
	"netbank/internal/agent/keys"
	"netbank/internal/archive"
	"netbank/internal/exit"
)

// archiveSource says what was read from an archive.
type archiveSource struct {
	Location   string    `json:"location"`
	Generation string    `json:"generation"`
	Snapshot   uint64    `json:"snapshotIndex"`  // the entry after which the log was replayed
	Reaches    time.Time `json:"reaches"`        // the archive has everything up to then, or up to --until
	Until      time.Time `json:"until,omitzero"` // with the offset in which it was understood
	// LeftBehind are the generations with entries from the gap of an earlier restore, whose hold has not ended.
	LeftBehind  []string             `json:"leftBehind,omitempty"`
	Protections *replica.Protections `json:"protections,omitempty"` // from after --until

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
		if err = refuseRunning(ctx, p); err == nil {
			r.lastWrites, err = p.LastWrites(ctx)
		}
	}
	if err != nil {
		return usage("%w. Nothing was written", err)
	}
	r.source = &archiveSource{Location: a.String(), Generation: p.Generation, Reaches: p.Reaches, Until: until, plan: p}
	cfg.Inspect = r.inspector(ctx, key)
	var unread []string
	if !until.IsZero() {
		cfg.Later, unread = r.laterHistories(ctx, a, p)
	}
	replayed, err := r.replayWithEvents(ctx, cfg, p, to)
	if r.source.Protections = replayed.Protections; err == nil && len(unread) > 0 {
		r.source.Protections = cmp.Or(replayed.Protections, &replica.Protections{ReadTo: replayed.Header.Stamp})
		r.source.Protections.Unread = append(r.source.Protections.Unread, unread...)
	}
	if broken, ok := errors.AsType[*replica.BrokenLogError](err); ok {
		err = broken.Err
	}
	if errors.Is(err, archive.ErrDamaged) || errors.Is(err, replica.ErrBackup) {
		return &exit.Error{Code: exit.CodeUsage, Err: fmt.Errorf("%w. Nothing was written", err)}
	}
	if r.source.Snapshot = replayed.Snapshot; err == nil && r.heldSince != 0 {
		r.source.LeftBehind, err = p.LeftBehind(ctx, r.heldSince)
	}
	return explainReplay(err)
}

// laterHistories returns what leads to the end of the plan's generation, and to that of the newest one.
func (r *restore) laterHistories(ctx context.Context, a *archive.Archive, p *archive.Plan) (all []replica.History, unread []string) {
	for _, generation := range []string{p.Generation, ""} {
		end, err := a.Plan(ctx, generation, time.Time{})
		if err != nil {
			unread = append(unread, err.Error())
			continue
		}
		for range r.SkipSnapshots {
			if earlier, err := end.Earlier(ctx); err == nil { // otherwise the replay reports the damage
				end = earlier
			}
		}
		if generation != "" || end.Generation != p.Generation && end.SameJournal(p) {
			all = append(all, end)
		}
	}
	return all, unread
}

// refuseRunning keeps a second bank from being made while the first one runs.
func refuseRunning(ctx context.Context, p *archive.Plan) error {
	name, err := p.Running(ctx, archive.WatchFor)
	if err == nil && name != "" {
		err = fmt.Errorf("generation %s is still being written, so its cluster is running; stop all its nodes, or to practise, add --dry-run or --drill", name)
	}
	return err
}

// refuseDrill keeps a drill, whose payments no real core has booked, from becoming the bank. live lacks the journal's store.
func (r *restore) refuseDrill(live *journal.Machine, backup io.ReadSeeker) error {
	if counts := live.Counts(); r.Drill || counts.ReferenceRange() < journal.ReferenceRanges {
		return nil
	}
	if r.source != nil && r.Generation == "" { // drills of version 0.3.0 wrote to archives, and have only their range
		return usage("generation %s has the references of a drill; name the bank's with --generation (`netbank archive status %s` lists them). "+
			"Nothing was written", r.source.Generation, r.From)
	}
	if r.sealing == nil {
		if err := r.inspectBackup(backup, nil); err != nil {
			return err
		}
	}
	if r.ofDrill {
		return usage("%s is from a drill; restore the bank's own backup or archive, or add --drill. Nothing was written", r.name())
	}
	return nil
}

// inspector notes what only a replay shows, because it has the customers too.
func (r *restore) inspector(ctx context.Context, key *kek.Key) func(*journal.Machine) {
	return func(m *journal.Machine) {
		if r.ofDrill = m.Drill(); key == nil {
			return
		}
		sealing, _ := keys.SealingOf(ctx, m, key) // fails only with ctx, and then the replay does
		r.sealing, r.heldSince = &sealing, m.Counts().Restored
	}
}

// inspectBackup unpacks a backup to look at its store; with a key, also at its secrets.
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
