package edge

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	proxyproto "github.com/pires/go-proxyproto"
)

// ProxiesMax is how many addresses and networks of balancers can be named.
const ProxiesMax = 64

// Proxies are the balancers that may tell who their clients are. Either a connection begins with a header of the PROXY
// protocol, version 1 or 2 (HAProxy Technologies, "The PROXY protocol"), after which TLS can follow, or each of its requests
// has X-Forwarded-For. No other client is trusted with this.
type Proxies []netip.Prefix

// ParseProxies reads addresses and networks, such as 10.0.0.7, 10.0.0.0/28 and fd00::/64.
func ParseProxies(all []string) (Proxies, error) {
	if len(all) > ProxiesMax {
		return nil, fmt.Errorf("edge: %d balancers are named; at most %d are possible. Name their networks instead", len(all), ProxiesMax)
	}
	var p Proxies
	for _, text := range all {
		prefix, err := netip.ParsePrefix(text)
		if err != nil {
			var addr netip.Addr
			if addr, err = netip.ParseAddr(text); err == nil {
				prefix, err = addr.Prefix(addr.BitLen())
			}
		}
		if err != nil || strings.Contains(text, "%") {
			return nil, fmt.Errorf("edge: %.64q is not an address; write an address such as 10.0.0.7, or a network such as 10.0.0.0/28", text)
		}
		if prefix != prefix.Masked() {
			return nil, fmt.Errorf("edge: %s is an address inside a network; write %s for the network, or %s for the address", prefix, prefix.Masked(), prefix.Addr())
		}
		if prefix.Bits() == 0 {
			return nil, fmt.Errorf("edge: %s includes all addresses, so any client could pretend to have another address; name only the balancers", prefix)
		}
		p = append(p, prefix)
	}
	return p, nil
}

func (p Proxies) contains(addr netip.Addr) bool {
	return slices.ContainsFunc(p, func(prefix netip.Prefix) bool { return prefix.Contains(addr) })
}

// Trust sets the balancers that may tell who their clients are. It must be called before the first Accept.
func (l *Listener) Trust(p Proxies) { l.proxies = p }

// Unannounced returns how many connections from balancers were closed because they did not tell who their clients are.
func (l *Listener) Unannounced() uint64 { return l.unannounced.Load() }

// withProxyHeader returns a connection that has the client's address if it comes from a balancer. The server's worker reads
// the header, together with the first byte, so a silent balancer delays nobody else.
func (l *Listener) withProxyHeader(c net.Conn) net.Conn {
	if !l.proxies.contains(addrOf(c.RemoteAddr())) {
		return c
	}
	return &proxiedConn{
		Conn: proxyproto.NewConn(c, proxyproto.WithPolicy(proxyproto.USE), proxyproto.SetReadHeaderTimeout(l.readTimeout)),
		l:    l, from: c.RemoteAddr(),
	}
}

// proxiedConn is a connection from a balancer.
type proxiedConn struct {
	*proxyproto.Conn
	l    *Listener
	from net.Addr
	read bool // something was read; only the server's worker uses this
}

func (a *proxiedConn) Read(b []byte) (int, error) {
	n, err := a.Conn.Read(b)
	if !a.read {
		a.read = true
		if err != nil && !peerLeft(err) && a.Conn.ProxyHeader() == nil {
			a.l.refuse(a.from, err)
		}
	}
	return n, err
}

// refuse counts a connection that does not tell who its client is, and logs it at most once a minute: if a balancer never
// does, none of its clients are served.
func (l *Listener) refuse(from net.Addr, why error) {
	l.unannounced.Add(1)
	if _, due := l.warned.Due(time.Now(), time.Minute); due {
		l.logger.Warn("edge: closed a connection from a balancer that did not tell the address of its client; configure the balancer to send X-Forwarded-For or the PROXY protocol (HAProxy: send-proxy-v2), or remove its address from --proxy-from",
			"listener", l.Addr().String(), "balancer", from.String(), "error", why, "unannounced", l.unannounced.Load())
	}
}
