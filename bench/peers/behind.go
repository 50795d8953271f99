package main

import (
	"time"

	"netbank/cluster/gate"
)

// lent is our gate with the number of seats from another limiter. The limiter learns of every start and every answer,
// and its limit then becomes the gate's.
type lent struct {
	*gate.Gate
	direct *direct
	last   int
}

func behind(d *direct) *lent {
	l := &lent{direct: d, last: seatsOf(d.limiter)}
	l.Gate = gate.New(gate.Config{Limit: l.last})
	return l
}

func seatsOf(l limiter) int { return min(max(l.limit(), 1), gate.CeilingMax) }

// follow reports the starts in out[from:] to the limiter and sets the gate's limit, which may cause more starts. It
// returns when the limit no longer changes.
func (l *lent) follow(now gate.Time, from int, out []gate.Decision) []gate.Decision {
	for {
		for ; from < len(out); from++ {
			if out[from].Action != gate.Start {
				continue
			}
			if release, ok := l.direct.limiter.acquire(); ok {
				l.direct.seats[out[from].Ticket] = release
			}
		}
		limit := seatsOf(l.direct.limiter)
		if limit == l.last {
			return out
		}
		l.last = limit
		out = l.Gate.SetLimit(now, limit, out)
	}
}

func (l *lent) Offer(now gate.Time, o gate.Offer, out []gate.Decision) []gate.Decision {
	l.direct.pass(now)
	from := len(out)
	return l.follow(now, from, l.Gate.Offer(now, o, out))
}

func (l *lent) Withdraw(now gate.Time, t gate.Ticket, out []gate.Decision) []gate.Decision {
	l.direct.pass(now)
	from := len(out)
	return l.follow(now, from, l.Gate.Withdraw(now, t, out))
}

func (l *lent) Answer(now gate.Time, t gate.Ticket, elapsed time.Duration, late bool, out []gate.Decision) []gate.Decision {
	l.direct.pass(now)
	l.direct.seats.release(t, late)
	from := len(out)
	return l.follow(now, from, l.Gate.Answer(now, t, elapsed, late, out))
}

func (l *lent) Tick(now gate.Time, out []gate.Decision) []gate.Decision {
	l.direct.pass(now)
	from := len(out)
	return l.follow(now, from, l.Gate.Tick(now, out))
}

func (l *lent) Occupy(now gate.Time, t gate.Ticket, class gate.Class, weight float64, granted gate.Time) bool {
	l.direct.Occupy(now, t, class, weight, granted)
	return l.Gate.Occupy(now, t, class, weight, granted)
}

func (l *lent) close() { l.direct.close() }
