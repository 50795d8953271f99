//go:build !race

package orders

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
)

// browser is a visit to the customer pages. Unlike flow.Customer, it uses only the credential that it is told to, and only once.
type browser struct {
	s      *sequence
	client *flow.Customer
	page   *flow.Page
	rights []right // that it has shown
}

// DialContext gives each customer an address, as a balancer would, so that one sequence's wrong passwords do not stop another.
func (s *sequence) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := s.T.DialContext(ctx, network, addr)
	if err == nil && "http://"+addr != s.Demo.Provider.URL {
		_, err = fmt.Fprintf(conn, "PROXY TCP4 192.0.2.%d 127.0.0.1 1024 80\r\n", s.id)
	}
	return conn, err
}

func (s *sequence) openSite() {
	d, options := *s.Demo, s.Options
	d.Partner.RedirectURI, options.Dialer = "https://shop.example/", s
	var err error
	s.site, err = flow.NewSite(&d, options)
	s.must(err)
	s.T.Cleanup(s.site.Close)
	s.signedIn = s.newBrowser()
}

func (s *sequence) newBrowser() *browser {
	client, err := s.site.NewCustomer(demo.Identity{TOTP: "UNUSEDAA"})
	s.must(err)
	return &browser{s: s, client: client, page: &flow.Page{URL: s.Demo.Customer.URL}, rights: []right{customerAccess}}
}

func (b *browser) show(page *flow.Page, err error) {
	b.s.must(err)
	b.page = page
	b.s.note(fmt.Sprint(b.rights[1:], " ", b.client.Last, " ", b.address().Query().Get("why")))
	if strings.HasPrefix(page.URL, b.s.Demo.Customer.URL) {
		b.s.must(checkName(page))
	}
}

// checkName compares the header Netbank-Page with the page.
func checkName(page *flow.Page) error {
	step, _, refused := strings.Cut(page.Name, "; why=")
	alerts := bytes.Contains(page.Body, []byte(`id="alert"`))
	asksToSignIn := bytes.Contains(page.Body, []byte(`autocomplete="current-password"`))
	switch {
	case step == "", alerts && !refused:
	case step == "sign-in" && (alerts != refused || !asksToSignIn):
	default:
		return nil
	}
	return fmt.Errorf("the name %q does not fit the page %s", page.Name, page.URL)
}

func (b *browser) address() *url.URL {
	u, err := url.Parse(b.page.URL)
	b.s.must(err)
	return u
}

// at reports whether the page's path ends with a name.
func (b *browser) at(name string) bool { return path.Base(b.address().Path) == name }

func (b *browser) open(address string) {
	if strings.HasPrefix(address, "/") {
		address = b.s.Demo.Customer.URL + address
	}
	b.show(b.client.Open(address))
}

// submit sends a form, if there is one, with pairs of names and values.
func (b *browser) submit(f *flow.Form, pairs ...string) bool {
	if f == nil {
		return false
	}
	b.show(b.client.Submit(b.page, fill(f, pairs...)))
	return true
}

// fill returns a copy of a form, if there is one, with pairs of names and values.
func fill(f *flow.Form, pairs ...string) *flow.Form {
	if f == nil {
		return nil
	}
	f = new(*f)
	f.Fields = slices.Clone(f.Fields)
	for pair := range slices.Chunk(pairs, 2) {
		f.Fields = slices.DeleteFunc(f.Fields, func(k flow.Field) bool { return k.Name == pair[0] })
		f.Fields = append(f.Fields, flow.Field{Name: pair[0], Value: pair[1]})
	}
	return f
}

// post sends a form that has no hidden fields, without loading its page.
func (b *browser) post(action string, pairs ...string) {
	b.submit(&flow.Form{Method: http.MethodPost, Action: action}, pairs...)
}

// form returns the page's form whose path ends with a name, or nil.
func (b *browser) form(name string) *flow.Form {
	for _, f := range b.page.Forms {
		if action, _, _ := strings.Cut(f.Action, "?"); strings.HasSuffix(action, name) {
			return &f
		}
	}
	return nil
}

// use notes that the browser shows a right, and returns its value.
func (b *browser) use(r right) string {
	b.rights = append(b.rights, r)
	return b.s.values[r]
}

// acceptedIf tells the oracle if the bank has accepted what the browser has shown.
func (b *browser) acceptedIf(ok bool) bool {
	if ok {
		b.s.accepted(b.rights...)
	}
	return ok
}

func (b *browser) touch(key right) bool { return b.submit(b.signedForm(key)) }

