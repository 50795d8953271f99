package presence

import (
	"fmt"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting"
)

// Limits of a report.
const (
	pointsMax = 256       // The most places that a node names for a lane.
	peopleMax = 1 << 30   // The most customers in line that a node is believed to have seen.
	placeMax  = 1<<44 - 1 // The latest time of a place. It is in the year 2527.
)

func (s *pollSample) encode(lane journal.LineLane, asOf, now journal.Millis) *wire.Attendance {
	places := make([]journal.Millis, 0, len(s.polls))
	var turnedAway, asleep []journal.Millis
	for _, p := range s.polls {
		if p.turnedAway {
			turnedAway = append(turnedAway, p.place)
			continue
		}
		places = append(places, p.place)
		if asOf < now && p.deadline >= now {
			asleep = append(asleep, p.place)
		}
	}
	present := encodePlaces(places, s.halvings)
	return &wire.Attendance{
		Partner: uint32(lane.Partner), Preferred: lane.Preferred, AsOfMs: int64(asOf), People: present.People, PlacesMs: present.PlacesMs,
		TurnedAway: encodePlaces(turnedAway, s.halvings), Asleep: encodePlaces(asleep, s.halvings),
	}
}

// encodePlaces sorts the places of a sample that was halved so often, and names at most pointsMax of them.
func encodePlaces(places []journal.Millis, halvings uint) *wire.Places {
	slices.Sort(places)
	w := &wire.Places{People: uint32(min(len(places)<<halvings, peopleMax)), PlacesMs: make([]uint64, min(len(places), pointsMax))}
	var previous journal.Millis
	for i := range w.PlacesMs {
		place := places[(i+1)*len(places)/len(w.PlacesMs)-1]
		w.PlacesMs[i] = uint64(place - previous)
		previous = place
	}
	return w
}

// Decode reads what a node's Tracker has reported. It fails if a value is impossible.
func Decode(reports []*wire.Attendance) (ByLane, error) {
	if len(reports) > waiting.LongestMax {
		return nil, fmt.Errorf("a report of %d lanes; %d are possible", len(reports), waiting.LongestMax)
	}
	all := make(ByLane, len(reports))
	for _, w := range reports {
		d, err := decodeLane(w)
		if err != nil {
			return nil, err
		}
		all[journal.LineLane{Partner: journal.PartnerID(w.GetPartner()), Preferred: w.GetPreferred()}] = d
	}
	return all, nil
}

func decodeLane(w *wire.Attendance) (*Distribution, error) {
	d, err := decodePlaces(&wire.Places{People: w.GetPeople(), PlacesMs: w.GetPlacesMs()}, journal.Millis(w.GetAsOfMs()))
	if err == nil {
		d.turnedAway, err = decodePlaces(w.GetTurnedAway(), placeMax)
	}
	if err == nil {
		d.asleep, err = decodePlaces(w.GetAsleep(), placeMax)
	}
	return d, err
}

func decodePlaces(w *wire.Places, asOf journal.Millis) (*Distribution, error) {
	deltas := w.GetPlacesMs()
	if len(deltas) > pointsMax || w.GetPeople() > peopleMax || asOf < 0 || asOf > placeMax {
		return nil, fmt.Errorf("an impossible number of people in line: %d, at %d places", w.GetPeople(), len(deltas))
	}
	d := &Distribution{asOf: asOf}
	peoplePerPoint := float64(w.GetPeople()) / float64(len(deltas))
	var place uint64
	for i, delta := range deltas {
		place += delta
		if delta > placeMax || place > placeMax {
			return nil, fmt.Errorf("somebody stands in line at the impossible time %d", place)
		}
		at := journal.Millis(place)
		switch {
		case peoplePerPoint <= 1: // The point is somebody's own place.
			d.add(at-1, 0)
		case i == 0:
			d.add(0, 0)
		}
		d.add(at, peoplePerPoint)
	}
	return d, nil
}
