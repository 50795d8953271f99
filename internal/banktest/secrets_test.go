package banktest

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/internal/agent/certs"
)

func TestReplacedTokenReachesTheGatewayAndTheRiskEngineWithoutARestart(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 2)
		var shown sync.Map
		url := b.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			shown.Store(r.URL.Path, r.Header.Get("Authorization"))
			if r.URL.Path == "/gateway" {
				b.Gateway.ServeHTTP(w, r)
				return
			}
			io.WriteString(w, `{"result":{"decision":"allow"}}`)
		}))
		file := filepath.Join(m.TempDir(), "token")
		must(m, os.WriteFile(file, []byte("first"), 0o600))
		b.Dev.TOTPMax = "CNY=1.00"
		b.Dev.Gateway = url + "/gateway"
		b.Flags = []string{"--message-gateway-token-file", file, "--risk-url", url + "/risk", "--risk-token-file", file}
		b.Open()
		for customer, text := range []string{"second", ""} {
			must(m, os.WriteFile(file, []byte(text), 0o600))
			time.Sleep(2 * certs.FilesReadEvery)
			shown.Clear()
			page := askForCode(b, customer)
			texts, _ := b.Gateway.Texts(b.Demo.Customers[customer].Phone)
			page.submit("/code", map[string]string{"code": texts[0][:6]})
			for _, path := range []string{"/gateway", "/risk"} {
				if got, _ := shown.Load(path); got != "Bearer second" {
					m.Errorf("with %q in the file, %s got %q", text, path, got)
				}
			}
		}
		b.Operate(0, []string{"status"}, "--risk-token-file", "is empty")
	})
}

func TestStatusNamesTheFileOfASecretThatIsRefused(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 2)
		var status atomic.Int64
		engine := b.Serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(int(status.Load()))
			io.WriteString(w, `{"result":{"decision":"allow"}}`)
		}))
		file := filepath.Join(m.TempDir(), "token")
		must(m, os.WriteFile(file, []byte("first"), 0o600))
		b.Dev.TOTPMax = "CNY=1.00"
		b.OpenGateway()
		b.Flags = []string{"--message-gateway-token-file", file, "--risk-url", engine, "--risk-token-file", file}
		b.Open()
		named := func(service string, code int64) {
			time.Sleep(time.Second)
			said := b.Operate(0, []string{"status", "--json"})
			if strings.Contains(said, service+" refuses the secret in "+file) != (code == http.StatusUnauthorized) {
				m.Errorf("the %s answers with %d, and status says %s", service, code, said)
			}
		}
		for i, code := range []int64{http.StatusUnauthorized, http.StatusInternalServerError} {
			status.Store(http.StatusOK)
			b.Gateway.Refusal.Store(code)
			page := askForCode(b, i)
			named("message gateway", code)
			b.Gateway.Refusal.Store(0)
			time.Sleep(10 * time.Second)
			status.Store(code)
			texts, _ := b.Gateway.Texts(b.Demo.Customers[i].Phone)
			page.submit("/code", map[string]string{"code": texts[0][:6]})
			named("risk engine", code)
		}
	})
}
