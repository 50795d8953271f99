package peer

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"
)

// newTLSIdentity returns the TLS settings for an identity. Sessions are never resumed: connections last long, and every
// handshake should check the present certificate.
func (p *Port) newTLSIdentity(id *Identity) *tlsIdentity {
	member := &tls.Config{
		MinVersion:             tls.VersionTLS13,
		SessionTicketsDisabled: true,
		Time:                   p.cfg.Now,
		Certificates:           []tls.Certificate{*id.shown},
		NextProtos:             []string{ALPNRaft, ALPNStream, ALPNRenew, ALPNOperator, ALPNEvents},
		// VerifyConnection reports a missing certificate. With RequireAndVerifyClientCert, that error could not be
		// distinguished from others.
		ClientAuth: tls.VerifyClientCertIfGiven,
		ClientCAs:  id.roots,
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 {
				return fmt.Errorf("%w: %w", ErrCertificate, errNoCertificate)
			}
			_, err := peerOf(s.PeerCertificates[0], id.subject.Cluster)
			return err
		},
	}
	joiner := &tls.Config{
		MinVersion:             tls.VersionTLS13,
		SessionTicketsDisabled: true,
		Time:                   p.cfg.Now,
		Certificates:           []tls.Certificate{*id.introduced},
		NextProtos:             []string{ALPNJoin, alpnKeyJoin},
		ClientAuth:             tls.NoClientCert,
	}
	return &tlsIdentity{id: id, member: member, joiner: joiner}
}

// choose returns the TLS settings for the protocol that the client offers. It must offer exactly one, because the
// protocol determines which certificate it must show.
func (p *Port) choose(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if len(hello.SupportedProtos) != 1 {
		return nil, ErrALPN
	}
	k, ok := kindOf(hello.SupportedProtos[0])
	switch {
	case !ok, k == kindJoin && p.cfg.Enrol == nil:
		return nil, ErrALPN
	case k == kindJoin:
		return p.shown.Load().joiner, nil
	}
	return p.shown.Load().member, nil
}

// receive lets an accepted connection identify itself, and returns the function that serves it. Everything up to then
// happens while the connection is pending, within Limits.HandshakeTimeout.
func (p *Port) receive(raw net.Conn, g *pendingConn) (handle func(), err error) {
	if err := raw.SetDeadline(time.Now().Add(p.cfg.Limits.HandshakeTimeout)); err != nil {
		return nil, err
	}
	s := tls.Server(raw, &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: p.choose})
	if err := s.Handshake(); err != nil {
		var unverified *tls.CertificateVerificationError
		if errors.As(err, &unverified) {
			err = certificateError(unverified.Err)
		}
		return nil, err
	}
	state := s.ConnectionState()
	k, ok := kindOf(state.NegotiatedProtocol)
	if !ok {
		return nil, ErrALPN
	}
	if state.NegotiatedProtocol == alpnKeyJoin {
		return p.receiveKeyJoin(s, g)
	}
	if k == kindJoin {
		return p.receiveJoin(s, g)
	}
	if len(state.PeerCertificates) == 0 { // VerifyConnection has already refused this
		return nil, fmt.Errorf("%w: %w", ErrCertificate, errNoCertificate)
	}
	return p.receiveMember(s, g, k, state.PeerCertificates[0])
}

// receiveMember decides about a connection with a valid certificate, and informs the other side.
func (p *Port) receiveMember(s *tls.Conn, g *pendingConn, k kind, leaf *x509.Certificate) (handle func(), err error) {
	peer, err := peerOf(leaf, p.Identity().subject.Cluster)
	if err != nil {
		return nil, err
	}
	c := &Conn{Conn: s, peer: peer, kind: k, accepted: true, port: p}
	handle, err = p.handler(c)
	if err == nil {
		err = p.quota.acquire(c)
	}
	// Only now, after the connection was registered: if the node is removed from here on, Disconnect finds the
	// connection.
	if err == nil {
		err = p.admitted(peer)
	}
	if err != nil {
		p.quota.release(c)
		err = fmt.Errorf("%s (%s) for %s: %w", peer, peer.Role, k.alpn(), err)
		p.sendRefusal(s, err)
		return nil, err
	}
	if !p.pending.remove(g) {
		c.cut()
		return nil, errEvicted
	}
	if _, err := s.Write([]byte{welcome}); err != nil {
		c.cut()
		return nil, err
	}
	if err := s.SetDeadline(time.Time{}); err != nil {
		c.cut()
		return nil, err
	}
	return handle, nil
}

