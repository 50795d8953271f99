package journal

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// MatchesMax is the most payments in one answer to a partner's search. With the longest texts they fill half a frame of the stream.
const MatchesMax = 100

// PartnerQuery selects payments of one partner: by idempotency key, or as a list.
type PartnerQuery struct {
	Partner PartnerID
	Parent  PaymentID // the mandate of debits, or the original of refunds; zero: any
	// A list has the payments that were created from From until before To, by the journal's time. With a key, From is a time of day
	// before which no call was made.
	From, To Millis

	Request   PaymentID // the key of a debit or refund, as an id from NewExpressID
	CreateKey Key16     // the key of a payment that its customer confirms
	Expires   Millis    // the time of day at which the calls with Request expire; 0: some may not

	EndToEndID string    // empty: any
	Statuses   []string  // as State.Code returns them; empty: any
	After      PaymentID // Matches.Next of the page before
	Limit      int       // 1 to MatchesMax
}

// ByKey reports whether the query has an idempotency key.
func (q *PartnerQuery) ByKey() bool { return q.Request != PaymentID{} || q.CreateKey != Key16{} }

// Matches answers a PartnerQuery.
type Matches struct {
	Payments []Payment // by id; one that was found by its key may be Lost
	Next     PaymentID // zero on the last page. It is never the id of another partner's payment
	Absence  Absence
}

// Absence says what it means that a payment is not among the Matches. Partners see these words.
type Absence string

// Only AbsenceCertain is a promise. A key that was found has no Absence, nor has a list outside a restore's gap.
const (
	AbsenceCertain     Absence = "certain"      // the calls with the key have created nothing, and never will
	AbsenceNoExpiry    Absence = "no-expiry"    // a call may still be on its way, for any time
	AbsenceNotExpired  Absence = "not-expired"  // a call may still be on its way, until it expires
	AbsenceKeysDropped Absence = "keys-dropped" // the key may have been pruned
	AbsenceRestored    Absence = "restored"     // a restore may have lost the payment
	AbsenceNoParent    Absence = "no-parent"    // the partner has no such mandate or original, so the calls may have gone to another
)

// FindByKey answers a query that has an idempotency key.
func (m *Machine) FindByKey(q PartnerQuery) Matches {
	var (
		p  Payment
		ok bool
	)
	if q.Request != (PaymentID{}) {
		p, ok = m.ExpressPayment(q.Parent, q.Request)
	} else {
		p, ok = m.createdUnder(q.CreateKey)
	}
	if ok && (p.Lost() || p.Partner == q.Partner && p.Kind != KindMandate) { // the hash of a lost key contains its partner
		return Matches{Payments: []Payment{p}}
	}
	// The call may be older than the offset between the two times, so the earlier reading counts.
	from := q.From - max(m.timeOfDay-m.now, 0)
	switch lost := m.LostIDs(); {
	case q.Expires == 0 || q.Request == PaymentID{}:
		return Matches{Absence: AbsenceNoExpiry}
	case lost.To != 0 && from <= lost.To: // also before the gap, whose times shift if the clock was wrong at the restore
		return Matches{Absence: AbsenceRestored}
	case from-m.limits.ClockSlack < m.now-PaymentsKeptMin: // the present retention may be longer than the one that pruned
		return Matches{Absence: AbsenceKeysDropped}
	case m.partnerOfParent(q.Parent) != q.Partner:
		return Matches{Absence: AbsenceNoParent}
	case m.timeOfDay < q.Expires:
		return Matches{Absence: AbsenceNotExpired}
	}
	return Matches{Absence: AbsenceCertain} // stamps never go back, so every later entry is too late
}

// partnerOfParent returns whose a mandate or payment is, or 0.
func (m *Machine) partnerOfParent(id PaymentID) PartnerID {
	if mandate, ok := m.Mandate(id); ok {
		return mandate.Partner
	}
	original, _ := m.Payment(id)
	return original.Partner
}

func (m *Machine) createdUnder(key Key16) (Payment, bool) {
	var id PaymentID
	found, err := m.store.Get(append([]byte{keyIdempotency}, key[:]...), func(value []byte) { copy(id[:], value) })
	if err != nil {
		m.fail(err)
	}
	p, ok := m.Payment(id)
	if lost, is := m.lostPayment(NewPaymentID(0, key, 0)); is && (!found || p.Reason == ReasonRestored) { // see cancelRepeat
		return lost, true
	}
	return p, ok
}

// Scanner is the part of a Store that a PartnerList reads.
type Scanner interface {
	Scan(from, to []byte, f func(key, value []byte) bool) error
}

