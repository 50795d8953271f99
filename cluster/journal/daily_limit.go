package journal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"netbank/cluster/journal/command"
)

// DailyLimit is a customer's own limit on the redirect payments and debits of one calendar day, in one currency.
type DailyLimit struct {
	Money
	Used   int64 // on Day
	Day    Day
	Offset UTCOffset
}

// Left returns what may still be paid at a moment.
func (l *DailyLimit) Left(at Millis) int64 {
	if DayOf(at, l.Offset) > l.Day {
		return l.Minor
	}
	return max(l.Minor-l.Used, 0)
}

// DailyPaymentsMax is how many of the day's payments are added up when a limit is set in the course of a day. If there are
// more, the limit counts as used up for that day.
const DailyPaymentsMax = 2048

// dailyLimitTable holds the limits. Payments are counted only for customers who have one.
type dailyLimitTable struct {
	cells slab[dailyLimitRecord]
	first map[CustomerID]uint32 // of a chain of the customer's limits, in no order
}

type dailyLimitRecord struct {
	customer    CustomerID // 0 for a free cell
	minor, used int64
	day         Day
	offset      UTCOffset
	next        uint32
	currency    [3]byte
}

func newDailyLimitTable() dailyLimitTable { return dailyLimitTable{first: make(map[CustomerID]uint32)} }

// find returns the slot of a limit, or 0.
func (t *dailyLimitTable) find(customer CustomerID, currency [3]byte) uint32 {
	at := t.first[customer]
	for at != 0 && t.cells.at(at).currency != currency {
		at = t.cells.at(at).next
	}
	return at
}

func (t *dailyLimitTable) add(r dailyLimitRecord) {
	slot, cell := t.cells.take()
	r.next, t.first[r.customer] = t.first[r.customer], slot
	*cell = r
}

// dropAll removes a customer's limits and returns them.
func (t *dailyLimitTable) dropAll(customer CustomerID) (all []dailyLimitRecord) {
	for at := t.first[customer]; at != 0; at = all[len(all)-1].next {
		all = append(all, *t.cells.at(at))
		t.cells.drop(at)
	}
	delete(t.first, customer)
	return all
}

func (t *dailyLimitTable) drop(customer CustomerID, currency [3]byte) {
	for _, r := range t.dropAll(customer) {
		if r.currency != currency {
			t.add(r)
		}
	}
}

// of returns a customer's limits, ordered by currency.
func (t *dailyLimitTable) of(customer CustomerID) (all []DailyLimit) {
	for at := t.first[customer]; at != 0; at = t.cells.at(at).next {
		r := t.cells.at(at)
		all = append(all, DailyLimit{Money{r.minor, string(r.currency[:])}, r.used, r.day, r.offset})
	}
	slices.SortFunc(all, func(a, b DailyLimit) int { return cmp.Compare(a.Currency, b.Currency) })
	return all
}

// dailyLimitsOf returns a customer's limits, with the offsets that count now.
func (m *Machine) dailyLimitsOf(customer CustomerID) []DailyLimit {
	all := m.dailyLimits.of(customer)
	for i := range all {
		all[i].Offset = m.today(all[i].Offset).offset
	}
	return all
}

// usedOn returns the sum of a day. When the clocks go back, the record may be a day ahead, and then still counts.
func (r *dailyLimitRecord) usedOn(date Day) int64 {
	if date > r.day {
		return 0
	}
	return r.used
}

// withinDaily reports whether the customer's own limit allows the payment now. ahead counts as paid today.
func (m *Machine) withinDaily(customer CustomerID, r *paymentRecord, ahead int64) bool {
	slot := m.dailyLimits.find(customer, r.currency)
	if slot == 0 {
		return true
	}
	limit := m.dailyLimits.cells.at(slot)
	return ahead+r.minor <= limit.minor-limit.usedOn(m.today(limit.offset).date)
}

// countDaily counts a payment that is being granted.
func (m *Machine) countDaily(r *paymentRecord) {
	if slot := m.dailyLimits.find(r.customer, r.currency); slot != 0 {
		limit := m.dailyLimits.cells.edit(slot)
		today := m.today(limit.offset)
		limit.used = limit.usedOn(today.date) + r.minor
		limit.day = max(limit.day, today.date)
		m.touchCustomer(PartFactors, r.customer)
	}
}

// uncountDaily gives a rejected payment's amount back to the day of its grant.
func (m *Machine) uncountDaily(r *paymentRecord) {
	slot := m.dailyLimits.find(r.customer, r.currency)
	if slot == 0 || !r.sessionEpoch.SamePerson(m.access.cells.at(m.access.index[r.customer]).epoch) {
		return
	}
	limit := m.dailyLimits.cells.edit(slot)
	if m.today(limit.offset).dateOf(r.granted) == limit.day && limit.used >= r.minor {
		limit.used -= r.minor
		m.touchCustomer(PartFactors, r.customer)
	}
}

