package web

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"
	"sync"

	"github.com/a-h/templ"
	"golang.org/x/text/language"
)

//go:embed static locales
var files embed.FS

// Locale is the tag of a language in which the pages exist.
type Locale string

// The locales. Each has a file of sentences, and a test checks that the files have the same keys.
const (
	English Locale = "en"
	Chinese Locale = "zh-CN"
)

// locales lists them, each with its name in its own language.
var locales = []LanguageLink{{Tag: Chinese, Name: "中文"}, {Tag: English, Name: "English"}}

// Site renders pages. It is safe for concurrent use.
type Site struct {
	editions map[Locale]*edition
	assets   map[string]Asset // by address
	address  map[string]string
	matcher  language.Matcher

	mandates, refunds *Site // the same site in other words
}

// Asset is a static file. Its address contains a hash of its content, so browsers may keep it for ever.
type Asset struct {
	Body        []byte
	Packed      []byte // Body, compressed by gzip
	ContentType string
}

// versionSize is how many bytes of the hash of its content the address of a static file contains.
const versionSize = 6

// New reads the embedded files, and gives them the bank's logo, colour and hotline.
func New(brand Brand) (*Site, error) {
	s := &Site{
		editions: make(map[Locale]*edition),
		assets:   make(map[string]Asset),
		address:  make(map[string]string),
		matcher:  language.NewMatcher([]language.Tag{language.English, language.SimplifiedChinese}),
	}
	if err := s.loadAssets(&brand); err != nil {
		return nil, err
	}
	for _, l := range locales {
		e, err := newEdition(l.Tag, s.address, &brand)
		if err != nil {
			return nil, err
		}
		s.editions[l.Tag] = e
	}
	mandates, refunds := s.variant("mandate/"), s.variant("refund/")
	for _, site := range []*Site{s, mandates, refunds} {
		site.mandates, site.refunds = mandates, refunds
	}
	return s, nil
}

// variant returns a copy in which each sentence whose key has the prefix replaces the one without it.
func (s *Site) variant(prefix string) *Site {
	v := *s
	v.editions = make(map[Locale]*edition, len(s.editions))
	for locale, e := range s.editions {
		v.editions[locale] = e.variant(prefix)
	}
	return &v
}

// ForMandates returns the same site in the words for the consent to a mandate. Its pages speak of linking an account,
// and not of paying.
func (s *Site) ForMandates() *Site { return s.mandates }

// ForRefunds returns the same site in the words for a refund, which brings the customer money.
func (s *Site) ForRefunds() *Site { return s.refunds }

var contentTypes = map[string]string{
	".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml", ".png": "image/png", ".jpeg": "image/jpeg",
}

// styleComment matches what browsers need not be sent.
var styleComment = regexp.MustCompile(`(?s)/\*.*?\*/`)

// stylePadding finds the white space and the last semicolons that only people need. Its groups are what stays.
var stylePadding = regexp.MustCompile(`;?\s*(\})\s*|\s*([{;,>])\s*`)

// compactStyle returns the style sheet without comments and padding. It is kept, because it takes most of the time of making a Site.
var compactStyle = sync.OnceValues(func() ([]byte, error) {
	style, err := files.ReadFile("static/style.css")
	if err != nil {
		return nil, fmt.Errorf("web: %w", err)
	}
	style = styleComment.ReplaceAll(style, nil)
	return stylePadding.ReplaceAll(style, []byte("$1$2")), nil
})

func (s *Site) loadAssets(brand *Brand) error {
	entries, err := files.ReadDir("static")
	if err != nil {
		return fmt.Errorf("web: %w", err)
	}
	bodies := map[string][]byte{}
	for _, e := range entries {
		if bodies[e.Name()], err = files.ReadFile("static/" + e.Name()); err != nil {
			return fmt.Errorf("web: %w", err)
		}
	}
	style, err := compactStyle()
	if err != nil {
		return err
	}
	bodies["style.css"], bodies["icon.svg"] = brand.Colour.paint(style, bodies["icon.svg"])
	if brand.Logo.name != "" {
		bodies[brand.Logo.name] = brand.Logo.body
	}
	for name, body := range bodies {
		sum := sha256.Sum256(body)
		ext := path.Ext(name)
		address := "/static/" + strings.TrimSuffix(name, ext) + "." + hex.EncodeToString(sum[:versionSize]) + ext
		packed, err := pack(body)
		if err != nil {
			return fmt.Errorf("web: %s: %w", name, err)
		}
		s.assets[address] = Asset{Body: body, Packed: packed, ContentType: contentTypes[ext]}
		s.address[name] = address
	}
	return nil
}

