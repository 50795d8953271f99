package cluster

import (
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// kind says what a call needs from the leader.
type kind uint8

const (
	kindCommand   kind = iota // an entry in the journal
	kindAuthorise             // a grant (journal.GrantOf): a seat, and with it an entry in the journal
	kindSeat                  // a seat without an entry in the journal
	kindApplied               // how far the leader has applied the journal
)

// The stages of a call. A caller that gives up changes pending to withdrawn. The leader changes pending to offered
// before it does anything that can have an effect. Both use compare-and-swap, so whoever comes second notices, and
// "nothing was done" is always certain.
//
// A call that was sent to the leader on another node is forwarded. It has a stage of its own at that leader, and
// only that leader, or a later leader by looking in the journal, can say whether anything was done for it.
const (
	pending uint32 = iota
	offered
	withdrawn
	forwarded
)

// call is one request on its way through the leader. Fields without a comment are set before the call is pushed.
type call struct {
	kind       kind
	urgent     bool // packed before other calls: grants, outcomes, decisions of the resolver
	internal   bool // nobody waits for it; it is repeated until its result is definite
	queued     bool // a confirmation of this process with Confirmation.Wait
	class      gate.Class
	tier       uint8
	partner    uint32
	weight     float64
	cmd        *journal.Command
	size       int // of cmd in an entry, including tag and length
	payment    journal.PaymentID
	customer   journal.CustomerID // of kindApplied: whose queued confirmations to list
	created    gate.Time          // when the caller made it
	deadline   gate.Time          // when the caller gives up
	within     time.Duration      // how soon an answer is wanted once the call is offered; 0: by the deadline
	began      journal.Millis     // when the customer's flow began; 0 if unknown
	deferrable bool               // see Confirmation.Deferrable

	stage atomic.Uint32

	// Owned by the leader's goroutine.
	ticket         gate.Ticket
	arrival        uint64 // of a confirmation: leader.arrivals when it was offered
	granted        gate.Time
	duplicates     []*call
	done           func(l *leader) // of housekeeping: called when the result is definite
	uncertainGrant *call           // of a NotSent: the grant whose fate was unknown, which it is to settle
	grant          *call           // of an outcome: the granted call that it ends
	executing      bool            // granted, and the executor was started in this process
	coreEnded      bool            // the call to the core has ended
	timedOut       bool            // ended without an answer: the call may continue inside the core
	abandoned      bool            // forwarded, and its caller has given up
	id             uint64          // identifies it to other nodes' leaders; 0 if it was never sent to one
	sendBy         gate.Time       // of a grant by another node's leader: it must be sent before; 0 if granted here
	release        *seatRelease    // of an outcome for another node's leader: the seat that it counts
	remote         *remoteCall     // set if it came from another node
	onlyInTerm     uint64          // the only term in which it may be offered; 0: any

	// The answer. It is written once, before answered is set.
	answered   atomic.Bool
	failed     atomic.Bool
	result     journal.Result
	refusal    Refusal
	applied    uint64        // of kindApplied
	confirming bool          // of kindApplied: the leader has a confirmation of the payment
	queueWait  time.Duration // of kindApplied: how long that confirmation is expected to wait; 0 if unknown
	queuedIDs  [][]byte      // of kindApplied: the payments of the customer's confirmations
	err        error
	wake       chan struct{} // capacity 1; receives a token after answered is set, and when the payment has changed
}

// classOf returns the gate's class for the grant of a payment.
func classOf(kind journal.Kind) gate.Class {
	if kind.Express() {
		return gate.Express
	}
	return gate.Confirm
}

// ungranted reports whether the payment of a grant stands as it does before any grant: a redirect payment is received,
// and an express one does not exist.
func (c *call) ungranted(p *journal.Payment) bool {
	if c.cmd.GetExpress() != nil {
		return p.State == journal.StateNone
	}
	return p.State == journal.StateReceived
}

// finish publishes the answer and wakes the caller.
func (c *call) finish() {
	if c.remote != nil {
		c.remote.reply(c)
		return
	}
	c.answered.Store(true)
	c.signal()
}

// signal wakes the caller.
func (c *call) signal() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// fail answers with an error. Only the first call has an effect, because two goroutines may fail a call while the node
// closes.
func (c *call) fail(err error) {
	if c.failed.CompareAndSwap(false, true) {
		c.err = err
		c.finish()
	}
}

// errWithdrawn answers a call that was withdrawn, because its caller had waited long enough or its node closes.
// Nothing was done for it, and nothing will be.
var errWithdrawn = fmt.Errorf("%w; the call was taken back", ErrClosed)

func (c *call) refuse(reason gate.Reason, retryAfter time.Duration) {
	c.refusal = Refusal{Reason: reason, RetryAfter: retryAfter}
	c.finish()
}

// event is something for the leader's goroutine to handle.
type event struct {
	do   func(l *leader) // for rare events; nil for the two kinds below
	call *call           // a new call, unless answered is set
	// answered means that call's request to the core has ended. timedOut means that it may continue inside the core.
	// next is the command with the outcome.
	answered bool
	timedOut bool
	answer   Answer
	next     *call
}

// inbox is the bounded queue to the leader's goroutine.
type inbox struct {
	mu      sync.Mutex
	events  []event
	spare   []event
	closed  bool
	wake    chan struct{}
	callers atomic.Int64 // callers that wait for the leader
}

// enter counts a caller, which must call leave when it has its answer or gives up. Queued confirmations have a bound of
// their own.
func (b *inbox) enter(c *call) error {
	if !c.queued && b.callers.Add(1) > CommandsMax {
		b.callers.Add(-1)
		return ErrOverloaded
	}
	return nil
}

func (b *inbox) leave(c *call) {
	if !c.queued {
		b.callers.Add(-1)
	}
}

// push adds an event. With must, it does so even if the inbox is closed: for events that must not be lost, such as
// answers and repeats, whose number is bounded by seats and entries. The number of calls is bounded by enter.
func (b *inbox) push(e event, must bool) error {
	b.mu.Lock()
	if b.closed && !must {
		b.mu.Unlock()
		return ErrClosed
	}
	b.events = append(b.events, e)
	first := len(b.events) == 1
	b.mu.Unlock()
	if first {
		select {
		case b.wake <- struct{}{}:
		default:
		}
	}
	return nil
}

// do makes the leader's goroutine call f, even if the inbox is closed.
func (b *inbox) do(f func(l *leader)) { _ = b.push(event{do: f}, true) }

// take empties the inbox. The slice is valid until the next take.
func (b *inbox) take() []event {
	b.mu.Lock()
	defer b.mu.Unlock()
	events := b.events
	clear(b.spare)
	b.events, b.spare = b.spare[:0], events
	return events
}

func (b *inbox) close() {
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
}

// newCommandID returns a random command id.
func newCommandID() []byte {
	id := make([]byte, 16)
	rand.Read(id)
	return id
}
