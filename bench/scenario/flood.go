package scenario

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// Rates of the scenario status-flood.
const (
	// floodConfirmations is the rate of confirmations per second, which stays the same all the time. A well-behaved
	// partner reads the status once per payment.
	floodConfirmations = 150.
	// flood is the factor by which status reads increase.
	flood = 100.
	// pollObjective is how long a partner may wait for a status.
	pollObjective = time.Second
)

// The parts of a round of status-flood.
const (
	floodQuiet     = "quiet"     // no more status reads than necessary
	floodElsewhere = "elsewhere" // the flood goes to the hello world server
	floodHere      = "flood"     // the flood goes to the bank
)

// floodRounds has each part once in each position, so that slow changes, such as a growing journal, affect all parts
// equally. Longer measurements repeat all rounds.
var floodRounds = [][]string{{floodQuiet, floodElsewhere, floodHere}, {floodElsewhere, floodHere, floodQuiet}, {floodHere, floodQuiet, floodElsewhere}}

// floodSeconds is the length of the longest part. Many short parts tell more than a few long ones: where a machine stops
// for a tenth of a second several times a minute, as guests of some hosts do, the 99th percentile of a long part is that
// of the machine, but the median of many short parts is not.
const floodSeconds = 5.

// statusFlood measures what a hundred times as many status polls do to customers who confirm.
func statusFlood() *Scenario {
	return &Scenario{
		Name:     "status-flood",
		Help:     "a hundred times as many status polls: do confirmations get slower?",
		Defaults: Options{Seconds: 10, Customers: 60_000},
		Short:    Options{Seconds: 2, Customers: 20_000},
		run:      func(ctx context.Context, b *bench) error { return b.statusFlood(ctx) },
	}
}

func (b *bench) statusFlood(ctx context.Context) error {
	b.result.Asked = "When payments are slow, partners' programs ask for their status again and again, and this must not make payments even slower. " +
		"Customers confirm payments at a steady rate, while partners first ask for each status once, and then a hundred times as often. What do the customers notice? In reality, partners have their own machines. Here, they " +
		"are a process that gets only processor time that no other process wants. But this machine still has to transfer their requests and the answers. So the same flood is also sent to a hello world server: " +
		"what customers notice of that flood is caused by the machine, and only the rest by the bank."
	repeat := math.Ceil(b.Seconds / floodSeconds)
	part := Options{Seconds: b.Seconds / repeat}
	b.Plan(time.Duration(repeat)*time.Duration(len(floodRounds)*len(floodRounds[0]))*(part.measure()+part.warmUp()+2*time.Second) + 15*time.Second)
	if err := b.raise(ctx, Bank{PasswordHash: "cheap", Afar: true}); err != nil {
		return err
	}
	defer b.lower()
	f := flooding{bench: b, part: part, p99: map[string][]float64{}, all: map[string]*load.Result{}}
	for round := range int(repeat) * len(floodRounds) {
		for _, polls := range floodRounds[round%len(floodRounds)] {
			b.Do(fmt.Sprintf("%s, round %d", polls, round+1))
			if err := f.measured(ctx, polls); err != nil {
				return err
			}
		}
	}
	for _, than := range []struct{ part, against, text string }{
		{floodQuiet, "with one status poll per payment", "The longest wait of 99 % of the customers while partners asked a hundred times as often as necessary."},
		{floodElsewhere, "with the same flood sent to a hello world server", "The difference is the delay that the bank's answers to the flood cause for its customers."},
	} {
		here, there := f.p99[floodHere], f.p99[than.part]
		b.headline(report.Headline{
			Name: "p99 of confirmations with a hundred times as many status polls", Value: median(here), Unit: "ms", Against: than.against, Baseline: median(there),
			Text: fmt.Sprintf("%s Median of the rounds: %.1f ms, compared with %.1f ms.", than.text, here, there),
		})
	}
	return b.audit(ctx, "")
}

