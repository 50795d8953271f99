package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cmd/internal/feed"
)

// EventsEvery is the time between two parts of the events.
const EventsEvery = time.Second

// Feed is a coordinator's feed of events, whose pages end with an entry. *feed.Feed implements it.
type Feed interface {
	Read(ctx context.Context, after journal.Cursor) (feed.Page, error)
	End() journal.Cursor
}

// eventsCopy is how far a term has copied the feed.
type eventsCopy struct {
	*term
	resumed bool
	first   uint64 // the entry with which the next part begins; 0: that of its first event, because none precedes it
	next    uint64 // the entries from first to here have no events
}

// copyEvents follows the feed until ctx is done.
func (t *term) copyEvents(ctx context.Context) {
	c := &eventsCopy{term: t}
	repeat(ctx, t.every*(EventsEvery/PartEvery), func() bool {
		t.report(ctx, taskEvents, c.flush(ctx))
		return true
	})
	if t.Node.Leading() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), StopWait)
		defer cancel()
		_ = c.flush(last) // or the next leader does it
	}
}

// flush writes the events that the archive lacks.
func (c *eventsCopy) flush(ctx context.Context) error {
	if !c.resumed {
		last, err := c.archive.lastPart(ctx, c.generation.file(eventsName))
		if err != nil {
			return err
		}
		if c.resumed = true; last.last != 0 {
			c.first, c.next = last.last+1, last.last+1
		}
	}
	for end := c.Feed.End().Index; c.next < end; {
		before := c.next
		if err := c.putPart(ctx, end); err != nil || c.next == before {
			return err
		}
	}
	return nil
}

// putPart writes the next events, or skips what the feed does not have.
func (c *eventsCopy) putPart(ctx context.Context, end uint64) error {
	var lines []byte
	var stamp journal.Millis
	first, next := c.first, c.next
	for next < end && len(lines) < PartBytesMax/2 {
		page, err := c.Feed.Read(ctx, journal.Cursor{Generation: c.generation.began, Index: next})
		if err != nil && len(lines) > 0 || err == nil && page.Next.Index <= next {
			break
		}
		if gap := (*feed.GapError)(nil); errors.As(err, &gap) && len(gap.Silent) == 0 {
			if c.first != 0 {
				c.Logger.Error("archive: it lacks events that no coordinator has any more", "from_entry", next, "before_entry", gap.Next.Index)
			}
			c.first, c.next = 0, gap.Next.Index
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the events: %w", err)
		}
		if next = page.Next.Index; len(page.Events) > 0 {
			if first == 0 {
				first = page.Events[0].Cursor.Index
			}
			lines, stamp = page.AppendJSON(lines), page.Events[len(page.Events)-1].At
		}
	}
	if len(lines) > 0 {
		if err := c.archive.putPart(ctx, c.archive.newPart(c.generation.file(eventsName), first, next-1, stamp), lines); err != nil {
			return err
		}
		c.first = next
	}
	c.next = next
	return nil
}

// eventsMissing returns an error if a part begins with a later entry than the one that is due.
func (a *Archive) eventsMissing(g generation, due, first uint64) error {
	if first <= due {
		return nil
	}
	return fmt.Errorf("the events of entries %d to %d are not under %s, because they are too old or were lost; go on with --after %v",
		due, first-1, a.path(g.file(eventsName)), journal.Cursor{Generation: g.began, Index: first})
}

// WriteEvents writes a generation's events after a cursor as JSON lines, and returns the names of the other generations. Without
// a name, it reads that of the cursor. The zero cursor begins with the oldest event that is kept, of the generation that Plan chooses.
func (a *Archive) WriteEvents(ctx context.Context, to io.Writer, name string, after journal.Cursor) (others []string, err error) {
	fromOldest := after == journal.Cursor{}
	if name == "" && !fromOldest {
		name = fmt.Sprint(int64(after.Generation))
	}
	g, err := a.choose(ctx, name, never)
	if err != nil {
		return nil, err
	}
	if !fromOldest && after.Generation != g.began {
		return nil, fmt.Errorf("the cursor %v is not of generation %s; leave out --after or --generation", after, g)
	}
	parts, err := a.stream(ctx, g.file(eventsName))
	if err != nil {
		return nil, err
	}
	due := after.Index
	for f := range a.fetch(ctx, slices.DeleteFunc(parts, func(p part) bool { return p.last < after.Index })) {
		if fromOldest {
			due, fromOldest = f.first, false
		}
		if err := errors.Join(a.eventsMissing(g, due, f.first), f.err); err != nil {
			return nil, err
		}
		lines, err := linesAfter(f.body, after)
		if err != nil {
			return nil, a.damaged(f.name(), err)
		}
		if _, err := to.Write(lines); err != nil {
			return nil, err
		}
		if f.last >= due { // parts may overlap
			due, after = f.last+1, journal.Cursor{Generation: g.began, Index: f.last + 1}
		}
	}
	all, err := a.generations(ctx)
	for _, other := range all {
		if other != g {
			others = append(others, other.String())
		}
	}
	return others, err
}

// linesAfter skips the lines up to a cursor.
func linesAfter(lines []byte, after journal.Cursor) ([]byte, error) {
	for line := range bytes.Lines(lines) {
		text, _, _ := bytes.Cut(bytes.TrimPrefix(line, []byte(`{"cursor":"`)), []byte(`"`))
		if cursor, err := journal.ParseCursor(string(text)); err != nil || cursor.Compare(after) > 0 {
			return lines, err
		}
		lines = lines[len(line):]
	}
	return nil, nil
}
