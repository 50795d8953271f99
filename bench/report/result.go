package report

import (
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"netbank/bench/audit"
	"netbank/bench/load"
	"netbank/bench/machine"
)

// Version is the version of the JSON schema. It increases with every change that readers of the file must know about.
const Version = 6

// Schema is the JSON schema of Result.
//
//go:embed schema.json
var Schema []byte

// Result is one run of a scenario. Durations are in nanoseconds if the name ends in Ns, and in seconds if it ends in
// Seconds.
type Result struct {
	Version     int             `json:"version"`
	Scenario    string          `json:"scenario"`
	Started     time.Time       `json:"started"`
	TookSeconds float64         `json:"tookSeconds"`
	Seed        uint64          `json:"seed"`
	Command     string          `json:"command"` // repeats the run when entered as it is; empty: not recorded
	Asked       string          `json:"asked"`   // one paragraph in plain words: the question that this run answers
	Headlines   []Headline      `json:"headlines"`
	Setting     Setting         `json:"setting"`
	Machine     machine.Machine `json:"machine"`
	Generators  int             `json:"generators"` // processes that generated the load; 0 means 1
	Phases      []Phase         `json:"phases"`
	// Disturbances are what was done to a cluster's nodes under load, in order of time.
	Disturbances []Disturbance `json:"disturbances,omitempty"`
	// Scalings are operators' changes to the number of workers under load, in order of time.
	Scalings []Scaling `json:"scalings,omitempty"`
	// Hours are those of a replayed day, one bank after the other.
	Hours    []Hour    `json:"hours,omitempty"`
	Profiles []Profile `json:"profiles"`
	// Audit is set if the run had one bank. If it had several, such as one per arm, Audits is set instead.
	Audit    *audit.Report `json:"audit,omitempty"`
	Audits   []Audited     `json:"audits"`
	Void     []string      `json:"void"`     // reasons why the figures must not be used
	Failures []string      `json:"failures"` // what the bank did wrong
	Notes    []string      `json:"notes"`    // what readers must know to judge the figures
	LeftOut  []string      `json:"leftOut"`  // what the run did not measure
}

// Headline is one of the few most important figures. Each has a baseline if possible: the same minute, machine and
// requests without the feature that is being measured.
type Headline struct {
	Name     string  `json:"name"`
	Value    float64 `json:"value"`
	Unit     string  `json:"unit"`     // such as "payments/s", "ms" or "%"
	Against  string  `json:"against"`  // what the baseline is; empty: there is none, and Text says why
	Baseline float64 `json:"baseline"` // in the same unit
	Text     string  `json:"text"`     // one sentence for readers who do not know the terms
}

// Audited is the audit of one of several banks.
type Audited struct {
	Of     string        `json:"of"` // an Arm, or another name for the bank
	Report *audit.Report `json:"report"`
}

// Disturbance is something that was done to a node, with its effects until the next one. A confirmation's wait lasts
// from the moment at which the customer wanted to send the code until the definite answer, over all tries and pages.
type Disturbance struct {
	What   string  `json:"what"` // such as "kill -9"
	Node   string  `json:"node"`
	Second float64 `json:"second"` // since Started
	// ReadyMs is the time from the node's start until it was ready again. For a restart, it counts from the request to
	// stop.
	ReadyMs float64 `json:"readyMs"`
	// Confirmations counts those for which this was the first disturbance during their wait, and those that were sent
	// after it and met none.
	Confirmations int     `json:"confirmations"`
	LongestMs     float64 `json:"longestMs"`  // the longest wait of these confirmations
	Late          int     `json:"late"`       // how many of them waited longer than two seconds
	Unanswered    int     `json:"unanswered"` // how many of them got no definite answer
	GapMs         float64 `json:"gapMs"`      // the longest time in which no customer was told that a payment succeeded
}

