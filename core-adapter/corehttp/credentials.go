package corehttp

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	coreadapter "netbank/core-adapter"
	"netbank/internal/dialer"
)

// Bounds of OAuth access tokens.
const (
	tokenTimeout  = 5 * time.Second  // one request for a token
	tokenPauseMin = time.Second      // between two such requests
	tokenPauseMax = 30 * time.Second // the same after failures, with which it doubles
	tokenRenewMax = 30 * time.Minute // age at which a token is renewed, if half its lifetime is longer or unknown
	tokenBytesMax = 16 << 10
)

// APIKey is a secret that every request carries in a header.
type APIKey struct {
	Header string
	Value  func() string // is called for each request, so that the key can be replaced
}

// OAuth describes the client credentials grant of RFC 6749, section 4.4. Every request carries its token as a bearer token.
type OAuth struct {
	TokenURL string
	ClientID string
	Scopes   []string
	Secret   func() string // is called every second; a new secret gets a new token
	// TLS is called for each request to TokenURL. Nil means the system's certificate authorities.
	TLS func() *tls.Config
}

func (c *Config) checkCredentials() error {
	if k := c.APIKey; k != nil {
		own := []string{"Host", "User-Agent", "Accept", "Accept-Encoding", "Connection", "Content-Type", "Content-Length", "Transfer-Encoding"}
		if c.OAuth != nil {
			own = append(own, "Authorization")
		}
		if !httpguts.ValidHeaderFieldName(k.Header) || slices.Contains(own, http.CanonicalHeaderKey(k.Header)) {
			return fmt.Errorf("%w: --core-api-key-header is no header, or one that netbank sets itself; write only the name, like X-API-Key", ErrConfig)
		}
	}
	if c.OAuth == nil {
		return nil
	}
	switch u, err := url.Parse(c.OAuth.TokenURL); {
	case err != nil || u.Hostname() == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http":
		return fmt.Errorf("%w: --core-oauth-url is not an https URL without a user; write it like https://login.bank.example/oauth2/token", ErrConfig)
	case u.Scheme == "http" && !onLoopback(u):
		return fmt.Errorf("%w: --core-oauth-url is plain HTTP and not on loopback, and would carry credentials; write https://", ErrConfig)
	}
	return nil
}

// authorise returns a request with the bank's credentials, and the access token among them. It waits for a token that is being
// fetched, until ctx ends. It writes nothing to the core, so its errors mean "not sent".
func (c *Client) authorise(ctx context.Context, request []byte) (_ []byte, token string, err error) {
	var headers []byte
	if k := c.cfg.APIKey; k != nil {
		key := k.Value()
		if !httpguts.ValidHeaderFieldValue(key) {
			return nil, "", fmt.Errorf("corehttp: %w: the API key has a line break or another control character", coreadapter.ErrNotConnected)
		}
		headers = fmt.Appendf(headers, "%s: %s\r\n", k.Header, key)
	}
	if c.cfg.OAuth != nil {
		if token, err = c.tokens.await(ctx, c.ctx.Done()); err != nil {
			return nil, "", fmt.Errorf("corehttp: %w: there is no OAuth token: %w", coreadapter.ErrNotConnected, err)
		}
		headers = fmt.Appendf(headers, "Authorization: Bearer %s\r\n", token)
	}
	if headers == nil {
		return request, "", nil
	}
	line := bytes.IndexByte(request, '\n') + 1
	return slices.Concat(request[:line], headers, request[line:]), token, nil
}

// tokens holds the access token. Only keepToken fetches one, so a token endpoint that hangs holds up no call while the last token
// is valid.
type tokens struct {
	mu      sync.Mutex
	token   string        // empty: there is none
	expires time.Time     // zero: the endpoint has not said
	err     error         // of the last fetch
	fetched chan struct{} // closed and replaced after each fetch
}

// valid returns the token if it may be used. The caller holds the lock.
func (t *tokens) valid() string {
	if !t.expires.IsZero() && time.Now().After(t.expires) {
		return ""
	}
	return t.token
}

