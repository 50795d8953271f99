package gate

import (
	"fmt"
	"slices"
	"time"
)

const coreStep = 2 * time.Millisecond

// queueingCore has equal servers, and a queue before them.
type queueingCore struct {
	servers  int
	work     time.Duration // for each call
	delay    time.Duration // of each answer
	thrashes int           // with more calls than this it works at a third of its speed; 0: never
	uneven   bool          // calls need from a tenth of work to nearly twice as much

	ticket    Ticket
	inside    []pooledCall
	returning []pooledCall
}

func (c *queueingCore) workFor(t Ticket) time.Duration {
	if !c.uneven {
		return c.work
	}
	return c.work * time.Duration(1+6*(t%4)) / 10
}

// step returns the calls whose answers arrive within coreStep.
func (c *queueingCore) step() (answered []pooledCall) {
	progress := coreStep
	if c.thrashes > 0 && len(c.inside) > c.thrashes {
		progress /= 3
	}
	for i := range min(c.servers, len(c.inside)) {
		call := &c.inside[i]
		if call.left -= progress; call.left <= 0 {
			c.returning = append(c.returning, pooledCall{call.ticket, call.began, c.delay})
		}
	}
	for i := range c.returning {
		call := &c.returning[i]
		if call.left -= coreStep; call.left <= 0 {
			answered = append(answered, *call)
		}
	}
	done := func(call pooledCall) bool { return call.left <= 0 }
	c.inside = slices.DeleteFunc(c.inside, done)
	c.returning = slices.DeleteFunc(c.returning, done)
	return answered
}

// load offers confirmations to the scenario's core at regular intervals.
func (s *scenario) load(lasting, every time.Duration) {
	c := &s.core
	before := s.g.Snapshot()
	told := before.Moves.LastLarge
	fullest := 0
	for end, next := s.now+lasting, s.now; s.now < end; s.now += coreStep {
		out := s.g.Tick(s.now, nil)
		for _, call := range c.step() {
			elapsed := s.now - call.began
			out = s.g.Answer(s.now, call.ticket, elapsed, elapsed > DefaultCoreLimit, out)
		}
		for ; next <= s.now; next += every {
			c.ticket++
			o := letIn
			o.Ticket = c.ticket
			out = s.g.Offer(s.now, o, out)
		}
		for _, d := range out {
			if d.Action == Start {
				c.inside = append(c.inside, pooledCall{d.Ticket, s.now, c.workFor(d.Ticket)})
			}
		}
		fullest = max(fullest, len(c.inside))
		if move := s.g.search.moves.LastLarge; move != told {
			fmt.Fprintf(&s.said, "at %v from %d to %d, %v\n", move.At.Round(time.Second), move.From, move.To, move.Reason)
			told = move
		}
	}
	after := s.g.Snapshot()
	fmt.Fprintf(&s.said, "limit %d; %.0f answers a second, up to %d calls in the core, %d time-outs\n",
		after.Found, float64(after.Tally.Answers-before.Tally.Answers)/lasting.Seconds(), fullest, after.Tally.Expired-before.Tally.Expired)
}
