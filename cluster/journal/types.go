package journal

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"netbank/cluster/journal/command"
)

// Millis is a journal time: milliseconds since 1970-01-01 00:00 UTC. It comes from the leader's stamps, never from a
// node's own clock, and never goes back.
type Millis int64

// MillisOf returns a time as Millis.
func MillisOf(t time.Time) Millis { return Millis(t.UnixMilli()) }

// Time returns the time in the local time zone.
func (m Millis) Time() time.Time { return time.UnixMilli(int64(m)) }

// PaymentID is a UUID of version 7, so identifiers sort by time of creation. It is public, never a secret.
type PaymentID [16]byte

// Made returns when the id was made, which is shortly before the payment was created.
func (id PaymentID) Made() Millis { return Millis(binary.BigEndian.Uint64(id[:8]) >> 16) }

// String returns the canonical 36-character form, in lower case.
func (id PaymentID) String() string { return string(id.AppendTo(make([]byte, 0, 36))) }

// AppendTo appends what String returns.
func (id PaymentID) AppendTo(to []byte) []byte {
	var b [36]byte
	hex.Encode(b[:8], id[:4])
	b[8] = '-'
	hex.Encode(b[9:13], id[4:6])
	b[13] = '-'
	hex.Encode(b[14:18], id[6:8])
	b[18] = '-'
	hex.Encode(b[19:23], id[8:10])
	b[23] = '-'
	hex.Encode(b[24:], id[10:])
	return append(to, b[:]...)
}

// ParsePaymentID parses the canonical 36-character form. It accepts upper-case digits.
func ParsePaymentID(s string) (PaymentID, error) {
	var id PaymentID
	if len(s) != 36 || s[8] != '-' || s[13] != '-' || s[18] != '-' || s[23] != '-' {
		return id, ErrPaymentID
	}
	var packed [32]byte
	n := 0
	for i := 0; i < len(s); i++ {
		if s[i] == '-' && (i == 8 || i == 13 || i == 18 || i == 23) {
			continue
		}
		packed[n] = s[i]
		n++
	}
	if _, err := hex.Decode(id[:], packed[:]); err != nil {
		return PaymentID{}, ErrPaymentID
	}
	return id, nil
}

// ErrPaymentID means that a text is not a payment identifier in its canonical form.
var ErrPaymentID = errors.New("journal: a payment id is a UUID of 36 characters, such as 019ab0c4-5b7e-7c3a-9d2f-0123456789ab")

// CommandID identifies a command, so that it takes effect once. A proposer that repeats a command must repeat its id.
type CommandID [16]byte

// Key16 is a SHA-256 hash cut to 128 bits, either of an idempotency key with its partner, or of a request body.
type Key16 [16]byte

type (
	// PartnerID numbers payment platforms from 1.
	PartnerID uint32
	// CustomerID numbers the bank's customers from 1.
	CustomerID uint64
	// NodeID numbers the members of the cluster from 1.
	NodeID uint32
	// Epoch numbers a customer's sessions. Each sign-in increments it, and only the newest session can be in force.
	// It jumps when another person gets the id: see SamePerson.
	Epoch uint64
)

// Executor is the one process that may send a payment to the core: a node ID and an incarnation, which lasts from one
// start to the next.
type Executor struct {
	Node        NodeID
	Incarnation uint64 // drawn at random when the process starts
}

// SeveralExecutors is the Executor of a received payment whose confirmations may wait at more than one process. Where they may
// wait is not part of how the payment stands: it changes without a new version.
var SeveralExecutors = Executor{Incarnation: 1}

// Money is an amount in minor units (fen, cents) of an ISO 4217 currency.
type Money struct {
	Minor    int64
	Currency string // alphabetic code, three capitals
}

// State is the state of a payment. The numbers are in the log: never reuse one.
type State uint8

// The states of a payment, each with the status code that partners see.
const (
	StateNone       State = iota
	StateReceived         // RCVD: created, not yet confirmed; ACCP with ReasonAccepted
	StateAuthorised       // ACSP: granted; it may be inside the core
	StateSettled          // ACSC: the core has moved the money; final
	StateRejected         // RJCT: refused by the core or the bank, never sent, or reversed; final
	StateCancelled        // CANC: cancelled by the partner or the customer before the grant; final
	StateExpired          // RJCT: nobody confirmed it in time; final
	StateInDoubt          // PDNG: the core may or may not have moved the money
	StateReversing        // PDNG: the decision to reverse is committed; its outcome is awaited
)

