package archive

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// probeEvery is how often a coordinator looks for the snapshot with which a restore would begin.
	probeEvery = 15 * time.Second
	// unrestorableAfter is how long that may fail before the status says so.
	unrestorableAfter = time.Minute
	// rereadBytesPerSecond limits how soon the leader reads the same snapshot again: one of 1 GB after 17 hours.
	rereadBytesPerSecond = 16 << 10
)

// readBack is the result of reading a whole snapshot.
type readBack struct {
	object
	err   error
	again time.Time
}

// probe works until ctx is done. It trusts nothing that the writer knows, and outlasts its terms.
func (w *Writer) probe(ctx context.Context) {
	var last readBack
	failures := 0
	repeat(ctx, w.every*(probeEvery/PartEvery), func() bool {
		err := w.findSnapshot(ctx, &last)
		if failures++; err == nil {
			failures = 0
		}
		if failures <= int(unrestorableAfter/probeEvery) {
			err = nil
		}
		w.locked(func() { w.unrestorable = err })
		return true
	})
}

// findSnapshot checks that the storage lists a snapshot. The leader also reads the newest.
func (w *Writer) findSnapshot(ctx context.Context, last *readBack) error {
	g := generationAt(w.Node.LogPosition())
	objects, err := w.archive.listed(ctx, g.file(snapshotsName), listRange{})
	if err != nil {
		return err
	}
	all := snapshotsAmong(objects, g)
	if len(all) == 0 {
		return fmt.Errorf("%s %w", w.archive.path(g.String()), errNoSnapshot)
	}
	if !w.Node.Leading() {
		return nil
	}
	newest := all[len(all)-1]
	if file := (object{newest.name(), newest.bytes}); file != last.object || time.Now().After(last.again) {
		err := w.archive.verifySnapshot(ctx, newest)
		if err != nil && !errors.Is(err, ErrDamaged) {
			return err
		}
		*last = readBack{file, err, time.Now().Add(time.Duration(file.bytes/rereadBytesPerSecond) * time.Second)}
	}
	return last.err
}
