package load

import (
	"context"
	"math/rand/v2"
	"time"
)

// Flow is what one customer does from arrival to departure: requests, and thinking between them. It runs in its own
// goroutine, takes connections from Lines, and returns how it ended.
type Flow func(v *Visit) Verdict

// NamedStep is a step of a flow that is measured separately: a request with its repeats, or several requests that the
// customer sees as one.
type NamedStep struct {
	Name string
	SLO  time.Duration // latency within which a completed step counts as in time; 0: any
}

// EndedReason is the reason of flows that were still in progress when the run's grace ended.
const EndedReason = "the run ended"

// Visit is one arrival of a Flow. It is not safe for concurrent use.
//
// Latency counts from the customer's point of view. A step is due when the thinking time before it ends or, without
// one, when the previous step has ended. Any later start counts as latency, whether the server or the generator caused
// it.
//
//	arrival   step 0      Think       step 1   step 2     Think    ...
//	├─────────────────┤┄┄┄┄┄┄┄┄┄┄┄├───────────┤────────┤┄┄┄┄┄┄┄┄┄
//	Intended                      due
type Visit struct {
	// N is the arrival's number. It is the same in every run with the same seed, however many processes share the run.
	N int64
	// Intended is when the arrival was due, from the start of the run including its warm-up. In Busy it is when the
	// flow began.
	Intended time.Duration

	crowd   *crowd
	writer  int           // chooses the tally's shard
	due     time.Duration // when the next step is due
	thought time.Duration
	source  *rand.PCG
}

// measured reports whether something that ends now counts: in a crowd by the visit's intended start, in Busy by its
// end.
func (v *Visit) measured(now time.Duration) bool {
	c := v.crowd
	if c.busy {
		return now >= c.WarmUp && now < c.WarmUp+c.Measure
	}
	return c.tally.measures(v.Intended)
}

// Now returns the time since the start of the run.
func (v *Visit) Now() time.Duration { return time.Since(v.crowd.tally.start) }

// Thought returns how long the customer has been thinking so far. Now() - Intended - Thought() is how long the customer
// has waited.
func (v *Visit) Thought() time.Duration { return v.thought }

// Think lets the customer think for d after the last step. It returns false if the run is over. The next step is due at
// the end of d, even if the goroutine wakes up late.
func (v *Visit) Think(d time.Duration) bool {
	d = max(d, 0)
	v.due += d
	v.thought += d
	if !v.Wait(v.due - v.Now()) {
		return false
	}
	if now := v.Now(); d > 0 && v.measured(now) {
		v.crowd.tally.late(v.writer, now-v.due)
	}
	return true
}

// Wait waits for d within a step, for example before a repeat. It returns false if the run is over. The step's latency
// includes the wait.
func (v *Visit) Wait(d time.Duration) bool {
	ctx := v.crowd.ctx
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// Step ends a step, given by its index in CrowdRun.Steps. Its latency is the time since it was due. The next step is
// due now, or after the next Think. A negative index records nothing.
func (v *Visit) Step(i int, outcome Outcome) {
	now := v.Now()
	if i >= 0 && v.measured(now) {
		v.crowd.tally.step(v.writer, i, outcome, now-v.due)
	}
	v.due = now
}

// Span ends a step that contains others, and gives its latency. It does not change when the next step is due.
func (v *Visit) Span(i int, outcome Outcome, latency time.Duration) {
	if i >= 0 && v.measured(v.Now()) {
		v.crowd.tally.step(v.writer, i, outcome, latency)
	}
}

// Since returns the time since the current step was due.
func (v *Visit) Since() time.Duration { return v.Now() - v.due }

// Context ends when flows must end: when the run is cancelled, or when its grace is over.
func (v *Visit) Context() context.Context { return v.crowd.ctx }

// Within returns the timeout for a request for which a customer waits up to d: not beyond the end of the run's grace,
// and at least a millisecond. See Client.DoWithin.
func (v *Visit) Within(d time.Duration) time.Duration {
	return max(min(d, time.Duration(v.crowd.cut.Load())-v.Now()), time.Millisecond)
}

// Ended returns the verdict of a flow that stops because the run is over, after Think or Wait has returned false.
func (v *Visit) Ended() Verdict { return Verdict{Outcome: Abandoned, Reason: EndedReason} }

// Source returns a source of random numbers that depend only on the run's seed and the visit's number.
func (v *Visit) Source() *rand.PCG {
	if v.source == nil {
		v.source = rand.NewPCG(Mix(v.crowd.Seed, uint64(v.N)), Mix(^v.crowd.Seed, uint64(v.N)))
	}
	return v.source
}

// Uniform draws a number from [0, 1).
func (v *Visit) Uniform() float64 { return uniform(v.Source()) }

// Lognormal draws a duration, such as a time to think (see the function Lognormal).
func (v *Visit) Lognormal(mean time.Duration, variation float64) time.Duration {
	return Lognormal(v.Source(), mean, variation)
}
