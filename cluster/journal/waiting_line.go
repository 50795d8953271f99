package journal

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sort"

	"netbank/cluster/journal/command"
)

// The times of the waiting line. They are fixed: changing one changes the algorithm.
const (
	// HeadStart is how far before the customer's first visit a place may lie. Places are ordered by the payment's
	// creation, so a payment created long before the visit would otherwise overtake those whose customers came at once.
	// A fair line gives no head start, which would lead past the watermark of a quiet lane.
	HeadStart = minute
	// PassIdle is how long a flow that was let in can come in again without taking another turn. After that it needs a
	// new turn, but keeps its place.
	PassIdle = 5 * minute
)

// Line is the state of the waiting room's line.
type Line struct {
	Closed    bool   // New flows wait for their turn. Otherwise they enter at once and get no place.
	Watermark Millis // Every place before this time has been called. It never goes back.
	Waiting   int    // Places that have not been called yet.
	Called    uint64 // Places called since the journal began.
	Entered   uint64 // Turns taken by called places since the journal began.
	Fair      bool   // Each partner has its own lanes, and the limits on payments have reserves.
}

// Place is a payment's place in the waiting line.
type Place struct {
	At      Millis // The place's time. Its lane is served in this order.
	Ahead   int    // The exact number of uncalled places before this one in its lane.
	Called  bool   // The customer may enter.
	Entered Millis // When the customer entered, to the second; 0 if that has not happened.
	Lane    LineLane
}

// packedPlace is a place as stored with a payment. The upper 44 bits hold its time, which suffices until the year 2527.
// The lower bits hold the number of seconds from then to its entry, plus one, or 0 if it has not entered. The value 0
// means that the payment has no place.
type packedPlace uint64

const (
	placeShift      = 20
	placeAtMax      = Millis(1<<(64-placeShift) - 1)
	placeSecondsMax = 1<<placeShift - 2
)

func newPackedPlace(at Millis) packedPlace {
	return packedPlace(min(max(at, 1), placeAtMax)) << placeShift
}

func (s packedPlace) at() Millis { return Millis(s >> placeShift) }

func (s packedPlace) entered() Millis {
	after := Millis(s & (1<<placeShift - 1))
	if after == 0 {
		return 0
	}
	return s.at() + (after-1)*second
}

func (s packedPlace) enter(now Millis) packedPlace {
	after := min(max(now-s.at(), 0)/second, placeSecondsMax)
	return newPackedPlace(s.at()) | packedPlace(after+1)
}

// lineState is what the journal keeps of the line besides the places. A watermark of 0 means that there never was a
// line.
type lineState struct {
	closed    bool
	watermark Millis
	called    uint64
	entered   uint64
	fair      bool
	waiting   int // The uncalled places of all lanes. No snapshot has this number.
}

// arrive gives a payment its place when its customer first comes while there is a line. The payment keeps this place
// for as long as it is received, from whichever device the customer returns.
func (m *Machine) arrive(c *command.Arrive, out *Result) {
	if !m.find(c.GetPaymentId(), out) {
		return
	}
	r := &m.found.rec
	needsNoPlace := !m.line.closed && r.place == 0
	switch {
	case !r.awaitsConfirmation() || r.expires <= m.now || needsNoPlace:
		m.answer(NotAllowed, out)
	case r.place != 0:
		m.answer(Done, out)
	default:
		m.assignPlace(r, c.Preferred)
		*m.open.cells.edit(m.found.slot) = *r
		if m.called(r) {
			m.line.called++
		} else {
			m.enqueue(r)
		}
		m.answer(Done, out)
	}
}

func (m *Machine) assignPlace(r *paymentRecord, preferred bool) {
	if !m.line.fair {
		r.place = newPackedPlace(max(r.created, m.now-HeadStart))
		return
	}
	// A partner's two lanes take turns, so the preferred one is no advantage while it is the longer.
	r.preferred = preferred && m.LanePlaces(LineLane{r.partner, true}).Len() <= m.LanePlaces(LineLane{r.partner, false}).Len()
	r.place = newPackedPlace(max(m.now, m.LanePlaces(m.laneOf(r)).watermark))
}

// enter lets a flow in whose turn has come (FairLine). Entering again within PassIdle takes no second turn.
func (m *Machine) enter(c *command.Enter, out *Result) {
	if len(c.GetPaymentId()) == 0 {
		m.enterVisitor(Millis(c.GetSinceMs()), out)
		return
	}
	if !m.find(c.GetPaymentId(), out) {
		return
	}
	r := &m.found.rec
	hasTurn := r.place != 0 && m.called(r)
	mustWait := m.line.closed && !hasTurn
	enteredLately := r.place.entered() != 0 && m.now-r.place.entered() < PassIdle
	// A wait also ends when the line opens. Earlier versions did not note that.
	endsWait := r.place != 0 && r.place.entered() == 0 && m.version >= VersionSaleDay
	needsNoTurn := !m.line.closed && !endsWait
	switch {
	case !r.awaitsConfirmation() || r.expires <= m.now || mustWait:
		m.answer(NotAllowed, out)
	case needsNoTurn || enteredLately:
		m.answer(Done, out)
	default:
		if endsWait {
			m.countWait(r)
		}
		r.place = r.place.enter(m.now)
		m.open.cells.edit(m.found.slot).place = r.place
		if m.line.closed {
			m.line.entered++
		}
		m.answer(Done, out)
	}
}

