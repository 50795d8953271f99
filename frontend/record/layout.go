package record

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Rules say about the columns of a table what the JSON fields do not. They call a field by its path, such as
// "accounts.number".
type Rules struct {
	Required []string          // a line that has these columns is the header
	Names    map[string]Column // the usual name of a column, and others, besides that of its field
	Decimal  []string          // texts that are numbers, which may have a decimal comma
	Dates    []string          // texts that are days, which a workbook may have as date cells
	Secret   []string          // taken character by character, or refused
	// Consents says that each record permits something, which the rest of the file may restrict. Unknown columns and JSON
	// fields are then judged by their names and all their values, and a rejected record still contradicts others.
	Consents bool
	// OnlyKnown says that every column with a name and a value must be a field.
	OnlyKnown bool
}

// Layout maps the columns of a table to the JSON fields of a record. A list of texts is one column. A list of objects has a
// column for each of their fields, and each row adds one object.
type Layout struct {
	fields    []field // the required ones first
	required  int
	consents  bool
	onlyKnown bool
	usual     []string // the columns in the order of the record's fields
}

type field struct {
	Column
	list   string // the list of objects in which it is; empty: in the record itself
	name   string
	of     reflect.Type
	secret bool
	number bool
	date   bool
}

// LayoutOf derives the layout from the JSON fields of a struct.
func LayoutOf[T any](rules Rules) *Layout {
	l := &Layout{consents: rules.Consents, onlyKnown: rules.OnlyKnown}
	l.add(reflect.TypeFor[T](), "", &rules)
	return l
}

func (l *Layout) add(record reflect.Type, list string, rules *Rules) {
	for _, member := range reflect.VisibleFields(record) {
		f := field{list: list, of: member.Type}
		if f.name, _, _ = strings.Cut(member.Tag.Get("json"), ","); f.name == "" || f.name == "-" {
			continue
		}
		if f.of.Kind() == reflect.Pointer {
			f.of = f.of.Elem()
		}
		if f.of.Kind() == reflect.Slice && f.of.Elem().Kind() == reflect.Struct && list == "" {
			l.add(f.of.Elem(), f.name, rules)
			continue
		}
		path := strings.TrimPrefix(list+"."+f.name, ".")
		f.Column, f.secret = slices.Concat(rules.Names[path], Column{f.name}), slices.Contains(rules.Secret, path)
		f.date = slices.Contains(rules.Dates, path)
		if f.number = slices.Contains(rules.Decimal, path); list != "" {
			f.Column = append(f.Column, path, strings.TrimSuffix(list, "s")+f.name)
		} else if f.of.Kind() == reflect.Slice {
			f.Column = append(f.Column, strings.TrimSuffix(f.name, "s"))
		}
		if l.usual = append(l.usual, f.Column[0]); slices.Contains(rules.Required, path) {
			l.fields, l.required = slices.Insert(l.fields, l.required, f), l.required+1
		} else {
			l.fields = append(l.fields, f)
		}
	}
}

// resembling returns the column that a name may be meant as, or "": one whose name contains it, is contained in it, or has
// nearly the same letters.
func (l *Layout) resembling(name string) string {
	name = simplified(clean(name))
	for _, f := range l.fields {
		for _, known := range f.Column {
			known = simplified(known)
			if min(len(name), len(known)) < 4 {
				continue
			}
			rest, surplus := name, 0
			for _, letter := range known {
				before, after, found := strings.Cut(rest, string(letter))
				if rest = before + after; !found {
					surplus++
				}
			}
			if strings.Contains(name, known) || strings.Contains(known, name) || name[0] == known[0] && surplus+len(rest) <= max(2, len(known)/3) {
				return f.Column[0]
			}
		}
	}
	return ""
}

// Template returns a CSV file with all columns, and rows that have values by the columns' usual names. Without its byte
// order mark, Excel would not read it as UTF-8.
func (l *Layout) Template(rows ...map[string]string) []byte {
	out := bytes.NewBufferString("\ufeff")
	table := [][]string{l.usual}
	for _, values := range rows {
		var cells []string
		for _, name := range l.usual {
			cells = append(cells, values[name])
		}
		table = append(table, cells)
	}
	_ = csv.NewWriter(out).WriteAll(table) // to memory
	return out.Bytes()
}

var (
	rounded    = regexp.MustCompile(`^\+?\d([.,]\d+[Ee]\+?|[Ee]\+)\d\d?$`)
	errorValue = regexp.MustCompile(`^#(N/A|REF!|VALUE!|NAME\?|DIV/0!|NUM!|NULL!|SPILL!|CALC!|#{3,})$`)
	// marked matches the apostrophe that makes a spreadsheet keep a text, but not that of a name such as 't Hooft.
	marked = regexp.MustCompile("^['`]([^ ']*|[-+=@].*|[-\\d ()]*)$")
	// decimalComma matches a number whose comma cannot separate thousands.
	decimalComma = regexp.MustCompile(`^(\d+),(\d\d?)$`)
	// wholeNumber allows what spreadsheets and data frames add: separators of thousands, and a fraction of zeros.
	wholeNumber = regexp.MustCompile(`^(\d+|[1-9]\d{0,2}(?:,\d{3})+)(?:\.00?)?$`)
)

// ErrRounded continues a sentence that begins with the name of a value.
var ErrRounded = errors.New("is a number that a spreadsheet has rounded or abbreviated; format the column as text, and enter or export the values again")

// Rounded reports whether a text is a number as spreadsheets show one that is too long, such as 6.222E+18.
func Rounded(text string) bool { return strings.ContainsAny(text, "eE") && rounded.MatchString(text) }

