package oidc

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"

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
	doubts = errors.Join(c.checkRefusal(), c.checkSignOut(ctx))
	if !slices.Contains(m.ChallengeMethods, "S256") {
		doubts = errors.Join(doubts, errors.New("the identity provider does not announce PKCE with S256, which makes a stolen code useless; turn it on there"))
	}
	switch {
	case !slices.Contains(m.ResponseTypes, "code"):
		return errors.New("the identity provider does not offer the code flow; turn it on there"), doubts
	case len(m.Algorithms) > 0 && !slices.ContainsFunc(m.Algorithms, isAccepted):
		return errors.New("the identity provider signs with none of RSA, ECDSA and Ed25519; turn one of them on there"), doubts
	case string(m.PushedOnly) == "true":
		return errors.New("the identity provider demands pushed authorization requests (PAR), which netbank does not send; make them optional there"), doubts
	case string(m.SignedOnly) == "true":
		return errors.New("the identity provider demands signed request objects (JAR), which netbank does not send; make them optional there"), doubts
	}
	mistake, doubt := c.checkDeparture(ctx, m)
	return mistake, errors.Join(doubts, doubt)
}

// checkRefusal returns a doubt if the probe has not shown that the provider accepts all of a request but its code.
func (c *Client) checkRefusal() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.codeDoubt == nil {
		return nil
	}
	return fmt.Errorf("the identity provider does not answer a made-up code with invalid_grant (%s); it may refuse every code, so sign in once to find out", c.codeDoubt.why)
}

func (c *Client) checkSignOut(ctx context.Context) error {
	c.probeSignOut(ctx)
	if !c.signOutRefused.Load() {
		return nil
	}
	return fmt.Errorf("the identity provider refuses netbank's sign-out link, so the pages have none, and customers stay signed in there; "+
		"register the signed-out address %s, and do not demand id_token_hint; or else make sure that it honours prompt=login", c.publicURL(SignedOutPath))
}

// checkDeparture asks for the sign-in form, as a browser does. A provider sends its refusal only to a return address that it knows
// (RFC 6749, section 4.1.2.1), and otherwise shows it.
func (c *Client) checkDeparture(ctx context.Context, m *metadata) (mistake, doubt error) {
	trip := Trip{Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier()}
	status, next := c.visit(ctx, c.authorizationURL(m, trip, rand.Text(), ""))
	const otherCauses = "it may demand pushed or signed requests, which netbank does not send; its own log says why"
	code := next.Query().Get("error")
	switch {
	case status == http.StatusBadRequest:
		return fmt.Errorf("the identity provider answers a sign-in with status 400; register the return address %s for the client %s; otherwise %s",
			c.publicURL(ReturnPath), c.config.ClientID, otherCauses), nil
	case status > http.StatusBadRequest:
		return nil, fmt.Errorf("the identity provider answers a sign-in from this machine with status %d; sign in once with a browser", status)
	}
	switch code {
	case "":
		return nil, nil
	case "access_denied", "server_error", "temporarily_unavailable":
		return nil, fmt.Errorf("the identity provider refuses a sign-in from this machine with %s; sign in once with a browser", code)
	case "invalid_scope", "unauthorized_client", "unsupported_response_type":
		return fmt.Errorf("the identity provider refuses a sign-in with %s; allow the client the code flow and the scopes of --oidc-scopes", code), nil
	case "invalid_client":
		return fmt.Errorf("the identity provider refuses a sign-in with %s; check --oidc-client-id", code), nil
	case "invalid_request", "invalid_request_uri", "invalid_request_object", "login_required", "interaction_required", "consent_required":
	default:
		code = "an error of its own" // which may quote the request
	}
	return fmt.Errorf("the identity provider refuses a sign-in with %s; %s", code, otherCauses), nil
}
