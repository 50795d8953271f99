package report

import (
	"slices"
	"time"

	"netbank/cluster/journal"
)

const minute = journal.Millis(time.Minute / time.Millisecond)

// build makes the report of a month from the extract of its days.
func build(m Month, x *journal.Extract, zone *time.Location) *Report {
	local := func(at journal.Millis) time.Time { return at.Time().Truncate(time.Second).In(zone) }
	first, next := journal.Day(m), journal.Day(m.Next())
	r := &Report{Month: m, From: midnight(first, zone), To: midnight(next, zone), CountedSince: local(x.Since), Days: []Day{}}
	if r.Closed = journal.RecordableFrom(x.At) >= journal.MillisOf(r.To); !r.Closed {
		r.AsOf = local(x.At)
	}
	var (
		month            journal.ByChannel
		offered, settled journal.Peak
	)
	for d := first; d < next; d++ {
		from, to := journal.MillisOf(midnight(d, zone)), journal.MillisOf(midnight(d+1, zone))
		row, counted := find(x.Days, func(r journal.Row) bool { return r.Day == d })
		if !counted && (to <= x.Since || from > x.At) {
			continue
		}
		day := Day{d.String(), outcomesOf(row.Channels.Sum()), availabilityOf(row.Minutes, minutesDue(x, from, to))}
		r.Days = append(r.Days, day)
		r.Availability.add(day.Availability)
		month.Add(&row.Channels)
		offered.Raise(row.PeakOffered)
		settled.Raise(row.PeakSettled)
	}
	total := month.Sum()
	r.Total, r.Causes, r.Refusals, r.Latency = outcomesOf(total), causesOf(&month), refusalsOf(&month), latencyOf(&total)
	r.Waits = waitsOf(x, r.To)
	r.addDenials(x.Denied)
	for kind, t := range month {
		r.Channels = append(r.Channels, ChannelOutcomes{journal.Kind(kind).String(), outcomesOf(t)})
	}
	r.PeakOffered, r.PeakSettled, r.BusiestDay = peakOf(offered, zone), peakOf(settled, zone), busiestDayOf(x, zone)
	return r
}

func find(rows []journal.Row, is func(journal.Row) bool) (journal.Row, bool) {
	if at := slices.IndexFunc(rows, is); at >= 0 {
		return rows[at], true
	}
	return journal.Row{}, false
}

func rate(share float64, known bool) *float64 {
	if !known {
		return nil
	}
	return &share
}

func ratio(part, whole uint64) *float64 { return rate(float64(part)/float64(max(whole, 1)), whole > 0) }

func outcomesOf(t journal.Tally) Outcomes {
	return Outcomes{
		Created: t.Created, Ended: t.Finished(), Settled: t.Of(journal.GroupSettled), Technical: t.Of(journal.GroupTechnical),
		HeldUp: t.Of(journal.GroupHeldUp), Business: t.Of(journal.GroupBusiness), Abandoned: t.Of(journal.GroupAbandoned),
		SuccessRate: rate(t.Success()), BankSuccessRate: rate(t.BankSuccess()), Refusals: t.Refusals(),
		NotCreated: t.NotCreated, RequestSuccessRate: ratio(t.Of(journal.GroupSettled), t.Finished()+t.NotCreated),
	}
}

func countOf(b *journal.ByChannel, of func(*journal.Tally) uint64) Count {
	c := Count{Redirect: of(&b[journal.KindRedirect]), Debit: of(&b[journal.KindDebit]), Refund: of(&b[journal.KindRefund])}
	c.Count = c.Redirect + c.Debit + c.Refund
	return c
}

func causesOf(b *journal.ByChannel) (all []Cause) {
	for c := range journal.Cause(journal.Causes) {
		all = append(all, Cause{c.String(), c.Group().String(), countOf(b, func(t *journal.Tally) uint64 { return t.Ended[c] })})
	}
	return all
}

// addDenials gives denied payments and debits a cause of their own. The journal counts them as CauseBlocked.
func (r *Report) addDenials(d journal.Denials) {
	r.Denials = Denials{d[journal.CheckedPayment], d[journal.CheckedDebit], d[journal.CheckedConsent], d[journal.CheckedPasskey]}
	denied := Count{Count: r.Denials.Payments + r.Denials.Debits, Redirect: r.Denials.Payments, Debit: r.Denials.Debits}
	if denied.Count == 0 {
		return
	}
	blocked := &r.Causes[journal.CauseBlocked].Count
	blocked.Count, blocked.Redirect, blocked.Debit = blocked.Count-denied.Count, blocked.Redirect-denied.Redirect, blocked.Debit-denied.Debit
	r.Causes = append(r.Causes, Cause{journal.ReasonRiskDenied.String(), journal.GroupBusiness.String(), denied})
}

