package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/dialer"
)

// Dial connects to a node for any protocol but ALPNJoin. It returns a connection only if the other side
// is that node, is admitted here, and has admitted this node. It takes at most Limits.DialTimeout.
func (p *Port) Dial(ctx context.Context, node journal.NodeID, alpn string) (*Conn, error) {
	k, ok := kindOf(alpn)
	if !ok || k == kindJoin {
		return nil, fmt.Errorf("peer: %q is not a protocol to dial a node with; use %s, %s, %s or %s", clip(alpn, 32), ALPNRaft, ALPNStream, ALPNRenew, ALPNOperator)
	}
	with := p.shown.Load()
	c, err := p.dial(ctx, node, k, with)
	// Retry if this node's identity was replaced meanwhile: in a rotation, the other side may already require the new
	// one.
	if now := p.shown.Load(); err != nil && now != with && ctx.Err() == nil {
		c, err = p.dial(ctx, node, k, now)
	}
	return c, err
}

func (p *Port) dial(ctx context.Context, node journal.NodeID, k kind, with *tlsIdentity) (*Conn, error) {
	addr, err := p.cfg.AddressOf(node)
	if err != nil {
		return nil, fmt.Errorf("%w: %s has no known address: %w", ErrUnreachable, Name(node), err)
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Limits.DialTimeout)
	defer cancel()
	var peer Peer
	config := clientConfig(k, p.cfg.Now, with.id.roots, with.id.subject.Cluster, &peer)
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return with.id.shown, nil }
	checked := config.VerifyConnection
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if err := checked(s); err != nil {
			return err
		}
		if peer.Node != node {
			return fmt.Errorf("%w (%s was dialled, %s answers)", ErrNode, Name(node), peer)
		}
		return p.admitted(peer)
	}
	at := Name(node) + " at " + addr
	s, err := connect(ctx, p.cfg.Network, addr, config)
	if err != nil {
		return nil, dialError(at, k, err)
	}
	if err := readWelcome(ctx, s, at); err != nil {
		s.NetConn().Close()
		return nil, dialError(at, k, err)
	}
	c := &Conn{Conn: s, peer: peer, kind: k, port: p}
	if err := p.quota.acquire(c); err != nil {
		s.NetConn().Close()
		return nil, fmt.Errorf("peer: dial %s: %w", at, err)
	}
	// Check again: if the node was removed in the meantime, Disconnect did not find this connection.
	if err := p.admitted(peer); err != nil {
		c.cut()
		return nil, dialError(at, k, err)
	}
	return c, nil
}

// clientConfig returns the TLS settings of the dialling side. They skip the verification of host names.
// VerifyConnection makes all necessary checks, and sets *peer.
func clientConfig(k kind, now func() time.Time, roots *x509.CertPool, cluster string, peer *Peer) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		Time:               now,
		NextProtos:         []string{k.alpn()},
		InsecureSkipVerify: true, // only of host names, which prove nothing here
		VerifyConnection: func(s tls.ConnectionState) (err error) {
			if len(s.PeerCertificates) == 0 {
				return ErrCertificate
			}
			if s.NegotiatedProtocol != k.alpn() {
				return ErrALPN
			}
			leaf := s.PeerCertificates[0]
			if _, err := verify(leaf, roots, now(), x509.ExtKeyUsageServerAuth); err != nil {
				return err
			}
			if *peer, err = peerOf(leaf, cluster); err != nil {
				return err
			}
			if k != kindStream && peer.Role != Coordinator {
				return fmt.Errorf("%w (%s is a %s)", ErrRole, peer, peer.Role)
			}
			return nil
		},
	}
}

// Network takes the place of TCP, for nodes that run in one process. TLS is added to its connections.
type Network interface {
	Listen(addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

type tcp struct{}

func (tcp) Listen(addr string) (net.Listener, error) {
	return (&net.ListenConfig{KeepAliveConfig: keepAlive}).Listen(context.Background(), "tcp", addr)
}

func (tcp) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return (&dialer.Dialer{Net: net.Dialer{KeepAliveConfig: keepAlive}}).DialContext(ctx, network, addr)
}

// connect establishes the TCP connection and completes the TLS handshake, both within ctx.
func connect(ctx context.Context, network Network, addr string, config *tls.Config) (*tls.Conn, error) {
	raw, err := cmp.Or[Network](network, tcp{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	setUserTimeout(raw, SilenceTimeout)
	s := tls.Client(raw, config)
	if err := s.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return s, nil
}

// whenDone makes reads and writes on c fail once ctx is done, until stop is called. stop returns false if ctx was done
// first.
func whenDone(ctx context.Context, c net.Conn) (stop func() bool) {
	past := time.Unix(1, 0)
	return context.AfterFunc(ctx, func() { _ = c.SetDeadline(past) })
}

// readWelcome waits for the other side's welcome. In TLS 1.3, the dialling side completes its handshake before the
// other side has verified its certificate, so a refusal by TLS arrives here, too.
func readWelcome(ctx context.Context, s *tls.Conn, at string) error {
	stop := whenDone(ctx, s)
	defer stop()
	var first [1]byte
	if _, err := io.ReadFull(s, first[:]); err != nil {
		return err
	}
	switch first[0] {
	case welcome:
		if !stop() {
			return ctx.Err()
		}
		return nil
	case refused:
		var a answer
		if err := readMessage(s, &a, JoinAnswerBytesMax); err != nil {
			return err
		}
		return refusal(at, a.Refused, a.Sentence)
	}
	return fmt.Errorf("%w (the first byte was %d)", ErrRequest, first[0])
}

// dialError wraps the error of a failed dial in the sentinel that says what to do.
func dialError(at string, k kind, err error) error {
	for _, known := range []error{ErrAuthority, ErrLapsed, ErrCertificate, ErrNode, ErrRole, ErrRemoved, ErrBusy, ErrUnavailable, ErrClosed, ErrRequest, ErrALPN} {
		if errors.Is(err, known) {
			return fmt.Errorf("peer: dial %s: %w", at, err)
		}
	}
	if told := alertOf(err); told != nil {
		return fmt.Errorf("peer: %s refused %s: %w: %w", at, k.alpn(), told, err)
	}
	return fmt.Errorf("%w: %s for %s: %w", ErrUnreachable, at, k.alpn(), err)
}

// alertOf returns the meaning of a TLS alert from the other side (RFC 8446, section 6.2), or nil.
func alertOf(err error) error {
	var op *net.OpError
	if !errors.As(err, &op) || op.Op != "remote error" {
		return nil
	}
	for _, a := range []struct {
		alert tls.AlertError
		err   error
	}{
		{42, ErrCertificate}, // bad_certificate
		{45, ErrLapsed},      // certificate_expired
		{48, ErrAuthority},   // unknown_ca
		{80, ErrALPN},        // internal_error: Go sends this if choose returns ErrALPN
		{116, ErrCertificate},
		{120, ErrALPN}, // no_application_protocol
	} {
		if op.Err.Error() == a.alert.Error() {
			return a.err
		}
	}
	return nil
}
