package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"netbank/frontend/ops/internal/api"
)

// fieldRunesMax bounds the value of a field.
const fieldRunesMax = 200

// fieldKind says how a field is shown and checked. The template action-form knows the values.
type fieldKind string

const (
	fieldHidden   fieldKind = "hidden" // comes from the button's address, such as the number of a node
	fieldText     fieldKind = "text"
	fieldNumber   fieldKind = "number" // a whole number from 1, or from 0 if the field has zero
	fieldSelect   fieldKind = "select"
	fieldRadio    fieldKind = "radio"
	fieldCheckbox fieldKind = "checkbox" // empty if it is not ticked
)

// field is an input of an action's form. Its label is the message field.NAME, that of a choice field.NAME.CHOICE, and
// field.NAME.hint is shown below it if there is one.
type field struct {
	name     string
	kind     fieldKind
	choices  []string
	initial  string
	optional bool                 // a checkbox always is
	zero     bool                 // the number may be 0
	most     func(*api.Scale) int // the highest number that the form offers; nil: any
}

// valuesOf returns the value of each field, and no other parameter of the query.
func valuesOf(fields []field, query url.Values) url.Values {
	values := url.Values{}
	for _, f := range fields {
		if value := cmp.Or(strings.TrimSpace(query.Get(f.name)), f.initial); value != "" {
			values.Set(f.name, value)
		}
	}
	return values
}

// numberMax keeps sums of a field's value and a setting within 32 bits. The API has the real limits.
const numberMax = 1_000_000_000

// least returns the lowest value of a fieldNumber.
func (f *field) least() int {
	if f.zero {
		return 0
	}
	return 1
}

// check returns what is wrong with a value; nil: nothing.
func (f *field) check(value string) localized {
	label := localized(func(l locale) string { return l.word("field", f.name) })
	n, err := strconv.Atoi(value)
	switch {
	case value == "" && (f.optional || f.kind == fieldCheckbox):
	case value == "":
		return localize("actions.missing", "field", label)
	case utf8.RuneCountInString(value) > fieldRunesMax, !utf8.ValidString(value), strings.ContainsFunc(value, unicode.IsControl):
		return localize("actions.bad-text", "field", label, "max", fieldRunesMax)
	case f.kind == fieldNumber && (err != nil || n < f.least() || n > numberMax):
		return localize("actions.bad-number", "field", label, "value", value, "min", f.least(), "max", numberMax)
	case f.choices != nil && !slices.Contains(f.choices, value):
		return localize("actions.bad-choice", "field", label, "value", value, "choices", strings.Join(f.choices, ", "))
	}
	return nil
}

// number returns the value of a fieldNumber.
func (in *actionInput) number(name string) uint32 {
	n, _ := strconv.ParseUint(in.Get(name), 10, 32)
	return uint32(n)
}

type fieldView struct {
	Name, Kind, Label, Hint, Value string
	Required                       bool
	Choices                        []choiceView
	Min                            int // of a number
	Max                            int // of a number; 0: none
}

type choiceView struct{ Value, Label string }

func (f *field) view(l locale, value string) fieldView {
	v := fieldView{Name: f.name, Kind: string(f.kind), Label: l.word("field", f.name), Value: value, Required: !f.optional, Min: f.least()}
	if hint := "field." + f.name + ".hint"; l.has(hint) {
		v.Hint = l.text(hint)
	}
	for _, choice := range f.choices {
		v.Choices = append(v.Choices, choiceView{choice, l.word("field."+f.name, choice)})
	}
	return v
}
