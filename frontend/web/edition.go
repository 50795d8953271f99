package web

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"strings"

	"github.com/a-h/templ"
)

// edition is the site in one language: its sentences, and the parts of its pages that are the same for every request.
type edition struct {
	sentences map[string]sentence
	written   map[string]markup // the sentences without arguments, escaped
	links     markup            // links to the icon and the style sheet
	script    string            // address of the script
	icon      string            // address of the icon
	logo      string            // address of the bank's logo; empty if it has none
	legal     Legal
	words     Words
}

// newEdition reads the sentences of a language. assets maps the names of static files to their addresses.
func newEdition(locale Locale, assets map[string]string, brand *Brand) (*edition, error) {
	name := "locales/" + string(locale) + ".json"
	file, err := files.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("web: %w", err)
	}
	var all map[string]string
	if err := json.Unmarshal(file, &all); err != nil {
		return nil, fmt.Errorf("web: %s: %w", name, err)
	}
	for _, asset := range []string{"icon.svg", "style.css", "passkey.js"} {
		if assets[asset] == "" {
			return nil, fmt.Errorf("web: no asset %q", asset)
		}
	}
	e := &edition{sentences: make(map[string]sentence, len(all)), written: make(map[string]markup, len(all)), script: assets["passkey.js"]}
	e.icon, e.logo, e.legal = assets["icon.svg"], assets[brand.Logo.name], brand.Legal
	e.words = brand.Words[locale]
	brand.Signature.place(all)
	if brand.Hotline.shown != "" {
		brand.Hotline.insert(all)
	}
	for key, text := range all {
		s, err := readSentence(text)
		if err != nil {
			return nil, fmt.Errorf("web: %s: %q: %w", name, key, err)
		}
		e.sentences[key] = s
		if len(s) == 1 {
			e.written[key] = markup(templ.EscapeString(text))
		}
	}
	if brand.Hotline.shown != "" {
		e.written["help"] = brand.Hotline.link(all["help-hotline"])
	}
	var head strings.Builder
	if err := links(assets["icon.svg"], assets["style.css"]).Render(context.Background(), &head); err != nil {
		return nil, fmt.Errorf("web: %w", err)
	}
	e.links = markup(head.String())
	return e, nil
}

// variant is Site.variant for one language.
func (e *edition) variant(prefix string) *edition {
	v := *e
	v.sentences, v.written = maps.Clone(e.sentences), maps.Clone(e.written)
	for key, s := range e.sentences {
		if replaced, ok := strings.CutPrefix(key, prefix); ok {
			v.sentences[replaced], v.written[replaced] = s, e.written[key]
		}
	}
	return &v
}

// fixed returns a sentence without arguments for the text of a page. A test checks that the keys in the templates
// exist.
func (e *edition) fixed(key string) markup { return e.written[key] }

// say returns a sentence. args are names and values alternately.
func (e *edition) say(key string, args ...string) (string, error) {
	s, ok := e.sentences[key]
	if !ok {
		return "", fmt.Errorf("web: there is no sentence %q", key)
	}
	return s.with(args), nil
}

// text is a text of a view. Templates could use { v.Title } instead of @text(v.Title), but templ prints that with fmt,
// which takes two allocations.
type text string

// Render writes the text, escaped, and keeps its names from being translated.
func (t text) Render(_ context.Context, w io.Writer) error {
	_, err := io.WriteString(w, protectNames(templ.EscapeString(t)))
	return err
}

// markup is HTML that was made from our own files when the program started. Nothing from a request may become markup.
type markup string

// Render writes the markup unchanged.
func (m markup) Render(_ context.Context, w io.Writer) error {
	_, err := io.WriteString(w, string(m))
	return err
}
