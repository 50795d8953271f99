package main

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moov-io/iso8583"
	"github.com/moov-io/iso8583/encoding"
	"github.com/moov-io/iso8583/field"
	"github.com/moov-io/iso8583/prefix"
)

// format is a field's format in the standard.
type format struct {
	class  byte // 'n' digits, 'a' text, 'b' bytes
	prefix int  // digits of the length prefix; 0 for a fixed length
	length int
}

// formats returns the fields of the 1987 version, or those of the 1993 version that the host uses.
func formats(version1993 bool) map[int]format {
	all := make(map[int]format)
	add := func(class byte, prefix, length int, numbers ...int) {
		for _, n := range numbers {
			all[n] = format{class, prefix, length}
		}
	}
	add('n', 2, 19, 2)
	add('n', 0, 6, 3, 11)
	add('n', 0, 12, 4, 5, 6)
	add('n', 0, 10, 7)
	add('n', 0, 3, 24, 49, 50, 51)
	add('n', 2, 11, 32, 33, 100)
	add('a', 0, 12, 37)
	add('a', 0, 6, 38)
	add('a', 0, 8, 41)
	add('a', 0, 15, 42)
	add('a', 3, 999, 48, 60, 61, 62, 63)
	add('a', 3, 120, 54)
	add('a', 2, 28, 102)
	add('a', 2, 34, 103)
	add('b', 0, 8, 52, 64, 128)
	if version1993 {
		add('n', 0, 12, 12)
		add('n', 0, 6, 15)
		add('n', 0, 4, 25)
		add('n', 0, 3, 39)
		add('a', 2, 99, 43, 44)
		add('n', 2, 35, 56)
		return all
	}
	add('n', 0, 1, 27, 66)
	add('n', 0, 2, 25, 26, 67)
	add('n', 0, 3, 19, 20, 21, 22, 23, 68, 69, 70)
	add('n', 0, 4, 13, 14, 15, 16, 17, 18, 71, 72)
	add('n', 0, 6, 12, 73)
	add('n', 0, 8, 8, 9, 10)
	add('n', 0, 10, 74, 75, 76, 77, 78, 79, 80, 81)
	add('n', 0, 12, 82, 83, 84, 85)
	add('n', 0, 16, 53, 86, 87, 88, 89)
	add('n', 0, 42, 90)
	add('n', 2, 11, 99)
	add('a', 0, 9, 28, 29, 30, 31)
	add('b', 0, 8, 96)
	for n, length := range map[int]int{39: 2, 40: 3, 43: 40, 91: 1, 92: 2, 93: 5, 94: 7, 95: 42, 97: 17, 98: 25} {
		add('a', 0, length, n)
	}
	for n, length := range map[int]int{34: 28, 35: 37, 44: 25, 45: 76, 101: 17} {
		add('a', 2, length, n)
	}
	add('a', 3, 104, 36)
	add('a', 3, 100, 104)
	add('a', 3, 999, 46, 47, 55, 56, 57, 58, 59)
	for n := 105; n <= 127; n++ {
		add('a', 3, 999, n)
	}
	return all
}

// sample returns a value of this format.
func (f format) sample() string {
	length := f.length
	if f.prefix > 0 {
		length = 7
	}
	switch f.class {
	case 'n':
		return strings.Repeat("1201", length)[:length]
	case 'b':
		return strings.Repeat("\x00\x9f\xff\x30", length)[:length]
	}
	return ("C" + strings.Repeat("0", length))[:length]
}

func (w *wire) messageSpec() *iso8583.MessageSpec {
	bitmap := &field.Spec{Length: 8, Enc: encoding.Binary, Pref: prefix.Binary.Fixed}
	if w.hexBitmap {
		bitmap.Enc, bitmap.Pref = encoding.BytesToASCIIHex, prefix.Hex.Fixed
	}
	fields := map[int]field.Field{0: w.field(format{'n', 0, 4}), 1: field.NewBitmap(bitmap)}
	for n, f := range w.formats {
		fields[n] = w.field(f)
	}
	return &iso8583.MessageSpec{Fields: fields}
}

func (w *wire) field(f format) field.Field {
	prefixes := prefix.ASCII
	if w.bcd {
		prefixes = prefix.BCD
	}
	spec := &field.Spec{Length: f.length, Pref: map[int]prefix.Prefixer{0: prefixes.Fixed, 2: prefixes.LL, 3: prefixes.LLL}[f.prefix]}
	switch {
	case f.class == 'n' && w.bcd && f.prefix == 0:
		spec.Enc = encoding.BCD
	case f.class == 'n' && w.bcd:
		spec.Enc = encoding.LBCD
	case f.class == 'n':
		spec.Enc = encoding.ASCII
	case f.class == 'b' && w.hexBitmap:
		spec.Enc = encoding.BytesToASCIIHex
	default:
		spec.Enc = encoding.Binary // for text too, because names are not ASCII
	}
	return field.NewString(spec)
}

// message holds the fields by number. The message type is field 0.
type message map[int]string

// numbers returns the numbers of the data fields, in order.
func (m message) numbers() []int { return slices.Sorted(maps.Keys(m))[1:] }

func (w *wire) pack(m message) ([]byte, error) {
	out := iso8583.NewMessage(w.spec)
	for n, value := range m {
		if err := out.Field(n, value); err != nil {
			return nil, err
		}
	}
	return out.Pack()
}

func (w *wire) unpack(data []byte) (message, error) {
	in := iso8583.NewMessage(w.spec)
	if err := in.Unpack(data); err != nil {
		return nil, err
	}
	m := make(message)
	for n, f := range in.GetFields() {
		if n == 1 {
			continue
		}
		value, err := f.String()
		if err != nil {
			return nil, err
		}
		m[n] = value
	}
	// Unpack overlooks trailing bytes and wrong padding.
	again, err := w.pack(m)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(again, data) && !(w.hexBitmap && bytes.EqualFold(again, data)) {
		return nil, fmt.Errorf("a %s of %d bytes has trailing bytes or wrong padding; packed again it has %d", m[0], len(data), len(again))
	}
	return m, nil
}
