package waiting

import (
	"cmp"
	"slices"
	"sort"
)

// Demand is how much of a capacity somebody wants. Weight must be positive.
type Demand struct{ Wants, Weight float64 }

// MaxMin divides a capacity by weighted max-min fairness: all get the same level for each unit of weight, but nobody more
// than they want.
type MaxMin struct {
	capacity float64
	steps    []maxMinStep // The steps, ordered by level.
}

// maxMinStep is a level at which one more demand is met.
type maxMinStep struct {
	level  float64
	used   float64 // The capacity that all demands use at this level.
	weight float64 // The total weight of the demands that want more.
}

// NewMaxMin divides a capacity among demands.
func NewMaxMin(capacity float64, demands []Demand) MaxMin {
	steps := make([]maxMinStep, 1, 1+len(demands))
	for _, d := range demands {
		steps = append(steps, maxMinStep{level: d.Wants / d.Weight, weight: d.Weight})
		steps[0].weight += d.Weight
	}
	slices.SortFunc(steps[1:], func(a, b maxMinStep) int { return cmp.Compare(a.level, b.level) })
	for i := 1; i < len(steps); i++ {
		last := &steps[i-1]
		s := &steps[i]
		s.used = last.used + last.weight*(s.level-last.level)
		s.weight = max(last.weight-s.weight, 0)
	}
	return MaxMin{capacity, steps}
}

// Offer returns what one of the demands, or a new one that wants nothing yet, would get if it wanted everything.
func (m MaxMin) Offer(d Demand) float64 {
	used := func(s maxMinStep) float64 { return s.used + max(d.Weight*s.level-d.Wants, 0) }
	s := m.steps[sort.Search(len(m.steps)-1, func(i int) bool { return used(m.steps[i+1]) > m.capacity })]
	weight := s.weight
	if s.level >= d.Wants/d.Weight {
		weight += d.Weight
	}
	return min(d.Weight*(s.level+(m.capacity-used(s))/weight), m.capacity)
}
