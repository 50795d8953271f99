package sim

import (
	"time"

	"netbank/bench/load"
)

// Customers come in separate streams: flows, each partner's express debits, and inquiries.
const (
	flowStream    = 0
	firstPartner  = 1
	inquiryStream = firstPartner + partners
	streams       = inquiryStream + 1
)

// arrivals draws the arrival times of each stream.
func (s *Scenario) arrivals(seed uint64) ([streams][]time.Duration, error) {
	var all [streams][]time.Duration
	flows, express, inquiries := s.rates()
	for i := range all {
		c := curve(express, s.Surges)
		switch i {
		case flowStream:
			c = curve(flows, s.Surges)
		case firstPartner:
			c = curve(express, s.Surges, s.Flood)
		case inquiryStream:
			c = curve(inquiries, s.Surges)
		}
		if s.Bursts != nil {
			var err error
			// All streams use the same bursts, since a burst is something that happens to everybody.
			if c, err = s.Bursts.Curve(seed, c, s.Length); err != nil {
				return all, err
			}
		}
		schedule, err := load.NewSchedule(load.Mix(seed, uint64(i)), c, s.Length)
		if err != nil {
			return all, err
		}
		for _, at, ok := schedule.Next(); ok; _, at, ok = schedule.Next() {
			all[i] = append(all[i], at)
		}
	}
	if debits := all[firstPartner]; s.evenDebits {
		for i := range debits {
			debits[i] = s.Length * time.Duration(i) / time.Duration(len(debits))
		}
	}
	return all, nil
}

// keyedRand draws random numbers that depend only on the seed, the customer and the draw, whatever else happens in the run.
type keyedRand struct{ seed, n uint64 }

// Uint64 makes keyedRand a rand.Source.
func (r *keyedRand) Uint64() uint64 {
	r.n++
	return load.Mix(r.seed, r.n)
}

func (r *keyedRand) reseed(seed, customer, draw uint64) {
	r.seed, r.n = load.Mix(load.Mix(seed, customer), draw), 0
}

func (r *keyedRand) uniform() float64 { return float64(r.Uint64()>>11) / (1 << 53) }
