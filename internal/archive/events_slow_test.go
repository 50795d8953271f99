//go:build slow

package archive

import (
	"strings"
	"testing"

	"netbank/cluster/journal"
)

func TestEventsComeBackOnceAndInOrder(t *testing.T) {
	inBoth(t, func(t *testing.T, a *Archive) {
		b := newBank(t)
		first := b.start(t, a, true)
		first.eventParts(t, a, 1)
		second := b.start(t, a, true)
		second.eventParts(t, a, 2)
		first.stop()
		b.commit(2)
		second.stop()
		want := b.feedFrom(1)
		if got, err := archivedEvents(a, journal.Cursor{}); err != nil || got != want {
			t.Fatalf("%v\n%s\nwant\n%s", err, got, want)
		}
		for line := range strings.Lines(b.feedFrom(1)) {
			want = want[len(line):]
			if got, err := archivedEvents(a, must(journal.ParseCursor(strings.Split(line, `"`)[3]))); err != nil || got != want {
				t.Fatalf("after %s: %v\n%s", line, err, got)
			}
		}
	})
}
