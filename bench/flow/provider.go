package flow

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"
)

// provider is a bank's identity provider: the only other site to which customers follow the bank.
type provider struct {
	client *fasthttp.HostClient
	origin string
}

// newProvider returns nil for an empty address.
func newProvider(address string, o Options) (*provider, error) {
	if address == "" {
		return nil, nil
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" || u.Host == "" {
		return nil, fmt.Errorf("flow: the provider's URL %q is not http://host:port", address)
	}
	o.ConnectTo = "" // that is a node of the bank
	return &provider{client: o.client(u, nil), origin: "http://" + u.Host}, nil
}

func (p *provider) serves(address string) bool {
	return p != nil && strings.HasPrefix(address, p.origin+"/")
}

// redirect returns where a redirect leads: within a site, or between the bank and its provider.
func (s *Site) redirect(from, to string) (string, error) {
	returns := s.provider.serves(from) && strings.HasPrefix(to, s.origin()+"/")
	if returns || s.provider.serves(to) {
		return to, nil
	}
	return resolve(from, to)
}

// Depart follows a page's link to the identity provider, and waits while the bank says that the provider is busy or down.
func (c *Customer) Depart(page *Page) (*Page, error) {
	if page.Provider == "" {
		return nil, fmt.Errorf("%w: no link to the identity provider at %s", ErrLost, pathOf(page.URL))
	}
	address, err := resolve(page.URL, page.Provider)
	if err != nil {
		return nil, err
	}
	if page, err = c.Open(address); err != nil {
		return nil, err
	}
	return c.stand(page)
}

// signInAtProvider makes a whole trip, and returns the bank's page at which it ends.
func (c *Customer) signInAtProvider(page *Page) (*Page, error) {
	page, err := c.Depart(page)
	if err != nil {
		return nil, err
	}
	if f := page.Asks("current-password"); f != nil && c.site.provider.serves(page.URL) {
		if page, err = c.SendPassword(page, f); err != nil {
			return nil, err
		}
	}
	if c.site.provider.serves(page.URL) {
		return nil, fmt.Errorf("%w: the identity provider answered %s", ErrSignIn, c.Last)
	}
	return page, nil
}

// OffersProvider reports whether the sign-in page can be loaded, and links to an identity provider.
func (s *Site) OffersProvider() bool {
	page, err := (&Customer{site: s}).Open(s.origin() + "/sign-in?to=mandates") // which has no line
	return err == nil && page.Provider != ""
}
