package record

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

const (
	// sheetColumns is how many columns a sheet can have.
	sheetColumns = 1 << 14
	// daysBefore1904 is the difference between the two ways in which workbooks count dates.
	daysBefore1904 = 1462
	// ExactDigits is how many digits of a number spreadsheets keep.
	ExactDigits = 15
)

// findSheet prepares a table for the one sheet that has its header: the one with a name, or any that is not hidden.
func (t *Table) findSheet(name string) error {
	w, err := openWorkbook(t.file.content)
	if err != nil {
		return err
	}
	var all, found, others []string
	var chosen Table
	for _, s := range w.sheets {
		quoted := fmt.Sprintf("%.40q", s.Name)
		if all = append(all, quoted); name != "" && !strings.EqualFold(name, s.Name) || name == "" && strings.Contains(strings.ToLower(s.State), "hidden") {
			continue
		}
		p, err := w.open(s.path, SheetBytesMax)
		if err != nil {
			return err
		}
		rows := &sheet{workbook: w, part: p}
		ok, empty, err := t.findSheetHeader(rows)
		switch {
		case err != nil:
			return fmt.Errorf("sheet %s: %w", quoted, err)
		case ok:
			merges, err := w.merges(s.path, rows.line)
			if err != nil {
				return err
			}
			t.rows = unmerged(rows.next, merges)
			found, chosen = append(found, quoted), *t
		case !empty:
			others = append(others, quoted)
		}
	}
	switch {
	case len(found) > 1:
		return fmt.Errorf("the sheets %.300s %w", strings.Join(found, ", "), ErrSeveralSheets)
	case len(found) == 1:
		*t = chosen
		if len(others) > 0 {
			t.warn("only the sheet %s was read; left out, without such a header: %.300s", found[0], strings.Join(others, ", "))
		}
		return nil
	case len(others) > 0:
		return fmt.Errorf("no sheet has the table (looked at %.300s): %w", strings.Join(others, ", "), t.noHeader)
	case name != "":
		return fmt.Errorf("the sheet %.40q is missing or empty; the workbook has %.300s", name, strings.Join(all, ", "))
	}
	return errEmpty
}

// ErrSeveralSheets ends the error about a workbook in which more than one sheet could be meant.
var ErrSeveralSheets = errors.New("each have the table's header; hide or delete those that are not meant")

func (t *Table) findSheetHeader(s *sheet) (found, empty bool, err error) {
	empty, t.unit = true, nil
	for range TitleLinesMax + 1 {
		r, err := s.next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return false, false, err
		}
		empty = empty && len(r.cells) == 0
		if found, err := t.tryHeader(r.cells, r.line); found || err != nil {
			return found, false, err
		}
	}
	return false, empty, nil
}

// sheet reads the rows of one sheet.
type sheet struct {
	*workbook
	part *part
	line int
}

func attribute(e xml.StartElement, name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

func (s *sheet) next() (r row, err error) {
	start, err := s.part.seek("row")
	if err != nil {
		return r, err
	}
	number, _ := strconv.ParseUint(attribute(start, "r"), 10, 31)
	s.line = cmp.Or(int(number), s.line+1)
	r.line = s.line
	r.hidden, _ = strconv.ParseBool(cmp.Or(attribute(start, "hidden"), "0"))
	for column := 0; ; {
		token, err := s.part.Token()
		if err != nil {
			return r, damaged(err)
		}
		if end, ok := token.(xml.EndElement); ok && end.Name == start.Name {
			return r, nil
		}
		cell, ok := token.(xml.StartElement)
		if !ok || cell.Name.Local != "c" {
			continue
		}
		column = cmp.Or(columnOf(attribute(cell, "r")), column+1)
		text, kind, err := s.cell(cell)
		switch {
		case err != nil:
			return r, err
		case column > sheetColumns || column <= len(r.cells):
			return r, damaged(fmt.Errorf("the cells of row %d are out of order", r.line))
		case text != "":
			r.set(column-1, text, kind)
		}
	}
}

func (r *row) set(i int, text string, kind cellKind) {
	gap := max(i+1-len(r.cells), 0)
	r.cells, r.kinds = append(r.cells, make([]string, gap)...), append(r.kinds, make([]cellKind, gap)...)
	r.cells[i], r.kinds[i] = text, kind
}

// columnOf returns the column of a reference such as AB12, from 1; or 0 if there is none.
func columnOf(reference string) (column int) {
	for _, c := range strings.ToUpper(strings.TrimRight(reference, "0123456789")) {
		column = min(column*26+max(int(c-'A'), 0)+1, sheetColumns+1)
	}
	return column
}

// cell reads a cell as the text that a CSV file would have.
func (s *sheet) cell(start xml.StartElement) (string, cellKind, error) {
	var format numberFormat
	if style, err := strconv.Atoi(attribute(start, "s")); err == nil && style >= 0 && style < len(s.formats) {
		format = s.formats[style]
	}
	kind := attribute(start, "t")
	value, formula, err := s.part.content(kind == "inlineStr")
	switch {
	case err != nil:
		return "", textCell, err
	case value == "" && len(formula) > 1 && formula[0] == '"' && strings.IndexByte(formula[1:], '"') == len(formula)-2:
		return "=" + formula, textCell, nil
	case value == "" && formula != "" && kind != "str", value == "0" && formula != "" && s.uncalculated:
		// Written by a program that does not calculate. XlsxWriter stores 0 for any result.
		return "#VALUE!", textCell, nil
	case value == "":
		return "", textCell, nil
	case kind == "s":
		i, err := strconv.Atoi(strings.TrimSpace(value))
		if err != nil || i < 0 || i >= len(s.ends) {
			return "", textCell, damaged(fmt.Errorf("a text of row %d is missing", s.line))
		}
		from := uint32(0)
		if i > 0 {
			from = s.ends[i-1]
		}
		return format.showText(string(s.texts[from:s.ends[i]])), textCell, nil
	case kind == "b":
		return strconv.FormatBool(value == "1"), textCell, nil
	case kind == "e":
		return value, textCell, nil
	case kind != "" && kind != "n":
		return format.showText(value), textCell, nil
	}
	text, shown := format.show(value)
	if shown == dateCell && s.from1904 {
		days, _ := strconv.ParseFloat(strings.TrimSpace(text), 64)
		text = strconv.FormatFloat(days+daysBefore1904, 'f', -1, 64)
	}
	return text, shown, nil
}
