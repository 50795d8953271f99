package peer

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
)

// The protocols of the port, by their ALPN names (RFC 7301).
const (
	ALPNRaft   = "netbank-raft/1"
	ALPNStream = "netbank-stream/1"
	ALPNJoin   = "netbank-join/1"
	ALPNRenew  = "netbank-renew/1"
	// ALPNOperator carries one HTTP/1.1 request of an operator, which a node forwards to the leader.
	ALPNOperator = "netbank-operator/1"
	// ALPNEvents carries one request of a coordinator for events that it lacks.
	ALPNEvents = "netbank-events/1"
)

// kind is a protocol of the port, for limits and metrics.
type kind uint8

const (
	kindRaft kind = iota
	kindStream
	kindJoin
	kindRenew
	kindOperator
	kindEvents
	kinds
)

func (k kind) alpn() string {
	return [kinds]string{ALPNRaft, ALPNStream, ALPNJoin, ALPNRenew, ALPNOperator, ALPNEvents}[k]
}

func (k kind) String() string {
	return [kinds]string{"raft", "stream", "join", "renew", "operator", "events"}[k]
}

func kindOf(alpn string) (kind, bool) {
	if alpn == alpnKeyJoin {
		return kindJoin, true
	}
	for k := range kinds {
		if k.alpn() == alpn {
			return k, true
		}
	}
	return 0, false
}

// Limits bounds a port. Zero fields take their default values.
type Limits struct {
	// Handshakes is the number of accepted connections that have not identified themselves yet. When it is exceeded,
	// the oldest one is closed.
	Handshakes int
	// Raft is the number of accepted connections for Raft. Each coordinator keeps up to about eight.
	Raft int
	// Streams is the number of accepted streams.
	Streams int
	// Exchanges is the number of joins in progress, and separately of renewals.
	Exchanges int
	// PerNode is the number of connections accepted from one node, and separately of those dialled to it. Forwarded
	// requests of operators are counted apart from the rest.
	PerNode int
	// HandshakeTimeout is how long an accepted connection may take to identify itself.
	HandshakeTimeout time.Duration
	// DialTimeout is how long a dial may take, from the first packet to the other side's welcome.
	DialTimeout time.Duration
	// ExchangeTimeout is how long Config.Enrol and Config.Renew may take.
	ExchangeTimeout time.Duration
	// CloseTimeout is how long Close waits for handlers to return.
	CloseTimeout time.Duration
}

// DefaultLimits returns limits for a cluster of up to about a thousand nodes.
func DefaultLimits() Limits {
	return Limits{
		Handshakes:       256,
		Raft:             128,
		Streams:          1024,
		Exchanges:        16,
		PerNode:          32,
		HandshakeTimeout: 5 * time.Second,
		DialTimeout:      2 * time.Second,
		ExchangeTimeout:  10 * time.Second,
		CloseTimeout:     5 * time.Second,
	}
}

// operatorConnsMax is the number of forwarded requests of operators that a node answers at once.
const operatorConnsMax = 256

// connsMax is the highest configurable number of connections of a kind.
const connsMax = 1 << 16

func (l Limits) orDefaults() (Limits, error) {
	d := DefaultLimits()
	for _, f := range []struct {
		name      string
		field     *int
		otherwise int
	}{
		{"Handshakes", &l.Handshakes, d.Handshakes},
		{"Raft", &l.Raft, d.Raft},
		{"Streams", &l.Streams, d.Streams},
		{"Exchanges", &l.Exchanges, d.Exchanges},
		{"PerNode", &l.PerNode, d.PerNode},
	} {
		if *f.field == 0 {
			*f.field = f.otherwise
		}
		if *f.field < 1 || *f.field > connsMax {
			return l, fmt.Errorf("peer: Limits.%s is %d; choose 1 to %d", f.name, *f.field, connsMax)
		}
	}
	for _, f := range []struct {
		name      string
		field     *time.Duration
		otherwise time.Duration
	}{
		{"HandshakeTimeout", &l.HandshakeTimeout, d.HandshakeTimeout},
		{"DialTimeout", &l.DialTimeout, d.DialTimeout},
		{"ExchangeTimeout", &l.ExchangeTimeout, d.ExchangeTimeout},
		{"CloseTimeout", &l.CloseTimeout, d.CloseTimeout},
	} {
		if *f.field == 0 {
			*f.field = f.otherwise
		}
		if *f.field < time.Millisecond || *f.field > time.Minute {
			return l, fmt.Errorf("peer: Limits.%s is %v; choose %v to %v", f.name, *f.field, time.Millisecond, time.Minute)
		}
	}
	return l, nil
}

