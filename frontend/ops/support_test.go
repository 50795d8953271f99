package ops

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

func TestSupportPageAsksABrowserForTheTokenAndSaysWhatToTell(t *testing.T) {
	e := Explained{
		Reference: "7KQ2M-X9R4T", Code: "queue-full", Payment: "019ab0c4-5b7e-7c3a-9d2f-0123456789ab", Payee: "<b>Shop</b>", Amount: "CNY 128.00", State: "in-doubt", Status: "PDNG",
		Told: map[string][]string{"en": {"Many payments", "Nothing was charged."}}, Tell: map[string][]string{"zh-CN": {"结果尚未确定"}},
	}
	h, err := New(Config{
		Bank: &fakeBank{}, Gatherer: prometheus.NewRegistry(), Tokens: func() Tokens { return Tokens{token, supportToken} }, BankName: "Test bank", Logger: slog.New(slog.DiscardHandler),
		Why: func(reference string) (Explained, bool, error) {
			if reference == "7KQ2M-X9R05" {
				return e, false, &Elsewhere{Reference: reference, Node: 5, Operator: "https://10.0.0.5:9090"}
			}
			return e, reference == e.Reference, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	f := func(path, name, password string, code int, words ...string) {
		t.Helper()
		r := httptest.NewRequest("GET", "http://127.0.0.1:9090"+path, nil)
		if name != "" {
			r.SetBasicAuth(name, password)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != code {
			t.Errorf("%s: %d, want %d", path, w.Code, code)
		}
		if challenged := strings.HasPrefix(w.Header().Get("WWW-Authenticate"), "Basic "); challenged != (code == http.StatusUnauthorized && path != "/api/v1/status") {
			t.Errorf("%s asks the browser for a password: %v", path, challenged)
		}
		for _, word := range words {
			if !strings.Contains(w.Body.String(), word) {
				t.Errorf("%s lacks %q:\n%s", path, word, w.Body)
			}
		}
	}
	f("/support", "", "", 401, "support token", "--support-token-file", "--operator-token-file")
	f("/support", "anybody", "wrong", 401)
	f("/support", "anybody", supportToken, 200, "Look up", `name="q"`)
	f("/support", "anybody", token, 200, "Look up")
	f("/support?reference=7KQ2M-X9R4T", "anybody", supportToken, 200, "Nothing reached the core", "not yet known", "&lt;b&gt;Shop", "The page said", "Nothing was charged.", `lang="zh-CN"`, "结果尚未确定", "in doubt (PDNG)")
	f("/support?reference=7KQ2M-X9R05", "anybody", supportToken, 404, "node 5 has answered", "netbank why 7KQ2M-X9R05 --operator https://10.0.0.5:9090", "https://10.0.0.5:9090/support?reference=7KQ2M-X9R05")
	f("/support?reference=other", "anybody", supportToken, 404, "Ask the customer for the payment&#39;s number")
	f("/api/v1/status", "anybody", token, 401) // a password that a browser sends by itself opens nothing else
	h = newPort(t, &fakeBank{})                // where there is no support token nobody is sent to look for it
	if said := send(h, "GET", "/support", "", "").Body.String(); strings.Contains(said, "support token") || !strings.Contains(said, "--operator-token-file") {
		t.Error(said)
	}
}

func TestEveryCodeHasAMeaningForWhoWorksAtTheBank(t *testing.T) {
	f := func(code string) {
		t.Helper()
		if code != "" && explain("meaning", code) == nil {
			t.Errorf("nobody is told what %q means", code)
		}
	}
	for r := gate.Reason(1); r < gate.Reasons; r++ {
		f(r.String())
	}
	for _, code := range []string{"busy", "address", "rate", "provider-refused", "provider-again", "provider-down"} { // of the pages
		f(code)
	}
	for r := journal.ReasonNone; r <= journal.ReasonCoreUnavailable; r++ {
		f(r.String())
	}
	for s := journal.StateNone; s <= journal.StateReversing; s++ {
		f(s.String())
	}
}
