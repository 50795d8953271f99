package gate

import "time"

// FlowCost is what the steps of a customer's flow cost in the core, as weights of offers: 1 is a debit. The weights
// need not be exact.
type FlowCost struct {
	SignIn  float64
	View    float64
	Confirm float64
}

// Load is the part of the gate's state that the room uses. Work is in debits. Other work is what belongs to no
// customer's flow: express debits and the calls of Resolve.
type Load struct {
	Seats      int           // the limit; if it is adaptive, the best one or that under which SeatTime was measured
	Taken      int           // seats taken
	SeatTime   time.Duration // time for which a call of weight 1 holds its seat
	Others     float64       // other work admitted so far, less what was dropped again
	Resolves   float64       // the part of Others that is work of Resolve
	Unsent     float64       // the part of Others that is debits which never reached the core, as when the journal rejects them
	OtherQueue float64       // express debits that wait for a seat
	OtherShare float64       // part of the seats that is guaranteed to them
	OtherRush  bool          // more of them come than can wait, and many are refused
	FlowQueue  float64       // work of flows that waits for a seat
	Again      float64       // Deprecated: the room ignores refused work.
	Done       float64       // work that the core has answered so far
	Wanted     bool          // every seat is taken, or a call waits for one
	Halted     bool          // the core has stopped answering or cannot be reached
	Stalls     uint32        // how often it has stopped answering
	Unasked    bool          // the core has stopped answering, and no call is left that could show that it is back
	Sought     bool          // the limit is adaptive
	Climbs     bool          // the search is doubling the limit
	// Deprecated: these are 1. The room measures the capacity in the offers' own weights, so errors in them cancel out.
	SignInHeld, ConfirmHeld float64
	Usage                   Usage
}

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
