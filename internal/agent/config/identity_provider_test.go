package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func someProvider() IdentityProvider {
	return IdentityProvider{OIDCIssuer: "https://login.example/", OIDCClientID: "bank", OIDCSecretFile: "secret", OIDCCustomerClaim: "customer_id"}
}

func TestMistakesInTheProvidersFlagsAreRefused(t *testing.T) {
	f := func(want string, change func(*IdentityProvider)) {
		t.Helper()
		p := someProvider()
		change(&p)
		if err := p.CheckIdentityProvider(); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err), "hush") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	f("", func(*IdentityProvider) {})
	f("", func(p *IdentityProvider) { *p = IdentityProvider{OIDCScopes: []string{}} })
	f("", func(p *IdentityProvider) { p.OIDCIssuer = "http://127.0.0.1:8080/realms/bank" })
	f("", func(p *IdentityProvider) { p.OIDCCustomerClaim = "sub" })
	f("", func(p *IdentityProvider) { p.OIDCPasswordURL = "https://login.example/account#/security" })
	f("needs --oidc-issuer;", func(p *IdentityProvider) { p.OIDCIssuer = "" })
	f("needs --oidc-client-id, --oidc-customer-claim, --oidc-issuer, --oidc-secret-file;", func(p *IdentityProvider) { *p = IdentityProvider{OIDCPasskeys: true} })
	f("use https", func(p *IdentityProvider) { p.OIDCIssuer = "http://login.example" })
	f("https://HOST", func(p *IdentityProvider) { p.OIDCIssuer = "login.example" })
	f("without a password", func(p *IdentityProvider) { p.OIDCIssuer = "https://bank:hush@login.example" })
	f("a query", func(p *IdentityProvider) { p.OIDCIssuer += "?realm=bank" })
	f("probably https://login.example", func(p *IdentityProvider) { p.OIDCIssuer += ".well-known/openid-configuration" })
	f("users can often change", func(p *IdentityProvider) { p.OIDCCustomerClaim = "preferred_username" })
	f("describes the token", func(p *IdentityProvider) { p.OIDCCustomerClaim = "iat" })
	f("--oidc-password-url", func(p *IdentityProvider) { p.OIDCPasswordURL = "javascript:alert(1)" })
}

func TestAnEmptyClientSecretIsRefused(t *testing.T) {
	p := IdentityProvider{OIDCSecretFile: filepath.Join(t.TempDir(), "secret")}
	os.WriteFile(p.OIDCSecretFile, []byte("\n"), 0o600)
	if _, err := p.OIDCSecret(); err == nil {
		t.Error("it is accepted")
	}
}

func TestWorkersGetTheProvidersFlagsAndADrillDoesNot(t *testing.T) {
	c := Config{CustomerAddr: ":1", PartnerAddr: ":2", OperatorAddr: ":3", IdentityProvider: someProvider()}
	c.OIDCScopes = []string{"a", "b"}
	args, _ := c.WorkerArgs(1, "token")
	for _, want := range []string{"--oidc-issuer=https://login.example/", "--oidc-secret-file=secret", "--oidc-scopes=a,b"} {
		if !slices.Contains(args, want) {
			t.Errorf("%q lacks %s", args, want)
		}
	}
	c.DrillCore = "127.0.0.1:1"
	if err := c.IsolateDrill(); err != nil || c.HasProvider() || c.OIDCSecretFile != "" {
		t.Errorf("a drill has %+v: %v", c.IdentityProvider, err)
	}
}

func TestNodesMustAgreeOnTheProviderButNotOnThePathOfItsSecret(t *testing.T) {
	leader := Config{IdentityProvider: someProvider()}
	own := leader
	own.OIDCSecretFile = "elsewhere"
	own.OIDCCustomerClaim = "sub"
	own.OIDCPasskeys = true
	if got := DifferingRules(own.SettingChecksums(), leader.SettingChecksums()); !slices.Equal(got, []string{"--oidc-customer-claim", "--oidc-passkeys"}) {
		t.Errorf("they differ in %q", got)
	}
}
