package corelink

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
	"netbank/internal/dialer"
)

// Bounds of a link, and defaults for Config.
const (
	DefaultConns       = 4     // connections
	MaxConns           = 64    // connections
	DefaultInFlightMax = 256   // messages in flight on one connection
	MaxInFlight        = 4096  // messages in flight on one connection
	DefaultWaitersMax  = 1024  // calls that may wait for a connection with room
	DefaultLateMax     = 16384 // references for which late answers are still recognised
)

// How a connection is noticed whose other end is gone without a word: a cable is pulled, a firewall drops its packets.
const (
	// silenceTimeout is how long a connection may last without a sign of life from the core's machine, while sent bytes
	// or keep-alive probes are not acknowledged. A core that stalls is not taken for a dead one, because its machine still
	// acknowledges. The time is well below the core limit, and above the seconds that a line or firewall may need to
	// switch to its spare.
	silenceTimeout = 5 * time.Second
	// probeAfter is how long a connection must have been idle before the first keep-alive probe.
	probeAfter = 2 * time.Second
	// probeEvery is the time between keep-alive probes.
	probeEvery = time.Second
)

// Config configures a link. Addr, Acquirer, Terminal and Acceptor are required. Other fields that are zero have their
// defaults.
type Config struct {
	Addr string // host:port of the core
	// Credentials returns what secures a connection that is about to be made. Without it the link is plain TCP, which is
	// allowed only if Addr is a loopback address.
	Credentials func() *Credentials

	// Dialect describes the core's messages. Nil means dialect.Default.
	Dialect *dialect.Dialect
	// Refunds says that the core knows the dialect's refund. One that does not might take it for a debit.
	Refunds bool

	Acquirer string // field 32: 1 to 11 digits
	Terminal string // field 41: up to 8 characters
	Acceptor string // field 42: up to 15 characters

	Conns       int // connections, 1 to MaxConns
	InFlightMax int // messages in flight on each connection, 1 to MaxInFlight
	// Calls that may wait for a connection with room. Further ones are NotSent at once.
	WaitersMax int
	LateMax    int // references remembered for late answers; about 600 bytes each
	Timeouts   Timeouts

	// Now returns the time of day that messages carry in fields 7, 12 and 13. Nil means time.Now.
	Now func() time.Time
	// Location is the time zone of fields 12 and 13, the local time of the transaction. Nil means time.Local.
	Location *time.Location
	// OnLate receives an answer to a debit for which Debit has returned InDoubt, or Declined while the core now says
	// something else. It is called once for each debit, and once more if an approval follows a late refusal. It runs on
	// the goroutine that reads the connection, so it must return quickly and must not call the link.
	OnLate func(coreadapter.LateAnswer)
	// Logger logs when connections are made and lost. Nil means no log.
	Logger *slog.Logger

	// Dial replaces TCP and TLS, for a core in the same process. nil means a connection to Addr.
	Dial func(context.Context) (net.Conn, error)

	recorded bool // see Recorded
}

// Credentials secure a connection with TLS. They may change from one connection to the next.
type Credentials struct {
	// Pins holds the core's certificate; while the core gets a new one, the old and the new. Exactly these are accepted,
	// whoever signed them and even if they have expired.
	Pins []*x509.Certificate
	// Certificate is the bank's own, presented if the core asks for one. Optional.
	Certificate *tls.Certificate
}

// Timeouts bounds each wait of a link. Zero means the default, which stands last in each comment.
type Timeouts struct {
	Connect    time.Duration // dial, TLS and sign-on together; 5 s
	Up         time.Duration // how long a call other than a debit waits if no connection is up; 200 ms
	Write      time.Duration // one write to the socket; then the connection is closed; 2 s
	Answer     time.Duration // a call whose context has no deadline; 10 s
	EchoAfter  time.Duration // silence of the core before an echo; 30 s
	EchoAnswer time.Duration // silence after an echo before the connection is closed; 5 s
	BackoffMin time.Duration // first wait before reconnecting, half of it random; 100 ms
	BackoffMax time.Duration // longest such wait; 5 s
}

// ErrConfig is wrapped by every error about a Config.
var ErrConfig = errors.New("corelink: bad configuration")