// handler returns the function that serves a connection, or an error that says why there is none.
func (p *Port) handler(c *Conn) (func(), error) {
	switch c.kind {
	case kindRaft:
		layer := p.raft.Load()
		if c.peer.Role != Coordinator || p.Identity().subject.Role != Coordinator {
			return nil, ErrRole
		}
		if layer == nil || layer.isClosed() {
			return nil, fmt.Errorf("%w (%s has not started Raft)", ErrUnavailable, Name(p.Identity().subject.Node))
		}
		return func() { layer.offer(c) }, nil
	case kindStream:
		if p.cfg.Stream == nil {
			return nil, fmt.Errorf("%w (%s serves no streams)", ErrRole, Name(p.Identity().subject.Node))
		}
		return func() {
			defer c.Close()
			p.cfg.Stream(c.peer, c)
		}, nil
	case kindRenew:
		if p.cfg.Renew == nil {
			return nil, ErrRole
		}
		return func() { p.serveRenewal(c) }, nil
	case kindOperator:
		return p.lateHandler(p.operators.Load(), c)
	case kindEvents:
		if c.peer.Role != Coordinator {
			return nil, ErrRole
		}
		return p.lateHandler(p.events.Load(), c)
	}
	return nil, ErrALPN
}

func (p *Port) admitted(peer Peer) error {
	if err := p.cfg.Admitted(peer); err != nil {
		return fmt.Errorf("%w: %w", ErrRemoved, err)
	}
	return nil
}

// sendRefusal tells a member why it is refused. If this fails, the member notices the closed connection.
func (p *Port) sendRefusal(s *tls.Conn, err error) {
	if _, wrong := s.Write([]byte{refused}); wrong != nil {
		return
	}
	_ = writeMessage(s, refuse(err), JoinAnswerBytesMax)
	_ = s.Close()
}

// receiveJoin reads a join request and checks its token. This happens while the connection is pending, so that
// unauthenticated clients do not use up the limits for nodes.
func (p *Port) receiveJoin(s *tls.Conn, g *pendingConn) (handle func(), err error) {
	no := func(err error) (func(), error) { return nil, p.refuseJoin(s, err) }
	var req joinRequest
	if err := readMessage(s, &req, JoinRequestBytesMax); errors.Is(err, ErrRequest) {
		return no(err)
	} else if err != nil {
		return nil, err
	}
	if req.Token == nil {
		return no(ErrTokenRefused)
	}
	record, ok := p.cfg.Token(*req.Token)
	if !ok && p.cfg.TokensCurrent != nil && !p.cfg.TokensCurrent() {
		return no(fmt.Errorf("%w (this coordinator has not caught up with a leader)", ErrUnavailable))
	}
	if !ok || record.ID != *req.Token {
		return no(ErrTokenRefused)
	}
	if err := record.Check(req.Secret, p.cfg.Now()); err != nil {
		return no(err)
	}
	if err := req.check(); err != nil {
		return no(err)
	}
	csr, err := checkRequest(req.Request)
	if err != nil {
		return no(err)
	}
	c, err := p.acceptJoin(s, g)
	if err != nil {
		return nil, err
	}
	e := Enrolment{
		Token: record.ID, Role: record.Role, Request: req.Request, Key: sha256.Sum256(csr.RawSubjectPublicKeyInfo),
		Addr: req.Addr, From: s.RemoteAddr().String(),
	}
	enrol := func(ctx context.Context) (Granted, error) { return p.cfg.Enrol(ctx, e) }
	return func() { p.serveJoin(c, enrol) }, nil
}

// acceptJoin registers the connection of a new node that has shown its token or key.
func (p *Port) acceptJoin(s *tls.Conn, g *pendingConn) (*Conn, error) {
	c := &Conn{Conn: s, kind: kindJoin, accepted: true, port: p}
	if err := p.quota.acquire(c); err != nil {
		return nil, p.refuseJoin(s, err)
	}
	if !p.pending.remove(g) {
		c.cut()
		return nil, errEvicted
	}
	return c, nil
}

// refuseJoin tells a new node why it is refused, and returns that error.
func (p *Port) refuseJoin(s *tls.Conn, err error) error {
	p.metrics.countRefusedJoin(err)
	_ = writeMessage(s, refuse(err), JoinAnswerBytesMax)
	_ = s.Close()
	return err
}
