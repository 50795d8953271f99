package journal

import (
	"encoding/binary"
	"errors"
	"slices"

	"netbank/cluster/journal/command"
)

// Payments are counted in memory for the current minute. The first entry of a later minute adds that to the rows of its
// hour and its day in the Store, so a payment costs a few increments, and the Store grows with time and partners but not
// with the volume.

// The periods of the statistics. They are fixed: changing one changes the algorithm.
const (
	MinutesKept = 2 * day   // how long the whole bank's minutes are kept
	HoursKept   = 62 * day  // how long hours are kept
	DaysKept    = 775 * day // how long days are kept: 25 months
	// RecordWithin is how long after its end a minute's condition can be recorded. From then on, a period never changes.
	RecordWithin = 5 * minute
	// SustainedMinutes is how many minutes in a row make a rate that the core has sustained.
	SustainedMinutes = 5
)

// statisticsState is the part of the statistics that is in memory.
type statisticsState struct {
	since    Millis // when counting began; 0 if it has not
	offset   UTCOffset
	minute   Millis                   // the start of the minute that is being counted
	answered [SustainedMinutes]uint64 // payments that the core has settled or declined in the minutes before, newest first
	unknown  partnerCounts            // refusals whose partner is not known
}

// partnerCounts is what has been counted for one partner.
type partnerCounts struct {
	minute ByChannel // in the current minute
	before ByChannel // in all earlier ones
	peaks  hourlyPeaks
}

func (c *partnerCounts) total() ByChannel {
	all := c.before
	all.Add(&c.minute)
	return all
}

// startStatistics begins the counting. From then on every batch is counted, whatever its version: no coordinator that
// does not know VersionStatistics gets past this command.
func (m *Machine) startStatistics(c *command.StartStatistics, out *Result) {
	offset := UTCOffset(c.GetUtcOffset())
	switch {
	case !offset.valid() || m.now == 0:
		out.Verdict = BadCommand
		return
	case m.statistics.since == 0:
		m.needs(VersionStatistics)
		m.statistics = statisticsState{since: m.now, offset: offset, minute: m.now - m.now%minute}
	}
	if m.version >= VersionArchive && c.GetStatements() && m.book.since == 0 {
		m.startStatements()
	}
}

// tallyOf returns where a payment is counted now, or nil if it is not.
func (m *Machine) tallyOf(r *paymentRecord) *Tally {
	p := m.partnerIndex[r.partner]
	if m.statistics.since == 0 || p == nil || r.kind >= Channels {
		return nil
	}
	return &p.counts.minute[r.kind]
}

func (m *Machine) countCreated(r *paymentRecord) {
	if t := m.tallyOf(r); t != nil {
		t.Created++
	}
}

// countEnded counts a payment that has reached a final state. inLine says that it had a place that was never used.
func (m *Machine) countEnded(r *paymentRecord, inLine, refused bool) {
	t := m.tallyOf(r)
	if t == nil {
		return
	}
	cause := causeOf(r)
	switch {
	case cause.Group() != GroupAbandoned:
	case refused:
		cause = CauseLeftRefused
	case inLine:
		cause = CauseLeftLine
	}
	if t.Ended[cause]++; cause == CauseDeclined {
		m.declines.add(r)
	}
	if r.reference != 0 {
		bounds := LatencyBounds()
		bucket, _ := slices.BinarySearch(bounds[:], m.now-r.granted)
		t.Latency[bucket]++
		t.LatencySum += uint64(m.now - r.granted)
	}
}

func causeOf(r *paymentRecord) Cause {
	if r.state == StateSettled {
		return CauseSettled
	}
	switch r.reason {
	case ReasonNotSent:
		return CauseNotSent
	case ReasonCoreUnavailable:
		return CauseCoreUnavailable
	case ReasonReversed:
		return CauseReversed
	case ReasonDeclined:
		return CauseDeclined
	case ReasonSingleLimit, ReasonPeriodLimit, ReasonCustomerLimit, ReasonRefundLimit, ReasonBankPaymentLimit, ReasonBankDayLimit, ReasonBankMandateLimit, ReasonTOTPLimit:
		return CauseOverLimit
	case ReasonNoMandate:
		return CauseNoMandate
	case ReasonBlocked, ReasonNoAccount, ReasonRiskDenied, ReasonAccessEnded, ReasonPartnerLocked:
		return CauseBlocked
	case ReasonNotRefundable, ReasonDisputed:
		return CauseNotRefundable
	case ReasonExpired:
		return CauseExpired
	case ReasonByCustomer:
		return CauseByCustomer
	case ReasonByPartner:
		return CauseByPartner
	}
	return CauseByOperator // or in a restore
}

