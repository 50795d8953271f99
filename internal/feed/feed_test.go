package feed

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// twoEvents returns the events of an entry that has two.
func twoEvents(t testing.TB) []byte {
	m, batch := journal.New(journal.NewMemoryStore(), journal.DefaultLimits()), &journal.Batch{Version: journal.VersionNewest}
	for i := range byte(2) {
		batch.Commands = append(batch.Commands, &journal.Command{
			Id: append(make([]byte, 15), i+1), Body: &command.Command_NoteBackup{NoteBackup: &command.NoteBackup{}},
		})
	}
	if _, _, err := m.Apply(0, batch, nil, nil); err != nil {
		t.Fatal(err)
	}
	return m.Events()
}

// node is a feed whose entries have two events each, except every third, which has none.
type node struct {
	*Feed
	t          *testing.T
	dir        string
	events     []byte
	generation journal.Millis
	restored   uint64 // the first entry of that generation
}

func newNode(t *testing.T) *node {
	n := &node{t: t, dir: filepath.Join(t.TempDir(), "events"), events: twoEvents(t)}
	n.open()
	t.Cleanup(func() { n.Close() })
	return n
}

func (n *node) open() {
	n.Feed = New(Config{Keep: time.Hour, KeepBytes: 1 << 30, Logger: slog.New(slog.DiscardHandler)})
	n.segmentBytes = 500
	n.must(n.Open(n.dir))
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) apply(first, last uint64) {
	n.t.Helper()
	for i := first; i <= last; i++ {
		n.must(n.Append(i-1, i, n.generation, journal.Millis(i), n.events[:len(n.events)*int(min(i%3, 1))]))
		n.must(n.locked(n.flush))
	}
}

func (n *node) snapshot(index uint64) { n.must(n.Append(index, index, n.generation, 0, nil)) }

func (n *node) files() []string {
	var paths []string
	for _, s := range n.segments {
		paths = append(paths, n.path(s.start))
	}
	return paths
}

// has wants the events of the entries first to last after a cursor, and then the gap, or with nil the end.
func (n *node) has(after Cursor, first, last uint64, gap *GapError) {
	n.t.Helper()
	var got, want []Cursor
	for i := first; i <= last; i++ {
		for position := range 2 * uint32(min(i%3, 1)) {
			c := Cursor{Index: i, Position: position + 1}
			if i >= n.restored {
				c.Generation = n.generation
			}
			if c.Compare(after) > 0 {
				want = append(want, c)
			}
		}
	}
	page, err := n.Read(n.t.Context(), after)
	for ; len(page.Events) > 0; page, err = n.Read(n.t.Context(), page.Next) {
		for _, e := range page.Events {
			got = append(got, e.Cursor)
		}
	}
	var met *GapError
	if !errors.As(err, &met) {
		n.must(err)
	}
	if !slices.Equal(got, want) || !reflect.DeepEqual(met, gap) {
		n.t.Fatalf("after %v: %v and then %+v\nwant %v and then %+v", after, got, met, want, gap)
	}
}

func at(index uint64) Cursor { return Cursor{Index: index} }

func TestRead_ContinuesAfterEveryCursor(t *testing.T) {
	for _, segmentBytes := range []int64{500, SegmentBytes} {
		n := newNode(t)
		n.must(n.locked(func() error { n.segmentBytes = segmentBytes; return nil }))
		last := uint64(min(segmentBytes/10, 1500)) // enough for several files, or for several marks in one
		n.apply(1, last)
		for i := uint64(0); i <= last+2; i += 1 + last/40 {
			for position := range uint32(3) {
				n.has(Cursor{Index: i, Position: position}, 1, last, nil)
			}
		}
	}
}

func TestRead_KeepsTheCursorOfAReaderWhoIsAhead(t *testing.T) {
	n := newNode(t)
	n.apply(1, 5)
	for _, after := range []Cursor{at(6), {Index: 90, Position: 1}, {Generation: 7, Index: 1}} {
		if page, err := n.Read(t.Context(), after); err != nil || len(page.Events) > 0 || page.Next != after {
			t.Errorf("after %v: %+v, %v", after, page, err)
		}
	}
}

