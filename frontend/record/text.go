package record

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"slices"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	utf "golang.org/x/text/encoding/unicode"
)

// charset is the encoding of a text.
type charset struct {
	name     string
	encoding encoding.Encoding // nil: UTF-8, which is passed on unchecked
	mark     string            // the byte order mark with which the file begins
}

var gb18030 = charset{name: "GB18030", encoding: simplifiedchinese.GB18030}

// charsetOf returns what the beginning of a file says. UTF-8 without a mark may still turn out to be GB18030.
func charsetOf(head []byte) charset {
	little := charset{name: "UTF-16", encoding: utf.UTF16(utf.LittleEndian, utf.IgnoreBOM)}
	big := charset{name: "UTF-16", encoding: utf.UTF16(utf.BigEndian, utf.IgnoreBOM)}
	for _, c := range []charset{{"UTF-8", nil, "\xef\xbb\xbf"}, {little.name, little.encoding, "\xff\xfe"}, {big.name, big.encoding, "\xfe\xff"}, {gb18030.name, gb18030.encoding, "\x84\x31\x95\x33"}} {
		if bytes.HasPrefix(head, []byte(c.mark)) {
			return c
		}
	}
	var zeros [2]int // the high bytes of delimiters and digits
	for i, c := range head {
		if c == 0 {
			zeros[i%2]++
		}
	}
	switch {
	case zeros[1] > zeros[0] && zeros[1] > len(head)/16:
		return little
	case zeros[0] > len(head)/16:
		return big
	}
	return charset{name: "UTF-8"}
}

func (c charset) decoder(r io.Reader) io.Reader {
	_, _ = io.CopyN(io.Discard, r, int64(len(c.mark))) // an error shows again at the next read
	if c.encoding == nil {
		return r
	}
	return c.encoding.NewDecoder().Reader(r)
}

const saveAsUTF8 = "save the whole file in UTF-8"

// scan reads the whole text, and returns its real encoding. It also refuses a file with too many lines, which is much
// quicker here than while they are parsed.
func (f *file) scan() (charset, error) {
	var e evidence
	c, pieces := f.charset, bufio.NewScanner(f.text())
	pieces.Buffer(make([]byte, RowBytesMax), 2*RowBytesMax)
	pieces.Split(splitPieces)
	for line, filled := 1, 0; pieces.Scan(); {
		piece := pieces.Bytes()
		if c.encoding != nil && bytes.ContainsRune(piece, utf8.RuneError) {
			return c, lineErrorf(line, "the text is not %s as at the beginning of the file, so the file is damaged or joined from several; %s", c.name, saveAsUTF8)
		}
		if c.encoding == nil && !ascii(piece) {
			e.add(piece, line)
		}
		if f.unended = line; piece[len(piece)-1] == '\n' {
			line, filled, f.unended = line+1, filled+min(len(piece)-1, 1), 0
		}
		switch {
		case f.form == jsonLines && filled > RecordsMax:
			return c, errTooManyRecords
		case f.form == delimited && line > TableLinesMax+1:
			return c, errTooManyLines
		}
	}
	switch {
	case pieces.Err() != nil:
		return c, pieces.Err()
	case e.invalid == 0 && (c.mark != "" || e.valid > 0 || e.odd == 0):
		return c, nil
	case c.mark != "":
		return c, lineErrorf(e.firstInvalid, "the text is not UTF-8, though the file begins with its byte order mark; %s", saveAsUTF8)
	case e.certain || e.valid >= max(e.invalid, 1):
		return c, lineErrorf(e.firstInvalid, "the text is not UTF-8, but line %d is, so the file mixes encodings; %s", e.firstValid, saveAsUTF8)
	case e.firstForeign > 0 || e.rare > e.common:
		return c, lineErrorf(max(e.firstForeign, e.firstInvalid), "the text is not UTF-8, UTF-16 or GB18030, but in an encoding such as Windows-1252 or Big5; %s", saveAsUTF8)
	}
	return gb18030, nil
}

// splitPieces cuts a text into lines, and a long line before a byte that is a whole character in UTF-8 and in GB18030.
func splitPieces(text []byte, atEOF bool) (int, []byte, error) {
	n := bytes.IndexByte(text, '\n') + 1
	switch {
	case n > 0:
	case len(text) >= RowBytesMax:
		for n = len(text) - 1; n > 0 && text[n] >= '0'; n-- {
		}
		if n == 0 {
			n = len(text)
		}
	case atEOF && len(text) > 0:
		n = len(text)
	default:
		return 0, nil, nil
	}
	return n, text[:n], nil
}

func ascii(text []byte) bool {
	return !slices.ContainsFunc(text, func(c byte) bool { return c >= utf8.RuneSelf })
}

// evidence is what the lines beyond ASCII say about a file's encoding. Validity alone does not tell: 茅台 in GB18030 is
// valid UTF-8, and Müller in Windows-1252 is valid GB18030.
type evidence struct {
	valid, firstValid     int  // lines in UTF-8 that do not look like Chinese in GB18030
	certain               bool // one of them cannot be so by chance
	odd                   int  // lines that are valid UTF-8, but make sense only as GB18030
	invalid, firstInvalid int  // lines that are not UTF-8
	firstForeign          int  // a line that is not GB18030 either
	common, rare          int  // characters of the invalid lines, read as GB18030
}

func (e *evidence) add(text []byte, line int) {
	if utf8.Valid(text) {
		if !e.certain {
			e.addUTF8(text, line)
		}
		return
	}
	if e.invalid++; e.invalid == 1 {
		e.firstInvalid = line
	}
	if e.firstForeign > 0 {
		return
	}
	if decoded, _ := gb18030.encoding.NewDecoder().Bytes(text); bytes.ContainsRune(decoded, utf8.RuneError) {
		e.firstForeign = line
		return
	}
	for i := 0; i+1 < len(text); i++ {
		lead, trail := text[i], text[i+1]
		switch {
		case lead < utf8.RuneSelf:
			continue
		case trail <= '9': // half of a character of four bytes
		case lead < 0xa1 || trail < 0xa1, lead >= 0xc0 && letterAt(text, i-1) && letterAt(text, i+2): // beyond GB 2312, or inside a Latin word
			e.rare++
		default:
			e.common++
		}
		i++
	}
}

func (e *evidence) addUTF8(text []byte, line int) {
	long, chinese, odd := 0, true, false
	var last rune
	for i, r := range string(text) {
		if r >= 0x800 {
			long++
		}
		if r >= utf8.RuneSelf {
			chinese = chinese && r < 0x800 && text[i+1] >= 0xa1 && !letterAt(text, i-1) && !letterAt(text, i+2)
			odd = odd || last >= utf8.RuneSelf && max(last, r) >= 0x300 && !sameAlphabet(last, r)
		}
		last = r
	}
	if !chinese {
		if e.valid++; e.valid == 1 {
			e.firstValid = line
		}
		e.certain = long >= 3
	} else if odd {
		e.odd++
	}
}

func letterAt(text []byte, i int) bool {
	return i >= 0 && i < len(text) && text[i]|0x20 >= 'a' && text[i]|0x20 <= 'z'
}

func sameAlphabet(a, b rune) bool {
	return slices.ContainsFunc([]*unicode.RangeTable{unicode.Greek, unicode.Cyrillic, unicode.Armenian, unicode.Hebrew, unicode.Arabic}, func(alphabet *unicode.RangeTable) bool {
		return unicode.Is(alphabet, a) && unicode.Is(alphabet, b)
	})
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
