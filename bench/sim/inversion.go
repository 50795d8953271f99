package sim

import (
	"time"

	"netbank/cluster/gate"
)

// precedence checks from outside, only from the decisions, whether work starts before more important work. A start is
// an inversion if at that moment a call of a better class waits for a seat, or is refused although it could still have
// been answered in time. An inversion is explained if the guaranteed share of the started class asks for it:
//
//   - the class holds fewer whole seats than its share of the limit, or
//   - what the class starts beyond those is, over any period, at most its share of all started work plus about one debit.
//     This makes up for rounding to whole seats: 5 % of 16 seats is none.
type precedence struct {
	shares  [gate.Classes]float64
	waiting [gate.Classes]int
	refused [gate.Classes]time.Duration // time of the last refusal of a call with enough time left; -1: none
	spare   [gate.Classes]float64       // debits that a class may still start by the second rule
	perWork float64                     // mean time in the core, ns per unit of weight: about the last hundred answers
}

const (
	spareMax   = 1.0 // debits
	answerGain = 0.01
)

func newPrecedence() precedence {
	p := precedence{shares: gate.Default().Shares}
	for class := range p.refused {
		p.refused[class], p.spare[class] = -1, spareMax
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

// starts records a start, before its class holds the seat. It reports whether the start is an inversion, and whether a
// guaranteed share explains it.
func (p *precedence) starts(now time.Duration, class gate.Class, weight float64, held, limit int) (inversion, explained bool) {
	for better := range class {
		inversion = inversion || p.waiting[better] > 0 || p.refused[better] == now
	}
	share := p.shares[class]
	explained = inversion && share > 0 && held < int(share*float64(limit))
	if inversion && !explained && share > 0 && p.spare[class] > 0 {
		explained = true
		p.spare[class] -= weight
	}
	for c, share := range p.shares {
		if p.spare[c] < spareMax {
			p.spare[c] += share * weight
		}
	}
	return inversion, explained
}
