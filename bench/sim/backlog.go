package sim

import (
	"time"

	"netbank/cluster/gate"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

// offersMax is how many offers of one partner wait in the gate, as at a real leader.
const offersMax = 128

// backlog is a model of the journal's accepted payments, and of the leader that books them. The forecast, the rules of acceptance and
// the throttle are the real ones. Each crowd is a partner.
type backlog struct {
	bookBy   [crowds][]time.Duration // of the payments that wait, oldest first
	offers   [crowds]int
	underWay int // offers, and grants without an answer
	throttle waiting.Throttle
	movedAt  time.Duration
	forecast pacing.Forecast // as of the last tick
}

func (b *backlog) length() int { return len(b.bookBy[saleCrowd]) + len(b.bookBy[otherCrowd]) }

// untilBookBy returns the time that is left until a customer's bookBy, or 0 if the payment has none.
func (r *run) untilBookBy(c *customer) time.Duration {
	x := r.s.rush
	if x == nil || c.stream != flowStream {
		return 0
	}
	delay := x.bookBy
	if c.crowd == otherCrowd {
		delay = x.other.bookBy
	}
	return max(c.created+delay-r.now, 0)
}

func (r *run) deferrable(c *customer) bool {
	return waiting.MayDefer(&r.backlog.forecast, r.untilBookBy(c))
}

// bypasses lets a deferrable customer in without a turn if the room allows it, and reports whether it did.
func (r *run) bypasses(c *customer) bool {
	room := r.line.room
	if !r.deferrable(c) || room.Closed() && !room.Snapshot().Bypass {
		return false
	}
	c.deferrable = true
	c.came = r.now
	room.EnteredDeferrable(1)
	return true
}

// accepts puts a confirmation into the backlog if the forecast allows it, and reports whether it did.
func (r *run) accepts(slot int32) bool {
	c, b := &r.customers[slot], &r.backlog
	left := r.untilBookBy(c)
	if c.op != Confirm || c.tries > 0 || !waiting.MayAccept(&b.forecast, left) {
		return false
	}
	b.bookBy[c.crowd] = append(b.bookBy[c.crowd], r.now+left)
	r.rush.crowds[c.crowd].accepted++
	r.leave(slot, Completed)
	return true
}

// tickBacklog ends the payments whose bookBy has passed, renews the offers, and tells the room.
func (r *run) tickBacklog(load *pacing.Load) {
	b := &r.backlog
	if load.Halted && b.length() > 0 && !b.throttle.Probing() {
		b.throttle.Trip(r.now)
		r.withdrawOffers()
	}
	for crowd := range uint8(crowds) {
		for len(b.bookBy[crowd]) > b.offers[crowd] && b.bookBy[crowd][0] <= r.now {
			b.bookBy[crowd] = b.bookBy[crowd][1:]
			r.rush.crowds[crowd].unpaid++
		}
	}
	for offered := true; offered; {
		offered = false
		for crowd := range uint8(crowds) {
			standsBack := r.late(crowds-1-crowd) && !r.late(crowd)
			if !standsBack && r.offerBacklog(crowd) {
				offered = true
			}
		}
	}
	state := pacing.Backlog{Length: b.length(), Offered: b.offers[saleCrowd] + b.offers[otherCrowd]}
	if !load.Halted && !b.throttle.Probing() {
		b.movedAt = r.now
		state.Ready = state.Length
	}
	state.Stopped = r.now - b.movedAt
	r.line.room.SetBacklog(state)
	b.forecast = r.line.room.Forecast()
}

// late reports whether a crowd's payments may miss their bookBy, and are enough to keep the core busy.
func (r *run) late(crowd uint8) bool {
	b := &r.backlog
	all := b.bookBy[crowd]
	if len(all) <= b.offers[crowd] {
		return false
	}
	part := waiting.PartnerBacklog{Length: len(all), Share: 1.0 / crowds, Oldest: all[0] - r.now, Newest: all[len(all)-1] - r.now}
	return part.MayMiss(r.line.room, &b.forecast)
}

// offerBacklog makes one more offer for a crowd if it may, and reports whether the gate has taken it.
func (r *run) offerBacklog(crowd uint8) bool {
	b := &r.backlog
	if b.offers[crowd] >= min(len(b.bookBy[crowd]), offersMax) || b.throttle.Room(r.now, b.underWay) <= 0 {
		return false
	}
	i := r.newCall(call{customer: none, op: Confirm, state: queued, books: true, crowd: crowd})
	c := r.calls[i]
	b.offers[crowd]++
	b.underWay++
	r.ranks.waiting[gate.Confirm]++
	r.result.offers++
	offer := gate.Offer{Ticket: c.ticket, Class: gate.Confirm, Tier: gate.Tiers - 1, Partner: uint32(crowd), Weight: c.weight, Budget: gate.BudgetMax, LetIn: true}
	r.follow(r.adm.Offer(r.now, offer, r.out[:0]))
	return r.calls[i].ticket == c.ticket
}

func (r *run) withdrawOffers() {
	for i := range r.calls {
		if c := &r.calls[i]; c.books && c.state == queued {
			r.backlog.offers[c.crowd]--
			r.backlog.underWay--
			r.atLeader(event{kind: told, at32: int32(i), ticket: c.ticket})
		}
	}
}

// offerDecided gives an offer that has got its seat the oldest payment.
func (r *run) offerDecided(i int32, action gate.Action) {
	c, b := &r.calls[i], &r.backlog
	b.offers[c.crowd]--
	if action != gate.Start {
		b.underWay--
		return
	}
	c.bookBy = b.bookBy[c.crowd][0]
	b.bookBy[c.crowd] = b.bookBy[c.crowd][1:]
	r.events.add(r.now+coreLimit, bookingLost, i, c.ticket)
}

// bookingEnded handles the answer to a grant of the backlog, or the end of the wait for it. A payment in doubt counts as unpaid.
func (r *run) bookingEnded(c *call, approved bool) {
	b, counts := &r.backlog, &r.rush.crowds[c.crowd]
	c.books = false
	b.underWay--
	if approved && c.granted < c.bookBy {
		counts.booked++
	} else {
		counts.unpaid++
	}
	if approved {
		b.throttle.Approved()
	} else if b.throttle.Failed(r.now) {
		r.withdrawOffers()
	}
}
