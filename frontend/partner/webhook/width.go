package webhook

import (
	"net/http"
	"time"
)

// Bounds of a partner's width.
const (
	queueInFlight = 8                      // deliveries at once to one partner, at first and at least
	widthMax      = 512                    // deliveries at once to one partner, at most
	latencySlack  = 100 * time.Millisecond // by how much answers may take longer than twice their best and still be prompt
	carefulFor    = 10 * time.Second       // how long after errors the width grows by only an eighth a second
)

// width is how many deliveries to a partner may run at once. It is judged after each round, which has as many answers as the
// width is. It grows by half while notices wait and answers are prompt, and loses a quarter when they are not. It is halved
// by 429 or 503, and when more than a tenth of a round fails or is slow: single failures are not caused by load.
type width struct {
	limit       int
	epoch       uint32        // changes when the width shrinks; earlier deliveries say nothing about the new one
	best        time.Duration // the lowest mean latency of a round since the width was last at its least
	carefulTill time.Time
	changed     time.Time // when it last shrank, or grew carefully
	round       round
}

type round struct {
	answers, bad int
	took         time.Duration
	limited      bool // notices have waited for the width
}

// observe takes the result of a delivery that was sent.
func (w *width) observe(r *result, now time.Time) {
	if r.epoch != w.epoch {
		return
	}
	w.round.answers++
	w.round.took += r.took
	if r.answered == failed || r.took > slowAnswer {
		w.round.bad++
	}
	if r.status == http.StatusTooManyRequests || r.status == http.StatusServiceUnavailable || w.round.bad > w.limit/10 {
		w.carefulTill = now.Add(carefulFor)
		w.shrink(w.limit/2, now)
	} else if w.round.answers >= w.limit {
		w.endRound(now)
	}
}

func (w *width) endRound(now time.Time) {
	mean := w.round.took / time.Duration(w.round.answers)
	if w.limit == queueInFlight || mean < w.best {
		w.best = mean
	}
	switch {
	case mean > 2*w.best+latencySlack:
		w.shrink(w.limit*3/4, now)
	case !w.round.limited:
	case !now.Before(w.carefulTill):
		w.limit = min(w.limit+w.limit/2, widthMax)
	case now.Sub(w.changed) >= time.Second:
		w.limit, w.changed = min(w.limit+w.limit/8, widthMax), now
	}
	w.round = round{}
}

func (w *width) shrink(to int, now time.Time) {
	w.limit, w.changed, w.round = max(to, queueInFlight), now, round{}
	w.epoch++
}
