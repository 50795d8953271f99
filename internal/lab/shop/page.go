package shop

import (
	"embed"
	"html/template"
	"net/http"

	"netbank/frontend/money"
)

//go:embed pages.html style.css
var files embed.FS

var templates = template.Must(template.ParseFS(files, "pages.html"))

// tone says whether something went well. It is a class of the style sheet, and the name of an icon.
type tone string

const (
	good tone = "good"
	bad  tone = "bad"
	wait tone = "wait"
	info tone = "info"
)

// frame is what every page has.
type frame struct {
	Lang  language
	Title string
	Path  string // where the page is shown in another language
	Token string
	Links Links
}

// T returns a text in the page's language.
func (f frame) T(name string, args ...string) string { return f.Lang.say(name, args...) }

// AtBank returns the URL of one of the bank's pages in the page's language.
func (f frame) AtBank(path string) string { return f.Lang.at(f.Links.Bank + path) }

func (s *Shop) frame(q *request, title, path string) frame {
	return frame{Lang: q.lang, Title: title, Path: path, Token: s.newToken(q.visitor), Links: s.links}
}

func render[Page frontPage | orderPage | noticePage](s *Shop, q *request, status int, name string, page Page) {
	q.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	q.w.WriteHeader(status)
	if err := templates.ExecuteTemplate(q.w, name, page); err != nil {
		s.logger.Debug("shop: a page was not sent", "page", name, "error", err)
	}
}

// noticePage says why a request was not carried out.
type noticePage struct {
	frame
	Tone tone
	Text string
}

func (s *Shop) showNotice(q *request, status int, name string) {
	page := noticePage{s.frame(q, q.lang.say(name), "/"), bad, q.lang.say(name + "-text")}
	if status == http.StatusNotFound {
		page.Tone = info
	}
	render(s, q, status, "notice", page)
}

func (l language) show(minor int64) string {
	if l == chinese {
		return money.ShowChinese(minor, currency)
	}
	return money.Show(minor, currency)
}

// showDecimal is show for an amount of the partner API.
func (l language) showDecimal(amount string) string {
	minor, _ := money.Parse(amount, currency) // it refuses only zero
	return l.show(minor)
}
