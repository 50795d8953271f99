package web

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/a-h/templ"
	"golang.org/x/text/width"
)

// Brand is what makes the pages a bank's own, besides its name. Each part may be left out.
type Brand struct {
	ChineseName string
	Hotline     Hotline
	Colour      Colour
	Logo        Logo
	Legal       Legal
	Signature   Signature
	Words       map[Locale]Words
}

// Words is what a bank adds to the pages of one language, as plain text. Each part may be empty.
type Words struct {
	Footer    []Link
	Agreement Link   // on the pages on which a mandate is given and shown
	Waiting   string // on the waiting pages
}

// Name returns the bank's name in a language. name is for all languages that have none of their own.
func (b *Brand) Name(locale Locale, name string) string {
	if locale == Chinese {
		return cmp.Or(b.ChineseName, name)
	}
	return name
}

// Hotline is the telephone number that customers call.
type Hotline struct{ shown, dialled string }

// HotlineMax is the length of a hotline's number, in characters.
const HotlineMax = 32

var (
	hotlineForm = regexp.MustCompile(`^\(?\+?[0-9][0-9 ().-]*[0-9]$`)
	// notDialled includes the 0 of +44 (0)20, which is for calls from within the country.
	notDialled = regexp.MustCompile(`\(0\)|[^+0-9]`)
)

// ParseHotline reads a number as the bank prints it. The empty text is none.
func ParseHotline(text string) (Hotline, error) {
	if text == "" {
		return Hotline{}, nil
	}
	shown := strings.Join(strings.Fields(strings.NewReplacer("–", "-", "‑", "-").Replace(width.Narrow.String(text))), " ")
	if len(shown) < 3 || len(shown) > HotlineMax || !hotlineForm.MatchString(shown) {
		return Hotline{}, fmt.Errorf("%.60q is not a telephone number; write one number of 3 to %d characters, such as 95588, 400-820-5555 or +44 20 7946 0000", text, HotlineMax)
	}
	return Hotline{shown, notDialled.ReplaceAllString(shown, "")}, nil
}

// insert puts the number wherever a language's sentences ask customers to call. They all do so in the same words.
func (h Hotline) insert(sentences map[string]string) {
	call := regexp.MustCompile(`(?i)` + regexp.QuoteMeta(sentences["call-us"]))
	number := strings.ReplaceAll(sentences["call-us-at"], "{{.Hotline}}", h.shown)
	for key, text := range sentences {
		sentences[key] = call.ReplaceAllString(text, "${0}"+number)
	}
}

// link returns a sentence in which the number is a link.
func (h Hotline) link(text string) markup {
	link := `<a class="hotline" href="tel:` + h.dialled + `">` + h.shown + `</a>` // ParseHotline allows no markup
	return markup(strings.ReplaceAll(templ.EscapeString(text), "{{.Hotline}}", link))
}
