package scenario

import (
	"context"
	"fmt"
	"time"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// throughputConfirm measures the whole redirect flow.
func throughputConfirm() *Scenario {
	return &Scenario{
		Name:     "throughput-confirm",
		Help:     "whole payments, from the shop and back, with and without signing in",
		Defaults: Options{Seconds: 15, Pace: .2, Customers: 100_000},
		Short:    Options{Seconds: 4, Customers: 60_000},
		run:      func(ctx context.Context, b *bench) error { return b.throughput(ctx) },
	}
}

// flowsAtOnce is the number of concurrent flows in the closed loops. A bank has 64 places for each processor that
// checks passwords, and refuses further sign-ins, which are not the subject of this scenario.
const flowsAtOnce = 64

func (b *bench) throughput(ctx context.Context) error {
	b.result.Asked = "How many whole payments per second can one node handle? A customer comes from the shop, reads the payment's details, chooses an account, " +
		"sends a one-time code and sees the result. This is measured once with customers who are already signed in, and once with customers who sign in first. " +
		"Then customers with realistic thinking times come at a rate that the bank can sustain, to measure how long they wait for its answers."
	b.Plan(6*b.measure() + 40*time.Second)
	if err := b.raise(ctx, Bank{PasswordHash: "cheap"}); err != nil {
		return err
	}
	defer b.lower()
	ceilings := map[string]float64{}
	for _, f := range []struct{ name, kind, what string }{
		{"returning", people.Returning, "payments of customers who are signed in: created by the shop, payment shown, account chosen, code sent, result"},
		{"flow", people.Flow, "the whole way: created by the shop, signed in, payment shown, account chosen, code sent, result"},
	} {
		b.Do(f.name + ", as many as possible")
		r, err := b.alone(ctx, report.Phase{Name: f.name, What: f.what, Server: "bank", Unit: "payments", RequestsEach: requestsEach[f.kind]}, people.Job{
			Kind: f.kind, AtOnce: flowsAtOnce, WarmUp: b.warmUp(), Measure: b.measure(), Habits: people.Machine(), Connections: b.Connections,
		})
		if err != nil {
			return err
		}
		if r.Load.Completed == 0 {
			return fmt.Errorf("%s: nothing was completed: %v", f.name, r.Load.Reasons)
		}
		ceilings[f.name] = r.Load.PerSecond()
	}
	offered := ceilings["flow"] * b.OpenShare
	habits := b.customers(people.Patient())
	b.Do(fmt.Sprintf("flow, %.0f per second", offered))
	phase := report.Phase{
		Name: "flow-open", What: "the same, by customers who read and type, with a Poisson schedule below the highest rate", Server: "bank", Unit: "payments",
		RequestsEach: requestsEach[people.Flow], OfferedPerSecond: offered,
	}
	open, err := b.alone(ctx, phase, people.Job{
		Kind: people.Flow, Curve: load.Constant(offered), WarmUp: b.warmUp() + habits.Think.Whole(), Measure: b.measure(), Grace: overloadGrace, Habits: habits,
		SLO: confirmObjective, Connections: customerConnections,
	})
	if err != nil {
		return err
	}
	if err := b.audit(ctx, ""); err != nil {
		return err
	}
	b.headline(report.Headline{
		Name: "whole payments without signing in", Value: ceilings["returning"], Unit: "payments/s", Against: "with signing in", Baseline: ceilings["flow"],
		Text: "The highest rate of one node on this machine. The load generator used the same processors.",
	})
	b.headline(report.Headline{
		Name: "time for 12.61 million", Value: 12.61e6 / ceilings["flow"] / 3600, Unit: "h", Against: "the day that it took in 2010", Baseline: 24,
		Text: "How long one node on this machine would need for the payments of 11 November 2010, if all customers had to sign in.",
	})
	if word := stepOf(open, people.StepWord); word != nil && word.Latency.TotalCount() > 0 {
		b.headline(report.Headline{
			Name: "longest wait for the outcome, 99 % of customers", Value: float64(word.Latency.ValueAtPercentile(99)) / 1e6, Unit: "ms", Against: "the allowed maximum", Baseline: confirmObjective.Seconds() * 1e3,
			Text: fmt.Sprintf("At %.0f %% of the highest rate, 99 %% of the customers had a definite answer within this time of sending the code.", 100*b.OpenShare),
		})
	}
	b.leftOut("Style sheet and icon, which a browser caches for a year; TLS between customers and the bank's balancer.")
	return nil
}
