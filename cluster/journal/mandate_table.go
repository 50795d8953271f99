package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// mandateTable holds the mandates that have not ended, with all that a debit needs, so that a debit reads
// nothing from the Store for its mandate. Ended mandates are in the Store.
type mandateTable struct {
	mandateState
	index      map[MandateID]uint32
	byCustomer map[CustomerID]uint32 // the first of a chain of the mandates that the customer has consented to, in no order
	toActivate int                   // mandates that await activation
	ending     map[Day]int           // the number of chained mandates, by their last day
}

// mandateState is the part of the table that a snapshot holds.
type mandateState struct {
	cells    slab[mandateRecord]
	texts    texts
	ended    uint64                     // mandates in the Store
	requests [StateReversing + 1]uint64 // payments of KindMandate, open or finished
}

// mandateRecord is a mandate without its texts: creditor's account, creditor's name, notification URI and, if it was imported,
// the agreement's number.
type mandateRecord struct {
	id MandateID
	Terms
	created, changed    Millis
	consented, lastUsed Millis
	activated           Millis
	codeDigest          Key16
	customer            CustomerID
	sessionEpoch        Epoch
	partner             PartnerID
	version             uint32
	next                uint32 // in the customer's chain
	text                uint32
	textBytes           uint16
	currency            [3]byte
	status              MandateStatus
	endedBy             Party
	noAccount           bool
	activation          bool
	debtor              short[[34]byte]
}

func newMandateTable() mandateTable {
	return mandateTable{index: make(map[MandateID]uint32), byCustomer: make(map[CustomerID]uint32), ending: make(map[Day]int)}
}

func (t *mandateTable) insert(r *mandateRecord, text []byte) uint32 {
	slot, cell := t.cells.take()
	*cell = *r
	cell.text, cell.textBytes = t.texts.put(text), uint16(len(text))
	t.index[r.id] = slot
	return slot
}

func (t *mandateState) text(to []byte, r *mandateRecord) []byte {
	return t.texts.appendTo(to, r.text, int(r.textBytes))
}

// chain adds a mandate to those of the customer who has consented to it.
func (t *mandateTable) chain(slot uint32) {
	r := t.cells.edit(slot)
	r.next, t.byCustomer[r.customer] = t.byCustomer[r.customer], slot
	t.ending[r.ValidTo]++
	if r.awaitsActivation() {
		t.toActivate++
	}
}

func (t *mandateTable) remove(slot uint32) {
	r := *t.cells.at(slot)
	switch at := t.byCustomer[r.customer]; {
	case at == slot && r.next == 0:
		delete(t.byCustomer, r.customer)
	case at == slot:
		t.byCustomer[r.customer] = r.next
	case at != 0:
		for t.cells.at(at).next != slot {
			at = t.cells.at(at).next
		}
		t.cells.edit(at).next = r.next
	}
	if r.customer != 0 {
		if t.ending[r.ValidTo]--; t.ending[r.ValidTo] == 0 {
			delete(t.ending, r.ValidTo)
		}
	}
	delete(t.index, r.id)
	t.texts.drop(r.text)
	t.cells.drop(slot)
}

// MandatesEnding returns how many of the mandates that are in force or await activation have this last day.
func (m *Machine) MandatesEnding(last Day) int { return m.mandates.ending[last] }

// of returns the slots of a customer's mandates that are in force or await activation, ordered by id.
func (t *mandateTable) of(customer CustomerID) (slots []uint32) {
	for at := t.byCustomer[customer]; at != 0; at = t.cells.at(at).next {
		slots = append(slots, at)
	}
	return t.byID(slots)
}

func (t *mandateState) byID(slots []uint32) []uint32 {
	slices.SortFunc(slots, func(a, b uint32) int { return bytes.Compare(t.cells.at(a).id[:], t.cells.at(b).id[:]) })
	return slots
}

func mandateTexts(text []byte) (account, name, uri []byte) {
	p := parser{rest: text}
	return p.text(textBytesMax), p.text(textBytesMax), p.text(textBytesMax)
}