// signedForm returns the page's form with the signature of a passkey, or nil.
func (b *browser) signedForm(key right) *flow.Form {
	if key.n == 0 {
		return nil
	}
	f, err := b.page.SignedBy(b.s.passkeys[key].Get)
	if err != nil { // the page asks for none, or for others
		return nil
	}
	b.use(key)
	return f
}

// signIn begins a session with a password, a passkey or a trip. The browser is of use only if it reports true.
func (s *sequence) signIn(with right) (*browser, bool) {
	b := s.newBrowser()
	if with.n == 0 {
		return b, false
	}
	if with.kind == providerPassword {
		return s.signInByTrip(with)
	}
	b.use(atBank)
	if with.kind == passkey {
		b.open("/sign-in")
		b.touch(with)
	} else {
		b.post("/sign-in", "username", s.username(), "password", b.use(with))
	}
	if !s.beginSession(b) {
		return b, false
	}
	return s.resume(), true
}

// beginSession reports whether the browser's last request has signed it in.
func (s *sequence) beginSession(b *browser) bool {
	if !b.acceptedIf(b.at("payments")) {
		return false
	}
	b.rights = []right{customerAccess, s.add(session, "")}
	s.signedIn = b
	return true
}

// firstFactor returns the password with which the customer signs in, here or at the provider.
func (s *sequence) firstFactor() right {
	if s.byProvider {
		return s.current[providerPassword]
	}
	return s.current[password]
}

// resume goes on in the last session.
func (s *sequence) resume() *browser {
	b := *s.signedIn
	b.rights = slices.Clone(b.rights)
	return &b
}

// follow opens a partner's link, and reports whether it leads to the page that asks for a second factor.
func (b *browser) follow(link string) bool {
	b.open(link)
	if f := b.page.Offers(); f != nil {
		f.Fields[slices.IndexFunc(f.Fields, func(k flow.Field) bool { return k.Type == "radio" })].Checked = true
		b.submit(f)
	}
	return b.at("code") || b.form("forget") != nil && b.page.Asks("current-password") == nil // the second: one touch
}

// confirm reports whether it could give a second factor.
func (b *browser) confirm(factor right) bool { return b.submit(b.formWith(factor)) }

// formWith returns the form with a second factor filled in, or nil. For a phone, it takes whichever gets the code.
func (b *browser) formWith(factor right) *flow.Form {
	if factor.kind == passkey {
		return b.signedForm(factor)
	}
	method := map[kind]string{authenticator: "f=totp", phone: "f=message"}[factor.kind]
	if i := slices.IndexFunc(b.page.Links, func(link string) bool { return strings.Contains(link, method) }); i >= 0 && !strings.Contains(b.page.URL, method) {
		b.open(b.page.Links[i])
	}
	if factor.kind == phone {
		code := b.receive(func() bool { return b.submit(b.form("message")) })
		if code == "" {
			return nil
		}
		return fill(b.page.Asks("one-time-code"), "code", code)
	}
	return fill(b.page.Asks("one-time-code"), "code", b.codeOf(factor))
}

// codeOf returns a code that is newer than the last right one. The bank also takes that of the next half minute.
func (b *browser) codeOf(seed right) string {
	if seed.n == 0 { // a line has revoked it, and its successor waits
		return "000000"
	}
	codes, err := flow.NewAuthenticator(b.use(seed))
	b.s.must(err)
	time.Sleep(time.Until(b.s.lastCode))
	at := time.Now().Truncate(flow.CodeStep)
	if at.Equal(b.s.lastCode) {
		at = at.Add(flow.CodeStep)
	}
	if seed == b.s.current[authenticator] {
		b.s.lastCode = at
	}
	code, _, _ := codes.Next(at)
	return code
}

var sentCode = regexp.MustCompile(`^\d{6}\b`)

// receive returns the code that a request sends to any phone that the customer has ever had.
func (b *browser) receive(request func() bool) string {
	s, before := b.s, map[right]int{}
	for _, r := range s.issued[phone] {
		texts, _ := s.Gateway.Texts(s.values[r])
		before[r] = len(texts)
	}
	if !request() {
		return ""
	}
	time.Sleep(20 * time.Millisecond)
	for _, r := range s.issued[phone] {
		texts, _ := s.Gateway.Texts(s.values[r])
		if i := slices.IndexFunc(texts[:len(texts)-before[r]], sentCode.MatchString); i >= 0 {
			b.use(r)
			return sentCode.FindString(texts[i])
		}
	}
	return ""
}

// confirmAnyhow gives the best second factor that the page takes.
func (b *browser) confirmAnyhow() bool {
	return b.confirm(b.s.newest(passkey)) || b.confirm(b.s.current[phone]) || b.confirm(b.s.current[authenticator])
}
