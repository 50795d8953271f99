//go:build slow

package archive

import (
	"testing"
	"time"
)

func TestRestoreFinishesWhenOneTransferInTwentyFails(t *testing.T) {
	t.Parallel()
	s, b := startS3(t), newBank(t)
	s.failEvery.Store(20)
	c := b.start(t, s.open(t), true)
	c.parts(t, 40)
	c.eventParts(t, s.open(t), 1)
	c.stop()
	requests, faults, a := s.requests.Load(), s.faults.Load(), s.open(t)
	for range 5 {
		b.holds(t, a, "")
	}
	t.Logf("5 restores: %d of %d requests failed; writing: %d of %d", s.faults.Load()-faults, s.requests.Load()-requests, faults, requests)
	b.isWhole(t, a)
}

func TestBucketThatForbidsOverwritingAndDeleting(t *testing.T) {
	t.Parallel()
	s, b := startS3(t), newBank(t)
	s.writeOnce.Store(true)
	s.noDeletes.Store(true)
	a := s.open(t)
	c := b.start(t, a, true)
	c.parts(t, 2*headsKept)
	c.stop()
	c = b.start(t, a, true)
	c.age(t, a)
	g := generationOf(c.writer.Status().Generation)
	eventually(t, "a merge", func() bool { return len(outermost(must(a.stream(t.Context(), g.file(logName))))) < headsKept })
	c.eventParts(t, a, 1)
	c.caughtUp(t) // without a complaint
	p := must(a.Plan(t.Context(), "", time.Time{}))
	eventually(t, "the idle bank is seen", func() bool { return must(p.Running(t.Context(), 100*time.Millisecond)) != "" })
	b.isWhole(t, a)

	b.pass(100 * time.Hour)
	b.commit(1)
	c.fails(t, "refuses to delete") // what is past its retention
	b.commit(1)
	now := b.Now().Time()
	eventually(t, "the log goes on", func() bool { return c.writer.Status().Reaches.After(now) })
	b.holds(t, a, "")
	s.noDeletes.Store(false) // the lock ends
	c.age(t, a)
	if t.Logf("%d attempts to overwrite", s.overwrites.Load()); s.overwrites.Load() != 0 {
		t.Fail()
	}
}