func pack(body []byte) ([]byte, error) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(body); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return packed.Bytes(), nil
}

// Text returns a sentence in a language. args are names and values alternately. If the key does not exist, Text returns
// the key: tests find such a mistake, and customers still get a page.
func (s *Site) Text(locale Locale, key string, args ...string) string {
	text, err := s.editions[locale].say(key, args...)
	if err != nil {
		return key
	}
	return text
}

// View is the content of a page: a pointer to a SignIn, OneTouch, Confirm, Code, NewPasskey, Factors, Message, Payments,
// Mandates, Security, Session, Reset, NewPassword or Freeze.
type View interface {
	frame() *Frame
	content(e *edition) templ.Component
}

func (f *Frame) frame() *Frame { return f }

// Render writes a page in the language of its frame.
func (s *Site) Render(w io.Writer, view View) error {
	f := view.frame()
	e, ok := s.editions[f.Lang]
	if !ok {
		return fmt.Errorf("web: no pages in %q", f.Lang)
	}
	if err := layout(e, f, view.content(e)).Render(context.Background(), w); err != nil {
		return fmt.Errorf("web: %w", err)
	}
	return nil
}

// Asset returns the static file at an address, and false if there is none.
func (s *Site) Asset(address []byte) (Asset, bool) {
	a, ok := s.assets[string(address)]
	return a, ok
}

// Present returns the present version of a static file at the address of another version, and false if there is no such
// file.
func (s *Site) Present(address []byte) (Asset, bool) {
	name, rest, _ := strings.Cut(string(address), ".")
	version, ext, _ := strings.Cut(rest, ".")
	if len(version) != hex.EncodedLen(versionSize) {
		return Asset{}, false
	}
	return s.Asset([]byte(s.address[strings.TrimPrefix(name, "/static/")+"."+ext]))
}

// Known reports whether the pages exist in the language with that tag.
func (s *Site) Known(tag []byte) bool {
	for _, l := range locales {
		if string(tag) == string(l.Tag) {
			return true
		}
	}
	return false
}

// Match chooses the language: the one with the chosen tag if it exists, and otherwise the best one for the
// Accept-Language header. It ignores a header of more than 256 bytes.
func (s *Site) Match(chosen, acceptLanguage []byte) Locale {
	for _, l := range locales {
		if string(chosen) == string(l.Tag) {
			return l.Tag
		}
	}
	if len(acceptLanguage) == 0 || len(acceptLanguage) > 256 {
		return English
	}
	// Nearly every browser asks for one of these first. Reading the whole header takes 3 µs and 15 allocations.
	switch {
	case bytes.HasPrefix(acceptLanguage, []byte("zh")):
		return Chinese
	case bytes.HasPrefix(acceptLanguage, []byte("en")):
		return English
	}
	tags, _, err := language.ParseAcceptLanguage(string(acceptLanguage))
	if err != nil || len(tags) == 0 {
		return English
	}
	if _, index, confidence := s.matcher.Match(tags...); index == 1 && confidence > language.No {
		return Chinese
	}
	return English
}

// Languages returns links to the same address in all languages. The address must not have a parameter lang yet.
func Languages(current Locale, address string) []LanguageLink {
	links := make([]LanguageLink, len(locales))
	separator := "?"
	if strings.Contains(address, "?") {
		separator = "&"
	}
	for i, l := range locales {
		l.Current = l.Tag == current
		if !l.Current {
			l.Href = address + separator + "lang=" + string(l.Tag)
		}
		links[i] = l
	}
	return links
}
