package journal

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// A statement is not computed from the payments, which change and are pruned. Each line is written to the Store when the journal
// learns of its cause, under the day that is open then. Nothing is ever written under a day that is final; see daysAgo.
//
//	keyStatementLine + day + partner + currency + sectionEvents + number   what has happened, in order
//	keyStatementLine + day + partner + currency + sectionDoubts + id       what was sent on that day and has no outcome
//	keyStatement + aboutDay + day                                          a closed StatementDay
//	keyStatement + aboutTotal + day + partner + currency                   a StatementTotal of a closed day
//	keyStatement + aboutDispute + id                                       the payment's last line says StatementDisputed
const (
	sectionEvents = 0
	sectionDoubts = 1

	aboutDay     = 'd'
	aboutTotal   = 't'
	aboutDispute = 'x'
)

// book is the part of the statements that is in memory.
type book struct {
	since  Millis // when statements began; 0 if they have not
	first  Day    // the oldest day whose lines are kept
	today  StatementDay
	opened Millis           // payments that were granted before this have been listed on an earlier day
	number uint64           // the last one assigned to an event
	totals []StatementTotal // of today, by partner and currency
}

// startStatements opens the first day.
func (m *Machine) startStatements() {
	offset := m.statistics.offset
	today := StatementDay{Day: DayOf(m.now, offset), From: m.now, Gap: GapUpgrade}
	if m.stan == 0 { // nothing was ever granted
		today.From, today.Gap = max(today.Day.Start(offset), 0), GapNone
	}
	m.needs(VersionArchive)
	m.book = book{since: m.now, first: today.Day, today: today}
	m.markGap()
	m.listDoubts(State.Resolvable)
}

// markGap marks the open day if a restore has lost a part of it.
func (m *Machine) markGap() {
	if r := &m.reconciliation; m.book.since != 0 && r.restored != 0 && (r.gapEnd == 0 || m.book.today.From <= r.gapEnd) {
		m.book.today.Gap = GapRestore
	}
}

// closeDays closes the days that have ended since the entry before, whose time was previous. A change of the bank's UTC offset
// makes the open day longer or shorter, and never opens a closed one.
func (m *Machine) closeDays(previous Millis) {
	b, offset := &m.book, m.statistics.offset
	today := DayOf(m.now, offset)
	if b.since == 0 || today <= b.today.Day {
		return
	}
	m.listDoubts(func(s State) bool { return s == StateAuthorised }) // the core may book them on either day
	for i := range b.totals {
		t := &b.totals[i]
		m.set(append(statementKey(aboutTotal, b.today.Day, t.Partner), t.Currency...), t.append(nil))
	}
	b.first = max(b.first, today-Day((m.Retention().Receipts+day-1)/day))
	oldest := max(min(b.first, today-Day(DaysKept/day)), 0)
	for b.today.Day < today {
		closed := b.today
		closed.To, closed.Offset = max((closed.Day+1).Start(offset), previous+1), offset
		m.set(statementKey(aboutDay, closed.Day, WholeBank), closed.append(nil))
		b.today = StatementDay{Day: max(closed.Day+1, oldest), From: max(closed.To, oldest.Start(offset))}
		m.markGap()
	}
	b.opened, b.totals = m.now, nil
	for _, r := range [...][2][]byte{
		{{keyStatementLine}, appendLinePrefix(nil, b.first, WholeBank)},
		{{keyStatement, aboutDay}, statementKey(aboutDay, oldest, WholeBank)},
		{{keyStatement, aboutTotal}, statementKey(aboutTotal, oldest, WholeBank)},
	} {
		if err := m.store.DeleteRange(r[0], r[1]); err != nil {
			m.fail(err)
		}
	}
}

// listDoubts lists the payments that were granted on the open day and are in one of the given states.
func (m *Machine) listDoubts(in func(State) bool) {
	for slot := m.open.first; slot != 0; slot = m.open.links[slot].after {
		if r := m.open.cells.at(slot); r.granted >= m.book.opened && in(r.state) {
			m.text = m.open.text(m.text[:0], r)
			m.putDoubt(r, m.text, 0, 0)
		}
	}
}

// enterChange writes what follows from the found payment's change of state.
func (m *Machine) enterChange(from State) {
	b, r, text := &m.book, &m.found.rec, m.found.text
	if b.since == 0 || r.kind >= Channels {
		return
	}
	listed := r.reference != 0 && r.granted < b.opened
	ago := m.daysAgo(r)
	if ago != 0 && listed {
		listed = DayOf(r.granted, m.statistics.offset) < b.today.Day-ago
	}
	switch {
	case r.state == StateSettled:
		m.addLine(r, text, lineHead{status: StatementSettled, reason: r.reason, correction: listed, effect: 1, daysAgo: ago})
	case r.state == StateRejected && listed:
		m.addLine(r, text, lineHead{status: StatementNotCharged, reason: r.reason, correction: true, daysAgo: ago})
	case r.reason == ReasonRestored && (m.version >= VersionRestore || r.accepted != 0):
		m.putDoubt(r, text, 0, 0)
	case r.reason == ReasonRestored: // it may have been paid after the backup
		m.addLine(r, text, lineHead{status: StatementInDoubt, reason: r.reason})
	case r.state == StateInDoubt && !listed:
		m.putDoubt(r, text, 0, ago)
	}
	if r.state.Final() && from.Resolvable() && !listed {
		b.number++
		m.putDoubt(r, text, b.number, ago)
	}
}

