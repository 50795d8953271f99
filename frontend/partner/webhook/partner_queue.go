package webhook

import (
	"cmp"
	"container/heap"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/partner/callback"
)

// partnerQueue delivers the notices of one partner. All fields except registered, secret, several, slowTill, history,
// servers and untriedSince belong to the goroutine of run.
type partnerQueue struct {
	d       *Dispatcher
	partner journal.PartnerID
	ctx     context.Context
	cancel  context.CancelFunc
	woken   chan struct{} // holds at most one token
	jobs    chan *result  // to the senders; nil ends one
	results chan *result  // from them; has room for all, so that none blocks
	senders sync.WaitGroup
	// registered are the addresses to which notices may be sent. The dispatcher replaces them.
	registered atomic.Pointer[callback.Registered]
	secret     atomic.Pointer[secret]
	several    atomic.Bool               // the registered addresses are at more than one server
	slowTill   atomic.Pointer[time.Time] // until then the partner counts as slow; deliveries set it
	history    *partnerHistory           // deliveries add to it
	servers    circuitBreakers           // those that are down, or have asked us to wait

	cursor    uint64              // the sequence number up to which the outbox has been read
	unread    bool                // the outbox may have notices after the cursor
	dropped   uint64              // the first notice before the cursor that may have been dropped from memory; 0: there is none
	known     map[uint64]struct{} // the sequence numbers in fresh, waiting, behind, ready, in flight and done
	fresh     []journal.Notice    // read, but not tried yet
	waiting   dueHeap             // failed or withheld, and due again later
	forServer bool                // some of those may wait for a server
	// behind has an entry for each payment with a delivery under way or ready: its later notices, which keep their order.
	behind      map[journal.PaymentID][]due
	behindCount int
	ready       []due // no longer behind another one
	// lastAgain is true if the delivery started last came from waiting.
	lastAgain bool

	burst        int          // deliveries that may still begin without an idle processor
	floorAt      time.Time    // from when there is another burst in any case
	yielding     bool         // notices wait for a burst
	taken        uint64       // the highest sequence number that has left fresh
	untriedSince atomic.Int64 // the journal.Millis of the oldest notice above taken; 0: there is none

	width       width
	shownWidth  int // as the metric and Dispatcher.wide count it
	inFlight    int
	extra       int // of inFlight, those with an extra place
	senderCount int
	lastResult  time.Time

	down     bool // at least one of the partner's servers is
	answered bool // a delivery has been answered or has failed since the queue began

	surplus   int       // how many of the oldest notices must be dropped
	surplusAt time.Time // when surplus was last read

	done       [4]doneBatch // finished deliveries whose commit is outstanding, by command.Delivery
	committing bool
	committed  chan commitResult
	commitAt   time.Time // the earliest time of the next commit
}

type doneBatch []uint64

// result is the result of one delivery.
type result struct {
	notice    journal.Notice
	failed    bool   // an earlier delivery has
	extra     bool   // it has one of extraInFlight
	epoch     uint32 // of the width when it began
	share     int    // how many deliveries a slow server may have at once
	secret    *secret
	server    string // to which the notice goes; empty if it was not looked up
	probe     bool   // sent to find out whether a server that is down is back
	answered  deliveryOutcome
	status    int // of the answer; 0 if there was none
	took      time.Duration
	wait      time.Duration    // how long the server has asked us to wait, or for how long nothing is sent to it if withheld
	err       error            // why the delivery has failed
	skip      command.Delivery // if not 0, nothing was sent, and the notice is finished with this
	withheld  bool             // not sent for now: the server is down or has asked us to wait, the address is not registered any more, or this node no longer leads
	preempted bool             // broken off, because the partner turned out to be slow and too many others are
}

type commitResult struct {
	delivery command.Delivery
	n        int
	ok       bool
}

func newPartnerQueue(ctx context.Context, d *Dispatcher, id journal.PartnerID) *partnerQueue {
	ctx, cancel := context.WithCancel(ctx)
	return &partnerQueue{
		d: d, partner: id, ctx: ctx, cancel: cancel, woken: make(chan struct{}, 1), jobs: make(chan *result, widthMax), results: make(chan *result, widthMax),
		unread: true, width: width{limit: queueInFlight}, behind: map[journal.PaymentID][]due{},
		history: d.history.of(id), known: map[uint64]struct{}{}, committed: make(chan commitResult, 1),
	}
}

