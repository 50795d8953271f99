package gate

// none stands for "no slot".
const none int32 = -1

type place uint8

const (
	queued place = iota
	inside
)

// entry is one call that the gate knows, waiting or inside the core. All entries live in one slab and refer to each
// other by slot. So the garbage collector has no pointers to follow, and calls come and go without allocation.
type entry struct {
	ticket     Ticket
	deadline   Time   // waiting: when the core's answer is no longer of use
	due        Time   // waiting: the deadline of the caller's first try, by which a flow queue is ordered
	granted    Time   // inside: when the seat was taken
	budget     Time   // how long the call may take: see Offer.callBudget; 0 if found by a new leader
	cost       work   // weight, as work
	inFlightNs int64  // inside: what limitSearch.inFlightNs was when the call began
	arrival    uint64 // order of arrival, to break ties

	// Waiting: links of the flow queue's heap. Inside: neighbours in the list of seats (child is unused).
	child, next, prev int32
	flow              int32

	class Class
	tier  uint8
	place place
	// Waiting: the call is not refused for the time that it would take in the core. See covered and hasTurn.
	untimed bool
	// Inside: the call's silence says nothing about the core, because it is a call of Resolve or was granted by an
	// earlier leader.
	apart    bool
	overdue  bool   // inside: see judgeOverdue
	declined bool   // see NoteDecline
	stall    uint32 // inside: number of the stall in which the call was started as a probe; 0 if in none
	window   uint32 // inside: number of the probe window of the search in which the call was started; 0 if in none
}
