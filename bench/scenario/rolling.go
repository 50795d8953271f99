package scenario

import (
	"context"
	"fmt"
	"slices"
	"time"

	"netbank/bench/demo"
	"netbank/bench/people"
	"netbank/bench/report"
)

// rolling restarts every node under load, and replaces one that has lost its disk.
func rolling() *Scenario {
	return &Scenario{
		Name:     "rolling",
		Help:     "every node is restarted, one after the other, and one that has lost its disk is replaced: do customers notice?",
		Defaults: Options{Seconds: 8, Nodes: 3, Workers: 2, Rate: 60, Customers: 20_000, Pace: .1, CoreModel: "fixed:15ms", CoreSeats: 64},
		Short:    Options{Seconds: 5, Customers: 5000},
		cluster:  true,
		run:      func(ctx context.Context, b *bench) error { return b.rolling(ctx) },
	}
}

func (b *bench) rolling(ctx context.Context) error {
	b.result.Asked = "What do customers notice of an upgrade? One after the other, every node is stopped and started again. Then a coordinator fails and loses its disk, " +
		"and a new one replaces it. Customers who get no answer or are refused try once more, immediately, but not a third time. Does anybody need a third try?"
	steps := b.Nodes + b.Workers + 1
	b.Plan(time.Duration(steps)*b.measure() + 70*time.Second)
	if err := b.raise(ctx, Bank{PasswordHash: "cheap"}); err != nil {
		return err
	}
	defer b.lower()
	b.Do(fmt.Sprintf("%.0f customers per second", b.Rate))
	var events []report.Disturbance
	roll := func(ctx context.Context) error { return b.roll(ctx, &events) }
	phase := report.Phase{Name: "rolling", What: "whole payments while nodes are restarted and replaced"}
	o, err := b.disturbed(ctx, phase, b.onceMoreAtOnce(), roll)
	if err != nil {
		return err
	}
	stallsOf(o.Confirmations, events, b.result.Started, b.loadEnd)
	b.result.Disturbances = events
	b.answers(o.Confirmations)
	failed := o.Load.Offered - o.Load.Completed - o.Load.Reasons[people.ReasonRejected]
	b.headline(report.Headline{
		Name: "customers who needed a third try", Value: float64(failed), Unit: "customers", Against: "the allowed maximum", Baseline: 0,
		Text: "Customers who, at any step, got no answer or were refused twice.",
	})
	longest := 0.
	for _, e := range events {
		longest = max(longest, e.LongestMs)
	}
	b.headline(report.Headline{
		Name: "longest wait", Value: longest, Unit: "ms", Against: "the allowed maximum", Baseline: ms(stallLongest),
		Text: "The longest time that a customer waited from pressing the button until the definite answer.",
	})
	return b.audit(ctx, "")
}

// roll restarts each node and replaces one. It does not choose who leads: whenever a leader is restarted, another node
// takes over.
func (b *bench) roll(ctx context.Context, events *[]report.Disturbance) error {
	nodes, err := b.target.Cluster.Nodes(ctx)
	if err != nil {
		return err
	}
	step := func(what, name string, do func() error) error {
		began := time.Now()
		e := report.Disturbance{What: what, Node: name, Second: began.Sub(b.result.Started).Seconds()}
		if err := do(); err != nil {
			return fmt.Errorf("%s %s: %w", what, name, err)
		}
		e.ReadyMs = float64(time.Since(began)) / 1e6
		*events = append(*events, e)
		// Leave time for the effects of this step, so that they are not attributed to the next one.
		return pause(ctx, max(b.measure()-time.Since(began), b.measure()/8))
	}
	c := b.target.Cluster
	for _, n := range nodes {
		err := step("restart", n.Name, func() error {
			if err := c.Stop(ctx, n.Name); err != nil {
				return err
			}
			return c.Start(ctx, n.Name)
		})
		if err != nil {
			return err
		}
	}
	i := slices.IndexFunc(nodes, func(n demo.Node) bool { return n.PeerAddr != "" }) // the first coordinator
	return step("replace", nodes[i].Name, func() error {
		if err := c.Kill(ctx, nodes[i].Name); err != nil {
			return err
		}
		return c.Replace(ctx, nodes[i].Name)
	})
}
