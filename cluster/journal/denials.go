package journal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"netbank/cluster/journal/command"
)

// RuleRunesMax is the length of the longest Denial.Rule.
const RuleRunesMax = 200

// Checked is what the bank's risk check is asked about. The numbers are stored: never reuse one.
type Checked uint8

// What is checked.
const (
	CheckedPayment Checked = iota
	CheckedDebit
	CheckedConsent
	CheckedPasskey
	CheckedKinds = 4
)

func (c Checked) String() string {
	return [...]string{"payment", "debit", "consent", "passkey", "unknown"}[min(c, CheckedKinds)]
}

// FactorName returns the word for a factor in events, and in what the risk engine and the core are told.
func FactorName(f command.Factor) string {
	if names := [...]string{"", "password", "authenticator", "message", "passkey"}; uint(f) < uint(len(names)) {
		return names[f]
	}
	return ""
}

// FactorMandate takes the place of a factor's name for a debit.
const FactorMandate = "mandate"

// Denial is something that the bank's risk check has denied. It is kept for Retention.Payments, like the payment.
type Denial struct {
	ID       PaymentID // of the payment, the debit or the mandate; for a passkey, one that the node has made
	At       Millis
	Kind     Checked
	Customer CustomerID
	Partner  PartnerID // 0 for a passkey
	Amount   Money     // of a consent, the largest debit; zero for a passkey
	Factor   string
	Rule     string // the engine's reason, for the bank's staff only
}

// Denials counts denials by Checked.
type Denials [CheckedKinds]uint64

// The second byte of the keys that begin with keyDenial.
const (
	keyDenialByID  = 'i' // + id, newest first: a Denial
	keyDenialByDay = 'd' // + day + partner: Denials
)

func denialKey(id PaymentID) []byte {
	key := []byte{keyDenial, keyDenialByID}
	for _, b := range id {
		key = append(key, ^b)
	}
	return key
}

func denialsKey(d Day, p PartnerID) []byte {
	return append([]byte{keyDenial, keyDenialByDay}, dayKey(d, p)[1:]...)
}

// deny ends a payment or a request for consent that is still received, or records that a passkey was not added.
func (m *Machine) deny(c *command.Deny, out *Result) {
	if len(c.GetPaymentId()) != len(PaymentID{}) || FactorName(c.Factor) == "" || !readable(c.Rule, 0, RuleRunesMax) {
		out.Verdict = BadCommand
		return
	}
	d := Denial{ID: PaymentID(c.PaymentId), Kind: CheckedPasskey, Customer: CustomerID(c.Customer), Factor: FactorName(c.Factor), Rule: c.Rule}
	_, known := m.access.index[d.Customer]
	switch r := &m.found.rec; {
	case !known:
		out.Verdict = NotFound
	case c.Passkey && (!validID(d.ID, m.now-hour, m.now+hour) || m.idTaken(d.ID)):
		out.Verdict = BadCommand
	case c.Passkey && m.get(denialKey(d.ID)):
		out.Verdict = Exists
	case c.Passkey:
		m.keepDenial(&d, nil)
	case !m.find(c.PaymentId, out):
	case !r.awaitsConfirmation(): // an earlier confirmation may have taken effect
		m.answer(NotAllowed, out)
	default:
		end := StateRejected
		if d.Kind = CheckedPayment; r.kind == KindMandate {
			d.Kind, end = CheckedConsent, StateCancelled // as every request for a mandate that is declined
		}
		m.move(end, ReasonRiskDenied)
		m.keepDenial(&d, r)
		m.answer(Done, out)
	}
}

// keepDenial stores, counts and emits a denial. r is nil for a passkey.
func (m *Machine) keepDenial(d *Denial, r *paymentRecord) {
	m.needs(VersionArchive)
	e := Event{Subject: "risk", Action: "denied", Kind: d.Kind.String(), Factor: d.Factor, Rule: d.Rule, Customer: d.Customer}
	if r != nil {
		d.Partner, d.Amount = r.partner, Money{r.minor, string(r.currency[:])}
		if e.Partner, e.Amount, e.Payment, e.Mandate = d.Partner, d.Amount, r.id, r.parent; r.kind == KindMandate {
			e.Payment, e.Mandate = PaymentID{}, r.id
		}
	}
	m.emit(&e)
	value := appendUints(bytes.Clone(d.ID[:]), uint64(m.now), uint64(d.Kind), uint64(d.Customer), uint64(d.Partner), uint64(d.Amount.Minor))
	m.set(denialKey(d.ID), appendText(appendText(appendText(value, d.Amount.Currency), d.Factor), d.Rule))
	if s := m.Statistics(); s.Since() != 0 {
		for _, partner := range slices.Compact([]PartnerID{WholeBank, d.Partner}) {
			counted := s.denials(s.Today(), partner)
			counted[d.Kind]++
			m.set(denialsKey(s.Today(), partner), appendUints(nil, counted[:]...))
		}
	}
}

var errDenial = errors.New("a denial of the risk check is damaged")

func (s Statistics) denials(d Day, partner PartnerID) (counted Denials) {
	key := denialsKey(d, partner)
	s.scan(key, append(bytes.Clone(key), 0), func(_, value []byte) bool {
		p := parser{rest: value}
		p.uints(counted[:])
		return !p.bad
	})
	return counted
}

// Denial returns the denial of a payment, a debit, a mandate or a passkey.
func (m *Machine) Denial(id PaymentID) (Denial, bool) {
	key := denialKey(id)
	if found := m.scanDenials(key, append(bytes.Clone(key), 0), 1); len(found) > 0 {
		return found[0], true
	}
	return Denial{}, false
}

// LatestDenials returns the max denials with the newest ids, the latest first.
func (m *Machine) LatestDenials(max int) []Denial {
	all := m.scanDenials([]byte{keyDenial, keyDenialByID}, []byte{keyDenial, keyDenialByID + 1}, max)
	slices.SortStableFunc(all, func(a, b Denial) int { return cmp.Compare(b.At, a.At) })
	return all
}

func (m *Machine) scanDenials(from, to []byte, max int) (all []Denial) {
	err := m.store.Scan(from, to, func(_, value []byte) bool {
		var d Denial
		p := parser{rest: value}
		copy(d.ID[:], p.bytes(len(d.ID)))
		d.At, d.Kind, d.Customer, d.Partner = p.millis(), Checked(p.atMost(CheckedKinds-1)), CustomerID(p.uint()), PartnerID(p.uint32())
		d.Amount, d.Factor, d.Rule = Money{int64(p.uint()), p.string()}, p.string(), p.string()
		if p.bad {
			m.fail(errDenial)
			return false
		}
		all = append(all, d)
		return len(all) < max
	})
	if err != nil {
		m.fail(err)
	}
	return all
}

// pruneDenials drops the denials whose ids were made before the given time.
func (m *Machine) pruneDenials(before Millis) {
	var last PaymentID
	binary.BigEndian.PutUint64(last[:], uint64(max(before, 0))<<16)
	from, to := denialKey(last), []byte{keyDenial, keyDenialByID + 1}
	if len(m.scanDenials(from, to, 1)) == 0 { // every deleted range costs later scans a step
		return
	}
	if err := m.store.DeleteRange(from, to); err != nil {
		m.fail(err)
	}
}
