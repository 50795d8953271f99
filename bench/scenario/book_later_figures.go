package scenario

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"netbank/bench/people"
	"netbank/bench/report"
)

// The groups of a sale, in the order of laterArm.addSale.
const (
	sellerGroup = iota
	smallGroup
	debitGroup
)

// goal is a target for a figure.
type goal struct {
	words string
	met   func(value float64) bool
}

func atLeast(limit float64) goal {
	return goal{fmt.Sprintf("at least %.4g", limit), func(v float64) bool { return v >= limit }}
}

func atMost(limit float64) goal {
	return goal{fmt.Sprintf("at most %.4g", limit), func(v float64) bool { return v <= limit }}
}

// judge adds a headline with a figure of both arms, and says whether that with bookBy meets its target.
func (b *bench) judge(c laterCase, name, unit string, g goal, figure func(*laterArm) (value float64, text string)) {
	h := report.Headline{Name: c.name + ": " + name, Unit: unit, Against: "the seller has no bookBy"}
	var with, without string
	h.Value, with = figure(c.with)
	h.Baseline, without = figure(c.without)
	verdict := "missed"
	if g.met(h.Value) {
		verdict = "met"
	}
	h.Text = fmt.Sprintf("Target %s: %s. With bookBy, %s. Without, %s.", verdict, g.words, with, without)
	b.tell(h)
}

func (b *bench) judgeSale(c laterCase, idle *laterArm) {
	idleStay, _ := idle.stay()
	stay := atMost(idleStay + 3)
	stay.words += fmt.Sprintf(", 3 s more than the %.1f s at an idle bank", idleStay)
	b.judge(c, "paid", "% of all who came", atLeast(99), paidOf(sellerGroup))
	b.judge(c, "p95 of the time at the bank", "s", stay, (*laterArm).stay)
	b.judge(c, "use of the core", "% of the peak", atLeast(98), (*laterArm).coreUse)
	b.judge(c, "small partner, paid", "% of all who came", atLeast(99), paidOf(smallGroup))
	b.judge(c, "small partner, median wait in line", "s", atMost(3), func(a *laterArm) (float64, string) {
		return spread(a.outcomes[smallGroup].Waits, .5, func(w people.Wait) time.Duration { return w.Took })
	})
	b.judge(c, "small partner, p95 of the wait after the click", "s", atMost(2), func(a *laterArm) (float64, string) {
		return spread(a.outcomes[smallGroup].Confirmations, .95, func(c people.Confirmation) time.Duration { return c.Took })
	})
	b.judge(c, "debits, paid", "% of all that were sent", atLeast(99), paidOf(debitGroup))
	b.judge(c, "debits, p95 of the wait for the answer", "s", atMost(2), func(a *laterArm) (float64, string) {
		latency := a.outcomes[debitGroup].Load.Latency
		return time.Duration(latency.ValueAtPercentile(95)).Seconds(), fmt.Sprintf("the longest was %.1f s", time.Duration(latency.Max()).Seconds())
	})
	b.draw(c)
}

// compareBanks sets the same sale at each bank side by side. proxied is nil without HAProxy.
func (b *bench) compareBanks(c laterCase, proxied *laterArm) {
	sales := []report.Sale{c.with.sale("with bookBy"), c.without.sale("the line alone")}
	if proxied != nil {
		sales = append(sales, proxied.sale("tuned HAProxy"))
		b.noteFront(&Front{Name: proxied.name, Proxy: proxied.proxy})
		b.note("Behind HAProxy nobody sees a line. All sign in and type a code, and wait up to %v for the answer. After a refusal they try again, "+
			"up to three times in all.", people.QueueWatch)
		_, paid := paidOf(sellerGroup)(proxied)
		_, small := paidOf(smallGroup)(proxied)
		_, again := proxied.actedAgain()
		b.tell(report.Headline{
			Name: c.name + ": paid behind HAProxy", Value: sales[2].PaidPercent, Unit: "% of all who came",
			Against: "the seller has bookBy", Baseline: sales[0].PaidPercent,
			Text: fmt.Sprintf("%s. Had to act again: %s. Of the small partner's customers, %s.", paid, again, small),
		})
	}
	b.result.Phase(c.with.name).BookLater.Sales = sales
}

func (a *laterArm) sale(name string) report.Sale {
	paid, _ := paidOf(sellerGroup)(a)
	median, _ := a.stayAt(.5)
	p95, _ := a.stay()
	return report.Sale{Name: name, PaidPercent: paid, StayMedianSeconds: median, StayP95Seconds: p95}
}

func (b *bench) judgeOutage(c laterCase) {
	b.judge(c, "paid", "% of all who came", atLeast(98), paidOf(sellerGroup))
	b.judge(c, "had to act again", "customers", atMost(0), (*laterArm).actedAgain)
	b.draw(c)
}