// register sets the addresses to which notices may be sent, and the secret that signs them.
func (q *partnerQueue) register(p journal.Partner) {
	q.openSecret(p.WebhookSecretSealed, p.SymmetricWebhooks)
	registered, err := callback.ParseAll(p.NotificationURIs)
	q.several.Store(slices.ContainsFunc(p.NotificationURIs, func(uri string) bool { return serverOf(uri) != serverOf(p.NotificationURIs[0]) }))
	if before := q.registered.Swap(&registered); err != nil && before == nil {
		q.d.logger.Warn("webhook: a registered notification address cannot be used; register it anew", "partner", p.ID, "error", err)
	}
}

func (q *partnerQueue) wake() {
	select {
	case q.woken <- struct{}{}:
	default:
	}
}

func (q *partnerQueue) run() {
	defer q.end()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		now := time.Now()
		q.dropSurplus(now)
		q.fitWidth(now)
		q.start(now)
		q.noteLag()
		q.commit(now)
		timer.Reset(q.next(now))
		var bursts <-chan int
		if q.yielding {
			bursts = q.d.bursts
		}
		select {
		case q.burst = <-bursts:
		case <-q.ctx.Done():
			return
		case <-q.woken:
			q.unread = true
		case <-timer.C:
		case r := <-q.results:
			now = time.Now()
			q.handleResult(r, now)
			for range len(q.results) {
				q.handleResult(<-q.results, now)
			}
		case c := <-q.committed:
			q.settle(c, time.Now())
		}
	}
}

// end waits for the deliveries and the commit under way. The next leader repeats deliveries that were not committed.
func (q *partnerQueue) end() {
	for q.inFlight > 0 {
		q.handleResult(<-q.results, time.Now())
	}
	close(q.jobs)
	q.senders.Wait()
	q.showWidth(0)
	if q.committing {
		<-q.committed
	}
	if q.down {
		q.d.metrics.down.Dec()
	}
	q.d.metrics.waiting.Sub(float64(len(q.waiting)))
}

// read reads notices from the outbox, in order, when no fresh ones are left.
func (q *partnerQueue) read() {
	if len(q.fresh) > 0 {
		return
	}
	var notices []journal.Notice
	if q.unread {
		notices = q.d.outbox.Notices(q.partner, q.cursor, readMax)
		q.unread = len(notices) == readMax
	}
	if !q.unread && q.mayReadAgain() {
		again := q.d.outbox.Notices(q.partner, q.dropped-1, readMax)
		q.dropped = 0
		if len(again) == readMax {
			q.dropped = again[readMax-1].Sequence + 1
		}
		notices = append(again, notices...)
	}
	for _, n := range notices {
		q.cursor = max(q.cursor, n.Sequence)
		if _, ok := q.known[n.Sequence]; !ok {
			q.known[n.Sequence] = struct{}{}
			q.fresh = append(q.fresh, n)
		}
	}
	// A change that follows an import must be sent with the new secret, without waiting for the next refresh.
	if outbox, ok := q.d.outbox.(partnerOutbox); ok && len(q.fresh) > 0 {
		if p, ok := outbox.Partner(q.partner); ok {
			q.register(p)
		}
	}
}

// mayReadAgain reports whether there is room for notices that were dropped from memory.
func (q *partnerQueue) mayReadAgain() bool { return q.dropped > 0 && len(q.waiting) < waitingMax/2 }

// dropSurplus drops the oldest notices of a partner that has been unreachable for so long that the outbox would have no
// room for other partners' payments. The partner can still ask for the status of those payments.
func (q *partnerQueue) dropSurplus(now time.Time) {
	if now.Sub(q.surplusAt) >= refreshEvery {
		before := q.surplus
		q.surplus, q.surplusAt = q.d.outbox.SurplusNotices(q.partner)-len(q.done[command.Delivery_DELIVERY_GIVEN_UP]), now
		if before <= 0 && q.surplus > 0 {
			q.d.logger.Warn("webhook: the partner has been away for so long that its oldest notifications are given up", "partner", q.partner, "notifications", q.surplus)
		}
	}
	for q.surplus > 0 && q.undone() < undoneMax {
		var oldest journal.Notice
		if q.read(); len(q.waiting) > 0 {
			oldest = heap.Pop(&q.waiting).(due).notice
			q.d.metrics.waiting.Dec()
		} else if len(q.fresh) > 0 {
			oldest, q.fresh = q.fresh[0], q.fresh[1:]
		} else {
			return // all others are being tried
		}
		q.d.metrics.givenUp.Inc()
		q.finish(oldest, command.Delivery_DELIVERY_GIVEN_UP)
		q.surplus--
	}
}