func (r *mandateRecord) mandate(text []byte) Mandate {
	p := parser{rest: text}
	account, name, uri := p.text(textBytesMax), p.text(textBytesMax), p.text(textBytesMax)
	var agreement []byte
	if len(p.rest) > 0 {
		agreement = p.text(textBytesMax)
	}
	return Mandate{
		ID: r.id, Partner: r.partner, Status: r.status, EndedBy: r.endedBy, Version: r.version, Terms: r.Terms,
		Currency: string(r.currency[:]), CreditorAccount: string(account), CreditorName: string(name), NotificationURI: string(uri),
		Created: r.created, Changed: r.changed, Consented: r.consented, Customer: r.customer, SessionEpoch: r.sessionEpoch,
		DebtorAccount: string(r.debtor.chars[:r.debtor.length]), NoAccount: r.noAccount, LastUsed: r.lastUsed,
		Activation: r.activation, Activated: r.activated, Agreement: string(agreement),
	}
}

func (t *mandateState) mandate(slot uint32) Mandate {
	r := t.cells.at(slot)
	return r.mandate(t.text(nil, r))
}

// mandateFormat is the first byte of every stored mandate.
const mandateFormat = 1

var errMandate = errors.New("a mandate is damaged")

func appendMandateKey(to []byte, id MandateID) []byte {
	return append(append(to, keyMandate), id[:]...)
}

// appendMandate encodes a mandate for the store and the snapshot.
func appendMandate(to []byte, r *mandateRecord, text []byte) []byte {
	to = append(append(append(to, mandateFormat), r.id[:]...), r.currency[:]...)
	for _, v := range [...]uint64{
		uint64(r.status), uint64(r.endedBy), uint64(bit(r.noAccount)), uint64(r.partner), uint64(r.version),
		uint64(r.created), uint64(r.changed), uint64(r.consented), uint64(r.lastUsed), uint64(r.customer), uint64(r.sessionEpoch),
		uint64(r.DebitMax), uint64(r.ValidFrom), uint64(r.ValidTo), uint64(r.FirstDay), uint64(r.Offset + utcOffsetMax),
	} {
		to = binary.AppendUvarint(to, v)
	}
	for _, limit := range r.Limits {
		for _, v := range [...]uint64{uint64(limit.Minor), uint64(limit.Used), uint64(limit.Start), uint64(bit(limit.Calendar))} {
			to = binary.AppendUvarint(to, v)
		}
	}
	to = appendText(appendText(to, r.debtor.chars[:r.debtor.length]), text)
	if r.activation { // since VersionSecurity
		to = append(binary.AppendUvarint(to, uint64(r.activated)), r.codeDigest[:]...)
	}
	return to
}

func (p *parser) day() Day { return Day(p.atMost(uint64(dayMax))) }

func (p *parser) offset() UTCOffset { return UTCOffset(p.atMost(2*utcOffsetMax)) - utcOffsetMax }

func (p *parser) minor() int64 { return int64(p.atMost(math.MaxInt64)) }

// decodeMandate decodes what appendMandate wrote. The returned text aliases b.
func decodeMandate(b []byte) (r mandateRecord, text []byte, ok bool) {
	p := parser{rest: b}
	ok = p.byte() == mandateFormat
	copy(r.id[:], p.bytes(len(r.id)))
	copy(r.currency[:], p.bytes(len(r.currency)))
	r.status, r.endedBy, r.noAccount = MandateStatus(p.atMost(uint64(MandateExpired))), Party(p.atMost(uint64(ByBank))), p.flag()
	r.partner, r.version = PartnerID(p.atMost(math.MaxUint32)), uint32(p.atMost(math.MaxUint32))
	r.created, r.changed, r.consented, r.lastUsed = p.millis(), p.millis(), p.millis(), p.millis()
	r.customer, r.sessionEpoch = CustomerID(p.uint()), Epoch(p.uint())
	r.DebitMax, r.ValidFrom, r.ValidTo, r.FirstDay, r.Offset = p.minor(), p.day(), p.day(), p.day(), p.offset()
	for i := range r.Limits {
		r.Limits[i] = PeriodicLimit{Minor: p.minor(), Used: p.minor(), Start: p.day(), Calendar: p.flag()}
	}
	r.debtor.length = uint8(copy(r.debtor.chars[:], p.text(len(r.debtor.chars))))
	text = p.text(textBytesMax)
	if r.activation = len(p.rest) > 0; r.activation {
		r.activated = p.millis()
		copy(r.codeDigest[:], p.bytes(len(r.codeDigest)))
	}
	return r, text, ok && !p.bad && len(p.rest) == 0 && r.status != 0
}

