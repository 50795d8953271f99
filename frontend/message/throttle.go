package message

import (
	"maps"
	"math"
	"sync"
	"time"
)

const (
	// Providers answer 429 both for the bank's rate and for one number's. It is the bank's if within refusedOver they have
	// refused FailuresMax numbers, and refusedPart of what they accept.
	refusedOver = 10 * time.Second
	refusedPart = 0.05
	// A message that needs more tries probably fails for its number. It neither shows nor uses up the bank's rate.
	triesPaced = 3
	// Under a rate limit, tries are paced at probeFactor times the accepted rate plus probeMore a second. So a node finds
	// its part of a limit that it shares with others, and notices when the limit rises.
	probeFactor, probeMore = 1.15, 2.0
	acceptedOver           = 2 * time.Second
	// A limit that is no longer met may have been lifted. It counts double after each limitDoubles.
	limitDoubles = 30 * time.Second
	// exhaustedAfter is the longest window of a rate limit. A gateway that accepts nothing for longer is down.
	exhaustedAfter = time.Minute
	latencyOver    = 32 // answers
)

// throttle measures how many messages the gateway takes, and paces the tries while it limits their rate.
type throttle struct {
	lock       sync.Mutex
	latency    time.Duration // mean of the accepted tries
	accepted   float64       // per second, as of acceptedAt
	acceptedAt time.Time
	refused    map[string]time.Time // when numbers got a 429, within refusedOver; at most KeptMax
	unserved   map[string]bool      // up to FailuresMax numbers that got one since a message was accepted
	unservedAt time.Time            // when the first of them did
	pacedUntil time.Time
	next       time.Time // of the next paced try
	limit      float64   // the accepted rate when the gateway last held messages up; 0 if it never has
	limitAt    time.Time
}

func (t *throttle) acceptedRate(now time.Time) float64 {
	return t.accepted * math.Exp(-max(now.Sub(t.acceptedAt), 0).Seconds()/acceptedOver.Seconds())
}

// accept counts an accepted message.
func (t *throttle) accept(now time.Time, took time.Duration) {
	t.lock.Lock()
	defer t.lock.Unlock()
	t.accepted, t.acceptedAt = t.acceptedRate(now)+1/acceptedOver.Seconds(), now
	t.latency += (took - t.latency) / latencyOver
	clear(t.unserved)
}

// refuse counts a 429, and reports whether the gateway has stopped serving anybody. Only with a backlog is the accepted
// rate the gateway's, and not that of the customers.
func (t *throttle) refuse(now time.Time, j *job, backlog bool) (exhausted bool) {
	t.lock.Lock()
	defer t.lock.Unlock()
	if len(t.unserved) == 0 {
		t.unservedAt = now
	}
	if len(t.unserved) < FailuresMax {
		t.unserved[j.To] = true
	}
	if j.tries <= triesPaced {
		maps.DeleteFunc(t.refused, func(_ string, at time.Time) bool { return now.Sub(at) > refusedOver })
		if len(t.refused) < KeptMax {
			t.refused[j.To] = now
		}
		if rate := t.acceptedRate(now); float64(len(t.refused)) >= max(FailuresMax, refusedPart*rate*refusedOver.Seconds()) {
			if t.pacedUntil = now.Add(refusedOver); backlog {
				t.limit, t.limitAt = max(rate, 1), now
			}
		}
	}
	return len(t.unserved) == FailuresMax && now.Sub(t.unservedAt) > exhaustedAfter
}

// paces reports whether the gateway is limiting the bank's rate.
func (t *throttle) paces(now time.Time) bool {
	t.lock.Lock()
	defer t.lock.Unlock()
	return now.Before(t.pacedUntil)
}

// reserve books a try, and returns how long it should wait.
func (t *throttle) reserve(now time.Time) time.Duration {
	t.lock.Lock()
	defer t.lock.Unlock()
	if !now.Before(t.pacedUntil) {
		return 0
	}
	wait := min(max(t.next.Sub(now), 0), TryAgainMax)
	t.next = now.Add(wait + time.Duration(float64(time.Second)/(probeFactor*t.acceptedRate(now)+probeMore)))
	return wait
}

// Backlog returns how many messages a second this node can send, and how many wait for their first try. The rate is 0
// while the gateway is down: customers then use other factors, and a slower line would help nobody.
func (g *Gateway) Backlog() (perSecond float64, waiting int) {
	if g.Failing() {
		return 0, 0
	}
	t := &g.throttle
	t.lock.Lock()
	defer t.lock.Unlock()
	perSecond = float64(g.sendersMax) / max(t.latency, time.Millisecond).Seconds()
	if t.limit > 0 {
		perSecond = min(perSecond, t.limit*math.Exp2(g.now().Sub(t.limitAt).Seconds()/limitDoubles.Seconds()))
	}
	return perSecond, len(g.queue)
}
