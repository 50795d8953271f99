package scenario

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/audit"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// fourCustomers is an arm with a core of one payment a second. One customer gets a receipt, one leaves the line, and two leave
// with an accepted payment, of which one settles. Two debits settle too, one of them after the backlog is empty.
func fourCustomers() *laterArm {
	start := time.Unix(1000, 0)
	at := func(second int) time.Time { return start.Add(time.Duration(second) * time.Second) }
	return &laterArm{
		bench:  &bench{top: peak{DebitsPerSecond: 1}},
		name:   "with",
		groups: []people.Job{{Measure: time.Second}},
		outcomes: []*people.Outcome{{
			Start: start, Load: &load.Result{Offered: 4},
			Waits: []people.Wait{{Stayed: 2 * time.Second}, {Stayed: time.Minute}, {Stayed: 3 * time.Second}, {Stayed: 4 * time.Second}},
			Told:  []audit.Told{{Payment: "receipt"}, {Payment: "receipt"}, {Payment: "left"}, {Payment: "booked"}, {Payment: "rejected"}},
			Confirmations: []people.Confirmation{
				{Payment: "booked", Sent: at(2), Word: "ACCP"}, {Payment: "receipt", Sent: at(1), Word: "ACSC"}, {Payment: "rejected", Sent: at(3), Word: "ACCP"},
			},
		}},
		settled: map[string]time.Time{"receipt": at(1), "debit": at(2), "booked": at(5), "late debit": at(9)},
	}
}

func TestBookLater_FiguresCountAllWhoCameAndOnlyWhatHasSettled(t *testing.T) {
	a := fourCustomers()
	if paid, text := paidOf(sellerGroup)(a); paid != 50 {
		t.Errorf("%v %% paid: %s", paid, text)
	}
	if p95, text := a.stay(); p95 != 60 {
		t.Errorf("a stay of %v s: %s", p95, text)
	}
}

func TestBookLater_HAProxyIsComparedOnlyIfItWasMeasured(t *testing.T) {
	f := func(proxied *laterArm, want ...report.Sale) {
		t.Helper()
		b, _ := recording(1, 0)
		drawn := new(report.BookLater)
		b.result.Phases = []report.Phase{{Name: "with", BookLater: drawn}}
		c := laterCase{with: fourCustomers(), without: fourCustomers()}
		delete(c.without.settled, "booked")
		b.compareBanks(c, proxied)
		if !slices.Equal(drawn.Sales, want) {
			t.Errorf("%+v, want %+v", drawn.Sales, want)
		}
	}
	with := report.Sale{Name: "with bookBy", PaidPercent: 50, StayMedianSeconds: 3, StayP95Seconds: 60}
	without := report.Sale{Name: "the line alone", PaidPercent: 25, StayMedianSeconds: 3, StayP95Seconds: 60}
	f(nil, with, without)
	proxied := fourCustomers()
	proxied.settled = nil
	proxied.outcomes = append(proxied.outcomes, proxied.outcomes[sellerGroup]) // as the small partner's
	f(proxied, with, without, report.Sale{Name: "tuned HAProxy", StayMedianSeconds: 3, StayP95Seconds: 60})
}

func TestBookLater_UseOfTheCoreCountsUntilBacklogAndLineAreEmpty(t *testing.T) {
	a := fourCustomers()
	if use, text := a.coreUse(); use != 75 {
		t.Errorf("until the backlog is empty, %v %%: %s", use, text)
	}
	o := a.outcomes[sellerGroup]
	o.Admissions = []people.Admission{{At: o.Start.Add(7 * time.Second)}}
	if use, text := a.coreUse(); use != 50 {
		t.Errorf("until the line is empty, %v %%: %s", use, text)
	}
}

func TestBookLater_WhoLeavesAPaymentInDoubtIsCountedApart(t *testing.T) {
	a := fourCustomers()
	a.outcomes[sellerGroup].Admissions = []people.Admission{{}, {Again: people.ReasonUnknown}, {Again: "refused"}, {Again: people.ReasonRejected}}
	if again, text := a.actedAgain(); again != 2 || !strings.Contains(text, "1 others left") {
		t.Errorf("%v acted again: %s", again, text)
	}
}

func TestBookLater_OnlyTheArmWithBookByIsJudged(t *testing.T) {
	f := func(g goal, want string) {
		t.Helper()
		b, _ := recording(1, 0)
		c := laterCase{with: fourCustomers(), without: fourCustomers()}
		c.without.settled = nil
		b.judge(c, "paid", "%", g, paidOf(sellerGroup))
		if h := b.result.Headlines[0]; h.Value != 50 || h.Baseline != 0 || !strings.HasPrefix(h.Text, want) {
			t.Errorf("%+v, want %q", h, want)
		}
	}
	f(atLeast(50), "Target met")
	f(atLeast(51), "Target missed")
	f(atMost(50), "Target met")
	f(atMost(49), "Target missed")
}

func TestBookLater_DrawsUntilTheLastPaymentHasSettled(t *testing.T) {
	b, _ := recording(1, 0)
	b.result.Phases = []report.Phase{{Name: "with"}}
	c := laterCase{with: fourCustomers(), without: fourCustomers()}
	delete(c.without.settled, "booked")
	b.draw(c)
	f := func(name string, got []int64, want ...int64) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
	drawn := b.result.Phases[0].BookLater
	f("came", drawn.Came, 4, 4, 4, 4, 4, 4)
	f("confirmed", drawn.Confirmed, 0, 1, 2, 3, 3, 3)
	f("paid", drawn.Paid, 0, 1, 1, 1, 1, 2)
	f("paid without bookBy", drawn.PaidWithout, 0, 1, 1, 1, 1, 1)
}
