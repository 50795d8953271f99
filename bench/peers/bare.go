package main

import (
	"math"
	"time"

	"netbank/cluster/gate"
)

// limiter is another project's limiter.
type limiter interface {
	// acquire asks for a seat. release gives it back; late means that the answer came after the caller's deadline.
	acquire() (release func(late bool), ok bool)
	// limit returns the current number of seats.
	limit() int
}

// seats are the release functions of the seats that a limiter has given.
type seats map[gate.Ticket]func(late bool)

func (s seats) release(t gate.Ticket, late bool) {
	if release := s[t]; release != nil {
		release(late)
	}
	delete(s, t)
}

// direct asks a limiter once per call, and refuses the call if the limiter does.
type direct struct {
	clock   clock
	limiter limiter
	seats   seats
	before  func(now gate.Time) // if not nil, called with the time before anything else
	end     func()
}

func bare(l limiter) *direct { return &direct{limiter: l, seats: make(seats)} }

func (d *direct) pass(now gate.Time) {
	d.clock.at(now)
	if d.before != nil {
		d.before(now)
	}
}

func (d *direct) Offer(now gate.Time, o gate.Offer, out []gate.Decision) []gate.Decision {
	d.pass(now)
	release, ok := d.limiter.acquire()
	if !ok {
		return append(out, gate.Decision{Ticket: o.Ticket, Action: gate.Refuse, Reason: gate.QueueFull})
	}
	d.seats[o.Ticket] = release
	return append(out, gate.Decision{Ticket: o.Ticket, Action: gate.Start})
}

func (d *direct) Withdraw(_ gate.Time, _ gate.Ticket, out []gate.Decision) []gate.Decision {
	return out
}

func (d *direct) Answer(now gate.Time, t gate.Ticket, _ time.Duration, late bool, out []gate.Decision) []gate.Decision {
	d.pass(now)
	d.seats.release(t, late)
	return out
}

// Occupy asks for a seat for a call that is already in the core. The call stays there even if the limiter refuses.
func (d *direct) Occupy(now gate.Time, t gate.Ticket, _ gate.Class, _ float64, _ gate.Time) bool {
	d.pass(now)
	release, ok := d.limiter.acquire()
	if ok {
		d.seats[t] = release
	}
	return ok
}

func (d *direct) Tick(_ gate.Time, out []gate.Decision) []gate.Decision { return out }

func (d *direct) Next(gate.Time) (gate.Time, bool) { return 0, false }

func (d *direct) Snapshot() gate.Snapshot {
	return gate.Snapshot{Limit: math.MaxInt32, Ceiling: math.MaxInt32, Taken: len(d.seats)}
}

func (d *direct) close() {
	if d.end != nil {
		d.end()
	}
}
