package peer

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
)

// alpnKeyJoin is the protocol of a worker that joins by the key-encryption key. Its connections count as kindJoin.
//
//	worker       keyRequest, with a proof for each of its keys
//	coordinator  keyProof, for its newest key; empty unless the worker has proved that one
//	coordinator  answer
const alpnKeyJoin = "netbank-key-join/1"

// keyRequest has either Request, to join, or Certificate, to ask whether that is still a member's.
type keyRequest struct {
	Proofs      [][]byte `json:"proofs"`
	Request     []byte   `json:"request,omitempty"` // PKCS #10, DER
	Ephemeral   bool     `json:"ephemeral,omitempty"`
	Certificate []byte   `json:"certificate,omitempty"` // DER
}

type keyProof struct {
	Proof []byte `json:"proof,omitempty"`
}

// KeyAdmission lets workers join by the key-encryption key.
type KeyAdmission struct {
	// Key holds the coordinator's keys. Only the newest admits, or the thief of an older one could come back and hold up
	// its replacement.
	Key *kek.Key
	// Enrol is like Config.Enrol, for a worker without a token. ephemeral says that its identity ends with its process.
	Enrol func(ctx context.Context, e Enrolment, ephemeral bool) (Granted, error)
	// CheckMember returns ErrRemoved if the leader's journal has no such member, and ErrUnavailable if that is not known.
	CheckMember func(journal.NodeID) error
}

// keyProofs returns one side's proof for each key, the newest last. The channel binding (RFC 9266) makes a proof worthless
// on any other connection, and the side keeps it from being sent back.
func keyProofs(key *kek.Key, s *tls.Conn, cluster string, side Role) ([][]byte, error) {
	state := s.ConnectionState()
	binding, err := state.ExportKeyingMaterial("EXPORTER-Channel-Binding", nil, sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("peer: %w", err)
	}
	return key.DeriveAll(fmt.Sprintf("%s %s %s %x", alpnKeyJoin, cluster, side, binding), sha256.Size)
}

func hasProof(proofs [][]byte, proof []byte) bool {
	return slices.ContainsFunc(proofs, func(p []byte) bool { return hmac.Equal(p, proof) })
}

// receiveKeyJoin reads a request and checks its proofs while the connection is pending, as receiveJoin does.
func (p *Port) receiveKeyJoin(s *tls.Conn, g *pendingConn) (handle func(), err error) {
	var req keyRequest
	if err := readMessage(s, &req, JoinRequestBytesMax); err != nil {
		return nil, err
	}
	proof, refused := p.answerProofs(s, req.Proofs)
	if err := writeMessage(s, keyProof{proof}, JoinAnswerBytesMax); err != nil {
		return nil, err
	}
	if refused != nil {
		return nil, p.refuseJoin(s, refused)
	}
	c, err := p.acceptJoin(s, g)
	if err != nil {
		return nil, err
	}
	if req.Certificate != nil {
		return func() { p.serveMemberCheck(c, req.Certificate) }, nil
	}
	return func() {
		p.serveJoin(c, func(ctx context.Context) (Granted, error) {
			csr, err := checkRequest(req.Request)
			if err != nil {
				return Granted{}, err
			}
			e := Enrolment{Role: Worker, Request: req.Request, Key: sha256.Sum256(csr.RawSubjectPublicKeyInfo), From: s.RemoteAddr().String()}
			return p.cfg.ByKey.Enrol(ctx, e, req.Ephemeral)
		})
	}, nil
}

// answerProofs returns this coordinator's proof, if the worker has proved the newest key.
func (p *Port) answerProofs(s *tls.Conn, proofs [][]byte) ([]byte, error) {
	if p.cfg.ByKey == nil {
		return nil, errKeyJoinOff
	}
	key, cluster := p.cfg.ByKey.Key, p.Identity().subject.Cluster
	wanted, errWanted := keyProofs(key, s, cluster, Worker)
	own, errOwn := keyProofs(key, s, cluster, Coordinator)
	if err := errors.Join(errWanted, errOwn); err != nil {
		return nil, err
	}
	if !hasProof(proofs, wanted[len(wanted)-1]) {
		return nil, errWrongKey
	}
	return own[len(own)-1], nil
}

// serveMemberCheck says whether a certificate is still a member's. An empty answer means yes.
func (p *Port) serveMemberCheck(c *Conn, certificate []byte) {
	defer c.Close()
	var a answer
	if err := p.checkMember(certificate); err != nil {
		a = refuse(err)
	}
	if c.SetDeadline(time.Now().Add(p.cfg.Limits.HandshakeTimeout)) == nil {
		_ = writeMessage(c, a, JoinAnswerBytesMax)
	}
}

func (p *Port) checkMember(certificate []byte) error {
	leaf, err := x509.ParseCertificate(certificate)
	if err != nil {
		return ErrRequest
	}
	who, err := peerOf(leaf, p.Identity().subject.Cluster)
	if err != nil {
		return ErrRequest
	}
	// First, because a coordinator that is behind may not know the present authority.
	if err := p.cfg.ByKey.CheckMember(who.Node); err != nil {
		return err
	}
	if _, err := verify(leaf, p.Identity().roots, p.cfg.Now(), x509.ExtKeyUsageClientAuth); err != nil {
		return ErrRemoved
	}
	return nil
}
