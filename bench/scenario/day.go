package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// Limits and assumptions of the scenario singles-day-2010.
const (
	// dayRate is the mean rate of customers: a hundredth of the 12.61 million payments of 2010-11-11, in 20 minutes.
	dayRate = 12_610_000. / 100 / (20 * 60)
	// dayPeak is the core's highest rate as a multiple of dayRate. Nobody has published it. With this one the core is asked
	// for too much in the day's three rushes: right after midnight, at ten in the morning, and at nine in the evening.
	dayPeak = 1.8
	// closedFrom and closedFor are when and for how long the bank without admission control closes, in hours, as one
	// bank did that day to add machines.
	closedFrom, closedFor = 22, 1
	dayHours              = 24
	// dayMandateShare is the default share of customers who pay by mandate. It is an assumption.
	dayMandateShare = .2
	// dayMandates is how many mandates the day's debits share. They are few, because the waiting room learns from every
	// consent before midnight that a customer has come in and not paid.
	dayMandates = 100
	// daySecondsMin keeps an hour of the day longer than a second, in which results are counted.
	daySecondsMin = 2 * dayHours
)

// stretch is a part of the day with its rate of customers, as a multiple of the day's mean.
type stretch struct {
	from float64 // hours after midnight
	rate float64
}

// singlesDay returns the day's rates. The shape is an assumption: customers came at midnight, when the sale began, and
// from ten in the morning on it was hard to pay. No minute may have had more than 2.5 times the mean.
func singlesDay() (all []stretch) {
	hours := [dayHours]float64{1.5, 1, .7, .55, .5, .5, .55, .65, .8, 1.05, 1.5, 1.3, 1.05, 1.1, 1.1, 1.05, 1, .9, .9, 1.05, 1.45, 1.5, 1.25, 1.05}
	for h, rate := range hours {
		all = append(all, stretch{float64(h), rate})
	}
	for _, rush := range []struct{ from, until, rate float64 }{{1. / 60, 2. / 60, 2.3}, {10, 10.25, 2}, {20.75, 21.25, 2}} {
		after := hours[int(rush.until)]
		all = slices.DeleteFunc(all, func(s stretch) bool { return s.from >= rush.from && s.from <= rush.until })
		all = append(all, stretch{rush.from, rush.rate}, stretch{rush.until, after})
	}
	slices.SortFunc(all, func(a, b stretch) int { return int(a.from*3600) - int(b.from*3600) })
	return all
}

// singlesDay2010 replays the day for which netbank was built.
func singlesDay2010() *Scenario {
	return &Scenario{
		Name: "singles-day-2010",
		Help: "the 24 hours of 2010-11-11 at a hundredth of the volume: who can pay, hour by hour?",
		Defaults: Options{
			Seconds: 20 * 60, CoreModel: narrowCore, CoreSeats: 4 * narrowCoreSeats, Pace: .1, Line: true,
			Arms: []string{report.ArmOff, report.ArmOn}, Habits: "impatient", Customers: 160_000, MandateShare: dayMandateShare,
		},
		Short: Options{Seconds: daySecondsMin, Customers: 10_000, Arms: []string{report.ArmOn}},
		run:   func(ctx context.Context, b *bench) error { return b.singlesDay2010(ctx) },
	}
}

func (b *bench) singlesDay2010(ctx context.Context) error {
	if b.Seconds < daySecondsMin {
		return fmt.Errorf("%v seconds; the day takes %d or more", b.Seconds, daySecondsMin)
	}
	b.result.Asked = "On 11 November 2010, one sale sent 12.61 million payments in a day. From ten in the morning on it was hard to pay, and at ten in the evening one bank closed for an hour to add machines. " +
		"This run replays the day at a hundredth of the rate, once at a bank without admission control, which also closes for that hour, and once at one with it. Who can pay, hour by hour?"
	planned := time.Duration(len(b.Arms)) * (b.measure() + lineStay + 30*time.Second)
	if slices.Contains(b.Arms, report.ArmOff) {
		planned += b.measure() // until the bank knows what became of nearly all that day's payments
	}
	b.Plan(planned)
	for _, arm := range b.Arms {
		if err := b.dayArm(ctx, arm); err != nil {
			return fmt.Errorf("%s: %w", arm, err)
		}
	}
	b.dayHeadlines()
	b.frontHeadlines("confirmed in time over the whole day", dayName)
	b.note("The hours' rates are an assumption. Known are the day's total, and when customers, newspapers and banks spoke of trouble. The core is simulated; its highest rate is %v times the day's mean, which only the day's three rushes exceed.", dayPeak)
	if b.MandateShare > 0 {
		b.note("That %.3g %% of the customers pay by mandate is an assumption, too. Their debits are spread over %d mandates, which were made before midnight.", 100*b.MandateShare, dayMandates)
	}
	b.note("An hour lasts %.3g s here, but people and time limits are as fast as ever: a wait of 30 s takes %.0f minutes of this day.", b.Seconds/dayHours, 30*dayHours*60/b.Seconds)
	b.leftOut("The bank's machines and networks, which were short as well in 2010: here only the core is.", "The hour's work of adding machines. The core forgets all calls when the bank closes, and is as fast as before when it opens again.")
	return nil
}