// Final reports whether the state can never change again. After a restore, ask it of Shown.
func (s State) Final() bool {
	return s == StateSettled || s == StateRejected || s == StateCancelled || s == StateExpired
}

// Code returns the ISO 20022 external payment transaction status that partners see.
func (s State) Code() string {
	switch s {
	case StateReceived:
		return "RCVD"
	case StateAuthorised:
		return "ACSP"
	case StateSettled:
		return "ACSC"
	case StateRejected, StateExpired:
		return "RJCT"
	case StateCancelled:
		return "CANC"
	case StateInDoubt, StateReversing:
		return "PDNG"
	}
	return ""
}

// CodeWith returns the status that partners see of a payment in this state, with this reason.
func (s State) CodeWith(r Reason) string {
	if r == ReasonAccepted {
		return "ACCP"
	}
	return s.Shown(r).Code()
}

func (s State) String() string {
	names := [...]string{"none", "received", "authorised", "settled", "rejected", "cancelled", "expired", "in-doubt", "reversing"}
	if int(s) < len(names) {
		return names[s]
	}
	return fmt.Sprintf("state(%d)", uint8(s))
}

// Reason says why a payment is in its state. The numbers are in the log: never reuse one.
type Reason uint8

// The reasons.
const (
	ReasonNone            Reason = iota
	ReasonDeclined               // the core refused: see the response code
	ReasonNotSent                // granted or accepted, but never sent to the core: nothing was charged
	ReasonExpired                // nobody confirmed in time
	ReasonByPartner              // cancelled by the partner
	ReasonByCustomer             // cancelled by the customer
	ReasonReversed               // sent, in doubt, and reversed: nothing remains charged
	ReasonNoAnswer               // in doubt: the core did not answer in time
	ReasonCoreUncertain          // in doubt: the core answered with a code that leaves the outcome open
	ReasonCoreUnavailable        // the core answered that it did nothing (91)
	ReasonRestored               // cancelled or lost in a restore, or ended in what may be an old copy: it may have been paid since
	ReasonCoreDiffers            // in doubt: the core says that it has debited another amount, account or currency
	ReasonByOperator             // settled or rejected by an operator's decision, after it was in doubt
	// The reasons for which the journal itself rejects an express payment. Such a payment never reaches the core.
	ReasonNoMandate     // the mandate is not in force
	ReasonSingleLimit   // above the mandate's, or the partner's, largest debit
	ReasonPeriodLimit   // above what is left of the mandate's day, week or month
	ReasonCustomerLimit // above what is left of the customer's own daily limit
	ReasonBlocked       // operators have blocked the customer
	ReasonNoAccount     // the customer no longer has the mandate's account
	ReasonNotRefundable // the original is not settled, or older than RefundFor
	ReasonRefundLimit   // above what is left of the original
	ReasonDisputed      // a disagreement about the original, or about one of its refunds, is open or has left it Contradicted
	// The reasons for a debit above one of the bank's own limits; see TierLimits.
	ReasonBankPaymentLimit
	ReasonBankDayLimit
	ReasonBankMandateLimit
	ReasonRiskDenied // by the bank's risk check, of a payment, a debit or a consent; see Denial
	ReasonAccepted   // received: the customer has confirmed it, and it waits in the backlog
	// Further reasons for which an accepted payment is rejected before its grant.
	ReasonAccessEnded   // something other than a sign-out has ended the customer's session, or a passkey was removed
	ReasonTOTPLimit     // above what is left for authenticator codes alone
	ReasonPartnerLocked // its partner has been locked out since the acceptance

	lastReason = ReasonPartnerLocked
)

// Shown returns the reason that anybody but the customer and the bank's staff is told. Why the journal has rejected a customer's own
// payment is that customer's business. The partner of a debit needs to know.
func (r Reason) Shown(kind Kind) Reason {
	switch r {
	case ReasonAccessEnded, ReasonNoAccount, ReasonTOTPLimit, ReasonCustomerLimit, ReasonBankPaymentLimit, ReasonBankDayLimit:
		if kind == KindRedirect {
			return ReasonDeclined
		}
	}
	return r
}

