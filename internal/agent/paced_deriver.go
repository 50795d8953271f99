package agent

import (
	"time"

	"netbank/session"
	"netbank/session/derive"
)

// pacedDeriver checks passwords one at a time and at a limited rate, to simulate a separate machine for each of several nodes
// on one.
type pacedDeriver struct {
	session.Deriver
	turn  chan struct{} // held while a password is checked
	every time.Duration
	last  time.Time // when the last one was done, or should have been
}

func newPacedDeriver(d session.Deriver, perSecond float64) *pacedDeriver {
	return &pacedDeriver{Deriver: d, turn: make(chan struct{}, 1), every: time.Duration(float64(time.Second) / perSecond)}
}

// Key implements session.Deriver.
func (p *pacedDeriver) Key(r *derive.Request) ([]byte, error) {
	p.turn <- struct{}{}
	defer func() { <-p.turn }()
	// A call that follows directly on another keeps the pace even if timers are late. Idle time does not accumulate.
	done := p.last.Add(p.every)
	if now := time.Now(); done.Before(now) {
		done = now.Add(p.every)
	}
	p.last = done
	key, err := p.Deriver.Key(r)
	time.Sleep(time.Until(done))
	return key, err
}
