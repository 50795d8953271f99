package loopback

import (
	"errors"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

const passed = http.StatusTeapot

func newGuard() *Guard {
	return NewGuard(4000, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(passed) }))
}

// expect makes a request with pairs of headers. No answer may be framed, stored, or named in a Referer.
func expect(t *testing.T, g *Guard, want int, method, address string, headers ...string) *http.Response {
	t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, address, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	if g.ServeHTTP(w, r); w.Code != want {
		t.Fatalf("%s %s %q: %d, want %d", method, address, headers, w.Code, want)
	}
	for name, value := range map[string]string{"Content-Security-Policy": "frame-ancestors 'none'", "Referrer-Policy": "no-referrer", "Cache-Control": "no-store"} {
		if got := w.Header().Get(name); got != value {
			t.Errorf("%s of an answer %d is %q", name, want, got)
		}
	}
	return w.Result()
}

func open(t *testing.T, g *Guard) (landing *url.URL, cookie *http.Cookie) {
	t.Helper()
	landing, _ = expect(t, g, 303, "GET", g.Link()).Location()
	return landing, expect(t, g, 200, "GET", landing.String()).Cookies()[0]
}

func TestLink_WorksOnce(t *testing.T) {
	g := newGuard()
	expect(t, g, 403, "GET", g.Link()+"x")
	expect(t, g, 403, "GET", "http://rebound.example:4000"+g.link.path)
	expect(t, g, 403, "HEAD", g.Link())
	expect(t, g, 403, "GET", g.Link(), "Sec-Purpose", "prefetch;prerender")
	landing, _ := open(t, g)
	expect(t, g, 403, "GET", g.Link())
	expect(t, g, 403, "GET", landing.String())
}

func TestLink_Expires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		early, late := newGuard(), newGuard()
		time.Sleep(LinkLifetime - time.Second)
		landing, c := open(t, early)
		time.Sleep(time.Second)
		expect(t, late, 403, "GET", late.Link())
		expect(t, early, passed, "GET", "http://"+landing.Host, "Cookie", c.Name+"="+c.Value)
	})
}

func TestPages_NeedTheNameTheCookieAndTheirOwnOrigin(t *testing.T) {
	g := newGuard()
	landing, c := open(t, g)
	f := func(want int, host string, headers ...string) {
		t.Helper()
		for _, method := range []string{"GET", "POST"} {
			expect(t, g, want, method, "http://"+host+"/scale", append([]string{"Cookie", c.Name + "=" + c.Value}, headers...)...)
		}
	}
	f(passed, landing.Host, "Sec-Fetch-Site", "same-origin", "Origin", "null")
	f(passed, landing.Host, "Sec-Fetch-Site", "none")
	f(403, landing.Host, "Cookie", "")
	f(403, landing.Host, "Cookie", c.Name+"="+newGuard().cookie)
	f(403, "rebound.example:4000", "Sec-Fetch-Site", "same-origin")
	f(403, "127.0.0.1:4000")
	f(403, g.link.host)
	f(403, landing.Host, "Sec-Fetch-Site", "cross-site")
	f(403, landing.Host, "Sec-Fetch-Site", "same-site")
	f(403, landing.Host, "Origin", "http://"+landing.Hostname()+":4001")
}

func TestCookie_GoesToNoHostThatAnotherUserCanName(t *testing.T) {
	g := newGuard()
	landing, c := open(t, g)
	jar, _ := cookiejar.New(nil)
	if jar.SetCookies(landing, []*http.Cookie{c}); len(jar.Cookies(landing)) != 1 || !c.HttpOnly || c.SameSite != http.SameSiteStrictMode {
		t.Errorf("the cookie is %v", c)
	}
	for _, host := range []string{"127.0.0.1:4001", "[::1]:4001", "localhost:4001", g.link.host, newGuard().landing.host} {
		if len(jar.Cookies(&url.URL{Scheme: "http", Host: host})) > 0 {
			t.Errorf("%s gets the cookie", host)
		}
	}
}

func TestListen_RefusesAPortThatAnotherHoldsOnIPv6(t *testing.T) {
	other, err := net.ListenTCP("tcp6", &net.TCPAddr{IP: net.IPv6loopback})
	if err != nil {
		t.Skipf("no IPv6: %v", err)
	}
	defer other.Close()
	if _, _, err := Listen(other.Addr().(*net.TCPAddr).Port); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("the error is %v", err)
	}
}

func TestOpenBrowser_TheLinkIsInAPrivateFileAndInNoArgument(t *testing.T) {
	dir, g := t.TempDir(), newGuard()
	t.Setenv("PATH", dir)
	t.Setenv("TMPDIR", dir)
	opener := filepath.Join(dir, "xdg-open")
	if err := errors.Join(os.WriteFile(opener, []byte("#!/bin/sh\necho \"$@\" >\"$0.args\""), 0o700), syscall.Mkfifo(opener+".args", 0o600)); err != nil {
		t.Fatal(err)
	}
	file, err := g.OpenBrowser()
	if err != nil {
		t.Fatal(err)
	}
	args, _ := os.ReadFile(opener + ".args")
	page, _ := os.ReadFile(file)
	if info, _ := os.Stat(file); string(args) != file+"\n" || info.Mode() != 0o600 || !strings.Contains(string(page), g.Link()) {
		t.Errorf("the arguments are %q, and the file is %v: %s", args, info.Mode(), page)
	}
}