func (r Reason) String() string {
	names := [...]string{
		"", "declined", "not-sent", "expired", "cancelled-by-partner", "cancelled-by-customer", "reversed", "no-answer", "core-uncertain",
		"core-unavailable", "restored", "core-differs", "resolved-by-operator",
		"mandate-not-in-force", "single-limit", "period-limit", "customer-limit", "customer-blocked", "account-removed", "not-refundable", "refund-limit",
		"original-disputed", "bank-payment-limit", "bank-day-limit", "bank-mandate-day-limit", "risk-denied",
		"accepted", "access-ended", "authenticator-limit", "partner-locked",
	}
	if int(r) < len(names) {
		return names[r]
	}
	return fmt.Sprintf("reason(%d)", uint8(r))
}

// Kind says how a payment came about. The numbers are stored: never reuse one.
type Kind uint8

// The kinds.
const (
	KindRedirect Kind = iota // confirmed by the customer in the browser
	KindDebit                // an express debit under a mandate
	KindRefund               // returns all or part of a settled payment
	// KindMandate is the request for consent to the mandate with the same id. It moves no money, but has a payment's
	// link, place in the line, cancellation and expiry. Its amount is the largest debit, and settled means consented.
	KindMandate
)

// Express reports whether a payment of this kind is created and granted in one step.
func (k Kind) Express() bool { return k == KindDebit || k == KindRefund }