// setDailyLimit sets or lowers a limit at once. Raising or removing it needs a second factor, and is FactorRefused without.
func (m *Machine) setDailyLimit(c *command.SetDailyLimit, out *Result) {
	proof, offset := proofOf(c.GetProof()), UTCOffset(c.GetUtcOffsetS())
	if !validCurrency(c.GetCurrency()) || c.Minor < 0 || c.Minor > m.limits.AmountMinorMax || !offset.valid() ||
		c.Proof != nil && (len(c.Subject) != len(Subject{}) || !m.wellFormed(&proof)) {
		out.Verdict = BadCommand
		return
	}
	access, ok := m.signedIn(c.Customer, c.SessionEpoch, out)
	if !ok {
		return
	}
	t, customer, currency := &m.dailyLimits, CustomerID(c.Customer), [3]byte([]byte(c.Currency))
	slot := t.find(customer, currency)
	switch {
	case slot == 0 && !c.Remove && len(t.of(customer)) >= m.limits.Accounts:
		out.Verdict = TooMany
	case c.Proof != nil:
		out.Verdict = m.proves(access, Subject(c.Subject), &proof)
	case slot != 0 && (c.Remove || c.Minor > t.cells.at(slot).minor):
		out.Verdict = FactorRefused
	}
	if out.Verdict != Done {
		return
	}
	if c.Proof != nil {
		m.spend(access, Subject(c.Subject), &proof)
		out.Access = m.access.cells.at(access).access()
	}
	m.needs(VersionMandates)
	m.touchCustomer(PartFactors, customer)
	e := Event{Subject: "limit", Action: "set", Customer: customer, Amount: Money{c.Minor, c.Currency}}
	if c.Remove {
		e.Action, e.Amount.Minor = "removed", 0
	}
	if c.Proof != nil { // it is raised or removed
		m.emitNotice(&e, "")
	} else {
		m.emit(&e)
	}
	today := m.today(offset)
	if slot != 0 && !c.Remove && m.today(t.cells.at(slot).offset) == today {
		t.cells.edit(slot).minor = c.Minor
		return
	}
	if t.drop(customer, currency); !c.Remove {
		used := m.paidSince(customer, c.Currency, today.start).Paid
		t.add(dailyLimitRecord{customer: customer, currency: currency, minor: c.Minor, offset: offset, day: today.date, used: used})
	}
}

// paidSince adds up the customer's payments that were granted since a moment and have not been rejected.
func (m *Machine) paidSince(customer CustomerID, currency string, since Millis) (sum Spent) {
	const atOnce = 32
	var before PaymentID
	for range DailyPaymentsMax / atOnce {
		page := m.PaymentsOf(nil, customer, before, atOnce)
		for i := range page {
			p := &page[i]
			if p.Granted < since {
				return sum
			}
			if before = p.ID; p.Amount.Currency == currency && p.Kind != KindRefund && p.State != StateRejected {
				sum.add(p.Kind, p.Amount.Minor)
			}
		}
		if len(page) < atOnce {
			return sum
		}
	}
	return Spent{spentMax, spentMax}
}

func writeDailyLimits(w *snapshotWriter, cells *slab[dailyLimitRecord]) {
	var all []*dailyLimitRecord
	for slot := uint32(1); slot <= cells.used; slot++ {
		if r := cells.at(slot); r.customer != 0 {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b *dailyLimitRecord) int {
		return cmp.Or(cmp.Compare(a.customer, b.customer), bytes.Compare(a.currency[:], b.currency[:]))
	})
	var b []byte
	for _, r := range all {
		b = append(b[:0], r.currency[:]...)
		for _, v := range [...]uint64{uint64(r.customer), uint64(r.minor), uint64(r.used), uint64(r.day), uint64(r.offset + utcOffsetMax)} {
			b = binary.AppendUvarint(b, v)
		}
		w.record(kindDailyLimit, b)
	}
}

func (t *tables) readDailyLimit(p *parser) bool {
	var r dailyLimitRecord
	copy(r.currency[:], p.bytes(len(r.currency)))
	r.customer, r.minor, r.used, r.day, r.offset = CustomerID(p.uint()), p.minor(), p.minor(), p.day(), p.offset()
	if _, known := t.access.index[r.customer]; !known || t.newest < VersionMandates || t.dailyLimits.find(r.customer, r.currency) != 0 {
		return false
	}
	t.dailyLimits.add(r)
	return true
}
