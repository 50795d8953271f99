package waiting

import (
	"cmp"
	"container/heap"

	"netbank/cluster/journal"
)

// LaneID names a lane.
type LaneID = journal.LineLane

// Backlog is the number of uncalled places in a lane.
type Backlog struct {
	ID     LaneID
	Places int
}

// Scheduler decides which lanes get the turns that the room hands out. The next turn goes to the waiting partner that has had
// the fewest for its weight (start-time fair queuing; Goyal, Vin and Cheng, SIGCOMM 1996). An idle partner saves no credit,
// and keeps its debt. A partner's two lanes share its turns equally, in the same way.
//
// The zero value is ready for use.
type Scheduler struct {
	weights  map[uint32]float64
	partners map[journal.PartnerID]*partner
	virtual  float64 // The virtual time: the start tag of the last turn.
	ready    byStart
}

type partner struct {
	id       journal.PartnerID
	weight   float64
	start    float64 // The start tag of the partner's next turn.
	virtual  float64 // The start tag of the last turn among the partner's lanes.
	expected float64 // Customers for whom the partner has spent turns, and who have not come in.

	ordinary, preferred laneTurns
}

type laneTurns struct {
	start  float64 // The start tag of the lane's next turn.
	places int     // During Call, the places that have no turn yet.
	turns  int     // During Call, the places that have got a turn.
	called float64 // Customers who were called since the last Forecast.
	rate   float64 // Customers called per second, smoothed.
	demand float64 // Turns per second that the lane could use.
}

func (p *partner) lane(preferred bool) *laneTurns {
	if preferred {
		return &p.preferred
	}
	return &p.ordinary
}

func (p *partner) places() int { return p.ordinary.places + p.preferred.places }

// SetWeights sets the partners' weights. Those that are not named have 1.
func (s *Scheduler) SetWeights(weights map[uint32]float64) {
	s.weights = weights
	for id, p := range s.partners {
		was := p.weight
		p.weight = cmp.Or(weights[uint32(id)], 1)
		p.start = s.virtual + (p.start-s.virtual)*was/p.weight // a debt is one of turns
	}
}

func (s *Scheduler) partner(id journal.PartnerID) *partner {
	if p := s.partners[id]; p != nil {
		return p
	}
	if s.partners == nil {
		s.partners = make(map[journal.PartnerID]*partner)
	}
	p := &partner{id: id, weight: cmp.Or(s.weights[uint32(id)], 1)}
	s.partners[id] = p
	return p
}

// Call divides due turns among lanes, and runs call for each lane that gets some. call returns how many people it has really
// called, and the lane is charged for those: fewer if the others have left, more if several share a millisecond.
func (s *Scheduler) Call(due int, backlogs []Backlog, call func(id LaneID, turns int) (people float64)) {
	for _, id := range s.divide(due, backlogs) {
		p := s.partners[id.Partner]
		lane := p.lane(id.Preferred)
		people := call(id, lane.turns)
		p.charge(lane, people-float64(lane.turns))
		p.expected += people
		lane.turns = 0
	}
}

// divide returns the lanes that have got turns.
func (s *Scheduler) divide(due int, backlogs []Backlog) (served []LaneID) {
	for _, b := range backlogs {
		p := s.partner(b.ID.Partner)
		if p.places() == 0 && b.Places > 0 {
			p.start = max(p.start, s.virtual)
			s.ready = append(s.ready, p)
		}
		p.lane(b.ID.Preferred).places = b.Places
	}
	heap.Init(&s.ready)
	for ; due > 0 && len(s.ready) > 0; due-- {
		p := s.ready[0]
		s.virtual = p.start
		preferred := p.takeTurn()
		if p.lane(preferred).turns == 1 {
			served = append(served, LaneID{Partner: p.id, Preferred: preferred})
		}
		if p.places() == 0 {
			heap.Pop(&s.ready)
		} else {
			heap.Fix(&s.ready, 0)
		}
	}
	for _, p := range s.ready {
		p.ordinary.places = 0
		p.preferred.places = 0
	}
	s.ready = s.ready[:0]
	return served
}

// takeTurn gives a turn to one of the partner's lanes, and says to which.
func (p *partner) takeTurn() (preferred bool) {
	preferredIsNext := p.ordinary.places == 0 || p.preferred.start <= max(p.ordinary.start, p.virtual)
	preferred = p.preferred.places > 0 && preferredIsNext
	lane := p.lane(preferred)
	lane.start = max(lane.start, p.virtual)
	p.virtual = lane.start
	lane.places--
	lane.turns++
	p.charge(lane, 1)
	return preferred
}

func (p *partner) charge(lane *laneTurns, people float64) {
	p.start += people / p.weight
	lane.start += people
	lane.called += people
}

// Entered records that a called customer has come in. Customers who had seemed to have left are charged now, or a partner
// would gain turns by pages that do not poll.
func (s *Scheduler) Entered(id LaneID) {
	p := s.partner(id.Partner)
	p.start = max(p.start, s.virtual)
	p.charge(p.lane(id.Preferred), max(1-p.expected, 0))
	p.expected = max(p.expected-1, 0)
}

// byStart is a heap of the partners that wait. Of two with the same tag, that with fewer places goes first.
type byStart []*partner

func (h byStart) Len() int      { return len(h) }
func (h byStart) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *byStart) Push(p any)   { *h = append(*h, p.(*partner)) }

func (h byStart) Less(i, j int) bool {
	if h[i].start != h[j].start {
		return h[i].start < h[j].start
	}
	return h[i].places() < h[j].places()
}

func (h *byStart) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
