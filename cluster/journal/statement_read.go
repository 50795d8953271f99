package journal

import (
	"bytes"
	"errors"
	"math"
)

// statementPageMax is how many lines are read at once. No entry is applied meanwhile.
const statementPageMax = 256

var (
	errStatement = errors.New("journal: a part of a statement is damaged")
	// ErrStatementGone means that the lines of a day have been deleted, because their retention is over.
	ErrStatementGone = errors.New("journal: the statement is no longer kept")
)

// StatementHead is what the journal holds at one moment about a day of one partner, or of the WholeBank, apart from its lines.
type StatementHead struct {
	StatementDay
	At     Millis // the journal's time
	Since  Millis // when statements began; 0 if they have not
	First  Day    // the oldest day whose lines are kept; totals are kept for DaysKept
	Today  Day    // the open day
	UpTo   uint64 // for StatementPage.Lines
	Totals []StatementTotal
}

// KeepsStatements reports whether statements have begun.
func (m *Machine) KeepsStatements() bool { return m.book.since != 0 }

// dayRange returns the keys of a partner, or of all partners, among those that key makes for a day.
func dayRange(partner PartnerID, d Day, key func(Day, PartnerID) []byte) (from, to []byte) {
	if partner == WholeBank {
		return key(d, WholeBank), key(d+1, WholeBank)
	}
	return key(d, partner), append(key(d, partner), 0xff) // a currency follows
}

// StatementHead returns the head of a statement, with totals by partner and currency. A day that is not open yet is empty.
func (m *Machine) StatementHead(partner PartnerID, d Day) StatementHead {
	b, offset := &m.book, m.statistics.offset
	h := StatementHead{At: m.now, Since: b.since, First: b.first, Today: b.today.Day, UpTo: b.number}
	h.StatementDay = StatementDay{Day: d, From: max(d.Start(offset), 0), Offset: offset}
	switch {
	case b.since == 0 || d > b.today.Day || d < 0:
	case d == b.today.Day:
		h.From, h.Gap = b.today.From, b.today.Gap
		for _, t := range b.totals {
			if partner == WholeBank || t.Partner == partner {
				h.Totals = append(h.Totals, t)
			}
		}
	default:
		closed := statementKey(aboutDay, d, WholeBank)
		m.scanStatement(closed, append(bytes.Clone(closed), 0), func(p *parser) { h.StatementDay = p.statementDay() })
		from, to := dayRange(partner, d, func(d Day, p PartnerID) []byte { return statementKey(aboutTotal, d, p) })
		m.scanStatement(from, to, func(p *parser) { h.Totals = append(h.Totals, p.statementTotal()) })
	}
	return h
}

func (m *Machine) scanStatement(from, to []byte, read func(*parser)) {
	err := m.store.Scan(from, to, func(_, value []byte) bool {
		p := parser{rest: value}
		if read(&p); p.bad || len(p.rest) > 0 {
			m.fail(errStatement)
		}
		return true
	})
	if err != nil {
		m.fail(err)
	}
}

// Encode returns the form in which a head is sent to a worker.
func (h *StatementHead) Encode() []byte {
	b := appendUints(h.append(nil), uint64(h.At), uint64(h.Since), uint64(h.First), uint64(h.Today), h.UpTo)
	for i := range h.Totals {
		b = h.Totals[i].append(b)
	}
	return b
}

// DecodeStatementHead reverses Encode.
func DecodeStatementHead(b []byte) (StatementHead, error) {
	p := parser{rest: b}
	h := StatementHead{StatementDay: p.statementDay(), At: p.millis(), Since: p.millis(), First: p.day(), Today: p.day(), UpTo: p.uint()}
	for len(p.rest) > 0 && !p.bad {
		h.Totals = append(h.Totals, p.statementTotal())
	}
	if p.bad {
		return StatementHead{}, errStatement
	}
	return h, nil
}

// StatementPage is some lines of a statement as they are stored, so that they are decoded while entries can be applied. It is
// empty if the day's lines are not kept.
type StatementPage []byte

// StatementPage returns the lines that follow a cursor, by partner and currency. The first call passes no cursor.
func (m *Machine) StatementPage(partner PartnerID, d Day, cursor []byte) StatementPage {
	if m.book.since == 0 || d < m.book.first || d == math.MaxInt32 {
		return nil
	}
	from, to := dayRange(partner, d, func(d Day, p PartnerID) []byte { return appendLinePrefix(nil, d, p) })
	if bytes.Compare(cursor, from) > 0 {
		from = cursor
	}
	page, n := []byte{statementFormat}, 0
	if bytes.Compare(from, to) >= 0 {
		return page
	}
	err := m.store.Scan(from, to, func(key, value []byte) bool {
		page = appendText(appendText(page, key), value)
		n++
		return n < statementPageMax
	})
	if err != nil {
		m.fail(err)
		return nil
	}
	return page
}

// Lines appends the page's lines to all, without the events after the head that has upTo. It returns the cursor of the next
// page, or nil after the last.
func (page StatementPage) Lines(all []StatementLine, upTo uint64) (_ []StatementLine, cursor []byte, _ error) {
	if len(page) == 0 {
		return all, nil, ErrStatementGone
	}
	p := parser{rest: page[1:]}
	for n := 1; len(p.rest) > 0; n++ {
		key, value := p.text(snapshotRecord), p.text(snapshotRecord)
		line, shown, ok := readLine(key, value, upTo)
		if !ok || page[0] != statementFormat || n > statementPageMax {
			return all, nil, errStatement
		}
		if shown {
			all = append(all, line)
		}
		if n == statementPageMax {
			cursor = append(bytes.Clone(key), 0) // the first key after it
		}
	}
	return all, cursor, nil
}
