// Package textfile turns the bytes of a user's file into text. Text is UTF-8, or begins with a byte order mark (UTF-8, UTF-16),
// or is in the encoding that the user names. The package never guesses, because a short text is often valid in several encodings.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/simplifiedchinese"
	utf "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Encoding is that of a file without a byte order mark. The zero value is UTF-8.
type Encoding struct{ other encoding.Encoding }

// UnmarshalText takes a label of the WHATWG's Encoding Standard, such as gbk.
func (e *Encoding) UnmarshalText(label []byte) error {
	named, err := htmlindex.Get(string(label))
	switch {
	case err != nil:
		return fmt.Errorf("%.40q is not known; name an encoding such as gbk, big5, windows-1252 or utf-16le", label)
	case named == utf.UTF8:
		named = nil
	case named == simplifiedchinese.GBK: // the standard reads it as its superset, which has the rare characters of names
		named = simplifiedchinese.GB18030
	}
	e.other = named
	return nil
}

// NewReader returns the text of a file without its byte order mark, which wins over the encoding. It refuses nothing: UTF-8 is
// passed on as it is, and what is wrong in another encoding becomes U+FFFD. Check finds both.
func NewReader(file io.Reader, e Encoding) io.Reader {
	unmarked := transform.Transformer(transform.Nop)
	if e.other != nil {
		unmarked = e.other.NewDecoder()
	}
	return transform.NewReader(file, utf.BOMOverride(unmarked))
}

// Decode is NewReader for a file in memory that names no encoding.
func Decode(file []byte) []byte {
	text, _ := io.ReadAll(NewReader(bytes.NewReader(file), Encoding{})) // neither memory nor a decoder fails
	return text
}

var (
	errNotUTF8    = errors.New("the text is not UTF-8; save the file in UTF-8")
	errNotAsNamed = errors.New("the text is damaged, or not in the encoding that is named or marked; save the whole file in UTF-8")
)

// Error says where a file is not in its encoding. It never quotes the file.
type Error struct {
	Line int // from 1
	Err  error
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

// Unwrap returns the fault without its line.
func (e *Error) Unwrap() error { return e.Err }

// Check reads a file to its end. It returns an *Error for the first line that NewReader cannot decode, or the error of the file.
func Check(file io.Reader, e Encoding) error {
	raw := bufio.NewReaderSize(file, 64<<10)
	mark, err := raw.Peek(2)
	if err != nil && err != io.EOF {
		return err
	}
	markedUTF16 := string(mark) == "\xff\xfe" || string(mark) == "\xfe\xff"
	converted := e.other != nil || markedUTF16 // otherwise U+FFFD is the file's own
	text := bufio.NewReader(NewReader(raw, e))
	previous := ' '
	for line := 1; ; {
		r, size, err := text.ReadRune()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		invalid := r == utf8.RuneError && (size == 1 || converted)
		// UTF-16 without a mark is often valid UTF-8. Other NULs pad the cells of fixed-width exports.
		wide := previous == 0 && (unicode.IsLetter(r) || unicode.IsDigit(r))
		switch {
		case (invalid || wide) && converted:
			return &Error{line, errNotAsNamed}
		case invalid || wide:
			return &Error{line, errNotUTF8}
		case r == '\r', r == '\n' && previous != '\r':
			line++
		}
		previous = r
	}
}

// Flag is part of every command that reads a user's table.
type Flag struct {
	Encoding Encoding `help:"The encoding of a text file that has no byte order mark, such as gbk for CSV from Excel on Chinese Windows. Default: utf-8." placeholder:"NAME"`
}

// WithFlagRemedy names Flag in an error that it may cure. Any other error is returned as it is.
func WithFlagRemedy(err error) error {
	if errors.Is(err, errNotUTF8) {
		return fmt.Errorf("%w, or name its encoding: add --encoding gbk if it comes from Chinese Excel or Windows", err)
	}
	return err
}
