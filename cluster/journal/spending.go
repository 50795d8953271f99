package journal

import (
	"encoding/binary"
	"math"
	"slices"
)

// Headroom is what the bank's limits allow one customer in one currency.
type Headroom struct {
	Currency string
	Limits   TierLimits
	Spent    Spent  // on the day that ends at Until
	Until    Millis // the end of that day
}

// Spent is the sum of the payments and debits that were granted in a period and have not been rejected.
type Spent struct {
	Paid    int64
	Debited int64 // the part of Paid that is debits
}

// spentMax is above every limit, and far from an overflow.
const spentMax = math.MaxInt64 / 2

func (s *Spent) add(kind Kind, minor int64) {
	if s.Paid = min(s.Paid+minor, spentMax); kind == KindDebit {
		s.Debited = min(s.Debited+minor, spentMax)
	}
}

// Left returns the largest amount that a limit allows at a moment, or NoLimit.
func (h *Headroom) Left(kind LimitKind, at Millis) int64 {
	if h.Limits[kind] == NoLimit || at >= h.Until {
		return h.Limits[kind]
	}
	return max(h.Limits[kind]-[...]int64{0, h.Spent.Paid, h.Spent.Debited}[kind], 0)
}

// Exceeded returns the first limit that forbids a payment at a moment, if any does.
func (h *Headroom) Exceeded(kind Kind, minor int64, at Millis) (LimitKind, bool) {
	for limit := range LimitKind(LimitKinds) {
		if minor > h.Left(limit, at) && (limit != LimitMandateDay || kind == KindDebit) {
			return limit, true
		}
	}
	return 0, false
}

// spendingTable has what each customer has spent today. While the bank has any limit, it counts all customers in all
// currencies, so no change of a limit or of a tier can lose a payment. Each day begins with an empty table.
type spendingTable struct {
	spendingState
	index map[spender]uint32
}

// spendingState is the part of the table that a snapshot holds.
type spendingState struct {
	cells slab[spendingRecord]
	start Millis // of the day
	// late says that the table was begun after the day's first grant, as on the day of the bank's first limit. A customer's
	// sums then begin with those from the history.
	late bool
}

type spendingRecord struct {
	spender
	Spent
}

type spender struct {
	customer CustomerID
	person   uint32 // see SamePerson
	currency [3]byte
}

func spenderOf(customer CustomerID, session Epoch, currency [3]byte) spender {
	return spender{customer, uint32(session / epochsPerPerson), currency}
}

func (t *spendingTable) add(r spendingRecord) uint32 {
	if t.index == nil {
		t.index = make(map[spender]uint32)
	}
	slot, cell := t.cells.take()
	*cell, t.index[r.spender] = r, slot
	return slot
}

// turnDay begins a new table if the day begins at another time than the table's. No grant so far is later than last. Days
// are those of the statistics, which follow the leader's time zone through daylight saving time.
func (m *Machine) turnDay(last Millis) {
	if start := max(m.today(m.statistics.offset).start, 1); len(m.bankLimits) > 0 && start != m.spending.start {
		anyGrant := m.stan != 0
		m.spending = spendingTable{spendingState: spendingState{start: start, late: anyGrant && last >= start}}
	}
}

// spentBy returns today's sums of the person who has an id now.
func (m *Machine) spentBy(who spender) Spent {
	switch t := &m.spending; {
	case t.index[who] != 0:
		return t.cells.at(t.index[who]).Spent
	case t.late:
		return m.paidSince(who.customer, string(who.currency[:]), t.start)
	}
	return Spent{}
}

// editSpent is spentBy for writing.
func (m *Machine) editSpent(who spender) *Spent {
	slot := m.spending.index[who]
	if slot == 0 {
		slot = m.spending.add(spendingRecord{who, m.spentBy(who)})
	}
	return &m.spending.cells.edit(slot).Spent
}

// exceedsBankLimit returns the first of the bank's limits that forbids a payment now, if any does. ahead counts as paid today.
func (m *Machine) exceedsBankLimit(customer CustomerID, session Epoch, r *paymentRecord, ahead int64) (LimitKind, bool) {
	if len(m.bankLimits) == 0 {
		return 0, false
	}
	who := spenderOf(customer, session, r.currency)
	if r.kind == KindDebit && m.spending.late {
		m.editSpent(who) // or each of a partner's rejected debits would read the history again
	}
	h := Headroom{Limits: m.limitsOf(customer, string(r.currency[:])), Spent: m.spentBy(who), Until: stampMax}
	h.Spent.add(KindRedirect, ahead)
	return h.Exceeded(r.kind, r.minor, m.now)
}

// countSpent counts a payment that is being granted, and is not in the customer's history yet.
func (m *Machine) countSpent(r *paymentRecord) {
	if len(m.bankLimits) > 0 {
		m.editSpent(spenderOf(r.customer, r.sessionEpoch, r.currency)).add(r.kind, r.minor)
		m.touchCustomer(PartFactors, r.customer)
	}
}

// uncountSpent gives a rejected payment's amount back, if it was granted today.
func (m *Machine) uncountSpent(r *paymentRecord) {
	t := &m.spending
	if len(m.bankLimits) == 0 || r.granted < t.start {
		return
	}
	if slot := t.index[spenderOf(r.customer, r.sessionEpoch, r.currency)]; slot != 0 {
		t.cells.edit(slot).add(r.kind, -r.minor)
	}
	m.touchCustomer(PartFactors, r.customer)
}

// headroomOf returns what the bank's limits allow a customer, in the currencies of the accounts that have any.
func (m *Machine) headroomOf(c *Customer) (all []Headroom) {
	today := m.today(m.statistics.offset)
	until := (today.date + 1).Start(today.offset)
	for _, currency := range m.bankLimits.Currencies() {
		most := m.bankLimits.For(tierOf(c), currency)
		if most != unlimited && slices.ContainsFunc(c.Accounts, func(a Account) bool { return a.Currency == currency }) {
			access, _ := m.Access(c.ID)
			all = append(all, Headroom{currency, most, m.spentBy(spenderOf(c.ID, access.Epoch, [3]byte([]byte(currency)))), until})
		}
	}
	return all
}

// write writes the sums in the order in which they were begun, which is the same on every node.
func (t *spendingState) write(w *snapshotWriter) {
	if t.start == 0 {
		return
	}
	b := append(binary.AppendUvarint(nil, uint64(t.start)), bit(t.late))
	w.record(kindSpendingDay, b)
	for slot := uint32(1); slot <= t.cells.used; slot++ {
		r := t.cells.at(slot)
		b = append(b[:0], r.currency[:]...)
		for _, v := range [...]uint64{uint64(r.customer), uint64(r.person), uint64(r.Paid), uint64(r.Debited)} {
			b = binary.AppendUvarint(b, v)
		}
		w.record(kindSpending, b)
	}
}

// readLimits reads a record about the bank's limits.
func (t *tables) readLimits(kind byte, p *parser) bool {
	s := &t.spending
	switch kind {
	case kindBankLimit:
		return t.readBankLimit(p)
	case kindSpendingDay:
		once := s.start == 0
		s.start, s.late = p.millis(), p.flag()
		return once && s.start != 0 && len(t.bankLimits) > 0
	}
	var r spendingRecord
	copy(r.currency[:], p.bytes(len(r.currency)))
	r.customer, r.person = CustomerID(p.uint()), uint32(p.atMost(math.MaxUint32))
	r.Paid, r.Debited = int64(p.atMost(spentMax)), int64(p.atMost(spentMax))
	once := s.index[r.spender] == 0
	s.add(r)
	return once && s.start != 0
}