// enterRecovered is enterChange for a payment that has ended although its grant is lost.
func (m *Machine) enterRecovered(r *paymentRecord, text []byte) {
	b, ago := &m.book, m.daysAgo(r)
	if b.since == 0 {
		return
	}
	listedThatDay := m.get(append(m.lineKey(r, sectionDoubts, ago), r.id[:]...))
	switch {
	case r.state == StateSettled:
		late := DayOf(r.granted, m.statistics.offset) < b.today.Day-ago
		m.addLine(r, text, lineHead{status: StatementSettled, reason: r.reason, correction: late, effect: 1, daysAgo: ago})
	case !listedThatDay:
		m.addLine(r, text, lineHead{status: StatementNotCharged, reason: r.reason, correction: true, daysAgo: ago})
	}
	if listedThatDay {
		b.number++
		m.putDoubt(r, text, b.number, ago)
	}
}

// enterDispute makes the statements follow the disagreements about a finished payment. While its state says nothing about the
// money, its amount is in no total. It may be called at any time: it writes a line only if that has changed.
func (m *Machine) enterDispute(id PaymentID) {
	if m.book.since == 0 {
		return
	}
	r, ok := m.original(id)
	if !ok || !r.state.Final() || r.kind >= Channels || r.reason == ReasonRestored { // the last kind is in doubt
		return
	}
	key, disputed := disputeKey(id), r.contradicted || m.Disputed(id)
	if disputed == m.get(key) {
		return
	}
	line := lineHead{status: StatementNotCharged, reason: r.reason, correction: true}
	if r.state == StateSettled {
		line.status, line.effect = StatementSettled, 1
	}
	if disputed {
		line.status, line.reason, line.effect = StatementDisputed, ReasonNone, -line.effect
		m.set(key, nil)
	} else {
		m.delete(key)
	}
	m.addLine(&r, m.text, line)
}

// forgetDispute is for a payment that has been deleted.
func (m *Machine) forgetDispute(r *paymentRecord) {
	if m.book.since != 0 && (r.contradicted || m.Disputed(r.id)) {
		m.delete(disputeKey(r.id))
	}
}

// addLine adds an event to its day, and counts it.
func (m *Machine) addLine(r *paymentRecord, text []byte, line lineHead) {
	b := &m.book
	b.number++
	line.at = m.now
	m.key = binary.BigEndian.AppendUint64(m.lineKey(r, sectionEvents, line.daysAgo), b.number)
	m.value = appendLine(m.value[:0], line, r, text)
	m.set(m.key, m.value)
	if line.effect == 0 {
		return
	}
	if line.daysAgo != 0 {
		t := StatementTotal{Partner: r.partner, Currency: string(r.currency[:])}
		key := append(statementKey(aboutTotal, b.today.Day-line.daysAgo, t.Partner), t.Currency...)
		m.parseStored(key, func(p *parser) { t = p.statementTotal() })
		t.count(r.kind, line.correction, netOf(r.kind, r.minor, line.effect))
		m.set(key, t.append(nil))
		return
	}
	i, found := slices.BinarySearchFunc(b.totals, totalKey{r.partner, r.currency}, compareTotal)
	if !found {
		b.totals = slices.Insert(b.totals, i, StatementTotal{Partner: r.partner, Currency: string(r.currency[:])})
	}
	b.totals[i].count(r.kind, line.correction, netOf(r.kind, r.minor, line.effect))
}

// putDoubt lists a payment as in doubt. If it ends on the same day, the line gets the number of that event and is not deleted,
// so that a reader who began earlier, and leaves later events out, does not miss the payment.
func (m *Machine) putDoubt(r *paymentRecord, text []byte, ended uint64, daysAgo Day) {
	m.key = append(m.lineKey(r, sectionDoubts, daysAgo), r.id[:]...)
	line := lineHead{status: StatementInDoubt, at: r.granted, ended: ended}
	if r.reference == 0 { // it was open at a restore
		line.at, line.reason = r.changed, ReasonRestored
	}
	m.value = appendLine(m.value[:0], line, r, text)
	m.set(m.key, m.value)
}

func (m *Machine) lineKey(r *paymentRecord, section byte, daysAgo Day) []byte {
	return append(append(appendLinePrefix(m.key[:0], m.book.today.Day-daysAgo, r.partner), r.currency[:]...), section)
}

func appendLinePrefix(to []byte, d Day, p PartnerID) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(append(to, keyStatementLine), uint32(d)), uint32(p))
}

func statementKey(about byte, d Day, p PartnerID) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32([]byte{keyStatement, about}, uint32(d)), uint32(p))
}

func disputeKey(id PaymentID) []byte { return append([]byte{keyStatement, aboutDispute}, id[:]...) }

type totalKey struct {
	partner  PartnerID
	currency [3]byte
}

func compareTotal(t StatementTotal, k totalKey) int {
	if t.Partner != k.partner {
		return cmp.Compare(t.Partner, k.partner)
	}
	return slices.Compare([]byte(t.Currency), k.currency[:])
}

// write writes nothing before statements have begun, so that earlier versions can read the snapshot.
func (b *book) write(w *snapshotWriter) {
	if b.since == 0 {
		return
	}
	w.record(kindBook, b.today.append(appendUints(nil, uint64(b.since), uint64(b.first), uint64(b.opened), b.number)))
	for i := range b.totals {
		w.record(kindBookTotal, b.totals[i].append(nil))
	}
}

func (t *tables) readBook(kind byte, p *parser) bool {
	b := &t.book
	if kind == kindBookTotal {
		total := p.statementTotal()
		n := len(b.totals)
		b.totals = append(b.totals, total)
		return b.since != 0 && !p.bad && (n == 0 || compareTotal(b.totals[n-1], totalKey{total.Partner, [3]byte([]byte(total.Currency))}) < 0)
	}
	once := b.since == 0
	*b = book{since: p.millis(), first: p.day(), opened: p.millis(), number: p.uint(), today: p.statementDay()}
	return once && b.since != 0 && t.newest >= VersionArchive && t.statistics.since != 0
}