// countRefusals adds a node's refusals, and marks the payments whose customers have met one.
func (m *Machine) countRefusals(c *command.CountRefusals, out *Result) {
	badCount := func(r *command.Refusals) bool {
		return r.GetKind() >= Channels || r.GetRefusal() >= Refusals || r.GetNotCreated() > r.GetCount()
	}
	badID := func(id []byte) bool { return len(id) != len(PaymentID{}) }
	if m.statistics.since == 0 || len(c.GetPaymentIds()) > m.limits.ExpireIDs || slices.ContainsFunc(c.GetCounts(), badCount) || slices.ContainsFunc(c.GetPaymentIds(), badID) {
		out.Verdict = BadCommand
		return
	}
	for _, r := range c.GetCounts() {
		counts := &m.statistics.unknown
		if p := m.partnerIndex[PartnerID(r.GetPartner())]; p != nil {
			counts = &p.counts
		}
		t := &counts.minute[r.GetKind()]
		t.Refused[r.GetRefusal()] += uint64(r.GetCount())
		t.NotCreated += uint64(r.GetNotCreated())
	}
	for _, id := range c.GetPaymentIds() {
		if slot, open := m.open.index[PaymentID(id)]; open && m.open.cells.at(slot).awaitsConfirmation() {
			m.open.cells.edit(slot).refused = true
		}
	}
}

// recordMinute stores how the bank stood during a minute that has ended. The first record of a minute counts.
func (m *Machine) recordMinute(c *command.RecordMinute, out *Result) {
	s, start, offset := &m.statistics, Millis(c.GetStartMs()), UTCOffset(c.GetUtcOffset())
	switch {
	case s.since == 0 || start%minute != 0 || c.GetCondition() == 0 || c.Condition >= Conditions || !offset.valid():
		out.Verdict = BadCommand
		return
	case start >= s.minute || start+minute <= s.since || start+minute+RecordWithin < m.now:
		out.Verdict = NotAllowed
		return
	}
	record := m.storedMinute(start)
	if record.Condition != ConditionUnrecorded {
		return
	}
	record.Condition, record.CoreLatency = Condition(c.Condition), Millis(c.CoreLatencyMs)
	if m.schedule.plannedOutage(start) {
		record.Condition = ConditionPlanned
	}
	record.Limit, record.Waiting, record.Workers = c.Limit, c.Waiting, c.Workers
	m.putMinute(&record)
	m.editRow(dayKey(DayOf(start, s.offset), WholeBank), func(r *Row) { r.Minutes[record.Condition]++ })
	if offset != s.offset { // daylight saving time changes it
		s.offset = offset
		m.touchAll() // customers' daily limits name it
	}
	if m.version >= VersionRevisions {
		m.needs(VersionRevisions) // see today
	}
	if m.version >= VersionSaleDay {
		m.beginWaits()
	}
}

// closeMinute moves the counts of a minute that has ended to the Store.
func (m *Machine) closeMinute() {
	s := &m.statistics
	if s.since == 0 || m.now < s.minute+minute {
		return
	}
	var bank ByChannel
	take := func(c *partnerCounts) {
		bank.Add(&c.minute)
		c.before, c.minute = c.total(), ByChannel{}
	}
	take(&s.unknown)
	for _, p := range m.partners {
		if p.counts.minute != (ByChannel{}) {
			m.addToRows(p.ID, &p.counts.minute)
			p.counts.peaks.raise(weekOf(s.minute), s.hourOfDay(s.minute), p.counts.minute.Sum().Ended[CauseSettled])
			take(&p.counts)
		}
	}
	sum, today := bank.Sum(), DayOf(s.minute, s.offset)
	copy(s.answered[1:], s.answered[:])
	s.answered[0] = sum.Ended[CauseSettled] + sum.Ended[CauseDeclined]
	if bank != (ByChannel{}) {
		m.addToRows(WholeBank, &bank)
		m.editRow(dayKey(today, WholeBank), func(r *Row) { r.Sustained = max(r.Sustained, slices.Min(s.answered[:])) })
		m.putMinute(&Minute{Start: s.minute, Tally: sum})
	}
	next := m.now - m.now%minute
	if next > s.minute+minute {
		clear(s.answered[:])
	}
	if s.minute = next; DayOf(next, s.offset) != today {
		m.pruneStatistics()
	}
}

