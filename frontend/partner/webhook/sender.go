package webhook

import (
	"context"
	"fmt"
	"sync"
	"time"
)

var errTimeout = fmt.Errorf("webhook: no answer within %v", deliveryTimeout)

// sender makes one of a partner's deliveries at a time. It keeps its goroutine, context and timer from one to the next.
type sender struct {
	q     *partnerQueue
	timer *time.Timer // calls overdue

	mu     sync.Mutex
	ctx    context.Context // replaced after a delivery was broken off
	cancel context.CancelCauseFunc
	from   time.Time // when the request under way began; zero if there is none
	place  place     // of that request
}

// place is which of the dispatcher's places a delivery has.
type place uint8

const (
	placeQuick place = iota // one of inFlightMax
	placeSlow               // that, and one of slowInFlight
	placeExtra              // one of extraInFlight
	placeLost               // it was quick and is broken off, because it turned out to be slow and too many others are
)

// runSender makes deliveries until it receives nil, or there are no more.
func (q *partnerQueue) runSender() {
	s := &sender{q: q}
	s.ctx, s.cancel = context.WithCancelCause(q.ctx)
	s.timer = time.AfterFunc(deliveryTimeout, s.overdue)
	s.timer.Stop()
	for r := <-q.jobs; r != nil; r = <-q.jobs {
		s.deliver(r)
		q.results <- r
	}
	s.cancel(nil)
}

// deliver sends the notice of r once. Slow partners share a limited number of places, so that they delay each other but
// no other partner.
func (s *sender) deliver(r *result) {
	q, held := s.q, placeExtra
	if !r.extra {
		if held = placeQuick; q.slow() {
			if held = placeSlow; !q.acquire(q.d.slow) {
				return
			}
		}
		defer func() {
			if held == placeSlow {
				<-q.d.slow
			}
		}()
		if !q.acquire(q.d.slots) {
			return
		}
		defer func() { <-q.d.slots }()
		if held == placeQuick && q.slow() {
			r.preempted = true // another delivery has found out meanwhile; this one begins again among the slow ones
			return
		}
	}
	uri, message := q.buildMessage(r)
	if message == nil {
		return
	}
	q.d.metrics.inFlight.Inc()
	r.answered, r.wait, r.err = q.d.send(s.begin(held), r, uri, message)
	r.took, held = s.end()
	r.preempted = held == placeLost && r.answered == failed
	q.d.metrics.inFlight.Dec()
	q.noteAnswer(r, uri)
}

// begin starts the clock of a request, and returns its context.
func (s *sender) begin(held place) context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.from, s.place = time.Now(), held
	s.timer.Reset(slowAnswer)
	return s.ctx
}

// end returns how long the request took, and which place it has now.
func (s *sender) end() (time.Duration, place) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timer.Stop()
	took := time.Since(s.from)
	s.from = time.Time{}
	if s.ctx.Err() != nil {
		s.ctx, s.cancel = context.WithCancelCause(s.q.ctx)
	}
	return took, s.place
}

// overdue runs when a request turns out to be slow, and when its time is over. Many partners that have always been quick
// may stop answering at once, so such a request needs a place among the slow ones, or is broken off to make room.
func (s *sender) overdue() {
	s.mu.Lock()
	defer s.mu.Unlock()
	took := time.Since(s.from)
	switch {
	case s.from.IsZero() || took < slowAnswer: // the timer was that of an earlier request
		return
	case took >= deliveryTimeout:
		s.cancel(errTimeout)
		return
	}
	s.q.markSlow()
	if s.place == placeQuick {
		if s.place = placeSlow; !tryAcquire(s.q.d.slow) {
			s.place = placeLost
			s.cancel(nil)
			return
		}
	}
	s.timer.Reset(deliveryTimeout - took)
}
