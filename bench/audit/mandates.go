package audit

import (
	"fmt"
	"io"
	"time"
)

// mandate is what the operator's port says about one mandate. The audit has a calendar of its own, so that a mistake in
// the journal's cannot cancel itself out.
type mandate struct {
	ID         string  `json:"mandateId"`
	Status     string  `json:"status"`
	Currency   string  `json:"currency"`
	DebitMax   int64   `json:"debitMaxMinor"`
	Limits     []limit `json:"limits"`
	FirstDay   string  `json:"firstDay"` // empty before the consent
	ValidTo    string  `json:"validTo"`
	Offset     int64   `json:"utcOffsetSeconds"`
	Consented  int64   `json:"consentedMs"`
	Ended      int64   `json:"endedMs"`
	Activation bool    `json:"activation"`
	Activated  int64   `json:"activatedMs"`

	first, last time.Time // the days, as midnight in UTC
}

type limit struct {
	Period    string `json:"period"`
	Alignment string `json:"alignment"`
	Minor     int64  `json:"minor"`
}

const day = 24 * time.Hour

func readMandates(from io.Reader) (map[string]*mandate, error) {
	all := make(map[string]*mandate)
	if from == nil {
		return all, nil
	}
	if err := lines(from, func(m *mandate) { all[m.ID] = m }); err != nil {
		return nil, err
	}
	for _, m := range all {
		if m.Consented == 0 {
			continue
		}
		var err error
		if m.first, err = time.Parse(time.DateOnly, m.FirstDay); err == nil {
			m.last, err = time.Parse(time.DateOnly, m.ValidTo)
		}
		if err != nil {
			return nil, fmt.Errorf("mandate %s: %w", m.ID, err)
		}
	}
	return all, nil
}

// dayOf returns the bank's date at a moment of the journal's time.
func (m *mandate) dayOf(ms int64) time.Time {
	return time.UnixMilli(ms + m.Offset*1000).UTC().Truncate(day)
}

// inForce reports whether debits could be granted at a moment. In the millisecond of the revocation, either may be first.
func (m *mandate) inForce(ms int64) bool {
	today, from := m.dayOf(ms), m.Consented
	if m.Activation {
		from = m.Activated
	}
	return from != 0 && ms >= from && (m.Ended == 0 || ms <= m.Ended) && !today.Before(m.first) && !today.After(m.last)
}

// allows returns the beginning of the period that contains today, and how much may be debited in it.
func (l *limit) allows(today, first time.Time) (start time.Time, minor int64) {
	var next time.Time
	switch calendar := l.Alignment == "calendar"; {
	case l.Period == "day":
		return today, l.Minor
	case l.Period == "week" && calendar:
		start = today.AddDate(0, 0, -(int(today.Weekday())+6)%7)
		next = start.AddDate(0, 0, 7)
	case l.Period == "week":
		return today.Add(-today.Sub(first) % (7 * day)), l.Minor
	case calendar:
		start = today.AddDate(0, 0, 1-today.Day())
		next = start.AddDate(0, 1, 0)
	default:
		if start = dayInMonth(today.Year(), today.Month(), first.Day()); start.After(today) {
			start = dayInMonth(today.Year(), today.Month()-1, first.Day())
		}
		return start, l.Minor
	}
	if start.Before(first) {
		return first, l.Minor * int64(next.Sub(first)/day) / int64(next.Sub(start)/day)
	}
	return start, l.Minor
}

// dayInMonth returns a day of a month, or the month's last day if it is shorter.
func dayInMonth(year int, month time.Month, n int) time.Time {
	last := time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC)
	return last.AddDate(0, 0, min(n-last.Day(), 0))
}

// debits compares each granted debit with the terms of its mandate.
func (r *Report) debits(listed []*payment, mandates map[string]*mandate) {
	type period struct {
		limit *limit
		start int64
	}
	used := make(map[period]int64)
	seen := make(map[*mandate]bool)
	for _, p := range listed {
		if p.Kind != kindDebit || p.Granted == 0 {
			continue
		}
		if p.State == "settled" {
			r.ByMandate++
		}
		m := mandates[p.Mandate]
		if m == nil {
			r.find(Unconsented, p.ID, "its mandate %s is not in the journal", p.Mandate)
			continue
		}
		seen[m] = true
		if !m.inForce(p.Granted) {
			r.find(Unconsented, p.ID,
				"was granted at %d, when its mandate %s was not in force: consent at %d, activation at %d, valid from %s to %s, %s, ended at %d",
				p.Granted, m.ID, m.Consented, m.Activated, m.FirstDay, m.ValidTo, m.Status, m.Ended)
			continue
		}
		if p.Minor > m.DebitMax || p.Currency != m.Currency {
			r.find(Unconsented, p.ID, "is %d %s, but its mandate %s allows %d %s", p.Minor, p.Currency, m.ID, m.DebitMax, m.Currency)
		}
		if p.State == "rejected" {
			continue
		}
		for i := range m.Limits {
			l := &m.Limits[i]
			start, allowed := l.allows(m.dayOf(p.Granted), m.first)
			in := period{l, start.Unix()}
			if used[in] += p.Minor; used[in] > allowed {
				r.find(Unconsented, p.ID, "takes the %s from %s to %d, but its mandate %s allows %d", l.Period, start.Format(time.DateOnly), used[in], m.ID, allowed)
			}
		}
	}
	r.Mandates += len(seen)
}

// revocations checks that the journal has every revocation that was confirmed.
func (r *Report) revocations(mandates map[string]*mandate, confirmed []Revocation) {
	for _, v := range confirmed {
		if m := mandates[v.Mandate]; m == nil || m.Status != "CANC" {
			r.find(Lost, v.Mandate, "the revocation of this mandate was confirmed, but it is not in the journal")
		}
	}
}
