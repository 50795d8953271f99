package report

import (
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// wait lets a customer of a partner wait in line, and take the turn.
func (b *bank) wait(partner uint32, lasts journal.Millis) {
	moveLine := func(watermark journal.Millis) {
		b.must(&journal.Command{Body: &command.Command_MoveLine{MoveLine: &command.MoveLine{Closed: true, WatermarkMs: int64(watermark)}}})
	}
	moveLine(b.now)
	id := b.create(partner)
	b.must(&journal.Command{Body: &command.Command_Arrive{Arrive: &command.Arrive{PaymentId: id}}})
	b.now += lasts
	moveLine(b.now)
	b.must(&journal.Command{Body: &command.Command_Enter{Enter: &command.Enter{PaymentId: id}}})
}

// says wants words in all formats that people read.
func (b *bank) says(r *Report, l Language, words ...string) {
	b.t.Helper()
	for _, f := range []Format{HTML, CSV, Text} {
		text := b.render(r, f, l)
		for _, word := range words {
			if !strings.Contains(text, word) {
				b.t.Errorf("%s lacks %q:\n%s", f, word, text)
			}
		}
	}
}

func TestWaits_AreInEveryFormatAndEachPartnerSeesItsOwn(t *testing.T) {
	b := newBank(t, beijing, "2026-11-11 00:00:00")
	for range 8 {
		b.wait(1, 54_000)
	}
	b.at("2026-11-12 00:00:00")
	b.wait(1, 170_000)
	b.wait(2, 4000)

	all := b.report("2026-11", journal.WholeBank)
	if w := all.Waits; w.Count != 10 || *w.MeanMs != (8*54_000+170_000+4000)/10 {
		t.Errorf("%+v", w)
	}
	b.says(all, English, "Median wait in line", "≤ 1 min", "above 50 s", "≤ 3 min")
	b.says(all, Chinese, "排队时间中位数", "≤ 1 min", "大于 50 s")
	const median = `"percentiles":[{"percentile":50,"aboveMs":50000,"atMostMs":60000}`
	if text := b.render(all, JSON, English); !strings.Contains(text, median) || strings.Contains(b.render(all, Text, English), "not recorded") {
		t.Error(text)
	}
	if w := b.report("2026-11", 2).Waits; w.Count != 1 || *w.MeanMs != 4000 {
		t.Errorf("the small partner's waits are %+v", w)
	}
}

func TestWaits_OfAnOldMonthAreUnrecordedAndNotZero(t *testing.T) {
	b := newBank(t, beijing, "2026-10-11 00:00:00")
	b.version = journal.VersionBacklog
	b.wait(1, 54_000)
	b.pass(1, journal.ConditionBusy)
	b.at("2026-11-20 08:00:00")
	before := b.render(b.report("2026-10", 1), JSON, English)

	b.version = journal.VersionSaleDay
	b.pass(1, journal.ConditionOpen)
	october := b.report("2026-10", 1)
	if text := b.render(october, JSON, English); text != before || !strings.Contains(text, `"waits":null`) {
		t.Errorf("after the upgrade, October is\n%s\nand was\n%s", text, before)
	}
	b.says(october, English, "Waits in line were not recorded in this month.")
	b.says(october, Chinese, "该月的排队时间没有记录。")
	b.says(b.report("2026-11", 1), English, "Waits in line were not recorded before 2026-11-20 08:01.")

	b.at("2026-12-02 00:00:00")
	december := b.report("2026-12", 1)
	b.says(december, English, "No customer was let in after a wait in line.")
	if text := b.render(december, Text, English); strings.Contains(text, "not recorded") || strings.Contains(text, "Median") {
		t.Error(text)
	}
}

func TestRequestSuccessRate_CountsRefusedDebitsButNoRefusedPages(t *testing.T) {
	b := newBank(t, beijing, "2026-11-11 00:00:00")
	b.pay(1, 0)
	b.refuse(&command.Refusals{Partner: 1, Count: 5}) // its customer had to try again
	b.refuse(&command.Refusals{Partner: 1, Kind: uint32(journal.KindDebit), Count: 3, NotCreated: 3})
	r := b.report("2026-11", 1)
	f := func(o Outcomes, want string) {
		t.Helper()
		if got := percent(o.SuccessRate).Text + " " + percent(o.RequestSuccessRate).Text; got != want {
			t.Errorf("the rates are %s, want %s", got, want)
		}
	}
	f(r.Total, "100.00% 25.00%")
	f(r.Channels[journal.KindRedirect].Outcomes, "100.00% 100.00%")
	f(r.Channels[journal.KindDebit].Outcomes, "– 0.00%")
	f(r.Channels[journal.KindRefund].Outcomes, "– –")
	b.says(r, English, "Success with refusals", "25.00%", "of 4 that ended or were refused")
}
