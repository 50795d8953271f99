package scenario

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"netbank/bench/report"
)

// Limits of the scenario failover.
const (
	// stallObjective is the time within which a confirmation should have a definite answer if the leader dies
	// meanwhile. stallLongest is the time within which it must have one.
	stallObjective = 2 * time.Second
	stallLongest   = 5 * time.Second
)

// failover kills leaders under load.
func failover() *Scenario {
	return &Scenario{
		Name:     "failover",
		Help:     "the leader is killed again and again: what do customers who confirm a payment notice?",
		Defaults: Options{Seconds: 8, Kills: 20, Nodes: 3, Workers: 2, Rate: 60, Down: .2, Customers: 20_000, Pace: .1, CoreModel: "fixed:15ms", CoreSeats: 64},
		Short:    Options{Kills: 2, Seconds: 6, Customers: 5000},
		cluster:  true,
		run:      func(ctx context.Context, b *bench) error { return b.failover(ctx) },
	}
}

func (b *bench) failover(ctx context.Context) error {
	b.result.Asked = "What do customers notice when the leader dies, the node that decides about all payments? Customers come from the shop at a steady rate, sign in and confirm at any node. Again and again, " +
		"the leader is killed without warning and started again a little later. Customers who get no answer or are refused try once more, immediately, but not a third time. " +
		"Does every customer learn the payment's outcome, and how long does it take?"
	b.Plan(time.Duration(b.Kills)*b.measure() + 70*time.Second)
	if err := b.raise(ctx, Bank{PasswordHash: "cheap"}); err != nil {
		return err
	}
	defer b.lower()
	b.Do(fmt.Sprintf("%.0f customers per second, %d kills", b.Rate, b.Kills))
	var events []report.Disturbance
	kill := func(ctx context.Context) error { return b.killLeaders(ctx, &events) }
	o, err := b.disturbed(ctx, report.Phase{Name: "failover", What: "whole payments while leaders are killed"}, b.onceMoreAtOnce(), kill)
	if err != nil {
		return err
	}
	stallsOf(o.Confirmations, events, b.result.Started, b.loadEnd)
	b.result.Disturbances = events
	b.answers(o.Confirmations)
	var waits, gaps []float64
	for _, e := range events {
		waits, gaps = append(waits, e.LongestMs), append(gaps, e.GapMs)
	}
	for _, h := range []report.Headline{
		{
			Name: "longest wait, in 95 % of kills", Value: quantile(waits, .95), Unit: "ms", Against: "the allowed maximum", Baseline: ms(stallObjective),
			Text: "In 95 % of the kills, no customer waited longer than this from pressing the button until the definite answer, over all tries and pages.",
		},
		{Name: "longest wait, in the worst kill", Value: slices.Max(waits), Unit: "ms", Against: "the allowed maximum", Baseline: ms(stallLongest), Text: "The same for all kills."},
		{Name: "longest wait, in half of kills", Value: quantile(waits, .5), Unit: "ms", Against: "the allowed maximum", Baseline: ms(stallObjective), Text: "The same for half of the kills."},
		{Name: "longest time without a payment", Value: slices.Max(gaps), Unit: "ms", Against: "the median of all kills", Baseline: quantile(gaps, .5), Text: "The longest time after a kill in which no customer was told that a payment succeeded."},
	} {
		b.headline(h)
	}
	b.note("A killed node was started again after %v.", b.downtime())
	b.leftOut("Machines that fail together with their network. Here, connections to a killed node are reset at once. If the whole machine is gone, the browser waits until its own timeout.")
	return b.audit(ctx, "")
}

// killLeaders kills the leader once in every period. Slow restarts delay the kills. The last restart is followed by at
// least half a period.
func (b *bench) killLeaders(ctx context.Context, events *[]report.Disturbance) error {
	random := rand.New(rand.NewPCG(b.Seed, 1))
	began := time.Now()
	for i := range b.Kills {
		// Choose a random moment in the first quarter of each period, so that the kills do not coincide with
		// regular activity of the machine.
		at := began.Add(time.Duration((float64(i) + random.Float64()/4) * float64(b.measure())))
		if err := pause(ctx, time.Until(at)); err != nil {
			return err
		}
		e, err := b.killLeader(ctx)
		if err != nil {
			return err
		}
		*events = append(*events, e)
	}
	return pause(ctx, max(time.Duration(b.Kills)*b.measure()-time.Since(began), b.measure()/2))
}

// killLeader kills the leader, starts it again after the downtime, and waits until it is ready.
func (b *bench) killLeader(ctx context.Context) (e report.Disturbance, _ error) {
	name, err := b.leader(ctx)
	if err != nil {
		return e, err
	}
	e = report.Disturbance{What: "kill -9", Node: name, Second: time.Since(b.result.Started).Seconds()}
	if err := b.target.Cluster.Kill(ctx, name); err != nil {
		return e, err
	}
	if err := pause(ctx, b.downtime()); err != nil {
		return e, err
	}
	again := time.Now()
	err = b.target.Cluster.Start(ctx, name)
	e.ReadyMs = ms(time.Since(again))
	return e, err
}

func (b *bench) downtime() time.Duration { return time.Duration(b.Down * float64(time.Second)) }

func ms(d time.Duration) float64 { return float64(d) / 1e6 }