func (q *partnerQueue) undone() int {
	n := 0
	for _, batch := range q.done {
		n += len(batch)
	}
	return n
}

func (q *partnerQueue) age(n journal.Notice) time.Duration {
	return time.Duration(q.d.outbox.Now()-n.At) * time.Millisecond
}

// handleResult acts on the result of one delivery.
func (q *partnerQueue) handleResult(r *result, now time.Time) {
	q.release(r, now)
	if r.skip != 0 {
		if r.skip == command.Delivery_DELIVERY_GIVEN_UP {
			q.d.metrics.givenUp.Inc()
		}
		q.finish(r.notice, r.skip)
		return
	}
	if r.withheld {
		q.reschedule(r, now, r.wait)
		return
	}
	if r.preempted {
		if r.probe {
			q.servers.throttle(r.server, now)
		}
		q.reschedule(r, now, slowAnswer)
		return
	}
	q.d.metrics.results[r.answered].Inc()
	q.answered = true
	q.width.observe(r, now)
	if r.took > slowAnswer {
		q.markSlow()
	}
	switch r.answered {
	case accepted:
		q.d.metrics.delay.Observe(q.age(r.notice).Seconds())
		q.up(r.server, now)
		q.finish(r.notice, command.Delivery_DELIVERY_ACCEPTED)
	case gone:
		q.d.logger.Warn("webhook: the partner answered 410 and is told nothing more at this payment's address", "partner", q.partner, "payment", r.notice.Payment.String())
		q.up(r.server, now)
		q.finish(r.notice, command.Delivery_DELIVERY_ACCEPTED)
	case throttled:
		q.reschedule(r, now, r.wait)
	case failed:
		if q.ctx.Err() != nil {
			return // interrupted because this queue ends, which says nothing about the partner
		}
		q.fail(r, now)
		q.reschedule(r, now, 0)
	}
}

// throttleFor returns how long nothing is sent to a server that has asked us to wait: as long as it has asked for,
// unless the time for the partner's oldest notice would run out.
func (q *partnerQueue) throttleFor(asked time.Duration) time.Duration {
	for _, oldest := range q.d.outbox.Notices(q.partner, 0, 1) {
		asked = min(asked, max(lastAttempt-q.age(oldest), probeMax))
	}
	return asked
}

// up records that a server has answered.
func (q *partnerQueue) up(server string, now time.Time) {
	down := q.servers.up(server)
	q.updateDownMetric()
	if !down {
		q.promoteWaiting(server, now)
		return
	}
	q.d.logger.Info("webhook: the partner's server accepts notifications again", "partner", q.partner, "server", server)
	// What waited for the server is due now, in the order of the changes. Those that have failed follow a moment later. Most
	// were probes, and failed only because the server was down, but some may always fail, and would have it count as down
	// again.
	for i, w := range q.waiting {
		if w.server == server {
			q.waiting[i] = due{notice: w.notice, due: now, failed: w.failed}
			if w.failed {
				q.waiting[i].due = now.Add(triedLater)
			}
		}
	}
	heap.Init(&q.waiting)
}

// promoteWaiting has the oldest notice that waits for a server take the place of one that was delivered.
func (q *partnerQueue) promoteWaiting(server string, now time.Time) {
	if !q.forServer {
		return
	}
	oldest := -1
	q.forServer = false
	for i := range q.waiting {
		w := &q.waiting[i]
		q.forServer = q.forServer || w.server != ""
		if w.server == server && (oldest < 0 || w.notice.Sequence < q.waiting[oldest].notice.Sequence) {
			oldest = i
		}
	}
	if oldest >= 0 {
		q.waiting[oldest].due = now
		heap.Fix(&q.waiting, oldest)
	}
}

// fail records that a delivery has failed.
func (q *partnerQueue) fail(r *result, now time.Time) {
	if q.servers.fail(r.server, r.probe, now) == downAfter {
		q.updateDownMetric()
		q.d.logger.Warn("webhook: the partner's server does not accept notifications; probing with one at a time",
			"partner", q.partner, "server", r.server, "failures", downAfter, "error", r.err)
	}
}

// updateDownMetric brings the metric up to date.
func (q *partnerQueue) updateDownMetric() {
	if down := q.servers.down(); down != q.down {
		q.down = down
		if down {
			q.d.metrics.down.Inc()
		} else {
			q.d.metrics.down.Dec()
		}
	}
}

