package ops

import (
	"sync"
	"time"
)

// probe calls a function that may hang. Concurrent callers share one call, so that at most one goroutine hangs.
type probe[T any] struct {
	lock    sync.Mutex
	pending *probeCall[T]
}

type probeCall[T any] struct {
	since time.Time
	done  chan struct{}
	value T
}

// call returns the result of f, or since when it has been pending.
func (g *probe[T]) call(f func() T) (value T, since time.Time, ok bool) {
	g.lock.Lock()
	a := g.pending
	if a == nil {
		a = &probeCall[T]{since: time.Now(), done: make(chan struct{})}
		g.pending = a
		go func() {
			a.value = f()
			g.lock.Lock()
			g.pending = nil
			g.lock.Unlock()
			close(a.done)
		}()
	}
	g.lock.Unlock()
	// A ticker drops the ticks of a pause of the whole process, so such a pause does not look as if f hung.
	const ticks = 4
	ticker := time.NewTicker(GlanceTimeout / ticks)
	defer ticker.Stop()
	for range ticks {
		select {
		case <-a.done:
			return a.value, a.since, true
		case <-ticker.C:
		}
	}
	return value, a.since, false
}
