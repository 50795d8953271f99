package scenario

import (
	"context"
	"fmt"
	"math"
	"time"

	"netbank/bench/flow"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// noticePause lies between the first payment and the notice of a campaign, and between that and its start.
const noticePause = 2 * time.Second

// rushOfDebits shows the core's latency with one debit, announces a campaign, and sends its debits once each.
func (r *bottleneckRun) rushOfDebits(ctx context.Context) error {
	m, err := r.importMandates(ctx)
	if err != nil {
		return err
	}
	defer m.close()
	job := people.Job{
		Kind: people.Debit, Mandates: m.ids, Grace: overloadGrace, SLO: confirmObjective, Connections: customerConnections,
		AtOnce: 1, Measure: time.Second / 2, // over before the core has answered, so there is no second debit
	}
	first, err := r.rig.Generators().Run(ctx, r.target.Demo, []people.Job{job}, func() {}, nil)
	if err != nil {
		return err
	}
	r.told = first[0].Told
	rate := r.Multiples[0] * r.peak
	if err := r.announce(ctx, rate); err != nil {
		return err
	}
	job.AtOnce, job.Curve, job.Measure = 0, load.Constant(rate), r.measure()
	p, _, err := r.offer(ctx, job)
	if err != nil {
		return err
	}
	p.TLS, p.Rush.SettledPercent = true, 100*p.PerSecond/r.peak
	r.result.Headlines = append(r.result.Headlines, report.Headline{
		Name: "refused", Value: share(p.Refused, p.Offered), Unit: "% of debits",
		Text: fmt.Sprintf("Of %d debits from the campaign's first second on. Up to %d were in the core at once.", p.Offered, p.Inside),
	}, report.Headline{
		Name: "had to act again", Value: share(p.Offered-p.Refused-p.Completed, p.Offered-p.Refused), Unit: "% of those let in",
		Text: "Debits that were not refused, but whose answer was not that they had settled.",
	})
	r.busyHeadline(p)
	return nil
}

// announce gives notice of a campaign of debits, and waits for its start.
func (r *bottleneckRun) announce(ctx context.Context, rate float64) error {
	shop, err := flow.NewPartner(r.target.Demo, flow.Options{})
	if err != nil {
		return err
	}
	defer shop.Close()
	if err := pause(ctx, noticePause); err != nil {
		return err
	}
	start := time.Now().Add(noticePause)
	answer, err := shop.Announce(&flow.Notice{
		Name: "A measured sale", Start: start, End: start.Add(r.measure() + overloadGrace), Expected: []flow.Step{{TPS: int(math.Ceil(rate))}}, MandateShare: 1,
	}, "measured-sale")
	if err != nil {
		return fmt.Errorf("the notice: %w", err)
	}
	h := report.Headline{Name: "granted", Unit: "debits/s", Against: "announced and sent", Baseline: rate, Text: "The bank answered " + answer.Status + "."}
	if len(answer.Granted) > 0 {
		h.Value = float64(answer.Granted[0].TPS)
	}
	r.headline(h)
	return pause(ctx, time.Until(start))
}
