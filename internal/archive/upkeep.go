package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/cluster/journal"
)

const (
	// SurveyEvery is how often the leader checks that the archive lacks no part, and prunes it.
	SurveyEvery = time.Minute
	// SnapshotBackoffMax is the longest pause after a failed snapshot. The pause doubles, because each attempt loads the node.
	SnapshotBackoffMax = time.Minute
	// surveyRest is how many times its own duration a survey waits. Lists get long where merged parts cannot be deleted.
	surveyRest = 10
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
	var newest snapshotAge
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
			began := time.Now()
			if err := t.survey(ctx, &newest); t.report(ctx, taskSurvey, err) || errors.Is(err, errKept) {
				pause = max(pause, min(surveyRest*time.Since(began), time.Hour))
			} else {
				pause = min(pause, 4*t.every)
			}
			nextSurvey = time.Now().Add(pause)
		}
		var needed, writable bool
		t.locked(func() { needed, writable = t.needs != 0, t.failures[taskLog] == nil })
		if !needed && !t.snapshotDue(newest) {
			t.report(ctx, taskSnapshot, nil) // an earlier term may have failed
			return true
		}
		if !writable || time.Now().Before(nextSnapshot) {
			return true
		}
		s, err := t.putSnapshot(ctx)
		if t.report(ctx, taskSnapshot, err) {
			newest, nextSurvey, backoff = snapshotAge{snapshot: s}, time.Time{}, t.every
		} else {
			backoff = min(2*backoff, SnapshotBackoffMax)
		}
		nextSnapshot = time.Now().Add(backoff)
		return true
	})
}

// snapshotAge is a snapshot, and how much log follows it.
type snapshotAge struct {
	snapshot
	logBytes int64
}

// snapshotDue is true after Keep however little has changed, or a removed customer's record would never be pruned.
func (t *term) snapshotDue(newest snapshotAge) bool {
	age := t.Node.Now() - newest.to
	changed := newest.logBytes*100 >= newest.bytes*int64(t.SnapshotChange)
	return newest.index != 0 && t.Node.LogPosition().Applied > newest.index && age >= millis(t.SnapshotEvery) && (changed || age >= millis(t.Keep))
}

func (t *term) putSnapshot(ctx context.Context) (snapshot, error) {
	used, err := t.SealedUnder(ctx)
	if err != nil {
		return snapshot{}, err
	}
	keys := []string{t.archive.key.Seals()}
	keys = append(keys, slices.DeleteFunc(used, func(id string) bool { return id == keys[0] })...)
	backup, err := t.Node.Backup(t.Program, strings.Join(keys, ","))
	if err != nil {
		return snapshot{}, fmt.Errorf("take a snapshot: %w", err)
	}
	s := snapshot{t.generation, backup.Header().Index, backup.Header().Stamp, t.Node.LogPosition().Stamp, keys, backup.Size()}
	if err = cmp.Or(t.archive.putBackup(ctx, s, backup), backup.Close()); err != nil {
		return s, fmt.Errorf("write a snapshot: %w", err)
	}
	t.locked(func() {
		if t.needs <= s.index {
			t.needs = 0
		}
	})
	t.Logger.Info("archive: a snapshot was written", "archive", t.archive.location, "generation", t.generation.String(), "entry", s.index, "bytes", s.bytes)
	return s, nil
}

// putBackup writes a backup as a snapshot. When it returns, no attempt reads the backup any more, even one that hangs.
func (a *Archive) putBackup(ctx context.Context, s snapshot, backup io.WriterTo) error {
	var reading sync.Mutex
	defer func() {
		reading.Lock()
		defer reading.Unlock()
		backup = nil
	}()
	return a.create(ctx, s.name(), s.bytes, func(ctx context.Context, progress func()) error {
		if _, err := a.admit(ctx, s.generation.journal); err != nil {
			return err
		}
		from, to := io.Pipe()
		context.AfterFunc(ctx, func() { from.Close() }) // ctx ends with the attempt
		go func() {
			reading.Lock()
			defer reading.Unlock()
			if backup != nil {
				_, err := backup.WriteTo(to)
				to.CloseWithError(err)
			}
		}()
		body, size, err := a.encrypt(s.name(), s.keys[0], from, s.bytes)
		if err != nil {
			return err
		}
		return a.store.put(ctx, s.name(), body, size, progress)
	})
}

// survey asks for a snapshot unless a restore would reach the head, prunes, and finds the newest snapshot and the keys in use.
func (t *term) survey(ctx context.Context, newest *snapshotAge) error {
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
		*newest = snapshotAge{p.base, p.logBytes()}
		t.Logger.Warn("archive: it has a gap; a new snapshot is written", "error", p.Missing)
		t.locked(func() { t.needs, t.reach = applied, journal.MillisOf(p.Reaches) })
	default:
		*newest = snapshotAge{p.base, p.logBytes()}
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
		if err := a.removeHeads(ctx, g, base.index); err != nil { // those that were locked when removeOldHeads came by
			return fmt.Errorf("prune: %w", err)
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
		var names []string
		for _, p := range parts {
			if old(p) {
				names = append(names, p.name())
			}
		}
		if len(names) == len(parts) {
			names = append(names, f.mergedMark())
		}
		if err := a.remove(ctx, names...); err != nil {
			return fmt.Errorf("prune: %w", err)
		}
	}
	return nil
}
