package cluster

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// errBecameLeader ends the stream to a leader after this node has itself been elected.
var errBecameLeader = errors.New("cluster: this node is now the leader itself")

// forwarder is the follower's side of the stream: it holds the calls that this node has forwarded to the leader. It
// belongs to the leader's goroutine.
type forwarder struct {
	link         *stream.Link // to the leading node; nil if none is known, or if this node leads
	term         uint64       // of that leader
	batchVersion uint32       // version of a batch that it understands
	timeTerm     uint64       // term of the leader whose time was received last
	lastID       uint64
	bytes        int              // total size of the commands in calls, except internal and queued ones
	queued       int              // number of queued confirmations in calls
	calls        map[uint64]*call // calls without a definite answer
	// Calls without a journal entry that are inside the core. While this node does not lead, this includes those to
	// which its own leadership gave seats.
	openSeats map[uint64]*call
}

// seatRelease is what the leader must know about a seat besides the command with the outcome.
type seatRelease struct {
	id       uint64 // of the call; 0: another leader gave the seat
	payment  journal.PaymentID
	timedOut bool
	late     bool
	answer   Answer
}

func (l *leader) sendToLeader(m *wire.Message) {
	if l.forwarder.link != nil {
		// An error closes the link. Its reader notices, and everything is repeated over the next one.
		_ = l.forwarder.link.Send(m)
	}
}

// leaderConnected starts using a stream to a leader. First it repeats every call that an earlier leader has not
// answered, so that this one knows of them. Then it reports the calls inside the core that are in no journal. New calls
// come last.
func (l *leader) leaderConnected(link *stream.Link, w stream.Welcomed) {
	if l.phase != following || l.closing || l.n.highestTerm.Load() > w.Term {
		link.Close(errOtherTerm)
		return
	}
	l.disconnectLeader(errOtherTerm)
	raise(&l.n.highestTerm, w.Term)
	l.forwarder.link, l.forwarder.term, l.forwarder.batchVersion = link, w.Term, w.Journal
	l.n.linkTerm.Store(w.Term)
	l.n.metrics.streams.Inc()
	l.adoptShedding(w.Levels)
	l.reportConnection() // before the calls, which are refused without one
	parked := l.parked
	l.parked = nil
	for _, c := range parked {
		if c.id != 0 {
			l.n.metrics.repeats.Inc()
			l.dispatch(c)
		}
	}
	l.reportOpenSeats()
	for _, c := range parked {
		if c.id == 0 {
			l.dispatch(c)
		}
	}
}

// reportOpenSeats reports to the leader those of this node's calls inside the core that have no journal entry.
func (l *leader) reportOpenSeats() {
	open := &wire.Open{UpUs: stream.Micros(l.now)}
	for _, id := range slices.Sorted(maps.Keys(l.forwarder.openSeats)) {
		c := l.forwarder.openSeats[id]
		open.Seats = append(open.Seats, &wire.Seat{
			Id: id, Class: uint32(c.class), Weight: c.weight, AgeUs: stream.Micros(l.now - c.granted), Silent: c.timedOut,
		})
	}
	l.sendToLeader(&wire.Message{Body: &wire.Message_Open{Open: open}})
}

// forward sends a call to the leader on another node.
func (l *leader) forward(c *call) {
	if c.kind == kindAuthorise {
		first := l.confirmations[c.payment.Request()]
		if c.abandoned && (c.id == 0 || first != nil) {
			return // it was never sent, or the other call will find out what became of the payment
		}
		if first != nil && first != c {
			l.addDuplicate(first, c)
			return
		}
		l.confirmations[c.payment.Request()] = c
		if c.abandoned {
			l.trackForwarded(c)
			l.sendToLeader(withdrawal(c))
			return
		}
	}
	if c.abandoned && !c.internal {
		return // its caller was told ErrUnknown
	}
	full := !c.queued && l.forwarder.room() <= 0 || c.kind == kindAuthorise && l.n.executors.Load() >= ExecutorsMax
	if full && !c.internal && c.stage.Load() == pending {
		l.parkWithDuplicates(c, true)
		return
	}
	if !c.stage.CompareAndSwap(pending, forwarded) && c.stage.Load() == withdrawn {
		l.abandon(c)
		return
	}
	if c.cmd != nil && journal.KindSince(c.cmd) > l.forwarder.batchVersion {
		c.result.Verdict = journal.NotUpgraded // a leader that is still to be upgraded would stop, or carry out a part of it
		c.finish()
		l.abandon(c)
		return
	}
	if c.id == 0 {
		l.forwarder.lastID++
		c.id = l.forwarder.lastID
	}
	l.trackForwarded(c)
	l.sendToLeader(l.encodeCall(c))
}

// trackForwarded adds a call to the forwarded calls.
func (l *leader) trackForwarded(c *call) {
	l.forwarder.calls[c.id] = c
	l.forwarder.count(c, 1)
}

