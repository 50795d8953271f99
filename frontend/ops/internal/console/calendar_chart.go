package console

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
)

// Bounds of the calendar's drawing.
const (
	// calendarColumns is its resolution. A column shows the highest sum of its time, so that no short peak is lost.
	calendarColumns = 240
	calendarLanes   = 24
	calendarTicks   = 6
)

// span is a stretch of time, without its end.
type span struct{ from, to time.Time }

// at returns where a moment lies in the period, from 0 to 1.
func (p span) at(t time.Time) float64 {
	return min(max(t.Sub(p.from).Seconds()/p.to.Sub(p.from).Seconds(), 0), 1)
}

func (p span) overlaps(from, to time.Time) bool { return from.Before(p.to) && to.After(p.from) }

// columns returns the first column that a stretch of time touches, and the one after the last.
func (p span) columns(from, to time.Time) (first, next int) {
	first = min(int(p.at(from)*calendarColumns), calendarColumns-1)
	return first, max(int(math.Ceil(p.at(to)*calendarColumns)), first+1)
}

// calendarChart is a drawing whose coordinates are percentages, so that it fits any width and its text keeps its size.
type calendarChart struct {
	From, To time.Time
	Bars     []box
	Grid     []axisMark // rates
	Limits   []axisMark // the capacity, and what can be booked
	Ticks    []axisMark // times
	Now      string     // empty: outside
	Lanes    []lane
	Hidden   int // lanes that are left out
}

type box struct{ Class, X, Y, Width, Height string }

type axisMark struct{ Class, At, Text string }

// lane is the time of one campaign or plan.
type lane struct {
	Href, Name, Note string
	Bar              box
	start            time.Time
}

func coordinate(part float64) string { return fmt.Sprintf("%.2f%%", 100*part) }

// column is a box over some columns, from the bottom to a part of the height.
func column(class string, first, next int, height float64) box {
	return box{class, coordinate(float64(first) / calendarColumns), coordinate(1 - height), coordinate(float64(next-first) / calendarColumns), coordinate(height)}
}

func newCalendarChart(l locale, v *calendarView, p span) *calendarChart {
	c := &calendarChart{From: p.from, To: p.to, Ticks: p.ticks(l.zone)}
	if p.overlaps(v.Now, v.Now) {
		c.Now = coordinate(p.at(v.Now))
	}
	asked := p.peaks(v.Campaigns.Campaigns, func(s *api.CampaignStep) uint32 { return s.Asked })
	granted := p.peaks(v.Campaigns.Campaigns, func(s *api.CampaignStep) uint32 { return s.Granted })
	step, top := rateAxis(max(slices.Max(asked), slices.Max(granted), int64(v.CoreCapacity)))
	for rate := int64(0); rate <= top; rate += step {
		c.Grid = append(c.Grid, axisMark{At: coordinate(1 - float64(rate)/float64(top)), Text: money.Grouped(rate)})
	}
	if v.CoreCapacity > 0 {
		c.Limits = []axisMark{{Class: "capacity", At: coordinate(1 - float64(v.CoreCapacity)/float64(top))}, {Class: "bookable", At: coordinate(1 - float64(v.Bookable)/float64(top))}}
	}
	c.addBars(asked, top, func(int64) string { return "asked" })
	c.addBars(granted, top, func(rate int64) string {
		if v.CoreCapacity > 0 && rate > int64(v.Bookable) {
			return "overbooked"
		}
		return "granted"
	})
	c.addLanes(l, v, p)
	return c
}

// addBars adds a bar for each run of columns with the same rate.
func (c *calendarChart) addBars(rates []int64, top int64, class func(int64) string) {
	for first, next := 0, 1; first < len(rates); next++ {
		if next < len(rates) && rates[next] == rates[first] {
			continue
		}
		if rate := rates[first]; rate > 0 {
			c.Bars = append(c.Bars, column(class(rate), first, next, float64(rate)/float64(top)))
		}
		first = next
	}
}