// reschedule schedules a notice's next attempt, or gives the notice up. If the partner has asked us to wait, asked is how
// long, and of the schedule only the last attempt counts: by the others, a partner that is away for seconds would be
// told minutes later.
func (q *partnerQueue) reschedule(r *result, now time.Time, asked time.Duration) {
	n := r.notice
	age := q.age(n)
	wait, ok := nextAttempt(age)
	if asked > 0 {
		wait, ok = asked, true
		if age < lastAttempt {
			wait = min(asked, lastAttempt-age)
		}
	}
	if !ok || age+wait > Window {
		q.d.metrics.givenUp.Inc()
		q.d.logger.Warn("webhook: gave a notification up", "partner", q.partner, "payment", n.Payment.String(), "version", n.Version, "age", age)
		q.finish(n, command.Delivery_DELIVERY_GIVEN_UP)
		return
	}
	next := due{notice: n, due: now.Add(wait), failed: r.failed || !r.withheld && !r.preempted}
	if r.withheld || r.probe {
		next.server, q.forServer = r.server, true
	}
	if r.withheld && r.failed {
		// Otherwise, notices that always fail could be the only ones with which a server is probed.
		next.due = next.due.Add(triedLater)
	}
	if len(q.waiting) >= waitingMax {
		q.forget()
	}
	heap.Push(&q.waiting, next)
	q.d.metrics.waiting.Inc()
}

// forget drops a quarter of the waiting notices: first those that wait for a server, then those that are due last. They
// are still in the outbox, and are read again when there is room.
func (q *partnerQueue) forget() {
	slices.SortFunc(q.waiting, func(a, b due) int {
		if (a.server == "") != (b.server == "") {
			return cmp.Compare(a.server, b.server)
		}
		return a.compare(b)
	})
	kept := len(q.waiting) * 3 / 4
	for _, w := range q.waiting[kept:] {
		delete(q.known, w.notice.Sequence)
		if at := w.notice.Sequence; q.dropped == 0 || at < q.dropped {
			q.dropped = at
		}
	}
	q.d.metrics.waiting.Sub(float64(len(q.waiting) - kept))
	q.waiting = q.waiting[:kept]
	heap.Init(&q.waiting)
}

func (q *partnerQueue) finish(n journal.Notice, d command.Delivery) {
	if d == command.Delivery_DELIVERY_GIVEN_UP {
		q.recordUnsent(n, ResultGivenUp)
	}
	q.done[d] = append(q.done[d], n.Sequence)
}

// commit writes finished deliveries to the journal, with one command at a time. The longer a commit takes, the more
// deliveries the next one covers.
func (q *partnerQueue) commit(now time.Time) {
	if q.committing || now.Before(q.commitAt) {
		return
	}
	for d, batch := range q.done {
		if len(batch) == 0 {
			continue
		}
		n := min(len(batch), doneMax)
		cmd := &journal.Command{Body: &command.Command_OutboxDone{OutboxDone: &command.OutboxDone{
			Partner: uint32(q.partner), Sequences: batch[:n:n], Delivery: command.Delivery(d),
		}}}
		q.committing, q.commitAt = true, now.Add(gatherFor)
		go func() {
			_, err := q.d.outbox.Submit(cmd, time.Now().Add(commitWithin))
			if err != nil {
				q.d.logger.Warn("webhook: cannot commit deliveries now; trying again", "partner", q.partner, "error", err)
			}
			q.committed <- commitResult{delivery: command.Delivery(d), n: n, ok: err == nil}
		}()
		return
	}
}

func (q *partnerQueue) settle(c commitResult, now time.Time) {
	q.committing = false
	if !c.ok {
		q.commitAt = now.Add(refreshEvery)
		return
	}
	batch := q.done[c.delivery]
	for _, sequence := range batch[:c.n] {
		delete(q.known, sequence)
	}
	q.done[c.delivery] = append(doneBatch(nil), batch[c.n:]...)
}

// next returns how long the queue may sleep if nothing wakes it.
func (q *partnerQueue) next(now time.Time) time.Duration {
	wait := time.Hour
	sooner := func(at time.Time) { wait = min(wait, max(0, at.Sub(now))) }
	if q.yielding {
		sooner(q.floorAt)
	} else if q.mayStart() {
		if q.hasFresh() || q.mayReadAgain() {
			sooner(now)
		} else if len(q.waiting) > 0 {
			sooner(q.waiting[0].due)
		}
	}
	if !q.committing && q.undone() > 0 {
		sooner(q.commitAt)
	}
	return wait
}
