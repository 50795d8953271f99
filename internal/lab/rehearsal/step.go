package rehearsal

import (
	"math"
	"slices"
	"syscall"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/cluster/verdict"
	"netbank/frontend/ops"
)

// Step is what happened at one rate. Rates are payments a second. They and the bank's figures are means of the time after
// the warm-up.
type Step struct {
	Rate      int                `json:"rate"`
	Offered   float64            `json:"offered"` // arrivals are random, so it differs from Rate
	Paid      float64            `json:"paid"`
	Sustained bool               `json:"sustained"`
	PaidBy    map[string]float64 `json:"paidBy"` // by the way to pay

	// The generator's counts, of the whole step.
	Arrivals    int64            `json:"arrivals"`
	Requests    int64            `json:"requests"`    // of browsers
	Connections int64            `json:"connections"` // that browsers opened
	Failed      int64            `json:"failed"`
	Unsent      int64            `json:"unsent"`      // for lack of memory, files or ports
	Reasons     map[string]int64 `json:"reasons"`     // of all that were not paid
	LagMillis   int64            `json:"lagMillis"`   // nine in ten arrivals began at most so late
	VisitMillis int64            `json:"visitMillis"` // 99 in 100 who paid took at most so long, in the slowest way
	Timeline    []load.Second    `json:"timeline"`

	// The bank's figures.
	CoreMillis float64         `json:"coreMillis"`
	Seats      float64         `json:"seats"` // taken
	Limit      float64         `json:"limit"` // the seats that the bank allowed, up to Ceiling
	Ceiling    int             `json:"ceiling"`
	Line       float64         `json:"line"`
	Busy       float64         `json:"busy"`      // of the serving nodes' processors or password checks, 0 to 1
	CoreFull   float64         `json:"coreFull"`  // share of the time in which the bank named the core as its bottleneck
	NodesFull  float64         `json:"nodesFull"` // the same for the nodes, which a line can keep from looking busy
	Nodes      int             `json:"nodes"`     // that served customers
	Workers    int             `json:"workers"`
	Verdict    verdict.Finding `json:"verdict,omitzero"` // why payments were held up; missing: the bank named no lasting cause
	Observation
}

// Observation is what was seen while a step ran. Shares are of the processor time, 0 to 1.
type Observation struct {
	Statuses     []ops.Status `json:"-"`
	Coordinators int          `json:"coordinators"`
	LeaderBusy   float64      `json:"leaderBusy"`  // of the busiest coordinator
	MachineBusy  float64      `json:"machineBusy"` // 0 unless the whole bank is on the generator's machine
}

// WarmUp returns how many seconds at the beginning of a step do not count.
func WarmUp(seconds int) int { return seconds / 3 }

// lossMax is the share of its payments that a sustained step may lack.
const lossMax = 0.02

// balance compares the arrivals of a period with its payments.
type balance struct{ offered, paid, underWay float64 }

// even allows for chance. The number of visits under way has a Poisson distribution at either end of the period, so the
// difference has twice their mean as its variance.
func (b balance) even() bool {
	const deviations = 2.5
	return b.offered-b.paid <= lossMax*b.offered+1+deviations*math.Sqrt(2*b.underWay)
}

