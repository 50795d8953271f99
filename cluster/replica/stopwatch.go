package replica

import (
	"sync"
	"time"
)

// stopwatch times an operation that runs once at a time.
type stopwatch struct {
	mu    sync.Mutex
	began time.Time // zero between two runs
	last  time.Duration
}

func (s *stopwatch) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began = time.Now()
}

func (s *stopwatch) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = time.Since(s.began)
	s.began = time.Time{}
}

// delay returns how long the last run took, or the one in progress if that is longer.
func (s *stopwatch) delay() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began.IsZero() {
		return s.last
	}
	return max(s.last, time.Since(s.began))
}
