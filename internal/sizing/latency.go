package sizing

import (
	"slices"
	"time"

	"netbank/cluster/gate"
)

const (
	// unloadedCalls is the most calls, inside the core or waiting for it, that count as no load: the lowest knee that the gate considers.
	unloadedCalls = 4
	// firstSampleSeats is the most seats that may be taken at the first measurement, so that a bank which starts in a rush gets one.
	firstSampleSeats = 16
	// latencySamples is the number of debits whose median is the unloaded latency.
	latencySamples = 31
	// latencyInherited is the number of debits for which the result of an earlier measurement counts.
	latencyInherited = 8
)

// unloadedLatency measures for how long a debit holds its seat while the core has no load. Debits under load can only lower it.
type unloadedLatency struct {
	value    time.Duration   // the median of samples, as of its last change by a tenth; 0 if unknown
	samples  []time.Duration // oldest first
	loadedAt gate.Time       // when a call last ended under load

	// The present run of debits that were all faster than value.
	runFrom    gate.Time
	runLength  int
	runSlowest time.Duration
}

// reset forgets all debits, and goes on from a known latency or from 0.
func (u *unloadedLatency) reset(latency time.Duration) {
	if u.value, u.samples, u.runLength = latency, nil, 0; latency > 0 {
		u.samples = slices.Repeat([]time.Duration{latency}, latencyInherited)
	}
}

// observe counts an approved debit.
func (u *unloadedLatency) observe(granted, now gate.Time) {
	held := max((now - granted).Round(time.Millisecond), time.Millisecond)
	switch {
	case u.value == 0 || granted > u.loadedAt:
		u.samples, u.runLength = append(u.samples[max(len(u.samples)+1-latencySamples, 0):], held), 0
		if median := slices.Sorted(slices.Values(u.samples))[(len(u.samples)-1)/2]; (median - u.value).Abs() > u.value/10 {
			u.value = median
		}
	case held >= u.value-u.value/10:
		u.runLength = 0
	case u.runLength == 0:
		u.runFrom, u.runLength, u.runSlowest = now, 1, held
	default:
		// The run must last, because the first answers to a burst are its fastest.
		if u.runLength, u.runSlowest = u.runLength+1, max(u.runSlowest, held); u.runLength >= latencySamples && now-u.runFrom > u.value {
			u.reset(u.runSlowest)
		}
	}
}

// CallEnded takes note of any call that has ended. calls is how many are inside the core or wait for it, including this one.
func (c *Controller) CallEnded(now gate.Time, calls int) {
	if calls > unloadedCalls {
		c.latency.loadedAt = now
	}
}

// DebitApproved measures a debit, after CallEnded and before its seat is freed. It reports whether that was the first
// measurement, which the caller should Apply at once.
func (c *Controller) DebitApproved(granted, now gate.Time) (first bool) {
	first = c.latency.value == 0
	if first && c.gate.Load().Taken > firstSampleSeats {
		return false
	}
	c.latency.observe(granted, now)
	return first
}

// Latency returns for how long a debit holds its seat while the core has no load, or 0 if that is unknown.
func (c *Controller) Latency() time.Duration { return c.latency.value }
