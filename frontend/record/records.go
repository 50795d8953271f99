package record

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Record is an object of a file in JSON, or a row of a table.
type Record struct {
	Place
	JSON []byte // on one line; from a file in JSON, not yet checked
	Err  error  // why this record is bad. JSON then has what could be read of it
}

// Options are an operator's choices about a file.
type Options struct {
	Sheet         string // of a workbook; empty: the only one that has the header
	IgnoreUnknown bool   // a column that is no field is left out with a warning, even if it may be a misspelt one
}

// ErrUnknownColumn ends the error about a column that is no field, but may be meant as one. Its values would be lost.
var ErrUnknownColumn = errors.New("rename or delete it")

// Records reads a file of any form as JSON objects.
type Records struct {
	table   Table
	layout  *Layout
	options Options
	next    func() (Record, error)
	numbers []bool // by field: it has been said that it has number cells
}

// OpenRecords decides the form and the encoding of a file. An empty file has no records. The caller closes the result.
func OpenRecords(r io.Reader, layout *Layout, options Options) (*Records, error) {
	f, err := open(r)
	if err != nil {
		return nil, err
	}
	all := &Records{table: Table{file: f, required: layout.required, exact: true}, layout: layout, options: options, numbers: make([]bool, len(layout.fields))}
	if !all.isTable() {
		all.next = f.objects()
		return all, nil
	}
	for _, f := range layout.fields {
		all.table.columns = append(all.table.columns, f.Column)
	}
	switch err := all.table.findHeader(options.Sheet); {
	case err == errEmpty:
		all.next = func() (Record, error) { return Record{}, io.EOF }
	case err != nil:
		f.close()
		return nil, err
	default:
		all.next = all.nextRow
	}
	return all, nil
}

// Close frees the temporary file, if there is one.
func (r *Records) Close() { r.table.Close() }

func (r *Records) isTable() bool { return r.table.file.form == delimited || r.table.file.form == xlsx }

// Next returns the next record, or io.EOF. Any other error means that the file cannot be read.
func (r *Records) Next() (Record, error) { return r.next() }

func (r *Records) nextRow() (Record, error) {
	row, err := r.table.nextRow()
	if err == nil && row.fault == nil {
		err = r.checkUnknown(&row)
	}
	if err != nil {
		return Record{}, err
	}
	if t := &r.table; row.line == t.file.unended && row.fault == nil && len(row.cells) <= slices.Max(t.at) && digits(t.cells[0]) {
		return Record{}, lineErrorf(row.line, "the file ends in the middle of this row; export or copy it again, or complete the row")
	}
	if row.hidden {
		r.table.warn("the sheet has rows that are hidden or filtered out; they are read like the others")
	}
	out := Record{Place: Place{Line: row.line}, JSON: append(make([]byte, 0, 512), '{'), Err: row.fault}
	list := "" // whose object is open
	for n := range r.layout.fields {
		f, i, kind := &r.layout.fields[n], r.table.at[n], textCell
		if i >= 0 && i < len(row.kinds) {
			kind = row.kinds[i]
		}
		if cell := trimmed(row.cell(i)); cell == "NULL" || cell == `\N` {
			r.table.warn(`%s is read as an empty cell, as databases mean it; write ="%[1]s" for that text`, cell)
			continue
		}
		value, err := f.value(row.cell(i), kind)
		if err != nil {
			out.Err = cmp.Or(out.Err, fmt.Errorf("%s %w", f.Column[0], err))
		}
		if value == nil {
			continue
		}
		if kind == numberCell && value[0] == '"' && !r.numbers[n] && !f.number && !f.date {
			r.numbers[n] = true
			r.table.warn("line %d: the column %s has number cells, from which spreadsheets drop leading zeros; if its values may begin with 0, format it as text and enter them again", row.line, f.Column[0])
		}
		if f.list != list && list != "" {
			out.JSON = append(out.JSON, "}]"...)
		}
		if len(out.JSON) > 1 {
			out.JSON = append(out.JSON, ',')
		}
		if f.list != list && f.list != "" {
			out.JSON = append(out.JSON, `"`+f.list+`":[{`...)
		}
		out.JSON, list = append(append(out.JSON, `"`+f.name+`":`...), value...), f.list
	}
	if list != "" {
		out.JSON = append(out.JSON, "}]"...)
	}
	out.JSON = append(out.JSON, '}')
	return out, nil
}

// checkUnknown looks for values in columns that are no field.
func (r *Records) checkUnknown(row *row) error {
	t := &r.table
	for i := len(t.unknown); i < len(row.cells); i++ {
		t.unknown = append(t.unknown, !slices.Contains(t.at, i))
	}
	for i, cell := range row.cells {
		name := ""
		if i < len(t.header) {
			name = t.header[i]
		}
		if !t.unknown[i] || trimmed(cell) == "" || cell == name { // the last is the middle of a delimiter such as |@|
			continue
		}
		what, doubt := fmt.Sprintf("the column %.40q", trimmed(name)), r.layout.resembling(name)
		if doubt != "" {
			doubt = "is not known, and may be meant as " + doubt
		}
		if trimmed(name) == "" {
			if what = fmt.Sprintf("column %d", i+1); i > 0 { // the first often numbers the rows
				doubt = "has a value, but no name"
			}
		}
		if doubt != "" && !r.options.IgnoreUnknown {
			return lineErrorf(row.line, "%s %s; %w", what, doubt, ErrUnknownColumn)
		}
		t.unknown[i] = false
		t.warn("%s is left out, because it is none of %s", what, strings.Join(r.layout.usual, ", "))
	}
	return nil
}
