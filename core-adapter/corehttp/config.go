package corehttp

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strings"
	"time"

	coreadapter "netbank/core-adapter"
)

// Bounds of a client.
const (
	DefaultConnsMax = 256      // connections for calls
	MaxConns        = 16384    // connections for calls
	BodyMax         = 64 << 10 // bytes of the body of a request or an answer
	headerMax       = 32 << 10 // bytes of an answer beside its body
	waitersMax      = 4096     // calls that may wait for a connection

	connectTimeout = 5 * time.Second        // dial and TLS handshake together
	writeTimeout   = 2 * time.Second        // one request's write to the socket
	answerTimeout  = 10 * time.Second       // a call whose context has no deadline
	upWait         = 200 * time.Millisecond // how long a call other than a debit waits while the core is down
	redialAfter    = 100 * time.Millisecond // pause of a call after a failed attempt to connect
	lateWait       = time.Minute            // how long the late answer to a debit is awaited
	healthEvery    = 500 * time.Millisecond // pause between health checks
	healthTimeout  = 5 * time.Second        // one health check; then the core counts as down
	// idleMax is how long a connection may be unused and still take a call. A debit that is written while the server
	// closes an idle connection is in doubt, and common servers do that after five seconds.
	idleMax = 4 * time.Second
	// connLifetime is the age after which a connection takes no more calls, so that renewed certificates and changed DNS
	// records take effect.
	connLifetime = 5 * time.Minute
)

// Config configures a client. Only URL is required.
type Config struct {
	// URL is what stands before /v1 in every path, such as https://core.bank.example/netbank.
	URL string
	// TLS is called for each new connection, so that certificates can be renewed. The server name defaults to the URL's
	// host. Nil means plain HTTP, which is allowed only on loopback.
	TLS func() *tls.Config
	// ConnsMax bounds the connections for calls, 1 to MaxConns; 0 means DefaultConnsMax. A connection carries one call at a
	// time, and up to half of them may wait for late answers, so give twice the calls that may be inside the core at once.
	// They are opened when needed. The health check has one more.
	ConnsMax int

	// APIKey and OAuth identify the bank to a gateway, in every request. Either or both may be nil.
	APIKey *APIKey
	OAuth  *OAuth

	// Acquirer, Terminal and Acceptor identify the bank's channel in every request. Empty ones are left out.
	Acquirer, Terminal, Acceptor string
	// Refunds says that the core has PathRefund.
	Refunds bool

	// Now returns the time that requests carry. Nil means time.Now.
	Now func() time.Time
	// OnLate receives the answer to a debit for which Debit has returned InDoubt without one, at most once for each. It
	// must not call Close. Nil means that late answers are not awaited.
	OnLate func(coreadapter.LateAnswer)
	// Logger logs when the core goes down and comes up. Nil means no log.
	Logger *slog.Logger
}

// ErrConfig is wrapped by every error about a Config.
var ErrConfig = errors.New("corehttp: bad configuration")

// complete fills in the defaults, checks the rest and returns the parsed URL.
func (c *Config) complete() (*url.URL, error) {
	c.ConnsMax = cmp.Or(c.ConnsMax, DefaultConnsMax)
	if c.ConnsMax < 1 || c.ConnsMax > MaxConns {
		return nil, fmt.Errorf("%w: ConnsMax is %d; give 1 to %d, or 0 for %d", ErrConfig, c.ConnsMax, MaxConns, DefaultConnsMax)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	// These messages do not repeat the URL, which may hold a password.
	u, err := url.Parse(c.URL)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return nil, fmt.Errorf("%w: --core-url is not an http or https URL; write it like https://core.bank.example:8443", ErrConfig)
	case u.User != nil || u.RawQuery != "" || u.ForceQuery || u.Fragment != "":
		return nil, fmt.Errorf("%w: --core-url has a user, a query or a fragment; give only scheme, host, port and path, "+
			"and identify the bank with --core-cert, --core-api-key-file or --core-oauth-url", ErrConfig)
	case u.Scheme == "https" && c.TLS == nil:
		return nil, fmt.Errorf("%w: nothing says which certificate %s may show; give --core-pin or --core-ca", ErrConfig, u)
	case u.Scheme == "http" && c.TLS != nil:
		return nil, fmt.Errorf("%w: certificates are given, but %s is plain HTTP; write https://", ErrConfig, u)
	case u.Scheme == "http" && !onLoopback(u):
		return nil, fmt.Errorf("%w: %s is plain HTTP and not on loopback; requests carry account numbers and move money: write https:// and give --core-pin or --core-ca", ErrConfig, u)
	}
	if !strings.HasPrefix(u.Path, "/") {
		u.Path = "/" // JoinPath keeps a path relative
	}
	return u, c.checkCredentials()
}

func onLoopback(u *url.URL) bool {
	return u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
}

// Check returns what Open would find wrong with the configuration, without connecting.
func (c Config) Check() error {
	_, err := c.complete()
	return err
}
