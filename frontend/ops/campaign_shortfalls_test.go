package ops

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func (j *journalBank) View(f func(*journal.Machine)) error { f(j.m); return nil }

func (j *journalBank) provide(core, seats, workers uint32) {
	j.stateCapacity(core)
	j.must(&journal.Command{Body: &command.Command_RecordSeats{RecordSeats: &command.RecordSeats{LatencyMs: 70, Max: seats}}})
	j.must(&journal.Command{Body: &command.Command_RecordNodeCapacity{RecordNodeCapacity: &command.RecordNodeCapacity{SignIns: 100, Fixed: 3, WorkersMax: workers}}})
}

func TestShortfalls_AreExactlyWhatAFullGrantNeeds(t *testing.T) {
	j := newJournalBank(t)
	j.provide(1000, 100, 0)
	j.announce(otherID, time.Hour, 101)
	j.announce(saleID, time.Hour, 2000, 50)
	f := func(id string, core, seats, workers uint32, want string, anew journal.CampaignStatus) {
		t.Helper()
		j.provide(core, seats, workers)
		parsed, _ := journal.ParsePaymentID(id)
		c, _ := j.m.Campaign(1, parsed)
		var got []string
		for _, s := range shortfallsOf(j.m, &c) {
			got = append(got, fmt.Sprintf("%s %d/%d", s.What, s.Available, s.Needed))
		}
		if after, _ := j.m.Decided(parsed, nil); strings.Join(got, ", ") != want || after.Status != anew {
			t.Errorf("%q, and %v if granted anew; want %q and %v", got, after.Status, want, anew)
		}
	}
	f(otherID, 1000, 100, 0, "", journal.CampaignAccepted)
	f(saleID, 1000, 100, 0, "core 1000/2627, seats 100/184, workers 0/24", journal.CampaignPartial)
	f(saleID, 2626, 184, 24, "core 2626/2627", journal.CampaignPartial)
	f(saleID, 2627, 183, 24, "seats 183/184", journal.CampaignPartial)
	f(saleID, 2627, 184, 23, "workers 23/24", journal.CampaignPartial)
	f(saleID, 2627, 184, 24, "decision 0/0", journal.CampaignAccepted)
	f(saleID, 0, 184, 24, "core 0/2627", journal.CampaignProposed)
}

func TestGrants_RespectTheIdentityProvidersRate(t *testing.T) {
	f := func(rate, granted uint32, lacking string) {
		t.Helper()
		j := newJournalBank(t)
		j.provide(1000, 100, 0)
		j.must(&journal.Command{Body: &command.Command_PutPolicy{PutPolicy: &command.PutPolicy{
			Fence: j.m.Policy().Version, Shares: make([]uint32, journal.PolicyClasses), ProviderRate: &rate, Reason: "measured", Operator: "ann", Detail: "rate",
		}}})
		j.announce(otherID, time.Hour, 20)
		j.announce(saleID, time.Hour, 100)
		id, _ := journal.ParsePaymentID(saleID)
		c, _ := j.m.Campaign(1, id)
		var got []string
		for _, s := range shortfallsOf(j.m, &c) {
			got = append(got, fmt.Sprintf("%s %d/%d", s.What, s.Available, s.Needed))
		}
		if c.PeakGrant() != granted || strings.Join(got, ", ") != lacking {
			t.Errorf("at a rate of %d, %d are granted, and %q is lacking", rate, c.PeakGrant(), got)
		}
	}
	f(0, 100, "")
	f(50, 20, "identity-provider 50/150")
	f(149, 99, "identity-provider 149/150")
	f(150, 100, "")
}

func TestShortfalls_AreShownUntilTheCampaignEnds(t *testing.T) {
	const lacking = "Workers: the bank needs 22, and can run 0."
	a := newActionBank(t)
	a.provide(2500, 200, 0)
	a.announce(saleID, time.Hour, 2000)
	a.ann.open("/calendar").shows(200, "What is lacking").open("/calendar?campaign="+saleID).shows(200, "2,000 240", lacking)
	a.ann.preview("grant-campaign?campaign="+saleID).shows(200, lacking)
	a.ann.preview("cancel-campaign?campaign=" + saleID).confirm("off")
	if page := a.ann.open("/calendar?campaign=" + saleID).text(); strings.Contains(page, "lacking") {
		t.Error(page)
	}
}
