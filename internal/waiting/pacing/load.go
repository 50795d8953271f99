package pacing

import "time"

// Time is the room's clock, which is that of the gate: the time since an arbitrary origin.
type Time = time.Duration

// FlowCost is what the steps of a customer's flow cost in the core, in debits. The costs need not be exact.
type FlowCost struct {
	SignIn  float64
	View    float64
	Confirm float64
}

// Load is the gate's state as the room is told it. Work is in debits. Other work is what belongs to no customer's flow: express
// debits and the calls of Resolve.
type Load struct {
	Seats      int     // The gate's concurrency limit, without the brief changes by which the gate searches for a better one.
	Taken      int     // Seats in use.
	Others     float64 // Other work admitted so far, less what was dropped again.
	Resolves   float64 // The part of Others that is work of Resolve.
	Unsent     float64 // The part of Others that is debits which never reached the core, as when the journal rejects them.
	OtherQueue float64 // The work of express debits that wait for a seat.
	OtherRush  bool    // More express debits come than can wait, and many are refused.
	FlowQueue  float64 // The work of flows that waits for a seat.
	Done       float64 // Work that the core has answered so far.
	Wanted     bool    // Every seat is taken, or a call waits for one.
	Halted     bool    // The core has stopped answering or cannot be reached.
	Unasked    bool    // The core has stopped answering, and no call is left that could show that it is back.
	Climbs     bool    // The gate's search is doubling the limit.
	Ceiling    int     // The most seats that the gate may come to have.
}
