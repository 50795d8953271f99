package gate

import "netbank/internal/waiting/pacing"

// Load returns the state that the room uses.
func (g *Gate) Load() pacing.Load {
	return pacing.Load{
		Seats: g.standing(), Taken: g.taken, Others: (g.brought[Express] + g.brought[Resolve]).weight(),
		Resolves: g.brought[Resolve].weight(), Unsent: g.unsent.weight(),
		OtherQueue: g.queue.workOf[Express].weight(),
		OtherRush:  g.queue.lengthOf[Express] > 0 && g.overloads[Express].later(g.now) > 0,
		FlowQueue:  (g.queue.workOf[SignIn] + g.queue.workOf[Confirm]).weight(),
		Ceiling:    g.reachable(),
		Done:       g.done, Wanted: g.wanted(), Halted: g.halted(),
		Unasked: g.stalled && !g.breaker && g.own.calls+g.queue.length == 0, Climbs: g.search.climbing,
	}
}

// standing returns the limit that the room uses. When the search tries another limit, the change in how long calls take
// shows only seconds later. If the room combined the new limit with the old time, each step down would look like a loss
// of capacity, and some seconds later the core would have too little to do.
func (g *Gate) standing() int {
	if !g.search.enabled {
		return g.limit.seats()
	}
	return max(min(g.search.best, g.limit.ceiling), int(g.estimate.seats+0.5))
}

// reachable returns the most seats that the gate may come to have.
func (g *Gate) reachable() int {
	if g.search.enabled {
		return g.limit.ceiling
	}
	return g.limit.seats()
}
