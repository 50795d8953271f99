package people

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/url"
	"os"
	"strconv"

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
	return &Maker{
		Seed: seed, Run: "b" + strconv.FormatUint(seed, 36) + "-", CustomerHost: d.CustomerHost, PartnerHost: d.PartnerHost, Redirect: d.Redirect, Cookie: SessionCookie,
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
	if customer.Scheme != "http" || partner.Scheme != "https" {
		return nil, fmt.Errorf("people: the URLs are %s and %s; customers are expected over http and partners over https", customer, partner)
	}
	authority, err := os.ReadFile(d.Path(d.Partner.CA))
	if err != nil {
		return nil, fmt.Errorf("people: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(authority) {
		return nil, fmt.Errorf("people: %s holds no certificate", d.Partner.CA)
	}
	pair, err := tls.LoadX509KeyPair(d.Path(d.Partner.Cert), d.Path(d.Partner.Key))
	if err != nil {
		return nil, fmt.Errorf("people: %w", err)
	}
	return &Doors{
		Customer: load.Dialer{Addr: customer.Host},
		Partner: load.Dialer{Addr: partner.Host, TLS: &tls.Config{
			RootCAs: pool, Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"}, ServerName: partner.Hostname(),
			ClientSessionCache: tls.NewLRUClientSessionCache(0), // a client that gave up waiting opens a new connection
		}},
		CustomerHost: customer.Host, PartnerHost: partner.Host, Redirect: d.Partner.RedirectURI,
	}, nil
}
