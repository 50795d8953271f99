package journal

import "time"

// Day is a date: the number of days since 1970-01-01.
type Day int32

// UTCOffset is how far the bank's clocks are ahead of UTC, in seconds.
type UTCOffset int32

const (
	day          = 24 * hour
	utcOffsetMax = 18 * 60 * 60        // the largest UTC offset, in seconds
	dayMax       = Day(stampMax / day) // the last date, in days since 1970
)

// OffsetOf returns the UTC offset of a time in its location.
func OffsetOf(t time.Time) UTCOffset {
	_, seconds := t.Zone()
	return UTCOffset(seconds)
}

func (o UTCOffset) valid() bool { return -utcOffsetMax <= o && o <= utcOffsetMax }

// DayOf returns the date of a moment.
func DayOf(at Millis, offset UTCOffset) Day { return Day((at + Millis(offset)*second) / day) }

// ParseDay parses a date written as YYYY-MM-DD.
func ParseDay(s string) (Day, error) {
	t, err := time.Parse(time.DateOnly, s)
	return dayOfDate(t), err
}

func dayOfDate(t time.Time) Day { return Day(MillisOf(t) / day) }

// Start returns the first moment of the day.
func (d Day) Start(offset UTCOffset) Millis { return Millis(d)*day - Millis(offset)*second }

// Date returns the year, the month and the day of the month.
func (d Day) Date() (int, time.Month, int) { return d.Start(0).Time().UTC().Date() }

// String returns the date as YYYY-MM-DD.
func (d Day) String() string { return d.Start(0).Time().UTC().Format(time.DateOnly) }

// AddMonths returns the same day of a later month, or that month's last day if it is shorter.
func (d Day) AddMonths(n int) Day {
	year, month, of := d.Date()
	same := time.Date(year, month+time.Month(n), of, 0, 0, 0, 0, time.UTC)
	last := time.Date(year, month+time.Month(n)+1, 0, 0, 0, 0, 0, time.UTC)
	return min(dayOfDate(same), dayOfDate(last))
}

// limitDay is the day on which daily limits count now.
type limitDay struct {
	date   Day
	start  Millis
	offset UTCOffset
}

// today returns the day of a limit that was set at a UTC offset. From VersionRevisions on, that offset counts only in a bank
// without statistics. Otherwise the day is that of the statements, which has 23 or 25 hours when the clocks change.
func (m *Machine) today(offset UTCOffset) limitDay {
	followsBank := m.newest >= VersionRevisions && m.statistics.since != 0
	if followsBank {
		offset = m.statistics.offset
	}
	date := DayOf(m.now, offset)
	open := &m.book.today
	whole := open.From > m.book.since // statements may have begun in the course of their first day
	if followsBank && whole && open.Day >= date {
		return limitDay{open.Day, open.From, offset}
	}
	return limitDay{date, date.Start(offset), offset}
}

// dateOf is DayOf, also for a moment near the day's start that had another offset.
func (d limitDay) dateOf(at Millis) Day {
	if at < d.start {
		return min(DayOf(at, d.offset), d.date-1)
	}
	return max(DayOf(at, d.offset), d.date)
}

// Period is the length of time to which a limit of a mandate applies.
type Period uint8

// The periods.
const (
	PeriodDay Period = iota
	PeriodWeek
	PeriodMonth
	Periods = 3
)

func (p Period) String() string {
	return [...]string{"day", "week", "month", "unknown"}[min(p, Periods)]
}

// around returns the period that contains today: its first day, and the first day of the next. Calendar weeks begin on
// Monday. Other periods are counted from first, which must not be after today.
func (p Period) around(today, first Day, calendar bool) (start, next Day) {
	switch {
	case p == PeriodDay:
		return today, today + 1
	case p == PeriodWeek && calendar:
		start = today - (today+3)%7 // 1970-01-01 was a Thursday
		return start, start + 7
	case p == PeriodWeek:
		start = today - (today-first)%7
		return start, start + 7
	}
	year, month, of := today.Date()
	if calendar {
		start = today - Day(of-1)
		return start, start.AddMonths(1)
	}
	firstYear, firstMonth, _ := first.Date()
	months := (year-firstYear)*12 + int(month-firstMonth)
	if first.AddMonths(months) > today {
		months--
	}
	return first.AddMonths(months), first.AddMonths(months + 1)
}
