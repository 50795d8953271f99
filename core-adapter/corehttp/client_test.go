package corehttp

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	coreadapter "netbank/core-adapter"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeCore answers health checks itself, and everything else as the test says.
type fakeCore struct {
	*httptest.Server
	requests atomic.Int64 // other than health checks
	sick     atomic.Bool
}

func newFakeCore(t *testing.T, handle http.HandlerFunc) *fakeCore {
	core := new(fakeCore)
	core.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, PathHealth) {
			if !core.sick.Load() {
				io.WriteString(w, `{"status":"up"}`)
			}
			return
		}
		core.requests.Add(1)
		body, _ := io.ReadAll(r.Body) // so that the server notices when the client goes
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		handle(w, r)
	}))
	core.Config.ErrorLog = log.New(io.Discard, "", 0)
	t.Cleanup(core.Close)
	return core
}

func open(t *testing.T, cfg Config) *Client {
	t.Helper()
	c, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// connected returns a client whose core is up.
func connected(t *testing.T, cfg Config, handle http.HandlerFunc) (*Client, *fakeCore) {
	t.Helper()
	core := newFakeCore(t, handle)
	core.Start()
	cfg.URL = core.URL + cfg.URL
	c := open(t, cfg)
	<-c.Turned()
	return c, core
}

func approve(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, about("approved")) }

func debit(ctx context.Context, c *Client) coreadapter.Answer {
	return c.Debit(ctx, testDebit(), time.Now().Add(time.Minute))
}

func expect(t *testing.T, a coreadapter.Answer, want string) {
	t.Helper()
	if got := summary(a); got != want {
		t.Errorf("got %s (%v), want %s", got, a.Err, want)
	}
	if (a.Word == coreadapter.NotSent) != (a.Elapsed == 0) || a.Err != nil && strings.Contains(a.Err.Error(), account) {
		t.Errorf("%s took %v, with the error %v", a.Word, a.Elapsed, a.Err)
	}
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for limit := time.Now().Add(time.Minute); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatal("never: " + what)
		}
	}
}

func TestAtMostOneDebit_WhateverComesBackOnAReusedConnection(t *testing.T) {
	f := func(wire, want string) {
		t.Helper()
		c, core := connected(t, Config{}, func(w http.ResponseWriter, _ *http.Request) {
			socket, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(socket, wire)
			socket.Close()
		})
		if err := c.Ping(t.Context()); err != nil { // leaves an idle connection, on which a Transport might retry
			t.Fatal(err)
		}
		expect(t, debit(t.Context(), c), want)
		if n := core.requests.Load(); n != 1 {
			t.Errorf("the core got %d requests", n)
		}
	}
	f("", "in-doubt lost")
	f("HTTP/1.1 200 OK\r\nContent-Length: 999\r\n\r\n"+about("approved"), "in-doubt lost")
	f("HTTP/1.1 307 Moved\r\nLocation: /elsewhere\r\nContent-Length: 0\r\n\r\n", "in-doubt 96 core=307")
	f("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n\r\n"+about("approved"), "approved 00")
	f("HTTP/1.1 204 No Content\r\n\r\n", "in-doubt 96 unreadable")
	f(account+"\r\n\r\n", "in-doubt 96 unreadable")
	f("HTTP/1.1 200 OK\r\n\r\n"+about("approved")+strings.Repeat(" ", BodyMax), "in-doubt 96 unreadable")
	f("HTTP/1.1 200 OK\r\nX: "+strings.Repeat("x", headerMax+BodyMax), "in-doubt 96 unreadable")
}

func TestSendBy_NothingIsWrittenAfterIt(t *testing.T) {
	arrived, finish := make(chan struct{}), make(chan struct{})
	c, core := connected(t, Config{ConnsMax: 1}, func(w http.ResponseWriter, r *http.Request) {
		close(arrived)
		<-finish
		approve(w, r)
	})
	expect(t, c.Debit(t.Context(), testDebit(), time.Now()), "not-sent late")
	expect(t, c.Debit(t.Context(), testDebit(), time.Time{}), "not-sent late")
	first := make(chan coreadapter.Answer)
	go func() { first <- debit(t.Context(), c) }()
	<-arrived
	expect(t, c.Debit(t.Context(), testDebit(), time.Now().Add(100*time.Millisecond)), "not-sent busy")
	close(finish)
	expect(t, <-first, "approved 00")
	if n := core.requests.Load(); n != 1 {
		t.Errorf("the core got %d requests", n)
	}
}

func TestAnInvalidDebitIsNotSent(t *testing.T) {
	c, core := connected(t, Config{}, approve)
	for _, spoil := range []func(*coreadapter.Debit){
		func(d *coreadapter.Debit) { d.Minor = 0 },
		func(d *coreadapter.Debit) { d.Currency = "RMB" },
		func(d *coreadapter.Debit) { d.Account += "0" },
		func(d *coreadapter.Debit) { d.Account = "62x2" },
		func(d *coreadapter.Debit) { d.RRN = "" },
		func(d *coreadapter.Debit) { d.PaymentID = "" },
		func(d *coreadapter.Debit) { d.Remittance = strings.Repeat("x", BodyMax) },
	} {
		d := testDebit()
		spoil(&d)
		expect(t, c.Debit(t.Context(), d, time.Now().Add(time.Minute)), "not-sent invalid")
	}
	if n := core.requests.Load(); n != 0 {
		t.Errorf("the core got %d requests", n)
	}
}

