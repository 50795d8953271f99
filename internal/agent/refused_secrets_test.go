package agent

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/corehttp"
	"netbank/core-adapter/guard"
	"netbank/internal/agent/config"
)

func TestTheCoresSecretIsBlamedOnlyIfItIsRefused(t *testing.T) {
	f := func(statuses map[string]int, oauth bool, want string) { // by path; the others are answered as a health check
		t.Helper()
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if status := statuses[r.URL.Path]; status != 0 {
				w.WriteHeader(status)
				return
			}
			io.WriteString(w, `{"status":"up"}`)
		}))
		defer server.Close()
		a := new(Agent)
		a.config.CoreConnection = config.CoreConnection{CoreURL: server.URL, CoreAcquirer: "1", CoreTerminal: "T", CoreAcceptor: "A"}
		if oauth {
			a.config.CoreGateway = config.CoreGateway{CoreOAuthURL: server.URL + "/token", CoreOAuthClientID: "bank", CoreOAuthSecretFile: "oauth.secret"}
		} else {
			a.config.CoreGateway = config.CoreGateway{CoreAPIKeyFile: "core.key", CoreAPIKeyHeader: "X-API-Key"}
		}
		link, err := a.config.Connect(config.ConnectOptions{Credentials: func() *config.CoreCredentials { return new(config.CoreCredentials) }})
		if err != nil {
			t.Fatal(err)
		}
		a.link = guard.New(link, guard.Config{NoInquiries: true})
		defer a.link.Close()
		debit := coreadapter.Debit{
			Reference: coreadapter.Reference{PaymentID: "019ab0c4-5b7e-7c3a-9d2f-0123456789ab", Transmission: "1111020000", STAN: 1, RRN: "01000000001A"},
			Account:   "1", Minor: 1, Currency: "CNY", CreditorAccount: "2",
		}
		for a.link.Trouble() == "" {
			select {
			case <-a.link.Turned():
			case <-time.After(time.Millisecond):
				if a.link.Up() > 0 && statuses[corehttp.PathDebit] != 0 {
					a.link.Debit(t.Context(), debit, time.Now().Add(time.Minute))
				}
			}
		}
		if got := a.refusedCoreSecret(); got != want {
			t.Errorf("%v: the file is %q, want %q; %s", statuses, got, want, a.link.Trouble())
		}
	}
	f(map[string]int{corehttp.PathHealth: http.StatusUnauthorized, corehttp.PathDebit: http.StatusUnauthorized}, false, "core.key")
	f(map[string]int{corehttp.PathDebit: http.StatusForbidden}, false, "core.key")
	f(map[string]int{"/token": http.StatusUnauthorized}, true, "oauth.secret")
	f(map[string]int{corehttp.PathHealth: http.StatusServiceUnavailable}, false, "")
	f(map[string]int{corehttp.PathDebit: http.StatusInternalServerError}, false, "")
	f(map[string]int{"/token": http.StatusInternalServerError}, true, "")
}
