package scenario

import (
	"context"
	"fmt"
	"strings"
	"time"

	"netbank/bench/load"
	"netbank/bench/report"
)

const (
	paymentsOf2010 = 12_610_000
	// tenths is the number of phases of whole-day. The ninth begins with ten million payments stored.
	tenths = 10
	// debitsPerSecond estimates the rate, for the progress line.
	debitsPerSecond = 4000
)

// wholeDay sends all payments of 2010-11-11 as debits under mandates.
func wholeDay() *Scenario {
	return &Scenario{
		Name:     "whole-day",
		Help:     "all 12.61 million payments of 2010-11-11 as debits on three coordinators, while the store fills; takes more than an hour on two processors",
		Defaults: Options{Nodes: 3, Debits: paymentsOf2010, Seconds: 10, Customers: 1_000_000, Connections: 256, CoreFixed: true},
		Short:    Options{Debits: 20_000, Seconds: SecondsMin, Customers: 2000},
		anyNodes: true,
		run:      func(ctx context.Context, b *bench) error { return b.wholeDay(ctx) },
	}
}

func (b *bench) wholeDay(ctx context.Context) error {
	b.result.Asked = "How long does the bank take for a whole day of debits under mandates, and does it slow down or grow while it stores them? " +
		"The debits come in ten equal parts, as fast as the bank answers. Before and after each, a hello world server takes the same requests."
	b.Plan(tenths*b.measure() + time.Duration(b.Debits/debitsPerSecond+b.Customers/mandatesPerSecond+10)*time.Second)
	m, routes, err := b.raiseMandated(ctx)
	if err != nil {
		return err
	}
	defer b.lower()
	defer m.close()
	var (
		parts   []report.Phase
		took    time.Duration
		settled int64
	)
	profiles := b.ProfileDir
	for i := range tenths {
		if b.ProfileDir = profiles; i != 0 && i != tenths-2 {
			b.ProfileDir = "" // only the two tenths that are compared
		}
		r := routes[0]
		r.phase = fmt.Sprintf("tenth-%d", i+1)
		result, err := b.debits(ctx, &r, m.ids, load.Run{Measure: load.MeasureMax, Limit: (int64(b.Debits) - settled) / int64(tenths-i)})
		if err != nil {
			return err
		}
		parts, took, settled = append(parts, *b.result.Phase(r.phase)), took+result.Elapsed, settled+result.Completed
	}
	if settled < int64(b.Debits) {
		b.fail("%d of %d debits were answered as settled", settled, b.Debits)
	}
	b.headline(report.Headline{
		Name: fmt.Sprintf("time for %d debits", settled), Value: took.Minutes(), Unit: "min", Against: "a day", Baseline: 24 * 60,
		Text: fmt.Sprintf("%.0f a second, sent to %s. The pauses for the hello world server are not counted.", float64(settled)/took.Seconds(), routes[0].where),
	})
	first, late := &parts[0], &parts[tenths-2]
	b.headline(report.Headline{
		Name: "debits in the ninth tenth", Value: late.PerSecond, Unit: "payments/s", Against: "the first tenth, which began with no payment stored", Baseline: first.PerSecond,
		Text: fmt.Sprintf("By then %d were stored. The shares of the hello world server's rate are %.1f and %.1f %%.", b.Debits/tenths*(tenths-2), 100*late.Baseline.Ratio, 100*first.Baseline.Ratio),
	})
	b.headline(report.Headline{
		Name: "resident memory of a coordinator", Value: float64(mostResident(parts)), Unit: "MB",
		Text: fmt.Sprintf("The most that any coordinator had at the end of any tenth, with %d mandates. There is no baseline.", len(m.ids)),
	})
	b.leftOut("The network; a balancer; the day's curve, which singles-day-2010 replays.")
	return b.audit(ctx, "")
}

// mostResident returns the largest resident memory of a node at the end of any phase, in megabytes.
func mostResident(phases []report.Phase) (most int64) {
	for i := range phases {
		for name, used := range phases[i].Processes {
			if name == "bank" || strings.HasPrefix(name, "node-") {
				most = max(most, used.ResidentMB)
			}
		}
	}
	return most
}
