package chaos

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"netbank/bench/audit"
	"netbank/cluster/journal"
	"netbank/frontend/report"
)

// reports are the whole bank's monthly reports. A run may cross the end of a month, so only their sums can be compared
// with the audit.
type reports []*report.Report

// reports reads the report of every month at a node.
func (r *rig) reports(n *node) (all reports, err error) {
	var index report.Index
	if err := r.operate(n, http.MethodGet, "/api/v1/reports", nil, &index); err != nil {
		return nil, err
	}
	for _, month := range index.Months {
		all = append(all, new(report.Report))
		if err := r.operate(n, http.MethodGet, "/api/v1/reports/"+month.String(), nil, all[len(all)-1]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// total is a number that both the audit and a report have.
type total struct {
	name     string
	audited  func(*audit.Report) int
	reported func(*report.Report) uint64
}

// totals does not split what was not charged by group: the audit does not know who was held up, and a payment that a
// restore has cancelled is a technical failure in a report.
var totals = []total{
	{"created", func(a *audit.Report) int { return a.Payments }, func(r *report.Report) uint64 { return r.Total.Created }},
	{"settled", func(a *audit.Report) int { return a.Settled }, func(r *report.Report) uint64 { return r.Total.Settled }},
	{"settled under a mandate", func(a *audit.Report) int { return a.ByMandate }, func(r *report.Report) uint64 { return ended(r, journal.CauseSettled).Debit }},
	{"refunded", func(a *audit.Report) int { return a.Refunds }, func(r *report.Report) uint64 { return ended(r, journal.CauseSettled).Refund }},
	{"not charged", func(a *audit.Report) int { return a.NotCharged }, func(r *report.Report) uint64 { return r.Total.Ended - r.Total.Settled }},
	{"reversed", func(a *audit.Report) int { return a.Reversed }, func(r *report.Report) uint64 { return ended(r, journal.CauseReversed).Count }},
}

func ended(r *report.Report, cause journal.Cause) report.Count {
	if at := slices.IndexFunc(r.Causes, func(c report.Cause) bool { return c.Cause == cause.String() }); at >= 0 {
		return r.Causes[at].Count
	}
	return report.Count{}
}

func (all reports) sum(t total) (n int) {
	for _, r := range all {
		n += int(t.reported(r))
	}
	return n
}

// compareTotals compares an audit with the reports that were read before and after it. Payments go on expiring while
// the bank is at rest; if none has, the numbers must be equal.
func compareTotals(before reports, a *audit.Report, after reports) (summary string, findings []string) {
	var numbers []string
	for _, t := range totals {
		least, audited, most := before.sum(t), t.audited(a), after.sum(t)
		numbers = append(numbers, fmt.Sprintf("%d %s", most, t.name))
		if audited < least || audited > most {
			findings = append(findings, fmt.Sprintf("%s: the audit has %d; the report had %d before it and %d after it", t.name, audited, least, most))
		}
	}
	return strings.Join(numbers, ", "), findings
}

// comparePartner checks that a node tells the partner what the whole bank's report has in the partner's row.
func comparePartner(bank, own *report.Report, node int) (findings []string) {
	var settled uint64
	for _, row := range bank.Partners {
		if own.Partner != nil && row.ID == own.Partner.ID {
			settled = row.Settled
		}
	}
	if own.Partner == nil || own.Total.Settled != settled {
		findings = append(findings, fmt.Sprintf("%v: node %d tells partner %v of %d settled, and the bank's report has %d", bank.Month, node, own.Partner, own.Total.Settled, settled))
	}
	return findings
}

// checkReports compares the monthly reports with an audit that was made since before was read.
func (r *rig) checkReports(leader *node, l *load, before reports, a *audit.Report) error {
	after, err := r.reports(leader)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrFound, err)
	}
	summary, findings := compareTotals(before, a, after)
	for _, bank := range after {
		for i, at := range l.endpoints {
			var own report.Report
			if err := at.partner.Report(bank.Month.String(), &own); err != nil {
				findings = append(findings, fmt.Sprintf("%v: node %d: %v", bank.Month, i+1, err))
				continue
			}
			findings = append(findings, comparePartner(bank, &own, i+1)...)
		}
	}
	summary = fmt.Sprintf("report: %s; compared with the audit, and with the partner's at %d nodes: %d findings", summary, len(l.endpoints), len(findings))
	say("%s", strings.Join(append([]string{summary}, findings...), "\n  "))
	if len(findings) > 0 {
		return fmt.Errorf("%w: the monthly report is wrong in %d figures", ErrFound, len(findings))
	}
	return nil
}
