package sim

import (
	"time"

	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

// The crowds of a rush: the customers of the sale, and perhaps others beside them.
const (
	saleCrowd = iota
	otherCrowd
	crowds
)

var saleLane = waiting.LaneID{Partner: 1}

// crowd describes the customers who come beside the sale.
type crowd struct {
	lane        waiting.LaneID // after saleLane; zero if the line is not fair
	weight      float64        // of its partner; 0 means 1
	from, until time.Duration
	size        float64       // arrivals for each of the sale's
	lifetime    time.Duration // of its payments; 0: as the sale's
	bookBy      time.Duration // see rush
}

// crowdCounts tells how a crowd has fared in the line.
type crowdCounts struct {
	noPlace, noTurn int
	waits           []time.Duration // of those who came in since rush.from

	accepted, booked, unpaid int             // payments of the backlog
	quit                     int             // customers who were let in, and chose not to confirm
	stays                    []time.Duration // from the arrival to the acceptance or the receipt
}

// beside returns a rush with another crowd.
func (s Scenario) beside(other crowd) Scenario {
	s.rush = new(*s.rush)
	s.rush.other = other
	s.Surges = []Surge{{From: other.from, Until: other.until, Factor: 1 + other.size}}
	return s
}

// drawCrowd returns the crowd of a customer who arrives now.
func (r *run) drawCrowd(customer uint64) uint8 {
	x := r.s.rush
	if x == nil || r.now < x.other.from || r.now >= x.other.until {
		return saleCrowd
	}
	r.rng.reseed(r.seed, customer, 1<<17)
	if r.rng.uniform()*(1+x.other.size) < 1 {
		return saleCrowd
	}
	return otherCrowd
}

// newLine returns the empty line of a rush, which may be nil.
func newLine(x *rush) *line {
	l := &line{lanes: []lane{{id: saleLane}}}
	if x != nil && x.other.lane.Partner != 0 {
		l.lanes = append(l.lanes, lane{id: x.other.lane})
		l.scheduler.SetWeights(map[uint32]float64{uint32(x.other.lane.Partner): x.other.weight})
	}
	return l
}

func (l *line) laneOf(c *customer) *lane { return &l.lanes[min(int(c.crowd), len(l.lanes)-1)] }

func (l *lane) backlog() waiting.Backlog { return waiting.Backlog{ID: l.id, Places: l.length()} }

func (l *line) forecastLanes(now time.Duration) {
	lanes := make([]waiting.Lane, crowds)
	var groups [crowds][]pacing.Group
	for i := range lanes {
		lanes[i].Backlog = l.lanes[i].backlog()
		groups[i] = l.lanes[i].groups(now)
		for _, g := range groups[i] {
			lanes[i].People += int(g.There)
		}
	}
	l.forecast = l.scheduler.Forecast(lanes, l.pace.PerSecond, l.forecast, lineCounts)
	for i := range lanes {
		lanes[i].SetTurns(&l.pace, groups[i])
	}
}

// callLanes tells each lane its pace, and divides the turns that are due.
func (r *run) callLanes() {
	l := r.line
	var backlogs [crowds]waiting.Backlog
	for i := range l.lanes {
		l.lanes[i].outlook = l.forecast.Active[i].Outlook(&l.pace)
		backlogs[i] = l.lanes[i].backlog()
	}
	l.scheduler.Call(l.room.Due(), backlogs[:], func(id waiting.LaneID, turns int) float64 {
		from := &l.lanes[otherCrowd]
		if id == saleLane {
			from = &l.lanes[saleCrowd]
		}
		return float64(r.callFrom(from, turns))
	})
}
