package scenario

import (
	"context"
	"errors"
	"fmt"
	"time"

	"netbank/bench/people"
	"netbank/bench/report"
)

// entriesInFlight is how many entries the bank's leader commits at the same time (package cluster, EntriesInFlight).
const entriesInFlight = 2

// replicated measures the cost of a journal that is replicated to three nodes.
func replicated() *Scenario {
	return &Scenario{
		Name:     "replicated",
		Help:     "payments per second with three coordinators, compared with one node and with bare Raft",
		Defaults: Options{Seconds: 5, Nodes: 3, Customers: 60_000, Connections: 256, CoreSeats: 256, CoreFixed: true},
		Short:    Options{Seconds: 1, Customers: 10_000},
		cluster:  true,
		run:      func(ctx context.Context, b *bench) error { return b.replicated(ctx) },
	}
}

func (b *bench) replicated(ctx context.Context) error {
	b.result.Asked = "What does it cost that every payment is on the disks of a majority before it is acknowledged? Customers who are signed in confirm as fast as they get answers, first at one node " +
		"and then at a cluster. For comparison, the same number of bare Raft nodes commits entries of the same size, with the same log and settings. These nodes do nothing else, " +
		"so they show how much of the cluster's work is replication."
	b.Plan(3*b.measure() + 150*time.Second)
	nodes, workers := b.Nodes, b.Workers
	confirms := func(name string) (*people.Outcome, journaled, error) {
		b.Do(name + ": starting a bank")
		if err := b.raise(ctx, Bank{PasswordHash: "cheap"}); err != nil {
			return nil, journaled{}, err
		}
		defer b.lower()
		b.Do(name + ": customers sign in and confirm")
		var (
			before  journaled
			unseen  error
			profile func() error
		)
		b.onStart = func() {
			profile = b.profile(ctx, name, b.warmUp())
			before, unseen = b.target.journaled(ctx)
		}
		o, err := b.alone(ctx, report.Phase{
			Name: name, What: "payments confirmed by customers who are signed in", Server: "bank", Unit: "payments", RequestsEach: requestsEach[people.Confirm],
		}, people.Job{Kind: people.Confirm, AtOnce: b.Connections, WarmUp: b.warmUp(), Measure: b.measure(), Grace: overloadGrace, Connections: b.Connections})
		if err != nil {
			return nil, journaled{}, err
		}
		after, err := b.target.journaled(ctx)
		if err := errors.Join(unseen, err, profile()); err != nil {
			return nil, journaled{}, err
		}
		return o, journaled{after.entries - before.entries, after.commands - before.commands, after.bytes - before.bytes}, b.audit(ctx, name)
	}
	b.Nodes, b.Workers = 1, 0
	one, _, err := confirms("confirm-one-node")
	if err != nil {
		return err
	}
	b.Nodes, b.Workers = nodes, workers
	name := fmt.Sprintf("confirm-%d-coordinators", nodes)
	several, j, err := confirms(name)
	if err != nil {
		return err
	}
	done := float64(several.Load.Completed + several.Load.WarmUp)
	if j.entries == 0 || done == 0 {
		return fmt.Errorf("%s: %v payments with %v journal entries, so there is nothing to compare", name, done, j.entries)
	}
	bytes, each, commands := j.bytes/j.entries, j.commands/j.entries, j.commands/done
	b.Do(fmt.Sprintf("bare Raft, entries of %.0f bytes", bytes))
	raw, err := b.rig.BareRaft(ctx, int(bytes), entriesInFlight, b.measure())
	if err != nil {
		return err
	}
	capable := raw * each / commands
	b.Say("  bare Raft %.0f entries/s of %.0f bytes, enough for %.0f payments/s", raw, bytes, capable)
	b.headline(report.Headline{
		Name: "payments per second, replicated", Value: several.Load.PerSecond(), Unit: "payments/s", Against: "one node", Baseline: one.Load.PerSecond(),
		Text: fmt.Sprintf("Confirmations with %d coordinators, each with every payment on its disk. All nodes, the core, the balancer and the load generator share the processors of this machine.", nodes),
	})
	b.headline(report.Headline{
		Name: "the same, compared with bare Raft", Value: several.Load.PerSecond(), Unit: "payments/s", Against: "what bare Raft could do", Baseline: capable,
		Text: fmt.Sprintf("Bare Raft committed %.0f entries of %.0f bytes per second. The baseline is the corresponding number of payments, with %.1f commands per entry and %.2f commands per payment.", raw, bytes, each, commands),
	})
	b.note("On average, a journal entry had %.1f commands and %.0f bytes, and a confirmed payment needed %.2f commands. Bare Raft is %d processes with the bank's log and settings, plain TCP, two entries in flight, and a state machine that does nothing; "+
		"its leader generates the load.", each, bytes, commands, nodes)
	b.leftOut("Creating the payments and signing in the customers, which happened before; TLS between customers and the bank's balancer.")
	return nil
}
