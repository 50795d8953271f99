package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Outcome is how a request ended, or a flow of several.
type Outcome uint8

// The outcomes. Only Completed is a success. A refusal is not a failure, because the server meant it.
const (
	Completed Outcome = iota
	Refused           // the server said in an orderly way that it does not take the request now
	Failed            // anything else
	Abandoned         // the customer gave up, or the run ended, before there was a definite answer
	InDoubt           // the server said that it does not know yet
)

// Verdict is an outcome and, unless it is Completed, the reason: a few words that are the same for all requests.
type Verdict struct {
	Outcome Outcome
	Reason  string
	// Late means that the request was completed but has missed an objective that the run does not know, such as that of
	// one step.
	Late bool
	// Latency is the latency that a flow gives itself, such as its time without the thinking. 0 means the time since
	// its intended start.
	Latency time.Duration
}

// Work makes the nth request of a run, counted from 0, or a flow of several, and judges the answer. It runs in the
// goroutine of its client.
type Work func(c *Client, n int64) Verdict

// Run has the settings that closed and open runs have in common.
type Run struct {
	Pool *Pool
	Work Work
	// WarmUp is the time before the measurement. Its requests count only in Result.WarmUp.
	WarmUp time.Duration
	// Measure is the length of the measurement.
	Measure time.Duration
	// From is the number of the first request. Another run of the same work can continue with Result.Next.
	From int64
	// Limit ends a closed run after this many requests have begun. 0 means no limit.
	Limit int64
	// SLO is the latency within which a completed request counts in Result.InSLO; 0: any.
	SLO time.Duration

	pace pace // nil means that of the operating system
}

// Bounds of a run.
const (
	MeasureMax = 24 * time.Hour
	// BacklogMax is how many arrivals of an open run can wait for a connection. Further ones are dropped.
	BacklogMax = 1 << 16
	// DroppedMax is the greatest share of dropped arrivals with which a run is valid.
	DroppedMax = 0.001
	// reasonsMax is how many reasons are counted separately.
	reasonsMax = 64
)

func (r *Run) check() error {
	switch {
	case r.Pool == nil || r.Work == nil:
		return errors.New("load: a run needs a pool and work")
	case r.SLO < 0:
		return fmt.Errorf("load: an SLO of %v; it is 0 for none, or longer", r.SLO)
	case r.Measure <= 0 || r.WarmUp < 0 || r.Measure+r.WarmUp > MeasureMax:
		return fmt.Errorf("load: a run of %v after a warm-up of %v; it may last up to %v", r.Measure, r.WarmUp, MeasureMax)
	}
	return nil
}

// Closed keeps every connection of the pool busy, and measures how much is completed. It counts a request by when it
// ended: in the measured time or in the warm-up; requests that end later do not count.
func Closed(ctx context.Context, run Run) (*Result, error) {
	if err := run.check(); err != nil {
		return nil, err
	}
	if err := run.Pool.Open(ctx); err != nil {
		return nil, err
	}
	t := newTally(run.WarmUp, run.WarmUp+run.Measure, run.SLO, nil)
	lasts := make([]time.Duration, len(run.Pool.Clients)) // when each connection's last measured request ended
	var next, stopped atomic.Int64
	next.Store(run.From)
	until := run.WarmUp + run.Measure
	t.start = time.Now()
	var wait sync.WaitGroup
	for i, c := range run.Pool.Clients {
		wait.Go(func() {
			began := time.Since(t.start)
			for began < until && ctx.Err() == nil {
				n := next.Add(1) - 1
				if run.Limit > 0 && n >= run.From+run.Limit {
					stopped.Store(1)
					break
				}
				v := run.Work(c, n)
				done := time.Since(t.start)
				if done < until {
					t.end(i, ended{measured: done >= run.WarmUp, closed: true, at: done, latency: own(&v, done-began)}, &v)
					lasts[i] = done
				}
				began = done
			}
		})
	}
	wait.Wait()
	measured := run.Measure
	if stopped.Load() != 0 {
		// No work is left, so the measured time ends with the last answer.
		measured = max(0, slices.Max(lasts)-run.WarmUp)
	}
	r := t.result(measured)
	r.Next = next.Load()
	if run.Limit > 0 {
		r.Next = min(r.Next, run.From+run.Limit)
	}
	return r, ctx.Err()
}

// own returns the latency that a verdict gives, or otherwise the one that was measured.
func own(v *Verdict, seen time.Duration) time.Duration {
	if v.Latency > 0 {
		return v.Latency
	}
	return seen
}
