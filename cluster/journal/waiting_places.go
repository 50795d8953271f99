package journal

import (
	"cmp"
	"slices"
)

// placeSet is a sorted multiset of the times of places. It is divided into minutes, so that a place takes two bytes, and a
// change moves only those of its own minute.
type placeSet struct {
	minutes []placeMinute // The minutes that have places, in order.
	len     int
}

type placeMinute struct {
	start   Millis
	offsets []uint16 // The milliseconds from start to each place, in order.
}

// before counts the places before a time.
func (m *placeMinute) before(at Millis) int {
	if at >= m.start+minute {
		return len(m.offsets)
	}
	n, _ := slices.BinarySearch(m.offsets, uint16(max(at-m.start, 0)))
	return n
}

// minuteOf returns the index of the minute of a time, or where to insert it.
func (s *placeSet) minuteOf(at Millis) (int, bool) {
	return slices.BinarySearchFunc(s.minutes, at-at%minute, func(m placeMinute, start Millis) int { return cmp.Compare(m.start, start) })
}

func (s *placeSet) add(at Millis) {
	i, ok := s.minuteOf(at)
	if !ok {
		s.minutes = slices.Insert(s.minutes, i, placeMinute{start: at - at%minute})
	}
	m := &s.minutes[i]
	m.offsets = slices.Insert(m.offsets, m.before(at+1), uint16(at-m.start))
	s.len++
}

// remove removes one place that is in the set.
func (s *placeSet) remove(at Millis) {
	i, _ := s.minuteOf(at)
	first := s.minutes[i].before(at)
	s.cut(i, first, first+1)
}

// removeBefore removes all places before a time, and returns their number.
func (s *placeSet) removeBefore(at Millis) int {
	was := s.len
	for s.len > 0 && s.nth(0) < at {
		s.cut(0, 0, s.minutes[0].before(at))
	}
	return was - s.len
}

// cut removes a range of the places of minute i.
func (s *placeSet) cut(i, from, to int) {
	s.len -= to - from
	switch m := &s.minutes[i]; {
	case to-from == len(m.offsets):
		s.minutes = slices.Delete(s.minutes, i, i+1)
	case from == 0:
		m.offsets = m.offsets[to:]
	default:
		m.offsets = slices.Delete(m.offsets, from, to)
	}
}

// before counts the places before a time.
func (s *placeSet) before(at Millis) (n int) {
	for i := 0; i < len(s.minutes) && s.minutes[i].start < at; i++ {
		n += s.minutes[i].before(at)
	}
	return n
}

// nth returns the time of the place that has n others before it. n must be below len.
func (s *placeSet) nth(n int) Millis {
	i := 0
	for ; n >= len(s.minutes[i].offsets); i++ {
		n -= len(s.minutes[i].offsets)
	}
	return s.minutes[i].start + Millis(s.minutes[i].offsets[n])
}
