package edge

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"strings"

	proxyproto "github.com/pires/go-proxyproto"
	"github.com/valyala/fasthttp"
)

var errUnannounced = errors.New("edge: neither a PROXY protocol header nor X-Forwarded-For")

// AllowUnannounced lets trusted balancers connect without telling who their clients are. That is for a listener which knows
// its clients by their certificates. It must be called before the first Accept.
func (l *Listener) AllowUnannounced() { l.anonymous = true }

// identify gives a request the address of its client. It reports false if a trusted balancer does not tell it. Such a
// balancer may be passing on bytes unread, and then its clients could name any address.
func (c *conn) identify(ctx *fasthttp.RequestCtx) bool {
	l, h := c.listener, &ctx.Request.Header
	if l.anonymous {
		return true
	}
	ctx.SetRemoteAddr(nil) // that of the connection's last request
	peer := addrOf(ctx.RemoteAddr())
	chain := h.PeekAll(fasthttp.HeaderXForwardedFor)
	switch {
	case !l.proxies.contains(peer):
		l.observePeer(peer, len(chain) > 0 || len(h.Peek(fasthttp.HeaderForwarded)) > 0 || len(h.Peek("X-Real-IP")) > 0)
	case len(chain) > 0:
		if !c.shared() { // its requests come like this even if the proxy before the balancer is not trusted
			l.untrusted.reset()
		}
		ctx.SetRemoteAddr(&net.TCPAddr{IP: l.proxies.client(peer, chain).AsSlice()})
	case c.proxyHeader() == nil:
		l.mismatch(peer, false)
		l.refuse(ctx.RemoteAddr(), errUnannounced)
		return false
	}
	return true
}

// proxyHeader returns the PROXY protocol header with which the connection began, or nil.
func (c *conn) proxyHeader() *proxyproto.Header {
	if proxied, ok := c.Conn.(*proxiedConn); ok {
		return proxied.ProxyHeader()
	}
	return nil
}

// shared reports whether the connection's PROXY protocol header names no client, as on those that HAProxy shares among polls.
func (c *conn) shared() bool {
	header := c.proxyHeader()
	return header != nil && header.Command.IsLocal()
}

// client follows the X-Forwarded-For headers of a trusted peer from the right, to the first address that is not trusted.
// Everything left of it was written by that client. If a balancer names something that is no address, the search ends at
// that balancer.
func (p Proxies) client(peer netip.Addr, headers [][]byte) netip.Addr {
	for i := len(headers) - 1; i >= 0; i-- {
		for rest := headers[i]; len(rest) > 0; {
			comma := bytes.LastIndexByte(rest, ',')
			entry := bytes.Trim(rest[comma+1:], " \t\"")
			if rest = rest[:max(comma, 0)]; len(entry) == 0 {
				continue
			}
			addr, ok := parseForwarded(string(entry))
			if !ok {
				return peer
			}
			if peer = addr; !p.contains(peer) {
				return peer
			}
		}
	}
	return peer
}

// parseForwarded reads an address with or without a port, IPv6 also in brackets.
func parseForwarded(text string) (netip.Addr, bool) {
	if host, _, err := net.SplitHostPort(text); err == nil {
		text = host
	}
	addr, err := netip.ParseAddr(strings.Trim(text, "[]"))
	return addr.Unmap().WithZone(""), err == nil
}

// addrOf returns the IP address of a TCP connection's end, and otherwise the zero value.
func addrOf(a net.Addr) netip.Addr {
	tcp, _ := a.(*net.TCPAddr)
	return tcp.AddrPort().Addr().Unmap().WithZone("")
}