// median returns the middle value, or the mean of the two in the middle. There must be at least one.
func median(of []float64) float64 {
	sorted := slices.Sorted(slices.Values(of))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// flooding is the state of status-flood.
type flooding struct {
	*bench
	part Options                 // has the length of a part
	p99  map[string][]float64    // of the confirmations in each round, in ms
	all  map[string]*load.Result // of all rounds, by the name of the phase
}

// measured measures a part of a round, and adds it to the phases of the other rounds.
func (f *flooding) measured(ctx context.Context, polls string) error {
	earlier := f.result.Phases
	results, err := f.once(ctx, polls)
	if err != nil {
		return err
	}
	f.p99[polls] = append(f.p99[polls], float64(results[0].Latency.ValueAtPercentile(99))/1e6)
	fresh := f.result.Phases[len(earlier):]
	f.result.Phases = slices.Clip(earlier)
	for i, p := range fresh {
		if err := f.add(p, results[i]); err != nil {
			return err
		}
	}
	return nil
}

// add adds the phase of a round to that of earlier rounds.
func (f *flooding) add(p report.Phase, r *load.Result) error {
	sum := f.all[p.Name]
	if sum == nil {
		f.all[p.Name], f.result.Phases = r, append(f.result.Phases, p)
		return nil
	}
	elapsed := sum.Elapsed + r.Elapsed
	if err := sum.Merge(r); err != nil {
		return err
	}
	sum.Elapsed, sum.Timeline = elapsed, nil // the seconds of different rounds are not the same seconds
	all := f.result.Phase(p.Name)
	all.Count(sum)
	for name, used := range p.Processes {
		used.CPUSeconds += all.Processes[name].CPUSeconds
		all.Processes[name] = used
	}
	all.OthersShare, all.Reopened = max(all.OthersShare, p.OthersShare), all.Reopened+p.Reopened
	return nil
}

// once measures a part of a round, and returns a result for each phase that it has added. The first is that of the
// customers.
func (f *flooding) once(ctx context.Context, part string) ([]*load.Result, error) {
	polls := func(perSecond float64) people.Job {
		return people.Job{Kind: people.Status, Curve: load.Constant(perSecond), WarmUp: f.part.warmUp(), Measure: f.part.measure(), Grace: overloadGrace, SLO: pollObjective, Connections: f.Connections}
	}
	few, confirm := polls(floodConfirmations), polls(floodConfirmations)
	confirm.Kind, confirm.SLO = people.Confirm, confirmObjective
	wait := func() (*load.Result, error) { return nil, nil }
	if part != floodQuiet {
		many, what, server := polls(floodConfirmations*(flood-1)), "status reads over the partner API, of random payments, from simulated remote machines", "bank"
		if part == floodElsewhere {
			many.Elsewhere, what, server = f.target.HelloTLS, "the same requests to a hello world server, from simulated remote machines", "hello"
		}
		var err error
		wait, err = f.prepareRemote(ctx, report.Phase{
			Name: "status-" + part, What: what, Server: server, TLS: true, Unit: "requests", RequestsEach: 1, OfferedPerSecond: floodConfirmations * (flood - 1),
		}, many)
		if err != nil {
			return nil, err
		}
	}
	outcomes, err := f.together(ctx, []report.Phase{
		{Name: "confirm-" + part, What: "payments confirmed by customers who are signed in, while partners poll", Server: "bank", Unit: "payments", RequestsEach: requestsEach[people.Confirm], OfferedPerSecond: floodConfirmations},
		{Name: "status-few-" + part, What: "status reads over the partner API, of random payments", Server: "bank", TLS: true, Unit: "requests", RequestsEach: 1, OfferedPerSecond: floodConfirmations},
	}, []people.Job{confirm, few})
	many, waited := wait()
	if err := errors.Join(err, waited); err != nil {
		return nil, err
	}
	results := []*load.Result{outcomes[0].Load, outcomes[1].Load}
	if many != nil {
		results = append(results, many)
	}
	return results, nil
}

// prepareRemote prepares a job for Target.Afar, which starts together with the next load. The returned function waits until
// the job ends, and adds its result as a phase.
func (b *bench) prepareRemote(ctx context.Context, p report.Phase, j people.Job) (wait func() (*load.Result, error), err error) {
	j.Name, j.Seed = p.Name, load.Mix(b.Seed, uint64(b.jobs))
	b.jobs++
	ctx, cancel := context.WithCancel(ctx)
	prepared, begin, done := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	var (
		before   usage
		outcomes []*people.Outcome
	)
	go func() {
		var err error
		outcomes, err = b.target.Afar.Run(ctx, b.target.Demo, []people.Job{j}, func() {
			close(prepared)
			select {
			case <-begin:
			case <-ctx.Done():
			}
		})
		done <- err
	}()
	select {
	case err := <-done:
		cancel()
		return nil, err
	case <-prepared:
	}
	b.onStart = func() {
		before = b.used()
		close(begin)
	}
	return func() (*load.Result, error) {
		defer cancel()
		if b.onStart != nil { // the load did not start
			b.onStart = nil
			return nil, nil
		}
		if err := <-done; err != nil {
			return nil, err
		}
		p.Loop, p.Connections, p.SLOSeconds = "open", j.Connections, j.SLO.Seconds()
		b.take(p, outcomes[0].Load, before)
		b.told = append(b.told, outcomes[0].Told...)
		return outcomes[0].Load, nil
	}, nil
}

// beforeAndAfter adds a headline that compares the 99th percentile of a phase with those of the quiet phases before and
// after it.
func (b *bench) beforeAndAfter(phase, busy, name, text string) {
	before, during, after := b.result.Phase(phase+"-quiet-before"), b.result.Phase(phase+"-"+busy), b.result.Phase(phase+"-quiet-after")
	if before == nil || during == nil || after == nil || before.Latency == nil || during.Latency == nil || after.Latency == nil {
		return
	}
	b.headline(report.Headline{
		Name: name, Value: float64(during.Latency.P99) / 1e6, Unit: "ms", Against: "before and after", Baseline: float64(before.Latency.P99+after.Latency.P99) / 2e6, Text: text,
	})
}