// dayArm replays the day at one bank.
func (b *bench) dayArm(ctx context.Context, arm string) error {
	b.Do(arm + ": starting a bank")
	bank := b.bankOf(arm)
	bank.Mandates = b.MandateShare > 0
	if err := b.raise(ctx, bank); err != nil {
		return err
	}
	defer b.lower()
	var mandates []string
	if bank.Mandates {
		m, err := b.mandates(ctx, min(dayMandates, b.Customers))
		if err != nil {
			return err
		}
		defer m.close()
		mandates = m.ids
	}
	peak, err := b.modelPeak()
	if err != nil {
		return err
	}
	speed := dayPeak * dayRate / peak.DebitsPerSecond
	if err := b.target.coreSpeed(ctx, speed); err != nil {
		return err
	}
	b.Do(fmt.Sprintf("%s: a day of payments, %.0f customers per second in the mean", arm, dayRate))
	habits := b.habits()
	d := &day{hour: b.measure() / dayHours, begins: habits.Think.Whole() + min(overloadWarmUp, b.measure()/dayHours), byMandate: b.MandateShare}
	job := people.Job{
		Kind: people.Flow, WarmUp: d.begins, Measure: b.measure(), CoolDown: habits.Think.Whole() + confirmObjective, Grace: overloadGrace,
		Habits: habits, SLO: confirmObjective, Connections: customerConnections,
	}
	if b.Line && arm == report.ArmOn {
		job.Habits.Queues, job.Habits.Watch, job.Grace = lineStay, people.QueueWatch, lineStay+overloadGrace
	}
	var changes []coreChange
	if arm == report.ArmOff {
		d.closes = true
		changes = []coreChange{{at: d.at(closedFrom), speed: healed}, {at: d.at(closedFrom + closedFor), speed: speed}}
	}
	phases, jobs := d.channels(arm, job, mandates)
	changed := b.changing(ctx, changes)
	_, err = b.together(ctx, phases, jobs)
	if err := errors.Join(err, changed()); err != nil {
		return err
	}
	var debits []report.Second
	if bank.Mandates {
		debits = b.result.Phase(dayMandateName(arm)).Timeline
	}
	b.result.Hours = append(b.result.Hours, d.hours(arm, b.result.Phase(dayName(arm)).Timeline, debits)...)
	if err := b.heal(ctx, arm); err != nil {
		return err
	}
	return b.audit(ctx, arm)
}

// channels divides a day's customers between debits under the mandates, if there are any, and the job of flows.
func (d *day) channels(arm string, flows people.Job, mandates []string) (phases []report.Phase, jobs []people.Job) {
	add := func(j people.Job, share float64, name, what string) {
		j.Curve = d.curve()
		for i := range j.Curve {
			j.Curve[i].PerSecond *= share
		}
		jobs, phases = append(jobs, j), append(phases, report.Phase{
			Name: name, What: what, Server: "bank", TLS: j.Kind == people.Debit, Unit: "payments", RequestsEach: requestsEach[j.Kind], Arm: arm,
			PeakPerSecond: dayPeak * dayRate, OfferedPerSecond: share * dayRate,
		})
	}
	if len(mandates) > 0 {
		debits := flows
		debits.Kind, debits.Mandates = people.Debit, mandates
		debits.Habits.Think, debits.Habits.Queues, debits.Habits.Watch = people.Think{}, 0, 0
		add(debits, d.byMandate, dayMandateName(arm), "the customers of a whole day who have a mandate pay with one click at the shop")
	}
	add(flows, 1-d.byMandate, dayName(arm), "the customers of a whole day come from the shop, sign in and confirm")
	return phases, jobs
}

// dayName returns the name of the phase of an arm's redirects, and dayMandateName that of its debits.
func dayName(arm string) string        { return "day-" + armWord(arm) }
func dayMandateName(arm string) string { return dayName(arm) + "-mandate" }

