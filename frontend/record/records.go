package record

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"netbank/internal/textfile"
)

// Record is an object of a file in JSON, or a row of a table.
type Record struct {
	Place
	JSON []byte // on one line; from a file in JSON, not yet checked
	Err  error  // why this record is bad. JSON then has what could be read of it
}

// Options are an operator's choices about a file.
type Options struct {
	Encoding      textfile.Encoding
	Sheet         string // of a workbook; empty: the only one that has the header
	IgnoreUnknown bool   // a column that is no field is left out with a warning, even if it may be a misspelt one or restrict a consent
}

// Records reads a file of any form as JSON objects.
type Records struct {
	table   Table
	layout  *Layout
	options Options
	next    func() (Record, error)
	numbers []bool   // by field: it has been said that it has number cells
	doubted []string // the unknown columns that refuse the file
	doubts  error    // why they do
}

// OpenRecords decides the form of a file. An empty file has no records. The caller closes the result.
func OpenRecords(r io.Reader, layout *Layout, options Options) (*Records, error) {
	f, err := open(r, options.Encoding)
	if err != nil {
		return nil, err
	}
	all := &Records{table: Table{file: f, required: layout.required, exact: true}, layout: layout, options: options, numbers: make([]bool, len(layout.fields))}
	t := &all.table
	for n, f := range layout.fields {
		if t.columns = append(t.columns, f.Column); f.number {
			t.amounts = append(t.amounts, n)
		}
	}
	if !all.isTable() {
		if all.next = f.objects(); layout.consents {
			above := comments.Find(f.head)
			t.noteUnit([]string{string(above), string(arrayStart.Find(f.head[len(above):]))}, 1)
			all.next = all.asRows(all.next)
		}
		return all, nil
	}
	if err = t.findHeader(options.Sheet); err == nil {
		err = t.checkHeaderUnits(t.header, t.at, t.headerLine)
	}
	switch {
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
func (r *Records) Next() (Record, error) {
	record, err := r.next()
	// One choice leaves out all unknown columns, so whoever makes it for consents must have been told of them all.
	if err == io.EOF || !r.layout.consents {
		err = cmp.Or(r.table.checkNotedUnit(), r.doubts, err)
	}
	return record, err
}

// asRows reads an object that has other keys than the layout's fields as a row, with its keys as the header.
func (r *Records) asRows(next func() (Record, error)) func() (Record, error) {
	return func() (Record, error) {
		object, err := next()
		var members map[string]json.RawMessage
		_ = json.Unmarshal(object.JSON, &members) // the caller names what is wrong
		for key := range members {
			if slices.ContainsFunc(r.layout.fields, func(f field) bool { return strings.EqualFold(f.name, key) }) {
				continue
			}
			t := &r.table
			row := t.rowOf(object)
			if row.fault != nil {
				return Record{Place: object.Place, Err: row.fault}, nil
			}
			if t.unknown == nil { // the keys have changed
				err = t.checkHeaderUnits(t.header, t.at, row.line)
			}
			return r.recordOf(&row, object.Place), err
		}
		return object, err
	}
}

func (r *Records) nextRow() (Record, error) {
	row, err := r.table.nextRow()
	if err != nil {
		return Record{}, err
	}
	if t := &r.table; row.line == t.file.unended && row.fault == nil && len(row.cells) <= slices.Max(t.at) && digits(t.cells[0]) {
		return Record{}, lineErrorf(row.line, "the file ends in the middle of this row; export or copy it again, or complete the row")
	}
	if row.hidden {
		r.table.warn("the sheet has rows that are hidden or filtered out; they are read like the others")
	}
	return r.recordOf(&row, Place{Line: row.line}), nil
}

func (r *Records) recordOf(row *row, at Place) Record {
	if row.fault == nil {
		r.checkUnknown(row)
	}
	out := Record{Place: at, JSON: append(make([]byte, 0, 512), '{'), Err: row.fault}
	list := "" // whose object is open
	for n := range r.layout.fields {
		f, i := &r.layout.fields[n], r.table.at[n]
		if row.cell(i) == "" && f.name != "currency" {
			continue
		}
		kind := row.kind(i)
		if cell := trimmed(row.cell(i)); isNull(cell) {
			r.table.warn(`%s is read as an empty cell, as databases mean it; write ="%[1]s" for that text`, cell)
			continue
		}
		value, err := f.value(row.cell(i), kind)
		if err == nil && r.layout.consents && f.name == "currency" {
			err = r.table.checkCurrency(row, clean(row.cell(i)))
		}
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
	return out
}
