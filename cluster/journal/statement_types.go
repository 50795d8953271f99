package journal

import (
	"encoding/binary"
	"math"
)

// StatementStatus is what a line of a statement says about a payment's money. The numbers are stored.
type StatementStatus uint8

// The statuses.
const (
	StatementSettled    StatementStatus = iota + 1
	StatementInDoubt                    // it has no outcome, or a restore may have lost its outcome
	StatementNotCharged                 // only in a correction
	StatementDisputed                   // the core has contradicted its final state; only in a correction
)

func (s StatementStatus) String() string {
	return [...]string{"unknown", "settled", "in-doubt", "not-charged", "disputed", "unknown"}[min(s, StatementDisputed+1)]
}

// StatementLine is one line of a statement. It has nothing about the customer.
type StatementLine struct {
	Partner PartnerID
	Payment PaymentID
	Parent  PaymentID // of a debit, its mandate; of a refund, the original
	Kind    Kind
	Status  StatementStatus
	Reason  Reason
	// Correction says that the line replaces what was known about the payment before.
	Correction bool
	At         Millis // of a payment without an outcome, its grant
	Amount     Money
	// Net is what the line adds to the partner's money, in minor units: the amount, its negative, or 0.
	Net             int64
	EndToEndID      string
	CreditorAccount string
	RRN             string // empty if it was never granted
}

// Sum is a number of lines and their amounts together, in minor units.
type Sum struct {
	Count uint64
	Minor int64
}

// Add adds another sum.
func (s *Sum) Add(other Sum) { s.Count, s.Minor = s.Count+other.Count, s.Minor+other.Minor }

// StatementTotal sums up the lines of a partner in one currency that change its money. No sum is negative.
type StatementTotal struct {
	Partner  PartnerID
	Currency string
	Settled  [Channels]Sum // the lines that are no corrections, by Kind
	Credited Sum           // corrections in the partner's favour
	Debited  Sum           // the other corrections
}

func (t *StatementTotal) sums() [Channels + 2]*Sum {
	return [...]*Sum{&t.Settled[KindRedirect], &t.Settled[KindDebit], &t.Settled[KindRefund], &t.Credited, &t.Debited}
}

// Count adds a line.
func (t *StatementTotal) Count(l *StatementLine) { t.count(l.Kind, l.Correction, l.Net) }

func (t *StatementTotal) count(kind Kind, correction bool, net int64) {
	switch one := (Sum{1, max(net, -net)}); {
	case net == 0:
	case !correction:
		t.Settled[kind].Add(one)
	case net > 0:
		t.Credited.Add(one)
	default:
		t.Debited.Add(one)
	}
}

// Add adds the sums of another day or partner.
func (t *StatementTotal) Add(other *StatementTotal) {
	more := other.sums()
	for i, s := range t.sums() {
		s.Add(*more[i])
	}
}

// Net returns what all lines add to the partner's money, in minor units.
func (t *StatementTotal) Net() int64 {
	return t.Settled[KindRedirect].Minor + t.Settled[KindDebit].Minor - t.Settled[KindRefund].Minor + t.Credited.Minor - t.Debited.Minor
}

// Gap says why a day's statement may lack payments. The numbers are stored.
type Gap uint8

// The gaps.
const (
	GapNone    Gap = iota
	GapUpgrade     // statements began during the day
	GapRestore     // a restore has lost a part of the day
)

func (g Gap) String() string {
	return [...]string{"", "upgrade", "restore", "unknown"}[min(g, GapRestore+1)]
}

// StatementDay is the period of a statement. Each begins where the one before ends.
type StatementDay struct {
	Day    Day
	From   Millis
	To     Millis    // exclusive; 0 until the day is closed
	Offset UTCOffset // of the bank when the day was closed
	Gap    Gap
}

// lineHead is what a stored line has beyond the payment's own fields.
type lineHead struct {
	status     StatementStatus
	reason     Reason
	correction bool
	effect     int64 // 1: the payment begins to count; -1: it ceases to; otherwise 0
	at         Millis
	ended      uint64 // see putDoubt
	daysAgo    Day    // 0: it is listed on the open day; not stored
}

