package gate

import (
	"math"
	"time"
)

// Constants of burstTest, tuned in simulation (bench/sim).
const (
	// A core is distant from this unloaded latency on, if it also needs more than distantSeatsMin. Others show an overload in time.
	distantFrom     = time.Second
	distantSeatsMin = 32
	distantUse      = 0.7 // part of the expected limit that it gets without a test

	// A burst has this multiple of the square root of the capacity: 70 calls for 60 a second. The time that a collapsing core
	// needs grows with the square of the calls, and so stays at a few seconds.
	burstSize       = 9
	burstWaiting    = 0.25             // part of them that must wait before a test begins
	burstSlack      = 0.85             // part of the time that the stated capacity needs for all, in which half must be done
	burstAgainAfter = 5 * time.Minute  // a failed test
	burstRetryAfter = 30 * time.Second // a test for which too few calls came, or an overload
)

// burstTest finds out whether a distant core may have all the seats that its capacity needs. Most of them are for calls on their
// way. A core that falls behind gets all these calls before an answer shows that, and collapses if it does less when overloaded.
// Climbing slowly would not help, since such a core gives no warning. So it gets one burst, and then nothing until it has answered.
type burstTest struct {
	phase    burstPhase
	since    Time          // when the phase began
	calls    int           // in the burst
	unsent   int           // those of them that have not started
	approved int           // those of them that the core has approved
	allowed  time.Duration // in which half of them must be approved
	due      Time          // the earliest time of the next test
	passed   int           // the expected limit for which the core has passed; this holds up to twice as many seats
}

type burstPhase uint8

const (
	noBurst    burstPhase = iota
	collecting            // no call starts, until enough wait and enough seats are free
	awaiting              // the burst starts, and no other call until half of it is answered
)

// see counts an approved debit. Other calls may have cost the core nothing.
func (b *burstTest) see(granted Time) {
	if b.phase == awaiting && granted >= b.since {
		b.approved++
	}
}

func (x *expectation) distant() bool { return x.latency >= distantFrom && x.seats > distantSeatsMin }

// distantCap returns the most seats of a distant core that has not passed the test, and CeilingMax for any other.
func (g *Gate) distantCap() int {
	if x := &g.expected; x.distant() && x.seats > 2*g.search.burst.passed {
		return max(int(distantUse*float64(x.seats)), g.search.slowStart.seats)
	}
	return CeilingMax
}

// capIfDistant keeps the limit within distantCap.
func (g *Gate) capIfDistant() limitChange {
	s, most := &g.search, g.distantCap()
	if max(s.best, s.seats, s.nextSeats) <= most {
		return limitChange{}
	}
	return limitChange{kind: capAt, seats: most, reason: limitDistant}
}

// withDistantReason gives a change that ends at distantCap that reason.
func (g *Gate) withDistantReason(c limitChange) limitChange {
	if c.seats == g.distantCap() && g.expected.distant() {
		c.reason = limitDistant
	}
	return c
}

// testBurst advances the test, and restarts the search at the expected limit if the core passes.
func (g *Gate) testBurst() limitChange {
	b := &g.search.burst
	overdue := g.now-b.since > b.allowed
	switch b.phase {
	case noBurst:
		g.beginBurstIfDue()
	case collecting:
		if overdue || g.halted() {
			*b = burstTest{passed: b.passed, due: g.now + burstRetryAfter}
		} else if min(g.queue.length, g.limit.seats()-g.shared()) >= b.calls {
			b.phase = awaiting
			b.since = g.now
			b.unsent = b.calls
			g.search.slowStart = slowStart{undelayed: g.now + pollEvery} // the burst's answers show no delay
		}
	case awaiting:
		switch {
		case overdue && g.shared() <= b.calls/2:
			*b = burstTest{passed: b.passed, due: g.now + burstAgainAfter}
		case !overdue && b.approved >= b.calls/2:
			*b = burstTest{passed: g.expected.seats}
			return g.restartExpecting(max(g.expected.seats, g.search.best), limitExpected)
		}
	}
	return limitChange{}
}

// beginBurstIfDue begins a test if calls wait because of distantCap.
func (g *Gate) beginBurstIfDue() {
	b, x := &g.search.burst, &g.expected
	most := g.distantCap()
	if g.now < b.due || most >= g.limit.ceiling || g.search.seats < most || g.halted() {
		return
	}
	perSecond := float64(x.seats) / x.latency.Seconds()
	calls := min(burstSize*math.Sqrt(perSecond), float64(most))
	allowed := Time(g.seatTime()) + durationOf(burstSlack*calls/perSecond)
	risksTimeouts := 2*allowed > g.coreLimit
	if risksTimeouts || float64(g.queue.length) < burstWaiting*calls {
		return
	}
	*b = burstTest{phase: collecting, since: g.now, calls: int(calls), allowed: allowed, passed: b.passed}
}
