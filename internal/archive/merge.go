package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path"
	"slices"
	"time"

	"netbank/cluster/journal"
)

// MergeEvery is how often the leader removes old heads and looks for closed hours. An hour is closed that long after its end.
const MergeEvery = 30 * time.Second

// mergedMark is an empty file in a folder that has several parts even when merged. It spares the next leader reading them.
func (f folder) mergedMark() string { return f.name() + "/merged" }

// unlessKept ignores that the storage refuses to delete a redundant file. Pruning removes it later, or reports that it cannot.
func unlessKept(err error) error {
	if errors.Is(err, errKept) {
		return nil
	}
	return err
}

// periodically runs a task every MergeEvery. After a failure it does so sooner, because the status shows that until then.
func (t *term) periodically(ctx context.Context, task task, f func() error) {
	repeat(ctx, t.every*(MergeEvery/PartEvery), func() bool {
		repeat(ctx, 10*t.every, func() bool { return !t.report(ctx, task, f()) })
		return true
	})
}

// removeOldHeads works until ctx is done. A head that version 0.3.0 has left goes too, once there is a newer one.
func (t *term) removeOldHeads(ctx context.Context) {
	a, legacy := t.archive, t.generation.file(legacyHeadName)
	t.periodically(ctx, taskHeads, func() error {
		err := a.removeHeads(ctx, t.generation, math.MaxUint64)
		if old, unread := a.readHead(ctx, legacy, head{}); err == nil && unread == nil {
			if h, unread := a.getHead(ctx, t.generation); unread == nil && h.name() != old.name() {
				err = a.remove(ctx, legacy)
			}
		}
		return unlessKept(err)
	})
}

// mergeClosedHours works until ctx is done, also on the generations before the term's.
func (t *term) mergeClosedHours(ctx context.Context) {
	done := make(map[folder]bool)
	t.periodically(ctx, taskMerge, func() error {
		closed, err := t.closedFolders(ctx)
		if err != nil {
			return err
		}
		before, merged := done, false
		done = make(map[folder]bool) // which forgets the pruned ones
		for _, f := range closed {
			if done[f] = before[f]; !done[f] && err == nil {
				err = t.archive.merge(ctx, f)
				done[f] = err == nil
				merged = merged || done[f]
			}
		}
		if merged {
			t.askForSurvey() // a merged part may hold what was pruned meanwhile
		}
		return err
	})
}

// closedFolders leaves out those of an old key. Nothing is encrypted under it any more, and their names tell that it is needed.
func (t *term) closedFolders(ctx context.Context) (closed []folder, err error) {
	all, err := t.archive.generations(ctx)
	for _, g := range all {
		if g.journal != t.generation.journal || g.began > t.generation.began {
			continue
		}
		for _, stream := range []string{logName, eventsName} {
			folders, failed := t.archive.folders(ctx, g.file(stream))
			closed, err = append(closed, folders...), cmp.Or(err, failed)
		}
	}
	newest := t.Node.Now() - hour - millis(MergeEvery)
	return slices.DeleteFunc(closed, func(f folder) bool { return f.hour > newest || f.key != t.archive.key.Seals() }), err
}

// merge replaces the parts of a folder by few large ones. It writes all before it removes any, so it can stop anywhere.
func (a *Archive) merge(ctx context.Context, f folder) error {
	parts, err := a.parts(ctx, f)
	if outer := outermost(parts); len(outer) > 1 {
		if _, err = a.get(ctx, f.mergedMark(), 1); errors.Is(err, fs.ErrNotExist) {
			err = a.putMerged(ctx, outer)
		}
	}
	if err == nil && len(parts) > 1 {
		err = unlessKept(a.removeContained(ctx, f))
	}
	if err != nil {
		return fmt.Errorf("merge: %w", err)
	}
	return nil
}

// putMerged joins consecutive parts of a folder. A gap stays a gap, and a damaged part stays for verify to name.
func (a *Archive) putMerged(ctx context.Context, parts []part) error {
	var merged fetched
	for f := range a.fetch(ctx, parts) {
		more, err := a.bodyAfter(f, merged.last)
		switch {
		case errors.Is(err, ErrDamaged) || errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case merged.last == 0:
			merged = f
		case f.first <= merged.last+1 && len(merged.body) < PartBytesMax && len(merged.body)+len(more) <= bodyBytesMax:
			merged.body, merged.last, merged.stamp = append(merged.body, more...), f.last, f.stamp
		default:
			if err := a.putPart(ctx, merged.part, merged.body); err != nil {
				return err
			}
			merged = f
		}
	}
	if merged.last == 0 {
		return nil
	}
	if err := a.putPart(ctx, merged.part, merged.body); err != nil || merged.first == parts[0].first {
		return err
	}
	return a.put(ctx, merged.mergedMark(), nil)
}

// bodyAfter returns what a part has after an entry.
func (a *Archive) bodyAfter(f fetched, index uint64) (body []byte, err error) {
	if f.err != nil || f.first > index {
		return f.body, f.err
	}
	if path.Base(f.stream) == eventsName {
		return linesAfter(f.body, journal.Cursor{Generation: generationOf(f.stream).began, Index: index + 1})
	}
	entries, err := a.entriesOf(f)
	for _, e := range entries {
		if e.Index > index {
			body = appendEntry(body, e)
		}
	}
	return body, err
}

// removeContained removes the parts of a folder that another one contains, once that one has been read back.
func (a *Archive) removeContained(ctx context.Context, f folder) error {
	parts, err := a.parts(ctx, f)
	for err == nil && len(parts) > 0 {
		outer := parts[0]
		var names []string
		for parts = parts[1:]; len(parts) > 0 && outer.contains(parts[0]); parts = parts[1:] {
			names = append(names, parts[0].name())
		}
		if len(names) == 0 {
			continue
		}
		if _, err = a.getPart(ctx, outer); err == nil {
			err = a.remove(ctx, names...)
		} else if errors.Is(err, ErrDamaged) {
			err = fmt.Errorf("%w; remove that file", err)
		}
	}
	return err
}
