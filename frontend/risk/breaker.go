package risk

import (
	"errors"
	"sync"
	"time"
)

// The circuit breaker.
const (
	failuresMax = 5           // checks in a row that the engine may leave unanswered before the circuit breaker opens
	trialEvery  = time.Second // how often a check is let through while it is open
)

// errAway marks the failures that open the circuit breaker. A prompt answer without a decision is none: it may be due to the
// question, and then a few such questions would switch the check off for everybody.
var errAway = errors.New("the engine does not answer")

// breaker spares customers the wait for an engine that does not answer, and the engine their questions.
type breaker struct {
	mu        sync.Mutex
	away      int // checks in a row that have ended with errAway
	undecided int // the same with any error
	trial     time.Time
	logged    time.Time
}

func (b *breaker) admits(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.away < failuresMax {
		return true
	}
	if now.Before(b.trial) {
		return false
	}
	b.trial = now.Add(trialEvery)
	return true
}

// record counts how a check has ended, and reports whether its error is to be logged.
func (b *breaker) record(err error, now time.Time) (log bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.away++; !errors.Is(err, errAway) {
		b.away = 0
	}
	if b.undecided++; err == nil {
		b.undecided = 0
	}
	b.trial = now.Add(trialEvery)
	if log = err != nil && now.Sub(b.logged) >= time.Minute; log {
		b.logged = now
	}
	return log
}

func (b *breaker) silent() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.undecided >= failuresMax
}
