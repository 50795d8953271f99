package flow

import (
	"bytes"
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/html"
)

// Page is a loaded page with its forms and links.
type Page struct {
	URL    string // absolute, after redirects
	Status int
	Name   string // the header Netbank-Page, such as "sign-in; why=wrong"
	Body   []byte // owned by the page
	Forms  []Form
	Links  []string // as written in the page
	Again  string   // where the page's Refresh header leads; empty if it has none
	In     time.Duration
	// Provider is the link to the bank's identity provider, as written in the page; empty if there is none.
	Provider string
}

// lookMax limits the time after which a page may reload itself.
const lookMax = 10 * time.Minute

// refresh parses a Refresh header as browsers do.
func (p *Page) refresh(header string) {
	seconds, address, ok := strings.Cut(header, "; url=")
	n, err := strconv.ParseUint(seconds, 10, 16)
	if !ok || err != nil || address == "" {
		return
	}
	p.Again, p.In = address, min(time.Duration(n)*time.Second, lookMax)
}

// why returns the reason in the page's address, or "" if there is none.
func (p *Page) why() string {
	u, err := url.Parse(p.URL)
	if err != nil {
		return ""
	}
	return u.Query().Get("why")
}

// inLine reports whether the page will look by itself at a place in the waiting line. It shows the place, or says that the
// place cannot be looked up now.
func (p *Page) inLine() bool { return strings.HasSuffix(pathOf(p.Again), "/wait") }

// awaitsProvider reports whether the page reloads itself until the identity provider can take the customer.
func (p *Page) awaitsProvider() bool {
	step, _, _ := strings.Cut(p.Name, ";")
	held := step == "provider-busy" || step == "provider-down"
	return held && p.Again != ""
}

// undecided reports whether the page is the result of a payment that can still be cancelled. If it reloads itself, the
// confirmation is in the queue. Otherwise it was lost.
func (p *Page) undecided() bool {
	cancels := func(f Form) bool { return strings.HasSuffix(pathOf(f.Action), "/cancel") }
	return strings.HasSuffix(pathOf(p.URL), "/result") && slices.ContainsFunc(p.Forms, cancels) && !p.accepted()
}

// accepted reports whether the page says that the payment waits in the backlog.
func (p *Page) accepted() bool {
	step, _, _ := strings.Cut(p.Name, ";")
	return step == "accepted"
}

// Form is one form of a page.
type Form struct {
	Action string
	Method string // upper case
	Fields []Field
}

// Field is one input or button of a form.
type Field struct {
	Name, Value, Type, Autocomplete string
	Checked                         bool
}

// field returns the first field with an autocomplete token, as a password manager would find it.
func (f *Form) field(token string) *Field {
	for i := range f.Fields {
		if f.Fields[i].Autocomplete == token {
			return &f.Fields[i]
		}
	}
	return nil
}

func (f *Form) typed(kind string) *Field {
	for i := range f.Fields {
		if f.Fields[i].Type == kind {
			return &f.Fields[i]
		}
	}
	return nil
}

// Asks returns the form that asks for a value with this autocomplete token, such as current-password, or nil.
func (p *Page) Asks(token string) *Form {
	for i := range p.Forms {
		if p.Forms[i].field(token) != nil {
			return &p.Forms[i]
		}
	}
	return nil
}

// Offers returns the form with a choice, such as the account to pay from, or nil.
func (p *Page) Offers() *Form {
	for i := range p.Forms {
		if p.Forms[i].typed("radio") != nil {
			return &p.Forms[i]
		}
	}
	return nil
}

// ParsePage finds the forms and links of an HTML document. Like a browser without scripts, it skips what it does not
// understand, and it never fails.
func ParsePage(p *Page) {
	p.Forms, p.Links = p.Forms[:0], p.Links[:0]
	p.Provider = ""
	inForm := false
	for tokens := html.NewTokenizer(bytes.NewReader(p.Body)); ; {
		switch tokens.Next() {
		case html.ErrorToken:
			return
		case html.EndTagToken:
			inForm = inForm && tokens.Token().Data != "form"
		case html.StartTagToken, html.SelfClosingTagToken:
			switch t := tokens.Token(); {
			case t.Data == "noscript":
				tokens.NextIsNotRawText()
			case t.Data == "a" && attribute(t, "href") != "":
				p.Links = append(p.Links, attribute(t, "href"))
				if attribute(t, "id") == "provider" {
					p.Provider = attribute(t, "href")
				}
			case t.Data == "form":
				p.Forms, inForm = append(p.Forms, Form{Action: attribute(t, "action"), Method: strings.ToUpper(cmp.Or(attribute(t, "method"), "GET"))}), true
			case inForm && (t.Data == "input" || t.Data == "button"):
				form := &p.Forms[len(p.Forms)-1]
				form.Fields = append(form.Fields, fieldOf(t))
			}
		}
	}
}

func fieldOf(t html.Token) Field {
	kind := "text"
	if t.Data == "button" {
		kind = "submit"
	}
	return Field{
		Name: attribute(t, "name"), Value: attribute(t, "value"), Type: strings.ToLower(cmp.Or(attribute(t, "type"), kind)),
		Autocomplete: strings.ToLower(attribute(t, "autocomplete")),
		Checked:      slices.ContainsFunc(t.Attr, func(a html.Attribute) bool { return a.Key == "checked" }),
	}
}

func attribute(t html.Token, name string) string {
	if i := slices.IndexFunc(t.Attr, func(a html.Attribute) bool { return a.Key == name }); i >= 0 {
		return t.Attr[i].Val
	}
	return ""
}
