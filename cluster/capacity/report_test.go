package capacity

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
)

func campaign(partner journal.PartnerID, share uint32, end journal.Millis, steps ...journal.Step) journal.Campaign {
	return journal.Campaign{Partner: partner, MandateShare: share, End: end, Steps: steps}
}

func TestGrantsAddUpAndNameTheirNextChange(t *testing.T) {
	s := &journal.Schedule{Campaigns: []journal.Campaign{
		campaign(2, 500, 4000, journal.Step{From: 1000, Granted: 100}, journal.Step{From: 2000, Granted: 100}, journal.Step{From: 3000, Granted: 40}),
		campaign(2, 0, 5000, journal.Step{From: 3500, Granted: 10}),
		campaign(1, 0, 9000, journal.Step{From: 8000, Granted: 7}),
		campaign(3, 0, 9000, journal.Step{From: 1000, Asked: 7}),
	}}
	for now, want := range map[journal.Millis]Grant{
		500:  {Partner: 2, Changes: 1000, Then: 100},
		1000: {Partner: 2, Rate: 100, Debits: 50, Changes: 3000, Then: 40}, // a step with the same grant is no change
		3600: {Partner: 2, Rate: 50, Debits: 20, Changes: 4000, Then: 10},
		4000: {Partner: 2, Rate: 10, Changes: 5000},
		5000: {Partner: 2},
	} {
		r := New(s, now, Load{})
		if got := r.Grant(2); got != want {
			t.Errorf("at %d: %+v, want %+v", now, got, want)
		}
		if later, none := r.Grant(1), r.Grant(3); later != (Grant{Partner: 1, Changes: 8000, Then: 7}) || none != (Grant{Partner: 3}) {
			t.Errorf("at %d the other partners have %+v and %+v", now, later, none)
		}
	}
}

func TestAnOldReportIsStaleButFollowsItsTimes(t *testing.T) {
	closed := journal.Plan{Name: "maintenance"}
	closed.Closed[1], closed.Closed[2] = true, true
	made := New(&journal.Schedule{
		Activations: []journal.Activation{{Plan: journal.Plan{Name: "spare-core"}, Start: 500, End: 2000}, {Plan: closed, Start: 5000, End: 6000}},
		Campaigns:   []journal.Campaign{campaign(1, 0, 4000, journal.Step{From: 500, Granted: 9})},
	}, 1000, Load{})
	if made.Stale || made.Plan.Name != "spare-core" || made.Outages()[0].Start != 5000 {
		t.Errorf("when it is made: %+v", made)
	}
	if r := made.AsOf(1000, false); !r.Stale {
		t.Error("a report is current without a leader")
	}
	if r := made.AsOf(2000, true); r.Stale || r.Age != time.Second || r.Plan != nil || r.Grant(1).Rate != 9 {
		t.Errorf("after the first plan: %+v", r)
	}
	if r := made.AsOf(5000, true); !r.Stale || r.Plan == nil || len(r.Outages()) == 0 || r.Grant(1).Rate != 0 {
		t.Errorf("during the outage: %+v", r)
	}
	if r := made.AsOf(6000, true); r.Plan != nil || len(r.Outages()) > 0 {
		t.Errorf("after the outage: %+v", r)
	}
	if r := (Report{}).AsOf(1, true); !r.Stale {
		t.Error("no report is current")
	}
}

func TestEachChannelHasItsPartAndWhatTheOtherLeaves(t *testing.T) {
	g := Grant{Partner: 1, Rate: 100, Debits: 30}
	for _, c := range []struct{ offeredCreates, offeredDebits, creates, debits float64 }{{0, 0, 100, 100}, {500, 500, 70, 30}, {500, 10, 90, 30}, {20, 500, 70, 80}} {
		r := Report{Load: Load{Rates: []Rate{{1, c.offeredCreates, c.offeredDebits}}}}
		if creates, debits := r.Allowance(g); creates != c.creates || debits != c.debits {
			t.Errorf("%+v: %v creates and %v debits", c, creates, debits)
		}
	}
}

// A status report of more than 64 KiB is not sent, and the rest of it needs room too.
func TestTheLargestReportFitsIntoAStatusReport(t *testing.T) {
	const at = 1 << 42
	longest := strings.Repeat("<", journal.WaitingNoticeRunes) // JSON takes six bytes for each
	r := Report{At: at, Notice: &journal.PublishedNotice{WaitingNotice: journal.WaitingNotice{English: longest, Chinese: longest}, End: at}}
	for range journal.CampaignsMax {
		r.Grants = append(r.Grants, Grant{1000, journal.RateMax, journal.RateMax, at, journal.RateMax})
	}
	for range RatesMax {
		r.Rates = append(r.Rates, Rate{1000, 99999.9, 99999.9})
	}
	for range journal.ActivationsMax {
		r.Scheduled = append(r.Scheduled, Plan{strings.Repeat("a", journal.PlanNameBytes), journal.AdviceFull, true, at, at})
	}
	if text, err := json.Marshal(r); err != nil || len(text) > 40<<10 {
		t.Errorf("%d bytes, %v", len(text), err)
	}
}

func TestAProlongedOutageIsReportedAsOne(t *testing.T) {
	closed := journal.Plan{Name: "maintenance"}
	closed.Closed[1] = true
	closed.Closed[2] = true
	f := func(next journal.Activation, wantEnd journal.Millis) {
		t.Helper()
		r := New(&journal.Schedule{Activations: []journal.Activation{{Plan: closed, Start: 500, End: 2000}, next}}, 1000, Load{})
		if got := r.Outages()[0].End; got != wantEnd {
			t.Errorf("before %+v the outage ends at %d, want %d", next, got, wantEnd)
		}
	}
	f(journal.Activation{Plan: closed, Start: 2000, End: 6000}, 6000)
	f(journal.Activation{Plan: closed, Start: 3000, End: 6000}, 2000)
	f(journal.Activation{Plan: journal.Plan{Name: "maintenance"}, Start: 2000, End: 6000}, 2000)
}
