package report

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func TestSuccessRates_OfTheWorkedExample(t *testing.T) {
	b := newBank(t, beijing, "2026-11-11 00:00:00")
	for range 900 {
		b.pay(1, 0)
	}
	for range 20 {
		b.must(&journal.Command{Body: &command.Command_NotSent{NotSent: &command.NotSent{PaymentId: b.grant(b.create(1)), Node: 1, Incarnation: 1}}})
	}
	for range 10 {
		id := b.create(1)
		b.refuse(&command.Refusals{Partner: 1, Refusal: uint32(journal.RefusedBusy), Count: 50}, id)
		b.cancel(id, false)
	}
	for range 30 {
		b.answer(b.grant(b.create(1)), command.Outcome_OUTCOME_DECLINED)
	}
	for range 40 {
		b.cancel(b.create(1), false)
	}
	r := b.report("2026-11", 1)
	got := r.Total
	if rates := fmt.Sprintf("%.1f %.1f", 100**got.SuccessRate, 100**got.BankSuccessRate); rates != "90.0 96.8" {
		t.Errorf("the rates are %s", rates)
	}
	got.SuccessRate = nil
	got.BankSuccessRate = nil
	got.RequestSuccessRate = nil
	if want := (Outcomes{Created: 1000, Ended: 1000, Settled: 900, Technical: 20, HeldUp: 10, Business: 30, Abandoned: 40, Refusals: 500}); got != want {
		t.Errorf("%+v\nwant %+v", got, want)
	}
	if want := "channels,Redirect,90.00%,96.77%,1000,900,20,10,30,40,500"; !strings.Contains(b.render(r, CSV, English), want) {
		t.Errorf("the CSV lacks %s", want)
	}
	if c := r.Causes[journal.CauseLeftRefused]; c != (Cause{"left-after-refusal", "held-up", Count{Count: 10, Redirect: 10}}) {
		t.Errorf("%+v", c)
	}
}

func TestPayment_CountsInTheMonthInWhichItEnds(t *testing.T) {
	b := newBank(t, beijing, "2026-11-30 23:59:59")
	b.pay(1, 999)
	b.pay(1, 1)
	november, december := b.report("2026-11", 1).Total, b.report("2026-12", 1).Total
	if november.Created != 2 || november.Settled != 1 || december.Created != 0 || december.Settled != 1 {
		t.Errorf("November %+v\nDecember %+v", november, december)
	}
}

func TestPaymentCancelledInARestore_CountsAgainstTheBank(t *testing.T) {
	b := newBank(t, beijing, "2026-11-11 00:00:00")
	b.cancel(b.create(1), true)
	if got := b.report("2026-11", 1).Total; got.Ended != 1 || got.Technical != 1 {
		t.Errorf("%+v", got)
	}
}

func TestPartnersReport_HasItsOwnTrafficAndTheBanksAvailability(t *testing.T) {
	b := newBank(t, beijing, "2026-11-10 23:58:00")
	for range 5 {
		b.pay(1, 0)
	}
	b.refuse(&command.Refusals{Count: 7})
	b.pass(3, journal.ConditionBusy)
	b.pay(2, 0)
	b.refuse(&command.Refusals{Partner: 2, Kind: uint32(journal.KindDebit), Refusal: uint32(journal.RefusedQuota), Count: 2, NotCreated: 2})

	own, all := b.report("2026-11", 2), b.report("2026-11", journal.WholeBank)
	if own.Total.Created != 1 || own.Refusals.NotCreated != 2 || own.Refusals.Reasons[journal.RefusedQuota].Count != (Count{Count: 2, Debit: 2}) || own.Partners != nil {
		t.Errorf("%+v", own)
	}
	if moment(own.PeakOffered.Minute).Text != "2026-11-11 00:01" || own.PeakOffered.Count != 3 || own.BusiestDay.Date != "2026-11-11" || own.Availability.Busy != 3 {
		t.Errorf("%+v, %+v, %+v", own.PeakOffered, own.BusiestDay, own.Availability)
	}
	if len(all.Partners) != 2 || all.Partners[0].Settled != 5 || all.Partners[1].Settled != 1 || all.Total.Settled != 6 || all.Total.Refusals != 9 {
		t.Errorf("%+v, %+v", all.Total, all.Partners)
	}
	if hours := all.BusiestDay.Hours; all.BusiestDay.Date != "2026-11-10" || len(hours) != 1 || hours[0].Start.Hour() != 23 || hours[0].Settled != 5 || all.PeakSettled.Count != 5 {
		t.Errorf("%+v, %+v", all.BusiestDay, all.PeakSettled)
	}
	if !strings.Contains(b.render(all, HTML, English), "whose partner is not known: 7.") {
		t.Error("the refusals that are in no partner's row are not explained")
	}
}

