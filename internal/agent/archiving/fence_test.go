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
			proof := f.awaitProof(t.Context(), f.leaderWait(), func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() })
			if proof != nil || time.Since(began) != want {
				t.Errorf("after %v the proof is %v, want none after %v", time.Since(began), proof, want)
			}
		}
	})
}

// startTakes returns how long OpenFence waits at a node that last ran under a boot ID, if the archive's mark appears late.
func startTakes(ctx context.Context, t *testing.T, lastBoot []byte, mountedAfter time.Duration) time.Duration {
	write := func(dir, name string, text []byte) {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Error(err)
		}
	}
	var c config.Config
	c.DataDir = t.TempDir()
	c.Archive = t.TempDir()
	c.ArchiveSnapshotEvery = time.Hour
	c.ArchiveKeep = time.Hour
	c.ArchiveEventsKeep = time.Hour
	write(c.DataDir, generationName, nil)
	write(c.DataDir, bootName, lastBoot)
	mount := time.AfterFunc(mountedAfter, func() { write(c.Archive, "netbank-archive", nil) })
	defer mount.Stop()
	synctest.Wait()
	began := time.Now()
	if _, err := OpenFence(ctx, &c, nil, slog.New(slog.DiscardHandler), nil); err != nil {
		t.Error(err)
	}
	return time.Since(began)
}

var earlierBoot = []byte("an earlier boot")

func TestAStartWaitsLongForAMount_OnlyAfterABoot(t *testing.T) {
	f := func(lastBoot []byte, mountedAfter, want time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			if took := startTakes(t.Context(), t, lastBoot, mountedAfter); took != want {
				t.Errorf("last run under %q, mounted after %v: the start took %v, want %v", lastBoot, mountedAfter, took, want)
			}
		})
	}
	f(bootID(), 0, 0)
	f(bootID(), 950*time.Millisecond, time.Second)
	f(bootID(), time.Hour, FenceStartWait)
	f(earlierBoot, 0, 0)
	f(earlierBoot, time.Minute-time.Millisecond, time.Minute)
	f(earlierBoot, time.Hour, FenceBootWait)
}

func TestAStopEndsTheWaitForAMount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if took := startTakes(ctx, t, earlierBoot, time.Hour); took != 5*time.Second {
			t.Errorf("stopped after 5s, the start took %v", took)
		}
	})
}
