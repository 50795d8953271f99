package journal

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"netbank/cluster/journal/command"
)

// totpTable holds the payments that authenticator codes alone have confirmed within TOTPMaxFor. They are chained by
// customer, newest first. The head of a chain is in the access record, which a grant writes anyway. A chain has at most
// one payment for each TOTP time step. Expired cells may remain for a while; snapshots leave them out, so nothing
// outside this table depends on which ones remain.
type totpTable struct {
	cells slab[totpRecord]
	hand  uint32 // the cell that countTOTP checked last
}

type totpRecord struct {
	at        Millis // of the grant
	minor     int64
	reference uint64 // the payment's reference, which identifies it
	older     uint32 // the same customer's previous payment
	access    uint32 // slot of the customer; 0 for a free cell
	currency  [3]byte
}

func (r *totpRecord) over(now Millis) bool { return now >= r.at+TOTPMaxFor }

// countsTOTP reports whether a payment that is being granted counts towards the limit on authenticator codes.
func (m *Machine) countsTOTP(c *command.Authorise) bool {
	return m.version >= VersionTOTP && c.TotpMaxMinor != 0 && c.Factor == command.Factor_FACTOR_TOTP
}

// leftByTOTP returns how much authenticator codes may still confirm. The result is negative if more was confirmed under
// an earlier, higher limit.
func (m *Machine) leftByTOTP(slot uint32, currency string, most int64) int64 {
	m.eachByTOTP(slot, func(r *totpRecord) {
		if most >= 0 && string(r.currency[:]) == currency {
			most -= r.minor
		}
	})
	return most
}

// eachByTOTP calls f with each of a customer's payments that count, newest first.
func (m *Machine) eachByTOTP(slot uint32, f func(*totpRecord)) {
	for at := m.access.cells.at(slot).byTOTP; at != 0; {
		r := m.totp.cells.at(at)
		if r.over(m.now) {
			return
		}
		f(r)
		at = r.older
	}
}

// sumsByTOTP returns a customer's sums by currency, starting with the currency of the newest payment.
func (m *Machine) sumsByTOTP(id CustomerID) (sums []Money) {
	m.eachByTOTP(m.access.index[id], func(r *totpRecord) {
		i := slices.IndexFunc(sums, func(sum Money) bool { return sum.Currency == string(r.currency[:]) })
		if i < 0 {
			i, sums = len(sums), append(sums, Money{Currency: string(r.currency[:])})
		}
		sums[i].Minor += min(r.minor, math.MaxInt64-sums[i].Minor)
	})
	return sums
}

// countTOTP counts the payment that is being granted. Each call also checks two cells of the table, in turn, and frees
// expired ones. So the table never holds more than twice the payments of one day, even if most customers never return.
func (m *Machine) countTOTP(slot uint32, r *paymentRecord) {
	t := &m.totp
	m.addTOTP(totpRecord{at: m.now, minor: r.minor, reference: r.reference, access: slot, currency: r.currency})
	m.touchCustomer(PartFactors, m.access.cells.at(slot).id)
	for range 2 {
		t.hand = t.hand%t.cells.used + 1
		if old := t.cells.at(t.hand); old.access != 0 && old.over(m.now) {
			m.dropTOTP(old.access, func(r *totpRecord) bool { return r.over(m.now) })
		}
	}
}

// uncountTOTP removes a rejected payment from its customer's sum, because nothing remains charged.
func (m *Machine) uncountTOTP(r *paymentRecord) {
	if slot, ok := m.access.index[r.customer]; ok {
		m.dropTOTP(slot, func(c *totpRecord) bool { return c.reference == r.reference })
		m.touchCustomer(PartFactors, r.customer)
	}
}

func (t *tables) addTOTP(r totpRecord) {
	access := t.access.cells.edit(r.access)
	slot, cell := t.totp.cells.take()
	r.older, access.byTOTP = access.byTOTP, slot
	*cell = r
}

func (t *tables) dropTOTP(access uint32, gone func(*totpRecord) bool) {
	cells := &t.totp.cells
	var newer uint32
	for at := t.access.cells.at(access).byTOTP; at != 0; {
		r := cells.at(at)
		older := r.older
		switch {
		case !gone(r):
			newer = at
		case newer == 0:
			t.access.cells.edit(access).byTOTP = older
			cells.drop(at)
		default:
			cells.edit(newer).older = older
			cells.drop(at)
		}
		at = older
	}
}

// countedTOTP is a counted payment as a snapshot holds it.
type countedTOTP struct {
	customer CustomerID
	*totpRecord
}

// byTOTP returns the payments that count, ordered by customer, oldest first.
func (l *Live) byTOTP() (all []countedTOTP) {
	for slot := uint32(1); slot <= l.totp.used; slot++ {
		if r := l.totp.at(slot); r.access != 0 && !r.over(l.now) {
			all = append(all, countedTOTP{l.access.at(r.access).id, r})
		}
	}
	slices.SortFunc(all, func(a, b countedTOTP) int {
		return cmp.Or(cmp.Compare(a.customer, b.customer), cmp.Compare(a.reference, b.reference))
	})
	return all
}

func writeTOTP(w *snapshotWriter, all []countedTOTP) {
	var b []byte
	for _, r := range all {
		b = append(b[:0], r.currency[:]...)
		for _, v := range [...]uint64{uint64(r.customer), r.reference, uint64(r.at), uint64(r.minor)} {
			b = binary.AppendUvarint(b, v)
		}
		w.record(kindTOTP, b)
	}
}

func (t *tables) readTOTP(p *parser) bool {
	var r totpRecord
	copy(r.currency[:], p.bytes(len(r.currency)))
	customer := CustomerID(p.uint())
	r.reference, r.at, r.minor = p.atMost(referenceMax), p.millis(), int64(p.atMost(math.MaxInt64))
	r.access = t.access.index[customer]
	if p.bad || r.access == 0 || r.at > t.now || r.over(t.now) {
		return false
	}
	if n := t.totp.cells.used; n > 0 {
		before := t.totp.cells.at(n)
		if last := t.access.cells.at(before.access).id; last > customer || last == customer && (before.reference >= r.reference || before.at > r.at) {
			return false
		}
	}
	t.addTOTP(r)
	return true
}
