package banktest

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/internal/agent/certs"
	"netbank/internal/lab/provider"
)

func TestANodeStaysReadyAndSaysWhatIsWrongWithItsProvider(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 2)
		var serving atomic.Pointer[provider.Provider]
		issuer := b.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if p := serving.Load(); p != nil {
				p.ServeHTTP(w, r)
				return
			}
			<-r.Context().Done()
		}))
		serve := func(issuer string) {
			serving.Store(provider.New(provider.Config{Issuer: issuer, ClientID: "bank", ClientSecret: "right"}))
			time.Sleep(10 * time.Second)
		}
		want := func(up string, words ...string) string {
			m.Helper()
			metrics := string(b.Send(http.MethodGet, b.Demo.Operator.URL+"/metrics", ""))
			if !b.Answers(b.Demo.Operator.URL+"/readyz") || !strings.Contains(metrics, "\nnetbank_identity_provider_up "+up) {
				m.Errorf("the node is not ready, or its metric is not %s", up)
			}
			return b.Operate(0, []string{"status", "--json"}, words...)
		}
		file := filepath.Join(m.TempDir(), "secret")
		must(m, os.WriteFile(file, []byte("wrong"), 0o600))
		b.Flags = []string{"--oidc-issuer", issuer, "--oidc-client-id", "bank", "--oidc-secret-file", file, "--oidc-customer-claim", "id"}
		b.Open()
		b.Pay(b.Customer(0), "with-a-password", flow.ToldSettled)
		time.Sleep(time.Second)
		want("0", "provider-unreachable", "has not answered in time")
		serve(issuer + "/")
		want("0", "provider-issuer-differs", issuer+`/\"`, issuer+`\"`)
		serve(issuer)
		want("0", "provider-refuses-client")
		must(m, os.WriteFile(file, []byte("right"), 0o600))
		time.Sleep(2 * certs.FilesReadEvery)
		if said := want("1"); strings.Contains(said, `"provider-`) {
			m.Errorf("status says %s", said)
		}
	})
}