func (t *tokens) await(ctx context.Context, closed <-chan struct{}) (string, error) {
	for {
		t.mu.Lock()
		token, err, fetched := t.valid(), t.err, t.fetched
		t.mu.Unlock()
		if token != "" {
			return token, nil
		}
		if err != nil {
			return "", err
		}
		select {
		case <-fetched:
		case <-closed:
			return "", ErrClosed
		case <-ctx.Done():
			return "", errors.New("--core-oauth-url has not answered yet")
		}
	}
}

// observe drops a token that the core has refused. The request is not repeated: a status proves nothing about a debit.
func (t *tokens) observe(token string, r *response) {
	if r.status != http.StatusUnauthorized {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.token == token {
		t.token = ""
	}
}

// keepToken renews the access token until the client is closed.
func (c *Client) keepToken() {
	t := &c.tokens
	var secret string
	var renew time.Time
	var pause time.Duration
	for {
		t.mu.Lock()
		dropped := t.valid() == "" && t.err == nil
		t.mu.Unlock()
		if next := c.cfg.OAuth.Secret(); next != secret || dropped || time.Now().After(renew) {
			secret = next
			got, err := c.fetchToken(secret)
			now := time.Now()
			t.mu.Lock()
			if t.err = err; err != nil {
				pause = min(max(2*pause, tokenPauseMin), tokenPauseMax)
				renew = now.Add(pause)
			} else {
				t.token, t.expires, pause, renew = got.AccessToken, time.Time{}, 0, now.Add(tokenRenewMax)
				if life := got.Expiry.Sub(now); !got.Expiry.IsZero() { // a tenth is left for the way to the core
					t.expires, renew = now.Add(life-life/10), now.Add(min(life/2, tokenRenewMax))
				}
			}
			close(t.fetched)
			t.fetched = make(chan struct{})
			t.mu.Unlock()
			if pause == tokenPauseMin && c.ctx.Err() == nil { // the first of a run of failures
				c.cfg.Logger.Warn("no OAuth token could be fetched for the core; the last one is used while it is valid", "err", err)
			}
		}
		select {
		case <-time.After(tokenPauseMin):
		case <-c.ctx.Done():
			return
		}
	}
}

// fetchToken asks for an access token. Its errors quote no free text of the endpoint's, which may repeat the secret.
func (c *Client) fetchToken(secret string) (*oauth2.Token, error) {
	o := c.cfg.OAuth
	transport := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true, MaxResponseHeaderBytes: headerMax}
	if o.TLS != nil {
		transport.TLSClientConfig = o.TLS()
	}
	client := &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	ctx, cancel := context.WithTimeout(context.WithValue(c.ctx, oauth2.HTTPClient, client), tokenTimeout)
	defer cancel()
	token, err := (&clientcredentials.Config{ClientID: o.ClientID, ClientSecret: secret, TokenURL: o.TokenURL, Scopes: o.Scopes}).Token(ctx)
	err = dialer.Default.Explain(o.TokenURL, err)
	refused, network := new(oauth2.RetrieveError), new(net.OpError)
	switch {
	case errors.As(err, &refused):
		known := []string{"invalid_request", "invalid_client", "invalid_grant", "unauthorized_client", "unsupported_grant_type", "invalid_scope"}
		code := "no error code of RFC 6749"
		if slices.Contains(known, refused.ErrorCode) {
			code = refused.ErrorCode
		}
		remedy := errors.New("check the client ID, the secret and the scope")
		if code == "invalid_client" || refused.Response.StatusCode == http.StatusUnauthorized {
			remedy = ErrCredentials
		}
		return nil, fmt.Errorf("--core-oauth-url answered with HTTP status %d (%s); %w", refused.Response.StatusCode, code, remedy)
	case err != nil && ctx.Err() != nil && !dialer.LookupFailed(err):
		return nil, fmt.Errorf("--core-oauth-url did not answer within %v", tokenTimeout)
	case errors.As(err, &network):
		return nil, fmt.Errorf("--core-oauth-url cannot be reached: %w", network)
	case errors.As(err, new(*url.Error)):
		return nil, errors.New("--core-oauth-url gave no HTTP answer, or its certificate is not accepted; name its authority with --core-oauth-ca")
	case err != nil, len(token.AccessToken) > tokenBytesMax, !httpguts.ValidHeaderFieldValue(token.AccessToken):
		return nil, errors.New("the answer of --core-oauth-url holds no usable access_token; check that it is the token endpoint")
	}
	return token, nil
}
