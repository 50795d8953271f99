package cluster

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// Customers leave the waiting room without notice: they close the page, and it stops polling. So each node remembers
// who has polled lately, and reports that to the leader. The leader then calls as many customers as the core can carry
// without counting those who have left, and it knows how long people stay. Customers who were turned away for lack of
// time keep their places in the journal, and are reported apart: they have certainly left, but not for lack of patience.

const (
	// presenceMax is the most customers in line that a node remembers to have polled lately. If more poll, it remembers
	// every second one, every fourth, and so on.
	presenceMax = 16_384
	// presencePoints is the most places that a node names in a presence report.
	presencePoints = 256
	// presenceEvery is how often each node sends the leader a presence report.
	presenceEvery = time.Second
	// pollSlack is how much later than expected a page may poll again.
	pollSlack = journal.Millis(1000)
	// outageMissedPolls is how many customers must have missed a poll, and outageSilence for how long nobody must have
	// polled, until it is more likely that they cannot reach the bank (an outage) than that all have left.
	outageMissedPolls = 16
	outageSilence     = journal.Millis(3000)
	// presenceStaleAfter is for how long customers who do not poll still count as present if nobody else polls at their
	// node either. They may poll at other nodes.
	presenceStaleAfter = journal.Millis(30_000)
	// outageMemory is for how long a node remembers customers during an outage.
	outageMemory = journal.Millis(5 * 60_000)
	// outageShare is the share of the people in line whom an outage must affect for the line to stand still.
	outageShare = 0.9
	// presenceReportLifetime is for how long the last report of a node counts.
	presenceReportLifetime = 3 * time.Second
	// presenceGrace is how long those who last polled at a lost node, or could not poll, count as present, since they
	// need some time to poll again. A new leader that finds the line closed does not know them, and lets everybody
	// count as present.
	presenceGrace = time.Minute
	// skipMax is how many places are called at most for each customer who is still present. If nodes were wrong about
	// who has left, all of these could come at once. Places of those who were turned away do not count.
	skipMax = 100
	// peopleMax is the most customers in line that a node is believed to have seen.
	peopleMax = 1 << 30
)

// presenceTracker is what a node knows of the customers in line.
type presenceTracker struct {
	mu          sync.Mutex
	polls       map[journal.PaymentID]poll
	halved      uint           // how often the remembered part of the customers was halved
	last        journal.Millis // when somebody polled last
	outageSince journal.Millis // the last poll before an outage; 0 if there is none
}

type poll struct {
	place      journal.Millis
	until      journal.Millis // when the customer will have polled again, if still present
	turnedAway bool           // the page polls no more; until is when the payment expires, and its place with it
}

// Looked records a poll: a customer has asked about a place in line that was not called yet, and will poll again after
// a time.
func (n *Node) Looked(id journal.PaymentID, place journal.Millis, again time.Duration) {
	now := n.clock.now()
	n.presence.record(id, poll{place: place, until: now + journal.Millis(again.Milliseconds()) + pollSlack}, now)
}

// TurnedAway records that a customer was told to leave, because the payment would expire too soon after the turn. place is 0
// unless the customer has one that was not called yet.
func (n *Node) TurnedAway(id journal.PaymentID, place, expires journal.Millis) {
	n.presence.record(id, poll{place: place, until: expires, turnedAway: true}, n.clock.now())
}

func (a *presenceTracker) record(id journal.PaymentID, l poll, now journal.Millis) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = max(a.last, now)
	if l.place == 0 || !a.sampled(id) { // it still shows that customers reach this node
		return
	}
	if a.polls == nil {
		a.polls = make(map[journal.PaymentID]poll)
	}
	a.polls[id] = l
	for len(a.polls) > presenceMax {
		a.halved++
		for id := range a.polls {
			if !a.sampled(id) {
				delete(a.polls, id)
			}
		}
	}
}

// sampled reports whether a customer belongs to the part that is remembered. The last bits of an id are random.
func (a *presenceTracker) sampled(id journal.PaymentID) bool {
	return binary.BigEndian.Uint64(id[8:])&(1<<a.halved-1) == 0
}