// Scaling is an operator's command that changes the number of workers, with its effects.
type Scaling struct {
	Command string  `json:"command"` // such as "netbank scale out --to 5"
	Second  float64 `json:"second"`  // since Started
	Workers int     `json:"workers"` // requested number
	DoneMs  float64 `json:"doneMs"`  // until the command returned, when the new workers serve customers or the surplus ones have left
	Most    int     `json:"most"`    // the highest number that ran at the same time, until the next command
	// SignInsPerSecond is the rate of sign-ins with this number of workers, counted by the customers. The period starts
	// when the balancer has given the new workers their full share.
	SignInsPerSecond float64 `json:"signInsPerSecond"`
	// Nodes are the new workers in the order of their first payment.
	Nodes []ScaledNode `json:"nodes,omitempty"`
}

// ScaledNode has the times from the command until a new worker first reached each state. 0: not observed.
type ScaledNode struct {
	Node      uint32  `json:"node"`
	JoinedMs  float64 `json:"joinedMs"`  // the leader knows the worker
	WarmMs    float64 `json:"warmMs"`    // the worker reports that it is ready
	ServingMs float64 `json:"servingMs"` // the worker has answered a customer who came through the balancer
	PaidMs    float64 `json:"paidMs"`    // the core has answered a payment that was admitted at this worker
}

// Hour is one hour of a replayed day at one bank. Customers count in the hour in which they came, and payments in that in
// which they ended.
type Hour struct {
	Arm    string `json:"arm"`
	Hour   int    `json:"hour"` // 0 to 23
	Came   int64  `json:"came"`
	Paid   int64  `json:"paid"`             // confirmed in time
	Late   int64  `json:"late"`             // confirmed too late
	Closed bool   `json:"closed,omitempty"` // the bank was closed, and nobody who came could reach it

	// The parts of Came and Paid that are debits under mandates. The rest are redirects.
	CameByMandate int64 `json:"cameByMandate,omitempty"`
	PaidByMandate int64 `json:"paidByMandate,omitempty"`
}

// Setting is the configuration of the bank under load.
type Setting struct {
	Nodes          int     `json:"nodes"`
	Workers        int     `json:"workers,omitempty"`
	Balancer       string  `json:"balancer,omitempty"`      // in front of a cluster's nodes; empty: the lab's own
	WorkerSignIns  float64 `json:"workerSignIns,omitempty"` // passwords that a worker could check per second; 0: no limit but the machine's
	Connections    int     `json:"connections"`
	Seconds        float64 `json:"seconds"` // measured time of each phase
	Customers      int     `json:"customers"`
	CustomerTLS    bool    `json:"customerTLS"`
	PartnerTLS     string  `json:"partnerTLS"`
	PasswordHash   string  `json:"passwordHash"`
	CoreModel      string  `json:"coreModel"`
	CoreSpeed      float64 `json:"coreSpeed,omitempty"` // factor on the speed of the core's model; 0 means 1
	CoreSync       bool    `json:"coreSync"`            // the core syncs its disk before it answers
	CoreSeats      int     `json:"coreSeats"`
	CoreSought     bool    `json:"coreSought,omitempty"` // the gate searches for the best number of seats, up to CoreSeats
	JournalSync    bool    `json:"journalSync"`          // the bank syncs its journal before it answers
	Webhooks       bool    `json:"webhooks"`
	WebhookSeconds float64 `json:"webhookSeconds,omitempty"` // how long the partner takes to answer one
	// RecommendedWebhooks says that the partner got final states only, with the symmetric signature only.
	RecommendedWebhooks bool `json:"recommendedWebhooks,omitempty"`
	GeneratorShares     bool `json:"generatorShares"` // the generator runs on the measured machine
	// Processes are the kinds of process in the run. If there are several of a kind, their number follows, as in
	// "generator ×3".
	Processes []string `json:"processes,omitempty"`
}

