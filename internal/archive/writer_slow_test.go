//go:build slow

package archive

import (
	"slices"
	"testing"
	"time"

	"netbank/cluster/replica"
)

func TestPruningKeepsEveryMomentOfTheRetention(t *testing.T) {
	inBoth(t, func(t *testing.T, a *Archive) {
		b := newBank(t)
		c := b.start(t, a, true, func(c *Config) { c.Keep = 36 * time.Hour })
		c.parts(t, 1)
		for range 4 {
			c.age(t, a)
		}
		g := c.writer.generation
		eventually(t, "pruning", func() bool {
			snapshots := must(a.snapshots(t.Context(), g))
			return len(snapshots) == 3 && must(a.stream(t.Context(), g.file(logName)))[0].last > snapshots[0].index
		})
		for hours := range 37 {
			until := b.Now() - millis(time.Duration(hours)*time.Hour)
			base, got, err := replay(a, "", until.Time())
			want := slices.DeleteFunc(must(b.Replica.Committed(base, 1<<30)), func(e replica.LogEntry) bool { return stampOf(e.Data) > until })
			if err != nil || len(got) != len(want) {
				t.Fatalf("%d hours ago: %d entries, want %d: %v", hours, len(got), len(want), err)
			}
		}
		_, _, err := replay(a, "", b.Now().Time().Add(-60*time.Hour))
		wantError(t, err, "reaches back to")
		if r := must(a.Inspect(t.Context(), "", true)).Generations[0]; r.Problems != nil {
			t.Errorf("%+v", r)
		}
	})
}