func TestAvailability_CountsAnUnrecordedMinuteOnlyWhenItIsOverdue(t *testing.T) {
	b := newBank(t, beijing, "2026-11-11 10:00:30")
	f := func(want Availability, rate string) {
		t.Helper()
		got := b.report("2026-11", 1).Availability
		shown := percent(got.Rate).Text
		if got.Rate = nil; got != want || shown != rate {
			t.Errorf("at %v: %+v, %s; want %+v, %s", b.now.Time().In(b.zone), got, shown, want, rate)
		}
	}
	f(Availability{}, "–")
	b.pass(6, journal.ConditionOpen)
	b.pass(2, journal.ConditionBusy)
	b.pass(4, journal.ConditionPlanned)
	f(Availability{Open: 6, Busy: 2, Planned: 4}, "100.00%")
	b.at("2026-11-11 10:13:00")
	b.pass(1, journal.ConditionUnavailable) // 10:12 is missing
	b.at("2026-11-11 10:18:00")
	f(Availability{Open: 6, Busy: 2, Planned: 4, Unavailable: 1}, "88.89%")
	b.at("2026-11-11 10:18:00.001")
	f(Availability{Open: 6, Busy: 2, Planned: 4, Unavailable: 2, Unrecorded: 1}, "80.00%")
	b.at("2027-01-01 00:00:00")
	const rest = 20*1440 - 600 - 13
	f(Availability{Open: 6, Busy: 2, Planned: 4, Unavailable: rest + 1, Unrecorded: rest}, "0.03%")
}

func TestDaylightSavingTime_LosesNoMinuteAndNoHour(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	f := func(date string, hours int) {
		t.Helper()
		b := newBank(t, berlin, date+" 00:00:00")
		for range hours {
			b.pay(1, 0)
			b.pass(60, journal.ConditionOpen)
		}
		b.pass(10, journal.ConditionOpen)
		r := b.report(date[:7], 1)
		if day := r.Days[0]; day.Availability.Open != uint64(60*hours) || r.Availability.Unavailable != 0 || len(r.BusiestDay.Hours) != hours {
			t.Errorf("%s: %+v, %d hours", date, day.Availability, len(r.BusiestDay.Hours))
		}
		for _, h := range r.BusiestDay.Hours {
			if h.Settled != 1 {
				t.Errorf("%v: %d settled", h.Start, h.Settled)
			}
		}
	}
	f("2026-03-29", 23)
	f("2026-10-25", 25)
}

func TestNodeInAnotherZone_UsesThatOfTheJournal(t *testing.T) {
	b := newBank(t, beijing, "2026-12-01 01:00:00")
	b.pay(1, 0)
	want := b.render(b.report("2026-12", 1), JSON, English)
	b.zone = time.UTC
	if got := b.render(b.report("2026-12", 1), JSON, English); got != want || !strings.Contains(got, `"from":"2026-12-01T00:00:00+08:00"`) {
		t.Errorf("%.300s\nwant\n%.300s", got, want)
	}
}

