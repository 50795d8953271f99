package egress

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"syscall"

	"netbank/internal/dialer"
)

// ErrAddress means that a host is, or resolves to, an address to which the request may not go.
var ErrAddress = errors.New("egress: the address leads to a place that is not allowed")

// Transport is an http.RoundTripper that checks where its connections lead.
type Transport struct {
	plain, secure, tunnel *http.Transport
	proxy                 *Proxy
	resolver              *dialer.Resolver
}

// NewTransport returns a transport with the settings of template, whose TLSHandshakeTimeout also bounds a dial. HTTPS goes
// only to the addresses that are allowed, or to any if that is nil. proxy may be nil.
func NewTransport(template *http.Transport, allowed func(netip.Addr) bool, proxy *Proxy) *Transport {
	t := &Transport{proxy: proxy, resolver: dialer.Default}
	if allowed != nil {
		// Others choose these names, which must neither displace the bank's own nor raise a warning about its name servers.
		t.resolver = new(dialer.Resolver)
	}
	t.plain = dialing(template, t.resolver, netip.Addr.IsLoopback)
	t.secure = dialing(template, t.resolver, allowed)
	t.tunnel = dialing(template, t.resolver, nil)
	if proxy == nil {
		return t
	}
	t.tunnel.Proxy = proxy.currentAddress
	if allowed != nil {
		// Of the transport's hooks, only this one knows the target and runs once for each connection.
		t.tunnel.GetProxyConnectHeader = func(ctx context.Context, _ *url.URL, target string) (http.Header, error) {
			return nil, proxy.check(ctx, target, allowed)
		}
	}
	t.tunnel.OnProxyConnectResponse = func(_ context.Context, _ *url.URL, _ *http.Request, answer *http.Response) error {
		if answer.StatusCode != http.StatusOK {
			return &RefusedError{answer.StatusCode}
		}
		return nil
	}
	return t
}

// dialing returns a copy of template that checks each address just before it connects, whatever a name resolves to.
func dialing(template *http.Transport, resolver *dialer.Resolver, allowed func(netip.Addr) bool) *http.Transport {
	d := &dialer.Dialer{Net: net.Dialer{Timeout: template.TLSHandshakeTimeout}, Resolver: resolver}
	if allowed != nil {
		d.Net.Control = func(_, address string, _ syscall.RawConn) error {
			if to, err := netip.ParseAddrPort(address); err != nil || !allowed(to.Addr().Unmap()) {
				return ErrAddress
			}
			return nil
		}
	}
	t := template.Clone()
	t.DialContext = d.DialContext
	return t
}

// route returns the way to a URL, and what is dialled on it.
func (t *Transport) route(to *url.URL) (via *http.Transport, dialled *url.URL, _ error) {
	switch {
	case to.Scheme == "http":
		return t.plain, to, nil
	case to.Scheme != "https":
		return nil, nil, fmt.Errorf("%w: %s", ErrAddress, to.Scheme)
	case t.proxy != nil && t.proxy.serves(to):
		return t.tunnel, t.proxy.address, nil
	}
	return t.secure, to, nil
}

// Connect opens a new connection as a request to a URL would, with its tunnel and its TLS handshake, and closes it without a
// request. The transport must be a *Transport or an *http.Transport.
func Connect(ctx context.Context, transport http.RoundTripper, to *url.URL) error {
	switch t := transport.(type) {
	case *Transport:
		via, dialled, err := t.route(to)
		if err != nil {
			return err
		}
		if err := Connect(ctx, via, to); err != nil {
			return t.resolver.Explain(dialled.String(), err)
		}
		return nil
	case *http.Transport:
		// net/http does not count such a connection against the limit, but counts its end, and then panics.
		unlimited := t.Clone()
		unlimited.MaxConnsPerHost = 0
		conn, err := unlimited.NewClientConn(ctx, to.Scheme, net.JoinHostPort(to.Hostname(), to.Port()))
		if err == nil {
			conn.Close()
		}
		return err
	}
	return fmt.Errorf("egress: a %T cannot connect without a request: %w", transport, errors.ErrUnsupported)
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	via, dialled, err := t.route(r.URL)
	if err != nil {
		return nil, err
	}
	answer, err := via.RoundTrip(r)
	if err != nil {
		return nil, t.resolver.Explain(dialled.String(), err)
	}
	return answer, nil
}

// CloseIdleConnections closes unused connections.
func (t *Transport) CloseIdleConnections() {
	t.plain.CloseIdleConnections()
	t.secure.CloseIdleConnections()
	t.tunnel.CloseIdleConnections()
}

// Failure describes an error of RoundTrip for the log. It passes on only errors of the connection: others may quote what the
// server sent, and this may contain the request.
func Failure(err error) string {
	var certificate *tls.CertificateVerificationError
	var connection *net.OpError
	var proxy *RefusedError
	switch {
	case errors.As(err, &proxy):
		return proxy.Error()
	case errors.As(err, &certificate):
		return certificate.Error()
	case errors.As(err, &connection):
		return connection.Error()
	}
	return "no proper answer"
}
