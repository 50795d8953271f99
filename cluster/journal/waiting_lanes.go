package journal

import (
	"cmp"
	"iter"
	"slices"

	"netbank/cluster/journal/command"
)

// LineLane names a part of the waiting line within which nobody is passed. A fair line has two lanes for each partner. Any
// other line has only the zero LineLane.
type LineLane struct {
	Partner   PartnerID
	Preferred bool // The lane is for customers of the better tiers.
}

// Compare orders lanes by partner, with the ordinary lane first.
func (l LineLane) Compare(other LineLane) int {
	if l.Partner != other.Partner {
		return cmp.Compare(l.Partner, other.Partner)
	}
	return cmp.Compare(bit(l.Preferred), bit(other.Preferred))
}

type laneWatermark struct {
	id        LineLane
	watermark Millis // The lane's watermark, which is never before that of the line.
}

// LanePlaces are the uncalled places of one lane. They are valid only until the next Apply.
type LanePlaces struct {
	laneWatermark
	places placeSet
}

// Lane returns whose places they are.
func (l LanePlaces) Lane() LineLane { return l.id }

// Watermark returns the time before which all places of the lane have been called.
func (l LanePlaces) Watermark() Millis { return l.watermark }

// Len returns the number of places.
func (l LanePlaces) Len() int { return l.places.len }

// Ahead returns the number of places before a time.
func (l LanePlaces) Ahead(at Millis) int { return l.places.before(at) }

// WatermarkFor is Machine.WatermarkFor within the lane.
func (l LanePlaces) WatermarkFor(n int) Millis {
	if n <= 0 || l.places.len == 0 {
		return l.watermark
	}
	return l.places.nth(min(n, l.places.len)-1) + 1
}

// LanePlaces returns the places of a lane, which may have none.
func (m *Machine) LanePlaces(id LineLane) LanePlaces {
	if i, ok := m.findLane(id); ok {
		return m.lanes[i]
	}
	return LanePlaces{laneWatermark: laneWatermark{id, m.line.watermark}}
}

// Lanes yields, in order, at least those lanes that have places or a later watermark than the line.
func (m *Machine) Lanes() iter.Seq[LanePlaces] { return slices.Values(m.lanes) }

func (t *tables) findLane(id LineLane) (int, bool) {
	return slices.BinarySearchFunc(t.lanes, id, func(l LanePlaces, id LineLane) int { return l.id.Compare(id) })
}

func (t *tables) ensureLane(id LineLane) *LanePlaces {
	i, ok := t.findLane(id)
	if !ok {
		t.lanes = slices.Insert(t.lanes, i, LanePlaces{laneWatermark: laneWatermark{id, t.line.watermark}})
	}
	return &t.lanes[i]
}

func (t *tables) laneOf(r *paymentRecord) LineLane {
	if !t.line.fair {
		return LineLane{}
	}
	return LineLane{r.partner, r.preferred}
}

// called reports whether a payment's place has been called.
func (t *tables) called(r *paymentRecord) bool {
	i, ok := t.findLane(t.laneOf(r))
	calledInLane := ok && r.place.at() < t.lanes[i].watermark
	return r.place.at() < t.line.watermark || calledInLane
}

func (t *tables) enqueue(r *paymentRecord) {
	t.ensureLane(t.laneOf(r)).places.add(r.place.at())
	t.line.waiting++
}

func (t *tables) callBefore(lane *LanePlaces, to Millis) {
	if to <= lane.watermark {
		return
	}
	lane.watermark = to
	n := lane.places.removeBefore(to)
	t.line.waiting -= n
	t.line.called += uint64(n)
}

// callAllBefore moves the line's watermark, and forgets the empty lanes that it has reached.
func (t *tables) callAllBefore(to Millis) {
	if to <= t.line.watermark {
		return
	}
	t.line.watermark = to
	for i := range t.lanes {
		t.callBefore(&t.lanes[i], to)
	}
	t.lanes = slices.DeleteFunc(t.lanes, func(l LanePlaces) bool { return l.Len() == 0 && l.watermark == to })
}

// lineEnd returns the first watermark that calls all places, and is not before that of any lane.
func (t *tables) lineEnd() Millis {
	end := t.line.watermark
	for _, lane := range t.lanes {
		end = max(end, lane.WatermarkFor(lane.Len()))
	}
	return end
}

// moveLanes calls places in some lanes. The line's watermark, by which visitors without a payment go, follows the oldest
// uncalled place.
func (t *tables) moveLanes(moves []*command.MoveLane) {
	for _, move := range moves {
		// An empty lane stays as it is, because a node that has read a snapshot may not have it.
		if i, ok := t.findLane(LineLane{PartnerID(move.GetPartner()), move.GetPreferred()}); ok && t.lanes[i].Len() > 0 {
			t.callBefore(&t.lanes[i], Millis(move.GetWatermarkMs()))
		}
	}
	if t.line.waiting == 0 {
		t.callAllBefore(t.lineEnd())
		return
	}
	oldest := placeAtMax
	for i := range t.lanes {
		if lane := &t.lanes[i]; lane.watermark < oldest && lane.places.len > 0 {
			oldest = min(oldest, lane.places.nth(0))
		}
	}
	t.callAllBefore(oldest)
}

// setFair changes the mode of an open line. All who still have a place may come in, so they are called and need no new lane.
func (m *Machine) setFair(fair bool) {
	end := m.lineEnd()
	if fair == m.line.fair || end > placeAtMax {
		return
	}
	m.needs(VersionLanes)
	m.callAllBefore(end)
	m.line.fair = fair
}

// laneWatermarks returns those that are later than the line's.
func (t *tables) laneWatermarks() (all []laneWatermark) {
	for _, lane := range t.lanes {
		if lane.watermark > t.line.watermark {
			all = append(all, lane.laneWatermark)
		}
	}
	return all
}

// writeLanes writes the record that marks a line as fair. The lanes of Limits.Partners fill less than half of it.
func (l *Live) writeLanes(w *snapshotWriter) {
	if !l.line.fair {
		return
	}
	var b []byte
	for _, lane := range l.lanes {
		b = appendUints(b, uint64(lane.id.Partner), uint64(bit(lane.id.Preferred)), uint64(lane.watermark))
	}
	w.record(kindLanes, b)
}

func (t *tables) readLanes(p *parser) bool {
	once := !t.line.fair
	t.line.fair = true
	for last := (LineLane{}); len(p.rest) > 0; {
		id := LineLane{PartnerID(p.uint32()), p.flag()}
		watermark := Millis(p.atMost(uint64(placeAtMax)))
		if id.Compare(last) <= 0 || t.partnerIndex[id.Partner] == nil || watermark <= t.line.watermark {
			return false
		}
		t.ensureLane(id).watermark = watermark
		last = id
	}
	return once && t.line.watermark > 0 && t.newest >= VersionLanes
}
