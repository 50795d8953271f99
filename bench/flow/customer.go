package flow

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/bench/demo"
)

// Limits to what a customer does for one payment.
const (
	redirectsMax = 8
	stepsMax     = 16 // pages of one payment
	codesMax     = 2  // one-time codes of one payment
	touchesMax   = 4  // uses of a passkey for one payment
	// lineMax is how long a customer stays in the waiting line in all. The bank keeps an order for as long.
	lineMax  = 15 * time.Minute
	looksMax = 2000 // requests for the page with the place in the line
	// A page after the code that reloads itself within queuePollMax expects an outcome soon; that of a payment in doubt
	// takes longer. queueLooksMax of them outlast the longest queue.
	queuePollMax  = 2 * time.Second
	queueLooksMax = 200
	// busyPause is how long a customer takes to read that too many people are signing in, and to type the password
	// again.
	busyPause = 2 * time.Second
)

// Site represents the customer pages of a bank. It is safe for concurrent use.
type Site struct {
	client   *fasthttp.HostClient
	base     *url.URL
	merchant string // URLs that lead back to the merchant begin with it
	timeout  time.Duration
	wait     func(time.Duration) // sleeps while the customer is in the line
	provider *provider           // nil: the bank has none
}

// NewSite returns the customer pages of the bank that a demo.json describes.
func NewSite(d *demo.Demo, o Options) (*Site, error) {
	base, err := url.Parse(d.Customer.URL)
	if err != nil || base.Scheme != "http" && base.Scheme != "https" || base.Host == "" {
		return nil, fmt.Errorf("flow: the customer URL %q is not http://host:port or https://host:port", d.Customer.URL)
	}
	if o.Timeout == 0 {
		o.Timeout = TimeoutDefault
	}
	var config *tls.Config
	if base.Scheme == "https" {
		config = &tls.Config{RootCAs: o.Roots, ServerName: base.Hostname()}
	}
	s := &Site{client: o.client(base, config), base: base, merchant: d.Partner.RedirectURI, timeout: o.Timeout, wait: time.Sleep}
	if s.provider, err = newProvider(d.Provider.URL, o); err != nil {
		return nil, err
	}
	return s, nil
}

// Close closes idle connections.
func (s *Site) Close() {
	s.client.CloseIdleConnections()
	if s.provider != nil {
		s.provider.client.CloseIdleConnections()
	}
}

// Told is what the bank's last page told the customer about a payment.
type Told string

// Values of Told.
const (
	ToldSettled    Told = "settled"    // paid
	ToldRejected   Told = "rejected"   // not charged, for good
	ToldCancelled  Told = "cancelled"  // not charged, for good
	ToldExpired    Told = "expired"    // not charged, for good
	ToldRefused    Told = "refused"    // this try was not charged; the customer can try again
	ToldInDoubt    Told = "in-doubt"   // the bank does not know yet whether it was charged
	ToldProcessing Told = "processing" // still being processed
	ToldAccepted   Told = "accepted"   // confirmed, not paid yet; only for an Order with BookBy
	ToldOther      Told = "other"      // the page says nothing about the payment
)

// Errors of Customer.Pay, besides connection errors. After ErrNoCode, ErrSignIn and ErrLine, this try has asked the
// core for nothing.
var (
	ErrSignIn = errors.New("flow: the bank does not take the user name and password now")
	ErrNoCode = errors.New("flow: no unused one-time code; wait for the next 30 s")
	ErrLine   = errors.New("flow: the turn in the waiting line did not come")
	ErrLost   = errors.New("flow: the pages led nowhere")
)

// Customer is a person with a browser, a password manager and an authenticator. It is not safe for concurrent use.
type Customer struct {
	site     *Site
	who      demo.Identity
	codes    *Authenticator
	cookies  jar // of the bank
	foreign  jar // of its identity provider
	asked    codeRequest
	Language string // value of Accept-Language; if empty, the header is not sent
	Last     string // status and path of the last page shown, such as "503 /pay/…/busy", without the query
	// ActivationCode is the code in the way back to the merchant where Consent has last ended; empty if there was none.
	ActivationCode string
	// Back is the way back to the merchant on the last page that has told an outcome.
	Back string
	// Consent needs one of these two. Pay uses the passkey wherever a page asks for one.
	Inbox   Inbox
	Passkey PasskeyDevice
	// ByProvider makes the customer sign in at the bank's identity provider, if the page has a link to it.
	ByProvider bool
}

type cookie struct{ name, value string }

// jar has a browser's cookies for one host.
type jar []cookie

