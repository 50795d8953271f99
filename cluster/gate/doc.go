// Package gate is the admission control in front of the core banking system. It decides which calls may enter the core,
// in which order, and which are refused at once because no answer could come in time.
//
// The gate is a pure state machine. Events go in, each with its time: an offer, an answer, a tick. Decisions come out:
// start, or refuse with a reason. It has no goroutine, clock, socket or lock. The leader of the cluster owns the one
// gate that counts, and calls it from one goroutine. The same events always lead to the same decisions.
//
//	offer ──> feasible? ──> queue by class, share, deadline ──> seat ──> core
//	             │ no              │ too late                     ▲        │
//	             ▼                 ▼                              └────────┘ answer, in time or late,
//	          refuse            refuse                                       or the core timeout
//
// # Seats
//
// A core banking system does the most work with a certain number of calls inside: the knee of its throughput curve.
// With fewer calls it idles, with more they get in each other's way, and with far more it stops. The gate's
// concurrency limit is that number, counted in seats.
//
// A call takes a seat when it starts. The seat becomes free when the core answers, in time or late, or when the core
// timeout has passed since the grant. It does not become free when the customer gives up, because the core still works on
// the call. A new leader begins with the seats that the journal shows as taken.
//
// # Which call is next
//
// A free seat is taken at once if a waiting call may use it, unless calls are paced (see below). The gate chooses
//
//  1. the best class that has had less than its guaranteed share of the work or, if there is none, the best class;
//  2. in that class, the best customer tier, except that every waiting tier has one turn in ten;
//  3. in that tier, the partner whose turn it is, by deficit round robin over the partners' weights;
//  4. of that partner's calls, the one with the earliest deadline, and of equal deadlines the first to arrive. For
//     a caller who tries again, the deadline of the first try counts here.
//
// A class that has no work lends its share to the others, and saves it up for three seconds. It also saves while half of the
// seats are free. Resolve has two seats of its own beyond the limit, and may take at most half of the others.
//
// # Load shedding: which calls are refused
//
// An overloaded queue that refuses nobody ends up serving only customers who have already left. So the gate admits an
// offer only if it is feasible: its expected wait is at most about a third of its budget, and the wait plus a slow
// call at most seven tenths. A waiting call is refused as soon as even a typical call would end after its deadline.
//
// A customer whom the Room has let in is not refused by an expected wait, nor by an outage that has so far been shorter
// than the call's budget. Such a call waits for as long as its budget allows, which may be a minute.
//
// Nor does an estimate refuse a call that the savings of its class cover. And if a class with a share has last admitted
// another partner's call, only the wait counts, so that a slow core refuses the partner who floods it.
//
// The tests depend on how long calls take. The gate estimates that from the answers, with a moving average of the time
// per unit of weight and running quantiles around it, and from the ages of the calls inside, which grow before any
// answer shows that something is wrong.
//
// While at most half of the seats are taken, these estimates refuse nobody. Otherwise a gate that has seen a slow spell
// would refuse everything, try nothing, and never learn that the core has recovered.
//
// Each offer is judged by its own wait: the work that waits in better classes, and the work that its own class starts
// before the turn of its tier and its partner comes. So when one partner or one tier floods the gate, its calls are
// refused, and those of the others are still admitted.
//
// The queue is bounded. When it is full, better work replaces the call with the latest deadline in the lowest class. A
// guaranteed share of the seats is also a share of the queue, and no partner can fill all of it. Each tier can claim a
// tenth of the places that its class has.
//
// Every refusal means that nothing reached the core. It has a reason and says when to try again, from measured rates and,
// under overload, from how long that has lasted. The reasons quota and no-leader are given by other parts of the program,
// under the same type. Nodes that hold a copy of the gate's Levels can refuse locally what the gate would refuse anyway.
//
// # When the core is silent
//
// If calls are inside and the core has answered nothing for as long as twenty answers should take (at least 250 ms, and
// the time of two calls with their commits), it counts as stalled. Until the next answer, even a late one, at most eight
// probes may then be inside, besides the calls that the core has probably lost. Each starts when the silence has lasted
// twice as long as at the last one, but at most a quarter of the core timeout later, however little time its caller has:
// if the core loses some of them, the next one soon shows that it is back. The limit itself stays, because a core that
// loses capacity keeps its knee. How long the calls took that were inside teaches the gate nothing, unless the core falls
// silent again after a few answers.
//
// Calls of Resolve do not count here. A core that answers no inquiries may still perform debits, so their silence makes
// no stall, and they are not probes. During a stall they have only their own two seats.
//
// # Where the concurrency limit comes from
//
// The limit is configured, or the gate finds it (Config.Seek). To find it, the gate measures in short probe windows how
// slow the core was for the calls begun in each, and how many calls were inside. That is a sample of the work done with
// so many calls. A single one says little, since calls differ: fifty of them tell the core's speed to within an eighth,
// and a limit that is wrong by a third costs a fortieth.
//
// So the gate holds a Bayesian posterior: for each of a dozen shapes that a core may have, with each of 76 knees, how
// well that explains all samples so far, allowing for a core that changes. The limit belongs where the posterior expects
// the most work. The limits that are tried lie around that point: far apart while much is unknown and samples come
// quickly, close together otherwise, and never beyond twice or half of what was measured last. In the posterior only the shape
// counts, so neither a slow network nor a slow core is mistaken for an overloaded one.
//
// A core that suddenly does much less shows that within a second. A probe window with fewer calls then tells whether it
// has merely lost capacity, which leaves the limit where it is, or has a new knee.
//
// Very slow calls cost a third of the seats, but only while that makes them faster.
//
// While all answers are evenly late, a window replaces the search. Calls are paced: they start evenly, a little below the
// stated capacity. A prompt answer earns a seat, and an overdue call costs seats. The window may pass a ceiling that was
// derived from a shorter latency (SetDerivedCeiling).
//
// With a stated capacity, the search starts at the seats which that needs at the core's usual latency (ExpectLimit), and
// goes back if calls take twice as long. A distant core's answers always count as late.
//
// Each of these rules returns a change with a reason. adjustLimit has their order, and setLimit alone applies them.
//
// bench/sim runs the search against cores of many shapes.
//
// # Where things are
//
//	gate.go, seats.go       events, seats, the circuit breaker's state and the stall rule
//	shares.go               the credit of the classes' guaranteed shares
//	queue*.go               priorities and fair queueing among tiers and partners
//	load_shedding*.go       which calls are refused, and their RetryAfter
//	latency_estimate.go     how long calls take
//	pacing.go               how starts are spread while answers are late
//	usage.go                totals of seat time and work
//	concurrency_limit.go    the limit in force
//	limit_*.go              the search for the concurrency limit; begin with limit_rules.go
//	load.go                 what the waiting room reads of the gate
//
// # Reading on
//
// The scenarios in testdata teach all this step by step, in the order of their numbers. They run as tests.
//
// The gate measures no time, retries nothing, remembers no payments, and does not know what a call is about. It has no
// aging: work that waits long gets no better priority, because deadlines, guaranteed shares and turns protect it.
// pacing.Room decides how many customers may begin; their calls are offered to the gate like all others. Its code is in
// netbank/internal/waiting/pacing.
//
// # Sources
//
// Earliest deadline first: Liu and Layland, JACM 1973. Deficit round robin: Shreedhar and Varghese, SIGCOMM 1995. Room
// in the queue: Choudhury and Hahne, IEEE/ACM Transactions on Networking 1998. Moving average: Roberts, Technometrics
// 1959. Running quantiles: Robbins and Monro, Annals of Mathematical Statistics 1951. The feasibility test, the stall
// rule and all constants come from our own simulations, of which overload_test.go is a small one.
package gate