// Enrolment is a join request from the holder of a valid token. The token's secret and the possession of the key have
// been verified.
type Enrolment struct {
	Token   TokenID
	Role    Role        // according to the token's record
	Request []byte      // PKCS #10, DER; for Authority.Issue
	Key     Fingerprint // SHA-256 of the public key; distinguishes a repetition from another node
	Addr    string      // address at which the new node's own port can be dialled; may be empty
	From    string      // address from which the request came, for the audit
}

// Renewal is a member's request for its next certificate. The possession of the key has been verified.
type Renewal struct {
	From    Peer
	Request []byte // PKCS #10, DER; for Authority.Issue
	Addr    string // where the member's port can now be dialled; empty if unknown or never dialled
}

// Config configures a port. Callbacks may be called from many goroutines at once.
type Config struct {
	// Identity is what the port initially shows and trusts; see SetIdentity and Trust. Required.
	Identity *Identity
	// Admitted returns nil if a node with a valid certificate is a member, or an error that says why not. Both sides
	// call it for each connection, so it must answer from memory. Required.
	Admitted func(Peer) error
	// AddressOf returns host:port of a node's port. It is called for each dial, so it must answer from memory.
	// Required.
	AddressOf func(journal.NodeID) (string, error)
	// Stream serves an accepted stream, in a goroutine of its own. The connection is closed when it returns. It must
	// return soon after the connection has failed. nil means that streams are refused.
	Stream func(Peer, net.Conn)
	// Token returns the record of a token. nil means that nobody can join here.
	Token func(TokenID) (TokenRecord, bool)
	// TokensCurrent reports whether Token knows all tokens. If not, a node with an unknown one is told to try again. nil means yes.
	TokensCurrent func() bool
	// Enrol decides about a join. It commits the use of the token, assigns the node's number, and issues the
	// certificate. If the same token comes again with the same key, it must return the same node, because the first
	// answer may have been lost. It must return ErrTokenUsed if a single-use token comes with another key, and
	// ErrRefused if it does not admit the node for another reason. After ErrUnavailable, or any error that this package
	// does not define, the new node asks again. nil means that nobody can join here.
	Enrol func(context.Context, Enrolment) (Granted, error)
	// ByKey lets workers join without a token, on a port that has Enrol. nil means that they are refused.
	ByKey *KeyAdmission
	// Renew issues a member's next certificate, for the same node and role. nil means that renewals are refused.
	Renew func(context.Context, Renewal) (Granted, error)
	// Addr is the address at which this node's own port can be dialled. The node's renewals report it. Empty means that
	// nobody dials it.
	Addr string
	// Told receives the members named in the answer to a renewal. In this way, a node without a journal learns where
	// the coordinators are. It is called before the renewed identity is stored. nil means that it is not called.
	Told func([]Member)
	// Network carries the connections. nil means TCP.
	Network Network
	// Now is the clock for checking certificates and tokens. nil means time.Now.
	Now func() time.Time
	// Logger receives at most one line per second about refused connections. nil means slog.Default().
	Logger *slog.Logger
	// Registerer registers the metrics. nil means no metrics.
	Registerer prometheus.Registerer
	// Limits bounds the port. Zero means DefaultLimits.
	Limits Limits
}

func (c Config) complete() (Config, error) {
	if c.Identity == nil {
		return c, fmt.Errorf("peer: Config.Identity is nil; make one with Authority.Identity, Join or OpenIdentity")
	}
	if c.Admitted == nil || c.AddressOf == nil {
		return c, fmt.Errorf("peer: Config.Admitted and Config.AddressOf are required; both answer from the member list")
	}
	if (c.Token == nil) != (c.Enrol == nil) {
		return c, fmt.Errorf("peer: Config.Token and Config.Enrol go together; set both, or neither")
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	var err error
	c.Limits, err = c.Limits.orDefaults()
	return c, err
}
