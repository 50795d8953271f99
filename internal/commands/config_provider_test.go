package commands

import (
	"io"
	"log"
	"net/http/httptest"
	"strings"
	"testing"

	"netbank/internal/lab/provider"
)

func TestConfigCheckAsksTheIdentityProvider(t *testing.T) {
	n, _ := newNodeFiles(t)
	server := httptest.NewUnstartedServer(nil)
	issuer := "http://" + server.Listener.Addr().String()
	p := provider.New(provider.Config{
		Issuer: issuer, ClientID: "bank", ClientSecret: "right", ReturnURL: "http://localhost:8080/provider/return", SignedOutURL: "http://localhost:8080/signed-out",
	})
	server.Config.Handler = p
	server.Start()
	defer server.Close()
	untrusted := httptest.NewUnstartedServer(p)
	untrusted.Config.ErrorLog = log.New(io.Discard, "", 0)
	untrusted.StartTLS()
	defer untrusted.Close()
	n.write("right", "right\n", 0o600)
	n.write("wrong", "wrong\n", 0o600)
	n.write("open", "right\n", 0o644)
	n.text += "customer-url: http://localhost:8080\noidc-issuer: " + issuer + "\noidc-client-id: bank\noidc-secret-file: right\noidc-customer-claim: id\n"

	said := n.check("")
	for _, want := range []string{"http://localhost:8080/provider/return", "http://localhost:8080/signed-out", "the provider answers"} {
		if !strings.Contains(said, want) {
			t.Errorf("the check does not say %q:\n%s", want, said)
		}
	}
	n.check("oidc-issuer: "+issuer+"/", "error.*last slash")
	n.check("oidc-issuer: "+issuer+"/.well-known/openid-configuration", "error.*discovery document")
	n.check("oidc-issuer: "+untrusted.URL, "warning.*unknown authority")
	n.check("oidc-secret-file: wrong", "error.*invalid_client")
	n.check("oidc-secret-file: open", "error.*oidc-secret-file.*chmod")
	n.check("oidc-secret-in-body: true", "error.*invalid_client")
	n.check("oidc-customer-claim: email", "error.*users can often change")
	n.check("customer-url: http://localhost:8081", "warning.*sign-out link", "error.*register the return address http://localhost:8081/provider/return")
	p.SetDown(true)
	n.check("", "warning.*status 503")
}
