package oidc

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/oauth2"
)

// Check looks for mistakes in the set-up, and signs nobody in. doubts are what may pass or be harmless, such as an outage.
func (c *Client) Check(ctx context.Context) (mistakes, doubts error) {
	defer c.http.CloseIdleConnections()
	f := c.probe(ctx)
	switch {
	case f == nil:
	case slices.Contains([]string{keyIssuerDiffers, keyClientRefused, keyEndpoint, keyNoKey}, f.why.Key):
		return errors.New(f.why.String()), nil
	default:
		return nil, fmt.Errorf("the identity provider cannot be checked: %s; check --oidc-issuer and --outbound-proxy, and that the system trusts its certificate", f.why)
	}
	m := c.metadata.Load()
	if !slices.Contains(m.ChallengeMethods, "S256") {
		doubts = errors.New("the identity provider does not announce PKCE with S256, which makes a stolen code useless; turn it on there")
	}
	switch {
	case !slices.Contains(m.ResponseTypes, "code"):
		return errors.New("the identity provider does not offer the code flow; turn it on there"), doubts
	case len(m.Algorithms) > 0 && !slices.ContainsFunc(m.Algorithms, isAccepted):
		return errors.New("the identity provider signs with none of RSA, ECDSA and Ed25519; turn one of them on there"), doubts
	}
	return c.checkDeparture(ctx, m), doubts
}

// checkDeparture asks for the sign-in form, as a browser does. A provider sends its refusal only to a return address that it knows
// (RFC 6749, section 4.1.2.1). Any other answer than that or status 400 tells nothing.
func (c *Client) checkDeparture(ctx context.Context, m *metadata) error {
	trip := Trip{Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier()}
	answer, _, f := c.fetch(ctx, c.authorizationURL(m, trip, rand.Text(), ""))
	if f != nil {
		return nil
	}
	returnURL := c.publicURL(ReturnPath)
	if answer.StatusCode == http.StatusBadRequest {
		return fmt.Errorf("the identity provider answers a sign-in with status 400; register the return address %s for the client %s", returnURL, c.config.ClientID)
	}
	back, err := answer.Location()
	if err != nil || !strings.HasPrefix(back.String(), returnURL) {
		return nil
	}
	if code := back.Query().Get("error"); slices.Contains([]string{"invalid_scope", "unauthorized_client", "unsupported_response_type"}, code) {
		return fmt.Errorf("the identity provider refuses a sign-in with %s; allow the client the code flow and the scopes of --oidc-scopes", code)
	}
	return nil
}