func TestClosedMonth_NeverChanges(t *testing.T) {
	b := newBank(t, beijing, "2026-11-30 23:50:00")
	b.pay(1, 40)
	b.pay(2, 300)
	b.pass(9, journal.ConditionOpen)
	late := b.create(1)
	b.at("2026-12-01 00:05:00")
	if r := b.report("2026-11", 1); r.Closed || moment(r.AsOf).Text != "2026-12-01 00:05" {
		t.Fatalf("closed is %v as of %v, while the last minute can be recorded", r.Closed, r.AsOf)
	}
	everything := func() (all string) {
		for _, partner := range []journal.PartnerID{journal.WholeBank, 1} {
			for _, f := range []Format{JSON, CSV, HTML, Text} {
				all += b.render(b.report("2026-11", partner), f, English) + b.render(b.report("2026-11", partner), f, Chinese)
			}
		}
		return all
	}
	b.at("2026-12-01 00:05:00.001")
	first := everything()
	if !b.report("2026-11", 1).Closed || b.record(b.parse("2026-11-30 23:59:00"), journal.ConditionOpen) == journal.Done {
		t.Fatal("the month is not closed, or its last minute was recorded after that")
	}
	b.cancel(late, false)
	b.must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{Id: 3, Name: "New"}}})
	b.pay(3, 10)
	b.refuse(&command.Refusals{Partner: 1, Count: 1})
	b.pass(2, journal.ConditionBusy)
	b.at("2027-01-30 12:00:00")
	b.pay(1, 10)
	if everything() != first {
		t.Error("the closed month has changed")
	}

	want := b.report("2026-11", 1)
	want.BusiestDay.Hours = nil
	b.at("2027-01-31 00:00:01")
	if got := b.report("2026-11", 1); b.render(got, JSON, English) != b.render(want, JSON, English) || !strings.Contains(b.render(got, HTML, English), "no longer kept") {
		t.Errorf("when the hours go, nothing else may: %+v", got)
	}
}

func TestMonths_ThatHaveNoReport(t *testing.T) {
	b := newBank(t, beijing, "2026-11-01 00:00:00")
	b.pay(1, 0)
	f := func(month string, partner journal.PartnerID, want error, text string) {
		t.Helper()
		if _, err := b.ask(month, partner); !errors.Is(err, want) || !strings.Contains(fmt.Sprint(err), text) {
			t.Errorf("%q: %v; want %v with %q", month, err, want, text)
		}
	}
	for _, month := range []string{"", "2026", "2026-1", "2026-00", "2026-13", "2026-11-01", " 2026-11", "1969-12", "２０２６-11"} {
		f(month, 1, ErrMonth, "write it like 2026-11")
	}
	f("2026-12", 1, ErrPeriod, "ask for 2026-11 or earlier")
	f("9999-12", 0, ErrPeriod, "has not begun")
	f("2026-10", 1, ErrPeriod, "ask for 2026-11 or later")
	f("1970-01", 0, ErrPeriod, "was not counted")
	f("2026-11", 9, ErrPartner, "9")

	// A month is whole until it is refused.
	for b.at("2028-12-01 00:00:00"); b.now < b.parse("2029-01-01 00:00:00"); b.now += 360 * minute {
		b.apply()
		if r, err := b.ask("2026-11", 1); err == nil && r.Total.Settled != 1 {
			t.Fatalf("at %v: %+v", b.now.Time(), r.Total)
		}
	}
	f("2026-11", 1, ErrPeriod, "no longer kept; ask for 2026-12 or later")
	if index, err := b.source().Index(); err != nil || len(index.Months) != 26 || index.Months[0].String() != "2029-01" || len(index.Partners) != 2 {
		t.Errorf("%v, %v", index, err)
	}
	b.m = journal.New(journal.NewMemoryStore(), journal.DefaultLimits())
	f("2026-11", 0, ErrNotCounting, "leader")
}

