package record

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"netbank/internal/textfile"
)

// TableOptions are what a caller knows, or wants to know, of a table.
type TableOptions struct {
	Encoding textfile.Encoding
	// Strict refuses hidden rows of a workbook, and cells that are not text: a number has lost its leading zeros. It skips
	// a row that is labelled as a total, even if its cells look like data.
	Strict     bool
	MinorUnits bool // amounts are read as fen or cents, so a header or title may say so
	// Title is called with each line that is tried as the header and is none, perhaps once for each delimiter.
	Title func(cells []string, line int)
}

// ErrUnit ends the error about a header or title by which amounts are not in the unit that is read.
var ErrUnit = errors.New("names another unit than the currency's own; export amounts such as 12.34 for CNY 12.34")

// minorUnit matches those remarks of otherUnit that name the minor unit.
var minorUnit = regexp.MustCompile(`(?i)(分|fen|cents?|minor( units?)?) *([)\]]|$)`)

// OpenTable finds a header that has all columns. Its errors, and those of Next, say what to do about the file. The caller
// closes the table.
func OpenTable(r io.Reader, options TableOptions, columns ...Column) (*Table, error) {
	f, err := open(r, options.Encoding)
	if err != nil {
		return nil, err
	}
	t := &Table{file: f, options: options, columns: columns, required: len(columns)}
	if err = t.findHeader(""); err == errEmpty {
		err = fmt.Errorf("%w; %s", err, t.remedy())
	}
	if err != nil {
		f.close()
		return nil, err
	}
	return t, nil
}

// Row is a row with all its cells. Its slices are valid until the next row is read.
type Row struct {
	Header []string // as in the file; it changes in joined files and in JSON
	At     []int    // where the columns of OpenTable are
	Cells  []string // without padding and marks of text; there may be more or fewer than in Header
	Fault  error    // why the cells may not be in their columns
}

// NextRow is Next for a caller that decides by itself which rows are totals, and which other columns matter. It leaves out
// only blank rows and headers.
func (t *Table) NextRow() (Row, error) {
	objects := t.file.form == jsonLines || t.file.form == jsonValues
	for {
		r, err := t.rows()
		if t.line = r.line; err != nil {
			return Row{}, err
		}
		if objects && r.fault != nil {
			return Row{}, &LineError{Place{Line: r.line}, r.fault}
		}
		if !objects && !strings.ContainsAny(r.cell(t.at[0]), "0123456789") && t.followHeader(r.cells) {
			continue
		}
		t.cells = t.cells[:0]
		for _, cell := range r.cells {
			t.cells = append(t.cells, clean(cell))
		}
		if slices.ContainsFunc(t.cells, func(cell string) bool { return cell != "" }) {
			return Row{t.header, t.at, t.cells, r.fault}, nil
		}
	}
}

// HeaderLine returns the line of the first header, or 0 for JSON.
func (t *Table) HeaderLine() int { return t.headerLine }

// Warnings says what was left out of a workbook.
func (t *Table) Warnings() []string { return t.warnings }

// Simplified returns what counts of the name of a column; see Column.
func Simplified(name string) string { return simplified(clean(name)) }
