package dialer

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// zones has the response codes of names. Those that it lacks do not exist.
type zones map[string]dnsmessage.RCode

// serveNames makes a name server on loopback the system's only one.
func serveNames(t *testing.T, current *atomic.Pointer[zones]) {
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
		return net.Dial("udp", conn.LocalAddr().String())
	}}
	go func() {
		for packet := make([]byte, 1500); ; {
			n, from, err := conn.ReadFrom(packet)
			var m dnsmessage.Message
			if err != nil || m.Unpack(packet[:n]) != nil {
				return
			}
			q := m.Questions[0]
			code, listed := (*current.Load())[q.Name.String()]
			if !listed {
				code = dnsmessage.RCodeNameError
			}
			m.Header = dnsmessage.Header{ID: m.ID, Response: true, RecursionAvailable: true, RCode: code}
			if code == dnsmessage.RCodeSuccess && q.Type == dnsmessage.TypeA {
				header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
				m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}}}}
			}
			reply, _ := m.Pack()
			conn.WriteTo(reply, from)
		}
	}()
}

// search is package net with "search a.test b.test", which only /etc/resolv.conf could set. It reports the error of the bare name.
func search(via *net.Resolver, ctx context.Context, host string) (ips []net.IPAddr, err error) {
	if strings.HasSuffix(host, ".") {
		return via.LookupIPAddr(ctx, host)
	}
	for _, domain := range []string{".a.test.", ".b.test.", "."} {
		ips, err = via.LookupIPAddr(ctx, host+domain)
		if failure, ok := err.(*net.DNSError); !ok || failure.IsTemporary && via.StrictErrors {
			break
		}
	}
	return ips, err
}

func TestKnownAddress_IsForgottenOnlyIfItsOwnDomainDeniesTheName(t *testing.T) {
	const first, second = "gateway.a.test.", "gateway.b.test."
	const has, fails, refuses = dnsmessage.RCodeSuccess, dnsmessage.RCodeServerFailure, dnsmessage.RCodeRefused
	var current atomic.Pointer[zones]
	serveNames(t, &current)
	r := &Resolver{query: search}
	f := func(step string, z zones, known bool) {
		t.Helper()
		current.Store(&z)
		r.mu.Lock()
		n := r.begin("gateway")
		pending := n.pending
		r.mu.Unlock()
		<-pending
		r.mu.Lock()
		defer r.mu.Unlock()
		if (len(n.ips) > 0) != known {
			t.Errorf("%s: the addresses are %v, the error is %v", step, n.ips, n.err)
		}
	}
	f("the first domain has the name", zones{first: has}, true)
	f("its server fails", zones{first: fails}, true)
	f("its server refuses", zones{first: refuses}, true)
	f("the name is deleted", zones{}, false)
	f("a later domain has it, behind one that fails", zones{first: fails, second: has}, true)
	f("both fail", zones{first: fails, second: fails}, true)
	f("it is deleted there", zones{first: fails}, false)
}