func TestLatency_StatesPercentilesAsBounds(t *testing.T) {
	b := newBank(t, beijing, "2026-11-11 00:00:00")
	for takes, n := range map[journal.Millis]int{5: 50, 6: 40, 250: 9, 6 * minute: 1} {
		for range n {
			b.pay(1, takes)
		}
	}
	l := b.report("2026-11", 1).Latency
	var got []string
	for _, p := range l.Percentiles {
		got = append(got, fmt.Sprintf("%v: %v", p.Percentile, p.Bounds))
	}
	const want = "50: ≤ 5 ms; 90: > 5 ms, ≤ 10 ms; 99: > 100 ms, ≤ 250 ms; 99.9: > 5 min"
	if strings.Join(got, "; ") != want || l.Count != 100 || *l.MeanMs != (250+240+2250+360_000)/100. {
		t.Errorf("%q of %d, mean %v", got, l.Count, *l.MeanMs)
	}
}

func TestPercent_IsAllOrNothingOnlyIfItIs(t *testing.T) {
	for share, want := range map[float64]string{0: "0.00%", 1e-7: "0.01%", 0.96774: "96.77%", 1 - 1e-7: "99.99%", 1: "100.00%"} {
		if got := percent(&share).Text; got != want {
			t.Errorf("%v: %s, want %s", share, got, want)
		}
	}
}

func TestMessages_ExistForEverythingThatIsCounted(t *testing.T) {
	var keys []string
	for c := range journal.Cause(journal.Causes) {
		keys = append(keys, "cause."+c.String(), "group."+c.Group().String())
	}
	for r := range journal.Refusal(journal.Refusals) {
		keys = append(keys, "refusal."+r.String())
	}
	for _, key := range keys {
		if _, ok := messages()[key]; !ok {
			t.Errorf("messages.json lacks %s", key)
		}
	}
	for key, m := range messages() {
		if m.En == "" || m.Zh == "" || strings.Count(m.En, "%") != strings.Count(m.Zh, "%") {
			t.Errorf("%s: %+v", key, m)
		}
	}
}

func TestChart_FitsItsPlot(t *testing.T) {
	c := newChart(bars, "", []string{"a", "b"}, "green", "red")
	if c.addCounts("1", 0, 0); c.Draw(English) != nil {
		t.Error("nothing is drawn as a chart")
	}
	c.addCounts("2", 30_000, 15_000)
	d := c.Draw(Chinese)
	if got := fmt.Sprintln(d.Grid[len(d.Grid)-1], d.Bars[0].Y, d.Bars[0].Y2, d.Bars[1].Y, d.Bars[1].Y2); got != "{0.00% 5万 false} 40.00% 60.00% 10.00% 30.00%\n" {
		t.Error(got)
	}
	c = newChart(lines, "", []string{"a"}, "blue")
	for _, share := range []*float64{new(1.0), new(0.92), nil, new(0.95)} {
		c.add("", share)
	}
	if d = c.Draw(English); d.Grid[0].Text != "92%" || len(d.Dots) != 3 || len(d.Lines) != 1 || d.Dots[1].Y.String() != "100.00%" {
		t.Errorf("a day without payments must break the line: %+v", d)
	}
}

func TestAsText(t *testing.T) {
	f := func(name, want string) {
		t.Helper()
		if got := asText(name); got != want {
			t.Errorf("%q: %q, want %q", name, got, want)
		}
	}
	for _, name := range []string{"", "淘乐网", "A-Z Shop", "Shop; Ltd"} {
		f(name, name)
	}
	for _, name := range []string{"=1+1", "+1", "-1", "@SUM(A1)", " =1", "＝1+1", "007", "1E5", "3-4", "\x00=1"} {
		f(name, "'"+name)
	}
	f(`Shop;=1+1; "@A1`, `Shop;'=1+1;' "@A1`)
	f("\t=1", "'\t'=1")
}
