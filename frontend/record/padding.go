package record

import (
	"bufio"
	"bytes"
	"regexp"
)

// unpadded removes the padding around the cells of a text that are in quotation marks. encoding/csv takes a closing mark that
// a blank follows for part of the text, and so joins the cell with the next one. It passes on one line at a time, so that stray
// is about the row that was last read.
type unpadded struct {
	from      *bufio.Reader
	delimiter []byte
	spaced    bool // the parser skips the spaces before a cell

	open  bool // inside quotation marks
	stray bool // one inside them was not doubled
	line  []byte
	err   error
}

func (u *unpadded) Read(p []byte) (int, error) {
	if len(u.line) == 0 && u.err == nil {
		if u.line, u.err = u.from.ReadBytes('\n'); bytes.IndexByte(u.line, '"') >= 0 {
			u.line = u.strip(u.line)
		}
	}
	n := copy(p, u.line)
	if u.line = u.line[n:]; n == 0 {
		return 0, u.err
	}
	return n, nil
}

var quotedCell = regexp.MustCompile(`^"(?:[^"]|"")*"`)

func (u *unpadded) strip(rest []byte) []byte {
	out := rest[:0]
	keep := func(n int) { out, rest = append(out, rest[:n]...), rest[n:] }
	for len(rest) > 0 {
		if !u.open {
			if cell, _ := u.skipPadding(rest); u.opens(cell, len(cell) < len(rest)) {
				u.open, rest = true, cell
				keep(1)
			} else if _, after, found := bytes.Cut(rest, u.delimiter); found {
				keep(len(rest) - len(after))
			} else {
				keep(len(rest))
			}
			continue
		}
		i := bytes.IndexByte(rest, '"')
		if i < 0 {
			return append(out, rest...)
		}
		keep(i + 1)
		switch after, ends := u.skipPadding(rest); {
		case ends:
			u.open, rest = false, after
		case rest[0] == '"':
			keep(1)
		default:
			u.stray = true
		}
	}
	return out
}

// opens reports whether a cell is in quotation marks. After padding that the parser keeps, they must enclose all of it.
func (u *unpadded) opens(cell []byte, padded bool) bool {
	if !bytes.HasPrefix(cell, []byte(`"`)) {
		return false
	}
	if !padded || u.spaced {
		return true
	}
	_, ends := u.skipPadding(cell[len(quotedCell.Find(cell)):])
	return ends
}

// skipPadding also reports whether the cell ends there.
func (u *unpadded) skipPadding(text []byte) (rest []byte, ends bool) {
	rest = bytes.TrimLeftFunc(text, func(r rune) bool { return isPadding(r) && r != '\n' && !bytes.ContainsRune(u.delimiter, r) })
	return rest, len(rest) == 0 || rest[0] == '\n' || bytes.HasPrefix(rest, u.delimiter)
}
