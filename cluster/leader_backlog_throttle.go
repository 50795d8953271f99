package cluster

import (
	"time"

	"netbank/cluster/gate"
)

const (
	// failuresMax is how many payments of the backlog may fail in a row before only single ones are tried.
	failuresMax = 20
	// The pause between two single tries doubles from the first to the longest.
	tryPauseFirst = time.Second
	tryPauseMax   = time.Minute
)

// throttle keeps a sick core from using the backlog up: a payment is granted only once, and a core that fails quickly opens no
// breaker. As in TCP's slow start, each approval allows one more payment at a time, which doubles their number with each round trip.
type throttle struct {
	window   int // how many payments may be offered or inside the core
	failures int // since the last approval
	probing  bool
	pause    time.Duration
	nextTry  gate.Time
}

func newThrottle() throttle { return throttle{window: failuresMax} }

// room returns how many more payments may be offered, beside those that are under way.
func (t *throttle) room(now gate.Time, underWay int) int {
	if now < t.nextTry {
		return 0
	}
	return t.window - underWay
}

func (t *throttle) approved() {
	*t = throttle{window: min(t.window+1, gate.SeatsMax+offersMax)}
}

// failed counts a failure, and reports whether it has tripped the throttle.
func (t *throttle) failed(now gate.Time) (tripped bool) {
	t.failures++
	switch {
	case !t.probing && t.failures >= failuresMax:
		t.trip(now)
		return true
	case t.probing && now >= t.nextTry: // not one of the payments that were under way before
		t.pause = min(2*t.pause, tryPauseMax)
		t.nextTry = now + t.pause
	}
	return false
}

// trip allows only single tries, until one is approved.
func (t *throttle) trip(now gate.Time) {
	*t = throttle{window: 1, probing: true, pause: tryPauseFirst, nextTry: now + tryPauseFirst}
}
