package gate

import "time"

// How long a probe window lasts, tuned in simulation (bench/sim).
const (
	// A probe window takes windowCalls calls, and windowCallsPerSeat more for each seat, since the calls that begin at
	// once when the limit rises are not typical.
	windowCalls        = 30
	windowCallsPerSeat = 2.5
	callsNeeded        = 20 // fewer calls say nothing, unless no more can be had

	windowMin       = 50 * time.Millisecond  // the shortest that it takes calls
	windowLatencies = 2.0                    // the same, as a multiple of the time of a call
	windowEnough    = 800 * time.Millisecond // after which windowCalls calls are enough
	windowMax       = 2 * time.Second        // the longest that a probe window goes on to begin windowCalls calls
	windowFewMax    = 8 * time.Second        // the same to begin callsNeeded calls, if the seats are wanted

	fullWanted = 0.5 // part of a probe window's time in which all seats must be wanted for it to count as full
)

// probeWindow follows the calls that begin during a short time, until they have ended. By Little's law, the work done per
// unit of time is the number of calls inside divided by the time that each takes. So a probe window measures how slow the
// core was for its calls, and how many calls were inside with them.
//
// Counting the answers during that time would mislead: right after a step up, the short ones of the many new calls are
// answered, while the long ones hold their seats and are not yet heard of, so that every step up looks like a gain. Time
// is counted per unit of weight, or a change of the mix of calls would look like a change of capacity. And the calls that
// were inside count, not those allowed, or a demand that leaves seats over would look like a flat core.
type probeWindow struct {
	number      uint32        // which its calls bear; 0: there is no probe window
	from, until Time          // when it took calls; until is 0 while it does
	wanted      time.Duration // the part of that time in which every seat was taken or a call waited
	answers     float64       // of all calls in that time
	slow        float64       // those of them that took more than slowBudget of their budgets

	begun     float64
	out       float64 // those of its calls that are still inside
	heaviest  float64 // the largest of their weights
	latencies latencyHistogram
}

// closes returns when the probe window stops taking calls, given how many it has by now. slowness is how long a call
// takes, in ns per unit of weight.
func (t *probeWindow) closes(now Time, seats int, slowness float64) Time {
	least := windowMin
	switch {
	case t.begun < callsNeeded && float64(t.wanted) > fullWanted*float64(now-t.from): // few seats, each held for long
		least = windowFewMax
	case t.begun < windowCalls:
		least = windowMax
	case t.begun < windowCalls+windowCallsPerSeat*float64(seats):
		least = windowEnough
	}
	return t.from + max(least, min(Time(windowLatencies*slowness), windowMax))
}

// ends returns when all calls of a closed probe window are answered, or have been inside for so long that more time would
// not count.
func (t *probeWindow) ends(slowness float64, timeout time.Duration) Time {
	if t.out <= 0 {
		return t.until
	}
	return t.until + Time(lower(latencyCut*slowness*t.heaviest, float64(timeout)))
}

// used returns the part of a closed probe window's time in which all seats were wanted.
func (t *probeWindow) used() float64 { return min(float64(t.wanted)/float64(t.until-t.from), 1) }
