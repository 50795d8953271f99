//go:build slow

package archive

import (
	"bytes"
	"math"
	"os"
	"slices"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

func TestClosedDayHasFewFiles(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), atFullHour(t)
	c := b.start(t, a, true)
	for range 24 {
		c.parts(t, 3)
		// Events are copied apart from the log. After one slow write, an hour would have no part of its own.
		eventually(t, "the hour's events", func() bool {
			last, err := a.lastPart(t.Context(), c.writer.generation.file(eventsName))
			return err == nil && last.last == b.LogPosition().Applied
		})
		b.pass(time.Hour)
	}
	b.pass(time.Hour)
	count := func(pattern string) int { return len(files(a, pattern)) }
	eventually(t, "a part for each hour", func() bool { return count("log/*/*") == 24 && count("events/*/*") == 24 })
	eventually(t, "few heads, although the idle bank writes more", func() bool { return count("heads/*") < 2*headsKept })
	t.Logf("a day: %d parts, %d snapshots, %d heads", count("*/*/*"), count("snapshots/*"), count("heads/*"))
	b.isWhole(t, a)
}

// Twelve debits a second, at 2 kB each for log and events together. A part stands for ten seconds.
func TestBusyHourIsMergedIntoPartsOfTheLargestSize(t *testing.T) {
	t.Parallel()
	a, data := inDirectory(t), make([]byte, 10*12*2000)
	a.store.prepare(true)
	var p part
	for i := uint64(1); i <= 360; i++ {
		p = a.newPart(generation{0, 1}.file(logName), i, i, journal.Millis(i))
		if err := a.putPart(t.Context(), p, appendEntry(nil, replica.LogEntry{Term: i, Data: data})); err != nil {
			t.Fatal(err)
		}
	}
	mustMerge(t, a, p.folder, 20)
	t.Logf("24 such hours have %d files", 24*len(files(a, "log/*/*")))
	count := uint64(0)
	for f := range a.fetch(t.Context(), must(a.parts(t.Context(), p.folder))) {
		for _, e := range must(a.entriesOf(f)) {
			if count++; e.Index != count || e.Term != count || !bytes.Equal(e.Data, data) {
				t.Fatalf("entry %d has index %d and term %d", count, e.Index, e.Term)
			}
		}
	}
	mustMerge(t, must(Open(a.location, S3{}, nil)), p.folder, 20) // the next leader reads no part, and so needs no key
	if err := a.removeParts(t.Context(), p.stream, math.MaxInt64, func(part) bool { return true }); err != nil || count != 360 || files(a, "log/*") != nil {
		t.Errorf("%d entries; pruning leaves %v: %v", count, files(a, "log/*"), err)
	}
}

func TestReadersGoOnWhilePartsAreMerged(t *testing.T) {
	t.Parallel()
	original, b, log, events := unmerged(t)
	for name, read := range map[string]func(*Archive) bool{
		"restore": func(a *Archive) bool { b.holds(t, a, ""); return true },
		"verify":  func(a *Archive) bool { return must(a.Inspect(t.Context(), "", true)).Generations[0].Problems == nil },
		"events":  func(a *Archive) bool { return must(archivedEvents(a, journal.Cursor{})) == b.feedFrom(1) },
	} {
		// The merge comes after the nth list of a folder, or overtakes it: then that lacks a part in the middle, or the end.
		for n := range 3 {
			for i, seen := range []func([]object) []object{
				slices.Clone[[]object], func(all []object) []object { return slices.Delete(all, 1, 2) }, func(all []object) []object { return all[:1] },
			} {
				a, lists := inDirectory(t), map[string]int{}
				os.CopyFS(a.location, os.DirFS(original.location))
				withFaults(a).afterList = func(listed string, all []object) []object {
					lists[listed]++
					for _, f := range []folder{log, events} {
						if f.name() == listed && lists[listed] == n+1 {
							mustMerge(t, must(Open(a.location, S3{}, testKey())), f, 1)
							return seen(all)
						}
					}
					return all
				}
				if !read(a) {
					t.Errorf("%s fails after list %d, case %d", name, n, i)
				}
			}
		}
	}
}
