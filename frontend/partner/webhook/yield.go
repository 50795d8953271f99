package webhook

import (
	"context"
	"time"

	"netbank/cluster/journal"
)

// Bounds of yielding to payments.
const (
	burstDeliveries = 8                     // deliveries that may begin for each idle processor; they take it about idlePollEvery
	idlePollEvery   = time.Millisecond      // how often idle processors are counted while deliveries wait for one
	floorEvery      = 50 * time.Millisecond // how often each partner gets a burst although no processor is idle: 160 webhooks a second
	yieldMax        = 5 * time.Minute       // the age of a partner's oldest webhook from which its webhooks do not yield to payments
	backlogMax      = 1_000_000             // undelivered webhooks of all partners from which none yields to payments
)

// Load tells a dispatcher whether its deliveries should yield to payments.
type Load interface {
	// IdleProcessors returns how many processors have nothing to do now, if the caller does not count. It must be quick.
	IdleProcessors() int
	// Undelivered returns how many notices are in the outbox.
	Undelivered() int
}

// offerBursts gives the idle processors to the queues that wait for them, in turn, until ctx is done. It blocks while none
// waits, so the first burst after a pause may rest on an old count. A processor must be idle at two polls in a row: under
// full load it is often idle for a moment, while payments wait for the disk.
func (d *Dispatcher) offerBursts(ctx context.Context) {
	var before, now int
	for ctx.Err() == nil {
		before, now = now, d.load.IdleProcessors()
		if idle := min(before, now); idle > 0 {
			select {
			case d.bursts <- idle * burstDeliveries:
			case <-ctx.Done():
			}
		}
		time.Sleep(idlePollEvery)
	}
}

// mustYield reports whether the queue has to wait for a burst before it begins another delivery.
func (q *partnerQueue) mustYield(now time.Time) bool {
	if q.burst > 0 || q.d.load == nil || q.d.backlogged.Load() {
		return false
	}
	if !now.Before(q.floorAt) {
		q.burst, q.floorAt = burstDeliveries, now.Add(floorEvery)
		return false
	}
	q.read()
	overdue := func(n journal.Notice) bool { return q.age(n) >= yieldMax }
	return !(len(q.ready) > 0 && overdue(q.ready[0].notice) || len(q.fresh) > 0 && overdue(q.fresh[0]) || q.hasDue(now) && overdue(q.waiting[0].notice))
}

// noteLag publishes since when the oldest notice waits for its first attempt. Those that have had one do not count, or a
// single server that is down would hide the lag of all others for days.
func (q *partnerQueue) noteLag() {
	q.read()
	var since journal.Millis
	for _, n := range q.fresh {
		if n.Sequence > q.taken {
			since = n.At
			break
		}
	}
	q.untriedSince.Store(int64(since))
}

// measureBacklog brings the lag up to date, and whether the outbox is too full for yielding.
func (d *Dispatcher) measureBacklog(queues map[journal.PartnerID]*partnerQueue) {
	var lag journal.Millis
	for _, q := range queues {
		if since := journal.Millis(q.untriedSince.Load()); since != 0 {
			lag = max(lag, d.outbox.Now()-since)
		}
	}
	d.lag.Store(int64(lag))
	d.metrics.lag.Set(d.Lag().Seconds())
	d.backlogged.Store(d.load != nil && len(queues) > 0 && d.load.Undelivered() >= backlogMax)
}

// Lag returns how long the oldest notice has waited that this leader has not tried yet; 0 on other nodes. It is measured
// once a second.
func (d *Dispatcher) Lag() time.Duration { return time.Duration(d.lag.Load()) * time.Millisecond }
