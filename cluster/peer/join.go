package peer

import (
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"
)

const (
	// JoinRetryEvery is the pause after which a new node asks the coordinators again if none of them could decide.
	JoinRetryEvery = time.Second
)

// JoinConfig configures how a new node joins.
type JoinConfig struct {
	Token Token
	// Addr is the address at which this node's own port can be dialled. A coordinator needs one. Empty means that
	// nobody dials it.
	Addr string
	// Now is the clock for checking certificates. nil means time.Now.
	Now func() time.Time
	// Logger receives a line for each failed attempt that is repeated. nil means slog.Default().
	Logger *slog.Logger
	// Limits bounds each attempt. Zero means DefaultLimits.
	Limits Limits
	// Network carries the connections. nil means TCP.
	Network Network
}

// Join creates a key and asks the token's coordinators for a certificate. It asks one after the other, again and again,
// until one of them has decided or ctx is done. It returns the new node's identity, for the caller to seal and store,
// and the members that the node should know. Errors are ErrTokenRefused, ErrTokenExpired, ErrTokenUsed, ErrAuthority
// and other refusals that a repetition would not change, or the last failure when ctx is done. If the process ends
// before the identity is stored, the key is lost and the token is used up.
func Join(ctx context.Context, cfg JoinConfig) (*Identity, []Member, error) {
	if err := cfg.Token.check(); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrToken, err)
	}
	if cfg.Addr != "" {
		if err := CheckAddr(cfg.Addr); err != nil {
			return nil, nil, err
		}
	} else if cfg.Token.Role == Coordinator {
		return nil, nil, fmt.Errorf("peer: a coordinator that joins must say where the others can dial it; JoinConfig.Addr is empty")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	var err error
	if cfg.Limits, err = cfg.Limits.orDefaults(); err != nil {
		return nil, nil, err
	}
	// Use one key for all attempts: the cluster recognises a repetition by it.
	key, csr, err := newRequest()
	if err != nil {
		return nil, nil, err
	}
	for {
		for _, addr := range cfg.Token.Addrs {
			var id *Identity
			var members []Member
			id, members, err = cfg.ask(ctx, addr, key, csr)
			if err == nil || final(err) {
				return id, members, err
			}
			cfg.Logger.Warn("could not join through this coordinator; trying again", "from", "peer", "coordinator", addr, "error", err)
			if ctx.Err() != nil {
				return nil, nil, err
			}
		}
		select {
		case <-ctx.Done():
			return nil, nil, err
		case <-time.After(JoinRetryEvery):
		}
	}
}

// final reports whether neither another coordinator nor a repetition can help.
func final(err error) bool {
	for _, no := range []error{ErrTokenRefused, ErrTokenExpired, ErrTokenUsed, ErrRefused, ErrIdentity, ErrRequest} {
		if errors.Is(err, no) {
			return true
		}
	}
	return false
}

// ask makes one attempt with one coordinator.
func (cfg *JoinConfig) ask(ctx context.Context, addr string, key *ecdsa.PrivateKey, csr []byte) (*Identity, []Member, error) {
	dialing, cancel := context.WithTimeout(ctx, cfg.Limits.DialTimeout)
	defer cancel()
	var peer Peer
	config := clientConfig(kindJoin, cfg.Now, nil, cfg.Token.Cluster, &peer)
	config.VerifyConnection = func(s tls.ConnectionState) error {
		roots, err := cfg.pinned(s)
		if err != nil {
			return err
		}
		return clientConfig(kindJoin, cfg.Now, roots, cfg.Token.Cluster, &peer).VerifyConnection(s)
	}
	s, err := connect(dialing, cfg.Network, addr, config)
	if err != nil {
		return nil, nil, dialError("the coordinator at "+addr, kindJoin, err)
	}
	defer s.Close()
	answering, cancel := context.WithTimeout(ctx, cfg.Limits.HandshakeTimeout+cfg.Limits.ExchangeTimeout)
	defer cancel()
	defer whenDone(answering, s)()
	at := fmt.Sprintf("%s at %s", peer, addr)
	req := joinRequest{Token: &cfg.Token.ID, Secret: cfg.Token.secret[:], Request: csr, Addr: cfg.Addr}
	granted, err := request(s, at, &req)
	if err != nil {
		return nil, nil, err
	}
	return granted.identity(key, cfg.Token.Cluster, cfg.Token.Role)
}

// identity returns the new node's identity, if it is what was asked for, and the members.
func (g *Granted) identity(key *ecdsa.PrivateKey, cluster string, role Role) (*Identity, []Member, error) {
	id, err := newIdentity(key, g.Certificate, g.Authorities)
	if err != nil {
		return nil, nil, err
	}
	if want := (Subject{Cluster: cluster, Node: g.Node, Role: role}); id.subject != want {
		return nil, nil, fmt.Errorf("%w: the certificate names %s, the answer %s", ErrIdentity, id.subject, want)
	}
	return id, g.Members, nil
}

// pinned finds the authority named in the token among the certificates that a coordinator shows.
func (cfg *JoinConfig) pinned(s tls.ConnectionState) (*x509.CertPool, error) {
	for _, c := range s.PeerCertificates {
		if !slices.Contains(cfg.Token.Fingerprints, FingerprintOf(c.Raw)) {
			continue
		}
		if _, err := parseAuthority(c.Raw); err != nil {
			return nil, err
		}
		roots := x509.NewCertPool()
		roots.AddCert(c)
		return roots, nil
	}
	return nil, fmt.Errorf("%w (the token names another one; make a new token if the authority was rotated)", ErrAuthority)
}

// request sends a request and reads the answer.
func request(s *tls.Conn, at string, req *joinRequest) (*Granted, error) {
	var a answer
	err := writeMessage(s, req, JoinRequestBytesMax)
	// Read the answer even if the write failed: a refusal may have been sent before everything was written.
	if read := readMessage(s, &a, JoinAnswerBytesMax); read != nil {
		if err == nil || errors.Is(read, ErrRequest) {
			err = read
		}
		if errors.Is(err, ErrRequest) {
			return nil, fmt.Errorf("peer: %s: %w", at, err)
		}
		return nil, fmt.Errorf("%w: %s gave no answer: %w", ErrUnreachable, at, err)
	}
	return a.result(at)
}
