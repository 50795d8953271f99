package chaos

import (
	"strings"
	"testing"

	"netbank/bench/audit"
	"netbank/frontend/report"
)

// twoMonths is a run across a month's end: of 10 payments created before it, 4 end after it.
func twoMonths(expiredLater uint64) reports {
	return reports{
		{Total: report.Outcomes{Created: 10, Ended: 6, Settled: 5}, Causes: []report.Cause{
			{Cause: "settled", Count: report.Count{Count: 5, Redirect: 3, Debit: 2}}, {Cause: "reversed", Count: report.Count{Count: 1, Redirect: 1}},
		}},
		{Total: report.Outcomes{Created: 2, Ended: 4 + expiredLater, Settled: 3}, Causes: []report.Cause{
			{Cause: "settled", Count: report.Count{Count: 3, Redirect: 2, Refund: 1}}, {Cause: "ended-by-operator", Count: report.Count{Count: 1, Redirect: 1}},
		}},
	}
}

func TestCompareTotals_FindsEachDifference(t *testing.T) {
	f := func(after reports, change func(*audit.Report), want string) {
		t.Helper()
		a := audit.Report{Payments: 12, Settled: 8, ByMandate: 2, Refunds: 1, NotCharged: 2, Reversed: 1, Received: 2}
		change(&a)
		if _, got := compareTotals(twoMonths(0), &a, after); len(got) != min(len(want), 1) || !strings.HasPrefix(strings.Join(got, ""), want) {
			t.Errorf("%q; want %q", got, want)
		}
	}
	still := twoMonths(0)
	f(still, func(*audit.Report) {}, "")
	f(still, func(a *audit.Report) { a.Payments++ }, "created: the audit has 13; the report had 12")
	f(still, func(a *audit.Report) { a.Settled-- }, "settled: ")
	f(still, func(a *audit.Report) { a.ByMandate++ }, "settled under a mandate: ")
	f(still, func(a *audit.Report) { a.Refunds-- }, "refunded: ")
	f(still, func(a *audit.Report) { a.NotCharged++ }, "not charged: ")
	f(still, func(a *audit.Report) { a.Reversed-- }, "reversed: ")
	f(twoMonths(1), func(a *audit.Report) { a.NotCharged++ }, "")
	f(twoMonths(1), func(a *audit.Report) { a.NotCharged += 2 }, "not charged: ")
}

func TestComparePartner_FindsAnotherRow(t *testing.T) {
	bank := &report.Report{Partners: []report.PartnerOutcomes{{Partner: report.Partner{ID: 1}, Outcomes: report.Outcomes{Settled: 7}}}}
	f := func(p *report.Partner, settled uint64, want int) {
		t.Helper()
		if got := comparePartner(bank, &report.Report{Partner: p, Total: report.Outcomes{Settled: settled}}, 4); len(got) != want {
			t.Errorf("%v with %d: %q", p, settled, got)
		}
	}
	f(&report.Partner{ID: 1}, 7, 0)
	f(&report.Partner{ID: 1}, 6, 1)
	f(&report.Partner{ID: 2}, 7, 1)
	f(nil, 0, 1)
}
