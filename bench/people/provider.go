package people

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/bench/load"
)

// provider is the bank's identity provider. Its pages are not netbank's, so they get a general client and parser.
type provider struct {
	origin, bank string
	transport    *http.Transport
}

func newProvider(d *demo.Demo, connections int) *provider {
	transport := &http.Transport{MaxConnsPerHost: connections, MaxIdleConnsPerHost: connections}
	return &provider{origin: d.Provider.URL, bank: d.Customer.URL, transport: transport}
}

func (p *provider) serves(address string) bool {
	return p != nil && strings.HasPrefix(address, p.origin+"/")
}

// target returns an address in one of the provider's answers as navigate takes it, or "" if it leads to a third site.
func (p *provider) target(base *url.URL, reference string) string {
	u, err := base.Parse(reference)
	if err != nil {
		return ""
	}
	if p.serves(u.String()) {
		return u.String()
	}
	return local(strings.TrimPrefix(u.String(), p.bank))
}

// findWays notes the links that only a bank with a provider has.
func (p *sheet) findWays(body []byte) {
	for tag := range bytes.SplitSeq(body, []byte("<a ")) {
		tag, _, _ = bytes.Cut(tag, []byte(">"))
		link := local(text(between(tag, `href="`, `"`)))
		switch {
		case bytes.Contains(tag, []byte(`id="provider"`)):
			p.provider = link
		case strings.Contains(link, "way=password"):
			p.passwordWay = link
		}
	}
}

// takePasswordWay has a customer with a password leave the waiting page by its link for them, the first time at once.
func (c *customer) takePasswordWay(p *sheet) {
	if p.passwordWay == "" || c.who.byProvider {
		return
	}
	p.follows = p.passwordWay
	if !c.tookWay {
		p.wait = 0
	}
	c.tookWay = true
}

// requestProvider is request for an address of the provider.
func (c *customer) requestProvider(address string, fields []string, within time.Duration) (to string, p sheet, err error) {
	ctx, cancel := context.WithTimeout(c.v.Context(), c.v.Within(cmp.Or(within, load.DefaultTimeout)))
	defer cancel()
	req, err := formRequest(ctx, address, fields)
	if err != nil {
		return "", p, err
	}
	if c.jar == nil {
		c.jar, _ = cookiejar.New(nil) // it never fails
	}
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	resp, err := (&http.Client{Transport: c.provider.transport, Jar: c.jar, CheckRedirect: stay}).Do(req)
	if err != nil {
		return "", p, err
	}
	defer resp.Body.Close()
	var page flow.Page
	if page.Body, err = io.ReadAll(io.LimitReader(resp.Body, load.BodyBytesMax)); err != nil {
		return "", p, err
	}
	if resp.StatusCode/100 == 3 {
		if to = c.provider.target(req.URL, resp.Header.Get("Location")); to == "" {
			err = fmt.Errorf("%w: it leads to another site", load.ErrMalformed)
		}
		return to, p, err
	}
	p = sheet{status: resp.StatusCode, step: "provider", again: c.departure}
	flow.ParsePage(&page)
	if p.foreign = page.Asks("current-password"); p.foreign != nil {
		p.kind = signIn
		p.action = c.provider.target(req.URL, p.foreign.Action)
	}
	return "", p, nil
}

// formRequest posts fields, which are names and values in turn. Without fields, it gets the address.
func formRequest(ctx context.Context, address string, fields []string) (*http.Request, error) {
	if fields == nil {
		return http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	}
	form := url.Values{}
	for i := 0; i+1 < len(fields); i += 2 {
		form.Add(fields[i], fields[i+1])
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader(form.Encode()))
	if err == nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	return req, err
}

// filledIn returns the names and values that a password manager sends with a form.
func filledIn(f *flow.Form, who *Person) (fields []string) {
	for _, k := range f.Fields {
		switch {
		case k.Autocomplete == "username":
			fields = append(fields, k.Name, who.Username)
		case k.Autocomplete == "current-password":
			fields = append(fields, k.Name, who.Password)
		case k.Type == "hidden":
			fields = append(fields, k.Name, k.Value)
		}
	}
	return fields
}
