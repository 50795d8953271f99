package scenario

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"netbank/bench/people"
	"netbank/bench/report"
)

const rushQuestion = "It asks what customers ask: how many payments are made, " +
	"who has to act again after typing the code, and how long the wait after the click is."

// debitShare is the part of the core that the bank's default redirect share leaves to debits.
const debitShare = .5

// settlement is a settled payment in the journal.
type settlement struct {
	at    time.Time
	debit bool
}

func (b *bench) settlements(ctx context.Context) (all []settlement, err error) {
	err = b.auditor.Settled(ctx, func(at time.Time, debit bool) { all = append(all, settlement{at, debit}) })
	return all, err
}

// capacity returns for how many seconds the core can work at its peak, between a time since the rush began and its end.
func (t *rush) capacity(from time.Duration) float64 {
	slow := max(t.slowFrom+t.slowFor-max(from, t.slowFrom), 0)
	return (t.length - from).Seconds() - (1-slowTo)*slow.Seconds()
}

// figures returns what became of a rush. outcomes are those of the customers and, if there were any, of the debits.
func (t *rush) figures(top peak, outcomes []*people.Outcome, settled []settlement, seen []observed) *report.Rush {
	began := outcomes[0].Start.Add(t.lead)
	r := &report.Rush{CoreSeconds: float64(top.Knee) / top.DebitsPerSecond, Timeline: t.timeline(began, outcomes[0], settled, seen)}
	clicks := slices.DeleteFunc(slices.Clone(outcomes[0].Confirmations), func(c people.Confirmation) bool {
		return c.Came < t.lead || c.Sent.Sub(began) >= t.length
	})
	if len(clicks) == 0 {
		return r
	}
	first := slices.MinFunc(clicks, func(a, b people.Confirmation) int { return a.Sent.Compare(b.Sent) }).Sent
	from := first.Sub(began)
	span := t.length - from
	var (
		all, steady, early []time.Duration
		again              int64
		paid, debits       float64
	)
	for _, c := range clicks {
		all = append(all, c.Took)
		if c.Sent.Sub(first) >= span/3 {
			steady = append(steady, c.Took)
		}
		if c.Sent.Sub(first) < time.Minute {
			early = append(early, c.Took)
		}
		if c.Again {
			again++
		}
	}
	for _, s := range settled {
		if since := s.at.Sub(first); since >= 0 && since < span {
			if paid++; s.debit {
				debits++
			}
		}
	}
	possible := top.DebitsPerSecond * t.capacity(from)
	r.FromSecond, r.Seconds, r.SettledPercent = from.Seconds(), span.Seconds(), 100*paid/possible
	r.Clicks, r.AgainPercent = int64(len(clicks)), share(again, int64(len(clicks)))
	r.MedianSeconds, r.P95Seconds, r.SteadyMedianSeconds, r.FirstMinuteP95Seconds = waitAt(all, .5), waitAt(all, .95), waitAt(steady, .5), waitAt(early, .95)
	if len(outcomes) > 1 {
		came := 0.
		for i, second := range outcomes[1].Load.Timeline {
			came += float64(second.Offered) * min(max(float64(i+1)-from.Seconds(), 0), 1)
		}
		if came > 0 {
			r.DebitsPercent = new(100 * debits / min(came, debitShare*possible))
		}
	}
	return r
}

// waitAt sorts waits, and returns a quantile by the nearest rank, in seconds. It is 0 if there are none.
func waitAt(waits []time.Duration, quantile float64) float64 {
	if len(waits) == 0 {
		return 0
	}
	slices.Sort(waits)
	return waits[int(math.Ceil(quantile*float64(len(waits))))-1].Seconds()
}

// timeline returns the seconds of the calm traffic and of the rush.
func (t *rush) timeline(began time.Time, o *people.Outcome, settled []settlement, seen []observed) []report.RushSecond {
	before := int(math.Ceil(t.lead.Seconds()))
	all := make([]report.RushSecond, before+int(math.Ceil(t.length.Seconds())))
	var last observed
	for i := range all {
		for end := began.Add(time.Duration(i+1-before) * time.Second); len(seen) > 0 && seen[0].at.Before(end); {
			last, seen = seen[0], seen[1:]
		}
		all[i] = report.RushSecond{
			Second: i - before, Queued: int64(last.queued), Seats: int64(last.seats), Limit: int64(last.limit), Line: int64(last.line),
			Rate: last.rate, Passwords: int64(last.passwords), Messages: int64(last.messages), BusyPercent: last.busyPercent,
		}
	}
	second := func(at time.Time) *report.RushSecond {
		if i := before + int(math.Floor(at.Sub(began).Seconds())); i >= 0 && i < len(all) {
			return &all[i]
		}
		return new(report.RushSecond)
	}
	for _, a := range o.Admissions {
		if second(a.At).LetIn++; a.Again != "" {
			second(a.At).Again++
		}
	}
	for _, at := range o.SignIns {
		second(at).SignIns++
	}
	for _, c := range o.Confirmations {
		second(c.Sent).Clicks++
	}
	for _, s := range settled {
		if second(s.at).Settled++; s.debit {
			second(s.at).Debits++
		}
	}
	return all
}

