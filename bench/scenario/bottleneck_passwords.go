package scenario

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/bench/people"
	"netbank/bench/report"
)

const (
	// The peak is measured for peakSpan with peakAtOnce customers, who keep a processor busy without being refused.
	peakSpan   = 10 * time.Second
	peakAtOnce = 8
	// scaledSpan is the end of the rush, from the command scale out on. The gain counts from gainFrom to gainTo of it.
	scaledSpan, gainFrom, gainTo = 40 * time.Second, 20 * time.Second, 30 * time.Second
	// widePercent is the assumed share of customers at a computer, as in a rehearsal.
	widePercent = 30
	// browsersMultiple is low, because generator and balancer compute all their handshakes on one processor.
	browsersMultiple = 2
)

// Browsers reports whether the run's customers fetch all that a browser fetches, over TLS.
func (o *Options) Browsers() bool { return bottlenecks[o.Bottleneck].passwords && !o.PagesOnly }

// inBrowser gives customers a browser, if the run has browsers.
func (r *bottleneckRun) inBrowser(h people.Habits) people.Habits {
	h.Browser = r.Browsers()
	h.WidePercent = widePercent
	return h
}

// passwordPeak measures whole payments at a bank of its own, so that the rush meets a cold one.
func (r *bottleneckRun) passwordPeak(ctx context.Context, bank Bank) (float64, error) {
	r.Do("finding the processor's peak")
	options := r.Options
	r.Line, r.Customers = false, min(r.Customers, 2000)
	err := r.raise(ctx, bank)
	if r.Options = options; err != nil {
		return 0, err
	}
	span := max(r.shortened(peakSpan), 3*time.Second)
	o, err := r.alone(ctx, report.Phase{
		Name: "peak", What: "whole payments on one processor, without a line", Server: "bank", Unit: "payments", RequestsEach: requestsEach[people.Flow],
	}, people.Job{
		Kind: people.Flow, AtOnce: peakAtOnce, Connections: peakAtOnce, WarmUp: span / 2, Measure: span, Grace: overloadGrace,
		Habits: r.inBrowser(people.Habits{Think: r.think(), SkipsThinking: true}),
	})
	if err != nil {
		return 0, err
	}
	if o.Load.Completed == 0 {
		return 0, fmt.Errorf("nobody paid while the peak was measured (%s); use an idle machine", byReason(o.Load.Reasons))
	}
	r.note("The bank has one processor to itself. The added worker shares a second one with generator, balancer and core.")
	return o.Load.PerSecond(), r.audit(ctx, "peak")
}

// addWorker runs scale out at a time of the next load. The returned function waits for the command's end.
func (r *bottleneckRun) addWorker(ctx context.Context, at time.Duration) (wait func() error) {
	var command errgroup.Group
	cluster := r.target.Cluster
	r.onStart = func() {
		command.Go(func() (err error) {
			if err = pause(ctx, at); err == nil {
				_, err = cluster.Scale(ctx, "out", "--to", "1")
			}
			return err
		})
	}
	return command.Wait
}

// gainHeadline adds what the worker has gained that was requested at a time of the rush.
func (r *bottleneckRun) gainHeadline(p *report.Phase, at time.Duration) {
	from, to := r.shortened(gainFrom), r.shortened(gainTo)
	before, after := meanOf(p, r.from, at, settledIn), meanOf(p, at+from, at+to, settledIn)
	h := report.Headline{
		Name: "settled after scale out", Unit: "× the earlier rate",
		Text: fmt.Sprintf("%.1f payments a second from %.0f to %.0f s after the command, and %.1f before it.", after, from.Seconds(), to.Seconds(), before),
	}
	if before > 0 {
		h.Value = after / before
	}
	r.headline(h)
}
