package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

func tokens() (operator, support string) { return strings.Repeat("o", 32), strings.Repeat("s", 32) }

func TestSignIn_LeadsToNoOtherSite(t *testing.T) {
	for _, address := range []string{"", "https://other.example/", "//other.example", "///other.example", `/\other.example`, "/%2fother.example", "/\t/other.example", "javascript:x", "/api/v1/backup", "/sign-in"} {
		if got := localAddress(address); got != "/" {
			t.Errorf("%q leads to %q", address, got)
		}
	}
}

func TestSession_ExpiresAndStaysEndedWhenItsSignOutIsForgotten(t *testing.T) {
	now := time.Now()
	s := newSessions(tokens)
	s.now = func() time.Time { return now }
	start := func(as api.Permission) *http.Request {
		now = now.Add(time.Second)
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
		s.start(w, r, api.Identity{Permission: as}, s.token(as))
		r.AddCookie(w.Result().Cookies()[0])
		return r
	}
	valid := func(r *http.Request) bool { _, ok := s.of(r); return ok }
	operator, expires := start(api.PermissionOperator), now.Add(SessionLifetime)
	var ended []*http.Request
	for range journal.SignOutsMax + 2 {
		r := start(api.PermissionSupport)
		in, _ := s.of(r)
		s.end(in)
		ended = append(ended, r)
	}
	if valid(ended[0]) || valid(ended[2]) || !valid(start(api.PermissionSupport)) {
		t.Errorf("the first is valid: %v", valid(ended[0]))
	}
	if now = expires.Add(-time.Second); !valid(operator) {
		t.Error("the operator's session has ended early")
	}
	if now = expires; valid(operator) {
		t.Error("the operator's session has not expired")
	}
}

func FuzzSessionCookie(f *testing.F) {
	for _, seed := range []string{"", "...", "operator.99999999999.A.B", "support.-1..", ".1.2.3.4"} {
		f.Add(seed)
	}
	s := newSessions(tokens)
	f.Fuzz(func(t *testing.T, value string) {
		r := httptest.NewRequest("GET", "/", nil)
		r.Header.Set("Cookie", "netbank-console="+value)
		if _, ok := s.of(r); ok {
			t.Errorf("%q is a session", value)
		}
	})
}
