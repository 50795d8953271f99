package phrase

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"netbank/internal/timetext"
)

// Phrase is a text that can be translated. It is never changed once it is made; nil is no text.
type Phrase struct {
	// Key is empty for a value, such as a number or an operator's reason, which is the same in all languages. The JSON of a
	// value is a string.
	Key   string             `json:"key"`
	Args  map[string]*Phrase `json:"args,omitempty"`
	Parts []*Phrase          `json:"parts,omitempty"` // of a list, whose key names the separator
	Text  string             `json:"text"`            // in English
}

// Keys with a meaning of their own.
const (
	KeyUntranslated = "untranslated" // there is only Text
	KeyTime         = "time"         // the argument "at" is a moment, as in RFC 3339
	KeyWarning      = "warning"      // an operator must not miss the argument "text"
)

// New returns the phrase with a key of the catalog. args are names and values alternately. A value may be a phrase, an
// error, a time.Time, or anything that fmt prints.
func New(key string, args ...any) *Phrase {
	p := &Phrase{Key: key, Args: Arguments(args...)}
	entry, _ := Catalog().Lookup(key, p.Args)
	p.Text = Fill(entry.English, p.Args, (*Phrase).String)
	return p
}

// Arguments converts names and values, as New takes them.
func Arguments(args ...any) (all map[string]*Phrase) {
	for i := 0; i+1 < len(args); i += 2 {
		if all == nil {
			all = map[string]*Phrase{}
		}
		switch name := fmt.Sprint(args[i]); value := args[i+1].(type) {
		case *Phrase:
			all[name] = value
		case error:
			all[name] = Of(value)
		case time.Time:
			all[name] = Time(value, timetext.Layout)
		default: // the only values that are translated are netbank's own names for operators, such as "token"
			all[name] = &Phrase{Text: fmt.Sprint(value)}
			if name == "operator" {
				all[name] = Word("word.operator", all[name].Text)
			}
		}
	}
	return all
}

// Word returns the phrase PREFIX.VALUE for a value of an enumeration, or else the value itself.
func Word(prefix, value string) *Phrase {
	if _, known := Catalog()[prefix+"."+value]; known {
		return New(prefix + "." + value)
	}
	return &Phrase{Text: value}
}

// Time returns a moment, which the English text has in UTC with a layout. Pages show it in the bank's time zone.
func Time(at time.Time, layout string) *Phrase {
	return &Phrase{Key: KeyTime, Args: Arguments("at", at.UTC().Format(time.RFC3339)), Text: at.UTC().Format(layout)}
}

// Untranslated returns text that has no key, such as what the operating system has said; nil if it is empty.
func Untranslated(text string) *Phrase {
	if text == "" {
		return nil
	}
	return &Phrase{Key: KeyUntranslated, Text: text}
}

// Join lists the parts that are not nil, with the separator that a key names: "join.items", "join.causes",
// "join.clauses" or "join.sentences".
func Join(key string, parts ...*Phrase) *Phrase {
	p := &Phrase{Key: key}
	for _, part := range parts {
		if part != nil {
			p.Parts = append(p.Parts, part)
		}
	}
	switch len(p.Parts) {
	case 0:
		return nil
	case 1:
		return p.Parts[0]
	}
	p.Text = strings.Join(Texts(p.Parts), Catalog()[key].English)
	return p
}

// Sentence gives a clause a capital letter and a full stop.
func Sentence(clause *Phrase) *Phrase { return New("sentence", "text", clause) }

// Warning marks a sentence that an operator must not miss.
func Warning(sentence *Phrase) *Phrase { return New(KeyWarning, "text", sentence) }

// String returns the English text.
func (p *Phrase) String() string {
	if p == nil {
		return ""
	}
	return p.Text
}

// Is reports whether the phrase has a key.
func (p *Phrase) Is(key string) bool { return p != nil && p.Key == key }

// Or returns the phrase that has come beside a text, or else the text. A report that is too large comes without its phrases.
func (p *Phrase) Or(text string) *Phrase {
	if p != nil {
		return p
	}
	return Untranslated(text)
}

// Or is Phrase.Or for lists.
func Or(phrases []*Phrase, texts []string) []*Phrase {
	if len(phrases) != len(texts) {
		phrases = make([]*Phrase, len(texts))
	}
	all := make([]*Phrase, len(texts))
	for i, text := range texts {
		all[i] = phrases[i].Or(text)
	}
	return all
}

// Texts returns the English texts; nil if there are none.
func Texts(phrases []*Phrase) (texts []string) {
	for _, p := range phrases {
		texts = append(texts, p.String())
	}
	return texts
}

// Explainer is an error that has a phrase.
type Explainer interface{ Explain() *Phrase }

// Of returns the phrase of an error, or else its text; nil for nil. The phrase of a wrapped error is not taken if the
// wrapping has added more than the name of a package. Errors that are joined by errors.Join or by "%w: %w" keep theirs.
func Of(err error) *Phrase {
	if err == nil {
		return nil
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var texts []string
		var parts []*Phrase
		for _, part := range joined.Unwrap() {
			texts, parts = append(texts, part.Error()), append(parts, Of(part))
		}
		switch err.Error() {
		case strings.Join(texts, ": "):
			return Join("join.causes", parts...)
		case strings.Join(texts, "\n"):
			return Join("join.clauses", parts...)
		}
	}
	var e Explainer
	if errors.As(err, &e) {
		p := e.Explain()
		if before, ok := strings.CutSuffix(err.Error(), p.String()); ok && p != nil && !strings.Contains(strings.ReplaceAll(before, ": ", ""), " ") {
			return p
		}
	}
	return Untranslated(err.Error())
}

// Quote is Of for an error that is not nil, but the English text is all of the error's, with the names of packages.
func Quote(err error) *Phrase {
	p := *Of(err)
	p.Text = err.Error()
	return &p
}

// Error returns an error whose text is that of a new phrase. It wraps the arguments that are errors.
func Error(key string, args ...any) error {
	e := &explained{phrase: New(key, args...)}
	for _, arg := range args {
		if cause, ok := arg.(error); ok {
			e.causes = append(e.causes, cause)
		}
	}
	return e
}

type explained struct {
	phrase *Phrase
	causes []error
}

func (e *explained) Error() string    { return e.phrase.Text }
func (e *explained) Explain() *Phrase { return e.phrase }
func (e *explained) Unwrap() []error  { return e.causes }

type fields Phrase // without methods

// MarshalJSON writes a value as a string, and all else as an object.
func (p *Phrase) MarshalJSON() ([]byte, error) {
	if p.Key == "" {
		return json.Marshal(p.Text)
	}
	return json.Marshal((*fields)(p))
}

// UnmarshalJSON is the reverse of MarshalJSON.
func (p *Phrase) UnmarshalJSON(text []byte) error {
	if len(text) > 0 && text[0] == '"' {
		return json.Unmarshal(text, &p.Text)
	}
	return json.Unmarshal(text, (*fields)(p))
}
