package oidc

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/oauth2"

	"netbank/cluster/phrase"
)

// The paths below the customers' address that the provider must know.
const (
	ReturnPath    = "/provider/return"
	SignedOutPath = "/signed-out"
)

const (
	// ExchangesMax is the most codes that a node exchanges at once. Further returns wait.
	ExchangesMax = 64
	// identifyTimeout bounds Identify, with that wait.
	identifyTimeout = 9 * time.Second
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
	Explain      func(error) string // describes an error of Transport without quoting the answer; may be nil
	Logger       *slog.Logger       // may be nil
}

// Trip is a browser's way to the provider and back.
type Trip struct {
	Nonce    string
	Verifier string // of PKCE
	// DeviceOwner is the customer to whom the bank has once given this browser's device cookie, or 0. It signs nobody in, and
	// only tells a customer's failed return from a stranger's.
	DeviceOwner uint64
}

// Client talks to the provider. It is safe for concurrent use.
type Client struct {
	config    Config
	http      *http.Client
	exchanges chan struct{} // has an element for each one in progress
	returns   *prometheus.CounterVec

	metadata atomic.Pointer[metadata] // the last good one; nil before the first
	up       atomic.Bool
	suspect  atomic.Bool // probes must try the token endpoint

	signOutRefused atomic.Bool
	signOutDue     atomic.Pointer[time.Time] // of the next probe of the link

	keys      atomic.Pointer[keySet]
	keysTurn  chan struct{} // has an element while keys are fetched
	keysAsked time.Time     // belongs to whoever has the turn

	mu             sync.Mutex
	failedProbes   int    // in a row
	probeFault     *fault // of the last probe
	failedUsers    []string
	returnFault    *fault // of the last of failedUsers
	exchangeLogged time.Time

	// How the token endpoint refuses the probe's made-up code. They also belong to mu.
	codeDoubt       *fault // the last refusal, unless that was invalid_grant
	refusedProperly bool   // one has had a standard error code
	endpointFault   *fault // a later one that has had none
}

// New returns a client, which is down until Run or Probe has reached the provider.
func New(c Config) *Client {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Transport == nil {
		c.Transport = http.DefaultTransport
	}
	client := &Client{
		config: c, exchanges: make(chan struct{}, ExchangesMax), keysTurn: make(chan struct{}, 1), returns: newReturnsCounter(),
		// A redirect would take the secret to an address that nobody has checked.
		http: &http.Client{Transport: c.Transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
	}
	client.keys.Store(new(keySet))
	client.signOutDue.Store(new(time.Time))
	client.suspect.Store(true) // so that no customer has to find out that the secret is wrong
	return client
}

// Up reports whether customers can be sent to the provider. It only reads memory.
func (c *Client) Up() bool { return c.up.Load() }

// SignInURL returns the address to which a browser is sent. The only error is ErrUnavailable.
func (c *Client) SignInURL(t Trip, state, language string) (string, error) {
	if !c.Up() {
		return "", ErrUnavailable
	}
	return c.authorizationURL(c.metadata.Load(), t, state, language), nil
}

// authorizationURL names no response_mode, because the code flow answers by query unless it is told otherwise.
func (c *Client) authorizationURL(m *metadata, t Trip, state, language string) string {
	options := []oauth2.AuthCodeOption{
		oauth2.S256ChallengeOption(t.Verifier), oauth2.SetAuthURLParam("nonce", t.Nonce),
		oauth2.SetAuthURLParam("prompt", "login"), oauth2.SetAuthURLParam("max_age", "0"),
	}
	if language != "" {
		options = append(options, oauth2.SetAuthURLParam("ui_locales", language))
	}
	others := slices.DeleteFunc(slices.Clone(c.config.Scopes), func(scope string) bool { return scope == "openid" })
	client := oauth2.Config{
		ClientID: c.config.ClientID, RedirectURL: c.publicURL(ReturnPath), Scopes: append([]string{"openid"}, others...),
		Endpoint: oauth2.Endpoint{AuthURL: m.SignInURL},
	}
	return client.AuthCodeURL(state, options...)
}

// Identify exchanges the code of a return, and returns the id of the customer whom the provider names. issuer is the return's
// parameter iss, and may be empty. took is the time since the browser was sent. Identify returns within ten seconds.
func (c *Client) Identify(t Trip, code, issuer string, took time.Duration) (uint64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), identifyTimeout)
	defer cancel()
	customer, f := c.identify(ctx, t, code, issuer, took)
	c.returns.WithLabelValues(f.result()).Inc()
	if f != nil {
		return 0, f
	}
	return customer, nil
}

func (c *Client) identify(ctx context.Context, t Trip, code, issuer string, took time.Duration) (uint64, *fault) {
	departed := time.Now().Add(-took)
	m := c.metadata.Load()
	if m == nil {
		return 0, &fault{ErrUnavailable, phrase.New("oidc.not-reached")}
	}
	if expected := issuer != "" || m.ReturnsIssuer; expected && issuer != c.config.Issuer { // RFC 9207
		return 0, &fault{ErrToken, phrase.New("oidc.return-issuer")}
	}
	select {
	case c.exchanges <- struct{}{}:
		defer func() { <-c.exchanges }()
	case <-ctx.Done():
		return 0, &fault{ErrUnavailable, phrase.New("oidc.busy")}
	}
	issued, f := c.exchange(ctx, m, code, t.Verifier)
	if f != nil {
		c.noteFailedExchange(t.DeviceOwner, f)
		return 0, f
	}
	took = time.Since(departed)
	token, f := c.verify(ctx, m, issued.IDToken)
	if f != nil {
		c.noteReturn("", f)
		return 0, f
	}
	customer, f := c.customerOf(token, t, took, issued.sent)
	c.noteReturn(token.Subject, f)
	return customer, f
}

func (c *Client) publicURL(path string) string { return trimSlash(c.config.PublicURL) + path }
