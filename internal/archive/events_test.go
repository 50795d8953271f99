package archive

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/feed"
)

func (b *bank) End() journal.Cursor {
	at := b.LogPosition()
	return journal.Cursor{Generation: at.Generation, Index: at.Applied + 1}
}

// Read is a feed with two events for each entry that has a time, in small pages.
func (b *bank) ReadInto(_ context.Context, after journal.Cursor, _ *feed.Buffer) (feed.Page, error) {
	if now := b.End().Generation; after.Generation < now {
		return feed.Page{}, &feed.GapError{Next: journal.Cursor{Generation: now}, Restored: true}
	}
	if lost := b.forgotten.Load(); after.Generation == 0 && after.Index <= lost {
		return feed.Page{}, &feed.GapError{Next: journal.Cursor{Generation: after.Generation, Index: lost + 1}}
	}
	page := feed.Page{Next: after}
	entries, err := b.Replica.Committed(max(after.Index-1, b.forgotten.Load()), 300)
	for _, e := range entries {
		for position := uint32(1); position <= 2 && stampOf(e.Data) != 0; position++ {
			cursor := journal.Cursor{Generation: after.Generation, Index: e.Index, Position: position}
			page.Events = append(page.Events, journal.Event{Cursor: cursor, At: stampOf(e.Data), Subject: "test", Action: "done"})
		}
		page.Next.Index = e.Index + 1
	}
	return page, err
}

// feedFrom returns the lines of the feed from an entry on.
func (b *bank) feedFrom(index uint64) string {
	var lines []byte
	for at := (journal.Cursor{Generation: b.End().Generation, Index: index}); at != b.End(); {
		page := must(b.ReadInto(context.Background(), at, nil))
		lines, at = page.AppendJSON(lines), page.Next
	}
	return string(lines)
}

func archivedEvents(a *Archive, after journal.Cursor) (string, error) {
	var lines bytes.Buffer
	err := a.WriteEvents(context.Background(), &lines, "", after)
	return lines.String(), err
}

// eventParts commits entries whose events go into as many parts.
func (c *coordinator) eventParts(t *testing.T, a *Archive, n int) {
	t.Helper()
	c.caughtUp(t)
	for range n {
		c.commit(3)
		at := c.LogPosition()
		last := fmt.Sprintf(`"%d-%d-2"`, at.Generation, at.Applied)
		eventually(t, "the events", func() bool {
			lines, _ := archivedEvents(a, journal.Cursor{Generation: at.Generation, Index: at.Applied})
			return strings.Contains(lines, last)
		})
	}
}

func TestMissingEventsAreNamed(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	c := b.start(t, a, true)
	c.eventParts(t, a, 2)
	c.stop()
	b.commit(2)
	b.forgotten.Store(b.LogPosition().Applied)
	c = b.start(t, a, true)
	c.eventParts(t, a, 1)
	c.stop()
	next := journal.Cursor{Index: b.forgotten.Load() + 1}
	_, err := archivedEvents(a, journal.Cursor{})
	wantError(t, err, "--after "+next.String())
	if got, err := archivedEvents(a, next); err != nil || got != b.feedFrom(next.Index) {
		t.Errorf("%v\n%s", err, got)
	}
	path := files(a, "events/*/*")[0]
	os.Truncate(path, 100)
	_, err = archivedEvents(a, journal.Cursor{})
	wantError(t, err, path)
	if r := must(a.Inspect(t.Context(), "", true)).Generations[0]; len(r.Problems) != 2 {
		t.Errorf("%+v", r)
	}
}

func TestEventsOutliveTheLog(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	c := b.start(t, a, true, func(c *Config) { c.Keep, c.KeepEvents = time.Hour, 60*time.Hour })
	c.eventParts(t, a, 1)
	oldest := filepath.Dir(files(a, "events/*/*")[0])
	c.age(t, a)
	c.age(t, a)
	eventually(t, "the log is pruned", func() bool { return len(files(a, "snapshots/*")) == 2 })
	must(os.Stat(oldest))
	c.age(t, a)
	eventually(t, "the events are pruned", func() bool { _, err := os.Stat(oldest); return err != nil })
	eventually(t, "an old cursor is told so", func() bool {
		_, err := archivedEvents(a, journal.Cursor{Index: 1})
		return err != nil && strings.Contains(err.Error(), "too old")
	})
}

func TestEventsOfAllGenerationsArePrintedAndAMissingEndIsNamed(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	c := b.start(t, a, true)
	c.eventParts(t, a, 2)
	c.stop()
	old, parts := b.feedFrom(1), files(a, "events/*/*")
	restored := b.restored(t)
	c = restored.start(t, a, true)
	c.eventParts(t, a, 1)
	c.stop()
	a.timeout = time.Second
	first, rest, _ := strings.Cut(old, "\n")
	after, later := must(journal.ParseCursor(strings.Split(first, `"`)[3])), restored.feedFrom(1)
	for cursor, want := range map[journal.Cursor]string{{}: old + later, after: rest + later, {Generation: restored.End().Generation}: later} {
		if got, err := archivedEvents(a, cursor); err != nil || got != want {
			t.Errorf("after %v: %v\n%s\nwant\n%s", cursor, err, got, want)
		}
	}
	var only bytes.Buffer
	if err := a.WriteEvents(t.Context(), &only, "0", journal.Cursor{}); err != nil || only.String() != old {
		t.Errorf("one generation: %v\n%s", err, &only)
	}
	for _, part := range slices.Backward(parts) { // in the end, all are gone
		os.Remove(part)
		got, err := archivedEvents(a, after)
		if wantError(t, err, "last entries", "too old"); !strings.HasSuffix(got, later) {
			t.Errorf("the later generation is not printed:\n%s", got)
		}
	}
	if got, err := archivedEvents(a, journal.Cursor{}); err != nil || got != later {
		t.Errorf("from the oldest that is kept: %v\n%s", err, got)
	}
}
