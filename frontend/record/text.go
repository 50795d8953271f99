package record

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"netbank/internal/textfile"
)

// checkEncoding reads the whole file, so that nothing is done with one whose last line has another encoding.
func (f *file) checkEncoding() error {
	err := textfile.Check(f.bytes(), f.encoding)
	if wrong, ok := errors.AsType[*textfile.Error](err); ok {
		return &LineError{Place{Line: wrong.Line}, wrong.Err}
	}
	return err
}

// countLines refuses a file with too many lines, which is much quicker here than while they are parsed.
func (f *file) countLines() error {
	lines := lineCounter{form: f.form}
	_, err := io.Copy(&lines, f.text())
	if lines.open {
		f.unended = lines.ended + 1
	}
	return err
}

// lineCounter counts the lines that are written to it, and fails above the limit of their form.
type lineCounter struct {
	form   form
	ended  int  // lines with a line ending
	filled int  // those of them that are not empty
	open   bool // a further line has begun
}

func (c *lineCounter) Write(text []byte) (int, error) {
	for line := range bytes.Lines(text) {
		ends := line[len(line)-1] == '\n'
		empty := !c.open && len(line) == 1
		if ends {
			c.ended++
		}
		if ends && !empty {
			c.filled++
		}
		c.open = !ends
	}
	switch {
	case c.form == jsonLines && c.filled > RecordsMax:
		return 0, errTooManyRecords
	case c.form == delimited && c.ended > TableLinesMax:
		return 0, errTooManyLines
	}
	return len(text), nil
}

// newlines turns every line ending into "\n". encoding/csv does not know a bare "\r".
type newlines struct {
	from    io.Reader
	afterCR bool
}

func (l *newlines) Read(p []byte) (int, error) {
	n, err := l.from.Read(p)
	if !l.afterCR && bytes.IndexByte(p[:n], '\r') < 0 {
		return n, err
	}
	kept := p[:0]
	for _, c := range p[:n] {
		switch {
		case c == '\r':
			kept = append(kept, '\n')
		case c != '\n' || !l.afterCR:
			kept = append(kept, c)
		}
		l.afterCR = c == '\r'
	}
	return len(kept), err
}

// bounded keeps a parser from collecting a row or a value of any length. Its user sets left before each.
type bounded struct {
	from io.Reader
	left int
}

var errRowTooLong = fmt.Errorf("the row is longer than %d bytes; look for a quotation mark that is not closed", RowBytesMax)

func (b *bounded) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, errRowTooLong
	}
	n, err := b.from.Read(p)
	b.left -= n
	return n, err
}

// Lines returns the lines of a text. Of a line with more than bytesMax bytes, it returns only the beginning, which is
// longer than that, too.
func Lines(from io.Reader, bytesMax int) *bufio.Scanner {
	lines, skip := bufio.NewScanner(from), false
	lines.Buffer(make([]byte, 4096), bytesMax+1)
	lines.Split(func(text []byte, atEOF bool) (advance int, line []byte, err error) {
		advance, line, err = bufio.ScanLines(text, atEOF)
		ended := advance > 0
		if !ended && len(text) > bytesMax {
			advance, line = len(text), text
		}
		if skip {
			line = nil
		}
		if advance > 0 {
			skip = !ended
		}
		return advance, line, err
	})
	return lines
}