// count counts a call that is added to the forwarded calls (1), or removed (-1).
func (f *forwarder) count(c *call, sign int) {
	switch {
	case c.queued:
		f.queued += sign
	case !c.internal:
		f.bytes += sign * c.size
	}
}

// room returns how many more calls may be forwarded now, apart from queued confirmations.
func (f *forwarder) room() int {
	if f.bytes >= CallsAwayBytesMax {
		return 0
	}
	return CallsAwayMax - (len(f.calls) - f.queued)
}

// encodeCall encodes a call for the stream. An outcome includes what the leader must know about its seat.
func (l *leader) encodeCall(c *call) *wire.Message {
	w := &wire.Call{
		Id: c.id, Kind: wireKinds[c.kind], Urgent: c.urgent, Class: uint32(c.class), Tier: uint32(c.tier), Partner: c.partner, Weight: c.weight,
		BudgetUs: stream.Micros(c.deadline - l.now), WithinUs: stream.Micros(c.within), BeganMs: int64(c.began), Deferrable: c.deferrable, SentUs: stream.Micros(l.now),
	}
	if c.internal {
		w.BudgetUs = stream.Micros(WaitMax)
	}
	if c.kind == kindApplied {
		w.Payment, w.Customer = c.payment[:], uint64(c.customer)
	}
	if c.cmd != nil {
		// Encoding fails only if the caller changes its command after the call. The command is then empty, and is
		// answered with BadCommand.
		w.Command, _ = c.cmd.MarshalVT()
	}
	switch {
	case c.release != nil:
		return &wire.Message{Body: &wire.Message_Answered{Answered: c.release.encode(w)}}
	case c.grant != nil: // its call ended while this node led
		release := seatRelease{payment: c.payment, timedOut: c.grant.timedOut}
		return &wire.Message{Body: &wire.Message_Answered{Answered: release.encode(w)}}
	}
	return &wire.Message{Body: &wire.Message_Call{Call: w}}
}

var wireKinds = [...]wire.Kind{
	kindCommand: wire.Kind_KIND_COMMAND, kindAuthorise: wire.Kind_KIND_AUTHORISE, kindSeat: wire.Kind_KIND_SEAT, kindApplied: wire.Kind_KIND_APPLIED,
}

func (e *seatRelease) encode(next *wire.Call) *wire.Answered {
	a := &wire.Answered{
		Id: e.id, Silent: e.timedOut, Late: e.late, ElapsedUs: stream.Micros(e.answer.Elapsed),
		NotSent: e.answer.Word == NotSent, Approved: e.answer.Word == Approved, Unreachable: e.answer.Unreachable, Next: next,
	}
	if e.payment != (journal.PaymentID{}) {
		a.Payment = e.payment[:]
	}
	if e.answer.Unreachable && e.answer.Err != nil {
		a.Why = e.answer.Err.Error()[:min(len(e.answer.Err.Error()), reasonBytesMax)]
	}
	return a
}

func withdrawal(c *call) *wire.Message {
	w := &wire.Withdraw{Id: c.id}
	if c.kind == kindAuthorise {
		w.Payment = c.payment[:]
	}
	return &wire.Message{Body: &wire.Message_Withdraw{Withdraw: w}}
}

// withdrawForwarded tells the leader that the caller of a forwarded call has given up.
func (l *leader) withdrawForwarded(c *call) {
	c.abandoned = true
	if l.forwarder.calls[c.id] == c {
		l.sendToLeader(withdrawal(c))
	}
}

// disconnectLeader stops using a stream. Its unanswered calls may or may not have taken effect, so they are repeated at
// the next leader with the same ids.
func (l *leader) disconnectLeader(why error) {
	if l.forwarder.link == nil {
		return
	}
	if errors.Is(why, ErrClosed) {
		l.forwarder.link.Drain()
	} else {
		l.forwarder.link.Close(why)
	}
	l.forwarder.link, l.forwarder.term = nil, 0
	l.n.linkTerm.Store(0)
	l.n.leaderReport.Store(nil)
	l.n.loseLeader()
	sent := slices.SortedFunc(maps.Values(l.forwarder.calls), func(a, b *call) int { return cmp.Compare(a.id, b.id) })
	clear(l.forwarder.calls)
	l.forwarder.bytes, l.forwarder.queued = 0, 0
	for _, c := range sent {
		switch c.kind {
		case kindSeat, kindApplied:
			// An unused seat has no effect on the core, so the call can simply wait again.
			if c.stage.CompareAndSwap(forwarded, pending) {
				l.park(c)
			}
		case kindAuthorise:
			l.parkWithDuplicates(c, false)
		default:
			l.park(c)
		}
	}
}

// parkWithDuplicates parks a confirmation and its duplicates. certain means that nothing was done for it, so its
// duplicates can be offered on their own.
func (l *leader) parkWithDuplicates(c *call, certain bool) {
	duplicates := l.forget(c)
	l.park(c)
	for _, dup := range duplicates {
		if certain {
			dup.resetToWaiting()
		}
		l.park(dup)
	}
}

