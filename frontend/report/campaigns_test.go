package report

import (
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func (b *bank) CampaignsSeen(q journal.CampaignQuery) ([]journal.Campaign, error) {
	all, _ := b.m.FindCampaigns(q)
	return all, nil
}

// announce gives notice of a campaign that asks for 10 payments a second, and for 2 from its second time on. An operator
// agrees to what there is room for.
func (b *bank) announce(partner uint32, name, start, second, end string) []byte {
	id := []byte(name + strings.Repeat(" ", 16))[:16]
	b.must(&journal.Command{Body: &command.Command_NoticeCampaign{NoticeCampaign: &command.NoticeCampaign{
		CampaignId: id, RequestHash: id, Partner: partner, Name: name, EndMs: int64(b.parse(end)),
		Steps: []*command.CampaignStep{{FromMs: int64(b.parse(start)), Tps: 10}, {FromMs: int64(b.parse(second)), Tps: 2}},
	}}})
	b.must(&journal.Command{Body: &command.Command_DecideCampaign{DecideCampaign: &command.DecideCampaign{CampaignId: id, Reason: "agreed", Operator: "ann"}}})
	return id
}

func TestCampaigns_AreComparedInTheMonthInWhichTheyEnd(t *testing.T) {
	b := newBank(t, beijing, "2026-11-01 00:00:00")
	b.must(&journal.Command{Body: &command.Command_PutPolicy{PutPolicy: &command.PutPolicy{
		Shares: make([]uint32, journal.PolicyClasses), CoreCapacity: new(uint32(10)), Reason: "measured", Operator: "ann", Detail: "capacity",
	}}})
	cancel := func(id []byte) {
		b.must(&journal.Command{Body: &command.Command_CancelCampaign{CancelCampaign: &command.CancelCampaign{CampaignId: id, Partner: 2}}})
	}
	b.announce(1, "=<i>sale", "2026-11-11 00:00:00", "2026-11-11 00:01:00", "2026-11-11 00:02:00")
	b.announce(1, "late", "2026-11-30 23:00:00", "2026-11-30 23:30:00", "2026-12-01 01:00:00")
	short := b.announce(2, "cut short", "2026-11-20 00:00:00", "2026-11-20 01:00:00", "2026-11-20 02:00:00")
	cancel(b.announce(2, "called off", "2026-11-21 00:00:00", "2026-11-21 01:00:00", "2026-11-21 02:00:00"))
	b.at("2026-11-11 00:00:30")
	b.pay(1, 10)
	b.pay(2, 10)
	b.refuse(&command.Refusals{Partner: 1, Refusal: uint32(journal.RefusedQuota), Count: 5, NotCreated: 5})
	if got := b.report("2026-11", 1).Campaigns; len(got) != 0 {
		t.Errorf("while it runs: %+v", got)
	}
	b.at("2026-11-20 00:00:10")
	cancel(short)
	b.at("2026-12-01 00:30:00")
	closed := b.report("2026-11", journal.WholeBank)
	all := closed.Campaigns
	if len(all) != 2 || all[0].Volume != (Volume{10, 8, 720, 600, 6, 1}) || all[1].Volume != (Volume{10, 8, 100, 80, 0, 0}) || len(all[1].Steps) != 1 || !closed.Closed {
		t.Fatalf("%+v", all)
	}
	for format, want := range map[Format]string{
		JSON: `"askedTps":10,"grantedTps":8,"asked":720,"granted":600,"offered":6,"settled":1`, CSV: "campaigns,'=<i>sale,淘乐网,720,600,6,1,0.83%", HTML: "=&lt;i&gt;sale",
	} {
		if text := b.render(closed, format, English); !strings.Contains(strings.NewReplacer("\n", "", "  ", "", `": `, `":`).Replace(text), want) {
			t.Errorf("%v lacks %s", format, want)
		}
	}
	b.at("2026-12-02 00:00:00")
	if b.render(b.report("2026-11", journal.WholeBank), JSON, English) != b.render(closed, JSON, English) {
		t.Error("a closed month has changed")
	}
	if own, next := b.report("2026-11", 2).Campaigns, b.report("2026-12", 1).Campaigns; len(own) != 1 || own[0].Name != "cut short" || len(next) != 1 || next[0].Name != "late" {
		t.Errorf("partner 2 has %+v, and December %+v", own, next)
	}
}
