package record

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// delimiters are those that spreadsheets, databases and Chinese keyboards write.
const delimiters = ",;\t|，；^~\x01\x1f"

// delimiterLine tells Excel the delimiter.
var delimiterLine = regexp.MustCompile(`(?i)^"?sep=([^"\n])`)

// findDelimiter prepares a table for delimited text. The delimiter is the one with which a line names all columns.
func (t *Table) findDelimiter() error {
	head, candidates := t.file.head, delimiters
	if len(head) == RowBytesMax {
		head = head[:bytes.LastIndexByte(head, '\n')+1]
	}
	if stated := delimiterLine.FindSubmatch(head); stated != nil {
		candidates = string(stated[1]) + candidates
	}
	above, offset := 0, 0
	for line := range bytes.Lines(head) {
		for _, delimiter := range candidates {
			text := line
			if bytes.Count(line, []byte(`"`))%2 == 1 { // a name may be wrapped in its cell
				text = head[offset:]
			}
			rows, _ := rowsOf(bytes.NewReader(text), delimiter, true)
			cells, _ := rows.Read()
			found, err := t.tryHeader(cells, above+1)
			if found {
				lines, _ := rows.FieldPos(len(cells) - 1)
				lines += strings.Count(cells[len(cells)-1], "\n")
				for _, l := range bytes.SplitAfter(text, []byte("\n"))[:lines] {
					offset += len(l)
				}
				// Unless the header has it too, a space after the delimiter may be part of a password.
				return t.readDelimited(delimiter, !t.exact || bytes.Contains(line, []byte(string(delimiter)+" ")), above+lines, offset)
			}
			if err != nil {
				return err
			}
		}
		if offset, above = offset+len(line), above+1; above > TitleLinesMax {
			break
		}
	}
	return t.noHeader
}

func rowsOf(r io.Reader, delimiter rune, spaced bool) (*csv.Reader, *unpadded) {
	text := &unpadded{from: bufio.NewReader(r), delimiter: []byte(string(delimiter)), spaced: spaced && delimiter != '\t' && delimiter != ' '}
	rows := csv.NewReader(text)
	rows.Comma, rows.FieldsPerRecord, rows.LazyQuotes, rows.TrimLeadingSpace = delimiter, -1, true, text.spaced
	return rows, text
}

// readDelimited makes the table read the rows that follow the header, which ends at a line and an offset.
func (t *Table) readDelimited(delimiter rune, spaced bool, above, offset int) error {
	source := &bounded{from: t.file.text()}
	if _, err := io.CopyN(io.Discard, source.from, int64(offset)); err != nil {
		return err
	}
	rows, text := rowsOf(source, delimiter, spaced)
	line, last := above+1, slices.Max(t.at)
	rows.ReuseRecord = true
	t.rows = func() (row, error) {
		source.left, text.stray = RowBytesMax, false
		cells, err := rows.Read()
		if err == io.EOF {
			return row{}, err
		}
		if len(cells) > 0 {
			line, _ = rows.FieldPos(0)
			line += above
		}
		r := row{cells: cells, line: line}
		for i, cell := range cells {
			if i >= len(t.header) && clean(cell) != "" {
				r.fault = fmt.Errorf("the row has %d cells, but the header has %d; put values that contain %q in quotation marks", len(cells), len(t.header), delimiter)
			}
			if _, rest, _ := strings.Cut(cell, `"`); text.stray && len(cells) < len(t.header) && strings.ContainsRune(rest, delimiter) {
				r.fault = errors.New("text follows a closing quotation mark, so two cells would be read as one; move it inside the marks, or double the mark")
			}
			if _, rest, ok := strings.Cut(cell, "\n"); ok && err == nil && strings.Count(rest, string(delimiter)) >= max(last, 1) {
				err = errors.New("a quotation mark is not closed on this line, so the next rows would be part of one cell; close or remove it")
			}
		}
		if err != nil {
			return r, &LineError{Place{Line: line}, err}
		}
		return r, nil
	}
	return nil
}
