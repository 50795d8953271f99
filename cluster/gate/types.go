package gate

import "time"

// Class orders work by what the bank loses if it is not done. Lower is better.
type Class uint8

// The classes, best first.
const (
	Resolve Class = iota // inquiries and reversals of payments in doubt; two seats of its own
	Confirm              // pages and confirmations of a customer who is paying
	Express              // debits under a mandate; at least 10 % of the seats
	SignIn               // calls that a sign-in makes to the core; at least 5 % of the seats
	Inquiry              // balances and other reads
	Classes = 5
)

func (c Class) String() string {
	names := [Classes]string{"resolve", "confirm", "express", "sign-in", "inquiry"}
	if int(c) < len(names) {
		return names[c]
	}
	return "unknown"
}

// Reason says why an offer was refused. Metrics, logs, pages and the API all use the same word for it.
type Reason uint8

// The reasons. Every refusal means that nothing reached the core.
const (
	Admitted  Reason = iota
	QueueFull        // the queue is full of better or equal work
	TooLate          // it could not be answered in time, or its time ran out in the queue
	Quota            // the partner has used up its own quota
	Stalled          // the core has stopped answering
	Breaker          // the core cannot be reached
	Plan             // an operator's plan excludes this work
	NoLeader         // no leader has confirmed that it may grant
	Reasons   = 8
)

func (r Reason) String() string {
	names := [Reasons]string{"", "queue-full", "too-late", "quota", "stalled", "breaker", "plan", "no-leader"}
	if int(r) < len(names) {
		return names[r]
	}
	return "unknown"
}

// Time is the gate's clock: the time since an arbitrary origin. It is given with every event and never goes back.
type Time = time.Duration

// Ticket identifies one call from its offer to its answer. The caller chooses it and never uses it again.
type Ticket uint64

// Offer asks for a seat in the core.
type Offer struct {
	Ticket  Ticket
	Class   Class
	Tier    uint8         // customer tier; 0 is the best
	Partner uint32        // 0 means none
	Weight  float64       // relative cost of the operation; 1 is a debit
	Budget  time.Duration // how long from now the caller waits for the core's answer
	// LetIn says that a Room has let the customer in, and so has promised that the flow can finish. No expected wait
	// refuses such an offer: it waits for as long as its budget allows. With a budget above 2.5 s, it is also accepted in an
	// outage of the core that has so far been shorter than the budget.
	LetIn bool
	// Earlier is how long ago the caller first asked for this work and was refused, up to BudgetMax; 0 for a first try.
	// The offer takes the place in the queue that it would have had then.
	Earlier time.Duration
}

// letInCallBudget is the most of a long budget that counts as time for the call itself. The rest is time to wait.
const letInCallBudget = 2500 * time.Millisecond

// callBudget returns the time by which the search for the limit judges whether the call was slow.
func (o *Offer) callBudget() time.Duration {
	if o.LetIn {
		return min(o.Budget, letInCallBudget)
	}
	return o.Budget
}

// Action is what the gate has decided about a ticket.
type Action uint8

// The actions.
const (
	Start  Action = iota // the call has its seat: send it
	Refuse               // the call gets no seat: refused on arrival, or dropped from the queue
)

// Decision is the gate's answer to an offer: a start or a refusal. Each offer gets exactly one, at once or later,
// unless it is withdrawn.
type Decision struct {
	Ticket Ticket
	Action Action
	Reason Reason // why it was refused
	// For a refusal: when a new offer would probably be admitted, from measured rates, without jitter.
	RetryAfter time.Duration
}
