package edge

import (
	"bytes"
	"net"
	"net/netip"
	"time"

	proxyproto "github.com/pires/go-proxyproto"
)

// Mismatches counts the connections that broke because a listener and its balancer disagree about clients' addresses.
// Connections that send nothing, as some health checks do, are not counted.
type Mismatches struct {
	Untrusted   uint64     // began with a header, but did not come from a trusted balancer
	Unannounced uint64     // came from a trusted balancer, with neither a header nor X-Forwarded-For
	From        netip.Addr // of the last one
	At          time.Time
}

// Mismatches returns the counts since the listener was opened.
func (l *Listener) Mismatches() Mismatches {
	l.lock.Lock()
	defer l.lock.Unlock()
	return l.mismatches
}

// inspectedConn looks for a PROXY protocol header from an address that may send none.
type inspectedConn struct {
	net.Conn
	listener *Listener
	begun    bool // only the server's worker uses this
}

func (c *inspectedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.begun && n > 0 {
		c.begun = true
		if bytes.HasPrefix(b[:n], proxyproto.SIGV2) || bytes.HasPrefix(b[:n], []byte("PROXY ")) {
			c.listener.sawHeader(addrOf(c.RemoteAddr()))
		}
	}
	return n, err
}

// sawHeader notes a connection that began with a PROXY protocol header.
func (l *Listener) sawHeader(from netip.Addr) {
	// A node without balancers may face the internet, and operators must not be advised to trust a stranger.
	if l.proxies.contains(from) || len(l.proxies) == 0 && !private(from) {
		return
	}
	l.mismatch(from, true)
	if _, due := l.warned.Due(time.Now(), time.Minute); due {
		l.logger.Warn("edge: a connection began with a PROXY protocol header, but its address is not in --proxy-from; add it if it is your balancer's",
			"listener", l.Addr().String(), "balancer", from.String())
	}
}

func (l *Listener) mismatch(from netip.Addr, untrusted bool) {
	l.lock.Lock()
	defer l.lock.Unlock()
	if l.mismatches.From, l.mismatches.At = from, time.Now(); untrusted {
		l.mismatches.Untrusted++
	} else {
		l.mismatches.Unannounced++
	}
}
