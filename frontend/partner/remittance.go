package partner

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// remittanceField holds the texts of one of the fields that readRemittance reads.
type remittanceField struct {
	name  string
	texts []string
}

// remittanceFields is the number of these fields. A body has more only if it gives one twice.
const remittanceFields = 3

// readRemittance reads the Berlin Group's other forms of remittance information: a text, an object with a reference, or an
// array of either. The core takes one text, so joinRemittance adds them to that.
func (o *order) readRemittance(s *scanner, name string) error {
	switch s.peek() {
	case 'n':
		return s.skip()
	case '[':
		return s.array(func(s *scanner) error { return o.readRemittance(s, name) })
	case '{':
		return s.object(func(s *scanner, member []byte) error {
			switch foldName(string(member)) {
			case "referencetype", "referenceissuer":
				return s.skip()
			case "reference", "creditorreferenceinformation":
				return o.readRemittance(s, name)
			}
			if s.peek() == 'n' {
				return s.skip()
			}
			return &fieldError{problemParameter, name + ": may have only reference, referenceType and referenceIssuer; put anything else into remittanceInformationUnstructured"}
		})
	}
	read := s.text
	if kind := s.peek(); kind == '0' {
		read = s.raw // a number, digit for digit
	} else if kind != '"' {
		return badField(name, "must be a string, an object with a reference, or an array of them")
	}
	text, err := read()
	if err != nil || len(text) == 0 {
		return err
	}
	if n := len(o.moreRemittance); n == 0 || o.moreRemittance[n-1].name != name {
		o.moreRemittance = append(o.moreRemittance, remittanceField{name: name})
	}
	field := &o.moreRemittance[len(o.moreRemittance)-1]
	field.texts = append(field.texts, string(text))
	return checkText(name, string(text), remittanceMax)
}

// joinRemittance makes one text of all remittance information.
func (o *order) joinRemittance() error {
	o.unstructured = o.remittance
	for _, field := range o.moreRemittance {
		o.remittance = field.joinTo(o.remittance)
	}
	if n := utf8.RuneCountInString(o.remittance); n > remittanceMax {
		return badField("remittanceInformationUnstructured", "has %d characters together with the other remittance information; %d are allowed", n, remittanceMax)
	}
	return nil
}

func (f remittanceField) joinTo(joined string) string {
	for _, text := range f.texts {
		if !strings.Contains(" "+joined+" ", " "+text+" ") {
			joined = strings.TrimPrefix(joined+" "+text, " ")
		}
	}
	return joined
}

// reorderedRemittances returns the other texts that joinRemittance would make of the same fields in another order: five at most.
func (o *order) reorderedRemittances() []string {
	if n := len(o.moreRemittance); n < 2 || n > remittanceFields {
		return nil
	}
	return slices.DeleteFunc(joinInEveryOrder(o.unstructured, o.moreRemittance), func(text string) bool {
		return text == o.remittance || utf8.RuneCountInString(text) > remittanceMax
	})
}

func joinInEveryOrder(joined string, fields []remittanceField) (all []string) {
	if len(fields) == 0 {
		return []string{joined}
	}
	for i, next := range fields {
		rest := slices.Concat(fields[:i], fields[i+1:])
		all = append(all, joinInEveryOrder(next.joinTo(joined), rest)...)
	}
	return all
}
