package archive

import (
	"encoding/json"
	"os"
	"testing"
	"time"
)

func TestHeadOfVersion030IsReadAndThenRemoved(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	c := b.start(t, a, true)
	c.parts(t, 1)
	g := generationOf(c.writer.Status().Generation)
	legacy := g.file(legacyHeadName)
	c.stop()
	b.commit(3)
	old := must(c.writer.resume(t.Context())) // that version writes the same parts, and only its own head
	if err := old.putEntries(t.Context(), must(b.Committed(old.head.Index, PartBytesMax))); err != nil {
		t.Fatal(err)
	}
	os.WriteFile(a.path(legacy), headLine(must(json.Marshal(old.head))), 0o600)
	if h := must(a.getHead(t.Context(), g)); h.Index != b.LogPosition().Applied {
		t.Errorf("this version sees %+v", h)
	}
	c = b.start(t, a, true)
	c.parts(t, 1)
	eventually(t, "the old head goes", func() bool { return len(files(a, legacyHeadName)) == 0 })
	c.stop()
	if b.isWhole(t, a); len(files(a, "snapshots/*")) != 1 {
		t.Error("the old head has cost a snapshot")
	}
}

func TestDamagedHeadIsNamedAndSuperseded(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	c := b.start(t, a, true)
	c.parts(t, 1)
	c.stop()
	awaitCalls(t, a)
	newest := files(a, "heads/*")[0]
	os.Truncate(newest, 20)
	_, _, err := replay(a, "", time.Time{})
	wantError(t, err, newest)
	b.start(t, a, true).parts(t, 1)
	b.holds(t, a, "")
}
