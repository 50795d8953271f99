package partner

import (
	"strings"
	"unicode/utf8"
)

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
	o.moreRemittance = append(o.moreRemittance, string(text))
	return checkText(name, string(text), remittanceMax)
}

// joinRemittance makes one text of all remittance information.
func (o *order) joinRemittance() error {
	for _, text := range o.moreRemittance {
		if !strings.Contains(" "+o.remittance+" ", " "+text+" ") {
			o.remittance = strings.TrimPrefix(o.remittance+" "+text, " ")
		}
	}
	if n := utf8.RuneCountInString(o.remittance); n > remittanceMax {
		return badField("remittanceInformationUnstructured", "has %d characters together with the other remittance information; %d are allowed", n, remittanceMax)
	}
	return nil
}