// NewCustomer returns a customer of the site with the given user name, password and TOTP seed.
func (s *Site) NewCustomer(who demo.Identity) (*Customer, error) {
	codes, err := NewAuthenticator(who.TOTP)
	if err != nil {
		return nil, err
	}
	return &Customer{site: s, who: who, codes: codes, ByProvider: who.ByProvider}, nil
}

// Username returns the customer's user name.
func (c *Customer) Username() string { return c.who.Username }

// Cookies returns the values of the browser's cookies.
func (c *Customer) Cookies() []string {
	values := make([]string, 0, len(c.cookies))
	for _, k := range c.cookies {
		values = append(values, k.value)
	}
	return values
}

// Cookie returns the value of one of the browser's cookies, or "".
func (c *Customer) Cookie(name string) string {
	for _, k := range c.cookies {
		if k.name == name {
			return k.value
		}
	}
	return ""
}

// Forget deletes the browser's cookies, so that the next request starts without a session.
func (c *Customer) Forget() {
	c.cookies = nil
	c.foreign = nil
}

// CodeWait returns the time until an unused one-time code is available, or 0 if there is one now.
func (c *Customer) CodeWait(now time.Time) time.Duration {
	a := *c.codes
	_, wait, _ := a.Next(now)
	return wait
}

func (j *jar) keep(resp *fasthttp.Response) {
	for _, raw := range resp.Header.Cookies() {
		k := fasthttp.AcquireCookie()
		if k.ParseBytes(raw) == nil {
			j.set(string(k.Key()), string(k.Value()), k.MaxAge() < 0 || !k.Expire().Equal(fasthttp.CookieExpireUnlimited) && k.Expire().Before(time.Now()))
		}
		fasthttp.ReleaseCookie(k)
	}
}

func (j *jar) set(name, value string, gone bool) {
	*j = slices.DeleteFunc(*j, func(k cookie) bool { return k.name == name })
	if !gone && value != "" {
		*j = append(*j, cookie{name, value})
	}
}

// hostOf returns the client, the cookies and the origin for an address.
func (c *Customer) hostOf(address string) (*fasthttp.HostClient, *jar, string) {
	if p := c.site.provider; p.serves(address) {
		return p.client, &c.foreign, p.origin
	}
	return c.site.client, &c.cookies, c.site.origin()
}

func (s *Site) origin() string { return s.base.Scheme + "://" + s.base.Host }

// request returns a request with the browser's cookies.
func (c *Customer) request(method, address string, body []byte) *fasthttp.Request {
	req := fasthttp.AcquireRequest()
	req.SetRequestURI(address)
	req.Header.SetMethod(method)
	_, cookies, origin := c.hostOf(address)
	for _, k := range *cookies {
		req.Header.SetCookie(k.name, k.value)
	}
	if c.Language != "" {
		req.Header.Set("Accept-Language", c.Language)
	}
	if body != nil {
		req.Header.SetContentType("application/x-www-form-urlencoded")
		req.Header.Set("Origin", origin)
		req.SetBodyRaw(body)
	}
	return req
}

// Open loads an address of the site and follows redirects.
func (c *Customer) Open(address string) (*Page, error) {
	return c.load("GET", address, nil)
}

// Submit sends a form and follows redirects.
func (c *Customer) Submit(p *Page, f *Form) (*Page, error) {
	address, err := resolve(p.URL, f.Action)
	if err != nil {
		return nil, err
	}
	return c.load(f.Method, address, f.encode())
}

func (c *Customer) load(method, address string, body []byte) (*Page, error) {
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	for range redirectsMax {
		req := c.request(method, address, body)
		client, cookies, _ := c.hostOf(address)
		err := client.DoTimeout(req, resp, c.site.timeout)
		fasthttp.ReleaseRequest(req)
		if err != nil {
			return nil, fmt.Errorf("flow: %s %s: %w", method, pathOf(address), err)
		}
		cookies.keep(resp)
		if next := resp.Header.Peek("Location"); resp.StatusCode()/100 == 3 && len(next) > 0 {
			if address, err = c.site.redirect(address, string(next)); err != nil {
				return nil, err
			}
			method, body = "GET", nil
			continue
		}
		page := &Page{URL: address, Status: resp.StatusCode(), Body: append([]byte(nil), resp.Body()...)}
		page.Name = string(resp.Header.Peek("Netbank-Page"))
		page.refresh(string(resp.Header.Peek("Refresh")))
		ParsePage(page)
		c.Last = strconv.Itoa(page.Status) + " " + strings.TrimPrefix(pathOf(address), c.site.origin())
		return page, nil
	}
	return nil, fmt.Errorf("%w: more than %d redirects from %s", ErrLost, redirectsMax, pathOf(address))
}

// pathOf removes the query, which contains a payment's secret, from addresses in error texts.
func pathOf(address string) string {
	path, _, _ := strings.Cut(address, "?")
	return path
}

