package report

import (
	"maps"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// Statistics is the part of the cluster that reports use. *cluster.Node implements it, and describes the methods.
type Statistics interface {
	PartnerExtract(partner journal.PartnerID, first, next journal.Day) (journal.Extract, error)
	BankExtract(first, next journal.Day) (journal.Extract, map[journal.PartnerID]journal.Tally, error)
	CampaignsSeen(q journal.CampaignQuery) ([]journal.Campaign, error)
	Partner(id journal.PartnerID) (journal.Partner, bool)
	Partners() []journal.Partner
	Now() journal.Millis
}

// Source makes a bank's reports. It is safe for concurrent use.
type Source struct {
	Statistics      Statistics
	Statements      Statements // nil: reports have no amounts
	BankName        string
	ChineseBankName string // empty: BankName
	// Location is the bank's time zone. If it is nil, or not the leader's, the leader's present offset is used.
	Location *time.Location
}

// Index says which reports there are.
type Index struct {
	Months   []Month   `json:"months"` // newest first
	Partners []Partner `json:"partners"`
}

// Index lists the months and the partners. The error is ErrNotCounting, or one of Statistics.
func (s *Source) Index() (Index, error) {
	x, err := s.Statistics.PartnerExtract(journal.WholeBank, 0, 0)
	if err != nil {
		return Index{}, err
	}
	first, last, err := s.months(&x)
	if err != nil {
		return Index{}, err
	}
	index := Index{Partners: []Partner{}}
	for m := first; m <= last; m = m.Next() {
		index.Months = append(index.Months, m)
	}
	slices.Reverse(index.Months)
	for _, p := range s.Statistics.Partners() {
		index.Partners = append(index.Partners, Partner{uint32(p.ID), p.Name})
	}
	return index, nil
}

// months returns the first and the last month that have a report.
func (s *Source) months(x *journal.Extract) (first, last Month, err error) {
	if x.Since == 0 {
		return 0, 0, ErrNotCounting
	}
	zone := zoneOf(x, s.Location)
	return firstMonth(x, zone), MonthOf(max(x.At, s.Statistics.Now()).Time().In(zone)), nil
}

// OfPartner returns a partner's report, which shows nothing of other partners' traffic. The error wraps ErrPartner,
// ErrPeriod or ErrNotCounting, or is one of Statistics.
func (s *Source) OfPartner(m Month, id journal.PartnerID) (*Report, error) {
	p, ok := s.Statistics.Partner(id)
	if !ok || id == journal.WholeBank {
		return nil, phrase.Error("problem.report-partner-unknown", "error", ErrPartner, "n", id)
	}
	x, err := s.Statistics.PartnerExtract(id, journal.Day(m), journal.Day(m.Next()))
	if err != nil {
		return nil, err
	}
	r, err := s.report(m, id, &x)
	if err == nil {
		r.Partner = &Partner{uint32(id), p.Name}
		r.hidePersonalCauses()
	}
	return r, err
}

// OfBank returns the report of the whole bank. The error wraps ErrPeriod or ErrNotCounting, or is one of Statistics.
func (s *Source) OfBank(m Month) (*Report, error) {
	x, sums, err := s.Statistics.BankExtract(journal.Day(m), journal.Day(m.Next()))
	if err != nil {
		return nil, err
	}
	r, err := s.report(m, journal.WholeBank, &x)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.Sorted(maps.Keys(sums)) {
		p, _ := s.Statistics.Partner(id)
		r.Partners = append(r.Partners, PartnerOutcomes{Partner{uint32(id), p.Name}, outcomesOf(sums[id])})
	}
	return r, nil
}

func (s *Source) report(m Month, partner journal.PartnerID, x *journal.Extract) (*Report, error) {
	switch first, last, err := s.months(x); {
	case err != nil:
		return nil, err
	case m > last:
		return nil, withRemedy("problem.month-ahead", "error", ErrPeriod, "month", m, "last", last)
	case m < first:
		return nil, withRemedy("problem.month-gone", "error", ErrPeriod, "month", m, "first", first)
	}
	r := build(m, x, zoneOf(x, s.Location))
	if err := s.addAmounts(r, partner); err != nil {
		return nil, err
	}
	campaigns, err := s.campaigns(r, partner, x.At)
	if err != nil {
		return nil, err
	}
	r.Bank, r.ChineseBank, r.Campaigns = s.BankName, s.ChineseBankName, campaigns
	return r, nil
}
