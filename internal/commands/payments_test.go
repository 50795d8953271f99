package commands

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// After a restore, a payment that is missing in half a list looks like one that only the core knows.
func TestPaymentsAreListedAsAWholeOrNotAtAll(t *testing.T) {
	whole := true
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/payments" || r.Header.Get("Authorization") != "Bearer "+secret {
			t.Errorf("asked for %s", r.URL)
		}
		_, _ = io.WriteString(w, "{\"paymentId\":\"1\"}\n{\"paymentId\":\"2\"}\n")
		_ = http.NewResponseController(w).Flush()
		if !whole {
			panic(http.ErrAbortHandler)
		}
	}))
	defer node.Close()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := func(wantCode int, words string) {
		t.Helper()
		code, out, said := try("", false, "payments", "--operator="+node.URL, "--operator-token-file="+token)
		if code != wantCode || strings.Count(out, "\n") != 2 || !strings.Contains(said, words) {
			t.Errorf("%d\n%s%s", code, out, said)
		}
	}
	f(0, "2 payments\n")
	whole = false
	f(1, "the list is not complete")
}
