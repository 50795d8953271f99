package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
)

var (
	// arrayStart matches an array of objects, which may be wrapped in objects whose other members are plain values, such as a count.
	arrayStart = regexp.MustCompile(`^\s*((?:\{\s*(?:"[^"]*"\s*:\s*(?:"(?:[^"\\]|\\.)*"|[-+.\w]+)\s*,\s*)*` +
		`"(?i:customers|partners|outages|data|items|records|rows|list|results?)"\s*:\s*)*)\[\s*[{\[\]]`)
	// objectLine matches a line that begins an object, also below a line that is not JSON.
	objectLine = regexp.MustCompile(`(?m)\A\s*\{|^\{ *"`)
	// comment matches a remark or a code fence, and comments all those at the beginning of a text.
	comment  = regexp.MustCompile("^(//|#|```)")
	comments = regexp.MustCompile("^(\\s*(//|#|```).*\n)*")
)

// padding is what may surround a record: blanks, the marks of joined files, and the character with which DOS ends a text.
const padding = " \t\n\u00a0\ufeff\x1a"

// formOf decides the form of a text by its beginning.
func formOf(head []byte) form {
	if len(head) < RowBytesMax && len(bytes.Trim(head, padding)) == 0 {
		return blank
	}
	head = bytes.TrimLeft(head[len(comments.Find(head)):], padding)
	first, _, _ := bytes.Cut(head, []byte("\n"))
	var value json.RawMessage
	_ = json.NewDecoder(bytes.NewReader(head)).Decode(&value) // it stays empty unless the text begins with one
	switch {
	case arrayStart.Match(head), string(bytes.TrimSpace(first)) == "{", len(value) > len(first) && value[0] == '{':
		return jsonValues
	case objectLine.Match(head):
		return jsonLines
	}
	return delimited
}

// objects returns a function that reads the next record of a file in JSON, or io.EOF.
func (f *file) objects() func() (Record, error) {
	if f.form == jsonValues {
		return newValues(f).next
	}
	lines, n := Lines(f.text(), RowBytesMax), 0
	return func() (Record, error) {
		for lines.Scan() {
			n++
			if len(lines.Bytes()) > RowBytesMax {
				return Record{Place: Place{Line: n}, Err: fmt.Errorf("the line is longer than %d bytes; write one record per line", RowBytesMax)}, nil
			}
			if line := bytes.Trim(lines.Bytes(), padding+","); len(line) > 0 && !comment.Match(line) {
				return Record{Place: Place{Line: n}, JSON: bytes.Clone(line)}, nil
			}
		}
		if lines.Err() != nil {
			return Record{}, lines.Err()
		}
		return Record{}, io.EOF
	}
}

// values reads the elements of an array, or objects that follow one another. After a fault of syntax nobody knows where the
// next one begins, so it ends the file.
type values struct {
	decoder *json.Decoder
	source  *bounded
	opening bool // the array has not begun yet
	closing int  // brackets that are open around the elements

	uncounted bytes.Buffer // what the decoder has read beyond offset
	offset    int64
	line      int // of offset
	previous  int // the line on which the last record or the array began
	count     int
}

func newValues(f *file) *values {
	text, above := f.text(), comments.Find(f.head)
	_, _ = io.CopyN(io.Discard, text, int64(len(above))) // an error shows again at the next read
	v := &values{line: 1 + bytes.Count(above, []byte("\n"))}
	v.source = &bounded{from: io.TeeReader(text, &v.uncounted)}
	v.decoder = json.NewDecoder(v.source)
	v.opening = arrayStart.Match(f.head[len(above):])
	return v
}

// lineAt returns the line of the first token at or after an offset. Offsets must not decrease.
func (v *values) lineAt(offset int64) int {
	v.line += bytes.Count(v.uncounted.Next(int(offset-v.offset)), []byte("\n"))
	v.offset = offset
	rest := v.uncounted.Bytes()
	return v.line + bytes.Count(rest[:len(rest)-len(bytes.TrimLeft(rest, " \t\n,"))], []byte("\n"))
}

func (v *values) next() (r Record, err error) {
	v.source.left = RowBytesMax
	for v.opening {
		v.previous = v.lineAt(v.decoder.InputOffset())
		token, err := v.decoder.Token()
		if err != nil {
			return r, lineErrorf(v.previous, "what precedes the records is not JSON (%w); keep only their array in the file", err)
		}
		if bracket, ok := token.(json.Delim); ok {
			v.opening, v.closing = bracket != '[', v.closing+1
		}
	}
	more := v.decoder.More()
	r.Line = v.lineAt(v.decoder.InputOffset())
	if !more {
		return r, v.end(r.Line)
	}
	if v.count++; r.Line == v.previous {
		r.Item = v.count
	}
	v.previous = r.Line
	var value json.RawMessage
	switch err := v.decoder.Decode(&value); {
	case errors.Is(err, errRowTooLong):
		return r, &LineError{r.Place, fmt.Errorf("the record is longer than %d bytes; write the records as an array, or one per line", RowBytesMax)}
	case isCutOff(err):
		return r, &LineError{r.Place, errCutOff}
	case err != nil:
		return r, &LineError{r.Place, fmt.Errorf("the record that begins here is not JSON (%w); look for a missing or surplus comma, bracket or quotation mark", err)}
	}
	var compact bytes.Buffer
	err = json.Compact(&compact, value)
	r.JSON = compact.Bytes()
	return r, err
}

var errCutOff = errors.New("the file ends in the middle of its JSON; export or copy it again")

// isCutOff reports whether a decoder has met the end of its input. If More was the first to meet it, only the error's text says so.
func isCutOff(err error) bool {
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return syntax.Error() == "unexpected end of JSON input"
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// end returns io.EOF if only plain values and the closing brackets follow.
func (v *values) end(line int) error {
	for v.closing > 0 {
		if token, err := v.decoder.Token(); err == io.EOF {
			return &LineError{Place{Line: line}, errCutOff}
		} else if err != nil || token == json.Delim('[') || token == json.Delim('{') {
			break
		} else if _, bracket := token.(json.Delim); bracket {
			v.closing--
		}
	}
	rest, err := io.ReadAll(io.MultiReader(v.decoder.Buffered(), v.source))
	if v.closing > 0 || err != nil || len(bytes.Trim(rest, padding+"`")) > 0 {
		return lineErrorf(line, "something else follows the records; keep only one array of them in the file")
	}
	return io.EOF
}
