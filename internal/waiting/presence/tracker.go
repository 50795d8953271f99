package presence

import (
	"encoding/binary"
	"maps"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting"
)

// Grace is how long those who last polled at a lost node, or could not poll, count as present, since they need some time to
// poll again.
const Grace = time.Minute

const (
	// pollsMax is the most customers in line that a node remembers to have polled lately. If more poll, it remembers
	// every second one of the lane that has the most, then every fourth, and so on.
	pollsMax = 16_384
	// pollSlack is how much later than expected a page may poll again.
	pollSlack = journal.Millis(1000)
	// outageMissedPolls is how many customers must have missed a poll, and outageSilence for how long nobody must have
	// polled, until it is more likely that they cannot reach the bank (an outage) than that all have left.
	outageMissedPolls = 16
	outageSilence     = journal.Millis(3000)
	// outageMemory is for how long a node remembers customers during an outage.
	outageMemory = journal.Millis(5 * 60_000)
	// staleAfter is for how long customers who do not poll still count as present if nobody else polls at their
	// node either. They may poll at other nodes.
	staleAfter = journal.Millis(30_000)
)

// Tracker is what a node knows of the customers in line. The zero value is ready for use.
type Tracker struct {
	mu          sync.Mutex // It guards all other fields.
	lanes       map[journal.LineLane]*pollSample
	size        int            // The number of polls in all samples.
	lastPoll    journal.Millis // When anybody polled last.
	outageSince journal.Millis // The last poll before an outage; 0 if there is no outage.
}

// pollSample has the last polls of a part of a lane's customers. In one sample for all lanes, a short one would look deserted.
type pollSample struct {
	polls    map[journal.PaymentID]poll
	halvings uint // The sample has one in 2^halvings customers.
}

type poll struct {
	place      journal.Millis
	deadline   journal.Millis // A customer who is still present will have polled again by this time.
	turnedAway bool           // The page polls no more, and deadline is when the payment expires, and its place with it.
}

// Polled records that a customer has asked about a place that was not called yet, and will poll again after a time.
func (t *Tracker) Polled(now journal.Millis, lane journal.LineLane, id journal.PaymentID, place journal.Millis, again time.Duration) {
	t.record(lane, id, poll{place: place, deadline: now + journal.Millis(again.Milliseconds()) + pollSlack}, now)
}

// TurnedAway records that a customer was told to leave. place is 0 unless the customer has one that was not called yet.
func (t *Tracker) TurnedAway(now journal.Millis, lane journal.LineLane, id journal.PaymentID, place, expires journal.Millis) {
	t.record(lane, id, poll{place: place, deadline: expires, turnedAway: true}, now)
}

func (t *Tracker) record(lane journal.LineLane, id journal.PaymentID, p poll, now journal.Millis) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastPoll = max(t.lastPoll, now)
	if p.place == 0 { // It still shows that customers reach this node.
		return
	}
	s := t.sample(lane)
	if !s.includes(id) {
		return
	}
	if _, known := s.polls[id]; !known {
		t.size++
	}
	s.polls[id] = p
	for t.size > pollsMax {
		t.halveLargest()
	}
}

func (t *Tracker) sample(lane journal.LineLane) *pollSample {
	if t.lanes == nil {
		t.lanes = make(map[journal.LineLane]*pollSample)
	}
	if t.lanes[lane] == nil {
		t.lanes[lane] = &pollSample{polls: make(map[journal.PaymentID]poll)}
	}
	return t.lanes[lane]
}

func (t *Tracker) halveLargest() {
	var largest *pollSample
	for _, s := range t.lanes {
		if largest == nil || len(s.polls) > len(largest.polls) {
			largest = s
		}
	}
	largest.halvings++
	kept := make(map[journal.PaymentID]poll, len(largest.polls)/2) // A map never shrinks.
	for id, p := range largest.polls {
		if largest.includes(id) {
			kept[id] = p
		}
	}
	t.size -= len(largest.polls) - len(kept)
	largest.polls = kept
}

// includes reports whether a customer belongs to the part that is remembered. The last bits of an id are random.
func (s *pollSample) includes(id journal.PaymentID) bool {
	return binary.BigEndian.Uint64(id[8:])&(1<<s.halvings-1) == 0
}

// Report returns who is still present in each of the longest lanes, and forgets who is not. During an outage, it returns
// who was present when somebody polled last. watermark is that of the line. If lanes is nil, the line has only the zero lane.
func (t *Tracker) Report(now, watermark journal.Millis, lanes *waiting.Lanes) (reports []*wire.Attendance) {
	reported := reportedLanes(lanes)
	samples := make([]pollSample, len(reported))
	t.mu.Lock()
	asOf := now
	forgetBefore := now - staleAfter
	missed := t.forgetGone(now, watermark, lanes)
	if missed >= outageMissedPolls && now-t.lastPoll >= outageSilence {
		t.outageSince = t.lastPoll
		asOf = t.lastPoll
		forgetBefore = now - outageMemory
	}
	t.size = 0
	for lane, s := range t.lanes {
		if missed > 0 {
			maps.DeleteFunc(s.polls, func(_ journal.PaymentID, p poll) bool { return p.deadline < forgetBefore })
		}
		t.size += len(s.polls)
		if len(s.polls) == 0 {
			delete(t.lanes, lane)
		}
	}
	for i, lane := range reported {
		if s := t.lanes[lane]; s != nil {
			samples[i] = pollSample{maps.Clone(s.polls), s.halvings} // Pages must not wait while it is sorted.
		}
	}
	t.mu.Unlock()

	for i, lane := range reported {
		reports = append(reports, samples[i].encode(lane, asOf, now))
	}
	return reports
}

func reportedLanes(lanes *waiting.Lanes) (all []journal.LineLane) {
	if lanes == nil {
		return []journal.LineLane{{}}
	}
	for _, lane := range lanes.Longest() {
		all = append(all, lane.ID)
	}
	return all
}

// forgetGone forgets the customers who have been called, and those who have missed a poll while others could poll. Whoever
// could not poll gets some time to do it again. It returns how many others have missed their time.
func (t *Tracker) forgetGone(now, watermark journal.Millis, lanes *waiting.Lanes) (missed int) {
	outageEnded := t.outageSince != 0 && t.lastPoll > t.outageSince
	for lane, s := range t.lanes {
		calledBefore := watermark
		if lanes != nil {
			calledBefore = max(watermark, lanes.Lane(lane).Watermark)
		}
		for id, p := range s.polls {
			overdue := p.deadline < t.lastPoll
			left := overdue && !outageEnded
			expired := p.turnedAway && p.deadline < now
			switch {
			case p.place < calledBefore || left || expired:
				delete(s.polls, id)
			case overdue:
				p.deadline = now + journal.Millis(Grace.Milliseconds())
				s.polls[id] = p
			case p.deadline < now:
				missed += 1 << s.halvings
			}
		}
	}
	if outageEnded {
		t.outageSince = 0
	}
	return missed
}