// Phase is one measurement of a run.
type Phase struct {
	Name        string `json:"name"`
	What        string `json:"what"`
	Server      string `json:"server"` // bank or hello
	Loop        string `json:"loop"`   // closed or open
	Connections int    `json:"connections"`
	TLS         bool   `json:"tls"`
	// Unit is what is counted: requests, payments or flows.
	Unit string `json:"unit"`
	// Arm is the variant of the bank, in runs that compare several: ArmOn, ArmOff or another name. Empty: there is only
	// one.
	Arm string `json:"arm,omitempty"`
	// People describes the behaviour of the clients: thinking times, patience, retries. Empty: they behave like
	// machines.
	People string `json:"people,omitempty"`

	Multiple      float64 `json:"multiple,omitempty"`      // offered rate divided by PeakPerSecond; 0: not measured against the peak
	PeakPerSecond float64 `json:"peakPerSecond,omitempty"` // the highest rate that the core can reach, in Unit
	SLOSeconds    float64 `json:"sloSeconds,omitempty"`    // from the intended start; 0: everything completed is in time, unless one of its steps was late

	OfferedPerSecond float64          `json:"offeredPerSecond,omitempty"` // open loops: the scheduled rate
	WarmUp           int64            `json:"warmUp"`
	Offered          int64            `json:"offered"`
	Admitted         int64            `json:"admitted,omitempty"` // counted by the bank; 0: not recorded
	Waiting          int64            `json:"waiting,omitempty"`  // highest number in the bank's queue, counted by the bank
	Inside           int64            `json:"inside,omitempty"`   // highest number of calls in the core, counted by the bank
	Completed        int64            `json:"completed"`          // in time or late
	InSLO            int64            `json:"inSLO"`              // completed in time
	Refused          int64            `json:"refused"`
	Abandoned        int64            `json:"abandoned"` // the customer's patience ended before a definite answer
	InDoubt          int64            `json:"inDoubt"`   // the bank said that it does not know the outcome yet
	Failed           int64            `json:"failed"`
	Dropped          int64            `json:"dropped"`
	Reasons          map[string]int64 `json:"reasons,omitempty"`
	Seconds          float64          `json:"seconds"`
	PerSecond        float64          `json:"perSecond"`
	// SustainedPerSecond also counts the time until the phase's last notice and webhook had arrived; 0: not measured.
	SustainedPerSecond float64 `json:"sustainedPerSecond,omitempty"`
	// GoodputPercent is the rate of InSLO as a percentage of PeakPerSecond; 0 without a peak.
	GoodputPercent float64 `json:"goodputPercent,omitempty"`
	RequestsEach   int     `json:"requestsEach"`          // HTTP requests per Unit
	HoldsAtOnce    int64   `json:"holdsAtOnce,omitempty"` // highest number of concurrent flows

	Webhooks *Webhooks `json:"webhooks,omitempty"` // nil: there were none
	Rush     *Rush     `json:"rush,omitempty"`     // in overload and peers-overload

	Expansion *Expansion `json:"expansion,omitempty"`
	BookLater *BookLater `json:"bookLater,omitempty"`

	Latency *Quantiles `json:"latency"`
	Service *Quantiles `json:"service,omitempty"` // open loops: from the sending, which hides earlier waits
	Lag     *Quantiles `json:"lag,omitempty"`     // open loops: the generator's own delay

	Steps     []Step          `json:"steps,omitempty"`
	Timeline  []Second        `json:"timeline,omitempty"` // of the measured time, and after it until the last request ended
	Baseline  *Baseline       `json:"baseline,omitempty"`
	Processes map[string]Used `json:"processes,omitempty"`
	// OthersShare is the share of the machine's processor time that processes outside the run used.
	OthersShare float64 `json:"othersShare"`
	Reopened    int     `json:"reopened"` // connections that were opened again during the run
}

// Arms of the scenarios that compare the bank with and without admission control.
const (
	ArmOn  = "admission on"
	ArmOff = "admission off"
)

