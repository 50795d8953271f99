package egress

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"netbank/internal/dialer"
)

// serveNames makes every name lead to 127.0.0.N, or fail if N is 0.
func serveNames(t *testing.T, n *atomic.Int32) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	system := net.DefaultResolver
	t.Cleanup(func() {
		net.DefaultResolver = system
		conn.Close()
	})
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.DialUDP("udp", nil, conn.LocalAddr().(*net.UDPAddr))
	}}
	go func() {
		for {
			var m dnsmessage.Message
			packet := make([]byte, 512)
			size, from, err := conn.ReadFrom(packet)
			if err != nil || m.Unpack(packet[:size]) != nil {
				return
			}
			m.Response = true
			m.Authoritative = true
			if q, last := m.Questions[0], byte(n.Load()); last == 0 {
				m.RCode = dnsmessage.RCodeServerFailure
			} else if q.Type == dnsmessage.TypeA {
				m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, last}}}}
			}
			packet, _ = m.Pack()
			conn.WriteTo(packet, from)
		}
	}()
}

func TestTheDialledAddressIsChecked_WhetherNewOrRemembered(t *testing.T) {
	var answer atomic.Int32
	var allowed atomic.Bool
	server := newNetwork(t).server
	serveNames(t, &answer)
	transport := NewTransport(server.Client().Transport.(*http.Transport), func(ip netip.Addr) bool { return ip.String() == "127.0.0.1" && allowed.Load() }, nil)
	f := func(last int32, allow bool, want error) {
		t.Helper()
		answer.Store(last)
		allowed.Store(allow)
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, strings.Replace(server.URL, "127.0.0.1", "example.com", 1), nil)
		r.Close = true
		got, err := transport.RoundTrip(r)
		if err == nil {
			got.Body.Close()
		}
		if !errors.Is(err, want) {
			t.Error(err)
		}
	}
	f(1, false, ErrAddress)
	f(1, true, nil)
	f(0, true, nil)
	f(0, false, ErrAddress)
	if slow := dialer.Default.Slow(); len(slow) > 0 {
		t.Errorf("a partner's name raises a warning: %v", slow)
	}
}