// leaderStreamEnded handles the end of a stream.
func (l *leader) leaderStreamEnded(link *stream.Link) {
	if l.forwarder.link == link {
		l.disconnectLeader(link.Err())
	}
}

// withdrawAllForwarded withdraws all forwarded calls, because this node is closing.
func (l *leader) withdrawAllForwarded() {
	for _, c := range l.forwarder.calls {
		if !c.internal && !c.abandoned {
			l.withdrawForwarded(c)
		}
	}
}

// reclaimForwarded handles a call that was sent to another leader, now that this node leads. Every earlier entry that
// can ever commit has been applied here. It reports whether the call must be offered.
func (l *leader) reclaimForwarded(c *call) bool {
	if c.kind != kindAuthorise {
		if c.abandoned && !c.internal {
			return false
		}
		if c.kind == kindCommand {
			c.stage.CompareAndSwap(forwarded, offered) // it may have taken effect; repeating the id tells
			return true
		}
		return c.stage.CompareAndSwap(forwarded, pending)
	}
	p := l.paymentOf(c)
	if c.ungranted(&p) {
		if c.abandoned {
			if c.stage.CompareAndSwap(forwarded, withdrawn) {
				c.fail(errWithdrawn)
			}
			return false
		}
		return c.stage.CompareAndSwap(forwarded, pending)
	}
	c.attach(p)
	l.rejectLostPermit(p)
	return false
}

// rejectLostPermit ends a payment that was granted to this process but whose permit never arrived. No other process may
// send it, and this one has not and will not. This must not be declared while a confirmation of the payment is
// forwarded, because that could still bring a permit. Therefore the payment stays in l.confirmations from the first
// Authorise until its final answer.
func (l *leader) rejectLostPermit(p journal.Payment) {
	if p.State != journal.StateAuthorised || p.Executor != l.n.executor || l.confirmations[p.ID.Request()] != nil {
		return
	}
	placeholder := &call{kind: kindAuthorise, payment: p.ID}
	placeholder.stage.Store(withdrawn)
	l.confirmations[p.ID.Request()] = placeholder
	next := l.n.notSentCall(p.ID)
	next.uncertainGrant = placeholder
	l.n.metrics.lostPermits.Inc()
	l.dispatch(next)
}

// coreAnsweredAsFollower handles the end of a call to the core while this node does not lead.
func (l *leader) coreAnsweredAsFollower(e event) {
	c := e.call
	if _, own := l.calls[c.ticket]; own {
		delete(l.calls, c.ticket)
		if e.timedOut {
			l.detach(c)
		}
	}
	l.breaker.observe(l, &e.answer, e.timedOut)
	release := &seatRelease{id: c.id, payment: c.payment, timedOut: e.timedOut, answer: e.answer}
	if e.next != nil {
		e.next.release = release
		l.dispatch(e.next)
		return
	}
	if !e.timedOut {
		delete(l.forwarder.openSeats, c.id)
	}
	l.sendToLeader(&wire.Message{Body: &wire.Message_Answered{Answered: release.encode(nil)}})
}

// lateAnswerAsFollower handles a late answer from the core while this node does not lead.
func (l *leader) lateAnswerAsFollower(id journal.PaymentID, elapsed time.Duration, next *call) {
	l.releaseDetached(id, elapsed, true)
	l.breaker.reached(l)
	release := &seatRelease{payment: id, late: true, answer: Answer{Elapsed: elapsed}}
	if next != nil {
		next.release = release
		l.dispatch(next)
		return
	}
	l.sendToLeader(&wire.Message{Body: &wire.Message_Answered{Answered: release.encode(nil)}})
}

// keepSeatsForNextLeader remembers the calls inside the core that got their seats from this node's own leadership, to
// report them to the next leader.
func (l *leader) keepSeatsForNextLeader() {
	keep := func(c *call) {
		if c.kind != kindSeat || c.remote != nil || c.stage.Load() != offered {
			return
		}
		if c.id == 0 {
			l.forwarder.lastID++
			c.id = l.forwarder.lastID
		}
		l.forwarder.openSeats[c.id] = c
	}
	for _, c := range l.calls {
		keep(c)
	}
	for _, c := range l.detached {
		keep(c)
	}
}

// adoptOwnSeats gives tickets to those calls of this process that other leaders have let into the core, before this
// node's gate opens.
func (l *leader) adoptOwnSeats() {
	enter := func(c *call) {
		if _, known := l.calls[c.ticket]; known && c.ticket != 0 {
			return
		}
		if _, known := l.detached[c.ticket]; known && c.ticket != 0 {
			return
		}
		l.ticket++
		c.ticket = l.ticket
		if c.timedOut {
			l.detach(c)
			return
		}
		l.calls[c.ticket] = c
	}
	for _, id := range slices.Sorted(maps.Keys(l.forwarder.openSeats)) {
		enter(l.forwarder.openSeats[id])
	}
	for _, c := range l.confirmations {
		if c.executing && c.sendBy != 0 && !c.coreEnded {
			enter(c)
		}
	}
}