// takeEnded calls take with a mandate in the Store, and reports whether there is one. The text is valid only during the call.
func (m *Machine) takeEnded(id MandateID, take func(r *mandateRecord, text []byte)) (ok bool) {
	if m.mandates.ended == 0 {
		return false
	}
	found, err := m.store.Get(appendMandateKey(nil, id), func(value []byte) {
		if r, text, whole := decodeMandate(value); whole {
			take(&r, text)
			ok = true
		}
	})
	if err == nil && found && !ok {
		err = errMandate
	}
	if err != nil {
		m.fail(err)
	}
	return ok && err == nil
}

// Mandate returns a mandate. It returns false if there is none, or it has ended and is no longer kept.
func (m *Machine) Mandate(id MandateID) (found Mandate, ok bool) {
	if slot, live := m.mandates.index[id]; live {
		return m.mandates.mandate(slot), true
	}
	ok = m.takeEnded(id, func(r *mandateRecord, text []byte) { found = r.mandate(text) })
	return found, ok
}

// MandatesOf returns a customer's mandates that are in force or await activation, as recorded, oldest first.
func (m *Machine) MandatesOf(customer CustomerID) (all []Mandate) {
	for _, slot := range m.mandates.of(customer) {
		all = append(all, m.mandates.mandate(slot))
	}
	return all
}

// CountMandates returns how many mandates of a partner have a customer's consent. It reads all mandates.
func (m *Machine) CountMandates(partner PartnerID) (n int) {
	for slot := uint32(1); slot <= m.mandates.cells.used; slot++ {
		if r := m.mandates.cells.at(slot); r.customer != 0 && r.partner == partner {
			n++
		}
	}
	return n
}

func (t *mandateState) write(w *snapshotWriter) {
	if t.ended == 0 && t.requests == [len(t.requests)]uint64{} && t.cells.len() == 0 {
		return
	}
	b := binary.AppendUvarint(nil, t.ended)
	for _, n := range t.requests {
		b = binary.AppendUvarint(b, n)
	}
	w.record(kindMandateCounters, b)
	slots := make([]uint32, 0, t.cells.used)
	for slot := uint32(1); slot <= t.cells.used; slot++ {
		if t.cells.at(slot).status != 0 {
			slots = append(slots, slot)
		}
	}
	var text []byte
	for _, slot := range t.byID(slots) {
		r := t.cells.at(slot)
		text = t.text(text[:0], r)
		b = appendMandate(b[:0], r, text)
		w.record(kindMandate, b)
	}
}

func (t *tables) readMandateCounters(p *parser) bool {
	t.mandates.ended = p.atMost(math.MaxInt64)
	for state := range t.mandates.requests {
		t.mandates.requests[state] = p.atMost(t.finished[state] + t.open.byState[state])
	}
	return t.newest >= VersionMandates
}

func (t *tables) readMandate(p *parser) bool {
	r, text, ok := decodeMandate(p.rest)
	p.rest = nil
	_, twice := t.mandates.index[r.id]
	_, known := t.access.index[r.customer]
	request, requested := t.open.index[r.id]
	if !ok || twice || t.newest < VersionMandates || r.activation && t.newest < VersionSecurity || t.partnerIndex[r.partner] == nil {
		return false
	}
	switch {
	case (r.status == MandateInForce || r.awaitsActivation()) && known && !requested:
		t.mandates.chain(t.mandates.insert(&r, text))
	case r.status == MandateAwaiting && r.customer == 0 && r.consented == 0 && requested && t.open.cells.at(request).kind == KindMandate:
		t.mandates.insert(&r, text)
	default:
		return false
	}
	return true
}

// requestsMatch reports whether every open request for consent has its mandate.
func (t *tables) requestsMatch() bool {
	for slot := uint32(1); slot <= t.open.cells.used; slot++ {
		if r := t.open.cells.at(slot); r.kind == KindMandate && (r.state != StateReceived || t.mandates.index[r.id] == 0) {
			return false
		}
	}
	return true
}