// day is a replayed day at one bank.
type day struct {
	hour   time.Duration // how long an hour lasts
	begins time.Duration // midnight, since the load started
	closes bool          // nobody can reach the bank for an hour

	byMandate float64 // share of the customers
}

// at returns an hour of the day as an offset from the start of the load.
func (d *day) at(hour float64) time.Duration {
	return d.begins + time.Duration(hour*float64(d.hour))
}

// curve returns the rate of customers who reach the bank. Before midnight it is that of the day's last hour.
func (d *day) curve() load.Curve {
	all := singlesDay()
	c := load.Constant(dayRate * all[len(all)-1].rate)
	for _, s := range all {
		rate := dayRate * s.rate
		if d.closes && s.from >= closedFrom && s.from < closedFrom+closedFor {
			rate = 0
		}
		c = append(c, load.Step{From: d.at(s.from), PerSecond: rate})
	}
	return c
}

// hours adds up the timelines of both channels by the hour. Whoever is still inside at midnight belongs to the last one.
func (d *day) hours(arm string, redirects, debits []report.Second) []report.Hour {
	all := make([]report.Hour, dayHours)
	for h := range all {
		all[h].Arm, all[h].Hour = arm, h
	}
	add := func(second int, s *report.Second) *report.Hour {
		h := &all[min(int((float64(second)+.5)/d.hour.Seconds()), dayHours-1)]
		h.Came += s.Offered
		h.Paid += s.InSLO
		h.Late += s.Completed - s.InSLO
		return h
	}
	for i := range redirects {
		add(i, &redirects[i])
	}
	for i := range debits {
		h := add(i, &debits[i])
		h.CameByMandate += debits[i].Offered
		h.PaidByMandate += debits[i].InSLO
	}
	if d.closes {
		open := day{hour: d.hour, begins: d.begins}
		c := open.curve()
		for h := closedFrom; h < closedFrom+closedFor; h++ {
			all[h].Closed, all[h].Came = true, int64(c.Expected(d.at(float64(h+1)))-c.Expected(d.at(float64(h))))
			all[h].CameByMandate = int64(float64(all[h].Came) * d.byMandate)
		}
	}
	return all
}

// dayHeadlines adds a headline that compares the banks over the whole day, and one for each bank's worst hour.
func (b *bench) dayHeadlines() {
	days := make(map[string][]report.Hour)
	for _, day := range b.result.Days() {
		days[day[0].Arm] = day
	}
	on, off := days[report.ArmOn], days[report.ArmOff]
	type figure struct {
		name, text string
		of         func(day []report.Hour) float64
	}
	figures := []figure{
		{"customers who paid", "Customers who were told that they had paid, however long after their click, as a share of all who came that day.", paidAtAll},
		{"customers who could pay", "Customers whose payment was confirmed within two seconds of their click, as a share of all who came that day.", inTime},
		{"customers who could pay in the worst hour", "The same for the hour in which it is lowest.", inTimeAtWorst},
	}
	if b.MandateShare > 0 {
		figures = append(figures,
			figure{"customers who could pay by redirect", "The same for the whole day's customers who were sent to the bank's pages.", inTimeByRedirect},
			figure{"customers who could pay by mandate", "The same for those who paid with one click at the shop.", inTimeByMandate})
	}
	for _, f := range figures {
		h := report.Headline{Name: f.name, Unit: "% of customers", Text: f.text}
		switch {
		case on != nil && off != nil:
			h.Value, h.Against, h.Baseline = f.of(on), "without admission control", f.of(off)
		case on != nil:
			h.Value = f.of(on)
		case off != nil:
			h.Value, h.Text = f.of(off), f.text+" Without admission control."
		default: // only other programs in front of the bank, whose headlines frontHeadlines adds
			continue
		}
		b.headline(h)
	}
}

func paidAtAll(day []report.Hour) float64 {
	all := report.Total(day)
	return share(all.Paid+all.Late, all.Came)
}

// inTime returns the share of a day's customers, in percent, who paid in time.
func inTime(day []report.Hour) float64 {
	all := report.Total(day)
	return share(all.Paid, all.Came)
}

func inTimeByRedirect(day []report.Hour) float64 {
	all := report.Total(day)
	return share(all.Paid-all.PaidByMandate, all.Came-all.CameByMandate)
}

func inTimeByMandate(day []report.Hour) float64 {
	all := report.Total(day)
	return share(all.PaidByMandate, all.CameByMandate)
}

// inTimeAtWorst returns the same for the hour in which it is lowest.
func inTimeAtWorst(day []report.Hour) float64 {
	worst := 100.
	for i := range day {
		worst = min(worst, inTime(day[i:i+1]))
	}
	return worst
}
