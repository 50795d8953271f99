package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sort"

	"netbank/cluster/journal"
)

// PageBytes is the stored size of the events at which a page of the feed ends. That is about 3,000 events.
const PageBytes = 256 << 10

// Page is a part of the feed.
type Page struct {
	Events []journal.Event
	Next   Cursor // where to read on; it advances without events, too
}

// GapError means that the events right after a cursor cannot be read.
type GapError struct {
	Next     Cursor           // the first cursor after which there are events again
	Restored bool             // Next is in a later generation, so the restore may have undone events before the cursor
	Silent   []journal.NodeID // coordinators that may have the events, but have not answered or are behind
}

func (e *GapError) Error() string {
	switch {
	case e.Restored:
		return fmt.Sprintf("feed: the journal was restored; its events continue after %v", e.Next)
	case len(e.Silent) > 0:
		return fmt.Sprintf("feed: only the nodes %v, which do not answer, may have the events up to %v", e.Silent, e.Next)
	}
	return fmt.Sprintf("feed: the events up to %v are not kept", e.Next)
}

// Read returns the next events after a cursor, or none if this node has applied no more. It gets a range that this node
// lacks from another coordinator, and otherwise returns a *GapError.
func (f *Feed) Read(ctx context.Context, after Cursor) (Page, error) {
	return f.ReadInto(ctx, after, new(Buffer))
}

// Lacks reports whether a cursor names an event that its entry certainly does not have.
func (f *Feed) Lacks(ctx context.Context, event Cursor) bool {
	if event.Position == 0 {
		return false
	}
	page, err := f.Read(ctx, Cursor{Generation: event.Generation, Index: event.Index, Position: event.Position - 1})
	return err == nil && page.Next.Compare(event) > 0 && (len(page.Events) == 0 || page.Events[0].Cursor != event)
}

// Buffer is the memory for the events of a page, which a reader who follows the feed uses again and again.
type Buffer struct{ events []journal.Event }

// ReadInto is Read with a page that is valid until the buffer is used again.
func (f *Feed) ReadInto(ctx context.Context, after Cursor, into *Buffer) (Page, error) {
	for ctx.Err() == nil {
		c, err := f.readOwn(after)
		if err == nil && c.Missing {
			c, err = f.readOthers(ctx, after, c.Next)
		}
		if gap, ok := errors.AsType[*GapError](err); ok {
			gap.Restored = gap.Next.Generation > after.Generation && len(gap.Silent) == 0
		}
		if err != nil {
			return Page{}, err
		}
		events, err := into.parse(c.Records, after)
		if err != nil || len(events) > 0 || c.Next == after {
			return Page{events, c.Next}, err
		}
		after = c.Next
	}
	return Page{}, ctx.Err()
}

// chunk is what one node has after a cursor. It is sent between nodes as JSON.
type chunk struct {
	Records []byte `json:"records,omitempty"` // those with events
	Next    Cursor `json:"next"`
	Missing bool   `json:"missing,omitempty"` // the node lacks the range up to Next
}

// readOwn reads from one of this node's segments.
func (f *Feed) readOwn(after Cursor) (chunk, error) {
	c := chunk{Next: after}
	if after.Compare(f.End()) >= 0 {
		return c, nil
	}
	var (
		s    segment
		from mark
		next Cursor // where the segment should end
	)
	err := f.locked(func() error {
		err := f.flush()
		i := sort.Search(len(f.segments), func(i int) bool { return f.segments[i].start.Compare(after) > 0 })
		if i > 0 {
			s = f.segments[i-1]
			from.cursor = s.start
		}
		if next = f.written; i < len(f.segments) {
			next = f.segments[i].start
		} else if m := sort.Search(len(f.marks), func(m int) bool { return f.marks[m].cursor.Compare(after) > 0 }); m > 0 {
			from = f.marks[m-1]
		}
		return err
	})
	if err == nil && s.bytes > 0 {
		err = c.fill(f.path(s.start), from, s.bytes-from.offset)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return c, fmt.Errorf("feed: %w", err)
	}
	if c.Next == after {
		c.Next, c.Missing = next, true
	}
	return c, nil
}

// fill adds the records after c.Next in a part of a file.
func (c *chunk) fill(path string, from mark, size int64) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return scan(io.NewSectionReader(file, from.offset, size), size, func(r *record) bool {
		if c.Next.Generation < r.generation && c.Next.Compare(from.cursor) > 0 { // beyond the entry to which a restore went back
			c.Next, c.Missing = Cursor{Generation: r.generation}, true
			return false
		}
		if from.cursor = r.end(); r.end().Compare(c.Next) > 0 {
			if c.Next = r.end(); len(r.events()) > 0 {
				if c.Records == nil {
					c.Records = make([]byte, 0, min(size, PageBytes+markBytes))
				}
				c.Records = append(c.Records, r.raw...)
			}
		}
		return len(c.Records) < PageBytes
	})
}

// parse returns the events after a cursor in records.
func (b *Buffer) parse(records []byte, after Cursor) ([]journal.Event, error) {
	events := slices.Grow(b.events[:0], len(records)/64) // few events are smaller
	for len(records) > 0 {
		first := len(events)
		r, ok := cutRecord(records)
		if ok {
			events, ok = journal.ParseEvents(events, r.events())
		}
		if !ok {
			return nil, fmt.Errorf("feed: the events after %v are in a form that this version cannot read; upgrade this node", after)
		}
		for i := range events[first:] {
			e := &events[first+i]
			e.Cursor, e.At = Cursor{Generation: r.generation, Index: r.index, Position: uint32(i + 1)}, r.stamp
		}
		records = records[len(r.raw):]
	}
	b.events = events
	if first := slices.IndexFunc(events, func(e journal.Event) bool { return e.Cursor.Compare(after) > 0 }); first >= 0 {
		return events[first:], nil
	}
	return nil, nil
}
