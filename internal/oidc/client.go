// Package oidc is netbank's client of the bank's OpenID Connect provider.
package oidc

import (
	"errors"
	"net/http"
	"time"
)

// The paths below the customers' address that the provider must know.
const (
	ReturnPath    = "/provider/return"
	SignedOutPath = "/signed-out"
)

// Reasons why a trip names no customer. No error of this package holds a code, a token, a secret or a claim's value.
var (
	// ErrUnavailable means that the provider cannot be asked, or does not accept the bank's client.
	ErrUnavailable = errors.New("oidc: the provider is not available")
	// ErrCode means that the provider does not accept the code: it is too old, or was used.
	ErrCode = errors.New("oidc: the provider refuses the code")
	// ErrToken means that the provider's answer is not accepted. The error says why.
	ErrToken = errors.New("oidc: the provider's answer is refused")
)

// Config configures a Client.
type Config struct {
	Issuer       string
	ClientID     string
	Secret       func() string // the present one
	SecretInBody bool
	Claim        string // holds the customer's id
	Scopes       []string
	PublicURL    string // of the customers' pages
	Transport    http.RoundTripper
}

// Trip is a browser's way to the provider and back.
type Trip struct {
	Nonce    string
	Verifier string // of PKCE
}

// Client talks to the provider. It is safe for concurrent use.
type Client struct{ config Config }

// New returns a client, which is down until Run has reached the provider.
func New(c Config) *Client { return &Client{config: c} }

// Up reports whether customers can be sent to the provider. It only reads memory.
func (c *Client) Up() bool { return false }

// SignInURL returns the address to which a browser is sent. The only error is ErrUnavailable.
func (c *Client) SignInURL(t Trip, state, language string) (string, error) { return "", ErrUnavailable }

// SignOutURL returns the address at which a browser signs out of the provider, or "" if none is known.
func (c *Client) SignOutURL() string { return "" }

// Identify exchanges the code of a return, and returns the id of the customer whom the provider names. issuer is the return's
// parameter iss, and may be empty. took is the time since the browser was sent. Identify returns within ten seconds.
func (c *Client) Identify(t Trip, code, issuer string, took time.Duration) (uint64, error) {
	return 0, ErrUnavailable
}
