package gate

import "time"

// Load returns the state that the room uses.
func (g *Gate) Load() Load {
	return Load{
		Seats: g.standing(), Taken: g.taken, SeatTime: time.Duration(g.seatTime()), Others: (g.brought[Express] + g.brought[Resolve]).weight(),
		Resolves: g.brought[Resolve].weight(), Unsent: g.unsent.weight(),
		OtherQueue: g.queue.workOf[Express].weight(), OtherShare: g.shares[Express],
		OtherRush:  g.queue.lengthOf[Express] > 0 && g.overloads[Express].later(g.now) > 0,
		FlowQueue:  (g.queue.workOf[SignIn] + g.queue.workOf[Confirm]).weight(),
		SignInHeld: 1, ConfirmHeld: 1, Usage: g.usage(),
		Done: g.done, Wanted: g.wanted(), Halted: g.halted(), Stalls: g.stall,
		Unasked: g.stalled && !g.breaker && g.own.calls+g.queue.length == 0, Sought: g.search.enabled, Climbs: g.search.climbing,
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
