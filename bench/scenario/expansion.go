package scenario

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

const (
	expansionScenario = "expansion"
	// expansionCore is so fast that it never binds, and is stated so that the bank need not find that out.
	expansionCore         = "servers:20"
	expansionCoreCapacity = 500
	// gainObjective is how many times as much three equal nodes should settle as one.
	gainObjective = 2.7
	// gainSpan is over how many seconds a gain must hold to count as reached. A single second says too little.
	gainSpan = 5
	// unequalObjective is the percentage of the equal nodes' rate that unequal ones should reach.
	unequalObjective = 85
)

// expansion adds workers in a rush, in which each node has a share of a processor that stands for a machine.
func expansion() *Scenario {
	return &Scenario{
		Name: expansionScenario,
		Help: "real password hashes, and a share of a processor for each node: do added machines add payments, and how soon? Needs HAProxy and control groups",
		Defaults: Options{
			Seconds: 30, Settle: 20, Rate: 45, Pace: 1. / 3, Customers: 8000, CoreModel: expansionCore, CoreSeats: 64, Line: true,
		},
		Short: Options{Seconds: 10},
		run:   func(ctx context.Context, b *bench) error { return b.expansion(ctx) },
	}
}

// expanded is what one bank has settled, in payments a second.
type expanded struct {
	*report.Expansion
	before, after float64
}

func (b *bench) expansion(ctx context.Context) error {
	b.result.Asked = fmt.Sprintf("%.0f customers a second come to a bank of one node, and sign in with real password hashes. That is more than it can serve, so they wait in line. "+
		"An operator adds two workers with `netbank scale out`. How many more payments are settled, how soon, and does anybody have to act again? "+
		"A second bank has nodes of unequal speed, with the same sum.", b.Rate)
	b.Plan(2 * (b.expansionLength() + overloadGrace))
	defer b.lower()
	equal, err := b.expand(ctx, "equal", []int{40, 40, 40})
	if err != nil {
		return err
	}
	unequal, err := b.expand(ctx, "unequal", []int{70, 25, 25})
	if err != nil {
		return err
	}
	b.result.Headlines = append(b.expansionHeadlines(equal, unequal), b.result.Headlines...)
	b.note("The machines are simulated. Each node and its hashing process get a share of one processor from a control group, so the rates are far lower than on real machines. Compare them only within a run.")
	b.note("The workers are standby workers, which run idle from the start. The single node also serves the shop and the line's polls, so three nodes can settle more than three times as much.")
	b.note("Customers take %v for a page, in the mean. Slower ones pay later after their turn, so the gain would show later.", b.expansionHabits().Think.SignIn.Round(time.Millisecond))
	b.leftOut("The time to start new machines.", "Customers' TLS, and the pages' style sheets and scripts.", "Customers who give up waiting in the line.", "Network delays and losses.")
	return nil
}

// expansionLength is that of a rush. Before the command and after it, the bank has time to settle, and is then measured.
func (b *bench) expansionLength() time.Duration { return 2 * b.commandAt() }

// commandAt is when in the rush the operator adds the workers. It is a whole second, as those of the timeline are.
func (b *bench) commandAt() time.Duration {
	return b.settle().Truncate(time.Second) + max(b.measure().Truncate(time.Second), time.Second)
}

func (b *bench) expansionHabits() people.Habits {
	h := people.Patient()
	h.Think = people.Think{SignIn: humanPage, Confirm: humanPage, Code: humanPage}.Times(b.Pace)
	h.Patience = browserPatience
	h.IgnoresWarning = true
	h.OwnOnceIn = true
	return h
}

