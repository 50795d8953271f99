package phrase

import (
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Entry is one text in both languages.
type Entry struct {
	English string `json:"en"`
	Chinese string `json:"zh"`
}

// Entries are texts by their keys.
type Entries map[string]Entry

//go:embed catalog
var files embed.FS

var catalog = sync.OnceValue(func() Entries { return Entries{}.MustAdd(files, "catalog/*.json") })

// Catalog returns the entries of catalog/*.json, which must not be changed.
func Catalog() Entries { return catalog() }

// MustAdd adds the entries of embedded files. An error is one of the build, which every test finds, so it panics.
func (all Entries) MustAdd(files fs.FS, pattern string) Entries {
	names, _ := fs.Glob(files, pattern)
	for _, name := range names {
		var some Entries
		text, _ := fs.ReadFile(files, name)
		if err := json.Unmarshal(text, &some); err != nil {
			panic(fmt.Errorf("phrase: %s: %w", name, err))
		}
		for key, entry := range some {
			if _, taken := all[key]; taken {
				panic(fmt.Errorf("phrase: %s: another file has the key %q too", name, key))
			}
			all[key] = entry
		}
	}
	return all
}

// Lookup returns the entry of a key in the number that the arguments have. Without one, the key stands for the text.
func (all Entries) Lookup(key string, args map[string]*Phrase) (_ Entry, known bool) {
	if one, ok := all[key+".one"]; ok && args["n"].String() == "1" {
		return one, true
	}
	if entry, ok := all[key]; ok {
		return entry, true
	}
	return Entry{key, key}, false
}

// countedNoun matches an argument, and the plural of what it counts.
var countedNoun = regexp.MustCompile(`\{\w+\} (seat|worker|node|coordinator|replica|pod|slot|payment|customer|partner|mandate|passkey|sign-in|` +
	`request|difference|rate|time|minute|hour|day|byte|character|field|command)s\b`)

// singular puts what an argument counts into the singular.
func singular(text, name string) string {
	return countedNoun.ReplaceAllStringFunc(text, func(counted string) string {
		if strings.HasPrefix(counted, "{"+name+"}") {
			return strings.TrimSuffix(counted, "s")
		}
		return counted
	})
}

// Fill puts the arguments into the text of an entry, each as show returns it. A noun that follows an argument of 1 is put into
// the singular.
func Fill(text string, args map[string]*Phrase, show func(*Phrase) string) string {
	var pairs []string
	for name, arg := range args {
		if arg.String() == "1" {
			text = singular(text, name)
		}
		value := show(arg)
		pairs = append(pairs, "{"+name+"}", value, "{"+capital(name)+"}", capital(value))
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func capital(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if !unicode.IsLower(first) {
		return text
	}
	return string(unicode.ToUpper(first)) + text[size:]
}