func netOf(kind Kind, minor, effect int64) int64 {
	if kind == KindRefund {
		return -effect * minor
	}
	return effect * minor
}

// statementFormat is the first byte of every stored line, total and day.
const statementFormat = 1

// appendLine encodes what the key of a line does not hold.
func appendLine(to []byte, h lineHead, r *paymentRecord, text []byte) []byte {
	to = append(to, statementFormat, byte(r.kind), byte(h.status), byte(h.reason), bit(h.correction), byte(h.effect+1))
	to = append(appendUints(to, uint64(h.at), h.ended, uint64(r.minor), uint64(r.epoch), r.reference), r.id[:]...)
	if r.kind.Express() {
		to = append(to, r.parent[:]...)
	}
	texts := splitTexts(text)
	return appendText(appendText(to, texts[textEndToEndID]), texts[textCreditorAccount])
}

// readLine decodes a line, and reports whether it belongs to the statement whose last event has the number upTo.
func readLine(key, value []byte, upTo uint64) (l StatementLine, shown, ok bool) {
	k, p := parser{rest: key}, parser{rest: value}
	prefix := k.bytes(1 + 4 + 4 + 3)
	section, format := k.byte(), p.byte()
	if k.bad || section == sectionEvents && len(k.rest) != 8 || format != statementFormat {
		return l, false, false
	}
	l.Partner, l.Amount.Currency = PartnerID(binary.BigEndian.Uint32(prefix[1+4:])), string(prefix[1+4+4:])
	l.Kind, l.Status, l.Reason, l.Correction = Kind(p.atMost(Channels-1)), StatementStatus(p.byte()), Reason(p.byte()), p.flag()
	effect := int64(p.atMost(2)) - 1
	l.At = p.millis()
	ended := p.uint()
	l.Amount.Minor = int64(p.atMost(math.MaxInt64))
	l.Net = netOf(l.Kind, l.Amount.Minor, effect)
	if epoch, reference := p.atMost(rrnEpochMax), p.atMost(referenceMax); reference != 0 {
		l.RRN = string(appendBase36(appendBase36(make([]byte, 0, rrnChars), epoch, rrnEpochChars), reference, rrnChars-rrnEpochChars))
	}
	if copy(l.Payment[:], p.bytes(len(l.Payment))); l.Kind.Express() {
		copy(l.Parent[:], p.bytes(len(l.Parent)))
	}
	l.EndToEndID, l.CreditorAccount = p.string(), p.string()
	if shown = ended == 0 || ended > upTo; section == sectionEvents {
		shown = binary.BigEndian.Uint64(k.rest) <= upTo
	}
	return l, shown, !p.bad && len(p.rest) == 0
}

func (t *StatementTotal) append(to []byte) []byte {
	to = append(appendUints(to, statementFormat, uint64(t.Partner)), t.Currency...)
	for _, s := range t.sums() {
		to = appendUints(to, s.Count, uint64(s.Minor))
	}
	return to
}

func (p *parser) statementTotal() (t StatementTotal) {
	format := p.byte()
	t.Partner, t.Currency = PartnerID(p.uint32()), string(p.bytes(3))
	for _, s := range t.sums() {
		*s = Sum{p.uint(), int64(p.uint())}
	}
	p.bad = p.bad || format != statementFormat || !validCurrency(t.Currency)
	return t
}

func (d *StatementDay) append(to []byte) []byte {
	return appendUints(to, statementFormat, uint64(d.Day), uint64(d.From), uint64(d.To), uint64(d.Offset+utcOffsetMax), uint64(d.Gap))
}

func (p *parser) statementDay() StatementDay {
	format := p.byte()
	p.bad = p.bad || format != statementFormat
	return StatementDay{p.day(), p.millis(), p.millis(), p.offset(), Gap(p.atMost(uint64(GapRestore)))}
}