func TestOpen_ReplayAfterACrashLeavesNoDuplicateAndNoHole(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	n, snapshot, last := newNode(t), uint64(0), uint64(0)
	for range 15 {
		n.apply(last+1, last+5)
		if last += 5; random.IntN(3) == 0 {
			snapshot = last
			n.must(n.Sync())
		}
		synced := n.segments[len(n.segments)-1]
		n.apply(last+1, last+3)
		last += 3
		n.must(n.Close())
		newest := n.segments[len(n.segments)-1]
		safe := int64(0)
		if newest.start == synced.start {
			safe = synced.bytes
		}
		text, err := os.ReadFile(n.path(newest.start))
		n.must(err)
		torn := append(text[:safe+random.Int64N(newest.bytes-safe+1)], make([]byte, random.IntN(80))...)
		n.must(os.WriteFile(n.path(newest.start), torn, 0o600))
		n.open()
		n.snapshot(snapshot)
		n.apply(snapshot+1, last)
		n.has(Cursor{}, 1, last, nil)
	}
}

// others are the other coordinators, from number 2. A nil one does not answer.
type others []*node

func (o others) OtherCoordinators() (all []journal.NodeID) {
	for i := range o {
		all = append(all, journal.NodeID(i+2))
	}
	return all
}

func (o others) DialEvents(_ context.Context, node journal.NodeID) (net.Conn, error) {
	if o[node-2] == nil {
		return nil, net.ErrClosed
	}
	near, far := net.Pipe()
	go func() { defer far.Close(); o[node-2].Serve(far) }()
	return near, nil
}

func TestRead_GetsAMissingRangeFromAnotherCoordinatorOrSaysSo(t *testing.T) {
	n, whole, late, behind := newNode(t), newNode(t), newNode(t), newNode(t)
	n.apply(1, 10)
	n.snapshot(30)
	n.apply(31, 40)
	whole.apply(1, 40)
	late.snapshot(20)
	late.apply(21, 40)
	behind.apply(1, 5)
	n.has(Cursor{}, 1, 10, &GapError{Next: at(31)})
	n.has(at(31), 31, 40, nil)
	n.config.Peers = others{nil, whole}
	n.has(Cursor{}, 1, 40, nil)
	n.config.Peers = others{late}
	n.has(Cursor{}, 1, 10, &GapError{Next: at(21)})
	n.has(at(21), 21, 40, nil)
	n.config.Peers = others{nil, late, behind}
	n.has(Cursor{}, 1, 10, &GapError{Next: at(21), Silent: []journal.NodeID{2, 4}})
}

func TestRead_NeverPassesOverADamagedOrDeletedFile(t *testing.T) {
	n := newNode(t)
	n.apply(1, 40)
	n.must(os.Remove(n.files()[1]))
	n.has(Cursor{}, 1, n.segments[1].start.Index-1, &GapError{Next: n.segments[2].start})
	text, err := os.ReadFile(n.files()[2])
	n.must(err)
	text[len(text)-1]++
	n.must(os.WriteFile(n.files()[2], text, 0o600))
	n.has(n.segments[2].start, 1, n.segments[3].start.Index-2, &GapError{Next: n.segments[3].start})
}

func TestPrune_RemovesByAgeAndSizeAndTheReaderIsTold(t *testing.T) {
	n := newNode(t)
	n.apply(1, 60)
	third, newest := n.segments[2].start, n.segments[len(n.segments)-1].start
	n.must(n.locked(func() error {
		n.segments[0].modified, n.segments[1].modified = time.Now().Add(-2*time.Hour), time.Now().Add(-61*time.Minute)
		return n.prune()
	}))
	n.has(at(2), 1, 0, &GapError{Next: third})
	n.has(third, 1, 60, nil)
	n.must(n.locked(func() error { n.config.KeepBytes = 1; return n.prune() }))
	n.has(third, 1, 0, &GapError{Next: newest})
	if left, _ := os.ReadDir(n.dir); len(left) != 1 {
		t.Errorf("%d files are left", len(left))
	}
}

