package edge

import (
	"bytes"
	"net"
	"net/netip"
	"strings"
	"testing"
)

func requestWith(headers ...string) string {
	return "GET / HTTP/1.1\r\nHost: x\r\n" + strings.Join(append(headers, ""), "\r\n") + "\r\n"
}

const closing = "Connection: close"

func TestProxies_TheClientIsTheRightmostAddressThatIsNotTrusted(t *testing.T) {
	addr, _ := behind(t, quiet(), "10.0.0.0/8", "fd00::/64", "127.0.0.1")
	f := func(want, text string) {
		t.Helper()
		got := say(t, addr, text)
		if host, _, _ := net.SplitHostPort(got[strings.LastIndex(got, "\n")+1:]); host != want {
			t.Errorf("%q is answered with %q, want %s", text, got, want)
		}
	}
	const xff = "X-Forwarded-For: "
	for chain, want := range map[string]string{
		"203.0.113.7": "203.0.113.7", "203.0.113.7:4711": "203.0.113.7", "::ffff:203.0.113.7": "203.0.113.7",
		"2001:DB8::1": "2001:db8::1", "[2001:db8::1]": "2001:db8::1", `"[2001:db8::1]:443"`: "2001:db8::1", "fe80::1%eth0": "fe80::1",
		"192.0.2.1, 203.0.113.7": "203.0.113.7", "10.0.0.1,203.0.113.7,\t10.0.0.2 , fd00::2": "203.0.113.7", "<script>, 203.0.113.7": "203.0.113.7",
		",203.0.113.7,, ": "203.0.113.7", "10.0.0.1, 10.0.0.2": "10.0.0.1",
		"192.0.2.1, unknown": "127.0.0.1", "192.0.2.1, unix:, 10.0.0.2": "10.0.0.2", "": "127.0.0.1",
		"192.0.2.1\r\nx-forwarded-for: 203.0.113.7\r\nX-Forwarded-For: 10.0.0.2": "203.0.113.7",
		"203.0.113.7\r\nForwarded: for=192.0.2.1\r\nX-Real-IP: 192.0.2.1":        "203.0.113.7",
	} {
		f(want, requestWith(xff+chain, closing))
	}
	// Balancers send many clients' requests over one connection.
	f("203.0.113.8", requestWith(xff+"203.0.113.7")+requestWith(xff+"203.0.113.8", closing))
	for _, version := range []byte{1, 2} {
		f("203.0.113.7", header(t, version, "203.0.113.7:4711")+requestWith(xff+"192.0.2.1", closing))
		f("192.0.2.1", header(t, version, "10.0.0.2:4711")+requestWith(xff+"192.0.2.1", closing))
		f("10.0.0.2", header(t, version, "10.0.0.2:4711")+requestWith(xff+"192.0.2.1")+requestWith(closing))
	}
	f("2001:db8::1", "PROXY TCP6 2001:db8::1 2001:db8::2 4711 443\r\n"+requestWith(closing))
	f("203.0.113.7", "PROXY TCP6 ::ffff:203.0.113.7 ::ffff:192.0.2.1 4711 443\r\n"+requestWith(closing))
	f("127.0.0.1", "PROXY UNKNOWN\r\n"+requestWith(closing))
	// A balancer passes a trailer on unchanged.
	for _, announced := range []string{"", "Trailer: X-Forwarded-For\r\n"} {
		chunked := "POST / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n" + xff + "203.0.113.7\r\n" + announced + "Transfer-Encoding: chunked\r\n\r\n0\r\n" + xff + "192.0.2.1\r\n\r\n"
		if got := say(t, addr, chunked); strings.Contains(got, "192.0.2.1") {
			t.Errorf("a trailer names the client: %q", got)
		}
	}
}

// FuzzForwarded checks that nothing which a client writes changes the address that its balancer appends.
func FuzzForwarded(f *testing.F) {
	for _, seed := range []string{"", "10.0.0.1", `"`, "[::1", "1.2.3.4:5,,"} {
		f.Add([]byte(seed))
	}
	proxies, balancer := Proxies{netip.MustParsePrefix("10.0.0.0/8")}, netip.MustParseAddr("10.0.0.1")
	f.Fuzz(func(t *testing.T, own []byte) {
		if !proxies.client(balancer, [][]byte{own}).IsValid() {
			t.Error("no address")
		}
		if got := proxies.client(balancer, [][]byte{own, append(bytes.Clone(own), ", 203.0.113.7"...)}); got.String() != "203.0.113.7" {
			t.Error(got)
		}
	})
}

func TestOperatorsAreToldIfAllClientsComeThroughAProxyThatIsNotTrusted(t *testing.T) {
	addr, ln := behind(t, quiet(), "10.0.0.9")
	for range suspectForwarded {
		if ln.ProxyAdvice() != "" {
			t.Fatal("a few customers with proxies of their own are enough")
		}
		say(t, addr, request)
	}
	if got := ln.ProxyAdvice(); !strings.Contains(got, "a proxy at 127.0.0.1 that is not in --proxy-from") {
		t.Errorf("%q", got)
	}
	if say(t, addr, requestWith(closing)); ln.ProxyAdvice() != "" {
		t.Error("the advice stays after a customer who came directly")
	}
	f := func(peer string, forwarded bool, want string) {
		t.Helper()
		for range suspectSame {
			ln.observePeer(netip.MustParseAddr(peer), forwarded)
		}
		if got := ln.ProxyAdvice(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q", peer, got)
		}
	}
	f("100.64.0.7", false, "at 100.64.0.7")
	f("203.0.113.7", true, "through a proxy that")
	f("203.0.113.7", false, "")
	f("127.0.0.1", false, "")
}

func TestReadinessIsAnsweredWhoeverAsksAndHoweverBusyTheListenerIs(t *testing.T) {
	ln, err := Listen("127.0.0.1:0", Limits{}, quiet())
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	ready := make(chan bool, 1)
	ln.Trust(Proxies{netip.MustParsePrefix("127.0.0.1/32")})
	ln.AnswerReadiness(func() bool { return <-ready })
	go NewServer("test", nil, nil, Limits{RequestsInFlight: -1}, quiet()).Serve(ln) // it sheds every request
	f := func(is bool, text, status, body string) {
		t.Helper()
		ready <- is
		if got := say(t, ln.Addr().String(), text); !strings.HasPrefix(got, "HTTP/1.1 "+status) || !strings.HasSuffix(got, "\r\n\r\n"+body) {
			t.Errorf("%q is answered with %q", text, got)
		}
	}
	const check = "GET /readyz HTTP/1.0\r\n\r\n"
	f(true, check, "200", "ok\n")
	f(true, "OPTIONS /readyz HTTP/1.0\r\n\r\n", "200", "ok\n")
	f(true, header(t, 1, "203.0.113.7:4711")+"HEAD /readyz HTTP/1.1\r\nHost: 10.0.0.1:8080\r\nConnection: close\r\n\r\n", "200", "")
	f(false, "GET /readyz?verbose HTTP/1.0\r\n\r\n", "503", "not ready\n")
	ln.Drain(true)
	f(true, check, "503", "not ready\n")
	if m := ln.Mismatches(); m != (Mismatches{}) {
		t.Errorf("checks count as a balancer's mistakes: %+v", m)
	}
}
