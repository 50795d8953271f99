package statement

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"encoding/xml"
	"errors"
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/internal/statement/statementtest"
)

var (
	update = flag.Bool("update", false, "write the files in testdata anew")
	lines  = flag.Int("lines", 2000, "how many lines the long statement has")
	schema = flag.String("schema", "", "ISO's camt.053.001.08.xsd, to validate against with xmllint")
)

const first, second, third = statementtest.Date, "2026-11-12", "2026-11-13"

var formats = []Format{JSON, CSV, Camt, Booked}

// threeDays returns a bank with a closed day, a closed day of corrections, and an empty open day.
func threeDays(t *testing.T) *statementtest.Bank {
	b := statementtest.New(t)
	paid := b.Pay(1, 128_00, "CNY", "20261111000000000123")
	b.Answer(b.Refund(paid, 28_50), command.Outcome_OUTCOME_APPROVED)
	b.Pay(1, 900, "JPY", `=1+1;@A1 "<订单>&"`)
	b.Pay(2, 5, "CNY", "")
	late := b.Answer(b.Grant(1, 66_50, "CNY", strings.Repeat("长", 35)), command.Outcome_OUTCOME_IN_DOUBT)
	declined := b.Answer(b.Refund(paid, 1_00), command.Outcome_OUTCOME_IN_DOUBT)
	b.Pass(1)
	b.Answer(late, command.Outcome_OUTCOME_APPROVED)
	b.Answer(declined, command.Outcome_OUTCOME_DECLINED)
	b.Contradict(paid)
	b.Pass(1)
	return b
}

func read(t *testing.T, b Journal, partner journal.PartnerID, date string, f Format) []byte {
	t.Helper()
	s, err := NewSource(b).Open(partner, date, f, "CNY")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	text, err := io.ReadAll(s)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// whole reports whether a reader would take the text for a complete statement.
func whole(text []byte, f Format) bool {
	switch f {
	case JSON:
		return json.Valid(text)
	case Camt, Booked:
		return xml.Unmarshal(text, new(struct{})) == nil
	}
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	return err == nil && len(rows) > 0 && rows[len(rows)-1][columnRecord] == "end"
}

// The files in testdata are read a week later too, because a final statement never changes.
func TestStatement_IsWrittenInEachFormat(t *testing.T) {
	b := threeDays(t)
	for range 2 {
		for _, f := range formats {
			for _, date := range []string{first, second} {
				file, got := filepath.Join("testdata", date+"."+string(f)), read(t, b, 1, date, f)
				if *update {
					if err := os.WriteFile(file, got, 0o644); err != nil {
						t.Fatal(err)
					}
				}
				if want, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) || !whole(got, f) {
					t.Errorf("%s is not what was written (%v):\n%s", file, err, got)
				}
			}
		}
		b.Pass(7)
	}
}

func TestStatement_OfTheWholeBankAddsUpItsPartners(t *testing.T) {
	b := threeDays(t)
	f := func(date string, format Format, want ...string) {
		t.Helper()
		text := read(t, b, journal.WholeBank, date, format)
		for _, part := range want {
			if !bytes.Contains(text, []byte(part)) || !whole(text, format) {
				t.Errorf("%s is missing from:\n%s", part, text)
			}
		}
	}
	f(first, JSON, `"net":{"count":3,"amount":"99.55"}`, `{"partnerId":2,`, `"lineCount":6`)
	f(first, Camt, "<Id>2026-11-11-1-CNY</Id>", "<Id>2026-11-11-1-JPY</Id>", "<Id>2026-11-11-2-CNY</Id>")
	f(third, JSON, `"status":"open","final":false`, `"asOf":"2026-11-13T10:00:00.004+08:00"`, `"lineCount":0`)
	f(third, CSV, "end,2026-11-13,,2026-11-13T10:00:00.004+08:00,,,open,")
	f(third, Camt, "<Cd>ITBD</Cd>", "<Ccy>XXX</Ccy>", "<AddtlInf>open</AddtlInf>")
}

