package record

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"
)

// Bounds of a table.
const (
	// RowBytesMax bounds one row of a table or record of JSON, and also a header together with the lines above it.
	RowBytesMax = 64 << 10
	// TitleLinesMax bounds the lines above the header of a table.
	TitleLinesMax = 100
	// warningsMax bounds the warnings about a file, in which each JSON object may have other fields.
	warningsMax = 100
)

// Column is a column of a table, as the names that its header may give it: the usual one first. Case, spaces, punctuation
// and a remark in brackets do not count. If the header has several of the names, the earliest one here wins.
type Column []string

// Table reads rows as people and spreadsheets save them, with title lines, blank rows, totals and further columns. In JSON,
// each object is a row.
type Table struct {
	file     *file
	options  TableOptions
	columns  []Column
	required int  // the first so many columns must be there
	exact    bool // spaces around a cell may matter

	rows     func() (row, error)
	header   []string // as in the file
	at       []int    // where each wanted column is; -1: nowhere
	noHeader error    // about the line that came closest to a header
	fewest   int      // columns that it lacks
	warnings []string

	headerLine int           // of the first header
	unknown    []otherColumn // by column of the file
	amounts    []int         // the wanted columns that a unit would apply to
	unit       *LineError    // see noteUnit
	currency   string        // the word by which a title may name that of all amounts

	cells []string
	line  int
	mark  byte // the decimal mark of the numbers so far; 0 if none had one
}

// row is a row as the file has it.
type row struct {
	cells  []string
	kinds  []cellKind // nil outside of workbooks
	line   int
	hidden bool
	fault  error // why its cells cannot be trusted; other rows are not affected
}

type cellKind uint8

const (
	textCell cellKind = iota
	numberCell
	dateCell
	distortedCell // a number whose format shows other digits than it has; its text is the number itself
	unitCell      // a number whose format adds a unit such as 万
)

func (r *row) kind(i int) cellKind {
	if i < 0 || i >= len(r.kinds) {
		return textCell
	}
	return r.kinds[i]
}

func (r *row) cell(i int) string {
	if i < 0 || i >= len(r.cells) {
		return ""
	}
	return r.cells[i]
}

func (r *row) checkVisibleText(columns []int) error {
	if r.hidden {
		return errors.New("the row is hidden or filtered out; copy the rows that are meant to a new workbook")
	}
	if slices.ContainsFunc(columns, func(i int) bool { return i < len(r.kinds) && r.kinds[i] != textCell }) {
		return errors.New("a cell is a number or a date, and may have lost digits; format the column as text, and enter the values again")
	}
	return nil
}

var errEmpty = errors.New("the file is empty")

// Close frees the temporary file, if there is one.
func (t *Table) Close() { t.file.close() }

func (t *Table) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); len(t.warnings) < warningsMax && !slices.Contains(t.warnings, text) {
		t.warnings = append(t.warnings, text)
	}
}

func (t *Table) remedy() string {
	var usual []string
	for _, c := range t.columns[:t.required] {
		usual = append(usual, c[0])
	}
	return "the table needs a header that names the columns " + strings.Join(usual, ", ")
}

func (t *Table) findHeader(sheet string) error {
	t.noHeader, t.fewest = fmt.Errorf("the file begins with too long a line, or with too many empty ones; %s", t.remedy()), t.required+1
	switch t.file.form {
	case blank:
		return errEmpty
	case xlsx:
		return t.findSheet(sheet)
	case delimited:
		return t.findDelimiter()
	}
	objects := t.file.objects()
	t.rows = func() (row, error) {
		object, err := objects()
		if err != nil {
			return row{}, err
		}
		return t.rowOf(object), nil
	}
	return nil
}

// rowOf makes the keys of an object the header, and its values the row.
func (t *Table) rowOf(object Record) row {
	r := row{line: object.Line, fault: object.Err}
	var members map[string]json.RawMessage
	if r.fault == nil {
		r.fault = Read(object.JSON, &members)
	}
	keys := slices.Sorted(maps.Keys(members))
	if r.fault == nil && (t.header == nil || !slices.Equal(keys, t.header)) {
		if at, missing, _ := t.locate(keys); len(missing) > 0 {
			r.fault = fmt.Errorf("the record has no %s", strings.Join(missing, " and no "))
		} else {
			t.header, t.at, t.unknown = keys, at, nil
		}
	}
	for _, key := range keys {
		var text string
		if json.Unmarshal(members[key], &text) != nil {
			text = string(members[key])
		}
		r.cells = append(r.cells, text)
	}
	return r
}

// otherUnit matches a remark by which amounts are not in the major unit of their currency.
var otherUnit = regexp.MustCompile(`(?i)([(\[]|(单位|units?):) *(人民币|in )?(分|[百千万亿]+元?|fen|cents?|minor( units?)?|thousands|'?000s?) *([)\]]|$)`)

// tryHeader makes a line the header if it names all required columns.
func (t *Table) tryHeader(cells []string, line int) (bool, error) {
	at, missing, twice := t.locate(cells)
	for i, cell := range cells {
		// A title speaks of amounts, which records seldom have. A cell with a delimiter may be a header that is split wrongly.
		applies := len(missing) == 0 && slices.Contains(at, i) || len(missing) > 0 && !t.exact && !strings.ContainsAny(cell, delimiters)
		if remark := otherUnit.FindString(clean(cell)); applies && remark != "" && !(t.options.MinorUnits && minorUnit.MatchString(remark)) {
			return false, &LineError{Place{Line: line}, unitError(cell)}
		}
	}
	if len(missing) > 0 {
		t.noteUnit(cells, line)
	} else if t.unit != nil && t.unit.Line == line { // the header itself, split by another delimiter
		t.unit = nil
	}
	if len(missing) > 0 && t.options.Title != nil {
		t.options.Title(cells, line)
	}
	switch {
	case len(missing) == 0 && twice != "":
		return false, lineErrorf(line, "two columns are called %.40q; rename or delete the one that is not meant", twice)
	case len(missing) == 0:
		t.header, t.at, t.headerLine = cells, at, line
	case len(cells) > 0 && len(missing) < t.fewest:
		t.fewest, t.noHeader = len(missing), lineErrorf(line, "no column is called %s; %s", strings.Join(missing, " or "), t.remedy())
	}
	return len(missing) == 0, nil
}

