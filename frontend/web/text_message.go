package web

import (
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
	parts := s.editions[locale].sentences[key]
	text, params := make([]byte, 0, 512), make([]string, 0, len(parts)/2)
	for i, part := range parts {
		switch {
		case i%2 == 0:
			text = append(text, part...)
		case part == "Bank":
			text = append(text, bank...)
		default:
			name := strings.ToLower(part)
			text, params = append(text, "${"+name+"}"...), append(params, name)
		}
	}
	return Template{Name: strings.TrimPrefix(key, messagePrefix) + "." + string(locale), Text: string(text), Params: params}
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
