package egress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"
)

// lookUpTimeout is how long a host's name is looked up before a tunnel is opened. A network whose only way out is a proxy
// may have no answer for it.
const lookUpTimeout = 500 * time.Millisecond

// Proxy is an HTTP proxy that opens tunnels (CONNECT).
type Proxy struct {
	address *url.URL
	route   func(*url.URL) (*url.URL, error) // gives nil for the hosts that are reached directly
	lookUp  func(ctx context.Context, network, host string) ([]netip.Addr, error)

	// CurrentCredentials, unless it is nil, is asked for each request. Its USER:PASSWORD wins over those of NewProxy.
	CurrentCredentials func() string
}

// NewProxy returns the proxy at [http[s]://][USER:PASSWORD@]HOST[:PORT]. credentials, unless empty, are USER:PASSWORD without
// percent-encoding. direct lists the hosts, domains and networks that are reached without it, as NO_PROXY does; loopback
// always is.
func NewProxy(address, credentials string, direct []string) (*Proxy, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
		// Neither the address nor err is quoted: they may hold a password.
		return nil, errors.New("egress: the proxy's address is not http://HOST:PORT or https://HOST:PORT; in a password before the host, percent-encode / ? # and %")
	}
	if credentials != "" {
		user, password, ok := strings.Cut(credentials, ":")
		if !ok || u.User != nil {
			return nil, errors.New("egress: give the proxy's credentials as USER:PASSWORD, and not also in its address")
		}
		u.User = url.UserPassword(user, password)
	}
	rules := httpproxy.Config{HTTPSProxy: u.Scheme + "://" + u.Host, NoProxy: strings.Join(direct, ",")}
	return &Proxy{address: u, route: rules.ProxyFunc(), lookUp: net.DefaultResolver.LookupNetIP}, nil
}

// String returns the proxy's address without credentials.
func (p *Proxy) String() string { return p.address.Scheme + "://" + p.address.Host }

// currentAddress returns the proxy's address with credentials.
func (p *Proxy) currentAddress(*http.Request) (*url.URL, error) {
	address := *p.address
	if p.CurrentCredentials != nil {
		if user, password, ok := strings.Cut(p.CurrentCredentials(), ":"); ok {
			address.User = url.UserPassword(user, password)
		}
	}
	return &address, nil
}

func (p *Proxy) serves(to *url.URL) bool {
	via, _ := p.route(to)
	return via != nil
}

// check refuses a tunnel to a host that is, or here resolves to, an address that is not allowed. A name that only the proxy
// can resolve passes: the host must still show a certificate for it before anything is sent.
func (p *Proxy) check(ctx context.Context, target string, allowed func(netip.Addr) bool) error {
	host, _, _ := net.SplitHostPort(target)
	ctx, cancel := context.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	addresses, _ := p.lookUp(ctx, "ip", host) // which returns an IP address as it is
	for _, ip := range addresses {
		if !allowed(ip.Unmap()) {
			return ErrAddress
		}
	}
	return nil
}

// RefusedError means that the proxy has not opened a tunnel.
type RefusedError struct{ Status int }

func (e *RefusedError) Error() string {
	remedy := "check that it allows this host and port"
	if e.Status == http.StatusProxyAuthRequired {
		remedy = "check the proxy's user name and password"
	}
	return fmt.Sprintf("egress: the proxy answered with status %d; %s", e.Status, remedy)
}
