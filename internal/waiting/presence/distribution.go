package presence

import (
	"math"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/waiting/pacing"
)

// skipMax is how many places are called at most for each customer who is still present. If nodes were wrong about
// who has left, all of these could come at once. Places of those who were turned away do not count.
const skipMax = 100

// Distribution is where the customers of a lane stand who are still present, as reported by one node or by several.
type Distribution struct {
	asOf       journal.Millis // The time of the count. Later places are not included.
	points     []point        // The points, in the order of their places.
	turnedAway *Distribution  // Customers who were told to leave. They are not among the points.
	// During an outage, asleep has those of the points' customers whose next poll is not due yet. It is nil after Merge.
	asleep *Distribution
}

// point says how many people stand between the place of the point before it and its own. The first point has none.
type point struct {
	place  journal.Millis
	people float64
}

// ByLane has the distributions of some lanes. In all others, everybody counts as present.
type ByLane map[journal.LineLane]*Distribution

// add adds people who stand between the last point and a place that is not before it.
func (d *Distribution) add(at journal.Millis, people float64) {
	if n := len(d.points); n > 0 && at <= d.points[n-1].place {
		d.points[n-1].people += people
		return
	}
	d.points = append(d.points, point{at, people})
}

// before returns how many of the counted people stand before a place.
func (d *Distribution) before(at journal.Millis) (people float64) {
	var last journal.Millis
	for _, p := range d.points {
		if at <= p.place {
			return people + p.people*float64(max(at-1-last, 0))/float64(max(p.place-last, 1))
		}
		people += p.people
		last = p.place
	}
	return people
}

// placeAfter returns the first place before which at least a number of people stand, or false if there are fewer.
func (d *Distribution) placeAfter(people float64) (at journal.Millis, ok bool) {
	var last journal.Millis
	for _, p := range d.points {
		if people <= p.people && p.people > 0 {
			return last + journal.Millis(math.Ceil(people/p.people*float64(p.place-last))) + 1, true
		}
		people -= p.people
		last = p.place
	}
	return 0, false
}

// presentBefore is like before, but adds everybody who came after the count.
func (d *Distribution) presentBefore(lane journal.LanePlaces, at journal.Millis) float64 {
	return d.before(min(at, d.asOf)) + float64(max(lane.Ahead(at)-lane.Ahead(d.asOf), 0))
}

// turnedAwayBetween returns how many places from one time to before another are those of customers who were turned away.
func (d *Distribution) turnedAwayBetween(from, to journal.Millis) float64 {
	return max(d.turnedAway.before(to)-d.turnedAway.before(from), 0)
}

// Present returns how many customers with uncalled places are still present.
func (d *Distribution) Present(lane journal.LanePlaces) float64 {
	return d.presentBefore(lane, placeMax) - d.presentBefore(lane, lane.Watermark())
}

// Call returns the watermark that calls a number of people who are still present, and how many places it calls whose
// customers have left. from is where the last call has ended. If d is nil, everybody counts as present.
func (d *Distribution) Call(lane journal.LanePlaces, from journal.Millis, people int) (to journal.Millis, gone float64) {
	if d == nil {
		return lane.WatermarkFor(people), 0
	}
	watermark := lane.Watermark()
	before := d.presentBefore(lane, from)
	until := before + float64(people)
	to, ok := d.placeAfter(until)
	if !ok {
		to = lane.WatermarkFor(lane.Ahead(d.asOf) + int(math.Ceil(until-d.before(d.asOf))))
	}
	furthest := lane.WatermarkFor(skipMax*people + int(d.turnedAwayBetween(watermark, to)))
	to = max(min(to, furthest), watermark)
	called := float64(lane.Ahead(to))
	// More people than asked for are called if several share a millisecond.
	present := max(d.presentBefore(lane, to)-before, (called-d.turnedAwayBetween(watermark, to))/skipMax)
	return to, called - present
}

// Groups divides a lane's places into equal groups, the oldest first.
func (d *Distribution) Groups(lane journal.LanePlaces, now journal.Millis) []pacing.Group {
	groups := make([]pacing.Group, min(lane.Len(), pacing.GroupsMax))
	from := lane.Watermark()
	presentAhead := d.before(from)
	placesAhead := 0
	for i := range groups {
		places := (i + 1) * lane.Len() / len(groups)
		to := lane.WatermarkFor(places)
		present := d.presentBefore(lane, to)
		groups[i] = pacing.Group{
			Age: time.Duration(now-(from+to)/2) * time.Millisecond, Places: places - placesAhead, There: present - presentAhead,
			TurnedAway: d.turnedAwayBetween(from, to),
		}
		from = to
		presentAhead = present
		placesAhead = places
	}
	return groups
}
