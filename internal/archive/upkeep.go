package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/cluster/journal"
)

const (
	// SurveyEvery is how often the leader checks that the archive lacks no part, and prunes it.
	SurveyEvery = time.Minute
	// SnapshotBackoffMax is the longest pause after a failed snapshot. The pause doubles, because each attempt loads the node.
	SnapshotBackoffMax = time.Minute
	// RemoveParallel is how many parts are removed at once.
	RemoveParallel = 16
)

func millis(d time.Duration) journal.Millis { return journal.Millis(d.Milliseconds()) }

func (t *term) askForSurvey() {
	select {
	case t.resurvey <- struct{}{}:
	default:
	}
}

// upkeep does the slow work beside the log: surveys, pruning and snapshots.
func (t *term) upkeep(ctx context.Context) {
	var newest snapshot
	var nextSurvey, nextSnapshot time.Time
	var under string
	backoff := t.every
	repeat(ctx, t.every/2, func() bool {
		select {
		case <-t.resurvey:
			nextSurvey = time.Time{}
		default:
		}
		if time.Now().After(nextSurvey) || under != t.archive.key.Seals() {
			under = t.archive.key.Seals()
			pause := min(SurveyEvery, t.Keep/2, t.KeepEvents/2)
			if !t.report(ctx, taskSurvey, t.survey(ctx, &newest)) {
				pause = min(pause, 4*t.every)
			}
			nextSurvey = time.Now().Add(pause)
		}
		var needed, writable bool
		t.locked(func() { needed, writable = t.needs != 0, t.failures[taskLog] == nil })
		due := newest.index != 0 && t.Node.Now()-newest.to >= millis(t.SnapshotEvery) && t.Node.LogPosition().Applied > newest.index
		if !needed && !due || !writable || time.Now().Before(nextSnapshot) {
			return true
		}
		s, err := t.putSnapshot(ctx)
		if t.report(ctx, taskSnapshot, err) {
			newest, nextSurvey, backoff = s, time.Time{}, t.every
		} else {
			backoff = min(2*backoff, SnapshotBackoffMax)
		}
		nextSnapshot = time.Now().Add(backoff)
		return true
	})
}

func (t *term) putSnapshot(ctx context.Context) (snapshot, error) {
	used, err := t.SealedUnder(ctx)
	if err == nil {
		_, err = t.archive.admit(ctx, t.generation.journal)
	}
	if err != nil {
		return snapshot{}, err
	}
	keys := []string{t.archive.key.Seals()}
	keys = append(keys, slices.DeleteFunc(used, func(id string) bool { return id == keys[0] })...)
	backup, err := t.Node.Backup(t.Program, strings.Join(keys, ","))
	if err != nil {
		return snapshot{}, fmt.Errorf("take a snapshot: %w", err)
	}
	s := snapshot{t.generation, backup.Header().Index, backup.Header().Stamp, t.Node.LogPosition().Stamp, keys}
	// The pipe frees the backup from a call that hangs.
	from, to := io.Pipe()
	closed := make(chan error)
	go func() {
		_, err := backup.WriteTo(to)
		to.CloseWithError(err)
		closed <- backup.Close()
	}()
	size := backup.Size()
	err = t.archive.do(ctx, t.archive.timeout*(SnapshotTimeout/CallTimeout), func(ctx context.Context, progress func()) error {
		body, size, err := t.archive.encrypt(s.name(), keys[0], &watched{from: from, progress: progress}, size)
		if err != nil {
			return err
		}
		return t.archive.store.put(ctx, s.name(), body, size)
	})
	from.Close()
	if err = cmp.Or(err, <-closed); err != nil {
		return s, fmt.Errorf("write a snapshot: %w", err)
	}
	t.locked(func() {
		if t.needs <= s.index {
			t.needs = 0
		}
	})
	t.Logger.Info("archive: a snapshot was written", "archive", t.archive.location, "generation", t.generation.String(), "entry", s.index, "bytes", size)
	return s, nil
}

