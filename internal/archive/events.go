package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/feed"
)

// EventsEvery is the time between two parts of the events.
const EventsEvery = time.Second

// Feed is a coordinator's feed of events, whose pages end with an entry. *feed.Feed implements it.
type Feed interface {
	ReadInto(ctx context.Context, after journal.Cursor, into *feed.Buffer) (feed.Page, error)
	End() journal.Cursor
}

// eventsCopy is how far a term has copied the feed. The parts cover all entries, also those without events, so that missing
// ones show.
type eventsCopy struct {
	*term
	open []eventsOf // nil: not known yet

	// Memory that each part uses again.
	page  feed.Buffer
	lines []byte
}

// eventsOf is a generation whose events the feed may have: the term's own, or one whose last events a restore has brought back.
type eventsOf struct {
	generation
	next uint64 // the entry with which the next part begins; 0: the feed has no more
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

// resume finds out where the events of this generation, and of those before it, end in the archive.
func (c *eventsCopy) resume(ctx context.Context) (open []eventsOf, err error) {
	all, err := c.archive.generations(ctx)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(g generation) bool { return g.journal != c.generation.journal || g.began >= c.generation.began })
	next, err := c.firstLacking(ctx)
	if err != nil {
		return nil, err
	}
	open = []eventsOf{{c.generation, next}}
	for _, g := range all {
		last, err := c.archive.lastPart(ctx, g.file(eventsName))
		if err != nil {
			return nil, err
		}
		open = append(open, eventsOf{g, last.last + 1})
	}
	return open, nil
}

// firstLacking returns the first entry that the two newest folders lack. They have a gap if an older copy of the storage was
// mounted during a write.
func (c *eventsCopy) firstLacking(ctx context.Context) (uint64, error) {
	folders, err := c.archive.folders(ctx, c.generation.file(eventsName))
	if err != nil {
		return 0, err
	}
	parts, err := c.archive.parts(ctx, folders[max(len(folders)-2, 0):]...)
	next := uint64(1)
	for i, p := range outermost(parts) {
		if i == 0 || p.first <= next {
			next = p.last + 1
		}
	}
	return next, err
}

// flush writes the events that the archive lacks.
func (c *eventsCopy) flush(ctx context.Context) (err error) {
	if c.open == nil {
		c.open, err = c.resume(ctx)
	}
	now, end := c.Node.LogPosition().Stamp, c.Feed.End()
	for i := range c.open {
		for before, of := uint64(0), &c.open[i]; err == nil && of.next != 0 && of.next != before; {
			before = of.next
			err = c.putPart(ctx, of, end, now)
		}
	}
	return err
}

