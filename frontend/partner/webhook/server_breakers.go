package webhook

import (
	"fmt"
	"sync"
	"time"

	"netbank/frontend/partner/callback"
)

const serversMax = 1024 // servers of one partner of which is remembered that they are down, or have asked us to wait

// circuitBreakers has a circuit breaker for each of a partner's servers that fails or throttles. Each payment may name
// an address of its own, so one server says nothing about the others. They are kept in memory only: if one is
// forgotten, it is tried once more.
type circuitBreakers struct {
	mu sync.Mutex
	of map[string]circuitBreaker // by serverOf
}

type circuitBreaker struct {
	failures int       // in a row; from downAfter on, the server counts as down
	until    time.Time // nothing is sent before
	sending  int       // deliveries under way
	slowTill time.Time // until then it counts as slow
}

// enter returns for how long nothing is to be sent to a server. If that is 0, the caller may send. If the server is down,
// this is then a probe, and no other delivery begins until its outcome is recorded, or its time is over. A slow server gets at
// most share deliveries at once. Whoever sends must leave again.
func (s *circuitBreakers) enter(name string, share int, now time.Time) (wait time.Duration, probe bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.of[name]
	if wait = v.until.Sub(now); wait > 0 {
		return wait, false
	}
	if v.sending >= share && now.Before(v.slowTill) {
		return deliveryTimeout, false // or until one of them has ended: see partnerQueue.up
	}
	if probe = v.failures >= downAfter; probe {
		v.until = now.Add(deliveryTimeout)
	}
	v.sending++
	s.set(name, v)
	return 0, probe
}

// leave ends a delivery that took so long.
func (s *circuitBreakers) leave(name string, took time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.of[name]
	v.sending = max(0, v.sending-1)
	if took > slowAnswer {
		v.slowTill = now.Add(slowFor)
	}
	s.set(name, v)
}

// throttle has nothing sent to a server for some time.
func (s *circuitBreakers) throttle(name string, until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.of[name]
	v.until = until
	s.set(name, v)
}

// fail counts a failure and returns how many there have been in a row. Deliveries that were under way when the server
// went down do not count, for which fail returns 0: eight that fail at once are one outage, not eight failed probes.
func (s *circuitBreakers) fail(name string, probe bool, now time.Time) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.of[name]
	if !probe && now.Before(v.until) {
		return 0
	}
	if v.failures++; v.failures >= downAfter {
		v.until = now.Add(probeAfter(v.failures))
	}
	s.set(name, v)
	return v.failures
}

// up records that a server has answered, and reports whether it was down. If it has asked us to wait meanwhile, it still
// wants that.
func (s *circuitBreakers) up(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.of[name]
	down := v.failures >= downAfter
	if v.failures = 0; down {
		v.until = time.Time{}
	}
	s.set(name, v)
	return down
}

// down reports whether any server is.
func (s *circuitBreakers) down() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.of {
		if v.failures >= downAfter {
			return true
		}
	}
	return false
}

func (s *circuitBreakers) set(name string, v circuitBreaker) {
	if _, ok := s.of[name]; s.of == nil || !ok && len(s.of) >= serversMax {
		s.of = make(map[string]circuitBreaker)
	}
	s.of[name] = v
}

// serverOf returns the scheme, host and port of an address.
func serverOf(uri string) string {
	a, _ := callback.Parse(uri)
	return fmt.Sprintf("%s://%s:%d", a.Scheme, a.Host, a.Port)
}
