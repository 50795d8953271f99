package pacing

import (
	"math"
	"slices"
	"time"
)

// Constants of tripTimes, tuned in the simulation of provider_test.go.
const (
	tripsWindow   = 5 * time.Second // Trips that ended longer ago are dropped, as far as tripsMin allows.
	tripsMin      = 30              // The fewest trips from which a time is estimated.
	tripsMax      = 512             // The most trips that are remembered.
	tripsInterval = 0.5             // Seconds between two estimates.
	tripsQuantile = 0.1             // The quantile of the trips' times that is watched. Slow typists do not move it.
	tripsWarmUp   = 10.0            // For so many seconds the first estimates are too low, since the quickest return first.
	normalLag     = 10.0            // Seconds in which the normal time falls, so that the first returns of a rush do not become normal.
	normalAfter   = 90.0            // Trips that stay slow for so many seconds, whatever the rate, are normal.
)

// Constants of departingShare, tuned in the same way.
const (
	shareLag       = 3.0   // Seconds from a customer's admission to the departure.
	shareWindow    = 20.0  // Seconds over which the share is averaged.
	shareSampleMin = 128.0 // The average covers at least so many customers, so a quiet night forgets nothing.
	sharePrior     = 2.0   // At first, so many seconds' worth of customers are assumed to have departed.
)

// tripTimes tells a queue at the provider from the time that people take to type.
type tripTimes struct {
	recent        [tripsMax]trip // A ring buffer. With a slice, Room would not be comparable.
	oldest        int            // The index of the oldest trip.
	count         int
	quantile      float64 // Seconds that the quickest of the recent trips took.
	normal        float64 // Seconds that the quickest trips take without a queue.
	age           float64 // Seconds since the first estimate.
	sinceEstimate float64 // Seconds since the last estimate.
	slowFor       float64 // Seconds for which the delay has been above providerSlowWait.
}

type trip struct {
	ended Time
	took  time.Duration
}

func (t *tripTimes) add(now Time, took time.Duration) {
	if t.count == tripsMax {
		t.dropOldest()
	}
	*t.at(t.count) = trip{now, max(took, 0)}
	t.count++
}

// at returns the trip that has i older ones.
func (t *tripTimes) at(i int) *trip { return &t.recent[(t.oldest+i)%tripsMax] }

func (t *tripTimes) dropOldest() {
	t.oldest = (t.oldest + 1) % tripsMax
	t.count--
}

// delay returns by how many seconds trips take longer than is normal.
func (t *tripTimes) delay() float64 { return max(t.quantile-t.normal, 0) }

func (t *tripTimes) advance(now Time, dt float64) {
	t.sinceEstimate += dt
	if t.count < tripsMin {
		t.sinceEstimate = 0
	}
	if t.sinceEstimate < tripsInterval {
		return
	}
	for t.count > tripsMin && now-t.at(0).ended > tripsWindow {
		t.dropOldest()
	}
	took := make([]time.Duration, t.count)
	for i := range took {
		took[i] = t.at(i).took
	}
	slices.Sort(took)
	t.quantile = took[int(tripsQuantile*float64(len(took)))].Seconds()

	t.age += t.sinceEstimate
	if t.delay() > providerSlowWait {
		t.slowFor += t.sinceEstimate
	} else {
		t.slowFor = 0
	}
	if t.age < tripsWarmUp || t.slowFor > normalAfter {
		t.normal = t.quantile
	}
	t.normal -= smoothingGain(t.sinceEstimate, normalLag) * max(t.normal-t.quantile, 0)
	t.sinceEstimate = 0
}

// departingShare measures the part of the admitted customers who go to the identity provider.
type departingShare struct {
	recent   float64 // Admitted customers who count only after shareLag, or a rush would seem to begin with nobody going there.
	admitted float64
	departed float64
}

// assumeDeparted counts customers who have all departed.
func (s *departingShare) assumeDeparted(n float64) {
	s.admitted += n
	s.departed += n
}

func (s *departingShare) advance(dt float64) {
	due := smoothingGain(dt, shareLag) * s.recent
	s.recent -= due
	s.admitted += due
	s.departed = min(s.departed, s.admitted+s.recent) // Those who were held would otherwise count for long.
	if s.admitted > shareSampleMin {
		decay := math.Exp(-dt / shareWindow)
		s.admitted *= decay
		s.departed *= decay
	}
}

// ratio is 0 in a bank without a provider.
func (s *departingShare) ratio() float64 { return min(s.departed/max(s.admitted, 1), 1) }
