package people

import (
	"fmt"
	"strings"
	"time"

	"netbank/bench/demo"
	"netbank/bench/load"
)

// Person is a customer who can sign in.
type Person struct {
	Username, Password string
	Seed               []byte // for one-time codes
}

// Of returns the customers of a demo.json.
func Of(d *demo.Demo) ([]Person, error) {
	all := make([]Person, len(d.Customers))
	for i := range d.Customers {
		var err error
		if all[i], err = personOf(&d.Customers[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func personOf(who *demo.Identity) (Person, error) {
	seed, err := seedOf(who.TOTP)
	return Person{who.Username, who.Password, seed}, err
}

// Checkout is how far a customer has got with one payment. Once the customer has signed in and chosen an account, only
// the code is missing.
type Checkout struct {
	Order      Order
	Who        Person
	SignIn     string // where the sign-in form goes; if empty, the usual address, so that the page need not be opened
	Cookie     string // value of the session cookie
	CSRF       string
	Code       string // path of the code page, including the consent
	Ready, Led bool   // the customer has reached the code page; the code led to the result
}

// Browser uses the customer pages over one connection.
type Browser struct {
	Maker  *Maker
	Client *load.Client
}

func failed(why string) load.Verdict { return load.Verdict{Outcome: load.Failed, Reason: why} }

// do sends a request and keeps the session cookie that the answer sets.
func (w Browser) do(cookie *string) (*load.Response, *load.Verdict) {
	r, err := w.Client.Do(w.Client.Scratch)
	if err != nil {
		v := failed(load.Reason(err))
		return nil, &v
	}
	if fresh, ok := r.Cookie(w.Maker.Cookie); ok {
		*cookie = string(fresh)
	}
	return r, nil
}

// Open loads a page and expects status 200.
func (w Browser) Open(path string, cookie *string) (*load.Response, *load.Verdict) {
	return w.openOn("", path, cookie)
}

// openOn is Open in a browser with this value of PasskeyCookie.
func (w Browser) openOn(device, path string, cookie *string) (*load.Response, *load.Verdict) {
	w.Client.Scratch = w.Maker.page(w.Client.Scratch[:0], path, &cookies{session: *cookie, passkey: device})
	r, v := w.do(cookie)
	switch {
	case v != nil:
		return nil, v
	case r.Status != 200:
		refused := w.elsewhere(r)
		return nil, &refused
	}
	return r, nil
}

// Send sends a form and expects a redirect to the given step. It returns the step's path.
func (w Browser) Send(path string, cookie *string, expected string, fields ...string) (string, *load.Verdict) {
	return w.sendOn("", path, cookie, expected, fields...)
}

// sendOn is Send in a browser with this value of PasskeyCookie.
func (w Browser) sendOn(device, path string, cookie *string, expected string, fields ...string) (string, *load.Verdict) {
	w.Client.Scratch = w.Maker.form(w.Client.Scratch[:0], path, &cookies{session: *cookie, passkey: device}, fields)
	r, v := w.do(cookie)
	if v != nil {
		return "", v
	}
	location := r.Header("Location")
	if name, why := stepOf(string(location)); r.Status != 303 || name != expected || why != "" {
		refused := w.elsewhere(r)
		return "", &refused
	}
	return string(location), nil
}

// elsewhere judges an unexpected answer. The bank refuses a request by redirecting to a page that says so.
func (w Browser) elsewhere(r *load.Response) load.Verdict {
	if r.Status != 303 {
		return failed(fmt.Sprint("status ", r.Status))
	}
	name, why := stepOf(string(r.Header("Location")))
	if name == "busy" || why == "sign-in-busy" {
		return load.Verdict{Outcome: load.Refused, Reason: strings.TrimSpace(name + " " + why)}
	}
	return failed(strings.TrimSpace("led to /" + name + " " + why))
}

// withStep adds the name of a step to the path of a payment's link.
func withStep(link, name string) string {
	path, query, _ := strings.Cut(link, "?")
	return path + "/" + name + "?" + query
}

// enter opens a payment's link as a new customer, and returns the address to which the page's form goes.
func (w Browser) enter(link string, cookie *string) (action string, bad *load.Verdict) {
	*cookie = ""
	page, bad := w.Open(link, cookie)
	if bad != nil {
		return "", bad
	}
	p := readSheet(link, page, w.Maker.Redirect)
	if p.kind != signIn || p.action == "" {
		return "", verdict(failed("a sign-in page without its form"))
	}
	return p.action, nil
}

// Arrive takes a customer from the sign-in form to the code page, after which only the confirmation is missing. It
// calls seen after each request.
func (w Browser) Arrive(v *Checkout, seen func(step int)) load.Verdict {
	if v.SignIn == "" {
		v.SignIn = withStep(v.Order.Link, "sign-in")
	}
	confirm, bad := w.Send(v.SignIn, &v.Cookie, "confirm", "username", v.Who.Username, "password", v.Who.Password)
	if bad != nil {
		return *bad
	}
	seen(0)
	page, bad := w.Open(confirm, &v.Cookie)
	if bad != nil {
		return *bad
	}
	seen(1)
	// Neither value contains characters that a form would escape.
	account := string(between(page.Body, `name="account" value="`, `"`))
	if v.CSRF = string(between(page.Body, `name="csrf" value="`, `"`)); v.CSRF == "" || account == "" {
		return failed("a confirm page without its form")
	}
	if v.Code, bad = w.Send(confirm, &v.Cookie, "code", "csrf", v.CSRF, "account", account); bad != nil {
		return *bad
	}
	seen(2)
	v.Ready = true
	return load.Verdict{}
}

// Pay sends the code. This is the only request that moves money.
func (w Browser) Pay(v *Checkout) load.Verdict {
	if _, bad := w.Send(v.Code, &v.Cookie, "result", "csrf", v.CSRF, "code", Code(v.Who.Seed, time.Now())); bad != nil {
		return *bad
	}
	v.Led = true
	return load.Verdict{}
}

// passOf returns the pass or ticket that an answer sets.
func passOf(r *load.Response) ([]byte, bool) {
	if pass, ok := r.Cookie("__Secure-" + passCookie); ok {
		return pass, true
	}
	return r.Cookie(passCookie)
}
