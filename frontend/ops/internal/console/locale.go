package console

import (
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"time"

	"golang.org/x/text/language"

	"netbank/cluster/phrase"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
	"netbank/internal/timetext"
)

// The console's languages, as BCP 47 tags.
const (
	english = "en"
	chinese = "zh-CN"
)

var languages = []struct{ tag, name string }{{chinese, "中文"}, {english, "English"}}

const languageCookie = "netbank-console-language"

// languageCookieName has a prefix if the browser uses HTTPS. Behind `netbank console`, which sends no User-Agent, it does not.
func languageCookieName(r *http.Request) string {
	if r.TLS != nil && r.UserAgent() != "" {
		return "__Host-" + languageCookie
	}
	return languageCookie
}

// acceptLanguageBytesMax is the longest Accept-Language header that is read.
const acceptLanguageBytesMax = 256

var languageMatcher = language.NewMatcher([]language.Tag{language.English, language.SimplifiedChinese, language.TraditionalChinese})

// locale is a visitor's language and the bank's time zone.
type locale struct {
	language string
	zone     *time.Location
}

// locale chooses the language by ?lang=, then by the cookie that remembers it, then by Accept-Language.
func (p *Console) locale(r *http.Request) locale {
	l := locale{language: english, zone: cmp.Or(p.Location, time.UTC)}
	chosen := r.URL.Query().Get("lang")
	for _, name := range []string{languageCookieName(r), languageCookie} {
		if c, err := r.Cookie(name); err == nil && !isLanguage(chosen) {
			chosen = c.Value
		}
	}
	if accepted := r.Header.Get("Accept-Language"); isLanguage(chosen) {
		l.language = chosen
	} else if len(accepted) <= acceptLanguageBytesMax {
		if _, index := language.MatchStrings(languageMatcher, accepted); index > 0 {
			l.language = chinese
		}
	}
	return l
}

func isLanguage(tag string) bool { return tag == english || tag == chinese }

func rememberLanguage(w http.ResponseWriter, r *http.Request) {
	if chosen := r.URL.Query().Get("lang"); isLanguage(chosen) {
		const year = 365 * 24 * 3600
		http.SetCookie(w, &http.Cookie{Name: languageCookieName(r), Value: chosen, Path: "/", MaxAge: year, HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteLaxMode})
	}
}

// messages holds the console's own texts, and those of the API.
var messages = sync.OnceValue(func() phrase.Entries { return maps.Clone(phrase.Catalog()).MustAdd(files, "messages/*.json") })

// has reports whether there is a message with this key.
func (locale) has(key string) bool {
	_, ok := messages()[key]
	return ok
}

// text returns a message as plain text, or the key if there is none. args are names and values alternately. If the
// argument n is 1 and there is a message KEY.one, that is taken.
func (l locale) text(key string, args ...any) string {
	return l.fill(key, args, func(s string) string { return s }, func(v any) string { return fmt.Sprint(v) })
}

// html is text for a page: commands become code elements, and arguments stay text unless they are template.HTML.
func (l locale) html(key string, args ...any) template.HTML {
	return template.HTML(l.fill(key, args, func(s string) string { return string(sentenceHTML(s)) }, func(v any) string {
		if safe, ok := v.(template.HTML); ok {
			return string(safe)
		}
		return template.HTMLEscaper(v)
	}))
}

func (l locale) fill(key string, args []any, format func(string) string, value func(any) string) string {
	shown := map[string]*phrase.Phrase{}
	for i := 0; i+1 < len(args); i += 2 {
		shown[fmt.Sprint(args[i])] = &phrase.Phrase{Text: value(args[i+1])}
	}
	text, _ := l.lookup(key, shown)
	return phrase.Fill(format(text), shown, (*phrase.Phrase).String)
}

func (l locale) lookup(key string, args map[string]*phrase.Phrase) (text string, known bool) {
	entry, known := messages().Lookup(key, args)
	if l.language == chinese {
		return entry.Chinese, known
	}
	return entry.English, known
}

// phrase shows a text of the API as HTML. What has no known key stays English, and is marked as that.
func (l locale) phrase(p *phrase.Phrase) template.HTML {
	return template.HTML(l.translate(p, true))
}