func (k Kind) String() string {
	names := [...]string{"redirect", "debit", "refund", "mandate"}
	if int(k) < len(names) {
		return names[k]
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// WireIdentity is a payment's identity at the core. The journal assigns it when the payment is authorised, and the
// debit, every inquiry and every reversal carry it.
type WireIdentity struct {
	Transmission string // field 7, UTC MMDDhhmmss
	STAN         uint32 // field 11, 1 to 999999
	RRN          string // field 37, 12 characters; the first two hold the journal's epoch
}

// Payment is a copy of what the journal knows of one payment. It shares no memory with the journal.
type Payment struct {
	ID              PaymentID
	Partner         PartnerID
	State           State
	Reason          Reason
	Version         uint32 // from 1; each change of this payment increments it
	Amount          Money
	CreditorAccount string
	CreditorName    string
	DebtorAccount   string // requested by the partner or chosen by the customer; may be empty until then
	EndToEndID      string
	Remittance      string
	RedirectURI     string
	NokRedirectURI  string
	NotificationURI string
	Created         Millis
	Expires         Millis
	Changed         Millis
	Granted         Millis // when it was authorised; 0 if it was not
	Customer        CustomerID
	SessionEpoch    Epoch
	Executor        Executor     // of a received payment: where confirmations may wait; see SeveralExecutors
	Wire            WireIdentity // empty until it is authorised
	ResponseCode    string       // what the core's last answer means, as a response code of ISO 8583:1987
	ApprovalCode    string       // field 38
	HostReference   string       // field 37 of the core's answer, if that is not Wire.RRN; other payments may have the same
	Answers         Answers
	Kind            Kind
	Parent          PaymentID    // of a debit, its mandate; of a refund, the original
	ParentWire      WireIdentity // of a granted refund, the original's
	// Refunded is the sum of the refunds that are settled or may still be, in minor units. It changes without a new
	// version, so a worker's copy may be old.
	Refunded int64
	Receipt  bool // only the receipt is left: Remittance and the URIs are gone
	// Contradicted says that a disagreement about it was closed without the operator's word that its state stands. The state then
	// says nothing about the money. It changes without a new version.
	Contradicted bool
	// BookBy is until when the payment may be granted once it is accepted; 0 if it cannot be accepted.
	BookBy     Millis
	Acceptance Acceptance // zero unless it was accepted
}

// Acceptance is a confirmation that was recorded without a seat. Its account is the payment's DebtorAccount.
type Acceptance struct {
	At           Millis
	Customer     CustomerID
	SessionEpoch Epoch
	Factor       command.Factor
}

// Answers holds the last response code of each kind of request, as the core has sent it. All are empty if the answer to
// the debit has ended the payment and ResponseCode is the core's own code.
type Answers struct{ Debit, Inquiry, Reversal string }

// Standing is the part of a payment that callers poll for.
type Standing struct {
	Partner PartnerID
	State   State
	Reason  Reason
	Version uint32
	Kind    Kind
}

// Standing returns how the payment stands.
func (p *Payment) Standing() Standing {
	return Standing{p.Partner, p.State, p.Reason, p.Version, p.Kind}
}

// Account is one of a customer's accounts. Numbers are shown masked and never logged.
type Account struct {
	Number   string
	Currency string
	Label    string
	IBAN     string // by which partners may name it; empty if it has none
}

// Customer is a copy of a customer's record. The sealed parts open only with the key-encryption key.
type Customer struct {
	ID              CustomerID
	Username        string
	PasswordSealed  []byte // a PHC string
	TOTPSealed      []byte // a raw TOTP seed; empty if there is none
	PhoneSealed     []byte // where one-time codes are sent; empty if there is no number
	Passkeys        []Passkey
	ByTOTP          []Money // by currency: what authenticator codes alone have confirmed within TOTPMaxFor
	Name            string
	ReservedMessage string
	Tier            uint32
	Locale          string
	Accounts        []Account
	PasswordChanged Millis // when the customer last chose the password; 0 if it is the bank's
	DailyLimits     []DailyLimit
	Headroom        []Headroom // under the bank's limits, by currency
	OldHash         bool       // the password's hash is another system's, and the next sign-in replaces it
	RehashedFrom    []byte     // SHA-256 of the sealed password before that happened; empty if it has not
	Protection
	Codes Codes

	ByProvider bool   // the customer signs in at the bank's identity provider, and has no password
	Recovered  Millis // the last recovery while that was so; 0 if there was none
}

// Access is a customer's sign-in state: the newest session and the failed attempts. Failures are counted in separate
// lanes, so somebody who guesses passwords from an unknown device can lock out only unknown devices, never the customer's
// own.
type Access struct {
	Epoch    Epoch  // of the newest session; 0 if there never was one
	SignedIn Millis // when that session began
	Ended    bool   // whether that session was ended by a logout, a lock or an operator
	Blocked  bool   // whether operators have blocked the customer's online access; then Ended is true, too
	Lanes    [3]Lane
	TOTPStep int64 // the last time step used; it and all earlier ones are refused
}

// Lane counts consecutive failed attempts. Index 0 is for passwords from unknown devices, 1 for passwords from known
// ones, and 2 for one-time codes and passkeys, which only a session in force may try.
type Lane struct {
	Failures    uint8
	LastAttempt Millis // once Failures is LockAfter, the lane is locked for LockFor from here
}

// Partner is a copy of a payment platform's record.
type Partner struct {
	ID               PartnerID
	Name             string
	Fingerprints     [][32]byte
	RedirectURIs     []string
	NotificationURIs []string
	OpenPaymentsMax  uint32
	CreatesPerSecond uint32
	PollsPerSecond   uint32
	WebhooksDisabled bool
	DebitMax         []Money // the largest debit under a mandate, by currency; in other currencies there are no mandates
	DebitsPerSecond  uint32  // debits and refunds, for the whole cluster; 0 means the default
	// WebhookSecretSealed is the secret of signatures v1; empty if there is none. Workers do not get it.
	WebhookSecretSealed []byte
	RequireActivation   bool  // each consent from now on awaits activation, whatever the request says
	FinalWebhooks       bool  // it is told of every final state of its payments, and of no other
	SymmetricWebhooks   bool  // its webhooks have only the signature v1; it has a secret
	Lock                Block // the zero value unless operators have locked the partner; no import changes it
}

// DebitMaxIn returns the partner's largest debit in a currency, or 0 if it may have no mandates in it.
func (p *Partner) DebitMaxIn(currency string) int64 {
	for _, most := range p.DebitMax {
		if most.Currency == currency {
			return most.Minor
		}
	}
	return 0
}

// Key is one generation of the root key, sealed under the key-encryption key.
type Key struct {
	ID      uint32
	Sealed  []byte
	Created Millis
	// PerPartner says that each partner's webhooks are signed with a key of their own, derived from this generation.
	PerPartner bool
	// Kept says that this generation is never dropped, because the user handles of passkeys are encrypted under it. At most one is.
	Kept bool
}

// Notice is an entry of the outbox: a change of state that the partner has not been told of yet.
type Notice struct {
	Sequence uint64 // increases over all partners
	Partner  PartnerID
	Payment  PaymentID
	Version  uint32
	State    State
	Reason   Reason
	At       Millis
	Mandate  MandateStatus // if it is set, Payment is a mandate's id, and State and Reason are empty
}