// enterVisitor lets in a visitor without a payment, who has only a sealed ticket with the time of the first visit. Only
// journals of older versions, in which tickets took turns, contain this command.
func (m *Machine) enterVisitor(since Millis, out *Result) {
	switch {
	case since <= 0:
		out.Verdict = BadCommand
	case m.line.closed && since >= m.line.watermark:
		out.Verdict = NotAllowed
	case m.line.closed:
		m.line.called++
		m.line.entered++
	}
}

// moveLine opens or closes the line, or calls all places before a given time. Only the leader of the entry's own term
// may do this, because it knows how much load the core can carry.
func (m *Machine) moveLine(c *command.MoveLine, out *Result) {
	impossible := func(at int64) bool { return at < 0 || Millis(at) > placeAtMax }
	switch {
	case impossible(c.GetWatermarkMs()),
		m.line.fair && slices.ContainsFunc(c.GetLanes(), func(l *command.MoveLane) bool { return impossible(l.GetWatermarkMs()) }):
		out.Verdict = BadCommand
	case !m.termHolds:
		out.Verdict = StaleTerm
	default:
		if c != nil && c.Fair != nil && m.version >= VersionLanes && !m.line.closed {
			m.setFair(*c.Fair)
		}
		m.line.closed = c.GetClosed()
		m.callAllBefore(max(Millis(c.GetWatermarkMs()), 1)) // from now on, there has been a line
		if m.line.fair {
			m.moveLanes(c.GetLanes())
		}
	}
}

// Line returns the state of the waiting line.
func (m *Machine) Line() Line {
	return Line{m.line.closed, m.line.watermark, m.line.waiting, m.line.called, m.line.entered, m.line.fair}
}

// Place returns a payment's place in the line, or false if it has none.
func (m *Machine) Place(id PaymentID) (Place, bool) {
	slot, ok := m.open.index[id]
	if !ok || m.open.cells.at(slot).place == 0 {
		return Place{}, false
	}
	r := m.open.cells.at(slot)
	lane := m.LanePlaces(m.laneOf(r))
	at := r.place.at()
	return Place{At: at, Ahead: lane.Ahead(at), Called: at < lane.watermark, Entered: r.place.entered(), Lane: lane.id}, true
}

// Ahead returns the number of uncalled places before a time, in all lanes.
func (m *Machine) Ahead(at Millis) (n int) {
	for _, lane := range m.lanes {
		n += lane.Ahead(at)
	}
	return n
}

// WatermarkFor returns the smallest watermark that calls n more places, or all of them if there are fewer. It calls
// more than n only if several places share the same millisecond. If n is not positive or nobody waits, it returns the
// present watermark.
func (m *Machine) WatermarkFor(n int) Millis {
	n = min(n, m.line.waiting)
	from := m.line.watermark
	return from + Millis(sort.Search(int(m.lineEnd()-from), func(i int) bool { return m.Ahead(from+Millis(i)) >= n }))
}

// leaveLine removes the place of a payment that is leaving the state received.
func (m *Machine) leaveLine() {
	r := &m.found.rec
	if r.place != 0 && !m.called(r) {
		m.ensureLane(m.laneOf(r)).places.remove(r.place.at())
		m.line.waiting--
	}
	r.place = 0
	r.preferred = false
}

// write writes nothing if there never was a line, so that earlier versions can read the snapshot.
func (l *lineState) write(w *snapshotWriter) {
	if l.watermark == 0 {
		return
	}
	closed := uint64(0)
	if l.closed {
		closed = 1
	}
	var b []byte
	for _, v := range [...]uint64{closed, uint64(l.watermark), l.called, l.entered} {
		b = binary.AppendUvarint(b, v)
	}
	w.record(kindLine, b)
}

func (t *tables) readLine(p *parser) bool {
	once := t.line.watermark == 0
	t.line.closed = p.atMost(1) == 1
	t.line.watermark = Millis(p.atMost(uint64(placeAtMax)))
	t.line.called = p.uint()
	t.line.entered = p.uint()
	return once && t.line.watermark > 0
}

// enqueueAll restores the uncalled places after the payments were read from a snapshot.
func (t *tables) enqueueAll() bool {
	var uncalled []*paymentRecord
	for slot := uint32(1); slot <= t.open.cells.used; slot++ {
		if r := t.open.cells.at(slot); r.place != 0 && !t.called(r) {
			uncalled = append(uncalled, r)
		}
	}
	slices.SortFunc(uncalled, func(a, b *paymentRecord) int { return cmp.Compare(a.place, b.place) }) // so that each is only appended
	for _, r := range uncalled {
		t.enqueue(r)
	}
	return len(uncalled) == 0 || t.line.watermark != 0 // without a line there can be no places
}