func (c *calendarChart) addLanes(l locale, v *calendarView, p span) {
	add := func(class, href, name, note string, from, to time.Time) (box, bool) {
		if !p.overlaps(from, to) || !to.After(from) {
			return box{}, false
		}
		first, next := p.columns(from, to)
		bar := column(class, first, next, 1)
		c.Lanes = append(c.Lanes, lane{href, name, note, bar, from})
		return bar, true
	}
	for _, campaign := range v.Campaigns.Campaigns {
		class := "granted"
		if campaign.Peak().Granted == 0 {
			class = "asked"
		}
		add(class, "/calendar?campaign="+campaign.ID, campaign.Name, campaign.PartnerName, campaign.Start, endOf(&campaign))
	}
	for _, a := range v.Activations {
		class := "plan"
		if a.Outage {
			class = "outage"
		}
		if bar, ok := add(class, "/plans", a.Plan.Name, l.text("calendar.plan", "state", l.word("plans.state", a.State)), a.Start, a.End); ok {
			bar.Class += " band"
			c.Bars = append(c.Bars, bar)
		}
	}
	slices.SortStableFunc(c.Lanes, func(a, b lane) int { return a.start.Compare(b.start) })
	c.Hidden = max(len(c.Lanes)-calendarLanes, 0)
	c.Lanes = c.Lanes[:len(c.Lanes)-c.Hidden]
}

// endOf returns when the campaign has ended, or is to end.
func endOf(c *api.Campaign) time.Time {
	if c.Cancelled != nil {
		return *c.Cancelled
	}
	return c.End
}

// peaks returns for each column the highest sum of a rate over all campaigns.
func (p span) peaks(all []api.Campaign, rate func(*api.CampaignStep) uint32) []int64 {
	type change struct {
		at time.Time
		by int64
	}
	var changes []change
	for _, c := range all {
		for _, s := range c.Steps {
			if to := slices.MinFunc([]time.Time{s.To, endOf(&c)}, time.Time.Compare); to.After(s.From) {
				changes = append(changes, change{s.From, int64(rate(&s))}, change{to, -int64(rate(&s))})
			}
		}
	}
	slices.SortFunc(changes, func(a, b change) int { return a.at.Compare(b.at) })
	peaks, sum := make([]int64, calendarColumns), int64(0)
	for i := 0; i+1 < len(changes); i++ {
		from, to := changes[i].at, changes[i+1].at
		if sum += changes[i].by; to.After(from) && p.overlaps(from, to) {
			for at, next := p.columns(from, to); at < next; at++ {
				peaks[at] = max(peaks[at], sum)
			}
		}
	}
	return peaks
}

// rateAxis returns a round distance between at most six lines, and a top above the highest rate.
func rateAxis(highest int64) (step, top int64) {
	for power := int64(1); ; power *= 10 {
		for _, digit := range []int64{1, 2, 5} {
			if step = digit * power; highest < 6*step {
				return step, (highest/step + 1) * step
			}
		}
	}
}

// ticks returns round times of the bank's zone.
func (p span) ticks(zone *time.Location) (all []axisMark) {
	const day = 24 * time.Hour
	steps := []time.Duration{time.Minute, 2 * time.Minute, 5 * time.Minute, 15 * time.Minute, 30 * time.Minute, time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour, day, 2 * day, 4 * day, 7 * day, 14 * day}
	i, _ := slices.BinarySearchFunc(steps, p.to.Sub(p.from)/calendarTicks, cmp.Compare)
	minutes := int(append(steps, 35*day)[i].Minutes())
	year, month, date := p.from.In(zone).Date()
	for n := 0; ; n++ {
		at, layout := time.Date(year, month, date, 0, n*minutes, 0, 0, zone), "15:04"
		if !at.Before(p.to) {
			return all
		}
		if at.Hour()+at.Minute() == 0 {
			layout = "01-02"
		}
		if at.After(p.from) {
			all = append(all, axisMark{At: coordinate(p.at(at)), Text: at.Format(layout)})
		}
	}
}
