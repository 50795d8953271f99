package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/bench/audit"
	"netbank/bench/demo"
	"netbank/bench/flow"
)

// Bounds of fetching a statement.
const (
	statementBytesMax = 1 << 30
	statementTimeout  = time.Minute
)

// statement is what the comparison needs of a partner's statement.
type statement struct {
	Partner uint32 `json:"partnerId"`
	Lines   []struct {
		Reference string `json:"bankReference"`
		Status    string `json:"status"`
		Currency  string `json:"currency"`
		Net       string `json:"net"`
	} `json:"lines"`
	Totals []struct {
		Currency string `json:"currency"`
		Net      struct {
			Amount string `json:"amount"`
		} `json:"net"`
	} `json:"totals"`
}

// minorOf reads an amount that has all decimal places of its currency. Anything else is 0, which shows as a difference.
func minorOf(decimal string) int64 {
	minor, _ := strconv.ParseInt(strings.Replace(decimal, ".", "", 1), 10, 64)
	return minor
}

// compareStatements compares all statements of a partner, oldest first, with what the core has booked for that partner.
func compareStatements(days []statement, book map[audit.Booking]int64) (findings []string) {
	partner, lines, last := days[0].Partner, map[audit.Booking]int64{}, map[string]string{}
	totals := map[string]int64{} // less the core's
	for _, day := range days {
		for _, l := range day.Lines {
			lines[audit.Booking{Partner: partner, Reference: l.Reference, Currency: l.Currency}] += minorOf(l.Net)
			last[l.Reference] = l.Status
		}
		for _, t := range day.Totals {
			totals[t.Currency] += minorOf(t.Net.Amount)
		}
	}
	for b, minor := range book {
		if b.Partner == partner {
			lines[b] += 0
			totals[b.Currency] -= minor
		}
	}
	for b, minor := range lines {
		if minor != book[b] || last[b.Reference] == "in-doubt" {
			findings = append(findings, fmt.Sprintf("partner %d, %s: the statements have %d %s (%s), the core has %d",
				partner, b.Reference, minor, b.Currency, last[b.Reference], book[b]))
		}
	}
	for currency, minor := range totals {
		if minor != 0 {
			findings = append(findings, fmt.Sprintf("partner %d: the totals in %s differ from the core's by %d", partner, currency, minor))
		}
	}
	slices.Sort(findings)
	return findings
}

// checkStatements compares each partner's statements, as each node gives them, with the core's book. The bank must be at rest.
func checkStatements(ctx context.Context, auditor *audit.Bank, l *load, months reports) error {
	book, err := auditor.Bookings(ctx)
	if err != nil {
		return err
	}
	var dates, findings []string
	for _, month := range slices.Backward(months) {
		for _, day := range month.Days {
			dates = append(dates, day.Date)
		}
	}
	partners := map[uint32]bool{}
	for i, at := range l.endpoints {
		suspect := *at.node.demo
		suspect.Partner.Cert, suspect.Partner.Key = suspectCert, suspectKey
		for _, who := range []*demo.Demo{at.node.demo, &suspect} {
			days, err := fetchStatements(who, dates)
			if err != nil {
				return fmt.Errorf("%w: statements at node %d: %w", ErrFound, i+1, err)
			}
			for _, finding := range compareStatements(days, book) {
				findings = append(findings, fmt.Sprintf("node %d: %s", i+1, finding))
			}
			partners[days[0].Partner] = true
		}
	}
	for b := range book {
		if !partners[b.Partner] {
			findings = append(findings, fmt.Sprintf("the core has booked %s, which belongs to no partner", b.Reference))
		}
	}
	summary := fmt.Sprintf("statements: %d days of the partners %v at %d nodes, compared with %d bookings of the core: %d findings",
		len(dates), slices.Sorted(maps.Keys(partners)), len(l.endpoints), len(book), len(findings))
	say("%s", strings.Join(append([]string{summary}, findings[:min(len(findings), violationsKept)]...), "\n  "))
	if len(findings) > 0 {
		return fmt.Errorf("%w: the statements differ from the core's book in %d figures", ErrFound, len(findings))
	}
	return nil
}

func fetchStatements(d *demo.Demo, dates []string) ([]statement, error) {
	if len(dates) == 0 {
		return nil, errors.New("the report has no day")
	}
	partner, err := flow.NewPartner(d, flow.Options{Timeout: statementTimeout, BodyMax: statementBytesMax})
	if err != nil {
		return nil, err
	}
	defer partner.Close()
	days := make([]statement, len(dates))
	for i, date := range dates {
		if err := partner.Statement(date, &days[i]); err != nil {
			return nil, err
		}
	}
	return days, nil
}
