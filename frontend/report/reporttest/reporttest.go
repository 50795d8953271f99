// Package reporttest invents statistics for tests of what shows reports. The product does not link it.
package reporttest

import (
	"math/rand/v2"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/report"
)

// Month is the only month with traffic. It has a sale on the 11th, an outage on the 19th and maintenance on the 24th.
const Month = "2026-11"

// Bank is a simulated report.Statistics. It has counted from 20 October to 3 December 2026, at UTC+8.
type Bank struct {
	Err      error // of every extract
	Upgrades bool  // nothing is counted yet
}

// Source returns a source of the bank's reports.
func (b *Bank) Source() *report.Source {
	return &report.Source{Statistics: b, BankName: "示范银行 Demo Bank"}
}

const offset = journal.UTCOffset(8 * 60 * 60)

func at(month time.Month, day, hour, minute int) journal.Millis {
	return journal.MillisOf(time.Date(2026, month, day, hour, minute, 0, 0, time.FixedZone("", int(offset))))
}

// Now implements report.Statistics.
func (*Bank) Now() journal.Millis { return at(time.December, 3, 10, 0) }

// Partners implements report.Statistics. The last name tries to be a formula and markup.
func (*Bank) Partners() []journal.Partner {
	return []journal.Partner{{ID: 1, Name: "淘乐网支付平台"}, {ID: 2, Name: "Harbour Tickets & Travel"}, {ID: 3, Name: `=1+1 <b>"shop"</b>`}}
}

// Partner implements report.Statistics.
func (b *Bank) Partner(id journal.PartnerID) (journal.Partner, bool) {
	if all := b.Partners(); id > 0 && int(id) <= len(all) {
		return all[id-1], true
	}
	return journal.Partner{}, false
}

// BankExtract implements report.Statistics.
func (b *Bank) BankExtract(first, next journal.Day) (journal.Extract, map[journal.PartnerID]journal.Tally, error) {
	sums := map[journal.PartnerID]journal.Tally{}
	for _, p := range b.Partners() {
		x, _ := b.PartnerExtract(p.ID, first, next)
		for i := range x.Days {
			sum := x.Days[i].Channels.Sum()
			sum.Add(new(sums[p.ID]))
			sums[p.ID] = sum
		}
	}
	x, err := b.PartnerExtract(journal.WholeBank, first, next)
	return x, sums, err
}

// PartnerExtract implements report.Statistics.
func (b *Bank) PartnerExtract(partner journal.PartnerID, first, _ journal.Day) (journal.Extract, error) {
	if b.Err != nil || b.Upgrades {
		return journal.Extract{}, b.Err
	}
	x := journal.Extract{At: b.Now(), Since: at(time.October, 20, 9, 30), Offset: offset}
	if report.Month(first).String() != Month {
		return x, nil
	}
	x.Busiest = first + 10
	x.WaitsSince = x.Since
	x.Waits = saleWaits()
	for day := 1; day <= 30; day++ {
		row := journal.Row{Day: first + journal.Day(day-1), Partner: partner, Minutes: minutesOf(day)}
		for hour := range 24 {
			h := journal.Row{Start: at(time.November, day, hour, 0), Partner: partner}
			for _, p := range b.Partners() {
				if partner == p.ID || partner == journal.WholeBank {
					h.Channels.Add(new(hourOf(p.ID, day, hour)))
				}
			}
			sum := h.Channels.Sum()
			row.Channels.Add(&h.Channels)
			row.PeakOffered.Raise(journal.Peak{At: at(time.November, day, hour, 1), Count: sum.Offered() / 20})
			row.PeakSettled.Raise(journal.Peak{At: at(time.November, day, hour, 4), Count: sum.Of(journal.GroupSettled) / 35})
			if row.Day == x.Busiest {
				x.Hours = append(x.Hours, h)
			}
		}
		x.Days = append(x.Days, row)
	}
	return x, nil
}

func saleWaits() (w journal.Waits) {
	bounds := journal.WaitBounds()
	for i, n := range [...]uint64{2, 3, 5, 9, 12, 14, 30, 42, 55, 80, 70, 31, 9, 1} {
		w.Buckets[i] = n
		w.Sum += n * uint64(bounds[i]) * 9 / 10
	}
	return w
}

func minutesOf(day int) (m [journal.Conditions]uint64) {
	switch m[journal.ConditionOpen] = 1440; day {
	case 11:
		m[journal.ConditionOpen], m[journal.ConditionBusy] = 1347, 93
	case 19: // 6 more are not recorded
		m[journal.ConditionOpen], m[journal.ConditionBusy], m[journal.ConditionUnavailable] = 1384, 12, 38
	case 24:
		m[journal.ConditionOpen], m[journal.ConditionPlanned] = 1395, 45
	}
	return m
}

func hourOf(partner journal.PartnerID, day, hour int) (b journal.ByChannel) {
	rng := rand.New(rand.NewPCG(uint64(partner), uint64(day*24+hour)))
	volume := [...]float64{900, 120, 7}[partner-1] * [...]float64{6, 3, 1, 1, 1, 1, 2, 4, 7, 10, 13, 13, 12, 12, 12, 12, 11, 10, 11, 14, 17, 18, 15, 10}[hour]
	var rush, outage float64
	switch {
	case day == 11 && hour == 0:
		volume, rush = 30*volume, 1
	case day == 11:
		volume, rush = 4*volume, 0.05
	case day == 19 && hour == 14:
		outage = 1
	}
	for kind, share := range [...]float64{0.7, 0.28, 0.02} {
		t := &b[kind]
		some := func(part float64) uint64 { return uint64(volume * share * part * (0.8 + 0.4*rng.Float64())) }
		t.Ended[journal.CauseSettled], t.Ended[journal.CauseDeclined] = some(0.9-0.6*outage), some(0.02)
		t.Ended[journal.CauseCoreUnavailable], t.Ended[journal.CauseReversed] = some(0.001+0.5*outage), some(0.0004+0.02*outage)
		t.Ended[journal.CauseOverLimit] = some(0.006)
		if journal.Kind(kind) == journal.KindRedirect {
			t.Ended[journal.CauseExpired], t.Ended[journal.CauseByCustomer] = some(0.05), some(0.02)
			t.Ended[journal.CauseLeftLine], t.Ended[journal.CauseLeftRefused] = some(0.15*rush), some(0.04*rush+0.1*outage)
			t.Refused[journal.RefusedSignIn] = some(0.1 * rush)
		}
		t.Refused[journal.RefusedBusy], t.Refused[journal.RefusedUnavailable], t.Refused[journal.RefusedQuota] = some(0.8*rush), some(outage), some(0.05*rush)
		t.Created, t.NotCreated = t.Finished(), t.Refused[journal.RefusedQuota]
		for i, part := range [...]float64{0, 0, 0.04, 0.42, 0.38, 0.12, 0.03, 0.007, 0.002, 0.0005, 0, 0.0004} {
			t.Latency[i] = uint64(part * float64(t.Ended[journal.CauseSettled]))
			t.LatencySum += t.Latency[i] * uint64(journal.LatencyBounds()[i]) * 3 / 4
		}
	}
	return b
}