// rushHeadlines puts the figures of a multiple before all other headlines: the bank's own, or else those of the first arm. Then
// it compares what the other arms settled with the bank.
func (b *bench) rushHeadlines(multiple float64) {
	arm, at := b.Arms[0], fmt.Sprintf(" at %v × the core's peak", multiple)
	own := at + ": " + arm
	if slices.Contains(b.Arms, report.ArmOn) {
		arm, own = report.ArmOn, at
	}
	r := b.result.Phase(overloadName(arm, multiple)).Rush
	all := []report.Headline{{
		Name: "settled" + own, Value: r.SettledPercent, Unit: "% of the peak",
		Text: fmt.Sprintf("The payments that the journal settled in the %.0f s from the first confirmation of the rush until the load ended, "+
			"of those that the core could have done.", r.Seconds),
	}, {
		Name: "had to act again" + own, Value: r.AgainPercent, Unit: "% of confirmations",
		Text: fmt.Sprintf("Of the %d customers who typed a code, those who were refused, were asked to confirm again, clicked again or gave up.", r.Clicks),
	}}
	all = append(all, waitHeadlines(r, own)...)
	if r.DebitsPercent != nil {
		all = append(all, report.Headline{
			Name: "debits beside the rush" + own, Value: *r.DebitsPercent, Unit: "% of their share",
			Text: fmt.Sprintf("Settled debits under mandates. Their share is as many as came, but at most %.0f %% of what the core can do.", 100*debitShare),
		})
	}
	for _, other := range b.Arms {
		if o := b.result.Phase(overloadName(other, multiple)).Rush; other != arm && arm == report.ArmOn {
			all = append(all, report.Headline{
				Name: "settled" + at + ": " + other, Value: o.SettledPercent, Unit: "% of the peak", Against: "netbank", Baseline: r.SettledPercent,
				Text: fmt.Sprintf("%s %.1f %% of those who typed a code had to act again. The median wait after the click was %.2f s, and its p95 %.2f s.",
					whoIsAhead(other, o.SettledPercent, r.SettledPercent), o.AgainPercent, o.MedianSeconds, o.P95Seconds),
			})
		}
	}
	b.result.Headlines = append(all, b.result.Headlines...)
}

// waitHeadlines returns the headlines about the wait after the click, with a suffix to their names.
func waitHeadlines(r *report.Rush, suffix string) []report.Headline {
	return []report.Headline{{
		Name: "median wait after the click" + suffix, Value: r.MedianSeconds, Unit: "s", Against: "the core alone, at its knee", Baseline: r.CoreSeconds,
		Text: fmt.Sprintf("Until the definite outcome. In the last two thirds of the rush it was %.2f s.", r.SteadyMedianSeconds),
	}, {
		Name: "p95 of the wait after the click" + suffix, Value: r.P95Seconds, Unit: "s",
		Text: fmt.Sprintf("One customer in twenty waited longer. For the clicks of the first minute it was %.2f s.", r.FirstMinuteP95Seconds),
	}}
}

// noteRush says what happened beside the rush, and what did not.
func (b *bench) noteRush() {
	if t := b.rushTimes(false); b.Slowdown {
		b.note("From %v into the rush, the core had a third of its speed for %v. The share that was settled takes that into account.", t.slowFrom, t.slowFor)
	} else {
		b.leftOut("A core that changes during the run.")
	}
	if b.Stated {
		b.note("The core's peak was stated to the bank as its capacity.")
	}
	if b.DebitLoad == 0 {
		b.leftOut("Express debits.")
	}
	b.leftOut("Balance inquiries.", "Network delays and losses.")
}

// countWaits reads from the bank's metrics how many customers waited as long as they were told, since the previous
// call, and reports whether anybody was told.
func (b *bench) countWaits(ctx context.Context, part, text string, before *[3]float64) (told bool, err error) {
	now, err := b.target.announcedWaits(context.WithoutCancel(ctx))
	if err != nil {
		return false, err
	}
	inside, earlier, later := now[0]-before[0], now[1]-before[1], now[2]-before[2]
	*before = now
	all := inside + earlier + later
	if all == 0 {
		return false, nil
	}
	b.headline(report.Headline{
		Name: "waits as long as announced, " + part, Value: 100 * inside / all, Unit: "%",
		Text: fmt.Sprintf("Of %.0f customers who waited %s, %.0f came in within the range of time that the page had shown them first, %.0f earlier and %.0f later.", all, text, inside, earlier, later),
	})
	return true, nil
}
