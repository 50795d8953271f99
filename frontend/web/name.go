package web

import (
	"slices"
	"strings"
)

// A name inside a text of a view stands between Unicode's isolates (UAX #9), which are what <bdi> is in plain text. So views
// hold no markup, and the marks are invisible where a text becomes an attribute.
const (
	nameBegins = "\u2068"
	nameEnds   = "\u2069"
)

var withoutNameMarks = strings.NewReplacer(nameBegins, "", nameEnds, "")

// nameArguments are the arguments of sentences that are names or references.
var nameArguments = []string{"Bank", "Name", "Number", "Partner", "Payee"}

// Name marks a name or a reference in a text of a view. A browser that translates the page leaves it as it is.
func Name(name string) string { return nameBegins + withoutNameMarks.Replace(name) + nameEnds }

// PageText is Text for a view: it marks the names among the arguments with Name.
func (s *Site) PageText(locale Locale, key string, args ...string) string {
	return s.Text(locale, key, markNames(args)...)
}

// named returns a sentence with names for the text of a page.
func (e *edition) named(key string, args ...string) text {
	return text(e.sentences[key].with(markNames(args)))
}

func markNames(args []string) []string {
	for i := 0; i+1 < len(args); i += 2 {
		if slices.Contains(nameArguments, args[i]) {
			args = slices.Clone(args)
			args[i+1] = Name(args[i+1])
		}
	}
	return args
}

// protectNames turns the marked names of an escaped text into elements. It closes each element, whatever the text holds.
func protectNames(escaped string) string {
	before, rest, found := strings.Cut(escaped, nameBegins)
	if !found {
		return escaped
	}
	name, after, _ := strings.Cut(rest, nameEnds)
	return before + `<bdi translate="no">` + name + "</bdi>" + protectNames(after)
}
