package chaos

import (
	"context"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"netbank/internal/pki"
)

const (
	gatewayName = "gateway.netbank.test"
	// secondServerAfter is when a resolver gives up on a silent server and asks the next: the default of resolv.conf(5).
	secondServerAfter = 5 * time.Second
)

// Resolver returns a resolver that asks only the name server of a chaos run.
func Resolver(addr string) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		conn, err := net.Dial("udp", addr)
		if err != nil {
			return nil, err
		}
		return patientConn{conn.(*net.UDPConn)}, nil
	}}
}

// patientConn waits for an answer that stands for a second server's, whatever this machine's resolv.conf says.
type patientConn struct{ *net.UDPConn }

func (c patientConn) SetDeadline(time.Time) error {
	return c.UDPConn.SetDeadline(time.Now().Add(secondServerAfter + time.Second))
}

// nameServer resolves every name to 127.0.0.1.
type nameServer struct {
	conn   net.PacketConn
	slow   atomic.Bool // as if the first of two servers were silent
	silent atomic.Bool
}

// serve answers until conn is closed.
func (s *nameServer) serve() {
	query := make([]byte, 1500)
	for {
		n, from, err := s.conn.ReadFrom(query)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if s.silent.Load() || m.Unpack(query[:n]) != nil || len(m.Questions) != 1 {
			continue
		}
		m.Header = dnsmessage.Header{ID: m.ID, Response: true, Authoritative: true}
		if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
			header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
			m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}}}}
		}
		answer, _ := m.Pack() // it has only what Unpack has accepted
		var delay time.Duration
		if s.slow.Load() {
			delay = secondServerAfter
		}
		time.AfterFunc(delay, func() { _, _ = s.conn.WriteTo(answer, from) })
	}
}

// nameGateway offers the message gateway under gatewayName, which takes TLS, and writes the authority to a file. It keeps
// no connection, so that every code needs the name.
func nameGateway(addr, authorityFile string) (*httptest.Server, error) {
	authority, err := pki.NewAuthority("chaos", 1)
	if err != nil {
		return nil, err
	}
	issued, err := authority.Issue(gatewayName, 1, gatewayName)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(issued.Cert, issued.Key)
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(authorityFile, authority.Cert, 0o600); err != nil {
		return nil, err
	}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
	proxy.ErrorLog = log.New(io.Discard, "", 0) // sick nodes break their calls off
	server := httptest.NewUnstartedServer(proxy)
	server.Config.ErrorLog = proxy.ErrorLog
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.Config.SetKeepAlivesEnabled(false)
	server.StartTLS()
	return server, nil
}