func TestPrune_CountsNeitherAShutdownNorAWrongClock(t *testing.T) {
	const day = 24 * time.Hour
	f := func(name string, removed int, ages ...time.Duration) { // of the files; the last holds for all further ones
		t.Helper()
		n := newNode(t)
		n.apply(1, 60)
		files := n.files()
		n.must(n.Close())
		for i, file := range files {
			n.must(os.Chtimes(file, time.Time{}, time.Now().Add(-ages[min(i, len(ages)-1)])))
		}
		n.Feed = New(Config{Keep: 150 * time.Minute, KeepBytes: 1 << 30, Logger: n.config.Logger})
		n.must(n.Open(n.dir))
		n.must(n.locked(n.prune))
		if left, _ := os.ReadDir(n.dir); len(files)-len(left) != removed {
			t.Errorf("%s: %d of %d files are left, want %d removed", name, len(left), len(files), removed)
		}
	}
	f("a start after eight days, or with a clock that far ahead", 0, 8*day)
	f("the start after that", 0, 8*day, 8*day, 0)
	f("a clock that was ahead for a while", 0, 0, -8*day, 0)
	f("uptime before a shutdown counts", 1, 8*day+3*time.Hour, 8*day+2*time.Hour, 8*day+time.Hour, 8*day)
	f("also under a clock that was ahead", 1, 3*time.Hour-8*day, 2*time.Hour-8*day, time.Hour-8*day, -8*day)
}

func TestRead_GoesOnAcrossARestoreUnlessItHasUndoneTheCursor(t *testing.T) {
	n, joined := newNode(t), newNode(t)
	n.snapshot(10)
	n.apply(11, 20)
	n.must(n.Close())
	n.open()
	n.snapshot(20)
	n.generation, n.restored, joined.generation, joined.restored = 77, 21, 77, 21
	n.apply(21, 30)
	joined.snapshot(30)
	joined.config.Peers = others{n}
	for _, n := range []*node{n, joined} {
		n.has(at(5), 1, 0, &GapError{Next: at(11)})
		for _, after := range []Cursor{at(11), {Index: 20, Position: 1}, at(21), {Generation: 77}} {
			n.has(after, 11, 30, nil)
		}
		for _, after := range []Cursor{{Index: 21, Position: 1}, at(25), at(900), {Generation: 50, Index: 21}} {
			n.has(after, 1, 0, &GapError{Next: Cursor{Generation: 77}, Restored: true})
		}
	}
}

func TestAppend_FailsForGoodOnceAWriteHasFailed(t *testing.T) {
	n := newNode(t)
	n.apply(1, 1)
	n.must(n.locked(n.file.Close))
	n.must(n.Append(1, 2, 0, 0, n.events))
	if n.Sync() == nil || n.Append(2, 3, 0, 0, n.events) == nil {
		t.Error("the feed goes on after a failed write")
	}
}

func FuzzParse(f *testing.F) {
	f.Add(twoEvents(f))
	f.Add(appendRecord(nil, 1, 2, 3, twoEvents(f)))
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, records := range [][]byte{text, appendRecord(nil, 1, 2, 3, text)} {
			events, err := new(Buffer).parse(records, Cursor{})
			if (&Page{Events: events}).AppendJSON(nil); err != nil && len(events) > 0 {
				t.Errorf("%d events and %v", len(events), err)
			}
		}
		if c, err := journal.ParseCursor(string(text)); err == nil {
			if again, err := journal.ParseCursor(c.String()); err != nil || again != c {
				t.Errorf("%q is %v, and then %v", text, c, again)
			}
		}
	})
}
