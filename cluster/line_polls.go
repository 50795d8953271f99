package cluster

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
)

// presenceTracker is what a node knows of the customers in line.
type presenceTracker struct {
	mu          sync.Mutex
	lanes       map[journal.LineLane]*pollSample
	size        int            // of all samples
	last        journal.Millis // when somebody polled last
	outageSince journal.Millis // the last poll before an outage; 0 if there is none
}

// pollSample has the last polls of a part of a lane's customers. In one sample for all lanes, a short one would look deserted.
type pollSample struct {
	polls  map[journal.PaymentID]poll
	halved uint // how often that part was halved
}

type poll struct {
	place      journal.Millis
	until      journal.Millis // when the customer will have polled again, if still present
	turnedAway bool           // the page polls no more; until is when the payment expires, and its place with it
}

// Looked is LookedIn for a line without lanes.
func (n *Node) Looked(id journal.PaymentID, place journal.Millis, again time.Duration) {
	n.LookedIn(journal.LineLane{}, id, place, again)
}

// LookedIn records a poll: a customer has asked about a place in a lane that was not called yet, and will poll again after
// a time.
func (n *Node) LookedIn(lane journal.LineLane, id journal.PaymentID, place journal.Millis, again time.Duration) {
	now := n.clock.now()
	n.presence.record(lane, id, poll{place: place, until: now + journal.Millis(again.Milliseconds()) + pollSlack}, now)
}

// TurnedAway is TurnedAwayFrom for a line without lanes.
func (n *Node) TurnedAway(id journal.PaymentID, place, expires journal.Millis) {
	n.TurnedAwayFrom(journal.LineLane{}, id, place, expires)
}

// TurnedAwayFrom records that a customer was told to leave, because the wait is too long. place is 0 unless the customer has
// one that was not called yet.
func (n *Node) TurnedAwayFrom(lane journal.LineLane, id journal.PaymentID, place, expires journal.Millis) {
	n.presence.record(lane, id, poll{place: place, until: expires, turnedAway: true}, n.clock.now())
}

func (a *presenceTracker) record(lane journal.LineLane, id journal.PaymentID, l poll, now journal.Millis) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = max(a.last, now)
	if l.place == 0 { // it still shows that customers reach this node
		return
	}
	s := a.sample(lane)
	if !s.includes(id) {
		return
	}
	if _, known := s.polls[id]; !known {
		a.size++
	}
	s.polls[id] = l
	for a.size > presenceMax {
		a.halveLargest()
	}
}

func (a *presenceTracker) sample(lane journal.LineLane) *pollSample {
	if a.lanes == nil {
		a.lanes = make(map[journal.LineLane]*pollSample)
	}
	if a.lanes[lane] == nil {
		a.lanes[lane] = &pollSample{polls: make(map[journal.PaymentID]poll)}
	}
	return a.lanes[lane]
}

func (a *presenceTracker) halveLargest() {
	var largest *pollSample
	for _, s := range a.lanes {
		if largest == nil || len(s.polls) > len(largest.polls) {
			largest = s
		}
	}
	largest.halved++
	kept := make(map[journal.PaymentID]poll, len(largest.polls)/2) // a map never shrinks
	for id, l := range largest.polls {
		if largest.includes(id) {
			kept[id] = l
		}
	}
	a.size -= len(largest.polls) - len(kept)
	largest.polls = kept
}

// includes reports whether a customer belongs to the part that is remembered. The last bits of an id are random.
func (s *pollSample) includes(id journal.PaymentID) bool {
	return binary.BigEndian.Uint64(id[8:])&(1<<s.halved-1) == 0
}

// reportedLanes returns the lanes of which nodes report who is present.
func (l *Line) reportedLanes() (all []journal.LineLane) {
	if l.Lanes == nil {
		return []journal.LineLane{{}}
	}
	for _, lane := range l.Lanes.Longest() {
		all = append(all, lane.ID)
	}
	return all
}

// watermarkOf returns a time before which all places of a lane have been called.
func (l *Line) watermarkOf(lane journal.LineLane) journal.Millis {
	if l.Lanes == nil {
		return l.Watermark
	}
	return max(l.Watermark, l.Lanes.Lane(lane).Watermark)
}