// PostgresCore is Setting.CoreModel for the PostgreSQL core, which has no model.
const PostgresCore = "postgres"

// shortArm returns the arm as part of a name: "on", "off", or the whole name.
func (p *Phase) shortArm() string { return strings.TrimPrefix(p.Arm, "admission ") }

// load returns the multiple as part of a name.
func (p *Phase) load() string { return strconv.FormatFloat(p.Multiple, 'g', 4, 64) + "x" }

// plain returns the name without the arm and multiple at its end. They make names unique within a run, but reports show
// them separately.
func (p *Phase) plain() string {
	name := p.Name
	if p.Multiple != 0 {
		name = strings.TrimSuffix(name, "-"+p.load())
	}
	if p.Arm != "" {
		name = strings.TrimSuffix(name, "-"+p.shortArm())
	}
	return name
}

// Step is one request of a flow, or one class of a mixed load. Counts that were not recorded are 0.
type Step struct {
	Name       string     `json:"name"`
	Latency    *Quantiles `json:"latency"`
	SLOSeconds float64    `json:"sloSeconds,omitempty"`
	Completed  int64      `json:"completed,omitempty"`
	InSLO      int64      `json:"inSLO,omitempty"`
	Refused    int64      `json:"refused,omitempty"`
	Abandoned  int64      `json:"abandoned,omitempty"`
	InDoubt    int64      `json:"inDoubt,omitempty"`
	Failed     int64      `json:"failed,omitempty"`
}

// Second is one second of a phase.
type Second = load.Second

// Baseline is the result of a server that does nothing, for the same requests from the same client, right before and
// after the phase.
type Baseline struct {
	Name      string  `json:"name"`
	Before    float64 `json:"beforePerSecond"`
	After     float64 `json:"afterPerSecond"`
	PerSecond float64 `json:"perSecond"` // mean of both
	Ratio     float64 `json:"ratio"`     // the phase's rate divided by PerSecond
	// CPURatio is the processor time per request of the baseline, server and client together, divided by that of the
	// phase. On an otherwise idle machine it is close to Ratio. On a busy machine, it is the more reliable of the two.
	CPURatio float64 `json:"cpuRatio"`
}

// Used is what a process used during a phase.
type Used struct {
	CPUSeconds float64 `json:"cpuSeconds"`
	ResidentMB int64   `json:"residentMB"` // at the end
}

// Quantiles summarise a histogram, in nanoseconds.
type Quantiles struct {
	Count int64   `json:"count"`
	Mean  float64 `json:"meanNs"`
	P50   int64   `json:"p50Ns"`
	P90   int64   `json:"p90Ns"`
	P99   int64   `json:"p99Ns"`
	P999  int64   `json:"p999Ns"`
	Max   int64   `json:"maxNs"`
	Curve []Point `json:"curve,omitempty"`
}

// Point is one point of a percentile curve.
type Point struct {
	Percentile float64 `json:"percentile"`
	Ns         int64   `json:"ns"`
}

// histogram has the methods that QuantilesOf needs.
type histogram interface {
	TotalCount() int64
	Mean() float64
	Max() int64
	ValueAtPercentile(float64) int64
}

// QuantilesOf summarises a histogram of nanoseconds. If curve is true, it adds the points of the percentile curve.
func QuantilesOf(h histogram, curve bool) *Quantiles {
	q := &Quantiles{Count: h.TotalCount()}
	if q.Count == 0 {
		return q
	}
	q.Mean, q.Max = h.Mean(), h.Max()
	q.P50, q.P90, q.P99, q.P999 = h.ValueAtPercentile(50), h.ValueAtPercentile(90), h.ValueAtPercentile(99), h.ValueAtPercentile(99.9)
	if !curve {
		return q
	}
	// Nine points from 0 to 90 %, nine from 90 to 99 %, and so on, as long as there are enough samples to distinguish
	// them.
	for tail := 1.; tail >= 1/float64(q.Count); tail /= 10 {
		for i := range 9 {
			p := 100 * (1 - tail*(1-.1*float64(i)))
			q.Curve = append(q.Curve, Point{p, h.ValueAtPercentile(p)})
		}
	}
	q.Curve = append(q.Curve, Point{100, q.Max})
	return q
}