// survey asks for a snapshot unless a restore would reach the head, prunes, and finds the newest snapshot and the keys in use.
func (t *term) survey(ctx context.Context, newest *snapshot) error {
	under := t.archive.key.Seals()
	if err := t.prepare(ctx, false); err != nil { // or a mount point would seem to have lost everything
		return err
	}
	p, err := t.archive.plan(ctx, t.generation, never)
	applied := t.Node.LogPosition().Applied
	switch {
	case errors.Is(err, errNoSnapshot):
		t.locked(func() { t.needs, t.reach = applied, 0 })
	case err != nil:
		return err
	case p.Missing != nil:
		*newest = p.base
		t.Logger.Warn("archive: it has a gap; a new snapshot is written", "error", p.Missing)
		t.locked(func() { t.needs, t.reach = applied, journal.MillisOf(p.Reaches) })
	default:
		*newest = p.base
	}
	all, err := t.archive.admit(ctx, t.generation.journal)
	if err != nil {
		return err
	}
	var keys, ended []string
	var failures []error
	for _, g := range all {
		if g.journal != t.generation.journal {
			failures = append(failures, t.rival(ctx, g))
			continue
		}
		failures = append(failures, t.prune(ctx, g))
		more, err := t.archive.keys(ctx, g)
		if err != nil {
			return err
		}
		if g != t.generation && slices.ContainsFunc(more, func(id string) bool { return id != under }) {
			ended = append(ended, t.archive.path(g.String()))
		}
		keys = append(keys, more...)
	}
	t.locked(func() { t.keys, t.ended, t.keysUnder = keys, ended, under })
	return cmp.Or(failures...)
}

// rival returns an error if another journal's generation is still written: both have found the archive empty at the same moment.
func (t *term) rival(ctx context.Context, g generation) error {
	at, err := t.archive.lastWritten(ctx, g)
	since := t.Node.Now() - millis(SeenAgeMax)
	t.locked(func() { since = max(since, t.leadsSince) })
	if err == nil && at > since {
		err = fmt.Errorf("another journal writes generation %s there; give each bank its own --archive", g)
	}
	return err
}

// prune removes what no restore to a moment within Keep needs. So the newest snapshot and the log after it always stay. It
// leaves another generation alone while that may have a cluster, whose settings count there.
func (t *term) prune(ctx context.Context, g generation) error {
	a, now := t.archive, t.Node.Now()
	if g != t.generation {
		if at, err := a.lastWritten(ctx, g); err != nil || now-at < max(millis(t.Keep), millis(SeenAgeMax)) {
			return err
		}
	}
	snapshots, err := a.snapshots(ctx, g)
	if err != nil {
		return err
	}
	if at := newestUntil(snapshots, now-millis(t.Keep)); at >= 0 {
		for _, s := range snapshots[:at] { // before their log, so that no snapshot is left without it
			if err := a.remove(ctx, s.name()); err != nil {
				return fmt.Errorf("prune: %w", err)
			}
		}
		base := snapshots[at]
		if err := a.removeParts(ctx, g.file(logName), base.to, func(p part) bool { return p.last <= base.index }); err != nil {
			return err
		}
	}
	before := now - millis(t.KeepEvents)
	return a.removeParts(ctx, g.file(eventsName), before, func(p part) bool { return p.stamp < before })
}

// removeParts removes the old parts of a stream, none of which ends after until.
func (a *Archive) removeParts(ctx context.Context, stream string, until journal.Millis, old func(part) bool) error {
	folders, err := a.folders(ctx, stream)
	if err != nil {
		return err
	}
	for _, f := range folders {
		if f.hour > until {
			break
		}
		parts, err := a.parts(ctx, f)
		if err != nil {
			return err
		}
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(RemoveParallel)
		for _, p := range parts {
			if old(p) {
				group.Go(func() error { return a.remove(ctx, p.name()) })
			}
		}
		if err := group.Wait(); err != nil {
			return fmt.Errorf("prune: %w", err)
		}
	}
	return nil
}