func TestBooked_HasOneAccountWhoseEntriesAreBookedAndDated(t *testing.T) {
	src, references := NewSource(threeDays(t)), map[string]bool{}
	f := func(date, currency, want string) {
		t.Helper()
		s, err := src.Open(1, date, Booked, currency)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		var file struct {
			Currencies []string    `xml:"BkToCstmrStmt>Stmt>Acct>Ccy"`
			Balances   []string    `xml:"BkToCstmrStmt>Stmt>Bal>Tp>CdOrPrtry>Cd"`
			Entries    []camtEntry `xml:"BkToCstmrStmt>Stmt>Ntry"`
		}
		if err := xml.NewDecoder(s).Decode(&file); err != nil {
			t.Fatal(err)
		}
		got := strings.Join(append(file.Currencies, file.Balances...), " ")
		for _, e := range file.Entries {
			if day := (camtTime{Day: date}); e.Status != "BOOK" || *e.Booked != day || *e.Value != day || references[e.Reference] {
				t.Errorf("%+v", e)
			}
			references[e.Reference] = true
			got += ", " + e.Side + " " + e.Amount.Value
		}
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	f(first, "CNY", "CNY OPBD CLBD, CRDT 128.00, DBIT 28.50")
	f(first, "JPY", "JPY OPBD CLBD, CRDT 900")
	f(second, "CNY", "CNY OPBD CLBD, CRDT 66.50, DBIT 128.00")
	f(second, "JPY", "JPY OPBD CLBD")
	f(third, "CNY", "CNY OPBD CLBD")
}

// restored is a journal whose days all lie in the gap of a restore.
type restored struct{ Journal }

func (r restored) StatementHead(p journal.PartnerID, d journal.Day) (journal.StatementHead, error) {
	h, err := r.Journal.StatementHead(p, d)
	h.Gap = journal.GapRestore
	return h, err
}

func TestStatement_WithAGapIsNeverFinal(t *testing.T) {
	for f, want := range map[Format]string{
		JSON: `"status":"incomplete","final":false,"partnerId":1,"gap":"restore"`, CSV: ",incomplete,restore,", Camt: ">incomplete restore<",
	} {
		if text := read(t, restored{threeDays(t)}, 1, first, f); !bytes.Contains(text, []byte(want)) {
			t.Errorf("%s is missing from:\n%s", want, text)
		}
	}
}

func TestCamt_IsValidByISOsSchema(t *testing.T) {
	if *schema == "" {
		t.Skip("the schema is ISO's, and not part of the repository; name it with -schema")
	}
	b := threeDays(t)
	for _, j := range []Journal{b, restored{b}} {
		for _, date := range []string{first, second, third} {
			for partner := range journal.PartnerID(3) {
				for _, text := range [][]byte{read(t, j, partner, date, Camt), read(t, j, partner+1, date, Booked)} {
					lint := exec.Command("xmllint", "--noout", "--schema", *schema, "-")
					lint.Stdin = bytes.NewReader(text)
					if said, err := lint.CombinedOutput(); err != nil {
						t.Errorf("%s, partner %d: %v\n%s", date, partner, err, said)
					}
				}
			}
		}
	}
}

func long(t *testing.T, n int) *statementtest.Bank {
	b := statementtest.New(t)
	for range n {
		b.Pay(1, 1_00, "CNY", "order-2026-11-11-0000001")
	}
	return b
}

// forgetful is a journal whose second page is empty.
type forgetful struct{ Journal }

func (j forgetful) StatementPage(p journal.PartnerID, d journal.Day, cursor []byte) (journal.StatementPage, error) {
	if cursor != nil {
		cursor = []byte{0xff}
	}
	return j.Journal.StatementPage(p, d, cursor)
}

func TestStatement_ThatBreaksOffDoesNotLookComplete(t *testing.T) {
	b, gone := long(t, 600), errors.New("no coordinator")
	f := func(j Journal, format Format, meanwhile func(), want error) {
		t.Helper()
		s, err := NewSource(j).Open(1, first, format, "CNY")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		meanwhile()
		if text, err := io.ReadAll(s); !errors.Is(err, want) || len(text) == 0 || whole(text, format) != (want == nil) {
			t.Errorf("%s: %v after %d bytes, want %v", format, err, len(text), want)
		}
		b.Err = nil
	}
	for _, format := range formats {
		f(b, format, func() { b.Pay(1, 1, "CNY", "") }, nil)
		f(b, format, func() { b.Err = gone }, gone)
		f(forgetful{b}, format, func() {}, errTotals)
	}
	f(b, CSV, func() { b.Pass(200) }, journal.ErrStatementGone)
}

func TestStatement_TakesConstantMemory(t *testing.T) {
	b := long(t, *lines)
	live := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	for _, f := range formats {
		s, err := NewSource(b).Open(1, first, f, "CNY")
		if err != nil {
			t.Fatal(err)
		}
		before, most, size := live(), 0, 0
		for part := int64(*lines) * 40; err == nil; { // a line has 160 to 500 bytes
			var n int64
			n, err = io.CopyN(io.Discard, s, part)
			most, size = max(most, live()-before), size+int(n)
		}
		t.Logf("%s: %d lines, %d bytes, %d bytes more in memory than after the first page", f, s.lines, size, most)
		if err != io.EOF || s.lines != uint64(*lines) || most > 200<<10 {
			t.Errorf("%s: %v", f, err)
		}
	}
}

func TestOpen_SaysWhyThereIsNoStatement(t *testing.T) {
	b := threeDays(t)
	src := NewSource(b)
	f := func(date string, want error, text string) {
		t.Helper()
		if _, err := src.Open(1, date, JSON, "CNY"); !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: %v, want %s", date, err, text)
		}
	}
	f("2026-02-30", ErrDate, `"2026-02-30"; write it like 2026-11-11`)
	f("20261111", ErrDate, "")
	f("2026-11-10", ErrPeriod, "ask for 2026-11-11 or later")
	f("0001-01-01", ErrPeriod, "ask for 2026-11-11 or later")
	f("2026-11-14", ErrPeriod, "ask for 2026-11-13 or earlier")
	var last *Statement
	for range StreamsMax {
		last, _ = src.Open(1, first, JSON, "CNY")
	}
	f(first, ErrStreams, "4 statements")
	if _, err := src.Open(2, first, JSON, "CNY"); err != nil {
		t.Errorf("another partner: %v", err)
	}
	last.Close()
	last.Close()
	if _, err := src.Open(1, first, JSON, "CNY"); err != nil {
		t.Errorf("after one was closed: %v", err)
	}
	f(first, ErrStreams, "")
	b.Machine = journal.New(journal.NewMemoryStore(), journal.DefaultLimits())
	f(first, ErrNotBegun, "leader")
}