// NewStep sums up the outcomes of all ways to pay. Each must keep up, or debits would hide a line of customers.
func NewStep(rate, seconds int, outcomes []*people.Outcome) Step {
	s := Step{Rate: rate, Sustained: true, PaidBy: map[string]float64{}, Reasons: map[string]int64{}, Timeline: make([]load.Second, seconds)}
	var all balance
	measured, completed := float64(seconds-WarmUp(seconds)), int64(0)
	for _, o := range outcomes {
		var way balance
		r := o.Load
		for i, second := range r.Timeline[:min(seconds, len(r.Timeline))] {
			s.Timeline[i].Offered += second.Offered
			s.Timeline[i].Completed += second.Completed
			if i >= WarmUp(seconds) {
				way.offered, way.paid = way.offered+float64(second.Offered), way.paid+float64(second.Completed)
			}
		}
		way.underWay = way.offered / measured * float64(r.Latency.ValueAtPercentile(10)) / 1e9 // the fastest have not queued
		all = balance{all.offered + way.offered, all.paid + way.paid, all.underWay + way.underWay}
		s.Sustained, s.PaidBy[o.Name], completed = s.Sustained && way.even(), way.paid/measured, completed+r.Completed
		s.Arrivals += r.Offered
		s.Requests += o.Requests
		s.Connections += o.Connections
		s.Failed += r.Failed - o.Unserved // customers run out only when the bank keeps them waiting
		s.Unsent += r.Dropped + r.Reasons[load.Reason(syscall.EMFILE)] + r.Reasons[load.Reason(syscall.EADDRNOTAVAIL)]
		s.LagMillis = max(s.LagMillis, r.Lag.ValueAtPercentile(90)/1e6)
		s.VisitMillis = max(s.VisitMillis, r.Latency.ValueAtPercentile(99)/1e6)
		for reason, n := range r.Reasons {
			s.Reasons[reason] += n
		}
	}
	s.Offered, s.Paid = all.offered/measured, all.paid/measured
	s.Sustained = s.Sustained && all.even() && completed > 0 && !s.many(s.Failed)
	return s
}

// many reports whether a step cannot be sustained without so many of its arrivals.
func (s *Step) many(n int64) bool { return float64(n) > lossMax*float64(s.Arrivals) }

// Observe adds what the bank has said of itself after the warm-up.
func (s *Step) Observe(seen Observation, seconds []verdict.Sample, scale *ops.Scale) {
	s.Observation = seen
	s.observeCoordinators(seen.Statuses)
	s.Verdict = prevailing(seen.Statuses)
	statuses := slices.DeleteFunc(seen.Statuses, func(status ops.Status) bool { return status.Bottleneck == nil })
	for _, status := range statuses {
		weight, limit := 1/float64(len(statuses)), status.Bottleneck
		s.Seats += weight * float64(status.Seats)
		s.Limit += weight * float64(status.Limit)
		s.Busy += weight * float64(max(limit.SignIn, limit.Processor, limit.Connections)) / 100
		if s.Nodes = limit.Nodes; limit.What == string(verdict.BottleneckCore) {
			s.CoreFull += weight
		} else if limit.WorkersHelp {
			s.NodesFull += weight
		}
	}
	var flow verdict.Flow
	for _, second := range seconds {
		flow, s.Line = flow.Plus(second.Flow), s.Line+float64(second.Line)/float64(len(seconds))
	}
	s.CoreMillis, s.Ceiling = float64(flow.LatencyMillis), scale.Ceilings[min(int(scale.Level.Value), len(scale.Ceilings)-1)]
	for _, worker := range scale.Nodes {
		if worker.Ready {
			s.Workers++
		}
	}
	if s.Nodes == 0 { // with debits alone, the bank counts no node as serving
		s.Nodes = s.Workers + s.Coordinators
		s.Busy = s.LeaderBusy
	}
}

// observeCoordinators takes the load that each coordinator reports, also one that serves no customers.
func (s *Step) observeCoordinators(statuses []ops.Status) {
	percent := map[uint32]int{}
	reports := map[uint32]int{}
	for _, status := range statuses {
		if status.Cluster == nil {
			continue
		}
		for _, n := range status.Cluster.Nodes {
			if n.Role == ops.RoleCoordinator && n.Load != nil {
				percent[n.Node] += n.Load.Processor
				reports[n.Node]++
			}
		}
	}
	s.Coordinators = len(reports)
	for node, n := range reports {
		s.LeaderBusy = max(s.LeaderBusy, float64(percent[node])/float64(100*n))
	}
}

// prevailing returns the latest finding of the cause that the verdicts named most often, if a third of them did. More cannot be
// asked, because a verdict takes some seconds to name a cause.
func prevailing(statuses []ops.Status) (most verdict.Finding) {
	counts := map[Cause]int{}
	for _, status := range statuses {
		if status.Health == nil {
			continue
		}
		for _, f := range status.Health.Findings() {
			if cause := causeOf(f); cause != Unknown {
				counts[cause]++
				if counts[cause] >= counts[causeOf(most)] && 3*counts[cause] >= len(statuses) {
					most = f
				}
				break
			}
		}
	}
	return most
}
