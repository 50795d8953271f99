package session

import (
	"math"
	"testing"
	"time"

	"netbank/session/derive"
)

func TestSignInsPerSecond_FollowsTheBoundOnMemory(t *testing.T) {
	defer derive.Configure(derive.Settings{})
	f := func(memoryMiB int64, took time.Duration, workers int, rate float64) {
		t.Helper()
		derive.Configure(derive.Settings{MemoryBytes: memoryMiB << 20})
		s := &Store{params: Standard, deriver: new(derive.Pair), hasher: newHasher(1, 1, shortWait)}
		s.SetProcessors(64)
		for range 10 * lastingOver {
			s.hasher.recordDuration(took)
		}
		if got := s.SignInsPerSecond(); s.Pool().Workers != workers || math.Round(got) != rate {
			t.Errorf("%d MiB: %d workers check %.1f a second, want %d and %.0f", memoryMiB, s.Pool().Workers, got, workers, rate)
		}
	}
	f(0, 10*time.Millisecond, 64, 6400)
	f(288, 10*time.Millisecond, 15, 1500)
	f(1, 10*time.Millisecond, 1, 100)
	f(288, 3*time.Second, 15, 5)   // imported hashes of 128 MiB and 400 ms, two at a time
	f(8192, 3*time.Second, 64, 64) // memory is plenty, so the processors were away
}
