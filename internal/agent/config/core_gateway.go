package config

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"strings"

	"netbank/core-adapter/corehttp"
	"netbank/internal/exit"
	"netbank/internal/secretfile"
)

// CoreGateway has the flags by which a node identifies itself to a gateway in front of a core that speaks JSON.
type CoreGateway struct {
	CoreAPIKeyFile      string `name:"core-api-key-file" help:"With --core-url: a file with the API key that every request carries." type:"path"`
	CoreAPIKeyHeader    string `name:"core-api-key-header" help:"The HTTP header that carries the API key." default:"X-API-Key"`
	CoreOAuthURL        string `name:"core-oauth-url" help:"With --core-url: the token endpoint for OAuth 2.0 client credentials."`
	CoreOAuthClientID   string `name:"core-oauth-client-id" help:"The client ID for --core-oauth-url."`
	CoreOAuthSecretFile string `name:"core-oauth-secret-file" help:"A file with the client secret for --core-oauth-url." type:"path"`
	CoreOAuthScope      string `name:"core-oauth-scope" help:"The scopes to ask --core-oauth-url for, with blanks between them."`
	CoreOAuthCA         string `name:"core-oauth-ca" help:"The authority that signs the certificate of --core-oauth-url (PEM file). Default: as for the core." type:"path"`
}

func (g *CoreGateway) check(json bool) error {
	oauth := g.CoreOAuthURL+g.CoreOAuthClientID+g.CoreOAuthSecretFile+g.CoreOAuthScope+g.CoreOAuthCA != ""
	switch {
	case !json && (oauth || g.CoreAPIKeyFile != ""):
		return exit.Usage("--core-api-key-file and --core-oauth-url are for a core that speaks JSON; give --core-url, or leave them out")
	case oauth && (g.CoreOAuthURL == "" || g.CoreOAuthClientID == "" || g.CoreOAuthSecretFile == ""):
		return exit.Usage("--core-oauth-url, --core-oauth-client-id and --core-oauth-secret-file must be given together")
	}
	return nil
}

// gatewaySecrets is what the files of a CoreGateway hold.
type gatewaySecrets struct {
	apiKey, clientSecret string
	authorities          *x509.CertPool // of the token endpoint
}

// CheckSecrets reads the files that the flags name.
func (g *CoreGateway) CheckSecrets() error {
	_, err := g.read()
	return err
}

func (g *CoreGateway) read() (s gatewaySecrets, err error) {
	if s.apiKey, err = readCoreSecret("--core-api-key-file", g.CoreAPIKeyFile); err != nil {
		return s, err
	}
	if s.clientSecret, err = readCoreSecret("--core-oauth-secret-file", g.CoreOAuthSecretFile); err == nil && g.CoreOAuthCA != "" {
		s.authorities, err = readCorePool("--core-oauth-ca", g.CoreOAuthCA)
	}
	return s, err
}

func readCoreSecret(flag, path string) (string, error) {
	secret, err := readLine(flag, path)
	if err == nil && path != "" && secret == "" {
		return "", FlagError(flag, secretfile.NoSecret(path))
	}
	return secret, err
}

func (g *CoreGateway) configure(config *corehttp.Config, credentials func() *CoreCredentials) {
	if g.CoreAPIKeyFile != "" {
		config.APIKey = &corehttp.APIKey{Header: g.CoreAPIKeyHeader, Value: func() string { return credentials().gateway.apiKey }}
	}
	if g.CoreOAuthURL == "" {
		return
	}
	config.OAuth = &corehttp.OAuth{
		TokenURL: g.CoreOAuthURL, ClientID: g.CoreOAuthClientID, Scopes: strings.Fields(g.CoreOAuthScope),
		Secret: func() string { return credentials().gateway.clientSecret },
	}
	if u, err := url.Parse(g.CoreOAuthURL); err == nil && (config.TLS != nil || g.CoreOAuthCA != "") { // the connector explains a bad URL
		config.OAuth.TLS = func() *tls.Config {
			c := credentials()
			return c.tlsTo(u, cmp.Or(c.gateway.authorities, c.authorities))
		}
	}
}
