package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"netbank/cluster/phrase"
)

// DiscoveryPath is where a provider describes itself, below its issuer.
const DiscoveryPath = "/.well-known/openid-configuration"

const (
	// RequestTimeout bounds each request of a probe, and a fetch of keys.
	RequestTimeout = 5 * time.Second
	answerBytesMax = 1 << 20
	urlBytesMax    = 500
)

// metadata is what a provider says about itself (OpenID Connect Discovery 1.0, section 3).
type metadata struct {
	Issuer           string   `json:"issuer"`
	SignInURL        string   `json:"authorization_endpoint"`
	TokenURL         string   `json:"token_endpoint"`
	KeysURL          string   `json:"jwks_uri"`
	SignOutURL       string   `json:"end_session_endpoint"`
	ReturnsIssuer    bool     `json:"authorization_response_iss_parameter_supported"`
	ResponseTypes    []string `json:"response_types_supported"`
	ChallengeMethods []string `json:"code_challenge_methods_supported"`
	Algorithms       []string `json:"id_token_signing_alg_values_supported"`
	// Only Check reads these two (RFC 9126 and RFC 9101), so a value of another type must not spoil the description.
	PushedOnly json.RawMessage `json:"require_pushed_authorization_requests"`
	SignedOnly json.RawMessage `json:"require_signed_request_object"`

	signOutLink string // every sign-in page shows it
}

// CheckURL refuses an address to which secrets or customers' passwords must not travel. The error does not quote it.
func CheckURL(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.User != nil || len(address) > urlBytesMax {
		return errors.New("the address is not https://HOST[:PORT]/PATH; write it like that, without a password")
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	onLoopback := u.Hostname() == "localhost" || ip.IsLoopback()
	if u.Scheme == "https" || onLoopback && u.Scheme == "http" {
		return nil
	}
	return errors.New("the address is neither https nor http on loopback, so passwords could travel in clear; use https")
}

// discover does not use go-oidc's NewProvider, which reads an answer of any size and quotes it in errors.
func (c *Client) discover(ctx context.Context) (*metadata, *fault) {
	address := trimSlash(c.config.Issuer) + DiscoveryPath
	body, f := c.get(ctx, address)
	if f != nil {
		return nil, f
	}
	m := new(metadata)
	if json.Unmarshal(body, m) != nil || m.Issuer == "" || len(m.Issuer) > urlBytesMax {
		return nil, badAnswer(address)
	}
	if m.Issuer != c.config.Issuer {
		return nil, &fault{ErrUnavailable, phrase.New(keyIssuerDiffers, "ours", strconv.Quote(c.config.Issuer), "theirs", strconv.Quote(m.Issuer))}
	}
	endpoints := [][2]string{{"authorization_endpoint", m.SignInURL}, {"token_endpoint", m.TokenURL}, {"jwks_uri", m.KeysURL}}
	for _, e := range endpoints {
		if CheckURL(e[1]) != nil {
			return nil, &fault{ErrUnavailable, phrase.New(keyEndpoint, "name", e[0])}
		}
	}
	m.signOutLink = c.signOutLink(m.SignOutURL)
	return m, nil
}

func (c *Client) get(ctx context.Context, address string) ([]byte, *fault) {
	answer, body, f := c.fetch(ctx, address, "*/*")
	if f == nil && answer.StatusCode != http.StatusOK {
		return nil, badStatus(address, answer.StatusCode)
	}
	return body, f
}

// visit asks for a page as a browser without cookies does. It returns the status, which is 0 without an answer, and the address
// of a redirect, which is empty without one.
func (c *Client) visit(ctx context.Context, address string) (status int, next url.URL) {
	answer, _, f := c.fetch(ctx, address, "text/html")
	if f != nil {
		return 0, next
	}
	if location, err := answer.Location(); err == nil {
		next = *location
	}
	return answer.StatusCode, next
}

// fetch returns an answer of any status, and its body.
func (c *Client) fetch(ctx context.Context, address, accept string) (*http.Response, []byte, *fault) {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, nil, badAnswer(address)
	}
	request.Header.Set("Accept", accept)
	request.Header.Set("Cache-Control", "no-cache") // a cache on the way would hide an outage or a new key
	return c.send(request)
}

// send returns an answer of any status, and at most answerBytesMax of its body.
func (c *Client) send(request *http.Request) (*http.Response, []byte, *fault) {
	address := request.URL.String()
	answer, err := c.http.Do(request)
	if err != nil {
		return nil, nil, c.noAnswer(address, err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, answerBytesMax))
	if err != nil {
		return nil, nil, c.noAnswer(address, err)
	}
	return answer, body, nil
}

func trimSlash(address string) string { return strings.TrimSuffix(address, "/") }