// report returns who is still present, and forgets all others. Places before the watermark have been called. During an
// outage, it returns who was present when somebody polled last.
func (a *presenceTracker) report(now, watermark journal.Millis) *wire.Attendance {
	a.mu.Lock()
	asOf, forgetBefore := now, now-presenceStaleAfter
	if a.count(now, watermark) >= outageMissedPolls && now-a.last >= outageSilence {
		a.outageSince, asOf, forgetBefore = a.last, a.last, now-outageMemory
	}
	places := make([]journal.Millis, 0, len(a.polls))
	var turnedAway, asleep []journal.Millis
	for id, l := range a.polls {
		switch {
		case l.until < forgetBefore:
			delete(a.polls, id)
		case l.turnedAway:
			turnedAway = append(turnedAway, l.place)
		default:
			places = append(places, l.place)
			if asOf < now && l.until >= now {
				asleep = append(asleep, l.place)
			}
		}
	}
	halved := a.halved
	if len(a.polls) == 0 {
		a.halved = 0
	}
	a.mu.Unlock()

	present := encodePlaces(places, halved)
	return &wire.Attendance{
		AsOfMs: int64(asOf), People: present.People, PlacesMs: present.PlacesMs,
		TurnedAway: encodePlaces(turnedAway, halved), Asleep: encodePlaces(asleep, halved),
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
func (a *presenceTracker) count(now, watermark journal.Millis) (missed int) {
	open := a.outageSince != 0 && a.last > a.outageSince // again
	for id, l := range a.polls {
		switch {
		case l.place < watermark, l.until < a.last && !open, l.turnedAway && l.until < now:
			delete(a.polls, id)
		case l.until < a.last:
			l.until = now + journal.Millis(presenceGrace.Milliseconds())
			a.polls[id] = l
		case l.until < now:
			missed++
		}
	}
	if open {
		a.outageSince = 0
	}
	return missed << a.halved
}

// withPresence adds to a stream's heartbeats who is still present, while there is a line.
func (n *Node) withPresence(beat func() *wire.Message) func() *wire.Message {
	var sentAt time.Time
	return func() *wire.Message {
		m := beat()
		if line := n.Line(); line.Closed && time.Since(sentAt) >= presenceEvery {
			sentAt = time.Now()
			m.GetHeartbeat().Attendance = n.presence.report(n.clock.now(), line.Watermark)
		}
		return m
	}
}

// presence is where the customers stand who are still present, as reported by one node or by several.
type presence struct {
	asOf   journal.Millis // later places are not included
	points []point        // in the order of their places
	// See wire.Attendance. Only a node's own report has asleep.
	turnedAway, asleep *presence
}

// point says how many people stand between the place of the point before it and its own. The first point has none.
type point struct {
	place  journal.Millis
	people float64
}

func decodePresence(w *wire.Attendance) (*presence, error) {
	t, err := decodePlaces(&wire.Places{People: w.GetPeople(), PlacesMs: w.GetPlacesMs()}, journal.Millis(w.GetAsOfMs()))
	if err == nil {
		t.turnedAway, err = decodePlaces(w.GetTurnedAway(), placeMax)
	}
	if err == nil {
		t.asleep, err = decodePlaces(w.GetAsleep(), placeMax)
	}
	return t, err
}

func decodePlaces(w *wire.Places, asOf journal.Millis) (*presence, error) {
	t := &presence{asOf: asOf}
	named := w.GetPlacesMs()
	if len(named) > presencePoints || w.GetPeople() > peopleMax || t.asOf < 0 || t.asOf > placeMax {
		return nil, fmt.Errorf("%w: an impossible number of people in line: %d, at %d places", stream.ErrFrame, w.GetPeople(), len(named))
	}
	place, each := uint64(0), float64(w.GetPeople())/float64(len(named))
	for i, after := range named {
		if place += after; after > placeMax || place > placeMax {
			return nil, fmt.Errorf("%w: somebody stands in line at the impossible time %d", stream.ErrFrame, place)
		}
		at := journal.Millis(place)
		switch {
		case each <= 1: // somebody's own place
			t.add(at-1, 0)
		case i == 0:
			t.add(0, 0)
		}
		t.add(at, each)
	}
	return t, nil
}

// add adds people who stand between the last point and a place that is not before it.
func (t *presence) add(at journal.Millis, people float64) {
	if n := len(t.points); n > 0 && at <= t.points[n-1].place {
		t.points[n-1].people += people
		return
	}
	t.points = append(t.points, point{at, people})
}

// placeMax bounds the times of places. It is in the year 2527.
const placeMax = 1<<44 - 1

// mergePresence merges the reports of several nodes. Places later than the oldest report are known to only some nodes,
// so they are left out. All people stand behind the watermark.
func mergePresence(watermark journal.Millis, all []*presence) *presence {
	sum := &presence{asOf: placeMax}
	var bends []point // from each place on, so many more people stand at every millisecond
	for _, t := range all {
		sum.asOf = min(sum.asOf, t.asOf)
		for i, p := range t.points {
			if i > 0 {
				last := t.points[i-1].place
				if last == 0 { // no report says where these people begin
					last = min(watermark, p.place-1)
				}
				dense := p.people / float64(p.place-last)
				bends = append(bends, point{last, dense}, point{p.place, -dense})
			}
		}
	}
	slices.SortFunc(bends, func(a, b point) int { return int(a.place - b.place) })
	last, dense := journal.Millis(-1), 0.0
	for _, b := range bends {
		if at := min(b.place, sum.asOf-1); at > last {
			sum.add(at, max(dense, 0)*float64(at-last))
			last = at
		}
		dense += b.people
	}
	return sum
}

// before returns how many people stand before a place.
func (t *presence) before(at journal.Millis) (people float64) {
	last := journal.Millis(0)
	for _, p := range t.points {
		if at <= p.place {
			return people + p.people*float64(max(at-1-last, 0))/float64(max(p.place-last, 1))
		}
		people += p.people
		last = p.place
	}
	return people
}

// place returns the first place before which at least a number of people stand, or false if there are fewer.
func (t *presence) place(people float64) (at journal.Millis, ok bool) {
	last := journal.Millis(0)
	for _, p := range t.points {
		if people <= p.people && p.people > 0 {
			return last + journal.Millis(math.Ceil(people/p.people*float64(p.place-last))) + 1, true
		}
		people -= p.people
		last = p.place
	}
	return 0, false
}

// people returns how many people with uncalled places stand before a place. Everybody who came after the count is
// present.
func (t *presence) people(m *journal.Machine, at journal.Millis) float64 {
	return t.before(min(at, t.asOf)) + float64(max(m.Ahead(at)-m.Ahead(t.asOf), 0))
}

// turnedAwayBetween returns how many places from one time to before another are those of customers who were turned away.
func (t *presence) turnedAwayBetween(from, to journal.Millis) float64 {
	return max(t.turnedAway.before(to)-t.turnedAway.before(from), 0)
}

// call returns the watermark that calls a number of people who are still present, and how many places it calls whose
// customers have left. If t is nil, everybody counts as present.
func (t *presence) call(m *journal.Machine, people int) (to journal.Millis, gone float64) {
	if t == nil {
		return m.WatermarkFor(people), 0
	}
	watermark := m.Line().Watermark
	before := t.people(m, watermark)
	until := before + float64(people)
	to, ok := t.place(until)
	if !ok {
		to = m.WatermarkFor(m.Ahead(t.asOf) + int(math.Ceil(until-t.before(t.asOf))))
	}
	to = max(min(to, m.WatermarkFor(skipMax*people+int(t.turnedAwayBetween(watermark, to)))), watermark)
	called := float64(m.Ahead(to))
	// More people than asked for are called if several share a millisecond.
	return to, called - max(t.people(m, to)-before, (called-t.turnedAwayBetween(watermark, to))/skipMax)
}

// inOutage reports whether nearly all customers in line cannot reach the bank. Pages that sleep at a silent node tell nothing:
// the balancer may send them to another when they wake.
func inOutage(now journal.Millis, reports []*presence) bool {
	people, unseen := 0.0, 0.0
	for _, t := range reports {
		n := t.before(placeMax) - t.asleep.before(placeMax)
		if people += n; now-t.asOf >= outageSilence {
			unseen += n
		}
	}
	return people > 0 && unseen >= outageShare*people
}

// mergeReports returns who counts as present, by the reports of all nodes and the last ones of those that were lost.
func mergeReports(now, watermark journal.Millis, reports, lost []*presence) *presence {
	var present, turnedAway []*presence
	for _, t := range reports {
		turnedAway = append(turnedAway, t.turnedAway)
		if now-t.asOf >= presenceStaleAfter {
			t = &presence{asOf: now, points: t.asleep.points}
		}
		present = append(present, t)
	}
	for _, t := range lost { // these customers will soon poll at other nodes
		if t != nil && now-t.asOf < journal.Millis(presenceGrace.Milliseconds()) {
			present, turnedAway = append(present, &presence{asOf: now, points: t.points}), append(turnedAway, t.turnedAway)
		}
	}
	sum := mergePresence(watermark, present)
	sum.turnedAway = mergePresence(watermark, turnedAway)
	return sum
}

// countPresence finds out who is still present of the people in line, and tells the waiting room.
func (l *leader) countPresence(watermark journal.Millis) {
	lc, now := &l.line, l.n.clock.now()
	lc.outage = false
	own, err := decodePresence(l.n.presence.report(now, watermark))
	if err != nil { // a time beyond the year 2500
		return
	}
	reports, lost := []*presence{own}, slices.Clone(lc.lost)
	for _, fs := range l.sessions {
		switch {
		case fs.link == nil:
			lost = append(lost, fs.presence)
		case fs.presence != nil && l.now-fs.presenceAt < presenceReportLifetime:
			reports = append(reports, fs.presence)
		default:
			lc.presence = nil
			lc.room.Stand(nil)
			return
		}
	}
	if lc.outage = inOutage(now, reports); lc.outage {
		return
	}
	var groups [gate.GroupsMax]gate.Group
	n := 0
	l.n.log.View(func(m *journal.Machine) {
		line := m.Line()
		lc.presence = mergeReports(now, line.Watermark, reports, lost)
		n = min(line.Waiting, len(groups))
		from, before, places := line.Watermark, lc.presence.before(line.Watermark), 0
		for i := range groups[:n] {
			until := (i + 1) * line.Waiting / n
			to := m.WatermarkFor(until)
			people := lc.presence.people(m, to)
			groups[i] = gate.Group{
				Age: time.Duration(now-(from+to)/2) * time.Millisecond, Places: until - places, There: people - before,
				TurnedAway: lc.presence.turnedAwayBetween(from, to),
			}
			from, before, places = to, people, until
		}
	})
	lc.room.Stand(groups[:n])
}
