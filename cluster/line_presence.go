package cluster

import (
	"fmt"
	"math"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

// Customers leave the waiting room without notice: they close the page, and it stops polling. So each node remembers
// who has polled lately, and reports that to the leader. The leader then calls as many customers as the core can carry
// without counting those who have left, and it knows how long people stay. Customers who were turned away for lack of
// time keep their places in the journal, and are reported apart: they have certainly left, but not for lack of patience.

const (
	// presenceMax is the most customers in line that a node remembers to have polled lately. If more poll, it remembers
	// every second one of the lane that has the most, then every fourth, and so on.
	presenceMax = 16_384
	// presencePoints is the most places that a node names for a lane in a presence report.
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

// lanePresence has the presence in some lanes. In all others, everybody counts as present.
type lanePresence map[journal.LineLane]*presence

func decodeLanePresence(reports []*wire.Attendance) (all lanePresence, err error) {
	if len(reports) > waiting.LongestMax {
		return nil, fmt.Errorf("%w: a report of %d lanes; %d are possible", stream.ErrFrame, len(reports), waiting.LongestMax)
	}
	all = make(lanePresence, len(reports))
	for _, w := range reports {
		if all[decodeLaneID(w)], err = decodePresence(w); err != nil {
			return nil, err
		}
	}
	return all, nil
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
func (t *presence) people(lane journal.LanePlaces, at journal.Millis) float64 {
	return t.before(min(at, t.asOf)) + float64(max(lane.Ahead(at)-lane.Ahead(t.asOf), 0))
}

// turnedAwayBetween returns how many places from one time to before another are those of customers who were turned away.
func (t *presence) turnedAwayBetween(from, to journal.Millis) float64 {
	return max(t.turnedAway.before(to)-t.turnedAway.before(from), 0)
}

// call returns the watermark that calls a number of people who are still present, and how many places it calls whose
// customers have left. from is where the last call has ended. If t is nil, everybody counts as present.
func (t *presence) call(lane journal.LanePlaces, from journal.Millis, people int) (to journal.Millis, gone float64) {
	if t == nil {
		return lane.WatermarkFor(people), 0
	}
	watermark := lane.Watermark()
	before := t.people(lane, from)
	until := before + float64(people)
	to, ok := t.place(until)
	if !ok {
		to = lane.WatermarkFor(lane.Ahead(t.asOf) + int(math.Ceil(until-t.before(t.asOf))))
	}
	to = max(min(to, lane.WatermarkFor(skipMax*people+int(t.turnedAwayBetween(watermark, to)))), watermark)
	called := float64(lane.Ahead(to))
	// More people than asked for are called if several share a millisecond.
	return to, called - max(t.people(lane, to)-before, (called-t.turnedAwayBetween(watermark, to))/skipMax)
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
	line := Line{Watermark: watermark, Lanes: lc.lanes.forecast}
	own, err := decodeLanePresence(l.n.presence.report(now, &line))
	if err != nil { // a time beyond the year 2500
		return
	}
	nodes, lost := []lanePresence{own}, slices.Clone(lc.lost)
	for _, fs := range l.sessions {
		switch {
		case fs.link == nil:
			lost = append(lost, fs.presence)
		case l.now-fs.presenceAt < presenceReportLifetime:
			nodes = append(nodes, fs.presence)
		default:
			nodes = append(nodes, nil)
		}
	}
	complete := make(map[journal.LineLane][]*presence) // the lanes that all nodes have reported
	var all []*presence
	for id := range own {
		if reports := reportsOf(id, nodes); !slices.Contains(reports, nil) {
			complete[id] = reports
			all = append(all, reports...)
		}
	}
	if lc.outage = inOutage(now, all); lc.outage {
		return
	}
	lc.presence = make(lanePresence, len(complete))
	lc.groups = make(map[journal.LineLane][]pacing.Group, len(complete))
	l.n.log.View(func(m *journal.Machine) {
		for id, reports := range complete {
			lane := m.LanePlaces(id)
			front := max(lane.Watermark(), lane.WatermarkFor(1)-2) // a quiet lane's watermark may lie long before its first place
			lc.presence[id] = mergeReports(now, front, reports, reportsOf(id, lost))
			lc.groups[id] = lc.presence[id].groups(lane, now)
		}
	})
	if line.Lanes == nil { // otherwise forecastLanes adds them up
		lc.room.Stand(lc.groups[journal.LineLane{}])
	}
}

// reportsOf returns each node's report of a lane, or nil for a node that has none.
func reportsOf(id journal.LineLane, nodes []lanePresence) (reports []*presence) {
	for _, node := range nodes {
		reports = append(reports, node[id])
	}
	return reports
}

// groups divides a lane's places into equal groups, the oldest first.
func (t *presence) groups(lane journal.LanePlaces, now journal.Millis) []pacing.Group {
	groups := make([]pacing.Group, min(lane.Len(), pacing.GroupsMax))
	from, before, places := lane.Watermark(), t.before(lane.Watermark()), 0
	for i := range groups {
		until := (i + 1) * lane.Len() / len(groups)
		to := lane.WatermarkFor(until)
		people := t.people(lane, to)
		groups[i] = pacing.Group{
			Age: time.Duration(now-(from+to)/2) * time.Millisecond, Places: until - places, There: people - before,
			TurnedAway: t.turnedAwayBetween(from, to),
		}
		from, before, places = to, people, until
	}
	return groups
}
