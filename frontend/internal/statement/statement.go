// Package statement writes the journal's daily statements as JSON, CSV and camt.053, a page of lines at a time.
//
// A closed day is written from what the journal has stored for that day alone, without names, clocks or settings. So every node
// writes the same bytes, whenever it is asked. A statement's end is written only if its lines add up to the journal's totals.
package statement

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/money"
)

// Bounds of statements.
const (
	// StreamsMax is how many statements of one partner a port sends at once.
	StreamsMax = 4
	// pauseFactor is how many times longer than it took to write a page the next page waits. So all statements of a port together
	// take a quarter of one processor, and payments keep their latency.
	pauseFactor = 3
	// pauseMax is the longest wait between two pages of a statement.
	pauseMax = 50 * time.Millisecond
)

// HeaderStatus is the HTTP header that has a statement's Status.
const HeaderStatus = "Netbank-Statement-Status"

// The reasons why there is no statement. Errors that wrap the first three have the arguments "error" and "remedy".
var (
	ErrDate     = phrase.Error("error.statement-date")
	ErrPeriod   = phrase.Error("error.statement-period")
	ErrAccount  = phrase.Error("error.statement-account")
	ErrNotBegun = phrase.Error("error.statement-not-begun")
	ErrStreams  = phrase.Error("error.statement-streams", "n", StreamsMax)

	errTotals = errors.New("statement: the lines do not add up to the journal's totals")
)

// Journal is the part of the cluster that statements use. *cluster.Node implements it, and describes the methods.
type Journal interface {
	StatementHead(partner journal.PartnerID, day journal.Day) (journal.StatementHead, error)
	StatementPage(partner journal.PartnerID, day journal.Day, cursor []byte) (journal.StatementPage, error)
	Now() journal.Millis
}

// Format is a form in which a statement is written.
type Format string

// The formats.
const (
	JSON Format = "json"
	CSV  Format = "csv"
	Camt Format = "camt.053"
	// Booked is camt.053 as accounting programs import it: the booked entries of one partner in one currency, with plain dates.
	Booked Format = "camt.053-booked"
)

// MediaType returns the value of the Content-Type header, or "" if there is no such format.
func (f Format) MediaType() string {
	return map[Format]string{JSON: "application/json", CSV: "text/csv; charset=utf-8", Camt: "application/xml", Booked: "application/xml"}[f]
}

// Source opens the statements of one port. It is safe for concurrent use.
type Source struct {
	journal Journal
	turn    sync.Mutex // held while a further page is written, and during its pause

	lock    sync.Mutex
	streams map[journal.PartnerID]int
}

// NewSource returns a source of the journal's statements.
func NewSource(j Journal) *Source {
	return &Source{journal: j, streams: make(map[journal.PartnerID]int)}
}

// Open returns a partner's statement, or that of journal.WholeBank, for a date written as YYYY-MM-DD. The caller must close it. The
// error wraps one of this package's, or is one of Journal. Only Booked looks at the currency.
func (src *Source) Open(partner journal.PartnerID, date string, f Format, currency string) (*Statement, error) {
	switch _, known := money.Exponent(currency); {
	case f != Booked:
	case partner == journal.WholeBank:
		return nil, withRemedy("problem.statement-whole-bank", "error", ErrAccount)
	case !known:
		return nil, withRemedy("problem.statement-currency", "error", ErrAccount, "value", fmt.Sprintf("%.40q", currency))
	}
	day, err := journal.ParseDay(date)
	if err != nil {
		return nil, withRemedy("problem.statement-date", "error", ErrDate, "value", fmt.Sprintf("%.40q", date))
	}
	h, err := src.journal.StatementHead(partner, day)
	switch last := max(h.Today, journal.DayOf(src.journal.Now(), h.Offset)); {
	case err != nil:
		return nil, err
	case h.Since == 0:
		return nil, ErrNotBegun
	case day < h.First:
		return nil, withRemedy("problem.statement-gone", "error", ErrPeriod, "date", date, "first", h.First.String())
	case day > last:
		return nil, withRemedy("problem.statement-ahead", "error", ErrPeriod, "date", date, "last", last.String())
	case !src.count(partner, 1):
		return nil, ErrStreams
	}
	s := &Statement{
		source: src, partner: partner, head: h, format: f, currency: currency,
		zone: time.FixedZone("", int(h.Offset)), totals: make(map[string]*total),
	}
	s.release = sync.OnceFunc(func() { src.count(partner, -1) })
	s.writer = map[Format]func(*Statement) writer{JSON: newJSON, CSV: newCSV, Camt: newCamt, Booked: newCamt}[f](s)
	if err := s.writePage(); err != nil { // while the answer can still be an error
		s.release()
		return nil, err
	}
	return s, nil
}

// count changes the number of a partner's open statements, unless that would exceed StreamsMax.
func (src *Source) count(partner journal.PartnerID, change int) bool {
	src.lock.Lock()
	defer src.lock.Unlock()
	if src.streams[partner]+change > StreamsMax {
		return false
	}
	src.streams[partner] += change
	return true
}

