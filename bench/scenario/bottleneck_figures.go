package scenario

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"netbank/bench/people"
	"netbank/bench/report"
)

// meanOf returns the mean of a figure over the seconds of a rush that begin at or after from, and before to.
func meanOf(p *report.Phase, from, to time.Duration, figure func(report.RushSecond) int64) float64 {
	var sum, n float64
	for _, s := range p.Rush.Timeline {
		if at := time.Duration(s.Second) * time.Second; at >= from && at < to {
			sum, n = sum+float64(figure(s)), n+1
		}
	}
	return sum / max(n, 1)
}

func settledIn(s report.RushSecond) int64 { return s.Settled }

// settledHeadline adds the throughput until a time of the rush. A bank that could serve everybody is compared with the
// customers who came, earlier by the time of their typing.
func (r *bottleneckRun) settledHeadline(p *report.Phase, to, typing time.Duration) {
	rate, possible, unit := meanOf(p, r.from, to, settledIn), r.peak, "% of the peak"
	came := meanOf(p, max(r.from-typing, 0), to-typing, func(s report.RushSecond) int64 { return p.Timeline[s.Second].Offered })
	if p.Multiple <= 1 && came > 0 {
		possible, unit = came, "% of the customers"
	}
	r.headline(report.Headline{
		Name: "settled", Value: 100 * rate / possible, Unit: unit,
		Text: fmt.Sprintf("From second %.0f to %.0f of the rush, the journal settled %.1f payments a second, of %.1f.", r.from.Seconds(), to.Seconds(), rate, possible),
	})
}

// actedAgainHeadline says how many of the customers who were let in, from a time of the load on, had to act again.
func actedAgainHeadline(o *people.Outcome, from time.Duration) report.Headline {
	return actedAgainBetween(o, from, math.MaxInt64)
}

func actedAgainBetween(o *people.Outcome, from, to time.Duration) report.Headline {
	var letIn, again int64
	why := make(map[string]int64)
	for _, a := range o.Admissions {
		if at := a.At.Sub(o.Start); at < from || at >= to {
			continue
		}
		if letIn++; a.Again != "" {
			again++
			why[a.Again]++
		}
	}
	return report.Headline{
		Name: "had to act again", Value: share(again, letIn), Unit: "% of those let in",
		Text: fmt.Sprintf("Of %d customers who were let in during the rush: %s.", letIn, cmp.Or(byReason(why), "nobody")),
	}
}

// customerHeadlines adds how the customers of the rush fared.
func (r *bottleneckRun) customerHeadlines(p *report.Phase, o *people.Outcome) {
	r.result.Headlines = append(r.result.Headlines, actedAgainHeadline(o, r.lead), report.Headline{
		Name: "told that there is no time to pay", Value: share(p.Reasons[people.ReasonNoTime], p.Offered), Unit: "% of customers",
		Text: fmt.Sprintf("They went back to the shop. Of the %d who came, %d others saw their payment expire.", p.Offered, p.Reasons[people.ReasonExpired]),
	})
	r.result.Headlines = append(r.result.Headlines, waitHeadlines(p.Rush, "")...)
}

// busyHeadline adds what tells whether the machine was the bottleneck.
func (r *bottleneckRun) busyHeadline(p *report.Phase) {
	r.headline(report.Headline{
		Name: "processors busy", Value: meanOf(p, 0, r.measure(), func(s report.RushSecond) int64 { return s.BusyPercent }), Unit: "% of the machine",
		Text: fmt.Sprintf("During the rush, by all processes. The generator took %.0f s of processor time.", p.Processes["generator"].CPUSeconds),
	})
}
