package sim

import (
	"time"

	"netbank/bench/load"
	"netbank/cluster/gate"
)

// What a customer does after an answer, a refusal, or too long a wait.

// serve gives a customer an answer.
func (r *run) serve(slot int32, inTime bool) {
	op := r.customers[slot].op
	if inTime {
		r.result.InTime[op]++
		r.result.Value += r.s.value(op)
		r.result.value[int(r.now/bin)] += r.s.value(op)
		r.result.workAt(r.now).inTime += r.s.demand(op)
	}
	r.proceed(slot, inTime)
}

// proceed takes a customer with an answer to the next step, or to the end.
func (r *run) proceed(slot int32, inTime bool) {
	c := &r.customers[slot]
	c.calling, c.tries, c.late = none, 0, c.late || !inTime
	r.rng.reseed(r.seed, c.id, 1<<16|uint64(c.op))
	switch {
	case c.op == SignIn:
		c.op, c.signed = View, true
		r.result.Signed++
		r.events.add(r.now+looksAfter, nextStep, slot, 0)
		return
	case c.op == View && r.rng.uniform() < goesOn:
		c.op = Confirm
		at := r.now
		for range r.s.Pages {
			at += load.Lognormal(&r.rng, r.s.Think/time.Duration(r.s.Pages), 1)
		}
		r.events.add(at, nextStep, slot, 0)
		return
	}
	outcome := Completed
	if c.late {
		outcome = Late
	}
	r.leave(slot, outcome)
}

func (r *run) leave(slot int32, o Outcome) {
	c := &r.customers[slot]
	r.result.Outcomes[c.stream][o]++
	if c.signed {
		r.result.SignedOutcomes[o]++
	}
	if r.s.rush != nil {
		r.noteLeaving(c, o)
	}
	r.freeCust = append(r.freeCust, slot)
}

// refused tells a customer about a refusal.
func (r *run) refused(e event) {
	slot := e.at32
	if slot == none || r.customers[slot].calling == none || gate.Ticket(r.customers[slot].calling) != e.ticket&(1<<24-1) {
		return
	}
	c := &r.customers[slot]
	c.calling = none
	if c.signed {
		r.setBack(c)
	}
	if c.away {
		return // the customer tries again anyway
	}
	if int(c.tries) >= r.s.Habits.Tries {
		r.leave(slot, Refused)
		return
	}
	wait := r.s.Habits.Again
	if r.s.Habits.Heeds {
		wait = max(wait, e.retry)
	}
	if wait > r.s.Habits.Patience {
		r.leave(slot, Refused)
		return
	}
	r.rng.reseed(r.seed, c.id, 1<<17|uint64(c.op)<<8|uint64(c.tries))
	r.events.add(r.now+time.Duration(float64(wait)*(1+0.25*r.rng.uniform())), again, slot, 0)
}

// setBack counts an admitted customer who has to act again, once.
func (r *run) setBack(c *customer) {
	if !c.refused {
		c.refused = true
		r.result.SignedRefused++
	}
}

// loses handles the end of a customer's patience with a call.
func (r *run) loses(i int32, ticket gate.Ticket) {
	c := &r.calls[i]
	if c.ticket != ticket || c.customer == none {
		return
	}
	slot := c.customer
	who := &r.customers[slot]
	last := int(who.tries) >= r.s.Habits.Tries
	if c.op.keyed() && !last {
		who.away = true
		r.events.add(r.now+r.s.Habits.Again, again, slot, 0)
		return
	}
	c.customer, who.calling = none, none
	if c.state == queued && !c.op.keyed() {
		r.events.add(r.now+r.s.Nodes[c.node], told, i, ticket)
	}
	if last {
		r.leave(slot, Abandoned)
		return
	}
	r.events.add(r.now+r.s.Habits.Again, again, slot, 0)
}
