package edge

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/valyala/fasthttp"
)

// largeHeaders runs a server for 36 KiB of headers that answers with its own cookie, and returns how to connect to it.
func largeHeaders(t *testing.T, encrypted bool) func() net.Conn {
	t.Helper()
	limits := Limits{HeaderBytes: 36 << 10, OwnCookies: "own"}
	ln, err := Listen("127.0.0.1:0", limits, quiet())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	if encrypted {
		ln.Encrypt(certificate())
	}
	fail := func(ctx *fasthttp.RequestCtx, status int) {
		ctx.SetStatusCode(status)
		fmt.Fprintf(ctx, "%s %s", ctx.RequestURI(), ctx.Request.Header.Peek("Accept-Language"))
	}
	go NewServer("test", func(ctx *fasthttp.RequestCtx) { ctx.Write(ctx.Request.Header.Cookie("own")) }, fail, limits, quiet()).Serve(ln)
	return func() net.Conn {
		c, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		if encrypted {
			return tls.Client(c, &tls.Config{InsecureSkipVerify: true})
		}
		return c
	}
}

// withCookies sends a request whole before it reads, as browsers do, and returns the status and the body.
func withCookies(t *testing.T, c net.Conn, path, cookies string) string {
	t.Helper()
	if _, err := fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: x\r\naccept-language: zh-CN\r\nCookie: %s\r\n\r\n", path, cookies); err != nil {
		t.Fatal(err)
	}
	r, err := http.ReadResponse(bufio.NewReaderSize(c, 16), nil)
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(r.Body)
	return fmt.Sprintf("%d %s", r.StatusCode, body)
}

func TestCookiesOfOtherSitesDoNotGetInTheWay(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		dial := largeHeaders(t, encrypted)
		c := dial()
		for _, others := range []string{
			"a=" + strings.Repeat("x", 32<<10), strings.Repeat("a=b; ", 6000) + "c=d", "a=b\r\nCookie: " + strings.Repeat("a=b;", 600) + "\r\nCookie: c=d",
			`a={"b":"c\"d", "e":[1]}`, `a="b`, "名=值", "a=\xc3\xa9\xff", "nameless", "=;;", "a=b=c,d e\tf", "a=own=2", "not-own=2",
		} {
			for _, cookies := range []string{others + "; own=1", "own=1; " + others} {
				if got := withCookies(t, c, "/", cookies); got != "200 1" {
					t.Errorf("%.40q: %s", cookies, got)
				}
			}
		}
		for i, cookies := range []string{strings.Repeat("x", 37<<10), strings.Repeat("x", 700<<10), strings.Repeat("own=1;", FieldsMax)} {
			if i > 0 {
				c = dial()
			}
			if got := withCookies(t, c, "/pay/1?s=2", cookies); got != "431 /pay/1?s=2 zh-CN" {
				t.Errorf("%d bytes: %s", len(cookies), got)
			}
		}
	}
}

func TestEverythingIsBounded_AnIdleConnectionKeepsNoLargeHeader(t *testing.T) {
	dial := largeHeaders(t, false)
	live := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // what is in pools survives one
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	const connections, most = 200, 12 << 10
	before := live()
	for range connections {
		withCookies(t, dial(), "/", "a="+strings.Repeat("x", 32<<10))
	}
	each := (live() - before) / connections
	if t.Logf("%d bytes for each connection, with its client", each); each > most {
		t.Errorf("at most %d are allowed", most)
	}
}

// FuzzReadAhead checks that reading ahead changes no byte, and that any beginning of a request can be restored.
func FuzzReadAhead(f *testing.F) {
	f.Add([]byte("GET /a?b HTTP/1.1\r\nAccept-Language: zh\r\nCookie: " + strings.Repeat("x", 100)))
	f.Add([]byte("  HTTP/\r\n:"))
	f.Fuzz(func(t *testing.T, sent []byte) {
		a, from := readAhead{start: make([]byte, 0, 64)}, iotest.DataErrReader(bytes.NewReader(sent))
		var got []byte
		for size := 1; ; size += 7 {
			b := make([]byte, size)
			n, err := a.read(from, b)
			if got = append(got, b[:n]...); err != nil {
				break
			}
		}
		if !bytes.Equal(got, sent) {
			t.Errorf("%q", got)
		}
		var r fasthttp.Request
		a.restore(&r)
		r.URI()
	})
}

func TestEverythingIsBounded_UnfinishedRequestsReplaceEachOtherAndNoIdleConnection(t *testing.T) {
	limits := Limits{HeaderBytes: 36 << 10, ReadTimeout: time.Hour, IdleTimeout: time.Hour, ConnectionAge: time.Hour}
	ln, err := Listen("127.0.0.1:0", limits, quiet())
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	ln.unfinishedMax = 3
	go NewServer("test", func(*fasthttp.RequestCtx) {}, nil, limits, quiet()).Serve(ln)
	idle := dial(t, ln.Addr().String())
	idle.ask()
	for n := range int64(9) {
		io.WriteString(dial(t, ln.Addr().String()), []string{"G", "GET / HTTP/1.1\r\nA: ", "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\na"}[n%3])
		await(t, "the connection", func() bool { return ln.unfinished.Load() == min(n+1, 3) && ln.Shed() == uint64(max(n-2, 0)) })
	}
	if idle.ask() {
		t.Error("the answer closes the connection")
	}
}