// locate looks for the columns in a line that may be the header.
func (t *Table) locate(cells []string) (at []int, missing []string, twice string) {
	names := make([]string, len(cells))
	for i, cell := range cells {
		names[i] = simplified(clean(cell))
	}
	for c, column := range t.columns {
		n := slices.IndexFunc(column, func(name string) bool { return slices.Contains(names, simplified(name)) })
		if n < 0 {
			if at = append(at, -1); c < t.required {
				missing = append(missing, column[0])
			}
			continue
		}
		i := slices.Index(names, simplified(column[n]))
		if at = append(at, i); slices.Contains(names[i+1:], names[i]) {
			twice = column[n]
		}
	}
	return at, missing, twice
}

// simplified reduces a name to its letters and digits, up to a bracket.
func simplified(name string) string {
	if i := strings.IndexAny(name, "(["); i > 0 {
		name = name[:i]
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

// isPadding reports whether a character means nothing at the ends of a cell. With 0x1a, DOS programs end a text.
func isPadding(r rune) bool {
	return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' || r == 0x1a || r == 0
}

func trimmed(cell string) string { return strings.TrimFunc(cell, isPadding) }

func folded(cell string) string { return trimmed(width.Fold.String(cell)) }

// isNull reports whether a cell is empty as databases write it.
func isNull(cell string) bool { return trimmed(cell) == "NULL" || trimmed(cell) == `\N` }

// formulaText returns the text in a cell such as ="0123", which makes a spreadsheet keep it as it is.
func formulaText(cell string) (string, bool) {
	inner, ok := strings.CutPrefix(cell, `="`)
	return strings.ReplaceAll(strings.TrimSuffix(inner, `"`), `""`, `"`), ok
}

// clean returns a cell that holds a number, a code or a keyword, without padding, marks of text and full-width forms.
func clean(cell string) string {
	cell = folded(cell)
	if inner, ok := formulaText(cell); ok {
		return inner
	}
	return strings.Trim(cell, "'`")
}

// Next returns the cells of the next row in the order of OpenTable's columns, or io.EOF. The slice is valid until the next
// call.
func (t *Table) Next() ([]string, error) {
	r, err := t.nextRow()
	if err != nil {
		return nil, err
	}
	if r.fault == nil && t.options.Strict {
		r.fault = r.checkVisibleText(t.at[:t.required])
	}
	if r.fault != nil {
		return nil, &LineError{Place{Line: r.line}, r.fault}
	}
	return t.cells, nil
}

// nextRow returns the next row with data, and sets the cells of the required columns.
func (t *Table) nextRow() (row, error) {
	for {
		r, err := t.rows()
		if t.line = r.line; err != nil || r.fault != nil {
			return r, err
		}
		t.cells = t.cells[:0]
		for _, i := range t.at[:t.required] {
			t.cells = append(t.cells, clean(r.cell(i)))
		}
		if len(t.amounts) > 0 && !wholeNumber.MatchString(t.cells[0]) { // no id: a note, a row of units or another header
			if at, missing, _ := t.locate(r.cells); len(missing) > 0 {
				t.noteUnit(r.cells, r.line)
			} else if err := t.checkHeaderUnits(r.cells, at, r.line); err != nil {
				return r, err
			}
		}
		if t.isData(&r) {
			return r, nil
		}
	}
}

// Line returns the line on which the last row begins.
func (t *Table) Line() int { return t.line }

// footer matches the first cell of a row that sums up, signs or underlines a table.
var footer = regexp.MustCompile(`(?i)^((sub|grand )?totals?\W*(\d.*)?$|sum$|[合总小] *计|总(笔数|金额)|共计? *\d|制表|\(?\d+ (rows?|records?)\b|[-=+]{2,}$)`)

// isData reports whether a row is neither blank, nor a header (which joined files repeat), nor a total.
func (t *Table) isData(r *row) bool {
	key := t.cells[0]
	switch {
	case t.options.Strict && footer.MatchString(r.label()):
		return false
	case t.exact && digits(key): // a customer may be called Sum, and have an id further right
		return true
	case len(key) >= 12 && key[0] < utf8.RuneSelf && strings.ContainsAny(key, "0123456789") && !strings.Contains(key, " "): // a reference
		return true
	case t.file.form != jsonLines && t.file.form != jsonValues && t.followHeader(r.cells):
		return false
	}
	label := r.label()
	return label != "" && (!footer.MatchString(label) || t.required == 1 && key != "") // a plan may be called total
}

// label returns the first cell that is not blank.
func (r *row) label() string {
	for _, cell := range r.cells {
		if cell = clean(cell); cell != "" {
			return cell
		}
	}
	return ""
}

// followHeader reports whether a row is another header: that of a joined file, which may order its columns differently, or
// a translation of the first. The rows below are read by it, unless it says nothing new.
func (t *Table) followHeader(cells []string) bool {
	at, missing, twice := t.locate(cells)
	if len(missing) > 0 || twice != "" {
		return false
	}
	for c, i := range at {
		if joined := t.line != t.headerLine+1; joined || i >= 0 && i != t.at[c] {
			t.header, t.at, t.unknown = slices.Clone(cells), at, nil
			break
		}
	}
	return true
}
