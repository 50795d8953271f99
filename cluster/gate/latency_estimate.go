package gate

import "time"

// Constants of the estimators, tuned in simulation against processor-sharing, convoying and flat cores.
const (
	stretchGain  = 0.01             // of the moving average: about the last hundred answers
	stretchKept  = 3 * time.Second  // age of the oldest answers that count, if these are fewer than a hundred
	stretchMost  = 0.1              // the largest gain: at least ten answers count
	gapGain      = 0.2              // of the mean time between two answers
	quantileGain = 0.02             // of the running quantiles
	ageEvery     = 8                // answers between two samples of the ages of the calls inside, which are mostly the same calls
	ageGain      = 0.002 * ageEvery // of the usual age: about the last five hundred answers
	slowPart     = 0.85             // part of the answers that are faster than a slow call
	agedPart     = 0.5              // part of the age of the calls inside that counts as the time they will have taken

	// A call of less weight takes as long as the network's round trip, not as long as its weight says.
	lightWeight = 0.5
	lightGain   = 0.1 // of the time that such calls take: about the last ten answers

	transitGain = 0.02                 // of the time on the way: about the last fifty answers
	transitFree = 5 * time.Millisecond // of that time: what a commit takes at one site, which the other constants allow for

	priorAnswers = 10 // that the expected service time counts for, so that one odd first answer changes little
	// The quantiles start at those of a lognormal service time with coefficient of variation 1, relative to its mean.
	medianStart = 0.71
	tailStart   = 1.68
	// Values outside this range come from a fault of measurement, not from a core.
	quantileMin = 0.05
	quantileMax = 50.0
)

// estimate knows how long a call takes per unit of weight.
//
// stretch is an exponentially weighted moving average (Roberts, Technometrics 1959) of elapsed time over weight. It
// includes late answers; without them a core would look fast just because only its quick answers came in time. Until
// about a hundred answers are in, it is the plain mean of them and a prior. A core that answers seldom, because it is
// small or slow, is judged by fewer answers; otherwise the gate would take half a minute to notice a change.
//
// median and tail are quantiles of elapsed/(stretch*weight), found by stochastic approximation (Robbins and Monro, Ann.
// Math. Stat. 1951): each answer moves them up or down a little, in the proportion in which answers should lie above
// and below.
//
// light is the time of calls of little weight, such as balances. These calls say nothing about debits: if the core is
// far away, both take as long, and a balance, which weighs a fifth, would make everything look five times as slow.
//
// seats is the limit under which these calls were inside, averaged in the same way. The two belong together: divided by
// the present limit instead, stretch would make the core look slower whenever the search tries fewer seats.
//
// age is the usual age of the calls inside, relative to stretch. It is 1 for exponential times, and a multiple of that
// for long tails, since the few long calls are inside most of the time (the inspection paradox of renewal theory:
// E[T²]/2E[T]). It moves slowly, so that a core which slows down stands out against it.
//
// transit is how long a call holds its seat while the core does not have it: while its grant is committed and travels to
// the node that sends it, and while the answer travels back. Where nodes are far apart, this is most of the time.
type estimate struct {
	stretch float64 // ns per unit of weight
	seats   float64 // mean limit while stretch was measured
	median  float64 // median of elapsed/(stretch*weight)
	tail    float64 // 85th percentile of the same
	age     float64
	light   float64 // ns that a call of little weight takes
	transit float64 // ns that a call is on its way
	answers int
	last    Time    // time of the last answer
	gap     float64 // mean time between two answers, relative to stretchKept; moving average
}

func newEstimate(serviceTime time.Duration, seats int) estimate {
	return estimate{stretch: float64(serviceTime), seats: float64(seats), median: medianStart, tail: tailStart}
}

// observe records an answer under a limit. held is for how long the call had its seat.
func (e *estimate) observe(now Time, elapsed, held time.Duration, weight float64, seats int) {
	perWeight := float64(elapsed) / weight
	// Not perWeight/e.stretch: a processor can work at both divisions at once if neither needs the other.
	ratio := float64(elapsed) / (weight * e.stretch)
	if weight < lightWeight {
		e.light += lightGain * (float64(elapsed) - e.light)
		return
	}
	e.transit += transitGain * (float64(max(held-elapsed-transitFree, 0)) - e.transit)
	e.answers++
	e.gap += gapGain * (float64(min(now-e.last, stretchKept))*(1/float64(stretchKept)) - e.gap)
	e.last = now
	gain := clamp(e.gap, stretchGain, stretchMost)
	if known := float64(priorAnswers + e.answers); known*gain < 1 {
		gain = 1 / known
	}
	e.stretch += gain * (perWeight - e.stretch)
	e.seats += gain * (float64(seats) - e.seats)
	e.median = approach(e.median, ratio, 0.50)
	e.tail = higher(e.median, approach(e.tail, ratio, slowPart))
}

// observeAge records the mean age of the calls inside, in ns per unit of weight.
func (e *estimate) observeAge(age float64) { e.age += ageGain * (age/e.stretch - e.age) }

// approach moves the estimate q of the p-quantile by one observation. The step is proportional to q, because the
// estimated quantity is a positive ratio without a scale of its own.
func approach(q, observed, p float64) float64 {
	// Both ways are worked out first, because no processor can predict a branch that says how a call compares with the
	// usual, and observed is the last to be known.
	ways, below := [2]float64{lower(q*(1+quantileGain*p), quantileMax), higher(q*(1+quantileGain*(p-1)), quantileMin)}, 0
	if observed <= q {
		below = 1
	}
	return ways[below]
}

// typical returns the median time of a call of this work, in ns.
func (e *estimate) typical(w work) float64 {
	return e.median * e.stretch * w.weight()
}

// lower, higher and clamp do what min and max do, except for NaN and negative zero, which never get here. The builtin
// functions order these as well. That takes 3 ns each time, and a call and its answer need them a dozen times.
func lower(a, b float64) float64 {
	if a < b {
		return a
	}
	return b
}

func higher(a, b float64) float64 {
	if a > b {
		return a
	}
	return b
}

func clamp(x, least, most float64) float64 { return lower(higher(x, least), most) }

func durationOf(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }
