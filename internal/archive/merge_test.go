package archive

import (
	"os"
	"strings"
	"testing"
	"time"
)

// atFullHour returns a bank whose hour has just begun.
func atFullHour(t *testing.T) *bank {
	b := newBank(t)
	b.ahead.Add(int64(hour - b.Now()%hour))
	return b
}

// unmerged returns an archive with several parts in one folder of the log and in one of the events, and no writer.
func unmerged(t *testing.T) (a *Archive, b *bank, log, events folder) {
	a, b = inDirectory(t), atFullHour(t)
	c := b.start(t, a, true)
	c.parts(t, 2*ReadParallel)
	c.eventParts(t, a, 4)
	c.stop()
	awaitCalls(t, a)
	g := c.writer.generation
	return a, b, must(a.lastPart(t.Context(), g.file(logName))).folder, must(a.lastPart(t.Context(), g.file(eventsName))).folder
}

func mustMerge(t *testing.T, a *Archive, f folder, want int) {
	t.Helper()
	if err := a.merge(t.Context(), f); err != nil || len(must(a.parts(t.Context(), f))) != want {
		t.Errorf("%v are left, want %d parts: %v", must(a.list(t.Context(), f.name())), want, err)
	}
}

func TestOverlappingPartsAreMergedDuringARestore(t *testing.T) {
	t.Parallel()
	a, b, log, events := unmerged(t)
	for _, f := range []folder{log, events} {
		parts := must(a.parts(t.Context(), f))
		a.putMerged(t.Context(), parts[0:2])
		a.putMerged(t.Context(), parts[1:3])
	}
	p := must(a.Plan(t.Context(), "", time.Time{}))
	index := p.base.index
	for e, err := range p.Entries(t.Context()) {
		if index++; err != nil || e.Index != index {
			t.Fatalf("entry %d, want %d: %v", e.Index, index, err)
		}
		mustMerge(t, a, log, 1)
	}
	mustMerge(t, a, events, 1)
	if b.isWhole(t, a); index != b.LogPosition().Applied {
		t.Errorf("the restore ends at entry %d", index)
	}
}

func TestMergeHidesNoDamageAndLosesNoGoodCopy(t *testing.T) {
	t.Parallel()
	a, b, log, _ := unmerged(t)
	parts := must(a.parts(t.Context(), log))
	a.putMerged(t.Context(), parts)
	merged := a.path(must(a.parts(t.Context(), log))[0].name())
	os.Truncate(merged, 100)
	wantError(t, a.merge(t.Context(), log), merged, "remove that file")
	os.Remove(merged)
	b.isWhole(t, a)

	os.Truncate(a.path(parts[3].name()), 100)
	os.Remove(a.path(parts[8].name()))
	mustMerge(t, a, log, 4)
	problems := strings.Join(must(a.Inspect(t.Context(), "", true)).Generations[0].Problems, "\n")
	if !strings.Contains(problems, parts[3].name()) || !strings.Contains(problems, "are missing") {
		t.Errorf("verify says %s", problems)
	}
}
