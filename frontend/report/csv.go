package report

import (
	"bytes"
	"encoding/csv"
	"unicode"
	"unicode/utf8"

	"netbank/frontend/internal/spreadsheet"
)

// csv writes the tables one below the other. The first field of a row names its section, and all rows have the same
// number of fields (RFC 4180).
func (d *document) csv() ([]byte, error) {
	var rows [][]string
	add := func(id string, cells ...cell) {
		row := []string{id}
		for _, c := range cells {
			if c.Name {
				c.Raw = asText(c.Raw)
			}
			row = append(row, c.Raw)
		}
		rows = append(rows, row)
	}
	addAll := func(id string, figures []figure, notes []string) {
		for _, f := range figures {
			add(id, label(f.Label), f.Value, label(f.Note))
		}
		for _, note := range notes {
			add(id, label(note))
		}
	}
	add("report", label(d.Title))
	add("report", name(d.Subject))
	addAll("report", d.Facts, d.Notices)
	for _, s := range d.Sections {
		add("")
		addAll(s.ID, s.Figures, nil)
		for _, t := range s.Tables {
			rows = append(rows, append([]string{s.ID}, t.Columns...))
			for _, row := range t.Rows {
				add(s.ID, row...)
			}
		}
		addAll(s.ID, nil, s.Notes)
	}
	fields := 0
	for _, row := range rows {
		fields = max(fields, len(row))
	}
	for i, row := range rows {
		rows[i] = append(row, make([]string, fields-len(row))...)
	}
	b := bytes.NewBufferString(spreadsheet.ByteOrderMark)
	w := csv.NewWriter(b)
	w.UseCRLF = true
	err := w.WriteAll(rows)
	return b.Bytes(), err
}

// asText keeps a spreadsheet from taking a name for a formula or a number. One that begins with a letter needs no apostrophe there.
func asText(name string) string {
	if first, _ := utf8.DecodeRuneInString(name); unicode.IsLetter(first) {
		return spreadsheet.Text(name)[1:]
	}
	return spreadsheet.Text(name)
}
