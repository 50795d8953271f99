package people

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"sync/atomic"

	"netbank/bench/demo"
	"netbank/bench/load"
)

// SessionCookie is the name of the session cookie on a listener without TLS.
const SessionCookie = "netbank"

// Doors are the two addresses of a bank: for customers and for partners.
type Doors struct {
	Customer, Partner load.Dialer
	// CustomerHost and PartnerHost are the values of the requests' Host headers.
	CustomerHost, PartnerHost string
	// Redirect is where the bank sends the demo partner's customers back to.
	Redirect string
}

// Maker returns a Maker of requests to these addresses. The seed determines the idempotency keys.
func (d *Doors) Maker(seed uint64) *Maker {
	cookie := SessionCookie
	if d.Customer.TLS != nil {
		cookie = "__Host-" + cookie
	}
	return &Maker{
		Seed: seed, Run: "b" + strconv.FormatUint(seed, 36) + "-", CustomerHost: d.CustomerHost, PartnerHost: d.PartnerHost, Redirect: d.Redirect, Cookie: cookie,
	}
}

// DoorsOf returns the addresses in a demo.json, with the demo partner's certificate.
func DoorsOf(d *demo.Demo) (*Doors, error) {
	customer, err := url.Parse(d.Customer.URL)
	if err != nil {
		return nil, fmt.Errorf("people: the customers' URL: %w", err)
	}
	partner, err := url.Parse(d.Partner.URL)
	if err != nil {
		return nil, fmt.Errorf("people: the partners' URL: %w", err)
	}
	if customer.Scheme != "http" && customer.Scheme != "https" || partner.Scheme != "https" {
		return nil, fmt.Errorf("people: the URLs are %s and %s; customers are expected over http or https, and partners over https", customer, partner)
	}
	doors := &Doors{
		Customer: load.Dialer{Addr: addressOf(customer)}, Partner: load.Dialer{Addr: addressOf(partner)},
		CustomerHost: customer.Host, PartnerHost: partner.Host, Redirect: d.Partner.RedirectURI,
	}
	if doors.Partner.TLS, err = d.PartnerTLS(partner.Hostname()); err != nil {
		return nil, fmt.Errorf("people: %w", err)
	}
	doors.Partner.TLS.NextProtos = []string{"http/1.1"}
	if customer.Scheme == "https" {
		doors.Customer.TLS = &tls.Config{ServerName: customer.Hostname()}
		if doors.Customer.TLS.RootCAs, err = d.CustomerRoots(); err != nil {
			return nil, fmt.Errorf("people: %w", err)
		}
	}
	if len(d.Entrances) > 0 {
		dialInTurn(&doors.Customer, d.Entrances, func(e demo.Entrance) string { return e.Customer })
		dialInTurn(&doors.Partner, d.Entrances, func(e demo.Entrance) string { return e.Partner })
	}
	return doors, nil
}

func addressOf(u *url.URL) string { return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)) }

// dialInTurn spreads a dialer's connections over the entrances.
func dialInTurn(d *load.Dialer, entrances []demo.Entrance, address func(demo.Entrance) string) {
	var turn atomic.Uint64
	d.NextAddr = func() string { return address(entrances[turn.Add(1)%uint64(len(entrances))]) }
}