// Count copies the counts and latencies of a run to the phase.
func (p *Phase) Count(r *load.Result) {
	p.WarmUp, p.Offered, p.Completed, p.Refused, p.Failed, p.Dropped = r.WarmUp, r.Offered, r.Completed, r.Refused, r.Failed, r.Dropped
	p.Reasons, p.Seconds, p.PerSecond = r.Reasons, r.Elapsed.Seconds(), r.PerSecond()
	p.InSLO, p.Abandoned, p.InDoubt, p.HoldsAtOnce = r.InSLO, r.Abandoned, r.InDoubt, r.AtOnce
	p.SetPeak(p.PeakPerSecond)
	p.Timeline = append([]Second{}, r.Timeline...)
	if len(r.Steps) > 0 {
		p.Steps = nil
	}
	for i := range r.Steps {
		s := &r.Steps[i]
		p.Steps = append(p.Steps, Step{
			Name: s.Name, SLOSeconds: s.SLO.Seconds(), Completed: s.Completed, InSLO: s.InSLO, Refused: s.Refused, Abandoned: s.Abandoned, InDoubt: s.InDoubt, Failed: s.Failed,
			Latency: QuantilesOf(s.Latency, false),
		})
	}
	p.Latency = QuantilesOf(r.Latency, true)
	if r.Service != nil {
		p.Service = QuantilesOf(r.Service, true)
	}
	if r.Lag != nil {
		p.Lag = QuantilesOf(r.Lag, false)
	}
}

// SetPeak sets the core's highest rate and computes GoodputPercent. It must be called again after InSLO or Seconds have
// changed; Count does this.
func (p *Phase) SetPeak(perSecond float64) {
	p.PeakPerSecond, p.GoodputPercent = perSecond, 0
	if p.PeakPerSecond > 0 && p.Seconds > 0 {
		p.GoodputPercent = 100 * float64(p.InSLO) / p.Seconds / p.PeakPerSecond
	}
}

// CPUEach returns the processor time in seconds that all processes of the run used per counted unit, or 0 if nothing
// was done.
func (p *Phase) CPUEach() float64 {
	done := p.done()
	if done == 0 {
		return 0
	}
	sum := 0.
	for _, u := range p.Processes {
		sum += u.CPUSeconds
	}
	return sum / float64(done)
}

// done returns how many requests ended, in any way, while processor time was measured.
func (p *Phase) done() int64 {
	return p.WarmUp + p.Completed + p.Refused + p.Abandoned + p.InDoubt + p.Failed
}

// OthersMax is the share of processor time used by other processes above which a report warns.
const OthersMax = .1

// Phase returns the phase with a name, or nil.
func (r *Result) Phase(name string) *Phase {
	for i := range r.Phases {
		if r.Phases[i].Name == name {
			return &r.Phases[i]
		}
	}
	return nil
}

// Errors of a complete run whose figures must not be used, or which found a fault of the bank.
var (
	ErrVoid   = errors.New("report: the run is void")
	ErrFailed = errors.New("report: the run failed")
)

// Err returns an error if the run failed or is void.
func (r *Result) Err() error {
	var errs []error
	if len(r.Failures) > 0 {
		errs = append(errs, fmt.Errorf("%w: %s", ErrFailed, strings.Join(r.Failures, "; ")))
	}
	if len(r.Void) > 0 {
		errs = append(errs, fmt.Errorf("%w: %s", ErrVoid, strings.Join(r.Void, "; ")))
	}
	return errors.Join(errs...)
}
