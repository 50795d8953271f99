package archiving

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"netbank/internal/agent/config"
)

func TestAnArchiveThatHangsDelaysAStartOnce_AndAFailoverBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &Fence{logger: slog.New(slog.DiscardHandler)}
		for _, want := range []time.Duration{3 * time.Second, 200 * time.Millisecond} {
			began := time.Now()
			proof := f.awaitProof(func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() })
			if proof != nil || time.Since(began) != want {
				t.Errorf("after %v the proof is %v, want none after %v", time.Since(began), proof, want)
			}
		}
	})
}

func TestAStartWaitsForAMountThatIsAMomentLate(t *testing.T) {
	f := func(mountedAfter, want time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			write := func(dir, name string) {
				if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
					t.Error(err)
				}
			}
			var c config.Config
			c.DataDir = t.TempDir()
			c.Archive = t.TempDir()
			c.ArchiveSnapshotEvery = time.Hour
			c.ArchiveKeep = time.Hour
			c.ArchiveEventsKeep = time.Hour
			write(c.DataDir, generationName)
			mount := time.AfterFunc(mountedAfter, func() { write(c.Archive, "netbank-archive") })
			defer mount.Stop()
			synctest.Wait()
			began := time.Now()
			_, err := OpenFence(&c, nil, slog.New(slog.DiscardHandler), nil)
			if err != nil || time.Since(began) != want {
				t.Errorf("mounted after %v: the start took %v, want %v: %v", mountedAfter, time.Since(began), want, err)
			}
		})
	}
	f(0, 0)
	f(950*time.Millisecond, time.Second)
	f(time.Hour, FenceStartWait)
}