// payments returns when each paid payment of a group has settled, by the journal.
func (a *laterArm) payments(group int) []time.Time {
	own := make(map[string]time.Time)
	for _, t := range a.outcomes[group].Told {
		if at, paid := a.settled[t.Payment]; paid {
			own[t.Payment] = at
		}
	}
	return slices.Collect(maps.Values(own))
}

func paidOf(group int) func(*laterArm) (float64, string) {
	return func(a *laterArm) (float64, string) {
		paid := int64(len(a.payments(group)))
		came := a.outcomes[group].Load.Offered
		return share(paid, came), fmt.Sprintf("%d of %d paid", paid, came)
	}
}

// spread returns a quantile of some times, in seconds, and describes them.
func spread[T people.Wait | people.Confirmation](all []T, quantile float64, of func(T) time.Duration) (float64, string) {
	var times []time.Duration
	for _, each := range all {
		times = append(times, of(each))
	}
	return waitAt(times, quantile), fmt.Sprintf("the median of %d was %.1f s, and the longest %.1f s", len(all), waitAt(times, .5), waitAt(times, 1))
}

// stay is the p95 of the time at the bank.
func (a *laterArm) stay() (float64, string) { return a.stayAt(.95) }

// stayAt includes the customers who left the line.
func (a *laterArm) stayAt(quantile float64) (float64, string) {
	return spread(a.outcomes[sellerGroup].Waits, quantile, func(w people.Wait) time.Duration { return w.Stayed })
}

// actedAgain leaves out those who stopped watching a payment in doubt: the bank ends it without them.
func (a *laterArm) actedAgain() (float64, string) {
	visits := a.outcomes[sellerGroup].Admissions
	var again, unknown int
	for _, visit := range visits {
		if visit.Again == people.ReasonUnknown {
			unknown++
		} else if visit.Again != "" {
			again++
		}
	}
	return float64(again), fmt.Sprintf("%d of the %d who were let in did, and %d others left without knowing the outcome", again, len(visits), unknown)
}

// coreUse counts all groups' payments from the seller's first confirmation until both the backlog and the line are empty.
func (a *laterArm) coreUse() (float64, string) {
	o := a.outcomes[sellerGroup]
	if len(o.Confirmations) == 0 {
		return 0, "nobody confirmed"
	}
	from := slices.MinFunc(o.Confirmations, func(x, y people.Confirmation) int { return x.Sent.Compare(y.Sent) }).Sent
	ends := []time.Time{from.Add(time.Second)}
	for _, visit := range o.Admissions {
		ends = append(ends, visit.At)
	}
	for _, c := range o.Confirmations {
		if c.Word == "ACCP" {
			ends = append(ends, a.settled[c.Payment])
		}
	}
	to := slices.MaxFunc(ends, time.Time.Compare)
	booked := 0.
	for _, at := range a.settled {
		if !at.Before(from) && !at.After(to) {
			booked++
		}
	}
	seconds := to.Sub(from).Seconds()
	return 100 * booked / seconds / a.top.DebitsPerSecond, fmt.Sprintf("%.0f settled in the %.0f s until backlog and line were empty", booked, seconds)
}

// draw gives the phase with bookBy the counts over time.
func (b *bench) draw(c laterCase) {
	o := c.with.outcomes[sellerGroup]
	var came, confirmed []time.Time
	for _, w := range o.Waits {
		came = append(came, o.Start.Add(w.Came))
	}
	for _, click := range o.Confirmations {
		if click.Word == "ACCP" || click.Word == "ACSC" {
			confirmed = append(confirmed, click.Sent)
		}
	}
	seconds := max(c.with.lastSecond(), c.without.lastSecond()) + 1
	b.result.Phase(c.with.name).BookLater = &report.BookLater{
		Came: c.with.soFar(came, seconds), Confirmed: c.with.soFar(confirmed, seconds),
		Paid: c.with.soFar(c.with.payments(sellerGroup), seconds), PaidWithout: c.without.soFar(c.without.payments(sellerGroup), seconds),
	}
}

// lastSecond returns the second in which the arrivals ended or the last payment settled.
func (a *laterArm) lastSecond() int {
	start := a.outcomes[sellerGroup].Start
	times := append(a.payments(sellerGroup), start.Add(a.groups[sellerGroup].Measure))
	return int(slices.MaxFunc(times, time.Time.Compare).Sub(start) / time.Second)
}

// soFar returns, for each second of the load, how many of the times lie before its end.
func (a *laterArm) soFar(times []time.Time, seconds int) []int64 {
	slices.SortFunc(times, time.Time.Compare)
	counts := make([]int64, seconds)
	for i := range counts {
		n, _ := slices.BinarySearchFunc(times, a.outcomes[sellerGroup].Start.Add(time.Duration(i+1)*time.Second), time.Time.Compare)
		counts[i] = int64(n)
	}
	return counts
}
