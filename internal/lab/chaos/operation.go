package chaos

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"
)

// Kind says what a client did.
type Kind string

// Kinds of operations. Each concerns one payment, named by its idempotency key.
const (
	Create      Kind = "create"        // by the partner
	Confirm     Kind = "confirm"       // by the customer: from opening the link until the bank's last word of this try
	Cancel      Kind = "cancel"        // by the partner or the customer
	Read        Kind = "read"          // by the partner: the status
	SignOut     Kind = "sign-out"      // a session has ended: by signing out of it or of a newer one, a block or a recovery
	SignInAgain Kind = "sign-in-again" // a session has given way to a sign-in elsewhere; what it has confirmed before goes on
	Debit       Kind = "debit"         // by the partner, under a mandate
	Refund      Kind = "refund"        // by the partner
)

// Kinds of operations that concern a mandate. They have no key.
const (
	Consent       Kind = "consent"        // by the customer
	AskActivation Kind = "ask-activation" // by the partner: it has created a mandate that needs activation
	Activate      Kind = "activate"       // by the partner, with the right code
	Revoke        Kind = "revoke"         // by the customer, the partner or an operator
	ReadMandate   Kind = "read-mandate"   // by the partner, unless the answer was marked as last seen
)

var kinds = []Kind{Lock, Unlock, Ask, Create, Confirm, Cancel, Read, SignOut, SignInAgain, Debit, Refund, Consent, AskActivation, Activate, Revoke, ReadMandate}

// Certain answers to a confirmation. After any other answer the outcome is unknown.
const (
	Settled   = "settled"
	Rejected  = "rejected" // or expired: not charged, for good
	Cancelled = "cancelled"
	Refused   = "refused"  // not charged by this try; the payment can still be made
	Accepted  = "accepted" // it waits in the backlog
	NotFound  = "NOTFOUND" // Status of a read that was told that there is no such payment
)

// Never is the Return of an operation without an answer: it may take effect at any time after its call.
const Never = math.MaxInt64

// Operation is what one client did and what it was told. Times are nanoseconds since the beginning of the run.
type Operation struct {
	Client  int    `json:"client"`
	Kind    Kind   `json:"kind"`
	Key     string `json:"key"` // the payment's idempotency key; of a SignOut or SignInAgain: empty, it is about all payments of the session
	Call    int64  `json:"call"`
	Return  int64  `json:"return"`            // Never: no answer, or one that promises nothing
	Node    int    `json:"node"`              // that was asked, from 1
	Life    int    `json:"life,omitempty"`    // of the node: how often it had been started
	Session int    `json:"session,omitempty"` // of Confirm, SignOut and SignInAgain; 0: a session that nobody ends
	Payment string `json:"payment,omitempty"` // answer of Create
	Status  string `json:"status,omitempty"`  // answer of Create and Read: partner's code; of Cancel: CANC; of Confirm: one of the words above
	Version uint32 `json:"version,omitempty"` // answer of Create and Read
	Fresh   bool   `json:"fresh,omitempty"`   // of a Read: the node had caught up with all that was acknowledged before the call
	Stops   bool   `json:"stops,omitempty"`   // of a SignOut: a block, which also stops what is accepted

	// A Debit or a Refund, and a Read of one, is answered like a Create.
	Parent string `json:"parent,omitempty"` // the mandate, or the payment to refund
	Reason string `json:"reason,omitempty"` // of a rejection
	Minor  int64  `json:"minor,omitempty"`
	Max    int64  `json:"max,omitempty"`    // of one debit
	Limit  int64  `json:"limit,omitempty"`  // of the sum: the mandate's, or the original's amount if it is settled
	Debtor string `json:"debtor,omitempty"` // of a debit: the customer and the day, if they are certain
}

// String describes the operation in one line.
func (o Operation) String() string {
	end := "no answer"
	if o.Return != Never {
		end = fmt.Sprintf("%9.3f s", float64(o.Return)/1e9)
	}
	text := fmt.Sprintf("%9.3f s … %s  client %d at node %d.%d: %s", float64(o.Call)/1e9, end, o.Client, o.Node, o.Life, o.Kind)
	if o.Fresh {
		text += " afresh"
	}
	if o.Stops {
		text += " by a block"
	}
	if o.Session != 0 {
		text += fmt.Sprintf(" session %d", o.Session)
	}
	if o.Minor != 0 {
		text += fmt.Sprintf(" %s, %d of %d", o.Key, o.Minor, o.Limit)
	}
	if o.Status != "" {
		text += " → " + o.Status
	}
	if o.Reason != "" {
		text += " " + o.Reason
	}
	if o.Version != 0 {
		text += fmt.Sprintf(" version %d", o.Version)
	}
	if o.Payment != "" {
		text += " " + o.Payment
	}
	return text
}

// History records what all clients did. It is safe for concurrent use.
type History struct {
	began time.Time
	lock  sync.Mutex
	all   []Operation
}

// OperationsMax is the most operations in a history: more than two busy processors make in half an hour.
const OperationsMax = 2_000_000

// NewHistory returns an empty history that begins now.
func NewHistory() *History { return &History{began: time.Now()} }

// Now returns the time for Operation.Call.
func (h *History) Now() int64 { return time.Since(h.began).Nanoseconds() }

// at converts a time to that of operations.
func (h *History) at(t time.Time) int64 { return t.Sub(h.began).Nanoseconds() }

// Add records a finished operation. Return 0 means now.
func (h *History) Add(o Operation) {
	if o.Return == 0 {
		o.Return = h.Now()
	}
	h.lock.Lock()
	defer h.lock.Unlock()
	if len(h.all) < OperationsMax {
		h.all = append(h.all, o)
	}
}

// Operations returns a copy of all operations.
func (h *History) Operations() []Operation {
	h.lock.Lock()
	defer h.lock.Unlock()
	return append([]Operation(nil), h.all...)
}

// Write writes the history, one JSON object per line.
func Write(to io.Writer, all []Operation) error {
	buffered := bufio.NewWriter(to)
	encoder := json.NewEncoder(buffered)
	for i := range all {
		if err := encoder.Encode(&all[i]); err != nil {
			return fmt.Errorf("chaos: %w", err)
		}
	}
	return buffered.Flush()
}

// ErrHistory means that a file is not a history.
var ErrHistory = errors.New("chaos: not a history")

// Parse reads what Write has written.
func Parse(from io.Reader) ([]Operation, error) {
	decoder := json.NewDecoder(from)
	decoder.DisallowUnknownFields()
	var all []Operation
	for {
		var o Operation
		err := decoder.Decode(&o)
		switch {
		case errors.Is(err, io.EOF):
			return all, nil
		case err != nil:
			return nil, fmt.Errorf("%w: operation %d: %w", ErrHistory, len(all)+1, err)
		case !slices.Contains(kinds, o.Kind):
			return nil, fmt.Errorf("%w: operation %d is a %.40q", ErrHistory, len(all)+1, o.Kind)
		case o.Return < o.Call:
			return nil, fmt.Errorf("%w: operation %d ends at %d, before it begins at %d", ErrHistory, len(all)+1, o.Return, o.Call)
		case len(all) >= OperationsMax:
			return nil, fmt.Errorf("%w: it has more than %d operations", ErrHistory, OperationsMax)
		}
		all = append(all, o)
	}
}