func resolve(base, reference string) (string, error) {
	b, err := url.Parse(base)
	if err != nil {
		return "", fmt.Errorf("flow: %w", err)
	}
	u, err := b.Parse(reference)
	if err != nil {
		return "", fmt.Errorf("flow: the address in a page: %w", err)
	}
	if u.Host != b.Host || u.Scheme != b.Scheme {
		return "", fmt.Errorf("%w: the page leads to another site, %s", ErrLost, u.Host)
	}
	return u.String(), nil
}

// encode returns the fields that a browser would send: those with a name, without buttons and unchecked choices.
func (f *Form) encode() []byte {
	body := make([]byte, 0, 256)
	for i := range f.Fields {
		k := &f.Fields[i]
		switch {
		case k.Name == "", k.Type == "submit", k.Type == "button", k.Type == "reset", (k.Type == "radio" || k.Type == "checkbox") && !k.Checked:
			continue
		}
		if len(body) > 0 {
			body = append(body, '&')
		}
		body = fasthttp.AppendQuotedArg(body, []byte(k.Name))
		body = append(body, '=')
		body = fasthttp.AppendQuotedArg(body, []byte(k.Value))
	}
	return body
}

// choose selects the first radio button if none is selected.
func (f *Form) choose() {
	for i := range f.Fields {
		if f.Fields[i].Type == "radio" && f.Fields[i].Checked {
			return
		}
	}
	if k := f.typed("radio"); k != nil {
		k.Checked = true
	}
}

// Pay follows a payment's link until the bank names an outcome. It continues from whatever state the payment is in, so
// it may be called again after any error. If the bank puts the customer in the waiting line, Pay waits there, and
// likewise in the queue after the code. With twice, it sends the confirmation two times at once, like a double click.
// Pay neither asks for a code by message nor enters one; Consent does.
//
// After an error, the confirmation may have been sent or not. Call Pay again, or ask the bank, to learn the outcome.
func (c *Customer) Pay(link string, twice bool) (Told, error) {
	spent := c.codes.last
	page, err := c.Open(link)
	signIns, codes, touches := 0, 0, 0
	for steps := 0; err == nil && steps < stepsMax; steps++ {
		password := page.Asks("current-password") != nil
		if c.Passkey != nil && passkeyOptions.Match(page.Body) && (!password || touches == 0) {
			if touches++; touches > touchesMax {
				return ToldOther, fmt.Errorf("%w: the passkey was used %d times: %s", ErrLost, touchesMax, page.why())
			}
			page, err = c.touch(page, twice && !password)
		} else if f := page.Asks("current-password"); f != nil {
			if signIns++; signIns > 2 {
				return ToldRefused, refusedSignIn(page)
			}
			page, err = c.signIn(page, f)
		} else if f := page.Asks("one-time-code"); f != nil && page.posts("/message") == nil {
			if codes++; codes > codesMax {
				return ToldRefused, fmt.Errorf("%w: %d were not taken", ErrNoCode, codesMax)
			}
			page, err = c.confirm(page, f, twice && codes == 1)
		} else if f := page.Offers(); f != nil {
			f.choose()
			page, err = c.Submit(page, f)
		} else if page.inLine() {
			page, err = c.stand(page)
		} else if page.undecided() && page.Again != "" && page.In <= queuePollMax {
			page, err = c.queue(page)
		} else if page.undecided() && c.told(page) == ToldRefused {
			c.codes.last = spent
			page, err = c.Open(link) // to confirm again
		} else if told := c.told(page); told != ToldProcessing {
			if told == ToldRefused {
				c.codes.last = spent // the phone still shows this code, and a person would type it again
			}
			return told, nil
		} else {
			page, err = c.Open(page.URL) // the bank delays its answer until the state changes
		}
	}
	if err == nil {
		err = fmt.Errorf("%w: %d pages", ErrLost, stepsMax)
	}
	return ToldOther, err
}

// stand waits in the line until it is the customer's turn, or until the identity provider can take the customer. Like a
// browser, it loads the page again when the page says so.
func (c *Customer) stand(page *Page) (*Page, error) {
	stood := time.Duration(0)
	for looks := 0; page.inLine() || page.awaitsProvider(); looks++ {
		if stood += page.In; stood > lineMax || looks >= looksMax {
			return page, fmt.Errorf("%w within %v", ErrLine, lineMax)
		}
		var err error
		if page, err = c.reload(page); err != nil {
			return page, err
		}
	}
	return page, nil
}

