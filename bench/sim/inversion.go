package sim

import (
	"math"
	"time"

	"netbank/cluster/gate"
)

// precedence checks from outside, only from the decisions, whether work starts before more important work. A start is
// an inversion if at that moment a call of a better class waits for a seat, or is refused although it could still have
// been answered in time. An inversion is explained if the guaranteed share of the started class asks for it: over any
// period, it overtakes with at most its share of all started work, plus what it could save before.
type precedence struct {
	shares    [gate.Classes]float64
	waiting   [gate.Classes]int
	refused   [gate.Classes]time.Duration // time of the last refusal of a call with enough time left; -1: none
	spare     [gate.Classes]float64       // debits with which a class may still overtake
	recent    float64                     // debits started in about the last savedFor
	lastStart time.Duration
	perWork   float64 // mean time in the core, ns per unit of weight: about the last hundred answers
}

const (
	// A class can save its share of the work of savedFor, or of savedWorkMin debits, and at least one debit.
	savedFor     = 3 * time.Second
	savedWorkMin = 48

	answerGain = 0.01
)

func newPrecedence() precedence {
	p := precedence{shares: gate.Default().Shares}
	for class := range p.refused {
		p.refused[class] = -1
	}
	return p
}

// answered records how long a call was in the core.
func (p *precedence) answered(elapsed time.Duration, weight float64) {
	took := float64(elapsed) / weight
	if p.perWork == 0 {
		p.perWork = took
	}
	p.perWork += answerGain * (took - p.perWork)
}

// refuses records the refusal of a call that had the time left for its answer.
func (p *precedence) refuses(now time.Duration, class gate.Class, reason gate.Reason, left time.Duration, weight float64) {
	if (reason == gate.QueueFull || reason == gate.TooLate) && float64(left) > p.perWork*weight {
		p.refused[class] = now
	}
}

// starts records a start. It reports whether the start is an inversion, and whether a
// guaranteed share explains it.
func (p *precedence) starts(now time.Duration, class gate.Class, weight float64) (inversion, explained bool) {
	for better := range class {
		inversion = inversion || p.waiting[better] > 0 || p.refused[better] == now
	}
	explained = inversion && p.spare[class] > 0
	if explained {
		p.spare[class] -= weight
	}
	p.recent = weight + p.recent*math.Exp(-float64(now-p.lastStart)/float64(savedFor))
	p.lastStart = now
	for c, share := range p.shares {
		most := max(share*max(p.recent, savedWorkMin), 1)
		p.spare[c] = min(p.spare[c], most) + share*weight
	}
	return inversion, explained
}
