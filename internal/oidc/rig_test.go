package oidc

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/oauth2"

	"netbank/internal/health"
	"netbank/internal/lab/provider"
)

const (
	issuer   = "https://login.bank.example/realms/bank"
	bankURL  = "https://pay.bank.example"
	secret   = "s3cret+/ %"
	customer = 7
)

type claims = map[string]json.RawMessage

// rig is a client and a simulated provider in virtual time. It is the transport between them, and so no request leaves the test.
type rig struct {
	*testing.T
	client   *Client
	provider *provider.Provider
	log      bytes.Buffer

	mu       sync.Mutex
	secret   string
	edit     func(claims)
	handlers map[string]http.HandlerFunc // by the path below the issuer; they take the provider's place
	requests map[string]int
}

// simulate runs a test with a client that has not asked its provider yet. change may be nil.
func simulate(t *testing.T, change func(*Config, *provider.Config), test func(*rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, secret: secret, edit: func(claims) {}, handlers: map[string]http.HandlerFunc{}, requests: map[string]int{}}
		theirs := provider.Config{
			Issuer: issuer, ClientID: "netbank", ClientSecret: secret, Claim: "customer_id", ReturnURL: bankURL + ReturnPath, SignedOutURL: bankURL + SignedOutPath,
			Authenticate: func(string, string) (uint64, bool) { return customer, true }, EditClaims: func(c claims) { r.edit(c) },
		}
		ours := Config{
			Issuer: issuer, ClientID: "netbank", Claim: "customer_id", PublicURL: bankURL, Transport: r, Logger: slog.New(slog.NewTextHandler(&r.log, nil)),
			Secret: func() string {
				r.mu.Lock()
				defer r.mu.Unlock()
				return r.secret
			},
		}
		if change != nil {
			change(&ours, &theirs)
		}
		r.provider = provider.New(theirs)
		r.client = New(ours)
		test(r)
	})
}

// running runs a test with a client that is up.
func running(t *testing.T, test func(*rig)) {
	t.Helper()
	simulate(t, nil, func(r *rig) {
		r.run()
		r.wantUp(true, "")
		test(r)
	})
}

func (r *rig) run() {
	go r.client.Run(r.Context())
	synctest.Wait()
}

func (r *rig) RoundTrip(request *http.Request) (*http.Response, error) {
	path := strings.TrimPrefix(request.URL.Path, "/realms/bank")
	r.mu.Lock()
	r.requests[path]++
	handler := r.handlers[path]
	r.mu.Unlock()
	if handler == nil {
		handler = r.provider.ServeHTTP
	}
	answer := httptest.NewRecorder()
	handler(answer, request.Clone(request.Context()))
	if err := request.Context().Err(); err != nil {
		return nil, err
	}
	return answer.Result(), nil
}

// handle replaces an endpoint; nil restores it.
func (r *rig) handle(path string, h http.HandlerFunc) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handlers[path] = h
}

// rewrite changes the good answers of an endpoint.
func (r *rig) rewrite(path string, change func(fields claims)) {
	r.handle(path, func(w http.ResponseWriter, request *http.Request) {
		answer := httptest.NewRecorder()
		r.provider.ServeHTTP(answer, request)
		var fields claims
		r.must(json.Unmarshal(answer.Body.Bytes(), &fields))
		if answer.Code == http.StatusOK {
			change(fields)
		}
		answerWith(answer.Code, string(encode(fields)))(w, request)
	})
}

func (r *rig) count(path string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.requests[path]
}

func (r *rig) setSecret(s string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.secret = s
}

func answerWith(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		w.Write([]byte(body))
	}
}

func redirectTo(address string) http.HandlerFunc {
	return http.RedirectHandler(address, http.StatusFound).ServeHTTP
}

func hang(_ http.ResponseWriter, request *http.Request) { <-request.Context().Done() }

func encode[T any](value T) json.RawMessage {
	text, _ := json.Marshal(value)
	return text
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// depart signs in at the provider, and returns the code.
func (r *rig) depart() (Trip, string) {
	r.Helper()
	trip := Trip{Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier()}
	address, err := r.client.SignInURL(trip, "state", "en")
	r.must(err)
	answer := httptest.NewRecorder()
	r.provider.ServeHTTP(answer, httptest.NewRequestWithContext(context.Background(), http.MethodPost, address, nil))
	back, err := url.Parse(answer.Header().Get("Location"))
	r.must(err)
	return trip, back.Query().Get("code")
}

// signIn makes a trip that has taken ten seconds.
func (r *rig) signIn() (uint64, error) {
	r.Helper()
	trip, code := r.depart()
	return r.client.Identify(trip, code, issuer, 10*time.Second)
}

func (r *rig) wantAccepted() {
	r.Helper()
	if id, err := r.signIn(); id != customer || err != nil {
		r.Fatalf("the trip names customer %d: %v", id, err)
	}
}

func (r *rig) wantRefused(kind error, why string) {
	r.Helper()
	if id, err := r.signIn(); id != 0 || !errors.Is(err, kind) || !strings.Contains(err.Error(), why) {
		r.Fatalf("got customer %d and %v; want %v, because of %q", id, err, kind, why)
	}
}

// wantUp also checks the condition; "" means none.
func (r *rig) wantUp(up bool, code health.Code, words ...string) {
	r.Helper()
	synctest.Wait()
	var got health.Condition
	if all := r.client.Conditions(); len(all) > 0 {
		got = all[0]
	}
	if r.client.Up() != up || got.Code != code {
		r.Fatalf("up is %v, with %q: %s; want %v, with %q", r.client.Up(), got.Code, got.Text, up, code)
	}
	for _, word := range words {
		if !strings.Contains(got.Text, word) {
			r.Errorf("%q lacks %q", got.Text, word)
		}
	}
}

// logged returns the log, once a probe that is due at this very moment has ended.
func (r *rig) logged() string {
	synctest.Wait()
	return r.log.String()
}