// value returns a cell in JSON, or nil if it is empty. An error continues a sentence that begins with the column's name.
func (f *field) value(cell string, kind cellKind) ([]byte, error) {
	text := trimmed(cell)
	inner, isFormula := formulaText(text)
	switch {
	case text == "":
		return nil, nil
	case isFormula:
		text = inner
	case kind == dateCell && f.date:
		text = dateOf(text)
	case kind == dateCell:
		return nil, errors.New("is a date cell, which has no time zone and may have been another text; format the column as text, and enter the value again")
	case kind == distortedCell && !f.number && !reflect.Zero(f.of).CanFloat(): // an amount or a share is the same in any format
		return nil, errors.New("has a number format that shows other digits than the cell holds; format the column as text, and enter the whole value")
	case kind == unitCell && f.number:
		return nil, fmt.Errorf("has a number format that %w", ErrUnit)
	case Rounded(text):
		return nil, ErrRounded
	case text[0] == '#' && errorValue.MatchString(text):
		return nil, fmt.Errorf("is %.12s: a spreadsheet has failed to calculate or show it; enter the value itself", text)
	case len(text) > 1 && strings.Trim(text, "? ") == "", strings.Contains(text, "\ufffd"):
		return nil, errors.New("has lost its characters in an encoding that lacks them; export the file again, in UTF-8")
	case f.secret && strings.Trim(text, "*•●") == "":
		return nil, errors.New("is masked; export the value itself")
	case f.secret && (text != cell || text[0] == '\''):
		return nil, errors.New(`has a space at one end, or begins with an apostrophe; remove it, or write ="…" if it belongs to the value`)
	case !f.secret && (text[0] == '\'' || text[0] == '`') && marked.MatchString(text):
		text = text[1:]
	}
	switch zero := reflect.Zero(f.of); {
	case text == "":
		return nil, nil
	case f.number:
		return json.Marshal(decimalComma.ReplaceAllString(text, "$1.$2"))
	case f.of.Kind() == reflect.String:
		return json.Marshal(text)
	case f.of.Kind() == reflect.Bool:
		return truthOf(clean(text))
	case zero.CanUint():
		if number := wholeNumber.FindStringSubmatch(clean(text)); number != nil {
			if n, err := strconv.ParseUint(strings.ReplaceAll(number[1], ",", ""), 10, f.of.Bits()); err == nil {
				return strconv.AppendUint(nil, n, 10), nil
			}
		}
		return nil, fmt.Errorf("is not a whole number from 0 to %d; check that the row's cells are in their columns", ^uint64(0)>>(64-f.of.Bits()))
	case f.of == reflect.TypeFor[[]string]() && text[0] != '[':
		return json.Marshal(itemsOf(text))
	}
	var compact bytes.Buffer
	if json.Unmarshal([]byte(text), reflect.New(f.of).Interface()) != nil || json.Compact(&compact, []byte(text)) != nil {
		return nil, fmt.Errorf("cannot be read; write it as in JSON: %s", spelling(f.of))
	}
	return compact.Bytes(), nil
}

// dateOf writes the number in a date cell as YYYY-MM-DD, with the time of day if it has one.
func dateOf(serial string) string {
	days, err := strconv.ParseFloat(serial, 64)
	if err != nil || !(days > 60 && days < 3e6) { // spreadsheets count a 29 February 1900, and end with the year 9999
		return serial
	}
	at := time.Date(1899, time.December, 30+int(days), 0, 0, int(math.Round(math.Mod(days, 1)*24*60*60)), 0, time.UTC)
	return strings.TrimSuffix(at.Format(time.DateTime), " 00:00:00")
}

func truthOf(word string) ([]byte, error) {
	switch strings.ToLower(word) {
	case "true", "yes", "y", "t", "1", "是":
		return []byte("true"), nil
	case "false", "no", "n", "f", "0", "否":
		return []byte("false"), nil
	}
	return nil, errors.New("is neither true nor false; write one of them, or nothing")
}

// itemsOf splits a cell that holds a list. Spaces separate only long items: short ones are the groups or words of one.
func itemsOf(cell string) []string {
	items := []string{}
	for item := range strings.FieldsFuncSeq(cell, func(r rune) bool { return strings.ContainsRune("\n,;|，；、", r) }) {
		if words := strings.Fields(item); slices.ContainsFunc(words, func(word string) bool { return len(word) < 7 }) {
			items = append(items, trimmed(item))
		} else {
			items = append(items, words...)
		}
	}
	return items
}

// join returns the record that two rows make together: lists grow, and each other field is the same in both or empty in one.
// Otherwise it returns the name of a field that differs.
func (l *Layout) join(a, b []byte) (joined []byte, differs string) {
	var first, second map[string]json.RawMessage
	_, _ = json.Unmarshal(a, &first), json.Unmarshal(b, &second) // this package has written them
	for _, f := range l.fields {
		name := f.name
		if f.list != "" {
			name = f.list
		}
		old, more := first[name], second[name]
		switch delete(second, name); {
		case more == nil || bytes.Equal(old, more):
		case old == nil:
			first[name] = more
		case more[0] == '[':
			var items, further []json.RawMessage
			_, _ = json.Unmarshal(old, &items), json.Unmarshal(more, &further)
			for _, item := range further {
				if !slices.ContainsFunc(items, func(other json.RawMessage) bool { return bytes.Equal(item, other) }) {
					items = append(items, item)
				}
			}
			first[name], _ = json.Marshal(items)
		default:
			return nil, name
		}
	}
	joined, _ = json.Marshal(first)
	return joined, ""
}
