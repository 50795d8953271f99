package coreadapter

import (
	"cmp"
	"context"
	"time"
)

// Core is a core banking system. Implementations are safe for concurrent use. Every method returns by its context's
// deadline. Work that the core has begun goes on all the same, and OnLate reports the late answer.
type Core interface {
	// Debit sends a financial request (0200) once. Just before the write it checks sendBefore. If that has passed, or
	// no connection can take the message, nothing is written and the result is NotSent.
	Debit(ctx context.Context, d Debit, sendBefore time.Time) Answer
	// Inquire asks the core what became of a payment (0600). The core is told only the reference; if it names an account or
	// amount with which the payment was done, they must be those of d.
	Inquire(ctx context.Context, d Debit) Answer
	// Reverse sends a reversal advice (0420, or 0421 if repeat). Approved means that the core has acknowledged it
	// (0430). After any other result the advice has to be repeated.
	Reverse(ctx context.Context, d Debit, repeat bool) Answer
	// Balance returns an account's available balance (0100), in minor units.
	Balance(ctx context.Context, account, currency string) (minor int64, err error)
	// Ping exchanges an echo (0800) on one connection.
	Ping(ctx context.Context) error
}

// Refunder is implemented by a Core that can return the money of a settled debit. Its Inquire and Reverse also take a
// refund; reversing one takes the credit back, or blocks it if it is still on its way. Its Debit sends nothing for a refund.
type Refunder interface {
	// Refunds reports whether the connector, as configured, can send refunds. If not, Refund returns NotSent.
	Refunds() bool
	// Refund sends a refund once, with the guarantees of Debit: sendBefore, NotSent and late answers. Without d.Original it
	// sends nothing.
	Refund(ctx context.Context, d Debit, sendBefore time.Time) Answer
}

// Connector is a Core together with its connections.
type Connector interface {
	Core
	// Up returns the number of connections over which the core can be called now.
	Up() int
	// WaitUp waits until there is one, or the context ends.
	WaitUp(ctx context.Context) error
	// Turned receives a token when the first one has come up, or the last one was lost. It is for one reader.
	Turned() <-chan struct{}
	// Trouble says why the last attempt to connect failed; empty: it succeeded.
	Trouble() string
	// Close ends all connections. Calls under way return at once.
	Close() error
}

// Reference identifies a payment at the core. It is assigned before the first send and never changes.
type Reference struct {
	PaymentID    string // 36 characters; field 48 tag 01
	Transmission string // field 7, UTC MMDDhhmmss
	STAN         uint32 // field 11, 1 to 999999
	RRN          string // field 37, 12 characters
}

// Debit is everything that the core is told about a payment.
type Debit struct {
	Reference
	Account         string // field 2, up to 19 digits
	Minor           int64  // field 4, minor units, 1 to 999999999999
	Currency        string // ISO 4217 alphabetic; numeric on the wire (field 49)
	CreditorAccount string
	CreditorName    string
	EndToEndID      string
	Remittance      string // up to 140 characters; the built-in dialect does not send it
	// Partner is the payment platform's number, and Channel is redirect, debit or refund. Factor has authorised the payment:
	// authenticator, message, passkey or mandate; it is empty for a refund and a reversal. Only the JSON connector sends these.
	Partner         uint32
	Channel, Factor string
	// Differed means that the core has named another account, amount or currency for this payment before. Inquire then takes
	// an approval only if it names all three.
	Differed bool
	// Original is zero for a debit. For a refund it is the reference of the settled debit whose money is returned. A refund
	// is a payment of its own, with its own Reference: Account is credited with Minor, and CreditorAccount is debited.
	Original Reference
}

// IsRefund reports whether the payment returns the money of an earlier debit.
func (d Debit) IsRefund() bool { return d.Original != Reference{} }

// Word summarises the core's answer.
type Word uint8

// The words.
const (
	InDoubt  Word = iota // no answer, or one that leaves the outcome open
	Approved             // debit, inquiry: the money has moved; reversal: acknowledged
	Declined             // the money has not moved, and will not
	NotSent              // nothing was written
	Reversed             // the payment was reversed, before or after its debit
	Unknown              // inquiry: the core has never seen the payment
	Running              // inquiry: the debit is still being processed
	// Inconclusive means that asking again will not tell what became of the payment: the core has no inquiries, or its
	// answer proves nothing. Only a reversal can end the payment.
	Inconclusive
)

func (w Word) String() string {
	names := [...]string{"in-doubt", "approved", "declined", "not-sent", "reversed", "unknown", "running", "inconclusive"}
	if int(w) < len(names) {
		return names[w]
	}
	return "invalid"
}

// Answer is the result of a call to the core.
type Answer struct {
	Word Word
	// ResponseCode is what the answer means, as a response code of ISO 8583:1987; empty without an answer. Customers are told
	// the reason for a decline by it.
	ResponseCode string
	// CoreCode is the code as the core has sent it, if that is not ResponseCode: up to CoreCodeMax visible ASCII characters.
	CoreCode     string
	ApprovalCode string // field 38: up to 6 visible ASCII characters
	// HostReference is field 37 of the answer to a debit, a refund or an inquiry, if the core has put a number of its own there:
	// 12 digits and capital letters.
	HostReference string
	// Elapsed is the time from the write to the answer, measured at the socket; 0 if nothing was sent.
	Elapsed time.Duration
	Err     error // why it is in doubt or was not sent; contains no account number
}

// Response codes that say more than their Word.
const (
	CodePartial      = "10" // the core has debited only a part, which must be reversed
	CodeReversed     = "21" // to a reversal: the payment was reversed before
	CodeNotSupported = "40" // to an inquiry: the core has none
)

// CoreCodeMax is the length of the longest response code of a core's own.
const CoreCodeMax = 4

// Code returns the response code as the core has sent it.
func (a *Answer) Code() string { return cmp.Or(a.CoreCode, a.ResponseCode) }

// LateAnswer is an answer to a debit for which Debit has already returned InDoubt, or Declined while the core now says
// something else.
type LateAnswer struct {
	Reference
	Answer
}
