//go:build slow

package conformance

import (
	"crypto/x509"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"netbank/core-adapter/corelink"
	"netbank/core-adapter/dialect"
)

func TestFailuresOfASignOnAreToldApart(t *testing.T) {
	codec, err := dialect.Default().Bind(identity)
	if err != nil {
		t.Fatal(err)
	}
	// serve gets each connection after the first bytes; nil: nothing listens.
	f := func(serve func(net.Conn), secured bool, want Failure) *Diagnosis {
		t.Helper()
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		if serve == nil {
			l.Close()
		}
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				go func() {
					defer c.Close()
					_, _ = c.Read(make([]byte, 4096))
					serve(c)
				}()
			}
		}()
		link := corelink.Config{Addr: l.Addr().String(), Acquirer: "1", Terminal: "T", Acceptor: "A", Conns: 4}
		if secured {
			link.Credentials = func() *corelink.Credentials { return &corelink.Credentials{Pins: []*x509.Certificate{{}}} }
		}
		wait := 10 * time.Second
		if want == Silence {
			wait = 300 * time.Millisecond
		}
		r, err := CheckSignOn(t.Context(), link, codec, wait)
		if err != nil || r == nil || r.Result != Failed || r.SignOn.Failure != want || r.SignOn.Accepted || r.SignOn.Tried > GuessesMax {
			t.Fatalf("want %s, got %+v (%v)", want, r, err)
		}
		return r.SignOn
	}
	says := func(text string) func(net.Conn) { return func(c net.Conn) { _, _ = io.WriteString(c, text) } }
	f(nil, false, ConnectionRefused)
	f(says(""), true, TLS)
	f(says("\x15\x03\x03\x00\x02\x02\x46"), false, TLS)
	f(says("HTTP/1.1 400 Bad Request\r\n\r\n"), false, HTTP)
	f(func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }, false, Silence)
	if d := f(says(""), false, HangUp); d.Tried < 100 || d.Dialect != "" {
		t.Errorf("%d other dialects were tried, and this one found: %q", d.Tried, d.Dialect)
	}
	d := f(says("0025ISO0810"+"0000000002000000"+"30"), false, Unreadable)
	if want := "a length of 4 bytes (ascii), a header of 3 bytes, the type 0810 (ascii), and a bitmap (hex)"; d.Analysis != want || !strings.Contains(d.Dialect, "{hex:49534F}") {
		t.Errorf("got %+v, want %q and its header", d, want)
	}
}
