package journal

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"netbank/cluster/journal/command"
)

// Cursor is a place in the feed of events. It means the same at every coordinator. The zero Cursor is before all events.
type Cursor struct {
	Generation Millis // see Machine.Generation
	Index      uint64 // of an entry of the Raft log
	Position   uint32 // of an event within the entry, from 1; 0 is before the first
}

// String returns the three numbers with hyphens between them.
func (c Cursor) String() string {
	text, _ := c.MarshalText()
	return string(text)
}

// AppendText implements encoding.TextAppender. It never fails.
func (c Cursor) AppendText(to []byte) ([]byte, error) {
	to = append(strconv.AppendInt(to, int64(c.Generation), 10), '-')
	to = append(strconv.AppendUint(to, c.Index, 10), '-')
	return strconv.AppendUint(to, uint64(c.Position), 10), nil
}

// MarshalText implements encoding.TextMarshaler. It never fails.
func (c Cursor) MarshalText() ([]byte, error) { return c.AppendText(nil) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (c *Cursor) UnmarshalText(text []byte) (err error) {
	*c, err = ParseCursor(string(text))
	return err
}

// ParseCursor is the reverse of String.
func ParseCursor(text string) (Cursor, error) {
	first, rest, _ := strings.Cut(text, "-")
	second, third, _ := strings.Cut(rest, "-")
	generation, err1 := strconv.ParseUint(first, 10, 63)
	index, err2 := strconv.ParseUint(second, 10, 63)
	position, err3 := strconv.ParseUint(third, 10, 32)
	if cmp.Or(err1, err2, err3) != nil {
		return Cursor{}, fmt.Errorf("%.60q is not a cursor; copy the field cursor of an event, such as 0-1842-1", text)
	}
	return Cursor{Millis(generation), index, uint32(position)}, nil
}

// Compare returns -1 if c is before other, 1 if it is after it, and otherwise 0.
func (c Cursor) Compare(other Cursor) int {
	return cmp.Or(cmp.Compare(c.Generation, other.Generation), cmp.Compare(c.Index, other.Index), cmp.Compare(c.Position, other.Position))
}

// noticeQueuesMax bounds the cursors that the journal keeps for customers' notices.
const noticeQueuesMax = 8

// noticesSent moves a queue's cursor, but never back: the command of an earlier leader may arrive late.
func (m *Machine) noticesSent(c *command.NoticesSent, out *Result) {
	cursor, err := ParseCursor(c.GetCursor())
	if err != nil || c.Queue >= noticeQueuesMax || cursor.Generation > m.Generation() {
		out.Verdict = BadCommand
		return
	}
	if old, ok := m.NoticesSent(c.Queue); !ok || cursor.Compare(old) > 0 {
		m.needs(VersionArchive)
		m.set([]byte{keyNoticesSent, byte(c.Queue)}, []byte(cursor.String()))
	}
}

var errNoticesSent = errors.New("the cursor of customers' notices is damaged")

// NoticesSent returns up to where a queue of customers' notices has been sent, or false if that was never recorded.
func (m *Machine) NoticesSent(queue uint32) (cursor Cursor, ok bool) {
	ok, err := m.store.Get([]byte{keyNoticesSent, byte(queue)}, func(value []byte) {
		if cursor.UnmarshalText(value) != nil {
			m.fail(errNoticesSent)
		}
	})
	if err != nil {
		m.fail(err)
	}
	return cursor, ok && err == nil
}
