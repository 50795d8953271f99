package kubernetes

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"netbank/frontend/edge"
	"netbank/internal/pki"
)

// service simulates the API server for the pod netbank-fallback-0.
type service struct {
	endpoints   map[string]bool // whether each pod is ready
	label       *string
	patches     int
	losesAnswer bool // of a patch that it applies
	refuses     bool
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case s.refuses:
		w.WriteHeader(http.StatusForbidden)
	case r.Method == http.MethodGet && r.FormValue("labelSelector") == "kubernetes.io/service-name=netbank-customers":
		slices := []string{`{"endpoints":null}`}
		for name, ready := range s.endpoints {
			slices = append(slices, fmt.Sprintf(`{"endpoints":[{"conditions":{"ready":%v},"targetRef":{"name":%q}}]}`, ready, name))
		}
		fmt.Fprintf(w, `{"items":[%s]}`, strings.Join(slices, ","))
	case r.Method == http.MethodPatch && r.URL.Path == "/api/v1/namespaces/bank/pods/netbank-fallback-0":
		var patch struct {
			Metadata struct{ Labels map[string]*string }
		}
		_ = json.NewDecoder(r.Body).Decode(&patch)
		s.label = patch.Metadata.Labels["app.kubernetes.io/name"]
		s.patches++
		if s.losesAnswer {
			w.WriteHeader(http.StatusGatewayTimeout)
		}
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

func TestFallback_IsSelectedOnlyWhileNoNodeIsReady(t *testing.T) {
	s := &service{label: new("netbank")} // from before a restart
	fallback := Fallback{Pod: "netbank-fallback-0", api: clientOf(t, s), logger: slog.New(slog.DiscardHandler)}
	f := func(endpoints map[string]bool, wantSelected bool) {
		t.Helper()
		s.endpoints = endpoints
		err := fallback.follow(t.Context())
		wantReady := !s.refuses && !s.losesAnswer
		selected := s.label != nil && *s.label == "netbank"
		if selected != wantSelected || fallback.current.Load() != wantReady || (err == nil) != wantReady {
			t.Errorf("%v: selected %v, ready %v, error %v", endpoints, selected, fallback.current.Load(), err)
		}
	}
	oneWorker := map[string]bool{"netbank-coordinator-0": false, "netbank-worker-a": true, "netbank-fallback-0": true}
	leaderless := map[string]bool{"netbank-coordinator-0": false, "netbank-fallback-0": true, "netbank-fallback-1": true}
	f(oneWorker, false)
	f(leaderless, true)
	f(nil, true)
	if s.patches != 2 {
		t.Errorf("%d patches for two changes", s.patches)
	}
	s.refuses = true
	f(oneWorker, true) // but not ready
	s.refuses = false
	f(oneWorker, false)
	s.losesAnswer = true
	f(leaderless, true)
	s.losesAnswer = false
	f(oneWorker, false)
}

// startFallback returns the functions that connect a customer and a partner.
func startFallback(t *testing.T) (customer, partner func(proxyHeader string) net.Conn) {
	authority, err := pki.NewAuthority("test", 1)
	must(t, err)
	pair, err := authority.Issue("api", 1, "api.bank.example")
	must(t, err)
	dir := t.TempDir()
	f := Fallback{
		PartnerCert: filepath.Join(dir, "tls.crt"), PartnerKey: filepath.Join(dir, "tls.key"),
		Pod: "netbank-fallback-0", api: clientOf(t, new(service)), logger: slog.New(slog.DiscardHandler),
	}
	must(t, os.WriteFile(f.PartnerCert, pair.Cert, 0o600))
	must(t, os.WriteFile(f.PartnerKey, pair.Key, 0o600))
	customers, err := edge.Listen("127.0.0.1:0", fallbackLimits(), f.logger)
	must(t, err)
	partners, err := edge.Listen("127.0.0.1:0", fallbackLimits(), f.logger)
	must(t, err)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- f.serve(ctx, customers, partners) }()
	t.Cleanup(func() {
		stop()
		must(t, <-ended)
	})
	dial := func(l net.Listener, proxyHeader string) net.Conn {
		conn, err := net.Dial("tcp", l.Addr().String())
		must(t, err)
		_, err = io.WriteString(conn, proxyHeader)
		must(t, err)
		return conn
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.Cert)
	customer = func(proxyHeader string) net.Conn { return dial(customers, proxyHeader) }
	partner = func(proxyHeader string) net.Conn {
		return tls.Client(dial(partners, proxyHeader), &tls.Config{RootCAs: roots, ServerName: "api.bank.example"})
	}
	return customer, partner
}

func TestFallback_RefusesEveryRequestAndKeepsNoConnection(t *testing.T) {
	customer, partner := startFallback(t)
	f := func(conn net.Conn, request string, want ...string) {
		t.Helper()
		defer conn.Close()
		_, err := io.WriteString(conn, request)
		must(t, err)
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		must(t, err)
		var answer strings.Builder
		must(t, resp.Write(&answer))
		if resp.StatusCode != http.StatusServiceUnavailable || !resp.Close || resp.Header.Get("Retry-After") == "" {
			t.Errorf("%.80q:\n%s", request, &answer)
		}
		for _, text := range want {
			if !strings.Contains(answer.String(), text) {
				t.Errorf("%.80q: %q is missing in\n%s", request, text, &answer)
			}
		}
	}
	page := []string{"Refresh: 5", "Cache-Control: no-store", "text/html", "请稍后再试", "This request has not reached the bank"}
	problem := []string{"application/problem+json", `"code":"SERVICE_UNAVAILABLE"`, `"reason":"no-leader"`, "repeat it with the same key", `"reference":"`}
	for _, proxyHeader := range []string{"", "PROXY TCP4 192.0.2.1 192.0.2.2 1234 443\r\n"} {
		f(customer(proxyHeader), "GET /pay?s=1 HTTP/1.1\r\nHost: a\r\nCookie: other="+strings.Repeat("x", 12_000)+"\r\n\r\n", page...)
		f(customer(proxyHeader), "POST /confirm HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 192.0.2.1\r\nContent-Length: 3\r\n\r\na=b", page...)
		f(partner(proxyHeader), "POST /v1/mandates/1/debits HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}", problem...)
		f(partner(proxyHeader), "GET /v1/payments HTTP/1.1\r\nHost: a\r\nX-Request-ID: 7a9cc75d-9884-4b90-827a-bed391a41303\r\n\r\n", `"requestId":"7a9cc75d-9884-4b90-827a-bed391a41303"`)
	}
}
