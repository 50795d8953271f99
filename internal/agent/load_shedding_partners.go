package agent

import (
	"math/rand/v2"
	"sync"

	"netbank/cluster/journal"
	"netbank/internal/waiting"
)

// offeredKept is the part of a partner's count that outlasts a sample, so that creates in batches count like steady ones.
const offeredKept = 0.9

// partnerShedder divides the creates that a node refuses among the partners, the largest first. The zero value refuses none.
type partnerShedder struct {
	mu      sync.Mutex
	offered map[journal.PartnerID]float64 // recent creates, refused or not
	part    map[journal.PartnerID]float64 // of them that is refused
}

// sheds counts a create, and reports whether to refuse it.
func (s *partnerShedder) sheds(partner journal.PartnerID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.offered == nil {
		s.offered = make(map[journal.PartnerID]float64)
	}
	s.offered[partner]++
	return rand.Float64() < s.part[partner]
}

// divide sets the part of all creates that is refused until the next sample.
func (s *partnerShedder) divide(part float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var demands []waiting.Demand
	total := 0.0
	for _, offered := range s.offered {
		demands = append(demands, waiting.Demand{Wants: offered, Weight: 1})
		total += offered
	}
	kept := waiting.NewMaxMin((1-part)*total, demands)
	s.part = make(map[journal.PartnerID]float64)
	for partner, offered := range s.offered {
		if most := kept.Offer(waiting.Demand{Wants: offered, Weight: 1}); part > 0 && most < offered {
			s.part[partner] = 1 - most/offered
		}
		s.offered[partner] *= offeredKept
	}
}

// sheds reports whether to refuse a partner's create.
func (a *Agent) sheds(partner journal.PartnerID) bool {
	if a.node.Line().Fair {
		return a.partnerShedder.sheds(partner)
	}
	return a.shedder.Sheds()
}
