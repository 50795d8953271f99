package ops

import (
	"bytes"
	"cmp"
	"embed"
	"html/template"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"netbank/frontend/report"
)

// consoleFiles holds the console's templates, messages and static files. docs/internals/console.md says how to add a page.
//
//go:embed console
var consoleFiles embed.FS

// section is a line of the navigation. It is current on its path and on all paths below it.
type section struct{ Path, Key string }

var sections = []section{
	{"/", "nav.now"},
	{"/cluster", "nav.cluster"},
	{"/scale", "nav.scale"},
	{"/calendar", "nav.calendar"},
	{"/plans", "nav.plans"},
	{"/partners", "nav.partners"},
	{"/doubts", "nav.doubts"},
	{"/reports", "nav.reports"},
	{"/events", "nav.events"},
	{"/support", "nav.support"},
}

// consoleRoutes lists what only browsers ask for. Unlike routes, it is no contract with programs.
func (p *port) consoleRoutes() []route {
	return []route{
		{pattern: "GET /static/{file}", handle: static},
		{pattern: "GET /sign-in", handle: p.signInPage},
		{pattern: "POST /sign-in", handle: p.signIn},
		{pattern: "POST /sign-out", handle: p.signOut},
		{pattern: "GET /actions/{action}", handle: p.acting((*actionRequest).form), token: true, page: true},
		{pattern: "GET /actions/{action}/preview", handle: p.acting((*actionRequest).preview), token: true, page: true},
		{pattern: "POST /actions/{action}/preview", handle: p.acting((*actionRequest).confirm), token: true, page: true},
		{pattern: "GET /actions/{action}/results/{id}", handle: p.acting((*actionRequest).result), token: true, page: true},
		{pattern: "GET /doubts", handle: p.doubtsPage, token: true, page: true},
		{pattern: "GET /live/now", handle: p.nowUpdates, long: true},
		{pattern: "GET /live/cluster", handle: p.clusterUpdates, long: true},
		{pattern: "GET /static/report.css", handle: reportStyle},
		{pattern: "GET /reports", handle: p.reportsPage, token: true, page: true},
		{pattern: "GET /reports/file", handle: p.reportFile, token: true, page: true},
		{pattern: "GET /calendar", handle: p.calendarPage, token: true, page: true},
		{pattern: "GET /plans", handle: p.plansPage, token: true, page: true},
		{pattern: "GET /partners", handle: p.partnersPage, token: true, page: true},
		{pattern: "GET /partners/{partner}", handle: p.partnerPage, token: true, page: true},
		{pattern: "GET /events", handle: p.eventsPage, token: true, page: true},
	}
}

func static(w http.ResponseWriter, r *http.Request) {
	http.ServeFileFS(w, r, consoleFiles, "console/static/"+url.PathEscape(r.PathValue("file")))
}

func styleSheet(w http.ResponseWriter, r *http.Request) {
	http.ServeFileFS(w, r, consoleFiles, "console/static/style.css")
}

// frame is what the layout shows around a page.
type frame struct {
	View      any // the data of the page's own templates
	Language  string
	Bank      string
	Version   string
	Sections  []link
	Languages []link
	Account   account
	Written   time.Time
	Stale     *string // why the page may be out of date
	Every     int     // seconds between reloads; 0: none
	Reload    string  // the address of this page without reloads; empty: it answers a form
	Repeat    string  // the same with reloads
}

type link struct {
	Href, Text, Language string
	Current              bool
}

// render answers with the page console/NAME.html in the visitor's language.
func (p *port) render(w http.ResponseWriter, r *http.Request, status int, name string, view any) {
	l := p.locale(r)
	page, err := p.fragment(l, name, "layout", p.frameOf(w, r, l, view))
	if err != nil {
		p.Logger.Error("ops: a page cannot be rendered", "page", name, "error", err)
		http.Error(w, "the page cannot be rendered; the netbank command has the same information", http.StatusInternalServerError)
		return
	}
	rememberLanguage(w, r)
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Language", l.language)
	w.WriteHeader(status)
	_, _ = w.Write(page)
}

func (p *port) frameOf(w http.ResponseWriter, r *http.Request, l locale, view any) *frame {
	f := &frame{View: view, Language: l.language, Bank: p.BankName, Version: p.Version, Written: time.Now(), Account: p.accountOf(r)}
	if l.language == string(report.Chinese) {
		f.Bank = cmp.Or(p.ChineseBankName, p.BankName)
	}
	// Now and Cluster say it themselves, and take it back when it is over.
	if mark := staleMarkOf(r); mark != nil && r.URL.Path != "/" && r.URL.Path != "/cluster" {
		f.Stale = mark.Load()
	}
	here, path := &url.URL{Path: "/"}, r.URL.Path
	if v, ok := view.(interface{ section() string }); ok {
		path = v.section()
	}
	for _, s := range sections {
		href := f.Account.linkTo(s.Path)
		if href == "" {
			continue
		}
		current := path == s.Path || strings.HasPrefix(path, s.Path+"/")
		if f.Sections = append(f.Sections, link{Href: href, Text: l.text(s.Key), Current: current}); current {
			here.Path = s.Path
		}
	}
	if r.Method != http.MethodPost { // a link cannot repeat a form
		here = r.URL
		f.Every, f.Reload, f.Repeat = reloadEvery(w, r), withParameter(here, "every", ""), withParameter(here, "every", "5")
	}
	for _, other := range languages {
		f.Languages = append(f.Languages, link{Href: withParameter(here, "lang", other.tag), Text: other.name, Language: other.tag, Current: other.tag == l.language})
	}
	return f
}

// withParameter returns an address on this port with one parameter set, or removed if value is empty.
func withParameter(address *url.URL, name, value string) string {
	query := address.Query()
	if query.Del(name); value != "" {
		query.Set(name, value)
	}
	return (&url.URL{Path: address.Path, RawPath: address.RawPath, RawQuery: query.Encode()}).String()
}

// refreshMax is the longest interval between reloads, in seconds.
const refreshMax = 3600

// reloadEvery has the page reload itself if ?every= asks for it. By default it does not, because a screen reader would
// start again each time (WCAG 2.2.1).
func reloadEvery(w http.ResponseWriter, r *http.Request) (seconds int) {
	seconds, err := strconv.Atoi(r.URL.Query().Get("every"))
	if err != nil || seconds < 1 || seconds > refreshMax {
		return 0
	}
	w.Header().Set("Refresh", strconv.Itoa(seconds))
	return seconds
}

// templateCache holds each page in each language, from its first use.
type templateCache struct {
	lock   sync.Mutex
	parsed map[[2]string]*template.Template
}

func (c *templateCache) get(l locale, page string) (*template.Template, error) {
	c.lock.Lock()
	defer c.lock.Unlock()
	key := [2]string{l.language, page}
	if t := c.parsed[key]; t != nil {
		return t, nil
	}
	t, err := template.New(page).Funcs(l.functions()).ParseFS(consoleFiles, "console/parts/*.html", "console/"+page+".html")
	if err != nil {
		return nil, err
	}
	if c.parsed == nil {
		c.parsed = map[[2]string]*template.Template{}
	}
	c.parsed[key] = t
	return t, nil
}

// fragment renders one template of a page.
func (p *port) fragment(l locale, page, name string, data any) ([]byte, error) {
	t, err := p.templates.get(l, page)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = t.ExecuteTemplate(&b, name, data)
	return b.Bytes(), err
}