// withRemedy returns an error with the phrases KEY and KEY.remedy as its arguments "error" and "remedy".
func withRemedy(key string, args ...any) error {
	return phrase.Error("with-remedy", "error", phrase.Error(key, args...), "remedy", phrase.New(key+".remedy", args...))
}

// writer writes one format into Statement.out, beginning when it is made.
type writer interface {
	line(*journal.StatementLine) error
	end() error
}

// Statement is the text of one statement. Read returns io.EOF only after the whole of it.
type Statement struct {
	source   *Source
	partner  journal.PartnerID
	head     journal.StatementHead
	format   Format
	currency string // of Booked
	zone     *time.Location
	writer   writer
	release  func()

	out    bytes.Buffer
	page   []journal.StatementLine
	cursor []byte // nil before the first page and after the last
	err    error
	lines  uint64            // written so far
	totals map[string]*total // of those, by currency
}

// total sums up the lines in one currency.
type total struct {
	journal.StatementTotal
	inDoubt journal.Sum // what they would add if all were settled
}

// Status returns "open" while the day is not closed, then "final", or "incomplete" if it may lack payments.
func (s *Statement) Status() string {
	switch {
	case s.head.To == 0:
		return "open"
	case s.head.Gap != journal.GapNone:
		return "incomplete"
	}
	return statusFinal
}

const statusFinal = "final"

// FileName returns a name under which to save the statement. It has only letters, digits, hyphens and a dot.
func (s *Statement) FileName() string {
	name, extension := "statement-"+s.head.Day.String(), string(s.format)
	if s.partner != journal.WholeBank {
		name += fmt.Sprintf("-partner-%d", s.partner)
	}
	switch s.format {
	case Camt:
		extension = "xml"
	case Booked:
		name, extension = name+"-"+s.currency, "xml"
	}
	return name + "." + extension
}

// Read implements io.Reader.
func (s *Statement) Read(b []byte) (int, error) {
	for s.out.Len() == 0 && s.err == nil {
		if s.cursor == nil {
			return 0, io.EOF
		}
		s.err = s.writePage()
	}
	if s.err != nil {
		return 0, s.err
	}
	return s.out.Read(b)
}

// Close implements io.Closer.
func (s *Statement) Close() error {
	s.release()
	return nil
}

func (s *Statement) writePage() error {
	page, err := s.source.journal.StatementPage(s.partner, s.head.Day, s.cursor)
	if err != nil {
		return err
	}
	if s.cursor != nil {
		s.source.turn.Lock()
		defer s.source.turn.Unlock()
		defer func(began time.Time) { time.Sleep(min(pauseFactor*time.Since(began), pauseMax)) }(time.Now())
	}
	if s.page, s.cursor, err = page.Lines(s.page[:0], s.head.UpTo); err != nil {
		return err
	}
	for i := range s.page {
		if err := s.writer.line(&s.page[i]); err != nil {
			return err
		}
		s.count(&s.page[i])
	}
	switch {
	case s.cursor != nil:
		return nil
	case !s.addsUp():
		return errTotals
	}
	return s.writer.end()
}

func (s *Statement) count(l *journal.StatementLine) {
	s.lines++
	t := totalIn(s.totals, l.Amount.Currency)
	if t.Count(l); l.Status == journal.StatementInDoubt {
		t.inDoubt.Add(journal.Sum{Count: 1, Minor: signed(l)})
	}
}

// signed returns what a payment adds to the partner's money if it is settled.
func signed(l *journal.StatementLine) int64 {
	if l.Kind == journal.KindRefund {
		return -l.Amount.Minor
	}
	return l.Amount.Minor
}

func totalIn(all map[string]*total, currency string) *total {
	if all[currency] == nil {
		all[currency] = &total{StatementTotal: journal.StatementTotal{Currency: currency}}
	}
	return all[currency]
}

// addsUp compares the lines that were written with the totals that the journal has counted apart from them.
func (s *Statement) addsUp() bool {
	stored := make(map[string]*total)
	for currency := range s.totals {
		totalIn(stored, currency)
	}
	for i := range s.head.Totals {
		totalIn(stored, s.head.Totals[i].Currency).Add(&s.head.Totals[i])
	}
	return maps.EqualFunc(stored, s.totals, func(a, b *total) bool { return a.StatementTotal == b.StatementTotal })
}

func (s *Statement) sortedTotals() (all []*total) {
	for _, currency := range slices.Sorted(maps.Keys(s.totals)) {
		all = append(all, s.totals[currency])
	}
	return all
}

func (s *Statement) time(at journal.Millis) string {
	if s.format == Booked {
		return at.Time().In(s.zone).Format(time.RFC3339)
	}
	return at.Time().In(s.zone).Format("2006-01-02T15:04:05.000Z07:00")
}

// until returns the end of a closed day, and otherwise how recent the statement is.
func (s *Statement) until() journal.Millis {
	if s.head.To != 0 {
		return s.head.To
	}
	return max(s.head.At, s.head.From)
}
