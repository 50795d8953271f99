package waiting

import "time"

const (
	// FailuresMax is how many payments of the backlog may fail in a row before only single ones are tried.
	FailuresMax = 20
	// The pause between two single tries doubles from the first to the longest.
	tryPauseFirst = time.Second
	tryPauseMax   = time.Minute
	// windowMax is more than the gate has seats and offers.
	windowMax = 1 << 16
)

// Throttle keeps a sick core from using the backlog up: a payment is granted only once, and a core that fails quickly opens no
// breaker. As in TCP's slow start, each approval allows one more payment at a time, which doubles their number with each round trip.
type Throttle struct {
	window   int // how many payments may be offered or inside the core
	failures int // since the last approval
	probing  bool
	pause    time.Duration
	nextTry  time.Duration
}

// NewThrottle returns the throttle for a core that is believed to be well.
func NewThrottle() Throttle { return Throttle{window: FailuresMax} }

// Room returns how many more payments may be offered, beside those that are under way.
func (t *Throttle) Room(now time.Duration, underWay int) int {
	if now < t.nextTry {
		return 0
	}
	return t.window - underWay
}

// Probing reports whether only single payments are tried.
func (t *Throttle) Probing() bool { return t.probing }

// Approved counts an approval.
func (t *Throttle) Approved() {
	*t = Throttle{window: min(t.window+1, windowMax)}
}

// Failed counts a failure, and reports whether it has tripped the throttle.
func (t *Throttle) Failed(now time.Duration) (tripped bool) {
	t.failures++
	switch {
	case !t.probing && t.failures >= FailuresMax:
		t.Trip(now)
		return true
	case t.probing && now >= t.nextTry: // not one of the payments that were under way before
		t.pause = min(2*t.pause, tryPauseMax)
		t.nextTry = now + t.pause
	}
	return false
}

// Trip allows only single tries, until one is approved.
func (t *Throttle) Trip(now time.Duration) {
	*t = Throttle{window: 1, probing: true, pause: tryPauseFirst, nextTry: now + tryPauseFirst}
}
