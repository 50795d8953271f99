package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// ExtractDaysMax is how many days an Extract may cover.
const ExtractDaysMax = 31

// extractMargin is how far the hours of an Extract reach beyond their day. The day may have been cut at another UTC
// offset than today's.
const extractMargin = 2 * hour

// Extract is what the statistics hold at one moment about some days of one partner, or of the WholeBank.
type Extract struct {
	At     Millis // the journal's time
	Since  Millis // when counting began; 0 if it has not
	Offset UTCOffset
	// Days are in order, without those in which nothing was counted or recorded. Their Minutes are those of the bank.
	Days []Row
	// Busiest is the first of the days with the most new payments; 0 if there were none.
	Busiest Day
	// Hours are those in and around Busiest that are still kept.
	Hours []Row
	// Recent has the starts of the recorded minutes among those that begin at RecordableFrom(At) or later.
	Recent []Millis
	// Denied counts what the risk check has denied on these days. Payments and debits are among CauseBlocked, too. Encode leaves it out.
	Denied Denials
	// Waits are the waits in line that ended on these days, as far as that was after WaitsSince.
	Waits      Waits
	WaitsSince Millis // when the counting of waits began; 0 if it has not
}

// RecordableFrom returns the start of the earliest minute whose condition may still be recorded at a moment.
func RecordableFrom(at Millis) Millis {
	last := max(at-RecordWithin-1, 0)
	return last - last%minute
}

// Today returns the day that is being counted.
func (s Statistics) Today() Day { return DayOf(s.m.statistics.minute, s.m.statistics.offset) }

// Extract returns a partner's days from the first to before the next, but at most ExtractDaysMax. Its cost does not grow
// with the number of partners.
func (s Statistics) Extract(partner PartnerID, first, next Day) Extract {
	x := Extract{At: s.m.now, Since: s.Since(), Offset: s.Offset()}
	if x.Since == 0 {
		return x
	}
	x.WaitsSince = s.m.waitsSince()
	var most uint64
	for d := max(first, 0); d < next && d-first < ExtractDaysMax; d++ {
		own, counted := s.row(partner, dayKey(d, partner), dayKey(s.Today(), partner))
		bank, _ := s.row(WholeBank, dayKey(d, WholeBank), dayKey(s.Today(), WholeBank))
		if own.Minutes = bank.Minutes; counted || own.Minutes != [Conditions]uint64{} {
			x.Days = append(x.Days, own)
		}
		for kind, n := range s.denials(d, partner) {
			x.Denied[kind] += n
		}
		x.Waits.add(s.m.storedWaits(d, partner))
		if created := own.Channels.Sum().Created; created > most {
			most, x.Busiest = created, d
		}
	}
	if most > 0 {
		for at := x.Busiest.Start(x.Offset) - extractMargin; at < (x.Busiest+1).Start(x.Offset)+extractMargin; at += hour {
			if r, ok := s.row(partner, hourKey(at, partner), hourKey(s.m.statistics.hour(), partner)); ok {
				x.Hours = append(x.Hours, r)
			}
		}
	}
	for _, m := range s.Minutes(RecordableFrom(x.At), x.At) {
		if m.Condition != ConditionUnrecorded {
			x.Recent = append(x.Recent, m.Start)
		}
	}
	return x
}

// row is rows for one key.
func (s Statistics) row(partner PartnerID, key, current []byte) (Row, bool) {
	if found := s.rows(partner, key, append(bytes.Clone(key), 0), current); len(found) > 0 {
		return found[0], true
	}
	return emptyRow(key, partner), false
}

// AddDay adds what each partner has had on a day to its entry in sums.
func (s Statistics) AddDay(d Day, sums map[PartnerID]Tally) {
	add := func(partner PartnerID, counted *ByChannel) {
		if sum, before := counted.Sum(), sums[partner]; sum != (Tally{}) {
			sum.Add(&before)
			sums[partner] = sum
		}
	}
	s.scan(dayKey(d, WholeBank+1), dayKey(d+1, WholeBank), func(key, value []byte) bool {
		var r Row
		ok := readRow(value, &r)
		add(PartnerID(binary.BigEndian.Uint32(key[1+8:])), &r.Channels)
		return ok
	})
	if d == s.Today() {
		for _, p := range s.m.partners {
			add(p.ID, &p.counts.minute)
		}
	}
}

// Encode returns the form in which an extract is sent to a worker. One from before VersionSaleDay can read it only if WaitsSince is 0.
func (x *Extract) Encode() []byte {
	b := appendUints([]byte{statisticsFormat}, uint64(x.At), uint64(x.Since), uint64(x.Offset+utcOffsetMax), uint64(x.Busiest))
	for _, rows := range [...][]Row{x.Days, x.Hours} {
		b = appendUints(b, uint64(len(rows)))
		for i := range rows {
			r := &rows[i]
			value := appendRow(nil, r)
			b = append(appendUints(b, uint64(r.Start), uint64(r.Day), uint64(r.Partner), uint64(len(value))), value...)
		}
	}
	b = appendUints(b, uint64(len(x.Recent)))
	for _, start := range x.Recent {
		b = appendUints(b, uint64(start))
	}
	if x.WaitsSince != 0 {
		b = appendWaits(appendUints(b, uint64(x.WaitsSince)), &x.Waits)
	}
	return b
}

var errExtract = errors.New("journal: an extract of the statistics is damaged")

// DecodeExtract reverses Encode.
func DecodeExtract(b []byte) (Extract, error) {
	p := parser{rest: b}
	format := p.byte()
	x := Extract{At: p.millis(), Since: p.millis(), Offset: p.offset(), Busiest: p.day()}
	x.Days, x.Hours = p.rows(ExtractDaysMax), p.rows(uint64((day+2*extractMargin)/hour))
	for range p.atMost(uint64(RecordWithin/minute) + 1) {
		x.Recent = append(x.Recent, p.millis())
	}
	if len(p.rest) > 0 {
		x.WaitsSince = p.millis()
		x.Waits = p.waits()
		p.bad = p.bad || x.WaitsSince == 0
	}
	if format != statisticsFormat || p.bad || len(p.rest) > 0 || !slices.IsSorted(x.Recent) {
		return Extract{}, errExtract
	}
	return x, nil
}

func (p *parser) rows(most uint64) (all []Row) {
	for range p.atMost(most) {
		r := Row{Start: p.millis(), Day: p.day(), Partner: PartnerID(p.uint32())}
		if !readRow(p.text(len(p.rest)), &r) {
			p.bad = true
		}
		all = append(all, r)
	}
	return all
}