// expand runs the rush at a new bank. percents has the shares of a processor, first the coordinator's.
func (b *bench) expand(ctx context.Context, name string, percents []int) (*expanded, error) {
	b.Do("starting a bank with " + name + " nodes")
	bank := Bank{PasswordHash: "standard", Balancer: HAProxy, Nginx: b.Nginx, NodePercents: percents, CoreCapacity: expansionCoreCapacity}
	if err := b.raise(ctx, bank); err != nil {
		return nil, err
	}
	o, seen, err := b.rushAndScaleOut(ctx, name, len(percents)-1)
	if err != nil {
		return nil, err
	}
	settled, err := b.settlements(ctx)
	if err != nil {
		return nil, err
	}
	whole := rush{length: b.expansionLength()}
	e := &expanded{Expansion: &report.Expansion{
		NodePercents: percents, CommandSecond: int(b.commandAt().Seconds()), Timeline: whole.timeline(o.Start, o, settled, seen),
	}}
	b.result.Phase(name).Expansion = e.Expansion
	from := int(b.Settle)
	e.before = settledMean(e.Timeline[from:e.CommandSecond])
	e.after = settledMean(e.Timeline[e.CommandSecond+from:])
	b.Say("  %-26s %9.1f payments/s before the command, and %.1f after it", "", e.before, e.after)
	if e.before == 0 {
		b.void("%s: the single node settled nothing; use an idle machine, or more --seconds", name)
	}
	if e.Timeline[len(e.Timeline)-1].Line == 0 {
		b.void("%s: the line was empty in the end, so the nodes could have served more than %v customers a second; use a higher --rate", name, b.Rate)
	}
	again := actedAgainHeadline(o, 0)
	again.Name += ": " + name + " nodes"
	b.headline(again)
	return e, b.audit(ctx, name)
}

// rushAndScaleOut offers the rush, and runs the operator's command in the middle of it.
func (b *bench) rushAndScaleOut(ctx context.Context, name string, workers int) (*people.Outcome, []observed, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var command errgroup.Group
	cluster := b.target.Cluster
	b.onStart = func() {
		command.Go(func() error {
			if err := pause(ctx, b.commandAt()); err != nil {
				return err
			}
			_, err := cluster.Scale(ctx, "out", strconv.Itoa(workers))
			return err
		})
	}
	b.Do(fmt.Sprintf("%.0f customers per second; after %v, an operator adds %d workers", b.Rate, b.commandAt(), workers))
	habits := b.expansionHabits()
	watch := b.watching(ctx, time.Second)
	o, err := b.alone(ctx, report.Phase{
		Name: name, What: "whole payments by password through the line, while an operator adds workers", Server: "bank", Unit: "payments",
		RequestsEach: requestsEach[people.Flow], OfferedPerSecond: b.Rate,
	}, people.Job{
		Kind: people.Flow, Curve: load.Constant(b.Rate), Measure: b.expansionLength(), Grace: habits.Watch + habits.Patience,
		Habits: habits, SLO: confirmObjective, Connections: customerConnections, Trace: true, Dismiss: true,
	})
	watch.end(ctx, b.target)
	if err != nil {
		return nil, nil, err
	}
	return o, watch.all, command.Wait()
}

func settledMean(seconds []report.RushSecond) float64 {
	var sum int64
	for _, s := range seconds {
		sum += s.Settled
	}
	return float64(sum) / float64(len(seconds))
}

// secondsUntil returns when after the command the first gainSpan ends in which the bank settled so many payments a second.
func (e *expanded) secondsUntil(rate float64) (seconds int, reached bool) {
	after := e.Timeline[e.CommandSecond:]
	for end := gainSpan; end <= len(after); end++ {
		if settledMean(after[end-gainSpan:end]) >= rate {
			return end, true
		}
	}
	return len(after), false
}

func (b *bench) expansionHeadlines(equal, unequal *expanded) []report.Headline {
	seconds, reached := equal.secondsUntil(gainObjective * equal.before)
	until := fmt.Sprintf("From the command to the end of the first %d seconds with that rate.", gainSpan)
	if !reached {
		until = "The bank never reached that rate. This is the time from the command to the end of the run."
	}
	return []report.Headline{{
		Name: "settled by three equal nodes", Value: equal.after / cmp.Or(equal.before, 1), Unit: "× the rate of one", Against: "the target", Baseline: gainObjective,
		Text: fmt.Sprintf("%.1f payments a second from %v s after the command on, and %.1f before it. Each node has %d %% of a processor.",
			equal.after, int(b.Settle), equal.before, equal.NodePercents[0]),
	}, {
		Name: fmt.Sprintf("time until %v times the rate", gainObjective), Value: float64(seconds), Unit: "s", Text: until,
	}, {
		Name: "settled by unequal nodes", Value: 100 * unequal.after / cmp.Or(equal.after, 1), Unit: "% of equal ones", Against: "the target", Baseline: unequalObjective,
		Text: fmt.Sprintf("%.1f payments a second with %s. The first of them alone settled %.1f.", unequal.after, unequal.Nodes(), unequal.before),
	}}
}
