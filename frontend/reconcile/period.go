package reconcile

import (
	"errors"
	"math"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/ops"
)

// Without a given start or end, settled payments before the file's first debit or after its last one count as missing
// only if they are few and near. Otherwise they are taken for another day's.
const (
	// EdgePaymentsMax is how many of them may count as missing, on each side.
	EdgePaymentsMax = 20
	// EdgeTimeMax is how far from the file's debits they may lie.
	EdgeTimeMax = 12 * time.Hour
)

const (
	// bookedWithin is how long after its grant a debit is taken to be booked, if its payment was settled even later.
	bookedWithin = time.Minute
	// busyWithin is how soon after the file was written a payment must have ended to show that the bank was busy then.
	busyWithin = 5 * time.Second
	// writtenSlack is added to a file's modification time, which the kernel takes from a clock that lags by up to 10 ms.
	writtenSlack = 20 * time.Millisecond
)

// ErrPeriod means that the file's period cannot be inferred.
var ErrPeriod = errors.New("no debit in the file belongs to a settled payment, so the period that it covers is not known; check that it is this bank's file, and name the period with --date, or with --from and --to")

// Period is what is known of the time that a file covers.
type Period struct {
	From, To time.Time     // zero: to be inferred
	Margin   time.Duration // how far the core's cut-off may be from From and To
	Written  time.Time     // the file's modification time
}

// End returns the time after which the file can know nothing.
func (p Period) End() time.Time {
	if p.To.IsZero() {
		return p.Written.Add(writtenSlack)
	}
	return p.To
}

// span is a stretch of the time of day, in ms since 1970, with both ends.
type span struct{ from, to int64 }

func (s span) contains(other span) bool { return s.from <= other.from && other.to <= s.to }
func (s span) overlaps(other span) bool { return s.from <= other.to && other.from <= s.to }

// booked returns when the core booked a settled payment.
func (c *comparison) booked(p *ops.Payment) span {
	ahead := c.basis.ClockAheadMs
	return span{p.Granted + ahead, min(p.Changed, p.Granted+bookedWithin.Milliseconds()) + ahead}
}

// edge holds the settled payments without a line on one side of the file's debits.
type edge struct {
	payments []Finding
	foreign  bool // they belong to another file
	stated   int  // how many the file's own period includes
}

func (e *edge) add(f Finding, distanceMs int64) {
	if e.foreign = e.foreign || len(e.payments) == EdgePaymentsMax || distanceMs > EdgeTimeMax.Milliseconds(); !e.foreign {
		e.payments = append(e.payments, f)
	}
}

// findPeriod sets the widest period that the file can cover, and the part of it that it surely covers.
func (c *comparison) findPeriod(given Period) error {
	c.widest = span{math.MinInt64, given.End().UnixMilli()}
	c.sure = span{math.MaxInt64, math.MinInt64}
	if given.From.IsZero() || given.To.IsZero() {
		err := c.read(span{c.widest.to, c.widest.to}, func() bool { return false }, func(p *ops.Payment, lines []line) {
			if p.State == journal.StateSettled.String() && bookingOf(lines, directionOf(p.Kind)).state.posted() {
				at := c.booked(p)
				c.sure = span{min(c.sure.from, at.to+1), max(c.sure.to, at.from-1)}
			}
		})
		if err != nil {
			return err
		}
		if c.unrelated = c.sure.from == math.MaxInt64; c.unrelated {
			c.sure = span{c.widest.to + 1, c.widest.to}
		}
	}
	margin := given.Margin.Milliseconds()
	if !given.From.IsZero() {
		c.widest.from, c.sure.from = given.From.UnixMilli()-margin, given.From.UnixMilli()+margin
	}
	if !given.To.IsZero() {
		c.widest.to, c.sure.to = given.To.UnixMilli()+margin, given.To.UnixMilli()-margin
	}
	return nil
}

// withoutLine handles a settled payment that the file does not mention.
func (c *comparison) withoutLine(p *ops.Payment) {
	at := c.booked(p)
	// If a customer was paying while the file was written, those just before may have come too late for it as well.
	if end := c.widest.to; c.given.To.IsZero() && p.Created+c.basis.ClockAheadMs <= end && end < at.to && at.to-end < busyWithin.Milliseconds() {
		c.tail.foreign = true
	}
	stated := 0
	if len(c.file.stated) > 0 && c.file.claims(at) {
		stated = 1
	}
	if !c.widest.overlaps(at) {
		c.Outside++
		if c.given.To.IsZero() && at.from > c.widest.to {
			c.uncompared += stated
		}
		return
	}
	f := findingOf(p, booking{})
	f.booked = at
	early, late := at.from < c.sure.from, at.to > c.sure.to
	switch {
	case !early && !late:
		c.missing(f)
	case early && !c.given.From.IsZero(), late && !c.given.To.IsZero(), !c.widest.contains(at):
		c.AtCutOff.add(f)
	case late:
		c.Outside++
		c.tail.stated += stated
		c.tail.add(f, at.from-c.sure.to)
	default:
		c.Outside++
		c.head.stated += stated
		c.head.add(f, c.sure.from-at.to)
	}
}

// missing lists a settled payment that must have a line.
func (c *comparison) missing(f Finding) {
	c.Differences.add(f)
	if c.evidence.missing++; !c.file.claims(f.booked) {
		c.evidence.unstated++
	}
	c.totals.addSettled(f.Kind, journal.Money{Minor: f.Minor, Currency: f.PaymentCurrency})
}

// closePeriod decides about the edges, and reports the period.
func (c *comparison) closePeriod() error {
	if c.unrelated && c.head.foreign {
		return ErrPeriod
	}
	for _, e := range []*edge{&c.head, &c.tail} {
		if e.foreign {
			c.uncompared += e.stated
		} else {
			c.Outside -= len(e.payments)
			for _, f := range e.payments {
				c.missing(f)
			}
		}
	}
	c.From, c.To = c.given.From.UTC(), c.given.End().UTC()
	if c.head.foreign {
		c.From = time.UnixMilli(c.sure.from).UTC()
	}
	if c.tail.foreign {
		c.To = time.UnixMilli(c.sure.to).UTC()
	}
	c.Narrowed = c.head.foreign || c.tail.foreign
	return nil
}
