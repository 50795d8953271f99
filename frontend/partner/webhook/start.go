package webhook

import (
	"container/heap"
	"slices"
	"time"
)

// start hands as many notices to the senders as may be sent now.
func (q *partnerQueue) start(now time.Time) {
	for q.yielding = false; q.mayStart(); q.burst = max(0, q.burst-1) {
		if q.mustYield(now) {
			q.yielding = q.hasFresh() || q.hasDue(now) || q.mayReadAgain()
			return
		}
		n, ok := q.take(now)
		if !ok {
			return
		}
		limit := q.concurrencyLimit()
		r := &result{notice: n.notice, failed: n.failed, answered: failed, epoch: q.width.epoch, share: widthMax}
		if q.several.Load() {
			r.share = max(limit, queueInFlight) / 2
		}
		if r.extra = q.extra < limit-queueInFlight && tryAcquire(q.d.extra); r.extra {
			q.extra++
		} else if q.inFlight-q.extra >= queueInFlight { // another partner has just taken the last place
			q.ready = slices.Insert(q.ready, 0, n)
			return
		}
		if q.inFlight++; q.inFlight > q.senderCount {
			q.senderCount++
			q.senders.Go(q.runSender)
		}
		q.jobs <- r
	}
	if q.inFlight >= q.width.limit && (q.hasFresh() || q.hasDue(now)) {
		q.width.round.limited = true
	}
}

// mayStart reports whether there is room for another delivery.
func (q *partnerQueue) mayStart() bool {
	return q.inFlight < q.concurrencyLimit() && q.undone() < undoneMax && (q.behindCount < behindMax || len(q.ready) > 0) &&
		(q.inFlight-q.extra < queueInFlight || len(q.d.extra) < extraInFlight)
}

// concurrencyLimit returns how many deliveries may run at once: only one if the partner has not been tried yet.
func (q *partnerQueue) concurrencyLimit() int {
	if !q.answered {
		return 1
	}
	return min(q.width.limit, queueInFlight+extraInFlight/max(1, int(q.d.wide.Load())))
}

func (q *partnerQueue) hasFresh() bool { return len(q.ready) > 0 || len(q.fresh) > 0 || q.unread }

func (q *partnerQueue) hasDue(now time.Time) bool {
	return len(q.waiting) > 0 && !now.Before(q.waiting[0].due)
}

// take returns the next notice to send. One whose payment has a delivery under way is put behind that.
func (q *partnerQueue) take(now time.Time) (n due, ok bool) {
	if len(q.ready) > 0 {
		n, q.ready = q.ready[0], q.ready[1:]
		return n, true
	}
	for q.behindCount < behindMax {
		q.read()
		// Waiting and fresh notices take turns, so that neither delay the others for long.
		switch q.lastAgain = q.hasDue(now) && (len(q.fresh) == 0 || !q.lastAgain); {
		case q.lastAgain:
			n = heap.Pop(&q.waiting).(due)
			q.d.metrics.waiting.Dec()
		case len(q.fresh) > 0:
			n, q.fresh = due{notice: q.fresh[0]}, q.fresh[1:]
			q.taken = max(q.taken, n.notice.Sequence)
		default:
			return n, false
		}
		later, busy := q.behind[n.notice.Payment]
		if !busy {
			q.behind[n.notice.Payment] = nil
			return n, true
		}
		q.behind[n.notice.Payment] = append(later, n)
		q.behindCount++
	}
	return n, false
}

// release ends a delivery, however it went, and lets the next one of its payment begin.
func (q *partnerQueue) release(r *result, now time.Time) {
	q.inFlight--
	q.lastResult = now
	if r.extra {
		q.extra--
		<-q.d.extra
	}
	id := r.notice.Payment
	if later := q.behind[id]; len(later) > 0 {
		q.ready, q.behind[id] = append(q.ready, later[0]), later[1:]
		q.behindCount--
	} else {
		delete(q.behind, id)
	}
}

// fitWidth has a partner begin anew whose connections have all been closed, and ends the senders that it does not need.
func (q *partnerQueue) fitWidth(now time.Time) {
	if q.inFlight == 0 && now.Sub(q.lastResult) > idleTimeout {
		q.width.shrink(queueInFlight, now)
	}
	q.showWidth(q.width.limit)
	for ; q.senderCount > max(q.width.limit, q.inFlight); q.senderCount-- {
		q.jobs <- nil
	}
}

func (q *partnerQueue) showWidth(limit int) {
	if limit == q.shownWidth {
		return
	}
	if wide := limit > queueInFlight; wide && q.shownWidth <= queueInFlight {
		q.d.wide.Add(1)
	} else if !wide && q.shownWidth > queueInFlight {
		q.d.wide.Add(-1)
	}
	q.d.metrics.width.Add(float64(limit - q.shownWidth))
	q.shownWidth = limit
}
