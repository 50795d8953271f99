package egress

import (
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
)

const (
	credentials = "bank:p@ss/w#rd"
	receiver    = "https://example.com/hook" // the name in httptest's certificate; only the proxy below resolves it
)

// network is a server, and a proxy whose every tunnel leads to it. Nothing leaves this machine.
type network struct {
	server, proxy *httptest.Server
	tunnels       atomic.Int32
}

func newNetwork(t *testing.T) *network {
	n := &network{server: httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") != "" {
			t.Error("the proxy's credentials have reached the server")
		}
	}))}
	t.Cleanup(n.server.Close)
	n.proxy = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte(credentials)) {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		if r.Method != http.MethodConnect || r.Host != "example.com:443" {
			t.Errorf("the proxy got %s %s", r.Method, r.Host)
		}
		n.tunnels.Add(1)
		to, err := net.Dial("tcp", n.server.Listener.Addr().String())
		if err != nil {
			t.Error(err)
			return
		}
		defer to.Close()
		from, _, _ := http.NewResponseController(w).Hijack()
		defer from.Close()
		io.WriteString(from, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(from, to)
		io.Copy(to, from)
	}))
	t.Cleanup(n.proxy.Close)
	return n
}

// get makes two requests. The name of the receiver resolves here to loopback, or not at all.
func (n *network) get(t *testing.T, to string, p *Proxy, resolves bool, allowed func(netip.Addr) bool) error {
	if p != nil {
		p.lookUp = func(context.Context, string, string) ([]netip.Addr, error) {
			if resolves {
				return []netip.Addr{netip.IPv6Loopback()}, nil
			}
			return nil, errors.New("no such host")
		}
	}
	transport := NewTransport(n.server.Client().Transport.(*http.Transport), allowed, p)
	defer transport.CloseIdleConnections()
	for range 2 {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, to, nil)
		answer, err := transport.RoundTrip(r)
		if err != nil {
			return err
		}
		answer.Body.Close()
	}
	return nil
}

func mustProxy(t *testing.T, address, credentials string, direct ...string) *Proxy {
	t.Helper()
	p, err := NewProxy(address, credentials, direct)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func nowhere(netip.Addr) bool { return false }

func TestProxy_CarriesRequestsThroughOneTunnel(t *testing.T) {
	n := newNetwork(t)
	host := n.proxy.Listener.Addr().String()
	for i, p := range []*Proxy{mustProxy(t, n.proxy.URL+"/", credentials), mustProxy(t, host, credentials), mustProxy(t, "http://bank:p%40ss%2Fw%23rd@"+host, "")} {
		if err := n.get(t, receiver, p, false, nowhere); err != nil || int(n.tunnels.Load()) != i+1 || p.String() != n.proxy.URL {
			t.Errorf("%v: %v, %d tunnels", p, err, n.tunnels.Load())
		}
	}
}

func TestAddressesAreCheckedWithAndWithoutAProxy(t *testing.T) {
	n := newNetwork(t)
	p := mustProxy(t, n.proxy.URL, credentials)
	for _, err := range []error{n.get(t, receiver, p, true, nowhere), n.get(t, n.server.URL, p, true, nowhere), n.get(t, n.server.URL, nil, true, nowhere), n.get(t, "ftp://"+n.server.Listener.Addr().String(), p, true, nil)} {
		if !errors.Is(err, ErrAddress) {
			t.Error(err)
		}
	}
	if err := n.get(t, n.server.URL, p, true, netip.Addr.IsLoopback); err != nil || n.tunnels.Load() != 0 {
		t.Errorf("loopback is not reached directly: %v, %d tunnels", err, n.tunnels.Load())
	}
	if err := n.get(t, receiver, p, true, netip.Addr.IsLoopback); err != nil {
		t.Error(err)
	}
}

func TestProxy_LeavesOutTheHostsThatAreReachedDirectly(t *testing.T) {
	p := mustProxy(t, "proxy.example:3128", "", ".bank.example", "192.0.2.0/24")
	for host, want := range map[string]bool{"shop.example": true, "198.51.100.1": true, "sms.bank.example": false, "192.0.2.7:8443": false, "localhost": false} {
		if p.serves(&url.URL{Scheme: "https", Host: host}) != want {
			t.Errorf("%s goes through the proxy: %t", host, !want)
		}
	}
}

func TestProxy_ErrorsNeverHoldThePassword(t *testing.T) {
	n := newNetwork(t)
	err := n.get(t, receiver, mustProxy(t, n.proxy.URL, "bank:hunter2"), false, nil)
	if refused, ok := errors.AsType[*RefusedError](err); !ok || refused.Status != http.StatusProxyAuthRequired || strings.Contains(err.Error(), "hunter2") {
		t.Error(err)
	}
	for _, bad := range [][2]string{
		{"socks5://bank:hunter2@proxy.example"},
		{"http://bank:hunter2#@proxy.example"},
		{"http://bank:12/hunter2@proxy.example"},
		{"bank:hunter2"},
		{"http://proxy.example", "hunter2"},
		{"http://bank:hunter2@proxy.example", "bank:hunter2"},
	} {
		if _, err := NewProxy(bad[0], bad[1], nil); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func TestProxy_UsesTheCurrentCredentials(t *testing.T) {
	n := newNetwork(t)
	for first, current := range map[string]string{"bank:old": credentials, credentials: ""} {
		p := mustProxy(t, n.proxy.URL, first)
		p.CurrentCredentials = func() string { return current }
		if err := n.get(t, receiver, p, false, nowhere); err != nil {
			t.Errorf("%q, then %q: %v", first, current, err)
		}
	}
}

func TestConnect_GoesTheWayOfARequestAndSendsNone(t *testing.T) {
	n := newNetwork(t)
	n.server.Config.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request was sent") })
	trusting := n.server.Client().Transport.(*http.Transport)
	trusting.MaxConnsPerHost = 1 // as the gateway's and the risk engine's clients have a limit
	connect := func(template *http.Transport, address string, p *Proxy) error {
		to, _ := url.Parse(address)
		return Connect(t.Context(), NewTransport(template, nil, p), to)
	}
	if err := connect(trusting, receiver, mustProxy(t, n.proxy.URL, credentials)); err != nil || n.tunnels.Load() != 1 {
		t.Errorf("%v, %d tunnels", err, n.tunnels.Load())
	}
	var refused *RefusedError
	if err := connect(trusting, receiver, mustProxy(t, n.proxy.URL, "bank:wrong")); !errors.As(err, &refused) {
		t.Errorf("with a wrong password: %v", err)
	}
	if err := connect(trusting, n.server.URL, nil); err != nil {
		t.Error(err)
	}
	if err := connect(new(http.Transport), n.server.URL, nil); err == nil || !strings.Contains(Failure(err), "certificate") {
		t.Errorf("without the authority: %v", err)
	}
}
