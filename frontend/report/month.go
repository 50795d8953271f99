package report

import (
	"fmt"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// The reasons why there is no report. Errors that wrap them name the month and the remedy.
var (
	ErrMonth       = phrase.Error("error.report-month")
	ErrPeriod      = phrase.Error("error.report-period")
	ErrPartner     = phrase.Error("error.report-partner")
	ErrNotCounting = phrase.Error("error.report-not-counting")
)

// Month is a month of the bank's calendar. It is held as its first day.
type Month journal.Day

const monthLayout = "2006-01"

// ParseMonth parses a month written as YYYY-MM.
func ParseMonth(text string) (Month, error) {
	t, err := time.Parse(monthLayout, text)
	if err != nil || t.Year() < 1970 {
		return 0, withRemedy("problem.month", "error", ErrMonth, "value", fmt.Sprintf("%.40q", text))
	}
	return MonthOf(t), nil
}

// MonthOf returns the month of a time in its location.
func MonthOf(t time.Time) Month { return Month(dayOf(t) - journal.Day(t.Day()-1)) }

// Next returns the month after m.
func (m Month) Next() Month { return Month(journal.Day(m).AddMonths(1)) }

func (m Month) String() string { return midnight(journal.Day(m), time.UTC).Format(monthLayout) }

// MarshalText writes the month as YYYY-MM.
func (m Month) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

// UnmarshalText is ParseMonth.
func (m *Month) UnmarshalText(text []byte) (err error) {
	*m, err = ParseMonth(string(text))
	return err
}

func dayOf(t time.Time) journal.Day { return journal.DayOf(journal.MillisOf(t), journal.OffsetOf(t)) }

// midnight returns the first moment of a day.
func midnight(d journal.Day, zone *time.Location) time.Time {
	year, month, day := d.Date()
	t := time.Date(year, month, day, 0, 0, 0, 0, zone)
	if t.Day() != day { // daylight saving time has skipped midnight
		_, t = t.ZoneBounds()
	}
	return t
}

// zoneOf returns the zone in which the journal has cut its days. The journal knows only the leader's present offset, which
// it learns of a few minutes late. The node's own zone also knows earlier offsets, so it is taken if it agrees.
func zoneOf(x *journal.Extract, own *time.Location) *time.Location {
	for _, at := range []journal.Millis{x.At, x.At - journal.RecordWithin} {
		if own != nil && journal.OffsetOf(at.Time().In(own)) == x.Offset {
			return own
		}
	}
	return time.FixedZone("", int(x.Offset))
}

// firstMonth returns the earliest month of which something was counted and nothing was deleted.
func firstMonth(x *journal.Extract, zone *time.Location) Month {
	deleted := MonthOf((x.At - journal.DaysKept).Time().UTC().AddDate(0, 0, -1))
	return max(MonthOf(x.Since.Time().In(zone)), deleted.Next())
}

// withRemedy returns an error with the phrases KEY and KEY.remedy as its arguments "error" and "remedy".
func withRemedy(key string, args ...any) error {
	return phrase.Error("with-remedy", "error", phrase.Error(key, args...), "remedy", phrase.New(key+".remedy", args...))
}