func TestLateAnswersAreReportedAndLeaveRoomForOtherCalls(t *testing.T) {
	giveUp, finish, late := make(chan context.CancelFunc, 1), make(chan struct{}), make(chan coreadapter.LateAnswer, 3)
	c, _ := connected(t, Config{ConnsMax: 2, OnLate: func(l coreadapter.LateAnswer) { late <- l }}, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == PathDebit {
			(<-giveUp)()
			<-finish
		}
		approve(w, r)
	})
	for range 3 {
		ctx, cancel := context.WithCancel(t.Context())
		giveUp <- cancel
		expect(t, debit(ctx, c), "in-doubt silent")
	}
	expect(t, c.Inquire(t.Context(), testDebit()), "approved 00")
	close(finish)
	l := <-late
	expect(t, l.Answer, "approved 00")
	if l.Reference != testDebit().Reference {
		t.Errorf("the late answer is about %+v", l.Reference)
	}
}

func TestAConnectionThatTheCoreHasClosedTakesNoDebit(t *testing.T) {
	c, core := connected(t, Config{URL: "/bank/"}, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/bank"+PathDebit {
			approve(w, r)
		}
	})
	expect(t, debit(t.Context(), c), "approved 00")
	k := c.takeIdle()
	c.slots <- struct{}{}
	c.release(k, true)
	core.CloseClientConnections()
	eventually(t, "the close is noticed", k.ended.Load)
	expect(t, debit(t.Context(), c), "approved 00")
}

func TestHealthFollowsTheCore(t *testing.T) {
	c, core := connected(t, Config{}, approve)
	core.sick.Store(true) // a bare 200
	<-c.Turned()
	if c.Up() != 0 || !strings.Contains(c.Trouble(), PathHealth) {
		t.Errorf("up %d, trouble %q", c.Up(), c.Trouble())
	}
	expect(t, c.Debit(t.Context(), testDebit(), time.Now().Add(100*time.Millisecond)), "not-sent down")
	core.sick.Store(false)
	expect(t, debit(t.Context(), c), "approved 00") // it waits for the core
	if <-c.Turned(); c.Up() == 0 || c.Trouble() != "" {
		t.Errorf("up %d, trouble %q", c.Up(), c.Trouble())
	}
	core.Close()
	<-c.Turned()
	expect(t, c.Inquire(t.Context(), testDebit()), "not-sent down")
	if _, err := c.Balance(t.Context(), account, "CNY"); !errors.Is(err, coreadapter.ErrNotConnected) || !strings.Contains(c.Trouble(), "refused") {
		t.Errorf("balance: %v; trouble %q", err, c.Trouble())
	}
}

func TestCloseEndsCallsUnderWay(t *testing.T) {
	arrived := make(chan struct{})
	c, _ := connected(t, Config{}, func(_ http.ResponseWriter, r *http.Request) {
		close(arrived)
		<-r.Context().Done()
	})
	go func() {
		<-arrived
		c.Close()
	}()
	expect(t, debit(t.Context(), c), "in-doubt lost")
	expect(t, debit(t.Context(), c), "not-sent closed")
}

func TestRenewedCertificatesTakeEffect(t *testing.T) {
	core := newFakeCore(t, approve)
	core.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	core.StartTLS()
	trusted := x509.NewCertPool()
	trusted.AddCert(core.Certificate())
	var current atomic.Pointer[tls.Config]
	current.Store(&tls.Config{RootCAs: x509.NewCertPool()})
	c := open(t, Config{URL: core.URL, TLS: current.Load})
	eventually(t, "the core's certificate is refused", func() bool { return strings.Contains(c.Trouble(), "unknown authority") })
	current.Store(&tls.Config{RootCAs: trusted})
	eventually(t, "the core demands a certificate", func() bool { return strings.Contains(c.Trouble(), "certificate required") })
	expect(t, c.Debit(t.Context(), testDebit(), time.Now().Add(100*time.Millisecond)), "not-sent down")
	current.Store(&tls.Config{RootCAs: trusted, Certificates: core.TLS.Certificates})
	expect(t, debit(t.Context(), c), "approved 00")
}

func TestABadConfigurationIsRefusedWithItsRemedy(t *testing.T) {
	f := func(cfg Config, want string) {
		t.Helper()
		if _, err := cfg.complete(); !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %q", cfg.URL, err, want)
		}
	}
	secured := func() *tls.Config { return new(tls.Config) }
	f(Config{URL: "127.0.0.1:8583"}, "write it like")
	f(Config{URL: "http://core.example"}, "not on loopback")
	f(Config{URL: "https://core.example"}, "--core-pin or --core-ca")
	f(Config{URL: "http://127.0.0.1", TLS: secured}, "write https://")
	f(Config{URL: "https://bank:secret@core.example", TLS: secured}, "has a user")
	f(Config{URL: "https://core.example?key=secret", TLS: secured}, "a query")
	f(Config{URL: "http://127.0.0.1", APIKey: &APIKey{Header: "X-Key: secret"}}, "only the name")
	f(Config{URL: "http://127.0.0.1", APIKey: &APIKey{Header: "authorization"}, OAuth: new(OAuth)}, "sets itself")
	f(Config{URL: "http://127.0.0.1", OAuth: &OAuth{TokenURL: "http://login.example/token"}}, "write https://")
	f(Config{URL: "http://127.0.0.1", OAuth: &OAuth{TokenURL: "https://bank:secret@login.example"}}, "without a user")
	f(Config{URL: "http://127.0.0.1", ConnsMax: -1}, "give 1 to")
}