// withDefaults fills in the defaults and checks the rest.
func (c Config) withDefaults() (Config, error) {
	t := &c.Timeouts
	for _, d := range []struct {
		at   *time.Duration
		name string
		def  time.Duration
	}{
		{&t.Connect, "Connect", 5 * time.Second},
		{&t.Up, "Up", 200 * time.Millisecond},
		{&t.Write, "Write", 2 * time.Second},
		{&t.Answer, "Answer", 10 * time.Second},
		{&t.EchoAfter, "EchoAfter", 30 * time.Second},
		{&t.EchoAnswer, "EchoAnswer", 5 * time.Second},
		{&t.BackoffMin, "BackoffMin", 100 * time.Millisecond},
		{&t.BackoffMax, "BackoffMax", 5 * time.Second},
	} {
		if *d.at == 0 {
			*d.at = d.def
		}
		if *d.at < 0 {
			return c, fmt.Errorf("%w: Timeouts.%s is %v; give a positive duration, or 0 for %v", ErrConfig, d.name, *d.at, d.def)
		}
	}
	for _, n := range []struct {
		at       *int
		name     string
		def, max int
	}{
		{&c.Conns, "Conns", DefaultConns, MaxConns},
		{&c.InFlightMax, "InFlightMax", DefaultInFlightMax, MaxInFlight},
		{&c.WaitersMax, "WaitersMax", DefaultWaitersMax, 1 << 16},
		{&c.LateMax, "LateMax", DefaultLateMax, 1 << 20},
	} {
		if *n.at == 0 {
			*n.at = n.def
		}
		if *n.at < 1 || *n.at > n.max {
			return c, fmt.Errorf("%w: %s is %d; give 1 to %d, or 0 for %d", ErrConfig, n.name, *n.at, n.max, n.def)
		}
	}
	if c.Dialect == nil {
		c.Dialect = dialect.Default()
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Location == nil {
		c.Location = time.Local
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.OnLate == nil {
		c.OnLate = func(coreadapter.LateAnswer) {}
	}
	if c.Dial == nil {
		c.Dial = c.dialTCP
	}
	return c, c.check()
}

func (c *Config) check() error {
	if c.Acquirer == "" || c.Terminal == "" || c.Acceptor == "" {
		return fmt.Errorf("%w: --core-acquirer, --core-terminal and --core-acceptor (fields 32, 41, 42) must all be given; the core's operator assigns them", ErrConfig)
	}
	host, _, err := net.SplitHostPort(c.Addr)
	if err != nil {
		return fmt.Errorf("%w: the core's address %q is not host:port: %w", ErrConfig, c.Addr, err)
	}
	if c.Credentials == nil && !onLoopback(host) {
		return fmt.Errorf("%w: the core at %s is not on loopback and no certificate is pinned; the link carries account numbers and moves money: name the core's certificate with --core-pin", ErrConfig, c.Addr)
	}
	return nil
}

func (c *Config) codec() (*dialect.Codec, error) {
	codec, err := c.Dialect.Bind(dialect.Identity{Acquirer: c.Acquirer, Terminal: c.Terminal, Acceptor: c.Acceptor})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if err := codec.CheckRefunds(); c.Refunds && err != nil {
		return nil, fmt.Errorf("%w: --core-refunds: %w", ErrConfig, err)
	}
	return codec, nil
}

func onLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// dialTCP connects, with TLS if a certificate is pinned.
func (c *Config) dialTCP(ctx context.Context) (net.Conn, error) {
	d := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{
		Enable: true, Idle: probeAfter, Interval: probeEvery, Count: int((silenceTimeout - probeAfter) / probeEvery),
	}}
	nc, err := (&dialer.Dialer{Net: d}).DialContext(ctx, "tcp", c.Addr)
	if err != nil {
		return nil, err
	}
	boundSilence(nc.(*net.TCPConn), silenceTimeout)
	if c.Credentials == nil {
		// "localhost" is only a name. What matters is the address that it has resolved to.
		if at, ok := nc.RemoteAddr().(*net.TCPAddr); !ok || !at.IP.IsLoopback() {
			nc.Close()
			return nil, fmt.Errorf("%w: %s led to %s, which is not loopback, and no certificate is pinned; name the core's with --core-pin", ErrConfig, c.Addr, nc.RemoteAddr())
		}
		return nc, nil
	}
	tc := tls.Client(nc, c.Credentials().TLS(c.Addr))
	if err := tc.HandshakeContext(ctx); err != nil {
		nc.Close()
		return nil, err
	}
	return tc, nil
}

// TLS returns the configuration of a connection to host:port.
func (c *Credentials) TLS(addr string) *tls.Config {
	host, _, _ := net.SplitHostPort(addr)
	t := &tls.Config{
		MinVersion: tls.VersionTLS12, // many cores do not support 1.3
		ServerName: host,
		// The chain and the name are not checked. The pinning below is stricter than both, and also applies to resumed
		// connections.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 || !slices.ContainsFunc(c.Pins, s.PeerCertificates[0].Equal) {
				return errors.New("corelink: the core's certificate is not the pinned one; if the core has a new one, get it from its operator by another way and pin it")
			}
			return nil
		},
	}
	if c.Certificate != nil {
		// Not t.Certificates, which are sent only if the core names the authority that has signed them. Some name another
		// one above it, and a core that does not accept the certificate says so.
		t.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.Certificate, nil }
	}
	return t
}

// Check returns the error that Open would return, without connecting.
func (c Config) Check() error {
	c, err := c.withDefaults()
	if err == nil {
		_, err = c.codec()
	}
	return err
}