// putPart writes the next events, or skips what the feed does not have. A part without events gets the stamp.
func (c *eventsCopy) putPart(ctx context.Context, of *eventsOf, end journal.Cursor, stamp journal.Millis) error {
	c.lines = c.lines[:0]
	at, ended := journal.Cursor{Generation: of.began, Index: of.next}, false
	for !ended && at.Compare(end) < 0 && len(c.lines) < PartBytesMax/2 {
		page, err := c.Feed.ReadInto(ctx, at, &c.page)
		if err != nil && at.Index > of.next || err == nil && page.Next.Compare(at) <= 0 {
			break
		}
		if gap, ok := errors.AsType[*feed.GapError](err); ok && len(gap.Silent) == 0 {
			if of.next > 1 && !gap.Restored {
				c.Logger.Error("archive: it lacks events that no coordinator has any more", "from", at, "to", gap.Next)
			}
			if of.next = gap.Next.Index; gap.Restored {
				of.next = 0
			}
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the events: %w", err)
		}
		at.Index = page.Next.Index
		if i := slices.IndexFunc(page.Events, func(e journal.Event) bool { return e.Cursor.Generation != of.began }); i >= 0 {
			at.Index, ended, stamp, page.Events = page.Events[i].Cursor.Index, true, page.Events[i].At, page.Events[:i] // journal.restored
		}
		if len(page.Events) > 0 {
			c.lines, stamp = page.AppendJSON(c.lines), page.Events[len(page.Events)-1].At
		}
	}
	if at.Index > of.next {
		if err := c.archive.putPart(ctx, c.archive.newPart(of.file(eventsName), of.next, at.Index-1, stamp), c.lines); err != nil {
			return err
		}
	}
	if of.next = at.Index; ended {
		of.next = 0
	}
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

// FirstEvent returns the cursor before the events that a replay of the plan yields.
func (p *Plan) FirstEvent() journal.Cursor {
	return journal.Cursor{Generation: p.base.generation.began, Index: p.base.index + 1}
}

// WriteEvents writes the events after a cursor as JSON lines: those of the named generation, or else of all, oldest first. The
// zero cursor begins with the oldest event that is kept. It stops at a gap within a generation. If one lacks its last events,
// as it may after a disaster, it goes on with the next, and returns that error at the end.
func (a *Archive) WriteEvents(ctx context.Context, to io.Writer, name string, after journal.Cursor) error {
	all, err := a.generationsFrom(ctx, name, after)
	if err == nil && len(all) == 1 { // an earlier generation may have had entries that a disaster took
		err = a.awaitCursor(ctx, all[0], after)
	}
	if err != nil {
		return err
	}
	var lacking error
	fromOldest := after == journal.Cursor{}
	for i, g := range all {
		if i > 0 {
			after = journal.Cursor{Generation: g.began}
		}
		parts, last, err := a.eventParts(ctx, g)
		if err != nil {
			return errors.Join(lacking, err)
		}
		due := max(after.Index, 1)
		for f := range a.fetch(ctx, slices.DeleteFunc(outermost(parts), func(p part) bool { return p.last < due })) {
			if fromOldest {
				due, fromOldest, lacking = f.first, false, nil
			}
			lines, err := linesAfter(f.body, after)
			if err != nil {
				err = a.damaged(f.name(), err)
			} else if after.Position > 0 && !bytes.Contains(f.body, fmt.Appendf(nil, `{"cursor":"%v"`, after)) {
				err = fmt.Errorf("this journal never had the cursor %v; check that it is from this bank, or leave out --after", after)
			}
			if err = cmp.Or(a.eventsMissing(g, due, f.first), f.err, err); err == nil {
				_, err = to.Write(lines)
			}
			if err != nil {
				return errors.Join(lacking, err)
			}
			if f.last >= due { // parts may overlap
				due, after = f.last+1, journal.Cursor{Generation: g.began, Index: f.last + 1}
			}
		}
		if due <= last {
			lacking = errors.Join(lacking, fmt.Errorf("the events of the last entries, %d to %d, are not under %s, because they are too old, were lost, "+
				"or were not written before the bank stopped; a restore from the archive brings back the newest", due, last, a.path(g.file(eventsName))))
		}
	}
	return lacking
}

// awaitCursor returns an error unless a generation reaches a cursor. One that a node has just given out gets some time to arrive.
func (a *Archive) awaitCursor(ctx context.Context, g generation, cursor journal.Cursor) error {
	for began := time.Now(); ; time.Sleep(a.timeout / 30) {
		log, logErr := a.lastPart(ctx, g.file(logName))
		events, eventsErr := a.lastPart(ctx, g.file(eventsName))
		end := journal.Cursor{Generation: g.began, Index: max(log.last, events.last) + 1}
		if err := cmp.Or(logErr, eventsErr); err != nil || cursor.Compare(end) <= 0 {
			return err
		}
		if time.Since(began) > a.timeout/3 {
			return fmt.Errorf("this archive never had the cursor %v, and ends at %v; check that the cursor is from this bank, "+
				"and with `netbank archive status` that the archive is up to date", cursor, end)
		}
	}
}

// generationsFrom returns the named generation or, without a name, those of the journal from the cursor's on.
func (a *Archive) generationsFrom(ctx context.Context, name string, after journal.Cursor) ([]generation, error) {
	all, err := a.generations(ctx)
	if err != nil {
		return nil, err
	}
	first, fromOldest := cmp.Or(name, fmt.Sprint(int64(after.Generation))), after == journal.Cursor{}
	if name == "" && fromOldest {
		if len(all) > 0 && !slices.ContainsFunc(all, func(g generation) bool { return g.journal != all[0].journal }) {
			return all, nil
		}
		first = "" // choose refuses
	}
	g, err := a.choose(ctx, first, never)
	switch {
	case err != nil:
		return nil, err
	case !fromOldest && after.Generation != g.began:
		return nil, fmt.Errorf("the cursor %v is not of generation %s; leave out --after or --generation", after, g)
	case name != "":
		return []generation{g}, nil
	}
	return slices.DeleteFunc(all, func(other generation) bool { return other.journal != g.journal || other.began < g.began }), nil
}

// eventParts lists the parts of a generation's events, and returns the last entry of its log. A running bank writes the events
// a second later than the log, so they get some time to reach it.
func (a *Archive) eventParts(ctx context.Context, g generation) (parts []part, last uint64, err error) {
	h, err := a.getHead(ctx, g)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrDamaged) {
		return nil, 0, err
	}
	log, err := a.lastPart(ctx, g.file(logName))
	last = max(h.Index, log.last)
	for began := time.Now(); err == nil; time.Sleep(a.timeout / 100) {
		parts, err = a.stream(ctx, g.file(eventsName))
		if slices.ContainsFunc(parts, func(p part) bool { return p.last >= last }) || max(time.Since(began), time.Since(h.At.Time())) > a.timeout/3 {
			break
		}
	}
	return parts, last, err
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
