package partner

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"sync"
)

// depthMax is how deeply the values in a body may be nested, ignored fields included.
const depthMax = 16

// errJSON means that a body is not a JSON text (RFC 8259) or is nested too deeply. It does not say where, because that
// would not help a program.
var errJSON = errors.New("the body is not a JSON object in UTF-8 with at most 16 levels; it must not be compressed")

// scanner walks a JSON text with a jsontext.Decoder, which refuses invalid UTF-8 and unpaired surrogates. It adds the
// limit on nesting. Each string is copied once, by the code that keeps it.
type scanner struct {
	in       []byte
	*decoder // taken from the pool by the first call of object

	rules   fieldRules     // for the fields that the call does not use
	refused []refusedField // those that they name, and those that may be a time
	topic   topic          // of the unknown field that is being read
}

type decoder struct {
	json    jsontext.Decoder
	source  bytes.Buffer // the Decoder reads a bytes.Buffer in place and never writes to it
	scratch []byte       // holds the last string that had an escape sequence
}

var decoders = sync.Pool{New: func() any { return new(decoder) }}

// allowDuplicates leaves repeated names to order.once, which names the field and ignores unknown ones.
var allowDuplicates = jsontext.AllowDuplicateNames(true)

func (s *scanner) open() {
	s.decoder = decoders.Get().(*decoder)
	s.source = *bytes.NewBuffer(s.in)
	s.json.Reset(&s.source, allowDuplicates)
}

// release returns the decoder to the pool, without its reference to the body.
func (s *scanner) release() {
	s.source = bytes.Buffer{}
	s.json.Reset(&s.source)
	decoders.Put(s.decoder)
	s.decoder = nil
}

// peek returns the kind of the next token, or 0 after a syntax error and at the end.
func (s *scanner) peek() jsontext.Kind { return s.json.PeekKind() }

// token consumes the next token.
func (s *scanner) token() error {
	if _, err := s.json.ReadToken(); err != nil || s.json.StackDepth() > depthMax {
		return errJSON
	}
	return nil
}

// end reports whether nothing but white space is left.
func (s *scanner) end() bool {
	return len(bytes.TrimLeft(s.json.UnreadBuffer(), " \t\n\r")) == 0
}

// object reads an object. It calls member for each name, with the scanner in front of the value. member must read the
// value; name is valid until it does.
func (s *scanner) object(member func(s *scanner, name []byte) error) error {
	if s.decoder == nil {
		s.open()
	}
	if s.peek() != '{' || s.token() != nil {
		return errJSON
	}
	for s.peek() == '"' {
		name, err := s.text()
		if err != nil || s.peek() == 0 {
			return errJSON
		}
		if err := member(s, name); err != nil {
			return err
		}
	}
	return s.token() // the Decoder accepts only a name or the closing brace here
}

// array reads the array that peek has announced. It calls element with the scanner in front of each value.
func (s *scanner) array(element func(s *scanner) error) error {
	if err := s.token(); err != nil {
		return err
	}
	for s.peek() != ']' {
		if s.peek() == 0 {
			return errJSON
		}
		if err := element(s); err != nil {
			return err
		}
	}
	return s.token()
}

// text reads the string that peek has announced. The result is valid until the next call of text.
func (s *scanner) text() ([]byte, error) {
	quoted, err := s.json.ReadValue()
	if err != nil {
		return nil, errJSON
	}
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1], nil
	}
	if s.scratch, err = jsontext.AppendUnquote(s.scratch[:0], quoted); err != nil {
		return nil, errJSON
	}
	return s.scratch, nil
}

// raw reads a value of any type, and returns it as it is written. The result is valid until the next read.
func (s *scanner) raw() ([]byte, error) {
	value, err := s.json.ReadValue()
	if err != nil {
		return nil, errJSON
	}
	return value, nil
}

// skip reads a value of any type and ignores it, apart from the fields in it that the rules name, and what may be a time.
func (s *scanner) skip() (err error) {
	from, whole := s.json.InputOffset(), s.topic
	if whole == topicPayDay {
		s.topic = topicExecution // a part of a date need not be a date
	}
	switch s.peek() {
	case '{':
		err = s.object((*scanner).unknown)
	case '[':
		err = s.array((*scanner).skip)
	default:
		err = s.token()
	}
	if s.topic = whole; err == nil && whole != topicNone && whole < topicUnknown {
		s.noteTime(bytes.TrimLeft(s.in[from:s.json.InputOffset()], ":, \t\r\n"))
	}
	return err
}

// canonicalJSON returns a body with sorted names, and without white space and needless escapes. Hashes of it are stored, so its form must
// not change. Unlike RFC 8785, it keeps the digits of numbers, which may be references. A body with a name twice has no other form.
func canonicalJSON(body []byte, more ...jsontext.Options) []byte {
	canonical, err := jsontext.AppendFormat(nil, bytes.TrimPrefix(body, []byte("\ufeff")), append(more, jsontext.ReorderRawObjects(true))...)
	if err != nil {
		return body
	}
	return canonical
}

// appendJSON appends text as a JSON string. The text must be valid UTF-8.
func appendJSON(dst []byte, text string) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	from := 0
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c >= ' ' && c != '"' && c != '\\' && c != '<' && c != '>' && c != '&' {
			continue
		}
		dst = append(dst, text[from:i]...)
		if c == '"' || c == '\\' {
			dst = append(dst, '\\', c)
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
		from = i + 1
	}
	dst = append(dst, text[from:]...)
	return append(dst, '"')
}
