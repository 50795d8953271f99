package configfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"netbank/core-adapter/yamlfile"
	"netbank/frontend/web"
)

// Limits of the bank's own words, in each language.
const (
	footerLinksMax     = 6
	linkTextMax        = 60  // characters
	waitingSentenceMax = 200 // characters
)

// htmlTag matches markup, which customers would see as it is written.
var htmlTag = regexp.MustCompile(`</?[A-Za-z][^<>]*>`)

// wordsFile collects the mistakes in the file of the bank's own words.
type wordsFile struct {
	path     string
	mistakes []error
}

// ReadWords reads the file of --bank-words. Its error lists the mistakes, each with its line. The empty path gives no words.
func ReadWords(path string) (map[web.Locale]web.Words, error) {
	if path == "" {
		return nil, nil
	}
	entries, mistakes, err := readYAML(path)
	if err := errors.Join(append(mistakes, err)...); err != nil {
		return nil, err
	}
	f := wordsFile{path: path}
	root := yamlfile.Node{Key: "the file", Line: 1, Kind: yamlfile.Mapping, Entries: entries}
	if !f.requireKeys(root, string(web.English), string(web.Chinese)) {
		return nil, errors.Join(f.mistakes...)
	}
	words := map[web.Locale]web.Words{}
	for _, language := range entries {
		words[web.Locale(language.Key)] = f.readLanguage(language)
	}
	if len(f.mistakes) == 0 {
		f.requireTranslation(entries[0], entries[1])
		f.requireTranslation(entries[1], entries[0])
	}
	return words, errors.Join(f.mistakes...)
}

// refuse notes a problem, which continues a sentence that begins with the key.
func (f *wordsFile) refuse(n yamlfile.Node, problem string) {
	f.mistakes = append(f.mistakes, atLine(f.path, n.Line, errors.New(n.Key+" "+problem)))
}

func entry(n yamlfile.Node, key string) (yamlfile.Node, bool) {
	i := slices.IndexFunc(n.Entries, func(e yamlfile.Node) bool { return e.Key == key })
	if i < 0 {
		return yamlfile.Node{}, false
	}
	return n.Entries[i], true
}

// allowKeys reports whether n has keys below it, and only these.
func (f *wordsFile) allowKeys(n yamlfile.Node, keys ...string) bool {
	known := strings.Join(keys, ", ")
	if n.Kind != yamlfile.Mapping {
		f.refuse(n, "has no keys; write these below it, each with a colon and a blank: "+known)
		return false
	}
	for _, e := range n.Entries {
		if !slices.Contains(keys, e.Key) {
			n.Line = e.Line
			f.refuse(n, fmt.Sprintf("has the unknown key %.60q; check its indentation, and write one of: %s", e.Key, known))
			return false
		}
	}
	return true
}

// requireKeys reports whether n has exactly these keys.
func (f *wordsFile) requireKeys(n yamlfile.Node, keys ...string) bool {
	if !f.allowKeys(n, keys...) {
		return false
	}
	for _, key := range keys {
		if _, ok := entry(n, key); !ok {
			f.refuse(n, fmt.Sprintf("lacks %s; write both %s", key, strings.Join(keys, " and ")))
			return false
		}
	}
	return true
}

// requireTranslation keeps customers from consenting without the agreement only because they have chosen the other language.
func (f *wordsFile) requireTranslation(from, to yamlfile.Node) {
	for _, e := range from.Entries {
		if _, ok := entry(to, e.Key); !ok {
			f.refuse(e, fmt.Sprintf("is only under %s; write it under %s too", from.Key, to.Key))
		}
	}
}

func (f *wordsFile) readLanguage(n yamlfile.Node) (words web.Words) {
	if !f.allowKeys(n, "footer", "mandate-agreement", "waiting") {
		return words
	}
	for _, e := range n.Entries {
		switch e.Key {
		case "footer":
			words.Footer = f.readFooter(e)
		case "mandate-agreement":
			words.Agreement = f.readLink(e)
		case "waiting":
			words.Waiting = f.readText(e, waitingSentenceMax)
		}
	}
	return words
}

func (f *wordsFile) readFooter(n yamlfile.Node) (links []web.Link) {
	switch {
	case n.Kind != yamlfile.List:
		f.refuse(n, `is not a list; begin each link with "- text:"`)
	case len(n.Entries) > footerLinksMax:
		f.refuse(n, fmt.Sprintf("has %d links; keep at most %d", len(n.Entries), footerLinksMax))
	default:
		for _, item := range n.Entries {
			item.Key = "the link"
			links = append(links, f.readLink(item))
		}
	}
	return links
}

func (f *wordsFile) readLink(n yamlfile.Node) web.Link {
	if !f.requireKeys(n, "text", "url") {
		return web.Link{}
	}
	text, _ := entry(n, "text")
	address, _ := entry(n, "url")
	link := web.Link{Text: f.readText(text, linkTextMax), Href: strings.TrimSpace(address.Text)}
	if err := web.CheckAddress(link.Href); err != nil {
		f.refuse(address, err.Error())
	} else if strings.ContainsFunc(link.Href, unicode.IsSpace) {
		f.refuse(address, fmt.Sprintf("%.80q contains a blank; remove it, or write %%20", link.Href))
	}
	return link
}

func (f *wordsFile) readText(n yamlfile.Node, lengthMax int) string {
	text := strings.TrimSpace(n.Text)
	length := utf8.RuneCountInString(text)
	isControl := func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Bidi_Control) }
	switch cut := n.CheckText(); {
	case cut != nil:
		f.refuse(n, cut.Error())
	case text == "":
		f.refuse(n, "is empty or not a text; write one, in quotes if it begins with [ or {")
	case length > lengthMax:
		f.refuse(n, fmt.Sprintf("%.40q has %d characters; shorten it to %d", text, length, lengthMax))
	case strings.ContainsFunc(text, isControl):
		f.refuse(n, fmt.Sprintf("%q has a line break or another control character; write one line of plain text", text))
	case htmlTag.MatchString(text):
		f.refuse(n, fmt.Sprintf("contains the markup %.60q; write plain text", htmlTag.FindString(text)))
	}
	return text
}
