package pacing

import (
	"math"
	"time"
)

// divisorMin keeps divisors above 0.
const divisorMin = 0.01

// priorAnswers is the work, in debits, after which the core's capacity counts as measured.
const priorAnswers = 10

// clamp limits x to a range. Unlike min and max, it turns NaN into least.
func clamp(x, least, most float64) float64 {
	if math.IsNaN(x) {
		return least
	}
	return min(max(x, least), most)
}

func sound(pace float64) bool { return pace >= paceMin && !math.IsInf(pace, 0) }

func durationOf(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }
