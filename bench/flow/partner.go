package flow

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/valyala/fasthttp"

	"netbank/bench/demo"
)

// Limits of all clients of this package.
const (
	ConnsDefault   = 1024             // connections to one server
	TimeoutDefault = 30 * time.Second // of one call
	BodyMax        = 1 << 20          // bytes of a response
	// idleMax is shorter than the time for which a bank keeps idle connections, so that a request seldom meets a
	// connection that is just being closed.
	idleMax = 10 * time.Second
)

// Options of a client. Fields that are zero have the default values.
type Options struct {
	Conns   int
	Timeout time.Duration
	Idle    time.Duration // how long an unused connection is kept
	BodyMax int           // bytes of a response
	// ConnectTo is the host:port to connect to instead of the URL's. The certificate must still be for the URL's host.
	ConnectTo string
	// Roots are the authorities of customer pages with https; nil: this machine's.
	Roots *x509.CertPool
	// Dialer makes the connections; nil: TCP.
	Dialer interface {
		DialContext(ctx context.Context, network, addr string) (net.Conn, error)
	}
}

// ErrClosed means that the server closed the connection without an answer.
var ErrClosed = fasthttp.ErrConnectionClosed

func (o Options) client(server *url.URL, config *tls.Config) *fasthttp.HostClient {
	if o.Conns == 0 {
		o.Conns = ConnsDefault
	}
	if o.Timeout == 0 {
		o.Timeout = TimeoutDefault
	}
	if o.Idle == 0 {
		o.Idle = idleMax
	}
	if o.Dialer == nil {
		o.Dialer = &net.Dialer{Timeout: o.Timeout}
	}
	host := strings.TrimSuffix(server.Host, ":") // a URL may have an empty port
	address := fasthttp.AddMissingPort(host, server.Scheme == "https")
	return &fasthttp.HostClient{
		Addr: address, IsTLS: config != nil, TLSConfig: config, MaxConns: o.Conns, MaxConnWaitTimeout: o.Timeout,
		ReadTimeout: o.Timeout, WriteTimeout: o.Timeout, MaxIdleConnDuration: o.Idle, MaxResponseBodySize: cmp.Or(o.BodyMax, BodyMax),
		Dial: func(addr string) (net.Conn, error) {
			return o.Dialer.DialContext(context.Background(), "tcp", cmp.Or(o.ConnectTo, addr))
		},
		NoDefaultUserAgentHeader: true, DisablePathNormalizing: true,
	}
}

// Partner is a payment platform that uses the partner API. It is safe for concurrent use.
type Partner struct {
	client   *fasthttp.HostClient
	base     string
	redirect string
	notify   string
}

// NewPartner returns the demo partner that a demo.json describes.
func NewPartner(d *demo.Demo, o Options) (*Partner, error) {
	base, err := url.Parse(d.Partner.URL)
	if err != nil || base.Scheme != "https" || base.Host == "" {
		return nil, fmt.Errorf("flow: the partner URL %q is not https://host:port", d.Partner.URL)
	}
	config, err := d.PartnerTLS(base.Hostname())
	if err != nil {
		return nil, fmt.Errorf("flow: %w", err)
	}
	return &Partner{
		client: o.client(base, config), base: "https://" + base.Host, redirect: d.Partner.RedirectURI, notify: d.Partner.NotificationURI,
	}, nil
}

// Close closes idle connections.
func (p *Partner) Close() { p.client.CloseIdleConnections() }

// Order describes a payment that is to be created.
type Order struct {
	EndToEndID      string // at most 35 characters
	Amount          string // decimal, such as 12.34
	Currency        string
	CreditorAccount string
	CreditorName    string
	Remittance      string    // may be empty
	DebtorAccount   string    // may be empty
	ExpiresAt       time.Time // zero: the bank's default
	State           string    // returned to the partner in the query of the redirect; may be empty
	BookBy          time.Time // until when the bank may book it after its customer has confirmed; zero: only at once
}

type amountJSON struct {
	Currency string `json:"currency"`
	Amount   string `json:"amount"`
}

type accountJSON struct {
	Other struct {
		Identification string `json:"identification"`
	} `json:"other"`
}

type orderJSON struct {
	EndToEndID      string       `json:"endToEndIdentification"`
	Amount          amountJSON   `json:"instructedAmount"`
	CreditorAccount accountJSON  `json:"creditorAccount"`
	CreditorName    string       `json:"creditorName"`
	DebtorAccount   *accountJSON `json:"debtorAccount,omitempty"`
	Remittance      string       `json:"remittanceInformationUnstructured,omitempty"`
	ExpiresAt       string       `json:"expiresAt,omitempty"`
	BookBy          string       `json:"bookBy,omitempty"`
}

func (o *Order) body() ([]byte, error) {
	j := orderJSON{EndToEndID: o.EndToEndID, Amount: amountJSON{o.Currency, o.Amount}, CreditorName: o.CreditorName, Remittance: o.Remittance}
	j.CreditorAccount.Other.Identification = o.CreditorAccount
	j.DebtorAccount = accountOf(o.DebtorAccount)
	if !o.ExpiresAt.IsZero() {
		j.ExpiresAt = o.ExpiresAt.UTC().Format(time.RFC3339)
	}
	if !o.BookBy.IsZero() {
		j.BookBy = o.BookBy.UTC().Format(time.RFC3339)
	}
	return json.Marshal(&j)
}

// Status is the state of a payment, as the bank reported it.
type Status struct {
	Status  string `json:"transactionStatus"` // RCVD ACCP ACSP ACSC RJCT CANC PDNG
	Reason  string `json:"reason"`
	Version uint32 `json:"version"` // grows with each change of the payment
	Stale   bool   `json:"-"`       // the bank could only return the last known state; not set by Partner.Get and Partner.Create
}

// Final reports whether the status can never change again.
func (s Status) Final() bool { return s.Status == "ACSC" || s.Status == "RJCT" || s.Status == "CANC" }

// Created is a payment that the bank has accepted.
type Created struct {
	Status
	PaymentID string
	Link      string // where the customer pays; empty while it is in doubt whether the payment was created (PDNG)
	Replayed  bool   // the payment was created by an earlier call with the same idempotency key
}

// Problem is an error response (RFC 9457).
type Problem struct {
	HTTP       int           `json:"-"`
	Type       string        `json:"type"`
	Code       string        `json:"code"`
	Reason     string        `json:"reason"` // of a refusal, in one word
	Detail     string        `json:"detail"`
	Reference  string        `json:"reference"`
	RetryAfter time.Duration `json:"-"` // 0 if the bank gave none
}

func (p *Problem) Error() string {
	return fmt.Sprintf("flow: the bank answered %d %s: %s (reference %s)", p.HTTP, p.Code, p.Detail, p.Reference)
}

// Refused reports whether the bank guarantees that the call had no effect.
func (p *Problem) Refused() bool { return p.HTTP == 429 || p.HTTP == 503 }

const payments = "/v1/payments/domestic-transfers"

// call sends one request and stores the response in resp. The error for an unsuccessful response is a *Problem.
func (p *Partner) call(method, path, key string, headers [][2]string, body []byte, resp *fasthttp.Response) error {
	req := fasthttp.AcquireRequest()
	defer fasthttp.ReleaseRequest(req)
	req.SetRequestURI(p.base + path)
	req.Header.SetMethod(method)
	req.Header.Set("X-Request-ID", uuid.New().String())
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	for _, h := range headers {
		req.Header.Set(h[0], h[1])
	}
	if body != nil {
		req.Header.SetContentType("application/json")
		req.SetBodyRaw(body)
	}
	if err := p.client.Do(req, resp); err != nil {
		return fmt.Errorf("flow: %s %s: %w", method, path, err)
	}
	if status := resp.StatusCode(); status >= 300 {
		problem := &Problem{HTTP: status}
		if json.Unmarshal(resp.Body(), problem) != nil {
			problem.Detail = fmt.Sprintf("no problem document: %.120q", resp.Body())
		}
		problem.RetryAfter = retryAfter(resp)
		return problem
	}
	return nil
}

func retryAfter(resp *fasthttp.Response) time.Duration {
	seconds, err := strconv.Atoi(string(resp.Header.Peek("Retry-After")))
	if err != nil || seconds < 0 {
		return 0
	}
	return time.Duration(seconds) * time.Second
}

func replayed(resp *fasthttp.Response) bool { return len(resp.Header.Peek("Idempotency-Replayed")) > 0 }

func stale(resp *fasthttp.Response) bool {
	return bytes.HasPrefix(resp.Header.Peek("Warning"), []byte("110 "))
}

type linksJSON struct {
	Redirect struct {
		Href string `json:"href"`
	} `json:"scaRedirect"`
}

// addresses returns the headers that say where the customer returns to, and where webhooks go.
func (p *Partner) addresses(state string) [][2]string {
	back := p.redirect
	if state != "" {
		back += "?state=" + url.QueryEscape(state)
	}
	headers := [][2]string{{"TPP-Redirect-URI", back}}
	if p.notify != "" {
		headers = append(headers, [2]string{"TPP-Notification-URI", p.notify})
	}
	return headers
}

// Create creates a payment. After any failure, it may be called again with the same key and order; the payment is
// created only once.
func (p *Partner) Create(o *Order, key string) (Created, error) {
	body, err := o.body()
	if err != nil {
		return Created{}, fmt.Errorf("flow: %w", err)
	}
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	if err := p.call("POST", payments, key, p.addresses(o.State), body, resp); err != nil {
		return Created{}, err
	}
	var j struct {
		Status
		PaymentID string    `json:"paymentId"`
		Links     linksJSON `json:"_links"`
	}
	if err := json.Unmarshal(resp.Body(), &j); err != nil {
		return Created{}, fmt.Errorf("flow: the answer to a create: %w", err)
	}
	return Created{
		Status: j.Status, PaymentID: j.PaymentID, Link: j.Links.Redirect.Href, Replayed: replayed(resp),
	}, nil
}

// Payment has the details of a payment.
type Payment struct {
	Status
	PaymentID    string     `json:"paymentId"`
	EndToEndID   string     `json:"endToEndIdentification"`
	Amount       amountJSON `json:"instructedAmount"`
	CreditorName string     `json:"creditorName"`
	CreatedAt    time.Time  `json:"createdAt"`
	ExpiresAt    time.Time  `json:"expiresAt"`
	BookBy       time.Time  `json:"bookBy"` // zero if it cannot be booked later
	ChangedAt    time.Time  `json:"changedAt"`
	MandateID    string     `json:"mandateId"`         // of a debit
	OriginalID   string     `json:"originalPaymentId"` // of a refund
	Refunded     amountJSON `json:"refundedAmount"`    // empty if nothing is refunded
}

// Matches is the first page of a search.
type Matches struct {
	Payments []Payment `json:"payments"`
	Certain  bool      `json:"certain"` // there is no payment with the key, and there will be none
	Reason   string    `json:"reason"`  // why that is not certain
}

// Search finds the partner's payments by an encoded query, such as date=2026-11-11.
func (p *Partner) Search(query string) (found Matches, err error) {
	err = p.get("/v1/payments?"+query, &found)
	return found, err
}

func (p *Partner) get(path string, into any) error {
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	if err := p.call("GET", path, "", nil, nil, resp); err != nil {
		return err
	}
	if err := json.Unmarshal(resp.Body(), into); err != nil {
		return fmt.Errorf("flow: the answer to GET %s: %w", path, err)
	}
	return nil
}

// Get returns a payment's details.
func (p *Partner) Get(id string) (Payment, error) {
	var d Payment
	return d, p.get(payments+"/"+id, &d)
}

// Status returns the state of a payment.
func (p *Partner) Status(id string) (Status, error) {
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	var s Status
	if err := p.call("GET", payments+"/"+id+"/status", "", nil, nil, resp); err != nil {
		return s, err
	}
	if err := json.Unmarshal(resp.Body(), &s); err != nil {
		return s, fmt.Errorf("flow: the answer to a look at a status: %w", err)
	}
	s.Stale = stale(resp)
	return s, nil
}

// Cancel cancels a payment that nobody has confirmed. If certain is false, the bank does not know yet whether the
// payment was cancelled.
func (p *Partner) Cancel(id string) (certain bool, err error) { return p.delete(payments + "/" + id) }

func (p *Partner) delete(path string) (certain bool, err error) {
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	if err := p.call("DELETE", path, "", nil, nil, resp); err != nil {
		return false, err
	}
	return resp.StatusCode() == fasthttp.StatusNoContent, nil
}

// Report fetches the report of a month, written as YYYY-MM, and decodes it.
func (p *Partner) Report(month string, into any) error { return p.get("/v1/reports/"+month, into) }

// Statement decodes the partner's statement of a day, such as 2026-11-11. A long one needs Options.BodyMax.
func (p *Partner) Statement(date string, into any) error { return p.get("/v1/statements/"+date, into) }

// Keys returns the public keys for the signatures of webhooks.
func (p *Partner) Keys() ([]ed25519.PublicKey, error) {
	var j struct {
		Keys []struct {
			Key string `json:"key"`
		} `json:"keys"`
	}
	if err := p.get("/v1/notification-keys", &j); err != nil {
		return nil, err
	}
	keys := make([]ed25519.PublicKey, 0, len(j.Keys))
	for _, k := range j.Keys {
		key, err := ParseKey(k.Key)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// ParseKey reads a public key as the bank publishes it.
func ParseKey(text string) (ed25519.PublicKey, error) {
	raw, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(text, "whpk_"))
	if err != nil || len(raw) != ed25519.PublicKeySize {
		return nil, fmt.Errorf("flow: %.60q is not a public key of the form whpk_…", text)
	}
	return raw, nil
}