// queue follows the queue's page, and that of the call to the core after it, for as long as they reload themselves soon.
func (c *Customer) queue(page *Page) (*Page, error) {
	for looks := 0; strings.HasSuffix(pathOf(page.Again), "/result") && page.In <= queuePollMax; looks++ {
		if looks >= queueLooksMax {
			return page, fmt.Errorf("%w: the queue's page was loaded %d times", ErrLost, looks)
		}
		var err error
		if page, err = c.reload(page); err != nil {
			return page, err
		}
	}
	return page, nil
}

// reload follows a page's Refresh header.
func (c *Customer) reload(page *Page) (*Page, error) {
	c.site.wait(page.In)
	address, err := resolve(page.URL, page.Again)
	if err != nil {
		return page, err
	}
	return c.Open(address)
}

// SignIn starts a session without a payment. If the bank does not accept the sign-in, the error says why.
func (c *Customer) SignIn() error {
	page, err := c.Open(c.site.base.JoinPath("sign-in").String())
	if err != nil {
		return err
	}
	f := page.Asks("current-password")
	if f == nil {
		return fmt.Errorf("%w: no form to sign in at %s", ErrLost, page.URL)
	}
	if page, err = c.signIn(page, f); err != nil {
		return err
	}
	if page.Status != fasthttp.StatusOK || page.Asks("current-password") != nil {
		return refusedSignIn(page)
	}
	return nil
}

// refusedSignIn returns ErrSignIn with the reason that is part of the page's address, if there is one.
func refusedSignIn(p *Page) error {
	if why := p.why(); why != "" {
		return fmt.Errorf("%w: %s", ErrSignIn, why)
	}
	return ErrSignIn
}

// signIn signs in from a page that asks for a password, after a pause if the bank was too busy for the last try.
func (c *Customer) signIn(page *Page, f *Form) (*Page, error) {
	if page.why() == "sign-in-busy" {
		c.site.wait(busyPause)
	}
	if c.ByProvider && page.Provider != "" {
		return c.signInAtProvider(page)
	}
	return c.SendPassword(page, f)
}

// SendPassword fills in the customer's user name and password, sends the form and follows redirects.
func (c *Customer) SendPassword(page *Page, f *Form) (*Page, error) {
	if name := f.field("username"); name != nil {
		name.Value = c.who.Username
	}
	f.field("current-password").Value = c.who.Password
	return c.Submit(page, f)
}

func (c *Customer) confirm(page *Page, f *Form, twice bool) (*Page, error) {
	code, wait, ok := c.codes.Next(time.Now())
	if !ok {
		return nil, fmt.Errorf("%w (%v)", ErrNoCode, wait.Round(time.Second))
	}
	f.field("one-time-code").Value = code
	return c.click(page, f, twice)
}

// touch answers a page that asks for a passkey.
func (c *Customer) touch(page *Page, twice bool) (*Page, error) {
	f, err := page.SignedBy(c.Passkey.Get)
	if err != nil {
		return nil, err
	}
	return c.click(page, f, twice)
}

// click sends a form that confirms a payment, once or two times at once.
func (c *Customer) click(page *Page, f *Form, twice bool) (*Page, error) {
	if !twice {
		return c.Submit(page, f)
	}
	// The second click uses another connection with the same cookies. Cookies that it receives are dropped.
	second := *c
	second.cookies = slices.Clone(c.cookies)
	done := make(chan error, 1)
	go func() {
		_, err := second.Submit(page, f)
		done <- err
	}()
	next, err := c.Submit(page, f)
	if other := <-done; err == nil && other == nil && next.Asks("one-time-code") != nil {
		// The other click used the code. Only the payment's page says what happened.
		return c.Open(next.URL)
	}
	return next, err
}

// told derives the outcome from the link back to the merchant: unless the payment succeeded, the link's query names the
// outcome.
func (c *Customer) told(p *Page) Told {
	for _, link := range p.Links {
		if !strings.HasPrefix(link, c.site.merchant) {
			continue
		}
		u, err := url.Parse(link)
		if err != nil || u.Query().Get("paymentId") == "" {
			continue
		}
		c.Back, c.ActivationCode = link, u.Query().Get("code")
		switch failure := u.Query().Get("error"); failure {
		case "":
			return ToldSettled
		case "rejected", "cancelled", "expired":
			return Told(failure)
		case "pending":
			if p.accepted() {
				return ToldAccepted
			}
			return ToldInDoubt
		case "not-completed":
			return ToldRefused
		}
		return ToldOther
	}
	if p.undecided() && p.Again != "" { // the page of the queue has no such link
		return ToldInDoubt
	}
	for _, link := range p.Links {
		if at, err := resolve(p.URL, link); err == nil && p.Status == fasthttp.StatusOK && at == p.URL {
			return ToldProcessing // the "look again" link leads to the same page
		}
	}
	return ToldOther
}