// hidePersonalCauses counts as declined the accepted payments that the bank has rejected, as their partner was told: see
// journal.Reason.Shown. No other redirect payment has these causes once addDenials has run.
func (r *Report) hidePersonalCauses() {
	declined := &r.Causes[journal.CauseDeclined].Count
	for _, cause := range []journal.Cause{journal.CauseOverLimit, journal.CauseBlocked} {
		personal := &r.Causes[cause].Count
		declined.Count += personal.Redirect
		declined.Redirect += personal.Redirect
		personal.Count -= personal.Redirect
		personal.Redirect = 0
	}
}

func refusalsOf(b *journal.ByChannel) Refusals {
	sum := b.Sum()
	all := Refusals{Count: sum.Refusals(), NotCreated: sum.NotCreated}
	for r := range journal.Refusal(journal.Refusals) {
		all.Reasons = append(all.Reasons, Refusal{r.String(), countOf(b, func(t *journal.Tally) uint64 { return t.Refused[r] })})
	}
	return all
}

func latencyOf(t *journal.Tally) Latency {
	bounds := journal.LatencyBounds()
	return histogramOf(t.Latency[:], bounds[:], t.LatencySum)
}

// histogramOf describes times by their counts in buckets, the upper bounds of all buckets but the last, and their sum.
func histogramOf(counts []uint64, upper []journal.Millis, sumMs uint64) Latency {
	l := Latency{Percentiles: []Percentile{}}
	for i, n := range counts {
		b := Bucket{Count: n}
		if i > 0 {
			b.AboveMs = int64(upper[i-1])
		}
		if i < len(upper) {
			b.AtMostMs = new(int64(upper[i]))
		}
		l.Buckets = append(l.Buckets, b)
		l.Count += n
	}
	l.MeanMs = ratio(sumMs, l.Count)
	for _, perMille := range []uint64{500, 900, 990, 999} {
		var below uint64
		for _, b := range l.Buckets {
			below += b.Count
			if below > 0 && below*1000 >= l.Count*perMille { // the nearest-rank method
				l.Percentiles = append(l.Percentiles, Percentile{float64(perMille) / 10, b.Bounds})
				break
			}
		}
	}
	return l
}

// minutesDue returns how many minutes of a period should have a record: those since counting began that are recorded,
// or too old to be.
func minutesDue(x *journal.Extract, from, to journal.Millis) uint64 {
	from = max(from, x.Since-x.Since%minute)
	due := uint64(max(min(to, journal.RecordableFrom(x.At))-from, 0) / minute)
	for _, start := range x.Recent {
		if from <= start && start < to {
			due++
		}
	}
	return due
}

func availabilityOf(recorded [journal.Conditions]uint64, due uint64) (a Availability) {
	missing := due
	for _, n := range recorded {
		missing -= min(missing, n)
	}
	a.add(Availability{
		Open: recorded[journal.ConditionOpen], Busy: recorded[journal.ConditionBusy], Planned: recorded[journal.ConditionPlanned],
		Unavailable: recorded[journal.ConditionUnavailable] + missing, Unrecorded: missing,
	})
	return a
}

func (a *Availability) add(more Availability) {
	a.Open += more.Open
	a.Busy += more.Busy
	a.Unavailable += more.Unavailable
	a.Planned += more.Planned
	a.Unrecorded += more.Unrecorded
	a.Rate = ratio(a.Open+a.Busy, a.Open+a.Busy+a.Unavailable)
}

func peakOf(p journal.Peak, zone *time.Location) *Peak {
	if p.Count == 0 {
		return nil
	}
	return &Peak{p.At.Time().In(zone), p.Count}
}

func busiestDayOf(x *journal.Extract, zone *time.Location) *BusiestDay {
	if x.Busiest == 0 {
		return nil
	}
	day := &BusiestDay{Date: x.Busiest.String()}
	from, to := midnight(x.Busiest, zone), midnight(x.Busiest+1, zone)
	if journal.MillisOf(from) < x.At-journal.HoursKept {
		return day // its first hours may have been deleted
	}
	for at := from; at.Before(to) && journal.MillisOf(at) <= x.At; at = at.Add(time.Hour) {
		row, _ := find(x.Hours, func(r journal.Row) bool { return r.Start == journal.MillisOf(at) })
		if journal.MillisOf(at.Add(time.Hour)) > x.Since {
			day.Hours = append(day.Hours, Hour{at, outcomesOf(row.Channels.Sum())})
		}
	}
	return day
}
