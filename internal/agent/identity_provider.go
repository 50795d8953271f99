package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"strings"
	"time"

	"netbank/frontend/egress"
	"netbank/internal/oidc"
)

// firstProbeWait is how long a start waits for the identity provider, so that a new node does not tell its first customers of an outage.
const firstProbeWait = time.Second

// openIdentity creates the client of the identity provider, if there is one.
func (a *Agent) openIdentity(ctx context.Context) error {
	if !a.config.HasProvider() {
		return nil
	}
	client := a.newIdentityClient(a.files.OIDCSecret, a.files.Proxy)
	ctx, cancel := context.WithTimeout(ctx, firstProbeWait)
	defer cancel()
	client.Probe(ctx)
	a.identity.Store(client)
	return client.Register(a.registry)
}

// watchIdentity probes the identity provider, if there is one, until ctx is done.
func (a *Agent) watchIdentity(ctx context.Context) {
	if client := a.identity.Load(); client != nil {
		client.Run(ctx)
	}
}

func (a *Agent) newIdentityClient(secret func() string, proxy *egress.Proxy) *oidc.Client {
	c := &a.config
	transport := c.Lab.Transport()
	if transport == nil {
		transport = egress.NewTransport(&http.Transport{
			TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}, TLSHandshakeTimeout: oidc.RequestTimeout, MaxResponseHeaderBytes: 64 << 10,
			MaxIdleConnsPerHost: oidc.ExchangesMax, IdleConnTimeout: time.Minute, DisableCompression: true,
		}, nil, proxy)
	}
	return oidc.New(oidc.Config{
		Issuer: c.OIDCIssuer, ClientID: c.OIDCClientID, Secret: secret, SecretInBody: c.OIDCSecretInBody, Claim: c.OIDCCustomerClaim,
		Scopes: c.OIDCScopes, PublicURL: c.CustomerURL, Transport: transport, Explain: egress.Failure, Logger: a.logger,
	})
}

// checkIdentity asks the identity provider. Its outage is only a warning, because it must not keep a node from being installed.
func (k *checker) checkIdentity(ctx context.Context) {
	c := &k.config
	secret, secretErr := c.OIDCSecret()
	proxy, proxyErr := c.Proxy()
	if !c.HasProvider() || errors.Join(c.CheckIdentityProvider(), secretErr, proxyErr) != nil {
		return // other checks say why
	}
	base := strings.TrimSuffix(c.CustomerURL, "/")
	k.add(SeverityOK, "register at the identity provider: the return address %s, and the signed-out address %s", base+oidc.ReturnPath, base+oidc.SignedOutPath)
	mistakes, doubts := k.newIdentityClient(func() string { return secret }, proxy).Check(ctx)
	if doubts != nil {
		for doubt := range strings.SplitSeq(doubts.Error(), "\n") { // as errors.Join separates them
			k.add(SeverityWarning, "%s", doubt)
		}
	}
	if !k.failed(mistakes) && doubts == nil {
		k.add(SeverityOK, "--oidc-issuer: the provider answers, and does not refuse the client; only a sign-in can show that its tokens have %s", c.OIDCCustomerClaim)
	}
}
