package load

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Result is what a run has measured. Requests or flows of the warm-up and the cool-down count only in WarmUp.
type Result struct {
	WarmUp    int64 // finished requests that were due before or after the measured time
	Offered   int64 // requests that were due in the measured time
	Completed int64
	InSLO     int64 // completed within the run's SLO from the intended start, and not Late; without an SLO, all that were not Late
	Refused   int64
	Failed    int64
	Abandoned int64
	InDoubt   int64
	Dropped   int64            // open runs: the generator had no room for them
	Reasons   map[string]int64 // of everything that was not completed and not dropped
	Elapsed   time.Duration    // the time in which Completed were completed
	Next      int64            // the number after that of the last request, in all shares together
	// AtOnce is the most flows at the same time during the measurement. In merged results it is the sum, so the true
	// number may be lower. It is set by runs of flows only.
	AtOnce int64

	// Latency is that of completed requests: in an open run from the intended start, in a closed run from the sending.
	// A flow may give its own (Verdict.Latency).
	Latency *hdrhistogram.Histogram
	// Service is the latency from the sending, which does not include the wait for a connection. It is set by Open
	// only.
	Service *hdrhistogram.Histogram
	// Lag is how late the generator itself was: its pacer with arrivals, and its timers at the end of customers'
	// thinking. It is included in Latency. It is set by open runs and runs of flows.
	Lag *hdrhistogram.Histogram
	// Steps has the steps of flows, in the order of CrowdRun.Steps.
	Steps []StepResult
	// Timeline has an element for each second after the warm-up, until the last request has ended. The sum over all
	// seconds gives the counts above.
	Timeline []Second
}

// StepResult is the result of one step of the flows.
type StepResult struct {
	Name      string        `json:"name"`
	SLO       time.Duration `json:"sloNs"`
	Completed int64         `json:"completed"`
	InSLO     int64         `json:"inSLO"` // completed within SLO from the intended start; without an SLO, all that were completed
	Refused   int64         `json:"refused"`
	Failed    int64         `json:"failed"`
	Abandoned int64         `json:"abandoned"`
	InDoubt   int64         `json:"inDoubt"`
	// Latency is that of completed steps, from their intended start: the end of the thinking before.
	Latency *hdrhistogram.Histogram `json:"-"`
}

// Second is one second of a run. Offered and Dropped count by when a request was due (in closed runs, by when it
// ended), everything else by when it ended. So requests that were offered in one second may be completed in a later
// one.
type Second struct {
	Offered   int64 `json:"offered"`
	Completed int64 `json:"completed"`
	InSLO     int64 `json:"inSLO"`
	Refused   int64 `json:"refused"`
	Failed    int64 `json:"failed"`
	Abandoned int64 `json:"abandoned"`
	InDoubt   int64 `json:"inDoubt"`
	Dropped   int64 `json:"dropped"`
	// UnderWay is the number of flows at the end of the second, including those of warm-up and cool-down. It is set by
	// runs of flows only.
	UnderWay int64 `json:"underWay"`
}

// PerSecond returns the rate of completed requests.
func (r *Result) PerSecond() float64 {
	if r.Elapsed <= 0 {
		return 0
	}
	return float64(r.Completed) / r.Elapsed.Seconds()
}

// Void returns an error if the run must not be used, because the generator could not keep up.
func (r *Result) Void() error {
	if float64(r.Dropped) > DroppedMax*float64(r.Offered) {
		return fmt.Errorf("load: the generator dropped %d of %d requests, more than %.1f %%: give it more connections or a lower rate", r.Dropped, r.Offered, 100*DroppedMax)
	}
	return nil
}

// Merge adds the result of another process that has run another share of the same load at the same time. The sum is
// what one process would have measured, except AtOnce: the two may have had their most flows at different moments.
// After an error the result is unchanged.
func (r *Result) Merge(o *Result) error {
	if o == nil || o == r {
		return errors.New("load: a result can be merged with another result only")
	}
	sameStep := func(a, b StepResult) bool { return a.Name == b.Name && a.SLO == b.SLO }
	if !slices.EqualFunc(r.Steps, o.Steps, sameStep) {
		return fmt.Errorf("load: results of different steps cannot be merged: %v and %v", stepNames(r.Steps), stepNames(o.Steps))
	}
	r.WarmUp += o.WarmUp
	r.Offered += o.Offered
	r.Completed += o.Completed
	r.InSLO += o.InSLO
	r.Refused += o.Refused
	r.Failed += o.Failed
	r.Abandoned += o.Abandoned
	r.InDoubt += o.InDoubt
	r.Dropped += o.Dropped
	r.AtOnce += o.AtOnce
	r.Elapsed, r.Next = max(r.Elapsed, o.Elapsed), max(r.Next, o.Next)
	if r.Reasons == nil {
		r.Reasons = map[string]int64{}
	}
	addReasons(r.Reasons, o.Reasons)
	r.Latency = mergeHistograms(r.Latency, o.Latency)
	r.Service = mergeHistograms(r.Service, o.Service)
	r.Lag = mergeHistograms(r.Lag, o.Lag)
	r.Steps = slices.Clone(r.Steps)
	for i := range r.Steps {
		r.Steps[i].add(&o.Steps[i])
	}
	r.Timeline = slices.Clone(r.Timeline)
	for i := range o.Timeline {
		if i == len(r.Timeline) {
			r.Timeline = append(r.Timeline, Second{})
		}
		r.Timeline[i].add(&o.Timeline[i])
	}
	return nil
}

func stepNames(steps []StepResult) []string {
	var names []string
	for _, s := range steps {
		names = append(names, s.Name)
	}
	return names
}

func (s *StepResult) add(o *StepResult) {
	s.Completed += o.Completed
	s.InSLO += o.InSLO
	s.Refused += o.Refused
	s.Failed += o.Failed
	s.Abandoned += o.Abandoned
	s.InDoubt += o.InDoubt
	s.Latency = mergeHistograms(s.Latency, o.Latency)
}

func (s *Second) add(o *Second) {
	s.Offered += o.Offered
	s.Completed += o.Completed
	s.InSLO += o.InSLO
	s.Refused += o.Refused
	s.Failed += o.Failed
	s.Abandoned += o.Abandoned
	s.InDoubt += o.InDoubt
	s.Dropped += o.Dropped
	s.UnderWay += o.UnderWay
}

// addReasons adds the counts of reasons to others. At most reasonsMax reasons are counted separately.
func addReasons(into, from map[string]int64) {
	names := slices.Sorted(maps.Keys(from)) // the order of a map must not decide which ones are counted as "other"
	for _, why := range names {
		addReason(into, why, from[why])
	}
}

func addReason(into map[string]int64, why string, n int64) {
	if _, known := into[why]; !known && len(into) >= reasonsMax {
		why = "other"
	}
	into[why] += n
}

// mergeHistograms adds a histogram to another and returns the sum. Either may be nil.
func mergeHistograms(into, from *hdrhistogram.Histogram) *hdrhistogram.Histogram {
	if from == nil {
		return into
	}
	if into == nil {
		into = NewHistogram()
	}
	into.Merge(from)
	return into
}
