package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"unicode/utf8"
)

// errNotUTF8 refuses text in another encoding. The JSON decoder would put U+FFFD in the place of each character that it
// cannot read, and report no error.
var errNotUTF8 = errors.New("the text is not UTF-8; convert it, for example with `iconv -f GB18030 -t UTF-8`")

// Read decodes the object of one line. It refuses unknown fields, so that a misspelt one is not silently ignored.
func Read(line []byte, into any) error {
	if !utf8.Valid(line) {
		return errNotUTF8
	}
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	var mistyped *json.UnmarshalTypeError
	if err := d.Decode(into); errors.As(err, &mistyped) && mistyped.Field != "" {
		kind, _, _ := strings.Cut(mistyped.Value, " ")
		return fmt.Errorf("not the expected JSON object: %s cannot be this %s; write %s", mistyped.Field, kind, spelling(mistyped.Type))
	} else if mistyped != nil {
		return fmt.Errorf("not the expected JSON object, but a JSON %s; write each record in braces, with the names of its fields", mistyped.Value)
	} else if err != nil {
		return fmt.Errorf("not the expected JSON object: %w", err)
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.New("the line has more than one JSON object; write one per line")
	}
	return nil
}

// spelling says how JSON writes a value of a type.
func spelling(t reflect.Type) string {
	switch zero := reflect.Zero(t); {
	case t.Kind() == reflect.String:
		return "a text in quotation marks"
	case t.Kind() == reflect.Bool:
		return "true or false, without quotation marks"
	case t.Kind() == reflect.Slice:
		return "a list in square brackets"
	case zero.CanUint():
		return fmt.Sprintf("a whole number from 0 to %d, without quotation marks", ^uint64(0)>>(64-t.Bits()))
	case zero.CanInt():
		return "a whole number, without quotation marks"
	case zero.CanFloat():
		return "a number, without quotation marks"
	}
	return "an object in braces"
}