// report returns who is still present in each of the reported lanes, and forgets who is not. During an outage, it returns
// who was present when somebody polled last.
func (a *presenceTracker) report(now journal.Millis, line *Line) (reports []*wire.Attendance) {
	lanes := line.reportedLanes()
	samples := make([]pollSample, len(lanes))
	a.mu.Lock()
	asOf, forgetBefore := now, now-presenceStaleAfter
	missed := a.count(now, line)
	if missed >= outageMissedPolls && now-a.last >= outageSilence {
		a.outageSince, asOf, forgetBefore = a.last, a.last, now-outageMemory
	}
	a.size = 0
	for lane, s := range a.lanes {
		if missed > 0 {
			maps.DeleteFunc(s.polls, func(_ journal.PaymentID, l poll) bool { return l.until < forgetBefore })
		}
		a.size += len(s.polls)
		if len(s.polls) == 0 {
			delete(a.lanes, lane)
		}
	}
	for i, lane := range lanes {
		if s := a.lanes[lane]; s != nil {
			samples[i] = pollSample{maps.Clone(s.polls), s.halved} // pages must not wait while it is sorted
		}
	}
	a.mu.Unlock()

	for i, lane := range lanes {
		reports = append(reports, samples[i].encode(lane, asOf, now))
	}
	return reports
}

func (s *pollSample) encode(lane journal.LineLane, asOf, now journal.Millis) *wire.Attendance {
	places := make([]journal.Millis, 0, len(s.polls))
	var turnedAway, asleep []journal.Millis
	for _, l := range s.polls {
		if l.turnedAway {
			turnedAway = append(turnedAway, l.place)
			continue
		}
		places = append(places, l.place)
		if asOf < now && l.until >= now {
			asleep = append(asleep, l.place)
		}
	}
	present := encodePlaces(places, s.halved)
	return &wire.Attendance{
		Partner: uint32(lane.Partner), Preferred: lane.Preferred, AsOfMs: int64(asOf), People: present.People, PlacesMs: present.PlacesMs,
		TurnedAway: encodePlaces(turnedAway, s.halved), Asleep: encodePlaces(asleep, s.halved),
	}
}

// encodePlaces sorts the places of a sample that was halved so often, and names at most presencePoints of them.
func encodePlaces(places []journal.Millis, halved uint) *wire.Places {
	slices.Sort(places)
	t := &wire.Places{People: uint32(min(len(places)<<halved, peopleMax)), PlacesMs: make([]uint64, min(len(places), presencePoints))}
	before := journal.Millis(0)
	for i := range t.PlacesMs {
		place := places[(i+1)*len(places)/len(t.PlacesMs)-1]
		t.PlacesMs[i] = uint64(place - before)
		before = place
	}
	return t
}

// count forgets the customers who have been called, and those who have missed a poll while others could poll. Whoever
// could not poll gets some time to do it again. It returns how many others have missed their time.
func (a *presenceTracker) count(now journal.Millis, line *Line) (missed int) {
	open := a.outageSince != 0 && a.last > a.outageSince // again
	for lane, s := range a.lanes {
		watermark := line.watermarkOf(lane)
		for id, l := range s.polls {
			switch {
			case l.place < watermark, l.until < a.last && !open, l.turnedAway && l.until < now:
				delete(s.polls, id)
			case l.until < a.last:
				l.until = now + journal.Millis(presenceGrace.Milliseconds())
				s.polls[id] = l
			case l.until < now:
				missed += 1 << s.halved
			}
		}
	}
	if open {
		a.outageSince = 0
	}
	return missed
}

// withPresence adds to a stream's heartbeats who is still present, while there is a line.
func (n *Node) withPresence(beat func() *wire.Message) func() *wire.Message {
	var sentAt time.Time
	return func() *wire.Message {
		m := beat()
		line := n.Line()
		if !line.Closed || time.Since(sentAt) < presenceEvery {
			return m
		}
		sentAt = time.Now()
		if reports := n.presence.report(n.clock.now(), &line); line.Lanes == nil {
			m.GetHeartbeat().Attendance = reports[0]
		} else {
			m.GetHeartbeat().LaneAttendance = reports
		}
		return m
	}
}
