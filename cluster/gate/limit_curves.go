package gate

import "math"

// The search thinks in natural logarithms, both of the calls inside and of the work done. Numbers of calls lie on a grid
// of places: place p stands for e^(p*placeStep) calls.
const (
	placeStep = 0.05
	kneeFirst = 28 // place of the lowest knee that is considered: 4 calls
	kneeEvery = 2  // places between two knees: a tenth more calls
	knees     = 76 // up to 7,300 calls, beyond every ceiling: such a core has no knee
	places    = kneeFirst + kneeEvery*knees
	shapes    = 12
)

// placeOf returns the place nearest to a number of calls, which is at least 1.
func placeOf(calls float64) int { return int(math.Log(calls)/placeStep + 0.5) }

// placeAbove returns the lowest place that has so many seats.
func placeAbove(seats int) int { return int(math.Ceil(math.Log(float64(seats)) / placeStep)) }

// seatsAt returns the whole number of calls nearest to a place.
func seatsAt(place int) int { return int(math.Exp(float64(place)*placeStep) + 0.5) }

// kneeAt returns the logarithm of the calls inside at knee k.
func kneeAt(k int) float64 { return float64(kneeFirst+kneeEvery*k) * placeStep }

// shape is a way in which the work that a core does may depend on the calls inside. Far below the knee all are alike:
// twice the calls, twice the work.
//
//	work done     convoying             ridged                pooled
//	  │          ..─────..                 /\                  .──────────
//	  │       ..'         '..             /  \                /
//	  │     .'               '.          /    \              /
//	  └──────────────────────────────────────────────────────────────────> calls inside, with the knee in the middle
//
// A real core has none of these shapes exactly. That does little harm, since the search measures near the knee, and any
// shape that fits there has its top in the same place.
type shape struct {
	usual float64 // part of all cores that are expected to be of this shape
	// work returns the logarithm of the work done, as a part of the most; beyond is the logarithm of the calls inside,
	// as a multiple of those at the knee.
	work func(beyond float64) float64
}

func allShapes() [shapes]shape {
	return [shapes]shape{
		{0.05, convoying(0.04)},
		{0.11, convoying(0.12)},
		{0.17, convoying(0.3)},
		{0.21, convoying(0.6)},
		{0.14, convoying(1)},
		{0.05, ridged(1, 2.5)},
		{0.04, ridged(1, 6)},
		{0.04, ridged(0.25, 12)},
		{0.02, ridged(3, 1.5)},
		{0.02, ridged(3, 8)},
		{0.01, ridged(20, 3)},
		{0.14, pooled},
	}
}

// convoying is a core whose calls get in each other's way. By the universal scalability law (N. Gunther, "Guerrilla
// Capacity Planning", 2007), n calls do n/(a + bn + cn²) of work. Around its top that is 1/(1 + peaked*(cosh(beyond)-1)),
// where peaked, 0 to 1, says how much a and c count beside b. The reference core has 0.6.
func convoying(peaked float64) func(float64) float64 {
	return func(beyond float64) float64 { return -math.Log1p(peaked * (math.Cosh(beyond) - 1)) }
}

// ridged is a core whose calls hardly burden each other up to the knee, and beyond it lose work with the slope falls. A
// convoying core looks so at the end of a long way, where most calls are on their way and all further ones go into the
// core; one that runs out of memory or locks falls faster. The higher sharp is, the less is the top rounded.
func ridged(falls, sharp float64) func(float64) float64 {
	return func(beyond float64) float64 {
		return -math.Log((falls*math.Exp(-sharp*beyond)+math.Exp(sharp*falls*beyond))/(1+falls)) / sharp
	}
}

// pooled is a core with a fixed number of servers, before which further calls wait without harm. Its corner is rounded by
// about the distance between two knees.
func pooled(beyond float64) float64 {
	const sharp = 20
	return -math.Log1p(math.Exp(-sharp*beyond)) / sharp
}

// curves holds each shape as a table, from places below the knee to as many above it.
type curves [shapes][2 * places]float64

func (c *curves) draw(of [shapes]shape) {
	for s := range c {
		for i := range c[s] {
			c[s][i] = of[s].work(float64(i-places) * placeStep)
		}
	}
}

// of returns, by place, the work of shape s with knee k.
func (c *curves) of(s, k int) []float64 { return c[s][places-kneeFirst-kneeEvery*k:][:places] }

// at returns that work for a logarithm of the calls inside, which may lie between two places.
func (c *curves) at(s, k int, calls float64) float64 {
	place := clamp(calls/placeStep, 0, places-2)
	below := int(place)
	work := c.of(s, k)
	return work[below] + (place-float64(below))*(work[below+1]-work[below])
}