// withoutNames leaves operators' names and reasons out of a phrase, for the pages that need no sign-in.
func withoutNames(p *phrase.Phrase) *phrase.Phrase {
	if p == nil {
		return nil
	}
	out := &phrase.Phrase{Key: p.Key, Text: p.Text, Args: map[string]*phrase.Phrase{}}
	for name, arg := range p.Args {
		if out.Args[name] = withoutNames(arg); name == "operator" || name == "reason" {
			out.Args[name] = phrase.New("withheld." + name)
		}
	}
	for _, part := range p.Parts {
		out.Parts = append(out.Parts, withoutNames(part))
	}
	return out
}

// plain is phrase as plain text.
func (l locale) plain(p *phrase.Phrase) string { return l.translate(p, false) }

func (l locale) translate(p *phrase.Phrase, asHTML bool) string {
	format, escape := func(text string) string { return text }, func(text string) string { return text }
	if asHTML {
		format, escape = func(text string) string { return string(sentenceHTML(text)) }, template.HTMLEscapeString
	}
	if p == nil || p.Key == "" {
		return escape(p.String())
	}
	if at, err := time.Parse(time.RFC3339, p.Args["at"].String()); err == nil && p.Key == phrase.KeyTime {
		return l.time(at)
	}
	text, known := l.lookup(p.Key, p.Args)
	switch {
	case !known && asHTML && l.language != english:
		return `<span lang="en">` + format(p.Text) + `</span>`
	case !known:
		return format(p.Text)
	case p.Parts == nil:
		return phrase.Fill(format(text), p.Args, func(arg *phrase.Phrase) string { return l.translate(arg, asHTML) })
	}
	parts := make([]string, len(p.Parts))
	for i, part := range p.Parts {
		parts[i] = l.translate(part, asHTML)
	}
	return strings.Join(parts, format(text))
}

// word names a value of the API, such as a state or a verb, by the message PREFIX.VALUE, or else as it is.
func (l locale) word(prefix, value string) string {
	if key := prefix + "." + value; l.has(key) {
		return l.text(key)
	}
	return value
}

// sentenceHTML returns a sentence as HTML. Commands, which are between backticks as on a terminal, become code elements.
func sentenceHTML(text string) template.HTML {
	var b strings.Builder
	for i, part := range strings.Split(text, "`") {
		if part = template.HTMLEscapeString(part); i%2 == 1 {
			part = "<code>" + part + "</code>"
		}
		b.WriteString(part)
	}
	return template.HTML(b.String())
}

// time formats a moment in the bank's time zone.
func (l locale) time(at time.Time) string { return timetext.Format(at.In(l.zone)) }

func (l locale) zoneName(at time.Time) string {
	return "UTC" + strings.TrimSuffix(at.In(l.zone).Format("Z07:00"), "Z")
}

// functions are what templates may call. Templates follow pointers in arguments by themselves.
func (l locale) functions() template.FuncMap {
	return template.FuncMap{
		"t": l.html, "text": l.text, "word": l.word, "phrase": l.phrase, "time": l.time,
		"language": func() string { return l.language },
		"date":     func(at time.Time) string { return at.In(l.zone).Format(time.DateOnly) },
		"clock":    func(at time.Time) string { return at.In(l.zone).Format(time.TimeOnly) },
		"usage":    api.UsageOf, "pace": api.PaceOf, "accuracy": api.AccuracyOf, "limitAdvice": api.LimitAdviceOf,
		"withoutNames": withoutNames, "sentence": sentenceHTML,
		"zone":    l.zoneName,
		"percent": percentText,
		"number":  numberText,
	}
}

// percentText formats a ratio. It rounds down, so that only a perfect ratio is 100%.
func percentText(ratio float64) string {
	return strings.TrimSuffix(fmt.Sprintf("%.1f", float64(int64(ratio*1000+1e-9))/10), ".0") + "%"
}

// numberText groups the digits of an integer of any type, or of one that v points to.
func numberText(v reflect.Value) (string, error) {
	switch v = reflect.Indirect(v); {
	case v.CanInt():
		return money.Grouped(v.Int()), nil
	case v.CanUint():
		return money.Grouped(int64(v.Uint())), nil
	}
	return "", fmt.Errorf("ops: %v is not an integer", v)
}