// PartnerList collects one page of a list. It needs no index, and works in steps between which entries may be applied: ReadOpen until
// that is done, then ReadFinished at least once. A payment only moves from memory to the Store, so none is missed.
type PartnerList struct {
	q        PartnerQuery
	page     []Payment // the lowest ids that match, sorted; one more than the limit shows that a page follows
	slot     uint32    // the last one that ReadOpen has seen
	read     PaymentID // ReadFinished has seen everything up to here
	end      []byte    // no payment from this key on was created in time
	complete bool
	absence  Absence
}

// List begins a PartnerList.
func (m *Machine) List(q PartnerQuery) *PartnerList {
	q.Limit = min(max(q.Limit, 1), MatchesMax)
	l := &PartnerList{q: q, read: q.After, end: keyAt(keyPayment, q.To+m.limits.ClockSlack)}
	if first := firstIDAt(q.From - createdWithin); compareIDs(first, l.read) > 0 {
		l.read = first
	}
	if lost := m.LostIDs(); lost.To != 0 && q.From <= lost.To && q.To > lost.From {
		l.absence = AbsenceRestored
	}
	return l
}

// firstIDAt returns what sorts just before the ids that were made at a time.
func firstIDAt(at Millis) (id PaymentID) {
	binary.BigEndian.PutUint64(id[:], uint64(min(max(at, 0), stampMax))<<16)
	return id
}

func compareIDs(a, b PaymentID) int { return bytes.Compare(a[:], b[:]) }

// ReadOpen looks at the next max places in memory, and reports whether they were the last.
func (l *PartnerList) ReadOpen(m *Machine, max uint32) (done bool) {
	var text []byte
	l.slot = visitCells(&m.open.cells, l.slot, max, func(r *paymentRecord) {
		if r.state != StateNone && l.selects(r) {
			text = m.open.text(text[:0], r)
			l.add(r, text)
		}
	})
	return l.slot == 0
}

// ReadFinished looks at the next max finished payments, and at the others of the same second, so that Matches.Next tells nothing
// about other partners' ids. It reports whether the page is complete.
func (l *PartnerList) ReadFinished(store Scanner, max int) (done bool, err error) {
	from := append(append([]byte{keyPayment}, l.read[:]...), 0) // the first key after it
	if l.complete = true; bytes.Compare(from, l.end) >= 0 {
		return true, nil
	}
	var until Millis
	whole := true
	err = store.Scan(from, l.end, func(_, value []byte) bool {
		r, text, ok := readRecord(value)
		if whole = ok; !ok || l.beyondPage(r.id) {
			return false
		}
		if until != 0 && r.id.Made() >= until {
			l.read, l.complete = firstIDAt(until), false
			return false
		}
		if max--; max == 0 {
			until = (r.id.Made()/second + 1) * second
		}
		if l.selects(&r) {
			l.add(&r, text)
		}
		return true
	})
	if !whole {
		err = errFinished
	}
	return l.complete, err
}

func (l *PartnerList) beyondPage(id PaymentID) bool {
	return len(l.page) > l.q.Limit && compareIDs(id, l.page[l.q.Limit].ID) > 0
}

// selects checks everything but the texts.
func (l *PartnerList) selects(r *paymentRecord) bool {
	q := &l.q
	return r.partner == q.Partner && r.kind != KindMandate && q.From <= r.created && r.created < q.To &&
		(q.Parent == PaymentID{} || r.parent == q.Parent) && (len(q.Statuses) == 0 || slices.Contains(q.Statuses, r.state.Shown(r.reason).Code())) &&
		compareIDs(r.id, q.After) > 0 && !l.beyondPage(r.id)
}

func (l *PartnerList) add(r *paymentRecord, text []byte) {
	if l.q.EndToEndID != "" && string(splitTexts(text)[textEndToEndID]) != l.q.EndToEndID {
		return
	}
	at, seen := slices.BinarySearchFunc(l.page, r.id, func(p Payment, id PaymentID) int { return compareIDs(p.ID, id) })
	if seen { // it has finished since
		l.page[at] = r.payment(text)
		return
	}
	l.page = slices.Insert(l.page, at, r.payment(text))
	l.page = l.page[:min(len(l.page), l.q.Limit+1)]
}

// Matches returns the page as far as ReadFinished has come. It may be empty although another follows.
func (l *PartnerList) Matches() Matches {
	found := Matches{Payments: l.page, Absence: l.absence}
	if !l.complete {
		found.Next = l.read
		found.Payments = slices.DeleteFunc(slices.Clone(l.page), func(p Payment) bool { return compareIDs(p.ID, l.read) > 0 })
	}
	if limit := l.q.Limit; len(found.Payments) > limit {
		found.Payments, found.Next = found.Payments[:limit], found.Payments[limit-1].ID
	}
	return found
}
