package report

import (
	"slices"
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func (b *bank) StatementHeadSeen(p journal.PartnerID, d journal.Day) (journal.StatementHead, error) {
	return b.m.StatementHead(p, d), nil
}

func TestAmounts_AreTheSumsOfTheMonthsStatements(t *testing.T) {
	b := newBank(t, beijing, "2026-11-01 00:00:00")
	b.pay(1, 0)
	if r := b.report("2026-11", 1); r.Amounts != nil || !r.AmountsSince.IsZero() {
		t.Errorf("before statements have begun: %+v", r.Amounts)
	}
	b.at("2026-11-02 12:00:00")
	b.must(&journal.Command{Body: &command.Command_StartStatistics{StartStatistics: &command.StartStatistics{UtcOffset: b.offset(), Statements: true}}})
	b.pay(1, 0)
	b.pay(2, 0)
	b.at("2026-11-29 23:59:59")
	b.pay(1, 2000)
	b.at("2026-11-30 23:59:59")
	b.pay(1, 2000)
	b.at("2027-06-01 00:00:00") // the lines are gone
	own, bank := b.report("2026-11", 1), b.report("2026-11", journal.WholeBank)
	if want := []Amounts{{nil, "CNY", "0.01", "0.00", "0.00", "0.01", "0.02"}}; !slices.Equal(own.Amounts, want) || own.PartnerAmounts != nil {
		t.Errorf("the partner has %+v and %+v", own.Amounts, own.PartnerAmounts)
	}
	if all := bank.PartnerAmounts; bank.Amounts[0].Net != "0.03" || len(all) != 2 || all[1].Partner.Name != "Tickets" || all[1].Net != "0.01" {
		t.Errorf("the bank has %+v and %+v", bank.Amounts, all)
	}
	for _, l := range []Language{English, Chinese} {
		text := b.render(bank, CSV, l)
		const row = "amounts,淘乐网,1,CNY,0.01,0.00,0.00,0.01,0.02"
		if !strings.Contains(text, row) || !strings.Contains(text, "2026-11-02 12:00") || strings.Contains(text, missing) {
			t.Error(text)
		}
	}
	for decimal, want := range map[string]string{"-0.50": "-0.50", "-123456.78": "-123,456.78", "1000": "1,000"} {
		if got := amount(decimal).Text; got != want {
			t.Errorf("%s is shown as %s", decimal, got)
		}
	}
}
