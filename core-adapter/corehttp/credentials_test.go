package corehttp

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// setting is a text that a test replaces while the client runs.
type setting struct{ atomic.Pointer[string] }

func (s *setting) set(text string) { s.Store(&text) }
func (s *setting) get() string     { return *s.Load() }

// demanding approves requests that have a header with this value.
func demanding(header string, want *setting) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(header) != want.get() {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		approve(w, r)
	}
}

func tokenEndpoint(t *testing.T, secret func() string, handle http.HandlerFunc) *OAuth {
	endpoint := httptest.NewServer(handle)
	t.Cleanup(endpoint.Close)
	return &OAuth{TokenURL: endpoint.URL, ClientID: "bank", Scopes: []string{"pay"}, Secret: secret}
}

func TestEveryRequestCarriesThePresentAPIKey(t *testing.T) {
	var ours, theirs setting
	ours.set("first")
	theirs.set("first")
	c, core := connected(t, Config{APIKey: &APIKey{"X-API-Key", ours.get}}, demanding("X-API-Key", &theirs))
	expect(t, debit(t.Context(), c), "approved 00")
	theirs.set("second")
	expect(t, debit(t.Context(), c), "in-doubt 96 core=401")
	ours.set("second")
	expect(t, debit(t.Context(), c), "approved 00")
	if n := core.requests.Load(); n != 3 {
		t.Errorf("the core got %d requests", n)
	}
}

func TestAtMostOneDebit_ARefusedTokenIsReplacedAndItsDebitNotRepeated(t *testing.T) {
	t.Parallel()
	var secret, bearer setting
	var issued atomic.Int64
	secret.set("one")
	oauth := tokenEndpoint(t, secret.get, func(w http.ResponseWriter, r *http.Request) {
		id, given, _ := r.BasicAuth()
		token := fmt.Sprintf("%s.%s.%s.%d", id, given, r.FormValue("scope"), issued.Add(1))
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":%q,"token_type":"bearer","expires_in":3600}`, token)
	})
	bearer.set("Bearer bank.one.pay.1")
	c, core := connected(t, Config{OAuth: oauth}, demanding("Authorization", &bearer))
	expect(t, debit(t.Context(), c), "approved 00")
	bearer.set("Bearer bank.one.pay.2")
	expect(t, debit(t.Context(), c), "in-doubt 96 core=401")
	expect(t, debit(t.Context(), c), "approved 00") // it waits for the new token
	if n := core.requests.Load(); n != 3 {
		t.Errorf("the core got %d requests", n)
	}
	secret.set("two")
	bearer.set("Bearer bank.two.pay.3")
	eventually(t, "the new secret is used", func() bool { token, _ := c.tokens.await(t.Context(), nil); return strings.Contains(token, "two") })
	expect(t, debit(t.Context(), c), "approved 00")
}

func TestSendBy_WithoutATokenNothingIsSent(t *testing.T) {
	const secret = "s3cret"
	f := func(trouble string, handle http.HandlerFunc) {
		t.Helper()
		core := newFakeCore(t, approve)
		core.Start()
		var log bytes.Buffer
		c := open(t, Config{URL: core.URL, OAuth: tokenEndpoint(t, func() string { return secret }, handle), Logger: slog.New(slog.NewTextHandler(&log, nil))})
		eventually(t, trouble, func() bool { return strings.Contains(c.Trouble(), trouble) })
		a := c.Debit(t.Context(), testDebit(), time.Now().Add(50*time.Millisecond))
		expect(t, a, "not-sent down")
		if c.Close(); core.requests.Load() != 0 || strings.Contains(log.String()+a.Err.Error(), secret) {
			t.Errorf("the core got %d requests; the error is %v, the log %s", core.requests.Load(), a.Err, &log)
		}
	}
	answering := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			io.WriteString(w, body)
		}
	}
	f("401 (invalid_client)", answering(401, `{"error":"invalid_client","error_description":"`+secret+` is wrong"}`))
	f("status 500", answering(500, `{"error":"`+secret+`"}`))
	f("no usable access_token", answering(200, `{"access_token":"a\r\nHost: b"}`))
	f("status 307", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
	})
	f("", func(_ http.ResponseWriter, r *http.Request) { // it hangs
		io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})
}
