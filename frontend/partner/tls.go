package partner

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"

	"github.com/valyala/fasthttp"

	"netbank/frontend/edge"
)

// ServerTLS returns the TLS configuration of the partner listener, which accepts version 1.3 only. Clients are asked
// for a certificate, and one that they send must be from clientCAs. Clients without a certificate can use only
// /discovery.
func ServerTLS(certificate tls.Certificate, clientCAs *x509.CertPool) (*tls.Config, error) {
	if clientCAs == nil {
		return nil, errors.New("partner: no certificate authority for partners is given")
	}
	if len(certificate.Certificate) == 0 {
		return nil, errors.New("partner: no server certificate is given")
	}
	return &tls.Config{
		Certificates: []tls.Certificate{certificate},
		ClientCAs:    clientCAs,
		ClientAuth:   tls.VerifyClientCertIfGiven,
		MinVersion:   tls.VersionTLS13,
		NextProtos:   []string{"http/1.1"},
	}, nil
}

// Listener accepts TLS connections and remembers the caller of each.
type Listener struct {
	*edge.Listener
	config *tls.Config
}

// NewListener makes an open listener that of the partners. The config is made by ServerTLS.
func NewListener(ln *edge.Listener, config *tls.Config) *Listener {
	return &Listener{Listener: ln, config: config}
}

// Accept returns a connection whose handshake has not begun. The server's worker performs it, within the read timeout.
func (l *Listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &tlsConn{Secured: l.Secure(c, l.config)}, nil
}

// tlsConn is a TLS connection and its caller. It needs no lock, because the requests of a connection are handled one
// after the other.
type tlsConn struct {
	*edge.Secured
	asked  bool
	caller caller
}

// caller identifies the partner on one connection. The certificate is read once, the partner again after PartnerFresh.
type caller struct {
	fingerprint [32]byte // SHA-256 of the certificate as sent
	known       *partner // the partner as last looked up; nil before that, and if the certificate is not registered
}

// errNoCertificate means that the client has sent no certificate.
var errNoCertificate = errors.New("partner: no client certificate")

func tlsCaller(ctx *fasthttp.RequestCtx) (*caller, error) {
	c, ok := ctx.Conn().(*tlsConn)
	if !ok {
		return nil, errNoCertificate
	}
	if !c.asked {
		c.asked = true
		if chain := c.ConnectionState().PeerCertificates; len(chain) > 0 {
			c.caller.fingerprint = sha256.Sum256(chain[0].Raw)
		}
	}
	if c.caller.fingerprint == ([32]byte{}) {
		return nil, errNoCertificate
	}
	return &c.caller, nil
}
