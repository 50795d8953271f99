package presence

import (
	"slices"

	"netbank/cluster/journal"
)

// outageShare is the share of the people in line whom an outage must affect for the line to stand still.
const outageShare = 0.9

// InOutage reports whether nearly all customers in line cannot reach the bank. Pages that sleep at a silent node tell nothing:
// the balancer may send them to another when they wake.
func InOutage(now journal.Millis, reports []*Distribution) bool {
	var people, unseen float64
	for _, d := range reports {
		awake := d.before(placeMax) - d.asleep.before(placeMax)
		people += awake
		if now-d.asOf >= outageSilence {
			unseen += awake
		}
	}
	return people > 0 && unseen >= outageShare*people
}

// Merge returns who counts as present in a lane, by the reports of all nodes and the last ones of those that were lost.
// Those in lost may be nil. All people stand behind the watermark.
func Merge(now, watermark journal.Millis, reports, lost []*Distribution) *Distribution {
	var present, turnedAway []*Distribution
	for _, d := range reports {
		turnedAway = append(turnedAway, d.turnedAway)
		if now-d.asOf >= staleAfter {
			d = &Distribution{asOf: now, points: d.asleep.points}
		}
		present = append(present, d)
	}
	for _, d := range lost { // These customers will soon poll at other nodes.
		if d != nil && now-d.asOf < journal.Millis(Grace.Milliseconds()) {
			present = append(present, &Distribution{asOf: now, points: d.points})
			turnedAway = append(turnedAway, d.turnedAway)
		}
	}
	merged := sum(watermark, present)
	merged.turnedAway = sum(watermark, turnedAway)
	return merged
}

// densityChange says that from a place on, so many more people stand at every millisecond.
type densityChange struct {
	place journal.Millis
	delta float64
}

// sum adds up the points of several nodes. Places later than the oldest report are known to only some nodes, so they are
// left out.
func sum(watermark journal.Millis, all []*Distribution) *Distribution {
	total := &Distribution{asOf: placeMax}
	var changes []densityChange
	for _, d := range all {
		total.asOf = min(total.asOf, d.asOf)
		for i := 1; i < len(d.points); i++ {
			p := d.points[i]
			from := d.points[i-1].place
			if from == 0 { // No report says where these people begin.
				from = min(watermark, p.place-1)
			}
			density := p.people / float64(p.place-from)
			changes = append(changes, densityChange{from, density}, densityChange{p.place, -density})
		}
	}
	slices.SortFunc(changes, func(a, b densityChange) int { return int(a.place - b.place) })
	last := journal.Millis(-1)
	density := 0.0
	for _, c := range changes {
		if at := min(c.place, total.asOf-1); at > last {
			total.add(at, max(density, 0)*float64(at-last))
			last = at
		}
		density += c.delta
	}
	return total
}
