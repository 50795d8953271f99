package agent

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/internal/agent/host"
)

func TestNoProcessorIsIdleWhileAsManyGoroutinesCompute(t *testing.T) {
	await := func(idle bool) {
		t.Helper()
		for end := time.Now().Add(30 * time.Second); (nodeLoad{}.IdleProcessors() > 0) != idle; time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("the scheduler never says that a processor is idle: %v", idle)
			}
		}
	}
	var done atomic.Bool
	var rounds atomic.Int64
	var computing sync.WaitGroup
	defer done.Store(true)
	for range host.Processors() {
		computing.Go(func() {
			for !done.Load() {
				rounds.Add(1)
			}
		})
	}
	await(false)
	done.Store(true)
	computing.Wait()
	await(true)
}
