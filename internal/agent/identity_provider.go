package agent

import (
	"context"
	"crypto/tls"
	"net/http"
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
