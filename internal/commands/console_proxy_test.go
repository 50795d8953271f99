package commands

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// proxyTo returns a function that makes a browser's request through the proxy, and checks the answer.
func proxyTo(t *testing.T, nodes ...string) func(method, path string, status int, text string) {
	o := &operator{Operator: strings.Join(nodes, ","), OperatorTokenFile: filepath.Join(t.TempDir(), "token")}
	if err := os.WriteFile(o.OperatorTokenFile, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	proxy := consoleProxy(o)
	return func(method, path string, status int, text string) {
		t.Helper()
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, path, nil)
		r.Header = http.Header{"User-Agent": {"Firefox"}, "Authorization": {"Bearer other"}, "Cookie": {"netbank-loopback=x; netbank-console=y; netbank-console-language=en"}}
		if proxy.ServeHTTP(w, r); w.Code != status || !strings.Contains(w.Body.String(), text) {
			t.Errorf("%s %s: %d %s\nwant %d %s", method, path, w.Code, w.Body, status, text)
		}
	}
}

func TestConsole_OnlyPagesAreAskedForAndOnlyAsTheOperator(t *testing.T) {
	f := proxyTo(t, serving(t, func(w http.ResponseWriter, r *http.Request) {
		if r.UserAgent() != "" {
			t.Errorf("the node takes %q for a browser, and prefixes the cookie of the language", r.UserAgent())
		}
		fmt.Fprintln(w, r.URL, r.Header["Authorization"], r.Header["Cookie"], r.Host)
	}))
	f("GET", "/events?q=a", 200, "/events?q=a [Bearer "+secret+"] [netbank-console-language=en] 127.0.0.1:")
	f("GET", "/api/v1/backup", 403, "only the console's pages")
	f("GET", "/%61pi/v1/backup", 403, "only the console's pages")
	f("POST", "/sign-in", 403, "another token")
}

func TestConsole_ADeadNodeIsLeftAndItsChangeIsNotRepeated(t *testing.T) {
	var dead atomic.Bool
	f := proxyTo(t, serving(t, func(w http.ResponseWriter, r *http.Request) {
		if dead.Load() || r.Method == http.MethodPost {
			hangUp(w, r)
		}
		fmt.Fprint(w, "first")
	}), serving(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "second") }))
	f("GET", "/", 200, "first")
	f("POST", "/actions/level/preview", 502, "may have been made")
	dead.Store(true)
	f("GET", "/", 200, "second")
	dead.Store(false)
	f("GET", "/", 200, "second")
}

func TestConsole_AWrongTokenGetsNoLink(t *testing.T) {
	refusing := serving(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	if code, out, said := tryAt(t, []string{refusing}, "console", "--no-browser"); code != exitDenied || out != "" {
		t.Errorf("exit code %d: %s%s", code, out, said)
	}
}

func TestConsole_EndsWithItsLinkOrItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for opened, want := range map[bool]time.Duration{false: 5 * time.Minute, true: 8 * time.Hour} {
			began := time.Now()
			err := awaitConsoleEnd(t.Context(), &terminal{out: io.Discard}, func() bool { return opened })
			if time.Since(began) != want || (err == nil) != opened {
				t.Errorf("opened: %t; it ends after %v with %v", opened, time.Since(began), err)
			}
		}
	})
}
