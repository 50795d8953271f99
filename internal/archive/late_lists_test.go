package archive

import (
	"context"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"
)

// late is a storage that lists a name only some time after it was written, if its folder has a text in its name.
type late struct {
	directory
	folders string
	by      time.Duration
}

func (l late) list(ctx context.Context, folder string, only listRange, progress func()) ([]object, error) {
	all, err := l.directory.list(ctx, folder, listRange{after: only.after}, progress)
	all = slices.DeleteFunc(all, func(o object) bool {
		info, err := os.Stat(l.path(path.Join(folder, o.name)))
		return err == nil && strings.Contains(folder, l.folders) && time.Since(info.ModTime()) < l.by
	})
	if only.count > 0 {
		all = all[:min(only.count, len(all))]
	}
	return all, err
}

// reopened is the archive as another process has it.
func reopened(a *Archive) *Archive { return must(Open(a.location, S3{}, a.key)) }

func TestLateListsCostNoSnapshot(t *testing.T) {
	t.Parallel()
	for _, folders := range []string{"", headsName, snapshotsName, logName} {
		a, b := inDirectory(t), newBank(t)
		a.store = late{directory(a.location), folders, time.Second}
		withFaults(a).beforePut.Store(new(func(name string) {
			if strings.Contains(name, snapshotsName) {
				b.commit(1)
				time.Sleep(120 * time.Millisecond) // six parts, as 3 s are at the real pace
			}
		}))
		c := b.start(t, a, true)
		c.parts(t, 5)
		c.stop()
		b.holds(t, reopened(a), "")
		if all := files(a, "snapshots/*"); len(all) != 1 {
			t.Errorf("with late lists of %q, the snapshots are %v", folders, all)
		}
	}
}

func TestASnapshotThatIsNeverListedIsNotRestorable(t *testing.T) {
	t.Parallel()
	a := inDirectory(t)
	a.store = late{directory(a.location), snapshotsName, time.Hour}
	c := newBank(t).start(t, a, true)
	c.parts(t, 1)
	eventually(t, "the alarm, although the leader keeps changing", func() bool {
		c.leads.Store(time.Now().UnixMilli()/200%2 == 0)
		return c.writer.Status().Unrestorable != nil
	})
}

func TestAWriterThatBeginsAgainKeepsItsFailureAndItsLag(t *testing.T) {
	t.Parallel()
	a, b := inDirectory(t), newBank(t)
	failure := make(chan error, 1)
	failure <- os.ErrPermission
	attempts := make(chan struct{}, 100)
	c := b.start(t, a, true, func(c *Config) {
		c.SealedUnder = func(ctx context.Context) ([]string, error) {
			attempts <- struct{}{}
			select {
			case err := <-failure:
				return nil, err
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
	})
	eventually(t, "an attempt that hangs, and a head", func() bool { return len(attempts) == 2 && files(a, "heads/*") != nil })
	b.pass(time.Minute)
	must(0, os.Rename(files(a, headsName)[0], a.path("lost")))
	eventually(t, "a new term", func() bool { return len(attempts) > 2 })
	if s := c.writer.Status(); s.Err == nil || s.Lag < time.Minute {
		t.Errorf("%+v", s)
	}
}
