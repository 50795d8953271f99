package journal

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

// MandateID identifies a mandate. Its request for consent (KindMandate) has the same id.
type MandateID = PaymentID

// MandateMonthsMax is how far ahead of its creation a mandate's last day may lie.
const MandateMonthsMax = 36

// MandateStatus is the state of a mandate. The numbers are stored: never reuse one.
type MandateStatus uint8

// The states of a mandate, each with the code that partners see.
const (
	MandateAwaiting MandateStatus = iota + 1 // AWAU: awaits the customer's consent, or after that its activation
	MandateInForce                           // AUTH
	MandateDeclined                          // RJCT: the customer declined, or the risk check or a restore ended the request; final
	MandateRevoked                           // CANC: final
	MandateExpired                           // EXPD: not consented to or not activated in time, or the last day is over; final
)

// Final reports whether the status can never change again.
func (s MandateStatus) Final() bool { return s > MandateInForce }

// Code returns the code that partners see.
func (s MandateStatus) Code() string {
	if s < MandateAwaiting || s > MandateExpired {
		return ""
	}
	return [...]string{"AWAU", "AUTH", "RJCT", "CANC", "EXPD"}[s-1]
}

func (s MandateStatus) String() string {
	if s < MandateAwaiting || s > MandateExpired {
		return fmt.Sprintf("status(%d)", uint8(s))
	}
	return [...]string{"awaiting", "in-force", "declined", "revoked", "expired"}[s-1]
}

// Party says who has ended a mandate. The numbers are stored: never reuse one.
type Party uint8

// The parties.
const (
	ByNobody Party = iota // it has not ended, or has expired
	ByCustomer
	ByPartner
	ByBank // an operator, a restore, the customer's removal, or an import that gave the customer's id to another person
)

func (p Party) String() string {
	return [...]string{"", "customer", "partner", "bank", "unknown"}[min(p, ByBank+1)]
}

// PeriodicLimit is a mandate's limit for one period, and what was counted against it last.
type PeriodicLimit struct {
	Minor    int64 // 0: there is no such limit
	Used     int64 // in the period that begins on Start
	Start    Day
	Calendar bool // otherwise periods are counted from the mandate's first day
}

// Terms are the limits and dates of a mandate. Amounts are in minor units of its currency.
type Terms struct {
	DebitMax  int64
	Limits    [Periods]PeriodicLimit
	ValidFrom Day // 0: from the consent
	ValidTo   Day // inclusive
	// Both are fixed by the consent. Until then, FirstDay is 0.
	FirstDay Day
	Offset   UTCOffset
}

// Allowance is what a limit allows in one period.
type Allowance struct {
	Start, Next Day   // the period's first day, and that of the next
	Limit       int64 // less than the limit's amount in a first calendar period, which is pro-rated
	Left        int64
}

// End returns the first moment after the last day.
func (t *Terms) End() Millis { return (t.ValidTo + 1).Start(t.Offset) }

// Allowance returns what a limit allows at a moment, or false if there is no such limit. Before the first day it
// returns the first period, and before the consent what a consent at that moment would give.
func (t *Terms) Allowance(p Period, at Millis) (a Allowance, ok bool) {
	limit := &t.Limits[p]
	if limit.Minor == 0 {
		return a, false
	}
	today, first := DayOf(at, t.Offset), t.FirstDay
	if first == 0 {
		first = max(today, t.ValidFrom)
	}
	a.Start, a.Next = p.around(max(today, first), first, limit.Calendar)
	a.Limit = limit.Minor
	if a.Start < first {
		a.Limit = limit.Minor * int64(a.Next-first) / int64(a.Next-a.Start)
	}
	a.Start = max(a.Start, first)
	if a.Left = a.Limit; limit.Start == a.Start {
		a.Left -= min(limit.Used, a.Limit) // a debit that a restore had lost is counted even above the limit
	}
	return a, true
}

// Mandate is a copy of what the journal knows of one mandate. It shares no memory with the journal.
type Mandate struct {
	ID      MandateID
	Partner PartnerID
	Status  MandateStatus // as recorded; see StatusAt
	EndedBy Party
	Version uint32 // from 1; each change of the status increments it
	Terms
	Currency        string
	CreditorAccount string
	CreditorName    string
	NotificationURI string
	Created         Millis
	Changed         Millis
	// The rest is set by the consent. Only DebtorAccount may have been requested by the partner before.
	Consented     Millis
	Customer      CustomerID
	SessionEpoch  Epoch
	DebtorAccount string
	NoAccount     bool   // the customer does not have that account at present
	LastUsed      Millis // when a debit was last granted; 0 if never
	Activation    bool   // it comes into force only when the partner sends the consenting browser's code
	Activated     Millis // when the partner did; 0 until then
	// Agreement is the number of an imported mandate, to which the customer has consented elsewhere. Consented is then the time of the import.
	Agreement string
}

// StatusAt returns the status at a moment. A mandate has expired when its last day is over, even before that is recorded.
func (m *Mandate) StatusAt(now Millis) MandateStatus {
	if m.Status == MandateInForce && now >= m.End() {
		return MandateExpired
	}
	return m.Status
}

// TermsHash identifies everything that a customer consents to, apart from the account. It never changes.
func (m *Mandate) TermsHash() [sha256.Size]byte {
	b := append(append(make([]byte, 0, 512), "netbank mandate v1"...), m.ID[:]...)
	for _, v := range [...]int64{int64(m.Partner), m.DebitMax, int64(m.ValidFrom), int64(m.ValidTo)} {
		b = binary.AppendVarint(b, v)
	}
	for _, limit := range m.Limits {
		b = append(binary.AppendVarint(b, limit.Minor), bit(limit.Calendar))
	}
	return sha256.Sum256(appendText(appendText(appendText(b, m.Currency), m.CreditorAccount), m.CreditorName))
}
