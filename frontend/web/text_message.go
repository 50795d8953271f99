package web

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Signature says where the bank's name stands in Chinese text messages, in the brackets that providers ask for.
type Signature string

// The places of the signature. The empty one is SignatureEnd.
const (
	SignatureEnd   Signature = "end"
	SignatureFront Signature = "front"
	SignatureNone  Signature = "none" // the provider adds it
)

const (
	messagePrefix = "text-" // of the keys of text messages
	signature     = "【{{.Bank}}】"
)

func (s Signature) place(sentences map[string]string) {
	for key, text := range sentences {
		switch body, signed := strings.CutSuffix(text, signature); {
		case signed && s == SignatureFront:
			sentences[key] = signature + body
		case signed && s == SignatureNone:
			sentences[key] = body
		}
	}
}

// Template is a text message as a provider registers it.
type Template struct {
	Name   string   `json:"template"` // such as payment.zh-CN
	Text   string   `json:"text"`     // with ${name} for each parameter
	Params []string `json:"params"`   // in the order of the text
}

// Template returns the template of the text message with this key, such as text-payment. Its parameters are the sentence's
// arguments in small letters. The bank's name is part of the text.
func (s *Site) Template(locale Locale, key, bank string) Template {
	t := Template{Name: fmt.Sprintf("%s.%s", strings.TrimPrefix(key, messagePrefix), locale), Params: []string{}}
	for i, part := range s.editions[locale].sentences[key] {
		switch name := strings.ToLower(part); {
		case i%2 == 0:
			t.Text += part
		case name == "bank":
			t.Text += bank
		default:
			t.Text += "${" + name + "}"
			t.Params = append(t.Params, name)
		}
	}
	return t
}

// Templates returns the templates of all text messages in a language, ordered by key.
func (s *Site) Templates(locale Locale, bank string) (all []Template) {
	for _, key := range slices.Sorted(maps.Keys(s.editions[locale].sentences)) {
		if strings.HasPrefix(key, messagePrefix) {
			all = append(all, s.Template(locale, key, bank))
		}
	}
	return all
}