func (m *Machine) addToRows(partner PartnerID, counted *ByChannel) {
	s := &m.statistics
	for _, key := range [...][]byte{hourKey(s.hour(), partner), dayKey(DayOf(s.minute, s.offset), partner)} {
		m.editRow(key, func(r *Row) { r.add(s.minute, counted) })
	}
}

// hour returns the start of the hour that contains the current minute.
func (s *statisticsState) hour() Millis { return s.minute - (s.minute+Millis(s.offset)*second)%hour }

func (m *Machine) pruneStatistics() {
	before := func(kept Millis) Millis { return max(m.now-kept, 0) }
	for _, end := range [...][]byte{minuteKey(before(MinutesKept)), hourKey(before(HoursKept), 0), dayKey(Day(before(DaysKept)/day), 0)} {
		if err := m.store.DeleteRange(end[:1], end); err != nil {
			m.fail(err)
		}
	}
	if err := m.store.DeleteRange([]byte{keyDenial, keyDenialByDay}, denialsKey(Day(before(DaysKept)/day), 0)); err != nil {
		m.fail(err)
	}
}

var errStatistics = errors.New("a row of the statistics is damaged")

func (m *Machine) editRow(key []byte, edit func(*Row)) {
	var r Row
	if m.get(key) && !readRow(m.value, &r) {
		m.fail(errStatistics)
		return
	}
	edit(&r)
	m.value = appendRow(m.value[:0], &r)
	m.set(key, m.value)
}

func (m *Machine) storedMinute(start Millis) Minute {
	record := Minute{Start: start}
	if m.get(minuteKey(start)) && !readMinute(m.value, &record) {
		m.fail(errStatistics)
	}
	return record
}

func (m *Machine) putMinute(record *Minute) {
	m.value = appendMinute(m.value[:0], record)
	m.set(minuteKey(record.Start), m.value)
}

func periodKey(kind byte, period int64) []byte {
	return binary.BigEndian.AppendUint64([]byte{kind}, uint64(max(period, 0)))
}

func minuteKey(start Millis) []byte { return periodKey(keyMinute, int64(start)) }

func hourKey(start Millis, p PartnerID) []byte {
	return binary.BigEndian.AppendUint32(periodKey(keyHour, int64(start)), uint32(p))
}

func dayKey(d Day, p PartnerID) []byte {
	return binary.BigEndian.AppendUint32(periodKey(keyDay, int64(d)), uint32(p))
}

// writeStatistics writes nothing before counting has begun, so that earlier versions can read the snapshot.
func writeStatistics(w *snapshotWriter, s *statisticsState, partners []partnerRecord) {
	if s.since == 0 {
		return
	}
	b := appendUints(nil, uint64(s.since), uint64(s.offset+utcOffsetMax), uint64(s.minute))
	w.record(kindStatistics, appendCounts(appendUints(b, s.answered[:]...), &s.unknown))
	for i := range partners {
		if p := &partners[i]; p.counts != (partnerCounts{}) {
			w.record(kindPartnerCounts, appendCounts(appendUints(b[:0], uint64(p.ID)), &p.counts))
		}
	}
}

func appendCounts(to []byte, c *partnerCounts) []byte {
	to = appendUints(appendByChannel(appendByChannel(to, &c.minute), &c.before), c.peaks.week)
	for i := range c.peaks.count {
		to = appendUints(to, c.peaks.count[i][:]...)
	}
	return to
}

func (p *parser) counts(c *partnerCounts) {
	p.byChannel(&c.minute)
	p.byChannel(&c.before)
	c.peaks.week = p.uint()
	for i := range c.peaks.count {
		p.uints(c.peaks.count[i][:])
	}
}

func (t *tables) readStatistics(p *parser) bool {
	s := &t.statistics
	once := s.since == 0
	s.since, s.offset, s.minute = p.millis(), UTCOffset(p.atMost(2*utcOffsetMax))-utcOffsetMax, p.millis()
	p.uints(s.answered[:])
	p.counts(&s.unknown)
	return once && t.newest >= VersionStatistics && s.since > 0 && s.minute == t.now-t.now%minute
}

// readPartnerCounts reads the counts of a partner after last, which it advances.
func (t *tables) readPartnerCounts(p *parser, last *PartnerID) bool {
	partner := t.partnerIndex[PartnerID(p.uint32())]
	if partner == nil || partner.ID <= *last || t.statistics.since == 0 {
		return false
	}
	*last = partner.ID
	p.counts(&partner.counts)
	return partner.counts != partnerCounts{}
}
